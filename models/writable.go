package models

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// WritableConfig says where a repository stores uploads and activations.
type WritableConfig struct {
	Dir      string // the folder of what is pushed, looked at before all others; made when it is missing
	Record   string // the file of activations, in a folder that exists
	MaxBytes int64  // of one version's files together
}

// writable is the part of a repository that changes.
type writable struct {
	WritableConfig
	root    Root
	log     *activationLog
	uploads chan struct{} // semaphore of the uploads in flight
}

// maxUploads is how many versions may be uploaded at the same time.
const maxUploads = 4

// Prefixes of temporary folders. They are hidden, so that scans skip them.
const (
	uploadPrefix  = ".upload-"
	removedPrefix = ".removed-"
)

// OpenWritable is Open with a writable first root. It removes the leftovers of interrupted uploads and removals.
func OpenWritable(w WritableConfig, roots ...Root) (*Repository, error) {
	if err := os.MkdirAll(w.Dir, 0o750); err != nil {
		return nil, fmt.Errorf("make the model repository: %w", err)
	}
	log, err := openActivationLog(w.Record)
	if err != nil {
		return nil, err
	}
	out := &writable{
		WritableConfig: w,
		root:           Dir(w.Dir),
		log:            log,
		uploads:        make(chan struct{}, maxUploads),
	}
	if err := out.removeLeftovers(); err != nil {
		return nil, err
	}
	r := &Repository{roots: append([]Root{out.root}, roots...), writable: out}
	return r, r.read()
}

// removeLeftovers deletes temporary folders. It ignores a read-only repository.
func (w *writable) removeLeftovers() error {
	entries, err := os.ReadDir(w.Dir)
	if err != nil {
		return fmt.Errorf("%w: model repository: %w", inspection.ErrInvalid, err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), uploadPrefix) && !strings.HasPrefix(e.Name(), removedPrefix) {
			continue
		}
		err := os.RemoveAll(filepath.Join(w.Dir, e.Name()))
		if err != nil && !errors.Is(err, fs.ErrPermission) &&
			!errors.Is(err, syscall.EROFS) {
			return fmt.Errorf("remove what an upload left: %w", err)
		}
	}
	return nil
}

var errReadOnly = fmt.Errorf("%w: this repository is read-only", inspection.ErrRefused)

