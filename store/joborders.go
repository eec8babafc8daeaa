package store

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// RecordJobOrders keeps job orders, all or none, each once.
func (s *Store) RecordJobOrders(ctx context.Context, orders ...inspection.JobOrder) error {
	err := s.w.transact(ctx, func(t *tx) error {
		for _, o := range orders {
			if _, err := t.exec(insertInto("job_orders", "line, station, count, at, by, peer, lot, work_order, product, recipe, expected, since")+" ON CONFLICT DO NOTHING",
				o.Line, o.Station, o.Count, o.At.UnixMicro(), o.By, o.Peer, o.Lot, o.WorkOrder, o.Product, o.Recipe, o.Expected, int64(o.Since)); err != nil {
				return err
			}
		}
		_, err := t.next() // the timeline is saved with a revision
		return err
	})
	if err != nil {
		return fmt.Errorf("store: record a job order: %w", err)
	}
	return nil
}

// JobOrders returns the last n job orders of each station, the oldest first.
func (s *Store) JobOrders(ctx context.Context, n int) ([]inspection.JobOrder, error) {
	return s.jobOrders(ctx, "WHERE count > (SELECT max(count) FROM job_orders l WHERE l.line = o.line AND l.station = o.station) - ?1 ORDER BY count", n)
}

// JobOrdersOf returns the job orders of a station, the latest first, at most limit.
func (s *Store) JobOrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error) {
	return s.jobOrders(ctx, "WHERE line = ?1 AND station = ?2 ORDER BY count DESC, at DESC, by DESC, peer DESC LIMIT ?3", line, station, limit)
}

func (s *Store) jobOrders(ctx context.Context, terms string, args ...any) (orders []inspection.JobOrder, err error) {
	err = s.snapshot(ctx, s.own, func(q querier) error {
		rows, err := q.QueryContext(ctx, "SELECT line, station, count, at, by, peer, lot, work_order, product, recipe, expected, since FROM job_orders o "+terms, args...)
		if err != nil {
			return err
		}
		return each(rows, func() error {
			var o inspection.JobOrder
			err := rows.Scan(&o.Line, &o.Station, &o.Count, timeColumn{&o.At}, &o.By, &o.Peer, &o.Lot, &o.WorkOrder, &o.Product, &o.Recipe, &o.Expected, &o.Since)
			if err == nil {
				orders = append(orders, o)
			}
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("store: read job orders: %w", err)
	}
	return orders, nil
}
