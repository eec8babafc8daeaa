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

// imageIndex gives package images access to the database. Its methods are documented on the interface images.Index.
type imageIndex struct{ *Store }

// ImageIndex returns the store's implementation of images.Index.
func (s *Store) ImageIndex() images.Index { return imageIndex{s} }

func (s imageIndex) Owner() images.Owner {
	return images.Owner{
		DataDir: s.cfg.Dir,
		Shared:  s.cfg.shared(),
		Node:    s.cfg.imageNode(),
		Names:   s.names,
	}
}

func (s imageIndex) ChangeStates(ctx context.Context, marks []images.StateChange) error {
	request := func() relayRequest { return relayRequest{Images: marks} }
	if j := s.w.journal.Load(); j != nil && j.tryRelay(ctx, request) {
		return nil
	}
	err := s.w.transactFirst(ctx, func(t *Tx) {
		t.prefetchImageStates(marks)
	}, func(t *Tx) error {
		return t.changeImageStates(marks)
	})
	if err != nil {
		return fmt.Errorf("mark %d images: %w", len(marks), err)
	}
	return nil
}

func (t *Tx) prefetchImageStates(marks []images.StateChange) {
	for _, m := range marks {
		// Fetch in advance the row that changeImageState will read.
		t.prefetch(m.ID, imageStateQuery(m.ID).Statement)
		if leavesDisk(m) {
			t.prefetch(m.ID, uploadedObjectQuery(m.ID).Statement)
		}
	}
}

func (t *Tx) changeImageStates(marks []images.StateChange) error {
	for _, m := range marks {
		if err := t.changeImageState(m); err != nil {
			return err
		}
	}
	return nil
}

// imageStateQuery returns a query for one result. It reads only the columns needed to update the storage state of the
// result's image.
func imageStateQuery(id inspection.ResultID) Query[resultRow] {
	return SelectRows(func(r *resultRow) []Column {
		return []Column{
			{"n", &r.n},
			{"simulated", &r.Frame.Simulated},
			{"effective_verdict", TextColumn{&r.Effective.Verdict}},
			{"image_state", &r.imageState},
			{"image_size", &r.Image.Size},
			{"image_saved", &r.Image.Saved},
			{"image_format", TextColumn{&r.Image.Format}},
			{"image_node", &r.Image.Node},
			{"image_xxh128", &r.Image.XXH128},
		}
	}, "results WHERE id = $1", id)
}

func (t *Tx) changeImageState(m images.StateChange) error {
	r, err := imageStateQuery(m.ID).One(t.ctx, t)
	// A node that returns after Forget may report that it has written an image that was given up for lost.
	isFound := r.imageState == inspection.ImageLost.String() &&
		m.From == inspection.ImagePending && m.To == inspection.ImageKept
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil || r.imageState != m.From.String() && !isFound:
		return err
	case r.Image.Node != t.imageNode && (m.To != inspection.ImageKept || m.XXH128 != r.Image.XXH128):
		// Only the node that stores an image may change its state. The exception is that this node may take over an
		// image by storing an identical copy.
		return nil
	}
	if r.Image.Node != t.imageNode && images.IsReduced(m.Ref) != (r.Image.Format == inspection.FormatReduced) {
		// This node's copy cannot replace the other node's copy, because one is the full image and the other is
		// reduced.
		return nil
	}
	if leavesDisk(m) {
		objects, err := uploadedObjectQuery(m.ID).All(t.ctx, t)
		if err != nil {
			return err
		}
		if len(objects) > 0 {
			return t.writeImageState(&r, images.StateChange{To: inspection.ImageKept, Ref: objects[0].Name},
				images.BucketNode)
		}
	}
	return t.writeImageState(&r, m, t.imageNode)
}

func leavesDisk(m images.StateChange) bool {
	return m.From == inspection.ImageKept && m.To != m.From
}

// writeImageState saves an image's new storage state. The argument holder is the name of the node that now has the
// file.
func (t *Tx) writeImageState(r *resultRow, m images.StateChange, holder string) error {
	columns := []Column{{"image_state", m.To.String()}, {"image_ref", m.Ref}, {"image_node", holder}}
	if m.SHA256 != "" {
		columns = append(columns, Column{"image_sha256", m.SHA256}, Column{"image_saved", m.Saved})
	}
	if err := t.Update("results", columns, Column{"n", r.n}); err != nil {
		return err
	}
	t.addToCounts(r.countScope(), r.Effective.Verdict, r.imageState, -1, -r.Image.FileSize())
	r.Image.Node = holder
	if m.SHA256 != "" {
		r.Image.Saved = m.Saved
	}
	t.addToCounts(r.countScope(), r.Effective.Verdict, m.To.String(), +1, r.Image.FileSize())
	return nil
}

// readImages returns this node's image files that match a condition. The argument `terms` is the SQL that follows
// WHERE.
func (s *Store) readImages(ctx context.Context, terms string, args ...any) ([]images.File, error) {
	terms = fmt.Sprintf("image_node = $%d AND %s", len(args)+1, terms)
	return s.queryImages(ctx, terms, append(args, s.cfg.imageNode())...)
}

// queryImages runs a query for the images of all nodes.
func (s *Store) queryImages(ctx context.Context, terms string, args ...any) ([]images.File, error) {
	return ReadAll(ctx, s.nodePool, SelectRows(func(f *images.File) []Column {
		return []Column{
			{"n", &f.Number},
			{"id", &f.ID},
			{"image_ref", &f.Ref},
			{"image_size - image_saved", &f.Size},
			{"image_xxh128", &f.XXH128},
			{"image_state", &f.State},
			{"image_node", &f.Node},
			{evictionRank, &f.Rank},
		}
	}, "results WHERE "+terms, args...))
}