// Activate makes version a.To of a.Model active: durably in the log, then for Get. It returns a with the other fields
// filled in. If that version is already activated, nothing is recorded and changed is false. On an error nothing
// changes; it wraps inspection.ErrUnknownModel, ErrRefused or ErrDiskFull.
func (r *Repository) Activate(a inspection.Activation) (done inspection.Activation, changed bool, err error) {
	if r.writable == nil {
		return a, false, errReadOnly
	}
	m, err := r.Get(a.Model, a.To)
	if err != nil {
		return a, false, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.current.Load()
	last, recorded := r.writable.log.last(a.Model)
	if recorded && last.Act != inspection.ActivationKeep && last.To == a.To && now.active(a.Model) == a.To {
		return last, false, nil
	}
	if now.find(a.Model, a.To) < 0 { // removed in between
		return a, false, now.unknownModelError(a.Model, a.To, r.roots)
	}
	a.From = now.active(a.Model)
	a.Digest = m.Ref.Digest
	a.At = time.Now().UTC()
	a.FromDigest = now.digest(a.Model, a.From)
	if err := r.writable.log.add(a); err != nil {
		return a, false, err
	}
	next := now.clone()
	next.refreshActive(a.Model, r.roots, r.writable.log)
	r.current.Store(next)
	return a, true, nil
}

// Adopt records one model's activations from elsewhere, the oldest first, and makes the last one hold. If its version
// is not here, none is active until it is pushed. The error wraps inspection.ErrRefused or ErrDiskFull.
func (r *Repository) Adopt(history []inspection.Activation) error {
	if r.writable == nil {
		return errReadOnly
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	own := r.writable.log
	for i, a := range history {
		last, _ := own.last(a.Model)
		if last.Same(a) || i < len(history)-1 && slices.ContainsFunc(own.list, a.Same) {
			continue
		}
		if err := own.add(a); err != nil {
			return err
		}
		next := r.current.Load().clone()
		next.refreshActive(a.Model, r.roots, own)
		r.current.Store(next)
	}
	return nil
}

// PreviousVersion returns the version that was active before the current one. The error wraps
// inspection.ErrUnknownModel, or ErrRefused if there is none or its digest has changed.
func (r *Repository) PreviousVersion(name string) (string, error) {
	s := r.current.Load()
	if len(s.versions(name)) == 0 {
		return "", s.unknownModelError(name, "", r.roots)
	}
	r.mu.Lock()
	version, digest := r.log().previous(name)
	r.mu.Unlock()
	if version == "" {
		return "", fmt.Errorf(
			"%w: no version of %s was active before the present one: activate one by its number",
			inspection.ErrRefused,
			name,
		)
	}
	m, err := r.Get(name, version)
	if err != nil {
		return "", err
	}
	if digest != "" && m.Ref.Digest != digest {
		return "", fmt.Errorf(
			"%w: %w",
			inspection.ErrRefused,
			digestMismatchError(m.Ref, digest, "was active before the present one"),
		)
	}
	return version, nil
}

// digestMismatchError reports that a version's files differ from those that were activated.
func digestMismatchError(now inspection.ModelRef, recorded, what string) error {
	return fmt.Errorf(
		"%s@%s with the digest %.12s… %s, and what lies there now has %.12s…: "+
			"activate %s@%s if that shall judge, or remove it and push the one that was recorded",
		now.Name,
		now.Version,
		recorded,
		what,
		now.Digest,
		now.Name,
		now.Version,
	)
}

// History returns the recorded activations of a model, or with "" of all, the latest first.
func (r *Repository) History(name string) []inspection.Activation {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.writable == nil {
		return nil
	}
	var out []inspection.Activation
	for _, a := range slices.Backward(r.writable.log.list) {
		if name == "" || a.Model == name {
			out = append(out, a)
		}
	}
	return out
}

// Remove removes a version, which must have been pushed. The active one is removed only where there is no other that
// could be: it is recorded then that none is active. The error wraps inspection.ErrUnknownModel or ErrRefused.
func (r *Repository) Remove(name, version string) error {
	if r.writable == nil {
		return errReadOnly
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.current.Load()
	w := r.writable
	i := now.find(name, version)
	switch {
	case i < 0:
		return now.unknownModelError(name, version, r.roots)
	case now.entries[i].Active && len(now.versions(name)) > 1:
		return fmt.Errorf(
			"%w: %s@%s is the active version: activate another one first",
			inspection.ErrRefused,
			name,
			version,
		)
	case now.entries[i].Root != w.root.Name:
		return fmt.Errorf(
			"%w: %s@%s is part of the program or lies in another folder than what is pushed: it cannot be removed",
			inspection.ErrRefused,
			name,
			version,
		)
	}
	if now.entries[i].Active {
		var err error
		if now, err = r.deactivate(now, name); err != nil {
			return err
		}
	}
	trashDir, err := os.MkdirTemp(w.Dir, removedPrefix)
	if err != nil {
		return writeError("remove the version", err)
	}
	modelDir := filepath.Join(w.Dir, name)
	if err := os.Rename(filepath.Join(modelDir, version), filepath.Join(trashDir, version)); err != nil {
		return errors.Join(writeError("remove the version", err), os.Remove(trashDir))
	}
	next := now.clone()
	next.entries = slices.Delete(next.entries, i, i+1)
	for _, root := range r.roots[1:] { // a version that the removed one shadowed
		if dir := name + "/" + version; next.find(name, version) < 0 && isDir(root.FS, dir) &&
			isVersionDir(root.FS, dir) {
			next.entries = append(next.entries, loadEntry(root, name, version))
		}
	}
	next.sort()
	next.refreshActive(name, r.roots, w.log)
	r.current.Store(next)
	_ = os.Remove(modelDir) // where it is empty now
	if err := errors.Join(
		atomicfile.SyncDir(modelDir),
		os.RemoveAll(trashDir),
	); err != nil &&
		!errors.Is(err, fs.ErrNotExist) {
		return writeError("remove the version's files", err)
	}
	return nil
}

// deactivate records that a model has no active version, and returns the new snapshot. Repository.mu must be held.
func (r *Repository) deactivate(now *snapshot, name string) (*snapshot, error) {
	from := now.active(name)
	a := inspection.Activation{
		Model:      name,
		Act:        inspection.ActivationRemove,
		From:       from,
		FromDigest: now.digest(name, from),
		At:         time.Now().UTC(),
		By:         "the node",
		Reason:     fmt.Sprintf("version %s is removed, the only one", from),
	}
	if err := r.writable.log.add(a); err != nil {
		return nil, err
	}
	next := now.clone()
	next.refreshActive(name, r.roots, r.writable.log)
	r.current.Store(next)
	return next, nil
}

// writeError classifies a file system error and adds the remedy.
func writeError(doing string, err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%s: %w: %w", doing, inspection.ErrDiskFull, err)
	case errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS):
		return fmt.Errorf(
			"%s: %w: the node may not write there: let its user write into the folder of models (models.dir) and "+
				"into the data directory",
			doing,
			inspection.ErrRefused,
		)
	}
	return fmt.Errorf("%s: %w", doing, err)
}
