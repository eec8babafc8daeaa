package store

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store/bucket"
)

// The table bucket_images is both the upload queue and the list of objects. It is filled from the changes of parts, so
// recording a frame costs nothing more.

const (
	// bucketHolder is the image_node of an image that is only in the bucket.
	bucketHolder = "(bucket)"
	bucketBatch  = 100
	bucketEvery  = time.Second
	bucketRetry  = 10 * time.Second
)

// object is a row of bucket_images.
type object struct {
	id   inspection.ResultID
	name string
}

func readObjects(ctx context.Context, q querier, terms string, args ...any) ([]object, error) {
	return readAll(ctx, q, func(rows *sql.Rows) (o object, err error) {
		err = rows.Scan(&o.id, &o.name)
		return o, err
	}, "SELECT b.id, b.object FROM bucket_images b "+terms, args...)
}

func (s *Store) objects(ctx context.Context, terms string, args ...any) (objects []object, err error) {
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		objects, err = readObjects(ctx, q, terms, args...)
		return err
	})
	return objects, err
}

const uploadedObject = "WHERE b.id = ?1 AND b.uploaded = 1"

// followBucket is the goroutine that uploads and deletes objects.
func (im *Images) followBucket(ctx context.Context) {
	for wait := bucketEvery; ; {
		if !syncutil.Sleep(ctx, wait) {
			return
		}
		if wait = bucketEvery; im.syncBucket(ctx) != nil {
			wait = bucketRetry
		}
	}
}

// syncBucket does all that is due, and keeps a failure for Warnings.
func (im *Images) syncBucket(ctx context.Context) error {
	var failed error
	for _, step := range [...]func(context.Context) (more bool, err error){im.queueUploads, im.upload, im.deleteObjects} {
		for more := true; more; {
			var err error
			if more, err = step(ctx); err != nil {
				failed = errors.Join(failed, err)
				more = false
			}
		}
	}
	if failed == nil || ctx.Err() != nil {
		im.bucketFault.Store(nil)
		return failed
	}
	warning := fmt.Sprintf(
		"images.bucket is behind, and is tried again: %v: check the bucket and its credentials",
		failed,
	)
	if im.bucketFault.Swap(&warning) == nil {
		im.log.Warn("images.bucket is behind, and is tried again", "error", failed)
	}
	return failed
}

// needsEvidence reports whether a part is called or undecided. One that only waits for its next view is neither.
func needsEvidence(p inspection.Part) bool {
	return p.Closed ||
		slices.ContainsFunc(p.Views, func(v inspection.ViewTally) bool {
			return v.Verdict() != inspection.Pass
		})
}

// queueUploads queues the images of the next parts that changed, for all nodes.
func (im *Images) queueUploads(ctx context.Context) (more bool, err error) {
	s := im.store
	sel, err := newPartSelection(inspection.PartQuery{})
	if err != nil {
		return false, err
	}
	var after uint64
	var parts []*partRow
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		rows, err := q.QueryContext(ctx, "SELECT revision FROM bucket_cursor WHERE one = 1")
		if err != nil {
			return err
		}
		if err := one(rows, &after); err != nil {
			return err
		}
		query, args := sel.partChanges("revision", after, bucketBatch)
		parts, err = readParts(ctx, q, query, args...)
		return err
	})
	if err != nil || len(parts) == 0 {
		return false, err
	}
	return len(parts) == bucketBatch, s.w.transact(ctx, func(t *tx) error {
		n, err := t.changed(
			"UPDATE bucket_cursor SET revision = ?2 WHERE one = 1 AND revision = ?1",
			after,
			parts[len(parts)-1].Revision,
		)
		if err != nil || n == 0 { // another node was first
			return err
		}
		for _, p := range parts {
			if !needsEvidence(p.Part) {
				continue
			}
			from, args := p.frames()
			if _, err := t.exec(
				`INSERT INTO bucket_images (id, result, received, object) SELECT r.id, r.n, r.received, r.image_ref
				FROM `+from+" AND r.image_state IN ('pending', 'kept') ON CONFLICT DO NOTHING",
				args...); err != nil {
				return err
			}
		}
		return nil
	})
}

const queuedObjects = "INDEXED BY bucket_images_queued CROSS JOIN results r ON r.n = b.result WHERE b.uploaded = 0 AND "

