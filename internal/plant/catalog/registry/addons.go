package registry

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// AddonFiles maps the file names of an add-on to their contents. An add-on is a pretrained model that an admin
// installs, such as the model that reads text. Nodes store and exchange an add-on like a model version. However, an
// add-on has no manifest and is not listed in the model repository.
type AddonFiles map[string][]byte

func (a AddonFiles) describe() (files []models.FileInfo) {
	for _, name := range slices.Sorted(maps.Keys(a)) {
		files = append(files, models.Describe(name, a[name]))
	}
	return files
}

// Ref returns a reference whose Name is the add-on's ID. The ID is derived from the content, so the same files have the
// same ID in every plant.
func (a AddonFiles) Ref(kind string) inspection.ModelRef {
	var list []byte
	for _, f := range a.describe() {
		list = fmt.Appendf(list, "%s  %s\n", f.SHA256, f.Name)
	}
	digest := models.Describe("", list).SHA256
	return inspection.ModelRef{Name: kind + "-" + digest[:12], Digest: digest}
}

// FS returns the files as a file system that supports only fs.ReadFile.
func (a AddonFiles) FS() fs.FS {
	return wholeFiles(func(name string) ([]byte, error) {
		if a[name] == nil {
			return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
		}
		return a[name], nil
	})
}

// wholeFiles is a file system that supports only fs.ReadFile, because a checksum can be verified only for a whole file.
type wholeFiles func(name string) ([]byte, error)

func (read wholeFiles) ReadFile(name string) ([]byte, error) { return read(name) }

func (wholeFiles) Open(string) (fs.File, error) { return nil, errors.ErrUnsupported }

func (r *Registry) addons() (all []version) {
	for _, revision := range r.deps.Plant.AllActive(inspection.RevisionAddon) {
		all = append(all, version{revision})
	}
	return all
}

// InstallAddon stores an add-on's files and makes the add-on known to all nodes. The caller must have validated the
// files. Installing an add-on again repairs a missing or damaged copy. Errors wrap inspection.ErrDiskFull, or
// ErrNotReady if the database is unreachable.
func (r *Registry) InstallAddon(ctx context.Context, kind string, files AddonFiles, by inspection.Activation) error {
	ref := files.Ref(kind)
	body := versionBody{Files: files.describe()}
	read := func(f models.FileInfo) ([]byte, error) { return files[f.Name], nil }
	if err := r.deps.Store.Put(ref.Digest, body.Files, read); err != nil {
		return err
	}
	first := inspection.ConfigRevision{Kind: inspection.RevisionAddon, Name: ref.Name}
	if _, err := r.deps.Plant.Submit(ctx, change(first, ref.Digest, body, by)); err != nil {
		return err
	}
	return r.ObtainAddon(ctx, ref.Name)
}

// ObtainAddon fetches an add-on's files unless they are already on this node. It returns the same errors as Obtain.
func (r *Registry) ObtainAddon(ctx context.Context, id string) error {
	if err := r.Sync(ctx); err != nil {
		return err
	}
	v := version{r.deps.Plant.Active(inspection.RevisionAddon, id)}
	if !v.exists() {
		return fmt.Errorf("%w: %s", inspection.ErrUnknownModel, id)
	}
	return r.obtain(ctx, v)
}

// Addon implements inspection.AddonSource. Each file is verified when it is read, and a damaged copy is fetched again.
func (r *Registry) Addon(id string) (fs.FS, error) {
	v := version{r.deps.Plant.Active(inspection.RevisionAddon, id)}
	if !v.exists() {
		return nil, fmt.Errorf("%w: the model %s is not installed: have an admin install it under System > Add-ons, "+
			"or choose an installed one", inspection.ErrUnavailable, id)
	}
	if !r.isStored(v.ref()) {
		return nil, fmt.Errorf("%s: %w", id, models.ErrFetching)
	}
	return wholeFiles(func(name string) ([]byte, error) { return r.readFile(v.Digest, name) }), nil
}

// addonWarnings returns a warning for each add-on that this node has failed to fetch. mu must be held.
func (r *Registry) addonWarnings() (warnings []inspection.Problem) {
	for _, v := range r.addons() {
		if fault := r.local[v.ref()].fault; fault != nil {
			warnings = append(warnings,
				inspection.Problemf("ADDON_NOT_FETCHED",
					"add-on %s is not on this node, which keeps trying: %v", v.Name, fault).
					With("name", v.Name))
		}
	}
	return warnings
}
