package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// EraseSharedRecord replaces a record that contains a secret with its next version, `tombstone`. The row must stay,
// because the nodes of a cluster write a missing record back from their copies.
//
// On SQLite it also overwrites the old bytes in the database file, because a backup copies the file's unused space too.
func (s *Store) EraseSharedRecord(ctx context.Context, tombstone inspection.SharedRecord) error {
	if s.cfg.shared() {
		_, err := s.SaveSharedRecords(ctx, tombstone)
		return err
	}
	err := s.w.transact(ctx, func(t *Tx) (err error) {
		others, err := selectSharedRecords("WHERE kind <> $1 OR name <> $2", tombstone.Kind, tombstone.Name).
			All(t.ctx, t)
		if err != nil {
			return err
		}
		// The pragma is off otherwise, because it would slow down the deletion of images.
		if _, err := t.Exec("PRAGMA secure_delete = ON"); err != nil {
			return err
		}
		defer func() {
			_, failed := t.Exec("PRAGMA secure_delete = OFF")
			err = errors.Join(err, failed)
		}()
		// Rewrite the whole table, because a page split may have left a copy of the row in any of its pages.
		if _, err := t.Exec("DELETE FROM shared_records"); err != nil {
			return err
		}
		for _, r := range append(others, tombstone) {
			if err := t.upsertSharedRecord(r); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("store: erase %s %s: %w", tombstone.Kind, tombstone.Name, err)
	}
	return nil
}
