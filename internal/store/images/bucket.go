package images

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/bucket"
)

const (
	bucketBatch = 100
	bucketEvery = time.Second
	bucketRetry = 10 * time.Second
)

// runBucketSync periodically uploads images to the storage bucket and deletes expired ones, until ctx ends.
func (im *Store) runBucketSync(ctx context.Context) {
	// Wait before choosing what to delete, because an admin may lengthen the retention before a restored node takes over.
	if im.bucket.Wait(ctx) != nil {
		return
	}
	for wait := bucketEvery; ; {
		if !syncutil.Sleep(ctx, wait) {
			return
		}
		if wait = bucketEvery; im.syncBucket(ctx) != nil {
			wait = bucketRetry
		}
	}
}

// syncBucket performs all pending uploads and deletions, and saves any error for Warnings.
func (im *Store) syncBucket(ctx context.Context) error {
	var failed error
	steps := [...]func(context.Context) (bool, error){im.queueUploads, im.upload, im.deleteOrphans, im.expireObjects}
	for _, step := range steps {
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
	warning := fmt.Sprintf("images.bucket is behind, and the node will retry: %v: check the bucket and its credentials",
		failed)
	if im.bucketFault.Swap(&warning) == nil {
		im.log.Warn("images.bucket is behind, and the node will retry", "error", failed)
	}
	return failed
}

// upload sends the next batch of this node's queued images to the bucket. If one upload fails, the others are still
// tried.
func (im *Store) upload(ctx context.Context) (more bool, err error) {
	objects, err := im.index.QueuedUploads(ctx, bucketBatch)
	for _, o := range objects {
		if failed := im.uploadOne(ctx, o); failed != nil {
			err = fmt.Errorf("upload %s: %w", o.Name, failed)
		}
		if ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) {
			break
		}
	}
	return len(objects) == bucketBatch, err
}

func (im *Store) uploadOne(ctx context.Context, o Object) error {
	info, err := im.index.UploadSource(ctx, o.ID)
	if err != nil || info.State != inspection.ImageKept {
		return err
	}
	data, err := im.readFile(info.Ref, info.Size)
	if err == nil {
		err = im.bucket.Put(ctx, o.Name, data, info.SHA256)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, bucket.ErrChecksum) || errors.Is(err, errDamaged) {
		im.log.Error("an image file is gone or damaged, and is not uploaded", "result", o.ID, "error", err)
		return im.changeStates(ctx, []StateChange{{
			ID:   o.ID,
			From: inspection.ImageKept,
			To:   inspection.ImageLost,
		}})
	}
	if err != nil {
		return err
	}
	return im.index.ConfirmUpload(ctx, o)
}

// deleteOrphans deletes the next batch of objects that have lost their result, or their file before the upload.
func (im *Store) deleteOrphans(ctx context.Context) (more bool, err error) {
	objects, err := im.index.OrphanedObjects(ctx, bucketBatch)
	if err != nil || len(objects) == 0 {
		return false, err
	}
	return true, im.deleteObjects(ctx, objects)
}

// expireObjects deletes the next batch of expired images from the bucket, unless they are spared. It includes other
// nodes' images, because those nodes may no longer exist.
func (im *Store) expireObjects(ctx context.Context) (more bool, err error) {
	old := im.cutoffs.Load()
	if old == nil || old.objects == (Cutoff{}) || im.clockInDoubt.Load() {
		return false, nil
	}
	objects, err := im.index.ExpiredObjects(ctx, old.objects, im.sparedObjects.position(old.round), bucketBatch)
	if err != nil || len(objects) == 0 {
		return false, err
	}
	err = deleteUnspared(ctx, im.index, &im.sparedObjects, old.round, objects, func(objects []Object) error {
		if !im.mayDelete(ctx, old.periods) {
			return errPeriodsInDoubt
		}
		return im.deleteObjects(ctx, objects)
	})
	if errors.Is(err, errPeriodsInDoubt) {
		return false, nil
	}
	return true, err
}

func (im *Store) deleteObjects(ctx context.Context, objects []Object) error {
	for _, o := range objects {
		if err := im.bucket.Remove(ctx, o.Name); err != nil {
			return fmt.Errorf("delete %s: %w", o.Name, err)
		}
	}
	return im.index.ForgetObjects(ctx, objects)
}

type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }

// openObject downloads an image from the bucket, after opening it locally has failed with the error notLocal. If the
// bucket cannot supply the image either, the returned error includes notLocal, so that the caller knows to ask the node
// that has the file.
func (im *Store) openObject(
	ctx context.Context,
	id inspection.ResultID,
	info inspection.ImageInfo,
	notLocal error,
) (io.ReadSeekCloser, error) {
	if info.Node == BucketNode {
		notLocal = fmt.Errorf("%w: the image of result %s is only in the bucket: check images.bucket",
			inspection.ErrNotReady, id)
	}
	if im.bucket == nil {
		return nil, notLocal
	}
	name, err := im.index.UploadedObject(ctx, id)
	if err != nil || name == "" {
		return nil, errors.Join(notLocal, err)
	}
	data, err := im.bucket.Get(ctx, name, info.Size, info.SHA256)
	if errors.Is(err, bucket.ErrTakeoverPending) {
		return nil, fmt.Errorf("%w (%w)", notLocal, err)
	}
	if err != nil {
		im.log.Warn("an image could not be read from the bucket", "result", id, "error", err)
		return nil, notLocal
	}
	return memoryFile{bytes.NewReader(data)}, nil
}

// queueUploads examines the next batch of changed parts, and queues the images that belong in the bucket. It covers the
// images of all nodes.
func (im *Store) queueUploads(ctx context.Context) (more bool, err error) {
	return im.index.QueueUploads(ctx, bucketBatch)
}
