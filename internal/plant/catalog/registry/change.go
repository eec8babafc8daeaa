package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// upload is a model version that is being uploaded.
type upload struct {
	*models.Upload
	registry *Registry
	by       inspection.Activation
}

// BeginUpload starts uploading version by.To of the model by.Model. It does not activate the version. It returns the
// same errors as models.Store.BeginUpload.
func (r *Registry) BeginUpload(by inspection.Activation) (inspection.ModelUpload, error) {
	u, err := r.deps.Store.BeginUpload(by.Model, by.To)
	if err != nil {
		return nil, err
	}
	return upload{u, r, by}, nil
}

// Commit validates the uploaded version, stores its files, and then makes the version known to all nodes. If the
// version already exists, `existed` is true and the upload repairs a missing or damaged copy.
//
// Errors wrap inspection.ErrInvalid, ErrDiskFull, ErrExists (the version exists with different files) or ErrNotReady
// (the database is unreachable).
func (u upload) Commit(ctx context.Context) (ref inspection.ModelRef, existed bool, err error) {
	if ref, err = u.Check(); err != nil {
		return ref, false, err
	}
	r := u.registry
	r.keeping.Lock()
	defer r.keeping.Unlock()
	if err := r.deps.Plant.Sync(ctx); err != nil {
		return ref, false, err
	}
	v, existed := r.find(ref.Name, ref.Version)
	if existed && v.Digest != ref.Digest {
		return ref, false, existsError(v, ref)
	}
	if err := u.Keep(ref.Digest); err != nil {
		return ref, false, err
	}
	if !existed {
		body := versionBody{Files: u.Files()}
		_, err = r.deps.Plant.Submit(ctx, change(v.ConfigRevision, ref.Digest, body, u.by))
		v = r.latest(ref.Name, ref.Version)
	}
	if errors.Is(err, inspection.ErrStale) && v.exists() {
		err = existsError(v, ref)
	}
	if err != nil {
		return ref, false, err // keep the files, because the commit may have succeeded despite the error
	}
	r.load(v)
	r.Refresh()
	return ref, existed, nil
}

func existsError(v version, pushed inspection.ModelRef) error {
	return fmt.Errorf("%w: %s has other files (digest %.12s…, these have %.12s…): "+
		"a version that is there is never changed, so give this one a number of its own",
		inspection.ErrExists, v.Name, v.Digest, pushed.Digest)
}

// ActivationChanges returns the configuration changes that make ref the active version on all nodes, replacing the
// activation base. They record who acted and why, from by.Act, by.By, by.Reason and by.Warning.
//
// A concurrent activation or removal causes inspection.ErrStale, either here or when the changes are submitted.
func (r *Registry) ActivationChanges(
	base inspection.Activation,
	ref inspection.ModelRef,
	by inspection.Activation,
) ([]inspection.ConfigChange, error) {
	by.Model = ref.Name
	by.To = ref.Version
	by.Digest = ref.Digest
	by.Base = base.Revision
	by.From = base.To
	by.FromDigest = base.Digest
	v, ok := r.find(ref.Name, ref.Version)
	switch {
	case !ok || v.Digest != ref.Digest:
		return nil, fmt.Errorf("%w: %s was removed meanwhile: push it again", inspection.ErrStale, v.Name)
	case r.Active(ref.Name).Revision != base.Revision:
		return nil, fmt.Errorf("%w: somebody changed the versions of %s at the same time: "+
			"see 'assay models', and try again", inspection.ErrStale, ref.Name)
	}
	// Guard against a concurrent removal of the version. stillThere rewrites the version's record unchanged. It is
	// normally a no-op, but fails with ErrStale if the version has been removed.
	stillThere := change(v.ConfigRevision, v.Digest, json.RawMessage(v.Body), by)
	return []inspection.ConfigChange{stillThere, activationChange(by)}, nil
}

// Remove removes a model version, named by `by.Model` and `by.To`, from all nodes. The caller must have checked that no
// recipe needs the version. The active version can be removed only if the model has no other versions. The error wraps
// inspection.ErrUnknownModel, ErrRefused, ErrStale or ErrNotReady.
func (r *Registry) Remove(ctx context.Context, by inspection.Activation) error {
	v, ok := r.find(by.Model, by.To)
	if !ok {
		_, err := r.repo.Get(by.Model, by.To)
		return cmp.Or(err, inspection.ErrUnknownModel)
	}
	active := r.Active(by.Model)
	hasSiblings := slices.ContainsFunc(r.versions(), func(other version) bool {
		return other.ref().Name == by.Model && other.Name != v.Name
	})
	if active.To == by.To && hasSiblings {
		return fmt.Errorf("%w: %s is the active version: activate another one first", inspection.ErrRefused, v.Name)
	}
	if e, _ := r.foundEntry(v.ref()); isBundled(e) && e.Digest == v.Digest {
		return fmt.Errorf("%w: %s is part of the program: it cannot be removed", inspection.ErrRefused, v.Name)
	}
	changes := []inspection.ConfigChange{
		change(r.latest(by.Model, by.To).ConfigRevision, "", versionBody{}, by),
	}
	if active.To == by.To {
		by.Act = inspection.ActivationDeactivate
		by.Base = active.Revision
		by.From = active.To
		by.FromDigest = active.Digest
		by.To = ""
		changes = append(changes, activationChange(by))
	}
	_, err := r.deps.Plant.Submit(ctx, changes...)
	r.Refresh()
	return err
}
