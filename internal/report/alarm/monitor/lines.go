package monitor

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/report/alarm"
)

// checkLines evaluates the cluster-wide alarm rules, which cover cameras, stations and message delivery.
func (m *Monitor) checkLines(ctx context.Context, e *evaluator, elapsed time.Duration) error {
	cameras := m.src.Cameras()
	e.checkCameras(cameras, elapsed)
	if err := m.checkUnobserved(ctx, e, elapsed); err != nil {
		return err
	}
	if slices.ContainsFunc(e.rules, alarm.Rule.ReadsResults) {
		e.noteWatchedBelts(cameras.Senders)
		caughtUp, err := m.readActivity(ctx, e)
		// Look for silent stations only if the monitor has read all results and the node can record new ones. Otherwise
		// a busy station could appear silent.
		if err == nil && caughtUp && m.src.Recording() {
			err = m.checkSilence(ctx, e, elapsed)
		}
		if err != nil {
			return err
		}
	} else {
		e.state.Started = false // Reset the state, so that a rule that is added later sees only new results.
		clear(e.state.Stations)
	}
	return m.checkConsumers(ctx, e, elapsed)
}

// readActivity reads new results and updates each station's alarm state. It stops after about a second, so that the
// next save of the state is not delayed.
func (m *Monitor) readActivity(ctx context.Context, e *evaluator) (caughtUp bool, err error) {
	s := &e.state
	if !s.Started {
		if s.Cursor, err = m.store.LastRevision(ctx); err != nil {
			return false, err
		}
		s.Started = true
		s.Start = int64(s.Cursor)
	}
	for began := time.Now(); !caughtUp && time.Since(began) < time.Second; {
		a, err := m.store.ActivityAfter(ctx, s.Cursor)
		if err != nil {
			return false, err
		}
		if err := m.checkLosses(ctx, e, a.Next); err != nil {
			return false, err
		}
		for _, r := range a.Results {
			if r.Number > s.Start {
				s.station(r.Frame.Key.Line, r.Frame.Key.Station).observeResult(&e.tracker, r)
			}
		}
		for _, p := range a.Parts {
			if p.Number > s.Start {
				s.station(p.Line, p.Station).observePart(&e.tracker, p)
			}
		}
		s.Cursor = a.Next
		caughtUp = !a.More
	}
	return caughtUp, nil
}

func (m *Monitor) checkSilence(ctx context.Context, e *evaluator, elapsed time.Duration) error {
	for _, o := range m.src.Orders() {
		s := e.state.station(o.Line, o.Station)
		r, ok := e.rules.Find(s.key(alarm.NoFrames, ""))
		if !ok {
			s.Silent = 0
			s.Checked = false
			continue
		}
		err := s.checkSilence(&e.tracker, r, o, elapsed, func() (bool, error) { return m.store.LotIsComplete(ctx, o) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *Monitor) checkConsumers(ctx context.Context, e *evaluator, elapsed time.Duration) error {
	key := alarm.Key{Kind: alarm.ConsumerFailing}
	r, ok := e.rules.Find(key)
	if !ok {
		clear(e.state.Failing)
		return nil
	}
	names, err := m.src.Failing(ctx)
	if err != nil {
		return err
	}
	healthy := func(name string) bool { return !slices.Contains(names, name) }
	maps.DeleteFunc(e.state.Failing, func(name string, _ time.Duration) bool {
		return healthy(name)
	})
	e.resolveIf(key, healthy)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		// Trigger the alarm once the consumer has been failing for r.For, or immediately if the alarm is still active
		// from an earlier failure.
		if key.Subject = name; e.state.Failing[name] >= r.For || e.index(key) >= 0 {
			e.trigger(key,
				"consumer %s has been failing for %v; its messages wait: see 'assay deliveries' for the error",
				name, r.For)
		} else {
			e.state.Failing[name] += elapsed
		}
	}
	return nil
}
