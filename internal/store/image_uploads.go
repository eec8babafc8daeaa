package store

import (
	"context"
	"database/sql"
	"errors"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store/images"
)

// The table bucket_images tracks uploads of images to object storage, both pending and finished. To keep the recording
// of frames fast, its rows are added later, by a background task that watches for changed parts.

// selectObjects returns a query for rows of bucket_images. The argument `from` is the SQL that follows FROM, and must
// give that table the alias b.
func selectObjects(from string, args ...any) Query[images.Object] {
	return SelectRows(func(o *images.Object) []Column {
		return []Column{{"b.result", &o.Number}, {"b.id", &o.ID}, {"b.object", &o.Name}}
	}, from, args...)
}

func uploadedObjectQuery(id inspection.ResultID) Query[images.Object] {
	return selectObjects("bucket_images b WHERE b.id = $1 AND b.uploaded = 1", id)
}

// readQueuedObjects returns images that are waiting for upload. The argument `terms` is an extra SQL condition, which
// can refer to the image's row in the results table as r.
func (s imageIndex) readQueuedObjects(ctx context.Context, terms string, args ...any) ([]images.Object, error) {
	from := s.dialect().Indexed("bucket_images b", "bucket_images_queued") +
		s.dialect().LookupJoin("results", "r", "r.n = b.result") +
		" WHERE b.uploaded = 0 AND " + terms
	return ReadAll(ctx, s.nodePool, selectObjects(from, args...))
}

// needsEvidence reports whether a part's images should be uploaded. That is the case if the run timed out, or if any
// view did not pass.
func needsEvidence(run trace.Run) bool {
	return run.Closed ||
		slices.ContainsFunc(run.Views, func(v trace.ViewTally) bool {
			return v.Verdict() != inspection.Pass
		})
}

func (s imageIndex) QueueUploads(ctx context.Context, limit int) (more bool, err error) {
	sel, err := newRunFilter(s.dialect(), trace.RunQuery{})
	if err != nil {
		return false, err
	}
	var after uint64
	var runs []*runRow
	err = s.nodePool.Snapshot(ctx, func(q Querier) error {
		after, err = SelectValues[uint64]("SELECT revision FROM bucket_cursor WHERE one = 1").One(ctx, q)
		if err != nil {
			return err
		}
		runs, err = sel.runChangesQuery("revision", after, limit).All(ctx, q)
		return err
	})
	if err != nil || len(runs) == 0 {
		return false, err
	}
	return len(runs) == limit, s.w.transact(ctx, func(t *Tx) error {
		n, err := t.ExecCounting("UPDATE bucket_cursor SET revision = $2 WHERE one = 1 AND revision = $1",
			after, runs[len(runs)-1].Revision)
		if err != nil || n == 0 { // If no row was updated, another node has already queued these parts.
			return err
		}
		for _, run := range runs {
			if !needsEvidence(run.Run) {
				continue
			}
			from, args := run.framesClause(t.Dialect())
			insert := `INSERT INTO bucket_images (id, result, received, object)
				SELECT r.id, r.n, r.received, replace(r.image_ref, '.zst', '') FROM ` + from + `
				AND r.image_state IN ('pending', 'kept') ON CONFLICT DO NOTHING`
			if _, err := t.Exec(insert, args...); err != nil {
				return err
			}
		}
		return nil
	})
}

func (t *Tx) forgetObject(id inspection.ResultID) error {
	if _, err := t.Exec("DELETE FROM bucket_images WHERE id = $1", id); err != nil {
		return err
	}
	r, err := imageStateQuery(id).One(t.ctx, t)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil || r.Image.Node != images.BucketNode {
		return err
	}
	return t.writeImageState(&r, images.StateChange{To: inspection.ImageEvicted}, images.BucketNode)
}

func (s imageIndex) QueuedUploads(ctx context.Context, limit int) ([]images.Object, error) {
	const own = "r.image_state = 'kept' AND r.image_node = $1 ORDER BY b.result DESC LIMIT $2"
	return s.readQueuedObjects(ctx, own, s.cfg.imageNode(), limit)
}

func (s imageIndex) UploadSource(ctx context.Context, id inspection.ResultID) (inspection.ImageInfo, error) {
	return s.readImageInfo(ctx, s.nodePool, id)
}

func (s imageIndex) ConfirmUpload(ctx context.Context, o images.Object) error {
	// Insert the row again if it expired during the upload, because the table must list every object in the bucket.
	const upsert = `INSERT INTO bucket_images (id, result, received, object, uploaded) VALUES ($1, 0, 0, $2, 1)
		ON CONFLICT (id) DO UPDATE SET uploaded = 1`
	return s.w.transact(ctx, func(t *Tx) error {
		_, err := t.Exec(upsert, o.ID, o.Name)
		return err
	})
}

func (s imageIndex) UploadedObject(ctx context.Context, id inspection.ResultID) (string, error) {
	o, err := ReadFirst(ctx, s.nodePool, uploadedObjectQuery(id))
	return o.Name, err
}

func (s imageIndex) ExpiredObjects(
	ctx context.Context,
	before images.Cutoff,
	after int64,
	limit int,
) ([]images.Object, error) {
	const isOld = `bucket_images b WHERE b.result > $1 AND b.result <= $2 AND b.received <= $3
		ORDER BY b.result LIMIT $4`
	return ReadAll(ctx, s.nodePool, selectObjects(isOld, after, before.Revision, before.Wall, limit))
}

func (s imageIndex) OrphanedObjects(ctx context.Context, limit int) ([]images.Object, error) {
	withoutResult, err := ReadAll(ctx, s.nodePool, selectObjects("bucket_images b WHERE b.result = 0 LIMIT $1", limit))
	if err != nil {
		return nil, err
	}
	withoutFile, err := s.readQueuedObjects(ctx, "r.image_state IN ('shed', 'lost') LIMIT $1", limit)
	return slices.Concat(withoutResult, withoutFile), err
}

func (s imageIndex) ForgetObjects(ctx context.Context, objects []images.Object) error {
	return s.w.transact(ctx, func(t *Tx) error {
		for _, o := range objects {
			if err := t.forgetObject(o.ID); err != nil {
				return err
			}
		}
		return nil
	})
}
