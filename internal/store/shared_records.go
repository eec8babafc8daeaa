package store

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// SharedRecords returns the latest version of each administrative record, sorted by kind and name.
func (s *Store) SharedRecords(ctx context.Context) ([]inspection.SharedRecord, error) {
	records, err := ReadAll(ctx, s.nodePool, selectSharedRecords(""))
	if err != nil {
		return nil, fmt.Errorf("store: read shared records: %w", err)
	}
	return records, nil
}

// SaveSharedRecords saves each record that is newer than its stored version, in one transaction. It returns the saved
// records.
//
// A new edit (a record with Audit set) is saved only if nobody has changed the record in the meantime. For example, a
// password change must not bring back an account that another node has just removed.
func (s *Store) SaveSharedRecords(
	ctx context.Context,
	records ...inspection.SharedRecord,
) (saved []inspection.SharedRecord, err error) {
	err = s.w.transact(ctx, func(t *Tx) error {
		saved = nil
		for _, r := range records {
			existing, err := selectSharedRecords("WHERE kind = $1 AND name = $2", r.Kind, r.Name).All(t.ctx, t)
			if err != nil {
				return err
			}
			if len(existing) > 0 && (!r.Supersedes(existing[0]) || r.Audit != nil && r.Count == existing[0].Count) {
				continue
			}
			if err := t.upsertSharedRecord(r); err != nil {
				return fmt.Errorf("%s %s: %w", r.Kind, r.Name, err)
			}
			if r.Audit != nil {
				if err := t.Audit(*r.Audit); err != nil {
					return err
				}
			}
			r.Audit = nil
			saved = append(saved, r)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("store: save shared records: %w", err)
	}
	return saved, nil
}

func (t *Tx) upsertSharedRecord(r inspection.SharedRecord) error {
	return t.Upsert("shared_records", []Column{{"kind", r.Kind}, {"name", r.Name}}, []Column{
		{"version", r.Count},
		{"author", r.By},
		{"at", r.At.UnixMicro()},
		{"body", r.Body},
	})
}

func selectSharedRecords(where string, args ...any) Query[inspection.SharedRecord] {
	return SelectRows(func(r *inspection.SharedRecord) []Column {
		return []Column{
			{"kind", &r.Kind},
			{"name", &r.Name},
			{"version", &r.Count},
			{"author", &r.By},
			{"at", TimeColumn{&r.At}},
			{"body", &r.Body},
		}
	}, "shared_records "+where+" ORDER BY kind, name", args...)
}
