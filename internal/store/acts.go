package store

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// SharedRecords returns the latest version of each administrative record, sorted by kind and name.
func (s *Store) SharedRecords(ctx context.Context) (acts []inspection.SharedRecord, err error) {
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		acts, err = readActs(ctx, q, "")
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: read acts: %w", err)
	}
	return acts, nil
}

// SaveSharedRecords atomically stores each act that supersedes the stored one, and returns those that it stored.
func (s *Store) SaveSharedRecords(
	ctx context.Context,
	acts ...inspection.SharedRecord,
) (kept []inspection.SharedRecord, err error) {
	err = s.w.transact(ctx, func(t *tx) error {
		kept = nil
		for _, a := range acts {
			existing, err := readActs(t.ctx, t, "WHERE kind = ?1 AND name = ?2", a.Kind, a.Name)
			if err != nil {
				return err
			}
			if len(existing) > 0 && !a.Supersedes(existing[0]) {
				continue
			}
			if _, err := t.exec(
				`INSERT INTO shared_records (kind, name, version, author, at, body) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
				ON CONFLICT (kind, name) DO UPDATE SET version = ?3, author = ?4, at = ?5, body = ?6`,
				a.Kind,
				a.Name,
				a.Count,
				a.By,
				a.At.UnixMicro(),
				a.Body,
			); err != nil {
				return fmt.Errorf("%s %s: %w", a.Kind, a.Name, err)
			}
			kept = append(kept, a)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("store: record acts: %w", err)
	}
	return kept, nil
}

func readActs(ctx context.Context, q querier, where string, args ...any) ([]inspection.SharedRecord, error) {
	return readAll(ctx, q, func(rows *sql.Rows) (a inspection.SharedRecord, err error) {
		err = rows.Scan(&a.Kind, &a.Name, &a.Count, &a.By, timeColumn{&a.At}, &a.Body)
		return a, err
	}, "SELECT kind, name, version, author, at, body FROM shared_records "+where+" ORDER BY kind, name", args...)
}
