package delivery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/report/partdetails"
)

// Store provides the events to deliver, and saves how far each delivery has got. SQLStore implements it.
type Store interface {
	partdetails.Store
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	Events(
		ctx context.Context,
		cursor uint64,
		wait time.Duration,
		q trace.RunQuery,
	) ([]trace.Run, uint64, error)
	ListRuns(ctx context.Context, q trace.RunQuery) (trace.RunPage, error)
	Consumer(ctx context.Context, name string) (Consumer, error)
	SaveConsumer(ctx context.Context, c Consumer) error
	LeasesConsumers() bool
	AcquireConsumer(ctx context.Context, name string, ttl time.Duration) (Consumer, ConsumerLease, error)
	ConsumerElsewhere(ctx context.Context, name string, ttl time.Duration) (Consumer, bool, error)
	RenewConsumer(ctx context.Context, c Consumer, l *ConsumerLease, ttl time.Duration) error
	RewindConsumer(ctx context.Context, name string, cursor uint64) error
	AddDeadLetter(ctx context.Context, a RefusedPart) error
	DeadLettersAfter(
		ctx context.Context,
		consumer string,
		after inspection.ResultID,
		limit int,
	) ([]RefusedPart, error)
	RemoveDeadLetter(ctx context.Context, a RefusedPart) error
	DeadLetters(ctx context.Context, consumer string) (n int, latest []RefusedPart, err error)
	EventsAfter(ctx context.Context, cursor uint64) (int, error)
	CursorAt(ctx context.Context, from time.Time) (uint64, error)
	ChangeCursor(ctx context.Context, revision uint64) (string, error)
	ReserveFile(ctx context.Context, consumer, stem, digest string, atLeast int) (int, error)
	AlarmEvents(ctx context.Context, cursor uint64, wait time.Duration, limit int) ([]alarm.Alarm, uint64, error)
}

// Outbox delivers parts and alarms to each destination. It is safe for concurrent use.
type Outbox struct {
	node  Node
	store Store
	log   *slog.Logger

	// configuring guards the field `running`. It is also held while destinations are started or stopped.
	configuring sync.Mutex
	running     context.Context // the context of Run, or nil if Run is not active
	// routes has one entry per destination. The slice is replaced, never modified.
	routes atomic.Pointer[[]*route]
}

// New returns an outbox that is configured with the destinations, and ready to Run.
func New(
	ctx context.Context,
	node Node,
	destinations []destination.Destination,
	st Store,
	log *slog.Logger,
	reg prometheus.Registerer,
) (*Outbox, error) {
	o := &Outbox{node: node, store: st, log: log}
	o.routes.Store(new([]*route))
	if err := o.Configure(ctx, destinations); err != nil {
		return nil, err
	}
	return o, reg.Register(collector{o})
}

// Configure validates the destinations and replaces the outbox's current destinations with them. It does not contact
// any receiver.
//
// A destination with a new name receives only the events recorded after this call. A destination whose name and Version
// are unchanged keeps running. A changed destination is stopped cleanly and restarted from its saved cursor. After a
// store error, some destinations may be missing, so the caller should retry.
func (o *Outbox) Configure(ctx context.Context, destinations []destination.Destination) error {
	receivers, err := openAll(destinations, o.node, o.store)
	if err != nil {
		return err
	}
	o.configuring.Lock()
	defer o.configuring.Unlock()
	present := *o.routes.Load()
	var wanted []*route
	for _, r := range receivers {
		serves := func(p *route) bool { return p.serves(r) }
		if i := slices.IndexFunc(present, serves); i >= 0 {
			wanted = append(wanted, present[i])
		} else {
			wanted = append(wanted, newRoute(r, o.store, o.log))
		}
	}
	stopRoutes(slices.DeleteFunc(slices.Clone(present), func(p *route) bool {
		return slices.Contains(wanted, p)
	}))
	var ready []*route
	for _, r := range wanted {
		if !slices.Contains(present, r) {
			if failed := r.readCursors(ctx); failed != nil {
				err = failed
				continue
			}
			if o.running != nil {
				r.start(o.running) //nolint:contextcheck // it outlives this call
			}
		}
		ready = append(ready, r)
	}
	o.routes.Store(&ready)
	return err
}

// Run delivers until ctx ends. It is called once.
func (o *Outbox) Run(ctx context.Context) {
	o.configuring.Lock()
	o.running = ctx
	for _, r := range *o.routes.Load() {
		r.start(ctx)
	}
	o.configuring.Unlock()
	<-ctx.Done()
	o.configuring.Lock()
	defer o.configuring.Unlock()
	o.running = nil
	stopRoutes(*o.routes.Load())
}

