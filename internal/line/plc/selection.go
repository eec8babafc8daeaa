package plc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	maxPendingSelections = 16
	// orderTimeout is the time limit for saving a product selection in the database.
	orderTimeout = time.Minute
	// orderLookback is how many of a station's latest job orders are searched for the last product that the PLC
	// selected.
	orderLookback = 1000
)

const (
	selectionBusy        = assayv1.SelectionStatus_SELECTION_STATUS_BUSY
	selectionReady       = assayv1.SelectionStatus_SELECTION_STATUS_READY
	selectionUnknown     = assayv1.SelectionStatus_SELECTION_STATUS_UNKNOWN_RECIPE
	selectionInvalid     = assayv1.SelectionStatus_SELECTION_STATUS_INVALID
	selectionRefused     = assayv1.SelectionStatus_SELECTION_STATUS_REFUSED
	selectionUnavailable = assayv1.SelectionStatus_SELECTION_STATUS_UNAVAILABLE
	selectionModelFailed = assayv1.SelectionStatus_SELECTION_STATUS_MODEL_FAILED
	selectionReplaced    = assayv1.SelectionStatus_SELECTION_STATUS_REPLACED
)

var (
	errNumberReused = fmt.Errorf("%w: the selection number was used for another recipe or lot: use the next number",
		inspection.ErrInvalid)
	errPredates = errors.New("it may be older than the station's job order, and was first seen after a restart: " +
		"select again with the next number")
)

// choice is the recipe and lot that a PLC has asked for.
type choice struct {
	number       uint16 // the selection's sequence number, or 0 if it has none
	recipe       string
	recipeNumber uint16
	lot          string
	// invalid is the error message if the recipe or lot could not be decoded, and otherwise empty.
	invalid string
}

// selection tracks a PLC's request to change the product. The change is stored as a job order, which sets the station's
// recipe and lot. A selection is guarded by unit.mu.
type selection struct {
	choice
	order inspection.JobOrder
	done  chan struct{} // done is closed when the product change has taken effect or has failed.
	err   error
	// reused is true if the PLC has sent the same selection number again with a different recipe or lot.
	reused bool
}

// selections is a station's product selection state.
type selections struct {
	latest *selection
	// Modbus and gRPC have separate sequence numbers for product selections, because a PLC may resend its Modbus
	// selection in every cycle. If the numbers were shared, that resend would look new after a gRPC selection, and
	// would undo it.
	modbus, grpc numbering
	// queue makes product selections run one at a time. It is closed when the last selection in the queue finishes.
	queue       chan struct{}
	pending     int // number of selections that are waiting for the database
	changeovers int // number of pending selections that may change the recipe
}

// numbering detects when a PLC's command to select a product is repeated or out of order, using the command's sequence
// number. Modbus and EtherNet/IP share one numbering, and gRPC has its own.
type numbering struct {
	last *selection // the latest numbered selection, or nil after a reset
	// via is the connection, and any forwarding node, through which the latest selection arrived.
	via route
	// written is true if a PLC has written the number of a product selection since this node acquired the station's
	// lease.
	written bool
}

// reset is called when the PLC has restarted and may reuse selection numbers. It ensures that the PLC's next product
// selection is not mistaken for a repeat.
func (n *numbering) reset() { *n = numbering{written: true} }

// checkOrder returns an error if a product selection was delayed in transit, so that a newer selection arrived first.
func (n *numbering) checkOrder(via route, number uint16) error {
	if n.last != nil && via.mayTrail(n.via) && isBehind(number, n.last.number) {
		return overtaken("selection", number, n.last.number)
	}
	return nil
}

// choose starts switching the station to the product in c. If c repeats the previous sequence number, it is a resend,
// and the existing selection is returned. The caller must hold u.mu.
func (u *unit) choose(n *numbering, c choice, who inspection.Actor, via route) *selection {
	all := &u.selections
	if s := n.last; s != nil && s.number == c.number {
		s.reused = s.choice != c
		return s
	}
	s := &selection{choice: c, done: make(chan struct{})}
	mayRepeat := c.number != 0 && !n.written
	all.latest = s
	if c.number != 0 {
		*n = numbering{last: s, via: via, written: true}
	}
	defer u.changed.Notify()
	s.order, s.err = u.orderOf(c, who)
	if s.err == nil && all.pending >= maxPendingSelections {
		s.err = fmt.Errorf("%w: %d selections wait for the database", inspection.ErrOverloaded, all.pending)
	}
	if s.err == nil {
		u.enqueue(s, who, mayRepeat)
	} else {
		u.finish(s, s.err)
	}
	return s
}

// orderOf validates the recipe and lot that a PLC asked for, and returns a job order that switches the station to them.
func (u *unit) orderOf(c choice, who inspection.Actor) (o inspection.JobOrder, err error) {
	name := u.station.Name()
	o = inspection.JobOrder{
		Line:      name.Line,
		Station:   name.Station,
		Recipe:    c.recipe,
		Lot:       c.lot,
		Selection: int(c.number),
		By:        who.Name,
		Peer:      who.From,
	}
	o.CleanNames()
	if c.invalid != "" {
		return o, fmt.Errorf("%w: %s", inspection.ErrInvalid, c.invalid)
	}
	if c.recipeNumber != 0 {
		numbered, err := u.server.cfg.Plant.NameOfNumber(c.recipeNumber)
		if err != nil {
			return o, err
		}
		if o.Recipe = cmp.Or(o.Recipe, numbered); o.Recipe != numbered {
			return o, fmt.Errorf("%w: number %d is recipe %q, and not %q: state only one of the two",
				inspection.ErrInvalid, c.recipeNumber, numbered, o.Recipe)
		}
	}
	// Require a recipe. If we defaulted to the current recipe, a PLC that forgot to write the recipe would be told that
	// it succeeded.
	if o.Recipe == "" {
		return o, fmt.Errorf("%w: the selection names no recipe: state its number or its name", inspection.ErrInvalid)
	}
	if err := o.Validate(); err != nil {
		return o, err
	}
	if u.server.cfg.Plant.Recipe(o.Recipe).Recipe == nil {
		return o, fmt.Errorf("%w %q: see 'assay recipes'", inspection.ErrUnknownRecipe, o.Recipe)
	}
	return o, nil
}

