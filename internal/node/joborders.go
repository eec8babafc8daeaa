package node

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/quality/containment"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/store"
)

// jobOrders caches the job orders, which say what recipe and lot a station works on. Every node caches the orders of
// all stations, because a camera may fail over to any node.
type jobOrders struct {
	store *store.Store
	// containments holds the parts of a corrected expiry. It is set by openFeatures, before the node takes any order.
	containments *containment.Service

	mu      sync.RWMutex
	history map[station][]inspection.JobOrder // history contains each station's orders, newest first.
	changed syncutil.Broadcast
}

// orderHistory is how many job orders are cached per station. Old orders are needed because a late image belongs to the
// order that applied when it was taken.
const orderHistory = 1000

type station struct{ line, name string }

var _ server.JobOrders = (*jobOrders)(nil)

// newJobOrders loads the recent job orders.
func newJobOrders(ctx context.Context, st *store.Store) (*jobOrders, error) {
	j := &jobOrders{
		store:   st,
		history: map[station][]inspection.JobOrder{},
	}
	orders, err := st.JobOrders(ctx, orderHistory)
	if err != nil {
		return nil, err
	}
	j.add(orders)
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

// current returns the latest job order of each station.
func (j *jobOrders) current() (orders []inspection.JobOrder) {
	j.mu.RLock()
	defer j.mu.RUnlock()
	for _, history := range j.history {
		orders = append(orders, history[0])
	}
	return orders
}

// OrderAt implements server.JobOrders.
func (j *jobOrders) OrderAt(line, name string, c inspection.Capture, stated string) (inspection.JobOrder, string) {
	j.mu.RLock()
	defer j.mu.RUnlock()
	return inspection.OrderAt(j.history[station{line, name}], c.AtStation(j.store.CaptureTime(c)), stated)
}

// Changed implements server.JobOrders.
func (j *jobOrders) Changed() <-chan struct{} {
	j.mu.RLock()
	defer j.mu.RUnlock()
	return j.changed.Next()
}

// add inserts orders into the cache, skipping duplicates.
func (j *jobOrders) add(orders []inspection.JobOrder) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, o := range orders {
		at := station{o.Line, o.Station}
		known := j.history[at]
		i, found := slices.BinarySearchFunc(known, o,
			func(a, b inspection.JobOrder) int { return cmp.Compare(b.Since, a.Since) })
		if !found {
			j.history[at] = slices.Insert(known, i, o)[:min(len(known)+1, orderHistory)]
		}
	}
	j.changed.Notify()
}

// poll copies job orders from the database into the cache until ctx ends. It polls often enough to see another node's
// order before that order takes effect. During a database outage the cached orders stay in use. Errors are ignored
// here, because the journal warns about the outage.
func (j *jobOrders) poll(ctx context.Context) {
	for known := ""; ; {
		next := j.store.NextPoll()
		if version := j.store.Version(store.TopicJobOrders); version != "" && version != known {
			if orders, err := j.store.JobOrders(ctx, orderHistory); err == nil {
				known = version
				j.add(orders)
			}
		}
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}

// SetOrder implements server.JobOrders.
func (j *jobOrders) SetOrder(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error) {
	if err := j.containments.AdmitExpiry(ctx, o); err != nil {
		return o, err
	}
	o, err := j.store.AddJobOrder(ctx, o)
	if err != nil {
		return o, err
	}
	j.add([]inspection.JobOrder{o})
	// Wait until the order is active, plus a margin for clock skew. The wait goes on if the caller has left, because the
	// order is recorded, and the parts of an expiry that it corrects must still be held.
	if wait := o.Since.Sub(j.store.Now()); wait > 0 {
		time.Sleep(min(wait, store.JobOrderDelay) + store.JobOrderDelay/10)
	}
	return o, nil
}

// OrdersOf implements server.JobOrders.
func (j *jobOrders) OrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error) {
	return j.store.JobOrdersOf(ctx, line, station, limit)
}

// ReportEarlierExpiries implements server.JobOrders.
func (j *jobOrders) ReportEarlierExpiries(
	ctx context.Context,
	o inspection.JobOrder,
) ([]inspection.EarlierExpiry, error) {
	return j.store.ReportEarlierExpiries(ctx, o, j.containments.HoldExpiry)
}