// evictionRank is the SQL expression for an image's images.Rank. It must match the expression in the index results_kept
// exactly. A frame that is both open and labelled is partly decided, or a containment has put it on hold.
const evictionRank = `(CASE WHEN simulated = 1 THEN 0
	WHEN held = 1 OR open = 1 AND labelled = 1 THEN 5
	WHEN open = 1 AND unjudged = 0 THEN CASE WHEN effective_verdict = 'PASS' THEN 4 ELSE 5 END
	WHEN labelled = 1 THEN 3 ELSE base_rank END)`

// expired is the SQL condition for images that are old enough to delete, by both the wall clock and the node's elapsed
// time. Its parameters are:
//   - $1: the eviction rank
//   - $2: the wall time before which the image must have been received
//   - $3: the elapsed time by which the image must have been recorded
//   - $4: the maximum number of rows
//   - $5: the result number after which the search begins
//   - $6: the node's name, which readImages adds
const expired = `image_state = 'kept' AND ` + evictionRank + ` = $1 AND received < $2 AND n > $5
	AND n <= (SELECT c.revision FROM age_checkpoints c WHERE c.node = $6 AND c.elapsed <= $3
		ORDER BY c.elapsed DESC LIMIT 1)
	ORDER BY n LIMIT $4`

func (s imageIndex) Image(ctx context.Context, id inspection.ResultID) (inspection.ImageInfo, error) {
	info, err := s.readImageInfo(ctx, s.queryPool, id)
	// This node may have saved the image already, with its new state still in the journal.
	isOwnPending := err == nil && info.State == inspection.ImagePending && info.Node == s.cfg.imageNode()
	if j := s.w.journal.Load(); isOwnPending && j != nil && j.flush(ctx) == nil {
		return s.readImageInfo(ctx, s.queryPool, id)
	}
	return info, err
}

func (s imageIndex) readImageInfo(
	ctx context.Context,
	from *ReadPool,
	id inspection.ResultID,
) (inspection.ImageInfo, error) {
	r, err := s.get(ctx, from, id)
	if err != nil {
		return inspection.ImageInfo{}, err
	}
	return r.Image, nil
}

func (s imageIndex) Files(ctx context.Context, ids []inspection.ResultID) ([]images.File, error) {
	return s.queryImages(ctx, s.dialect().InStrings("id", "$1"), JSONList(ids))
}

func (s imageIndex) PendingFiles(ctx context.Context, limit int) ([]images.File, error) {
	return s.readImages(ctx, fmt.Sprintf("image_state = 'pending' ORDER BY n LIMIT %d", limit))
}

func (s imageIndex) KeptFiles(ctx context.Context, rank images.Rank, after int64, limit int) ([]images.File, error) {
	const terms = "image_state = 'kept' AND " + evictionRank + " = $1 AND n > $2 ORDER BY n LIMIT $3"
	return s.readImages(ctx, terms, rank, after, limit)
}

func (s imageIndex) EvictableFiles(ctx context.Context, limit int) ([]images.File, error) {
	return s.readImages(ctx, fmt.Sprintf("image_state = 'kept' ORDER BY %s, n LIMIT %d", evictionRank, limit))
}

func (s imageIndex) ExpiredFiles(
	ctx context.Context,
	rank images.Rank,
	before images.Checkpoint,
	after int64,
	limit int,
) ([]images.File, error) {
	return s.readImages(ctx, expired, rank, before.Wall.UnixMicro(), before.Elapsed.Microseconds(), limit, after)
}

func (s imageIndex) JournalStates(ctx context.Context, changes []images.StateChange) (bool, error) {
	j := s.w.journal.Load()
	if j == nil {
		return false, nil
	}
	return true, j.appendImageStates(ctx, changes)
}

func (s imageIndex) LastCheckpoint(ctx context.Context) (images.Checkpoint, error) {
	type stored struct {
		elapsedMicros int64
		wall          time.Time
	}
	c, err := ReadFirst(ctx, s.nodePool, SelectRows(func(c *stored) []Column {
		return []Column{{"elapsed", &c.elapsedMicros}, {"wall", TimeColumn{&c.wall}}}
	}, "age_checkpoints WHERE node = $1 ORDER BY elapsed DESC LIMIT 1", s.cfg.imageNode()))
	return images.Checkpoint{Elapsed: time.Duration(c.elapsedMicros) * time.Microsecond, Wall: c.wall}, err
}

func (s imageIndex) SaveCheckpoint(ctx context.Context, c images.Checkpoint) error {
	const upsert = `INSERT INTO age_checkpoints (node, elapsed, wall, revision)
		VALUES ($1, $2, $3, (SELECT revision FROM revision_counter))
		ON CONFLICT (node, elapsed) DO UPDATE SET wall = excluded.wall`
	return s.w.transactUnordered(ctx, func(t *Tx) error {
		_, err := t.Exec(upsert, s.cfg.imageNode(), c.Elapsed.Microseconds(), c.Wall.UnixMicro())
		return err
	})
}

func (s imageIndex) RevisionAt(ctx context.Context, elapsed time.Duration) (int64, error) {
	const query = "SELECT revision FROM age_checkpoints WHERE node = $1 AND elapsed <= $2 ORDER BY elapsed DESC LIMIT 1"
	return s.queryInt(ctx, query, s.cfg.imageNode(), elapsed.Microseconds())
}
