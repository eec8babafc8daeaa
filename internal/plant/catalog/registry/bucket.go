package registry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	// bucketRetry is the pause after a failure.
	bucketRetry = 10 * time.Second
	// bucketRecheck is how soon a version is uploaded again if the bucket has lost it.
	bucketRecheck = time.Hour
	// completeObject is uploaded after a version's files, and holds its digest. No file of a version has this name.
	completeObject = ".complete"
)

// Bucket keeps files outside the nodes. bucket.Bucket implements it, and documents the methods.
type Bucket interface {
	Put(ctx context.Context, name string, data []byte, sum string) error
	Get(ctx context.Context, name string, size int64, sum string) ([]byte, error)
	Remove(ctx context.Context, name string) error
}

func objectName(digest string, f models.FileInfo) string {
	if f.IsShared() {
		return path.Join("models", f.Name)
	}
	return path.Join("models", digest, f.Name)
}

func (r *Registry) bucketSource(v version) source {
	return source{"the bucket", func(ctx context.Context, f models.FileInfo) ([]byte, error) {
		data, err := r.deps.Bucket.Get(ctx, objectName(v.Digest, f), f.Size, f.SHA256)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		return data, nil
	}}
}

// runKeeper uploads this node's versions to the bucket, and deletes removed ones here and there, until ctx ends.
func (r *Registry) runKeeper(ctx context.Context) {
	uploaded := map[string]bool{} // by digest
	for {
		changed := r.changed.Next()
		err := errors.Join(r.uploadAll(ctx, uploaded), r.deleteRemoved(ctx, uploaded))
		if ctx.Err() != nil {
			return
		}
		pause := bucketRecheck
		r.mu.Lock()
		if err != nil && r.bucketFault == nil {
			r.deps.Log.Warn("model files cannot be uploaded or deleted", "error", err)
		}
		if r.bucketFault = err; err != nil {
			pause = bucketRetry
		}
		r.mu.Unlock()
		select {
		case <-changed:
		case <-time.After(pause):
			clear(uploaded)
		case <-ctx.Done():
			return
		}
	}
}

func (r *Registry) uploadAll(ctx context.Context, uploaded map[string]bool) (failed error) {
	if r.deps.Bucket == nil {
		return nil
	}
	for _, v := range append(r.versions(), r.addons()...) {
		local := r.localCopy(v.ref())
		if !local.canSend() || uploaded[v.Digest] {
			continue
		}
		if err := r.upload(ctx, v.Digest, local.files); err != nil {
			failed = fmt.Errorf("model %s is not in images.bucket yet: %w: check the bucket and its credentials",
				v.Name, err)
			continue
		}
		uploaded[v.Digest] = true
	}
	return failed
}

// upload puts a version into the bucket, unless a node has done so.
func (r *Registry) upload(ctx context.Context, digest string, files []models.FileInfo) error {
	complete := models.Describe(objectName(digest, models.FileInfo{Name: completeObject}), []byte(digest))
	if _, err := r.deps.Bucket.Get(ctx, complete.Name, complete.Size, complete.SHA256); err == nil {
		return nil
	}
	for _, f := range files {
		var data bytes.Buffer
		err := r.SendFile(digest, f.Name, &data)
		if err == nil {
			err = r.deps.Bucket.Put(ctx, objectName(digest, f), data.Bytes(), f.SHA256)
		}
		if err != nil {
			return err
		}
	}
	return r.deps.Bucket.Put(ctx, complete.Name, []byte(digest), complete.SHA256)
}

// deleteRemoved deletes the files of the versions that the plant has removed. Files that no revision names stay: they
// may belong to the database that the node had before it joined a cluster.
func (r *Registry) deleteRemoved(ctx context.Context, uploaded map[string]bool) (failed error) {
	for _, latest := range r.deps.Plant.AllActive(inspection.RevisionModel) {
		for _, revision := range r.deps.Plant.History(latest.Kind, latest.Name) {
			v := version{revision}
			if v.Digest == latest.Digest || !v.exists() || !r.deps.Store.Has(v.Digest) || r.isWanted(v.Digest) {
				continue
			}
			delete(uploaded, v.Digest)
			if err := r.deleteFiles(ctx, v); err != nil {
				failed = fmt.Errorf("the files of the removed model %s are not deleted yet: %w", v.Name, err)
			}
		}
	}
	return failed
}

func (r *Registry) isWanted(digest string) bool {
	return slices.ContainsFunc(r.versions(), func(v version) bool {
		return v.Digest == digest
	})
}

// deleteFiles deletes the local copy last, because that reminds the node of the objects.
func (r *Registry) deleteFiles(ctx context.Context, v version) error {
	if r.deps.Bucket != nil {
		body, _ := v.body() // without it, no file was uploaded
		for _, f := range append(body.Files, models.FileInfo{Name: completeObject}) {
			if f.IsShared() { // another node may be adding a version that has it
				continue
			}
			if err := r.deps.Bucket.Remove(ctx, objectName(v.Digest, f)); err != nil {
				return err
			}
		}
	}
	r.keeping.Lock()
	defer r.keeping.Unlock()
	if r.isWanted(v.Digest) { // it was pushed again
		return nil
	}
	return r.deps.Store.Remove(v.Digest)
}
