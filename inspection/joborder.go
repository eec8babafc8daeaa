package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// JobOrder is a station's current production order, as set by the plant's manufacturing execution system (MES). If a
// frame lacks a lot, work order, product or recipe, the order supplies that value. The zero JobOrder supplies nothing.
type JobOrder struct {
	Line      string `json:"Line"`
	Station   string `json:"Station"`
	Lot       string `json:"Lot"`
	WorkOrder string `json:"WorkOrder"`
	Product   string `json:"Product"`
	// Recipe is the recipe to use if the camera does not name one.
	Recipe string `json:"Recipe"`
	// RecipeKept is true if this order named no recipe, so Recipe was carried over from the previous order. A camera
	// may override such a recipe.
	RecipeKept bool `json:"RecipeKept"`
	// Expected is the planned number of parts in the lot, or 0 if unknown.
	Expected int `json:"Expected"`
	// Expiry is the lot's expiry date, such as 2029-01-31, or empty. The next order never inherits the expiry.
	Expiry string `json:"Expiry,omitzero"`
	// Fields apply to every frame that does not state a field of the same name. The next order never inherits them.
	Fields Fields `json:"Fields,omitzero"`
	// Selection identifies the PLC's recipe selection that created this order. It is 0 if the order did not come from a
	// PLC.
	Selection int `json:"Selection"`

	// Count numbers the station's orders, starting at 1. It is 0 if the station has never had an order.
	Count int       `json:"Count"`
	At    time.Time `json:"At"`
	Since Instant   `json:"Since"` // Since is when the order takes effect.
	// By and Peer are the requester's name and network address.
	By   string `json:"By"`
	Peer string `json:"Peer"`

	// Base is the Count of the order that the requester has seen, or nil if the requester does not say. It is not stored.
	Base *int `json:"-"`
}

// Contradicts reports whether the job order forbids using the named recipe, because it requires another. It returns
// false for an empty name, which stands for the order's own recipe.
func (o JobOrder) Contradicts(recipe string) bool {
	return recipe != "" && o.Recipe != "" && !o.RecipeKept && recipe != o.Recipe
}

// IsEmpty reports whether the order has no content. An empty order ends the station's current job.
func (o JobOrder) IsEmpty() bool {
	return o.Lot == "" && o.WorkOrder == "" && o.Product == "" && o.Recipe == "" && o.Expected == 0 && o.Fields == ""
}

// CheckBase returns an error that wraps ErrStale if the station's job has changed since o.Base. `earlier` lists the
// station's orders, latest first. An order that has only repeated the job, as an MES may do each minute, is no change.
func (o JobOrder) CheckBase(earlier []JobOrder) error {
	if o.Base == nil {
		return nil
	}
	var current JobOrder
	if len(earlier) > 0 {
		current = earlier[0]
	}
	isSeen := func(e JobOrder) bool { return e.Count == *o.Base && e.auditText() == current.auditText() }
	if *o.Base == current.Count || slices.ContainsFunc(earlier, isSeen) {
		return nil
	}
	return fmt.Errorf("%w: %q has meanwhile set lot %q and recipe %q in order %d: read the job order again",
		ErrStale, current.By, current.Lot, current.Recipe, current.Count)
}

// KeepRecipe lets an order without a recipe inherit the previous order's recipe. `earlier` lists the station's orders,
// latest first. An entirely empty order means "end the job", and inherits nothing.
//
// The error wraps ErrRefused if o would inherit the recipe of a different product.
func (o *JobOrder) KeepRecipe(earlier []JobOrder) error {
	if o.Recipe != "" || o.IsEmpty() || len(earlier) == 0 || earlier[0].Recipe == "" {
		return nil
	}
	for _, e := range earlier {
		if o.Product != "" && e.Product != "" && o.Product != e.Product {
			return fmt.Errorf("%w: the product changes from %q to %q, and the order would keep recipe %q: "+
				"name the recipe, or first send an empty order to clear it", ErrRefused, e.Product, o.Product, e.Recipe)
		}
		if !e.RecipeKept {
			break
		}
	}
	o.Recipe = earlier[0].Recipe
	o.RecipeKept = true
	return nil
}

// EarlierExpiry is an expiry date that a later job order for the same lot has corrected.
type EarlierExpiry struct {
	// Order is the last order that stated the date.
	Order JobOrder
	// PassedParts counts the parts that have passed while the date was demanded. It is nil if they were not counted.
	PassedParts *int
	// Containment is the ID of the containment that holds those parts. It is empty if no check verifies the expiry.
	Containment string
}

// Corrects returns the other expiry dates that earlier orders have stated for o's lot, the latest first. `orders` lists
// the station's orders, latest first. An order for another product or recipe is about another lot of the same name.
func (o JobOrder) Corrects(orders []JobOrder) (corrected []EarlierExpiry) {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	named := map[string]bool{}
	for _, e := range orders {
		isSameLot := e.Lot == o.Lot && !differ(e.Product, o.Product) && !differ(e.Recipe, o.Recipe)
		if e.Count < o.Count && isSameLot && differ(e.Expiry, o.Expiry) && !named[e.Expiry] {
			named[e.Expiry] = true
			corrected = append(corrected, EarlierExpiry{Order: e})
		}
	}
	return corrected
}

