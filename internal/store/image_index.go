package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
)

func (s imageIndex) ChangeStates(ctx context.Context, marks []images.StateChange) error {
	prefetch := func(t *tx) {
		for _, m := range marks {
			_, _ = readMarked(t.ctx, t.prefetcher(m.ID), m.ID) // consumed by the mark that changes it
			if leavesDisk(m) {
				_, _ = readObjects(t.ctx, t.prefetcher(m.ID), uploadedObject, m.ID)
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

func (t *tx) mark(m images.StateChange) error {
	r, err := readMarked(t.ctx, t, m.ID)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil || r.imageState != m.From.String():
		return err
	case r.Image.Node != t.w.holder && (m.To != inspection.ImageKept || m.XXH128 != r.Image.XXH128):
		return nil // only a node that has the same bytes on disk takes an image over
	}
	if leavesDisk(m) {
		objects, err := readObjects(t.ctx, t, uploadedObject, m.ID)
		if err != nil {
			return err
		}
		if len(objects) > 0 {
			return t.moveImage(r, images.StateChange{To: inspection.ImageKept, Ref: objects[0].Name}, images.BucketNode)
		}
	}
	return t.moveImage(r, m, t.w.holder)
}

func leavesDisk(m images.StateChange) bool {
	return m.From == inspection.ImageKept && m.To != m.From
}

// moveImage gives an image the state of a mark, and a holder.
func (t *tx) moveImage(r *row, m images.StateChange, holder string) error {
	if _, err := t.exec(`UPDATE results SET image_state = ?2, image_ref = ?3, image_node = ?5,
			image_sha256 = CASE ?4 WHEN '' THEN image_sha256 ELSE ?4 END WHERE n = ?1`,
		r.n, m.To.String(), m.Ref, m.SHA256, holder); err != nil {
		return err
	}
	t.count(r.tallyScope(), r.Effective.Verdict, r.imageState, -1, -r.Image.Size)
	r.Image.Node = holder
	t.count(r.tallyScope(), r.Effective.Verdict, m.To.String(), +1, r.Image.Size)
	return nil
}

// readImages runs a query for this node's images; the terms follow WHERE.
func (s *Store) readImages(ctx context.Context, terms string, args ...any) ([]images.File, error) {
	return s.queryImages(
		ctx,
		fmt.Sprintf("image_node = ?%d AND %s", len(args)+1, terms),
		append(args, s.cfg.holder())...)
}

// queryImages runs a query for the images of all nodes.
func (s *Store) queryImages(ctx context.Context, terms string, args ...any) ([]images.File, error) {
	var out []images.File
	err := s.snapshot(ctx, s.nodePool, func(q querier) (err error) {
		out, err = readAll(ctx, q, func(rows *sql.Rows) (r images.File, err error) {
			err = rows.Scan(&r.Number, &r.ID, &r.Ref, &r.Size, &r.XXH128, &r.State, &r.Node, &r.AwaitsReview)
			return r, err
		}, "SELECT n, id, image_ref, image_size, image_xxh128, image_state, image_node, "+
			"open = 1 AND simulated = 0 FROM results WHERE "+terms, args...)
		return err
	})
	return out, err
}

// evictionRank must equal the expression of the index results_kept.
const evictionRank = "(CASE WHEN labelled = 1 THEN 3 ELSE base_rank END)"

// expired selects images of rank ?1 that were received before the wall time ?2 and recorded before the store's time ?3.
// readImages adds the node as ?5.
const expired = `image_state = 'kept' AND ` + evictionRank + ` = ?1 AND received < ?2
	AND n <= (SELECT c.revision FROM age_checkpoints c WHERE c.node = ?5 AND c.elapsed <= ?3 ORDER BY c.elapsed DESC LIMIT 1)
	ORDER BY n LIMIT ?4`

func (s imageIndex) Totals(ctx context.Context) (images.Totals, error) {
	st := images.Totals{Results: map[inspection.Verdict]int64{}, Images: map[inspection.ImageState]images.Amount{}}
	err := s.snapshot(ctx, s.nodePool, func(q querier) error {
		rows, err := q.QueryContext(
			ctx,
			"SELECT image_node, simulated, verdict, image_state, results, bytes FROM result_counts",
		)
		if err != nil {
			return err
		}
		return each(rows, func() error {
			var of origin
			var v inspection.Verdict
			var holder, name string
			var n, bytes int64
			if err := rows.Scan(&holder, &of, textColumn{&v}, &name, &n, &bytes); err != nil {
				return err
			}
			switch of {
			case originLine:
				st.Results[v] += n
			case originSimulated:
				st.Simulated += n
			}
			if name == stateNone || holder != s.cfg.holder() {
				return nil
			}
			state, err := inspection.ParseImageState(name)
			if err != nil {
				return err
			}
			if of == originSimulated && state == inspection.ImageShed {
				return nil // shed by design; counting it would suggest a loss
			}
			a := st.Images[state]
			st.Images[state] = images.Amount{Count: a.Count + n, Bytes: a.Bytes + bytes}
			return nil
		})
	})
	if err != nil {
		return images.Totals{}, fmt.Errorf("store: read the result counts: %w", err)
	}
	return st, nil
}

// imageIndex implements images.Index, where its methods are described.
type imageIndex struct{ *Store }

// ImageIndex returns what package images needs of the store.
func (s *Store) ImageIndex() images.Index { return imageIndex{s} }

func (s imageIndex) Owner() images.Owner {
	return images.Owner{
		DataDir: s.cfg.Dir,
		Shared:  s.cfg.shared(),
		Node:    s.cfg.holder(),
		Names:   s.names,
	}
}

func (s imageIndex) Image(ctx context.Context, id inspection.ResultID) (inspection.ImageInfo, error) {
	return s.readImageInfo(ctx, s.queryPool, id)
}

func (s imageIndex) readImageInfo(
	ctx context.Context,
	from *reader,
	id inspection.ResultID,
) (inspection.ImageInfo, error) {
	r, err := s.get(ctx, from, id)
	if err != nil {
		return inspection.ImageInfo{}, err
	}
	return r.Image, nil
}

func (s imageIndex) Files(ctx context.Context, ids []inspection.ResultID) ([]images.File, error) {
	return s.queryImages(ctx, "id IN (SELECT CAST(value AS TEXT) FROM json_each(?1))", jsonList(ids))
}

func (s imageIndex) PendingFiles(ctx context.Context, limit int) ([]images.File, error) {
	return s.readImages(ctx, fmt.Sprintf("image_state = 'pending' ORDER BY n LIMIT %d", limit))
}

func (s imageIndex) KeptFiles(ctx context.Context, rank images.Rank, after int64, limit int) ([]images.File, error) {
	const terms = "image_state = 'kept' AND " + evictionRank + " = ?1 AND n > ?2 ORDER BY n LIMIT ?3"
	return s.readImages(ctx, terms, rank, after, limit)
}

func (s imageIndex) EvictableFiles(ctx context.Context, limit int) ([]images.File, error) {
	return s.readImages(ctx, fmt.Sprintf("image_state = 'kept' ORDER BY %s, n LIMIT %d", evictionRank, limit))
}

func (s imageIndex) ExpiredFiles(
	ctx context.Context,
	rank images.Rank,
	before images.Checkpoint,
	limit int,
) ([]images.File, error) {
	return s.readImages(ctx, expired, rank, before.Wall.UnixMicro(), before.Elapsed.Microseconds(), limit)
}

func (s imageIndex) JournalStates(ctx context.Context, changes []images.StateChange) (bool, error) {
	j := s.w.journal.Load()
	if j == nil {
		return false, nil
	}
	return true, j.appendMarks(ctx, changes)
}

func (s imageIndex) LastCheckpoint(ctx context.Context) (c images.Checkpoint, err error) {
	var elapsed int64
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		rows, err := q.QueryContext(
			ctx,
			"SELECT elapsed, wall FROM age_checkpoints WHERE node = ?1 ORDER BY elapsed DESC LIMIT 1",
			s.cfg.holder(),
		)
		if err != nil {
			return err
		}
		return one(rows, &elapsed, timeColumn{&c.Wall})
	})
	if errors.Is(err, sql.ErrNoRows) {
		return c, nil
	}
	c.Elapsed = time.Duration(elapsed) * time.Microsecond
	return c, err
}

func (s imageIndex) SaveCheckpoint(ctx context.Context, c images.Checkpoint) error {
	const upsert = `INSERT INTO age_checkpoints (node, elapsed, wall, revision)
		VALUES (?1, ?2, ?3, (SELECT revision FROM revision_counter))
		ON CONFLICT (node, elapsed) DO UPDATE SET wall = excluded.wall`
	return s.w.transact(ctx, func(t *tx) error {
		_, err := t.exec(upsert, s.cfg.holder(), c.Elapsed.Microseconds(), c.Wall.UnixMicro())
		return err
	})
}

func (s imageIndex) RevisionAt(ctx context.Context, elapsed time.Duration) (int64, error) {
	const query = "SELECT revision FROM age_checkpoints WHERE node = ?1 AND elapsed <= ?2 ORDER BY elapsed DESC LIMIT 1"
	return s.queryInt(ctx, query, s.cfg.holder(), elapsed.Microseconds())
}
