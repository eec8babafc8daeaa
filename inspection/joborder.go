package inspection

import (
	"cmp"
	"fmt"
	"time"
)

// JobOrder is what a station works on now, as the MES says. It fills in what the station's frames leave empty. The zero
// value fills in nothing.
type JobOrder struct {
	Line, Station           string
	Lot, WorkOrder, Product string
	Recipe                  string // of frames whose camera names none
	RecipeKept              bool   // the order named no recipe: Recipe is the previous one, and binds no camera
	Expected                int    // planned number of parts in the lot; 0: not stated

	Count    int // changes of the station's job order, this one included; 0: there never was one
	At       time.Time
	Since    Instant // when it takes effect
	By, Peer string  // who asked for it, and from which address
}

// Contradicts reports whether the order forbids a recipe that a camera or a frame names. The empty recipe is that of
// the order.
func (o JobOrder) Contradicts(recipe string) bool {
	return recipe != "" && o.Recipe != "" && !o.RecipeKept && recipe != o.Recipe
}

// KeepRecipe gives an order without a recipe that of the order before it. earlier are the station's orders, the latest
// first. An order whose fields are all empty ends the job, and keeps nothing.
//
// The error wraps ErrRefused: the order names another product than the one that the recipe was used for.
func (o *JobOrder) KeepRecipe(earlier []JobOrder) error {
	empty := o.Lot == "" && o.WorkOrder == "" && o.Product == "" && o.Expected == 0
	if o.Recipe != "" || empty || len(earlier) == 0 || earlier[0].Recipe == "" {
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

// OrderAt returns the job order that was in effect when an image was taken. orders are a station's, the latest first.
// stated is the recipe that the frame or its camera names, or empty.
//
// doubt is not empty if an order under which the image may have been taken demands another recipe than the one that
// would judge it. It says so for a person.
func OrderAt(orders []JobOrder, at CaptureTime, stated string) (order JobOrder, doubt string) {
	next, found := "", false
	for _, o := range orders {
		if o.Since > at.Latest {
			next = cmp.Or(o.Recipe, next)
			continue
		}
		if !found {
			order, found = o, true
			order.Recipe = cmp.Or(o.Recipe, next)
			if o.Contradicts(stated) {
				return order, fmt.Sprintf("the frame names recipe %q, and the job order %q: "+
					"let the camera name no recipe, or correct the order; then measure the part again", stated, o.Recipe)
			}
		}
		if o.Contradicts(stated) || stated == "" && o.Recipe != "" && o.Recipe != order.Recipe {
			return order, fmt.Sprintf("the image may have been taken before the changeover from recipe %q to %q: "+
				"measure the part again", o.Recipe, cmp.Or(stated, order.Recipe))
		}
		if o.Since <= at.Earliest {
			return order, ""
		}
	}
	order.Recipe = cmp.Or(order.Recipe, next) // before the first order there was no other recipe
	if !found && len(orders) > 0 && orders[len(orders)-1].Count > 1 {
		doubt = "the image is older than the job orders that the node remembers: measure the part again"
	}
	return order, doubt
}

// Fill sets the frame's empty fields from the order.
func (o JobOrder) Fill(f *Frame) {
	for _, s := range [...]struct {
		of    *string
		value string
	}{{&f.Lot, o.Lot}, {&f.WorkOrder, o.WorkOrder}, {&f.Product, o.Product}, {&f.Recipe, o.Recipe}} {
		if *s.of == "" {
			*s.of = s.value
		}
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
	switch {
	case o.Line == "" || o.Station == "":
		return fmt.Errorf(
			"%w: line is %q and station %q: name both, each station has a job order of its own",
			ErrInvalid,
			o.Line,
			o.Station,
		)
	case o.Expected < 0:
		return fmt.Errorf("%w: expected is %d: give the number of parts, or leave it out", ErrInvalid, o.Expected)
	}
	return nil
}

// CleanNames passes all identifying strings of o through CleanName.
func (o *JobOrder) CleanNames() {
	for _, s := range [...]*string{&o.Line, &o.Station, &o.Lot, &o.WorkOrder, &o.Product, &o.Recipe} {
		*s = CleanName(*s)
	}
}
