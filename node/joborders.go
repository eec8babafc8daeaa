package node

import (
	"context"
	"fmt"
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
	tell  func(ctx context.Context, orders []inspection.JobOrder) (theirs []inspection.JobOrder, missing []string) // the other nodes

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
func (j *jobOrders) SetOrder(ctx context.Context, o inspection.JobOrder) (set inspection.JobOrder, missing []string, err error) {
	if err := j.set(ctx, &o); err != nil {
		return o, nil, err
	}
	if j.tell != nil {
		_, missing = j.tell(ctx, []inspection.JobOrder{o})
	}
	return o, missing, nil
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

// ShareOrders implements server.JobOrders.
func (j *jobOrders) ShareOrders(ctx context.Context, theirs []inspection.JobOrder) ([]inspection.JobOrder, error) {
	var news []inspection.JobOrder
	for _, o := range theirs {
		if err := o.Validate(); err != nil {
			return nil, fmt.Errorf("job order of another node: %w", err)
		}
		if o.Supersedes(j.Order(o.Line, o.Station)) {
			o.Since = j.store.Now()
			news = append(news, o)
		}
	}
	if len(news) > 0 {
		if err := j.store.RecordJobOrders(ctx, news...); err != nil {
			return nil, err
		}
		j.take(news)
	}
	return j.all(), nil
}

func (j *jobOrders) all() (all []inspection.JobOrder) {
	j.mu.RLock()
	defer j.mu.RUnlock()
	for _, orders := range j.history {
		all = append(all, orders[0])
	}
	return all
}

// share exchanges job orders with all other nodes, and names those that did not answer.
func (j *jobOrders) share(ctx context.Context) (missing []string, err error) {
	theirs, missing := j.tell(ctx, j.all())
	_, err = j.ShareOrders(ctx, theirs)
	return missing, err
}

// shareJobOrders exchanges job orders whenever a node comes, until ctx ends. One that was away may have missed some, or have had others. done
// is called after the first time.
func (n *Node) shareJobOrders(ctx context.Context, done func()) {
	defer done()
	for n.members != nil {
		changed := n.members.Changed()
		missing, err := n.jobs.share(ctx)
		if err != nil && ctx.Err() == nil {
			n.log.Error("the job orders of other nodes are not taken; it is tried again", "error", err)
		}
		done()
		var again <-chan time.Time
		if err != nil || len(missing) > 0 {
			again = time.After(shareAgain)
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
			return
		}
	}
}

// shareAgain is how long a node waits before it asks those again that did not answer.
const shareAgain = time.Second