// upload uploads the next of this node's queued images. One that fails does not hold up the others.
func (im *Images) upload(ctx context.Context) (more bool, err error) {
	s := im.store
	objects, err := s.objects(
		ctx,
		queuedObjects+"r.image_state = 'kept' AND r.image_node = ?1 ORDER BY b.result DESC LIMIT ?2",
		s.cfg.holder(),
		bucketBatch,
	)
	for _, o := range objects {
		if failed := im.uploadOne(ctx, o); failed != nil {
			err = fmt.Errorf("upload %s: %w", o.name, failed)
		}
		if ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) {
			break
		}
	}
	return len(objects) == bucketBatch, err
}

func (im *Images) uploadOne(ctx context.Context, o object) error {
	r, err := im.store.get(ctx, im.store.nodePool, o.id)
	if err != nil || r.Image.State != inspection.ImageKept {
		return err
	}
	data, err := im.root.ReadFile(r.Image.Ref)
	if err == nil {
		err = im.bucket.Put(ctx, o.name, data, r.Image.SHA256)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, bucket.ErrChecksum) {
		im.log.Error("an image file is gone or damaged, and is not uploaded", "result", o.id, "error", err)
		return im.mark(ctx, []mark{{
			id:   o.id,
			from: inspection.ImageKept,
			to:   inspection.ImageLost,
		}})
	}
	if err != nil {
		return err
	}
	return im.store.w.transact(ctx, func(t *tx) error { // the row may have expired meanwhile: no object stays unlisted
		_, err := t.exec(`INSERT INTO bucket_images (id, result, received, object, uploaded) VALUES (?1, 0, 0, ?2, 1)
			ON CONFLICT (id) DO UPDATE SET uploaded = 1`, o.id, o.name)
		return err
	})
}

// deleteObjects deletes the next batch of expired objects. Any node may do so, because the uploader may be gone.
func (im *Images) deleteObjects(ctx context.Context) (more bool, err error) {
	s := im.store
	var before cutoff
	if c := im.bucketCutoff.Load(); c != nil && !im.clockInDoubt.Load() {
		before = *c
	}
	old, err1 := s.objects(
		ctx,
		"WHERE b.result <= ?1 AND b.received <= ?2 ORDER BY b.result LIMIT ?3",
		before.revision,
		before.wall,
		bucketBatch,
	)
	// The file went before its upload was confirmed.
	gone, err2 := s.objects(ctx, queuedObjects+"r.image_state IN ('shed', 'lost') LIMIT ?1", bucketBatch)
	objects := slices.Concat(old, gone)
	if err := errors.Join(err1, err2); err != nil || len(objects) == 0 {
		return false, err
	}
	for _, o := range objects {
		if err := im.bucket.Remove(ctx, o.name); err != nil {
			return false, fmt.Errorf("delete %s: %w", o.name, err)
		}
	}
	return true, s.w.transact(ctx, func(t *tx) error {
		for _, o := range objects {
			if err := t.forgetObject(o.id); err != nil {
				return err
			}
		}
		return nil
	})
}

func (t *tx) forgetObject(id inspection.ResultID) error {
	if _, err := t.exec("DELETE FROM bucket_images WHERE id = ?1", id); err != nil {
		return err
	}
	r, err := readMarked(t.ctx, t, id)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil || r.Image.Node != bucketHolder {
		return err
	}
	return t.moveImage(r, mark{to: inspection.ImageShed}, bucketHolder)
}

type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }

// openObject reads a kept image that is not on this node's disk from the bucket. Where the bucket has no good copy, the
// error wraps elsewhere, so that the caller can still ask the holder.
func (im *Images) openObject(
	ctx context.Context,
	id inspection.ResultID,
	info inspection.ImageInfo,
	elsewhere error,
) (io.ReadSeekCloser, error) {
	if info.Node == bucketHolder {
		elsewhere = fmt.Errorf(
			"%w: the image of result %s is only in the bucket: check images.bucket",
			inspection.ErrNotReady,
			id,
		)
	}
	if im.bucket == nil {
		return nil, elsewhere
	}
	objects, err := im.store.objects(ctx, uploadedObject, id)
	if err != nil || len(objects) == 0 {
		return nil, errors.Join(elsewhere, err)
	}
	data, err := im.bucket.Get(ctx, objects[0].name, info.Size, info.SHA256)
	if err != nil {
		im.log.Warn("an image could not be read from the bucket", "result", id, "error", err)
		return nil, elsewhere
	}
	return memoryFile{bytes.NewReader(data)}, nil
}
