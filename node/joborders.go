package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/server"
	"github.com/assay-vision/assay/store"
)

// jobOrders knows what each station works on. In a cluster all nodes know it alike, because a camera may turn to any of them.
type jobOrders struct {
	store *store.Store

	writing sync.Mutex // held from the reading of a count until the order with the next one is on disk

	mu      sync.RWMutex
	history map[station][]inspection.JobOrder // the latest first
	changed chan struct{}                     // closed, and replaced, at each change
}

// orderHistory is how many job orders of a station are remembered for images that come late.
const orderHistory = 1000

type station struct{ line, name string }

var _ server.JobOrders = (*jobOrders)(nil)

// newJobOrders reads what the stations worked on last.
func newJobOrders(ctx context.Context, st *store.Store) (*jobOrders, error) {
	j := &jobOrders{store: st, history: map[station][]inspection.JobOrder{}, changed: make(chan struct{})}
	orders, err := st.JobOrders(ctx, orderHistory)
	if err != nil {
		return nil, err
	}
	j.take(orders)
	return j, nil
}

// Order implements server.JobOrders.
func (j *jobOrders) Order(line, name string) inspection.JobOrder {
	j.mu.RLock()
	defer j.mu.RUnlock()
	if orders := j.history[station{line, name}]; len(orders) > 0 {
		return orders[0]
	}
	return inspection.JobOrder{}
}

// OrderAt implements server.JobOrders.
func (j *jobOrders) OrderAt(line, name string, c inspection.Capture) (inspection.JobOrder, string) {
	j.mu.RLock()
	defer j.mu.RUnlock()
	return inspection.OrderAt(j.history[station{line, name}], j.store.CaptureTime(c))
}

// Changed implements server.JobOrders.
func (j *jobOrders) Changed() <-chan struct{} {
	j.mu.RLock()
	defer j.mu.RUnlock()
	return j.changed
}

// take puts orders into force that are later than what holds.
func (j *jobOrders) take(orders []inspection.JobOrder) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, o := range orders {
		at := station{o.Line, o.Station}
		if known := j.history[at]; len(known) == 0 || o.Supersedes(known[0]) {
			j.history[at] = slices.Insert(known[:min(len(known), orderHistory-1)], 0, o)
		}
	}
	close(j.changed)
	j.changed = make(chan struct{})
}

// SetOrder implements server.JobOrders.
func (j *jobOrders) SetOrder(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error) {
	err := j.set(ctx, &o)
	return o, err
}

func (j *jobOrders) set(ctx context.Context, o *inspection.JobOrder) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	o.Count, o.At = j.Order(o.Line, o.Station).Count+1, time.Now().UTC().Truncate(time.Microsecond) // as it is kept
	o.Since = j.store.Now()
	if err := j.store.RecordJobOrders(ctx, *o); err != nil {
		return err
	}
	j.take([]inspection.JobOrder{*o})
	return nil
}

// OrdersOf implements server.JobOrders.
func (j *jobOrders) OrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error) {
	return j.store.JobOrdersOf(ctx, line, station, limit)
}
