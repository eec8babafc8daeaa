package delivery

import (
	"context"
	"log/slog"
	"sync"
)

// route is one destination at work: its sink, the consumer of its parts, and perhaps one of its alarms.
type route struct {
	receiver
	consumers []*consumer
	cancel    context.CancelFunc // nil until start
	running   sync.WaitGroup
}

func newRoute(r receiver, st Store, log *slog.Logger) *route {
	rt := &route{receiver: r}
	for i, name := range rt.CursorNames() {
		r.Name = name
		rt.consumers = append(rt.consumers, &consumer{
			receiver:        r,
			isAlarmConsumer: i > 0,
			store:           st,
			log:             log.With("consumer", name),
			wake:            make(chan struct{}, 1),
		})
	}
	return rt
}

func (rt *route) serves(r receiver) bool {
	return rt.Name == r.Name && rt.Version == r.Version
}

// readCursors also creates those of a new name, so its events wait from now on, whichever node can deliver them.
func (rt *route) readCursors(ctx context.Context) (err error) {
	for _, c := range rt.consumers {
		if c.progress, err = c.store.Consumer(ctx, c.Name); err != nil {
			return err
		}
	}
	return nil
}

// start delivers until ctx ends or the route is stopped.
func (rt *route) start(ctx context.Context) {
	ctx, rt.cancel = context.WithCancel(ctx)
	connected, disconnect := context.WithCancel(context.WithoutCancel(ctx)) // the sink outlives its consumers
	rt.running.Go(func() { rt.consumers[0].runSink(connected) })
	rt.running.Go(func() {
		defer disconnect()
		var all sync.WaitGroup
		for _, c := range rt.consumers {
			all.Go(func() { c.serve(ctx) })
		}
		all.Wait()
	})
}

// stopRoutes returns when their cursors are saved, their leases released and their connections closed.
func stopRoutes(routes []*route) {
	for _, rt := range routes {
		if rt.cancel != nil {
			rt.cancel()
		}
	}
	for _, rt := range routes {
		rt.running.Wait()
	}
}