func (o *Outbox) consumers() (all []*consumer) {
	for _, r := range *o.routes.Load() {
		all = append(all, r.consumers...)
	}
	return all
}

// maxPartsInWarning is the maximum number of undelivered parts that one warning names.
const maxPartsInWarning = 3

// Warnings describes the consumers that are failing or have refused a message about a part. The warnings contain part
// IDs instead of serial numbers, which some users are not allowed to see.
func (o *Outbox) Warnings(ctx context.Context) (warnings []inspection.Problem) {
	for _, c := range o.consumers() {
		if state := c.state(); !state.FailingSince.IsZero() {
			warnings = append(
				warnings,
				inspection.Problemf(
					"CONSUMER_FAILING",
					"%s %s has been failing since %s: %s: events wait and nothing is lost, see 'assay deliveries'",
					c.kind, c.Name, state.FailingSince.Format(time.RFC3339), state.LastError,
				).With("name", c.Name).With("since", state.FailingSince),
			)
		} else if err := c.sinkError(); err != nil {
			warnings = append(warnings, inspection.Problemf("CONSUMER_UNUSABLE",
				"%s %s: %v", c.kind, c.Name, err).
				With("name", c.Name))
		}
		switch n, latest, err := o.store.DeadLetters(ctx, c.Name); {
		case err != nil:
			warnings = append(warnings, inspection.Problemf("STATUS_INCOMPLETE", "%s %s: %v", c.kind, c.Name, err))
		case len(latest) > 0:
			var ids []string
			for _, a := range latest[:min(len(latest), maxPartsInWarning)] {
				ids = append(ids, string(a.Part))
			}
			warnings = append(
				warnings,
				inspection.Problemf(
					"CONSUMER_REFUSES_PARTS",
					"%s %s refuses some parts: %d set aside and tried again, latest %s: %s: see 'assay deliveries'",
					c.kind, c.Name, n, strings.Join(ids, ", "), latest[0].Error,
				).With("name", c.Name).With("count", n),
			)
		}
	}
	return warnings
}

// Deliveries returns the delivery progress for each webhook, broker and folder.
func (o *Outbox) Deliveries(ctx context.Context) (all []Status, err error) {
	for _, c := range o.consumers() {
		state := c.state()
		d := Status{
			Name:         state.Name,
			URL:          c.address,
			FailingSince: state.FailingSince,
			LastError:    state.LastError,
		}
		if d.Behind, err = c.backlog(ctx, state.Cursor); err != nil {
			return nil, err
		}
		if d.Refused, d.Latest, err = o.store.DeadLetters(ctx, c.Name); err != nil {
			return nil, err
		}
		for i, refused := range d.Latest {
			run, err := o.store.GetRun(ctx, refused.Part)
			if err != nil && !errors.Is(err, inspection.ErrNotFound) {
				return nil, err
			}
			d.Latest[i].Serial = run.Serial
		}
		all = append(all, d)
	}
	return all, nil
}

// Redeliver rewinds the named consumer to the time `from`. A consumer of results is sent every part inspected since
// then, and a consumer of alarms every alarm event. Redelivery continues after a restart. An unknown name gives
// ErrNotFound.
func (o *Outbox) Redeliver(ctx context.Context, name string, from time.Time) error {
	for _, c := range o.consumers() {
		if c.Name != name {
			continue
		}
		cursor, err := c.cursorAt(ctx, from)
		if err != nil {
			return err
		}
		if o.store.LeasesConsumers() {
			return o.store.RewindConsumer(ctx, name, cursor)
		}
		return c.rewind(ctx, cursor)
	}
	return fmt.Errorf("consumer %q: %w: 'assay deliveries' lists them", name, inspection.ErrNotFound)
}

// Failing returns the status of each destination to which delivery is currently failing. It does not read the store, so
// it sets only Name, FailingSince and LastError.
func (o *Outbox) Failing() (failing []Status) {
	for _, c := range o.consumers() {
		if state := c.state(); !state.FailingSince.IsZero() {
			failing = append(failing, Status{
				Name:         c.Name,
				FailingSince: state.FailingSince,
				LastError:    state.LastError,
			})
		}
	}
	return failing
}

// Status is the delivery state of one consumer: a webhook, a broker or a folder.
type Status struct {
	Name string
	URL  string // URL is the destination's address. A webhook's path and query are left out.
	// Behind counts the events that wait for delivery. It includes events that the destination's filter will skip.
	Behind       int
	FailingSince time.Time // zero while deliveries succeed
	LastError    string
	Refused      int // Refused counts the parts that the receiver has refused. They are retried in the background.
	Latest       []RefusedPart
}
