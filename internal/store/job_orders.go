package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// JobOrderDelay is how long a cluster waits before a station's new job order takes effect. The delay gives all nodes
// time to read the order.
const JobOrderDelay = 500 * time.Millisecond

// productLookback is how many earlier job orders AddJobOrder reads to find out which product the station's current
// recipe was chosen for.
const productLookback = 1000

// AddJobOrder records the recipe and lot that a station works on next, and returns the order with Count, At and Since
// filled in. It returns ErrStale if a newer order is already recorded, or if the job has changed since the order's Base.
//
// An order without a recipe keeps the station's previous recipe. If that recipe was chosen for a different product,
// AddJobOrder returns ErrRefused.
func (s *Store) AddJobOrder(ctx context.Context, given inspection.JobOrder) (o inspection.JobOrder, _ error) {
	var refused error
	err := s.w.transact(ctx, func(t *Tx) error {
		subject := stationSubject(given.Line, given.Station)
		if err := t.checkLatestCommand(subject); err != nil {
			return err
		}
		last, err := selectJobOrders(ordersOfStation, given.Line, given.Station, productLookback).All(t.ctx, t)
		if err != nil {
			return err
		}
		// If the order names no recipe, inherit the previous order's recipe. This must happen inside the transaction,
		// because another node may just have recorded an order.
		o = given
		o.Base = nil
		if refused = cmp.Or(given.CheckBase(last), o.KeepRecipe(last)); refused != nil {
			return nil
		}
		o.Count = 1
		o.At = s.cfg.Now().UTC().Truncate(time.Microsecond)
		o.Since = s.Now()
		if t.w.shared {
			o.Since = o.Since.Add(JobOrderDelay)
		}
		if len(last) > 0 {
			o.Count = last[0].Count + 1
			o.Since = max(o.Since, last[0].Since+1)
		}
		// The revision number is not needed. Calling nextRevision makes the commit save the store's clock.
		if _, err := t.nextRevision(); err != nil {
			return err
		}
		if err := t.noteChangeover(o, firstOrZero(last)); err != nil {
			return err
		}
		if err := t.recordCommand(subject); err != nil {
			return err
		}
		if err := t.Audit(o.AuditEntry(firstOrZero(last))); err != nil {
			return err
		}
		return t.insertJobOrders(o)
	})
	if err != nil {
		return o, fmt.Errorf("store: record a job order: %w", err)
	}
	s.changes.Notify() // Wake the watchers, because the new job order may have cleared an alarm.
	return o, refused
}

// insertJobOrders inserts job orders, skipping any that already exist.
func (t *Tx) insertJobOrders(orders ...inspection.JobOrder) error {
	for _, o := range orders {
		err := t.InsertIfNew("job_orders", []Column{
			{"line", o.Line},
			{"station", o.Station},
			{"count", o.Count},
			{"at", o.At.UnixMicro()},
			{"by", o.By},
			{"peer", o.Peer},
			{"lot", o.Lot},
			{"work_order", o.WorkOrder},
			{"product", o.Product},
			{"recipe", o.Recipe},
			{"recipe_kept", o.RecipeKept},
			{"expected", o.Expected},
			{"expiry", o.Expiry},
			{"fields", string(o.Fields)},
			{"selection", o.Selection},
			{"since", int64(o.Since)},
		})
		if err != nil {
			return err
		}
	}
	if t.w.shared {
		t.orders = append(t.orders, orders...)
	}
	return nil
}

// JobOrders returns the last n job orders of each station.
func (s *Store) JobOrders(ctx context.Context, n int) ([]inspection.JobOrder, error) {
	return s.jobOrders(
		ctx,
		"WHERE count > (SELECT max(count) FROM job_orders l WHERE l.line = o.line AND l.station = o.station) - $1 "+
			"ORDER BY count",
		n,
	)
}

const ordersOfStation = "WHERE line = $1 AND station = $2 ORDER BY since DESC, count DESC LIMIT $3"

// JobOrdersOf returns up to limit of a station's job orders, newest first.
func (s *Store) JobOrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error) {
	return s.jobOrders(ctx, ordersOfStation, line, station, limit)
}

func (s *Store) jobOrders(ctx context.Context, terms string, args ...any) (orders []inspection.JobOrder, err error) {
	orders, err = ReadAll(ctx, s.nodePool, selectJobOrders(terms, args...))
	if err != nil {
		return nil, fmt.Errorf("store: read job orders: %w", err)
	}
	return orders, nil
}

func selectJobOrders(terms string, args ...any) Query[inspection.JobOrder] {
	return SelectRows(func(o *inspection.JobOrder) []Column {
		return []Column{
			{"line", &o.Line},
			{"station", &o.Station},
			{"count", &o.Count},
			{"at", TimeColumn{&o.At}},
			{"by", &o.By},
			{"peer", &o.Peer},
			{"lot", &o.Lot},
			{"work_order", &o.WorkOrder},
			{"product", &o.Product},
			{"recipe", &o.Recipe},
			{"recipe_kept", &o.RecipeKept},
			{"expected", &o.Expected},
			{"expiry", &o.Expiry},
			{"fields", (*string)(&o.Fields)},
			{"selection", &o.Selection},
			{"since", &o.Since},
		}
	}, "job_orders o "+terms, args...)
}

// laterOrders selects a station's job orders that took effect after a given time. It is used to find orders that a node
// did not yet know about when it inspected a frame.
type laterOrders struct {
	line, station string
	after         inspection.Instant
}

func ordersAfterFrame(f *inspection.Frame) laterOrders {
	return laterOrders{f.Key.Line, f.Key.Station, f.Capture.Order}
}

func (l laterOrders) query() Query[inspection.JobOrder] {
	return selectJobOrders("WHERE line = $1 AND station = $2 AND since > $3", l.line, l.station, int64(l.after))
}

// checkOrders finds frames that were inspected with the wrong recipe, and marks them as UNDETERMINED. This happens if a
// station was switched to another recipe while its node could not reach the database.
func (t *Tx) checkOrders(items []preparedEntry) (err error) {
	later := map[laterOrders][]inspection.JobOrder{}
	for _, it := range items {
		f := it.Frame
		if f == nil || f.Capture.Order == 0 {
			continue
		}
		key := ordersAfterFrame(f)
		if _, read := later[key]; !read {
			if later[key], err = key.query().All(t.ctx, t); err != nil {
				return err
			}
		}
		i := slices.IndexFunc(later[key], func(o inspection.JobOrder) bool {
			return o.Since <= it.At.Latest && o.Contradicts(f.Recipe)
		})
		if i < 0 {
			continue
		}
		rule, err := prepareOne(&inspection.Entry{
			Key: it.Key,
			Judgement: &inspection.Judgement{
				Kind:   inspection.JudgementLate,
				Source: inspection.SourceRule,
				Reason: inspection.ReasonChangeover,
				Node:   it.Judgement.Node,
				At:     it.Judgement.At,
				Detail: fmt.Sprintf("the node missed the changeover to recipe %q: measure the part again",
					later[key][i].Recipe),
			},
		})
		if err == nil {
			t.corrections = append(t.corrections, *rule.Entry)
			err = t.apply(&rule, it.Received)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
