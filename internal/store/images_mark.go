package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// mark moves images from one state to another, all in one transaction. A row that is not in the state from, or is not
// there, stays as it is.
func (s *Store) mark(ctx context.Context, marks []mark) error {
	prefetch := func(t *tx) {
		for _, m := range marks {
			_, _ = readMarked(t.ctx, t.prefetcher(m.id), m.id) // consumed by the mark that changes it
			if m.leavesDisk() {
				_, _ = readObjects(t.ctx, t.prefetcher(m.id), uploadedObject, m.id)
			}
		}
	}
	err := s.w.transactAfter(ctx, prefetch, func(t *tx) error {
		for _, m := range marks {
			if err := t.mark(m); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("mark %d images: %w", len(marks), err)
	}
	return nil
}

// readMarked reads the columns that a mark needs; sql.ErrNoRows if there is no such result.
func readMarked(ctx context.Context, q querier, id inspection.ResultID) (*row, error) {
	rows, err := q.QueryContext(ctx, `SELECT n, simulated, effective_verdict, image_state, image_size, image_node,
		image_xxh128 FROM results WHERE id = ?1`, id)
	if err != nil {
		return nil, err
	}
	var r row
	return &r, one(rows, &r.n, &r.Frame.Simulated, textColumn{&r.Effective.Verdict}, &r.imageState,
		&r.Image.Size, &r.Image.Node, &r.Image.XXH128)
}

func (t *tx) mark(m mark) error {
	r, err := readMarked(t.ctx, t, m.id)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil || r.imageState != m.from.String():
		return err
	case r.Image.Node != t.w.holder && (m.to != inspection.ImageKept || m.xxh128 != r.Image.XXH128):
		return nil // only a node that has the same bytes on disk takes an image over
	}
	if m.leavesDisk() {
		objects, err := readObjects(t.ctx, t, uploadedObject, m.id)
		if err != nil {
			return err
		}
		if len(objects) > 0 {
			return t.moveImage(r, mark{to: inspection.ImageKept, ref: objects[0].name}, bucketHolder)
		}
	}
	return t.moveImage(r, m, t.w.holder)
}

func (m mark) leavesDisk() bool {
	return m.from == inspection.ImageKept && m.to != m.from
}

// moveImage gives an image the state of a mark, and a holder.
func (t *tx) moveImage(r *row, m mark, holder string) error {
	if _, err := t.exec(`UPDATE results SET image_state = ?2, image_ref = ?3, image_node = ?5,
			image_sha256 = CASE ?4 WHEN '' THEN image_sha256 ELSE ?4 END WHERE n = ?1`,
		r.n, m.to.String(), m.ref, m.sha256, holder); err != nil {
		return err
	}
	t.count(r.tallyScope(), r.Effective.Verdict, r.imageState, -1, -r.Image.Size)
	r.Image.Node = holder
	t.count(r.tallyScope(), r.Effective.Verdict, m.to.String(), +1, r.Image.Size)
	return nil
}

// imageRow is what the store knows of an image file.
type imageRow struct {
	n      int64
	id     inspection.ResultID
	ref    string // where its file is, or will be while it is pending
	size   int64
	xxh128 string
	state  string
	node   string // that holds the file
	open   bool   // it awaits review
}

// readImages runs a query for this node's images; the terms follow WHERE.
func (s *Store) readImages(ctx context.Context, terms string, args ...any) ([]imageRow, error) {
	return s.queryImages(
		ctx,
		fmt.Sprintf("image_node = ?%d AND %s", len(args)+1, terms),
		append(args, s.cfg.holder())...)
}

// queryImages runs a query for the images of all nodes.
func (s *Store) queryImages(ctx context.Context, terms string, args ...any) ([]imageRow, error) {
	var out []imageRow
	err := s.snapshot(ctx, s.nodePool, func(q querier) (err error) {
		out, err = readAll(ctx, q, func(rows *sql.Rows) (r imageRow, err error) {
			err = rows.Scan(&r.n, &r.id, &r.ref, &r.size, &r.xxh128, &r.state, &r.node, &r.open)
			return r, err
		}, "SELECT n, id, image_ref, image_size, image_xxh128, image_state, image_node, "+
			"open = 1 AND simulated = 0 FROM results WHERE "+terms, args...)
		return err
	})
	return out, err
}