// OrderAt returns the job order that was in effect when an image was taken. The station's orders must be sorted newest
// first. The argument `stated` is the recipe named by the frame or its camera, if any.
//
// If it is unclear which recipe applies, `doubt` explains why to the operator. For example, the image may have been
// taken so close to a changeover that it could belong to either order.
func OrderAt(orders []JobOrder, at CaptureTime, stated string) (order JobOrder, doubt string) {
	i, next := 0, ""
	for ; i < len(orders) && orders[i].Since > at.Taken; i++ {
		next = cmp.Or(orders[i].Recipe, next)
	}
	if i < len(orders) {
		order = orders[i]
	} else if i > 0 && orders[i-1].Count > 1 {
		doubt = "the image is older than the job orders that the node remembers: measure the part again"
	}
	if order.Contradicts(stated) {
		return order, fmt.Sprintf("the frame names recipe %q, and the job order %q: "+
			"let the camera name no recipe, or correct the order; then measure the part again", stated, order.Recipe)
	}
	order.Recipe = cmp.Or(order.Recipe, next) // An image from before the first order takes that order's recipe.
	for _, o := range orders {
		if o.Since > at.Latest {
			continue
		}
		if o.Contradicts(stated) || stated == "" && o.Recipe != "" && o.Recipe != order.Recipe {
			when := "before the changeover from recipe %q to %q"
			if o.Since > at.Taken {
				when = "after the changeover from recipe %[2]q to %[1]q"
			}
			when = fmt.Sprintf(when, o.Recipe, cmp.Or(stated, order.Recipe))
			return order, "the image may have been taken " + when + ": measure the part again"
		}
		if o.Since <= at.Earliest {
			break
		}
	}
	return order, doubt
}

// BooksLike reports whether two orders give a frame the same lot, work order and product.
func (o JobOrder) BooksLike(other JobOrder) bool {
	return o.Lot == other.Lot && o.WorkOrder == other.WorkOrder && o.Product == other.Product
}

// Fill sets the frame's empty fields from the order. A frame that states another lot does not get the order's expiry.
func (o JobOrder) Fill(f *Frame) {
	for _, s := range [...]struct {
		of    *string
		value string
	}{{&f.Lot, o.Lot}, {&f.WorkOrder, o.WorkOrder}, {&f.Product, o.Product}, {&f.Recipe, o.Recipe}} {
		if *s.of == "" {
			*s.of = s.value
		}
	}
	f.Fields = f.Fields.Or(o.Fields)
	if f.Lot == o.Lot {
		f.Expiry = o.Expiry
	}
}

// Validate returns an error that wraps ErrInvalid and names the first rule that o breaks, or nil.
func (o JobOrder) Validate() error {
	for _, n := range [...]struct{ name, value string }{
		{"line", o.Line}, {"station", o.Station}, {"lot", o.Lot}, {"work_order", o.WorkOrder}, {"product", o.Product}, {"recipe", o.Recipe},
	} {
		if err := ValidName(n.name, n.value); err != nil {
			return err
		}
	}
	expiry, err := time.Parse(time.DateOnly, o.Expiry)
	switch {
	case o.Line == "" || o.Station == "":
		return fmt.Errorf("%w: line is %q and station %q: name both, each station has a job order of its own",
			ErrInvalid, o.Line, o.Station)
	case o.Expected < 0:
		return fmt.Errorf("%w: expected is %d: give the number of parts, or leave it out", ErrInvalid, o.Expected)
	// The range of years refuses the placeholders 0001-01-01, 1970-01-01 and 9999-12-31, which mean "no date".
	case o.Expiry != "" && (err != nil || expiry.Year() < 2000 || expiry.Year() > 2199):
		return fmt.Errorf("%w: expiry %.40q is not a day in the years 2000 to 2199: write it as in 2029-01-31",
			ErrInvalid, o.Expiry)
	case o.Expiry != "" && o.Lot == "":
		return fmt.Errorf("%w: the order has an expiry, but no lot: name the lot that expires then", ErrInvalid)
	}
	return nil
}

// CleanNames passes all identifying strings of o through CleanName.
func (o *JobOrder) CleanNames() {
	for _, s := range [...]*string{&o.Line, &o.Station, &o.Lot, &o.WorkOrder, &o.Product, &o.Recipe, &o.Expiry} {
		*s = CleanName(*s)
	}
}

// AuditEntry returns the audit entry for a change from the order `before` to o. For a station's first order, pass the
// zero JobOrder.
func (o JobOrder) AuditEntry(before JobOrder) AuditEntry {
	return AuditEntry{
		Action:  "job.set",
		Subject: o.Line + "/" + o.Station,
		Before:  before.auditText(),
		After:   o.auditText(),
		Detail:  fmt.Sprintf("lot %q, recipe %q", o.Lot, o.Recipe),
		Actor:   Actor{Name: o.By},
		At:      o.At,
	}
}

func (o JobOrder) auditText() string {
	if o.Count == 0 {
		return ""
	}
	text := fmt.Sprintf("lot: %q\nwork_order: %q\nproduct: %q\nrecipe: %q\nexpected: %d\n",
		o.Lot, o.WorkOrder, o.Product, o.Recipe, o.Expected)
	if o.Expiry != "" {
		text += fmt.Sprintf("expiry: %q\n", o.Expiry)
	}
	for name, value := range o.Fields.All() {
		text += fmt.Sprintf("field.%s: %q\n", name, value)
	}
	return text
}