// enqueue saves a product selection to the database in the background, after all earlier selections. The caller must
// hold u.mu.
func (u *unit) enqueue(s *selection, who inspection.Actor, mayRepeat bool) {
	all := &u.selections
	before := all.queue
	all.queue = s.done
	all.pending++
	var endChangeover func()
	if all.changeovers > 0 || s.order.Recipe != u.server.cfg.Plant.Order(s.order.Line, s.order.Station).Recipe {
		all.changeovers++
		endChangeover = u.station.BeginChangeover()
	}
	end := func(err error) {
		all.pending--
		if endChangeover != nil {
			all.changeovers--
			endChangeover()
		}
		u.finish(s, err)
	}
	started := u.server.spawn(func() {
		if before != nil {
			<-before
		}
		ctx, stop := u.term.Bind(inspection.WithActor(u.server.ctx, who))
		defer stop()
		err := u.server.catchPanic(func() error { return u.store(ctx, s.order, mayRepeat) })
		u.mu.Lock()
		defer u.mu.Unlock()
		end(err)
	})
	if !started {
		end(inspection.ErrClosed)
	}
}

// store saves the job order o, which switches the station's product.
//
// After a restart or failover, the PLC may resend an old selection. If mayRepeat is true, store therefore first checks
// whether o repeats a saved order.
func (u *unit) store(ctx context.Context, o inspection.JobOrder, mayRepeat bool) error {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	plant := u.server.cfg.Plant
	if mayRepeat {
		orders, err := plant.OrdersOf(ctx, o.Line, o.Station, orderLookback)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(orders, func(earlier inspection.JobOrder) bool {
			return earlier.Selection != 0 && cameOverPLCPort(earlier) == cameOverPLCPort(o)
		})
		switch {
		case i >= 0 && orders[i].Selection == o.Selection && !sameProduct(orders[i], o):
			return errNumberReused
		case i >= 0 && orders[i].Selection == o.Selection:
			return nil
		case i != 0 && len(orders) > 0:
			// The latest job order did not come from this PLC. The PLC may be resending a selection that predates it,
			// so do not override it.
			return errPredates
		}
	}
	_, err := plant.Submit(ctx, o)
	return err
}

func cameOverPLCPort(o inspection.JobOrder) bool { return o.By == plcPrefix+o.Peer }

func sameProduct(a, b inspection.JobOrder) bool { return a.Recipe == b.Recipe && a.Lot == b.Lot }

// finish marks a product selection as complete, or as failed if err is not nil. The caller must hold u.mu.
func (u *unit) finish(s *selection, err error) {
	s.err = err
	close(s.done)
	if err != nil {
		u.warn(inspection.Problemf("PLC_SELECTION_FAILED", "a product was not selected: %v", err))
	}
	u.changed.Notify()
}

func (s *selection) finished() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// describe returns the current status of a product selection, or nil if s is nil. The caller must hold u.mu.
func (u *unit) describe(s *selection) *assayv1.ProductSelection {
	if s == nil {
		return nil
	}
	m := &assayv1.ProductSelection{
		Number:       uint32(s.number),
		Recipe:       s.order.Recipe,
		RecipeNumber: uint32(s.recipeNumber),
		Lot:          s.order.Lot,
	}
	recipe := u.server.cfg.Plant.Recipe(s.order.Recipe)
	if recipe.Recipe != nil {
		m.RecipeNumber = uint32(recipe.Recipe.Number)
	}
	m.Status, m.Detail = u.statusOf(s, recipe)
	return m
}

// statusOf returns the current status of a PLC's product selection, with an explanation. The status is not cached,
// because a selection that was ready stops being so if someone selects another product or the recipe becomes unusable.
func (u *unit) statusOf(s *selection, recipe inspection.RecipeStatus) (assayv1.SelectionStatus, string) {
	switch now := u.server.cfg.Plant.Order(s.order.Line, s.order.Station); {
	case s.reused:
		return selectionInvalid, errNumberReused.Error()
	case s.err != nil:
		return refusalOf(s.err), s.err.Error()
	case !s.finished():
		return selectionBusy, "the job order is being stored"
	case !sameProduct(now, s.order):
		return selectionReplaced, fmt.Sprintf("%s has since ordered recipe %q and lot %q", now.By, now.Recipe, now.Lot)
	case recipe.Recipe == nil:
		return selectionUnknown, "the recipe was retired: 'assay recipes restore' brings it back"
	case recipe.Ready:
		if why := u.server.cfg.Plant.Status(s.order.Line, s.order.Station).WrongSettings; why != "" {
			return selectionBusy, why
		}
		return selectionReady, ""
	case recipe.Loading:
		return selectionBusy, recipe.Message
	}
	return selectionModelFailed, recipe.Message
}

func refusalOf(err error) assayv1.SelectionStatus {
	switch {
	case errors.Is(err, errPredates):
		return selectionReplaced
	case errors.Is(err, inspection.ErrUnknownRecipe):
		return selectionUnknown
	case errors.Is(err, inspection.ErrInvalid):
		return selectionInvalid
	case errors.Is(err, inspection.ErrRefused):
		return selectionRefused
	}
	return selectionUnavailable
}
