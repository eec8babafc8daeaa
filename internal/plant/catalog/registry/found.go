package registry

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func isBundled(e models.Entry) bool { return e.Root == models.Shipped().Name }

func folderOf(e models.Entry) string { return filepath.Join(e.Root, e.Name, e.Version) }

// checkFound lists the model versions that are bundled with Assay or are in models.dir. It marks a new version as
// broken if its ONNX file is unreadable, perhaps because it is still being copied. Registering such a file would use up
// its version number permanently.
func (r *Registry) checkFound() []models.Entry {
	found := r.deps.Found.List()
	for i, e := range found {
		if isBundled(e) || !r.isNew(e) {
			continue
		}
		graph, err := e.Model.Graph()
		if err == nil {
			_, err = models.ReadSelfContained(graph)
		}
		if err != nil {
			found[i].Model = nil
			found[i].Err = fmt.Errorf("model %s@%s in %s: %w", e.Name, e.Version, folderOf(e), err)
		}
	}
	return found
}

// isNew reports whether the database has never contained e, a model version that is bundled or in models.dir. A version
// that a user has removed is not new, so that it is not added again.
func (r *Registry) isNew(e models.Entry) bool {
	v := r.latest(e.Name, e.Version)
	return e.Err == nil && !v.exists() &&
		!slices.ContainsFunc(r.deps.Plant.History(v.Kind, v.Name), func(earlier inspection.ConfigRevision) bool {
			return earlier.Digest == e.Digest
		})
}

// submitFound registers in the database any new model versions that are bundled or in models.dir. It reports whether it
// succeeded.
func (r *Registry) submitFound(ctx context.Context) bool {
	// Retry if another node submitted first. After ErrStale, the log includes that node's revisions.
	const attempts = 5
	err := inspection.ErrStale
	for i := 0; i < attempts && errors.Is(err, inspection.ErrStale); i++ {
		var changes []inspection.ConfigChange
		if changes, err = r.foundChanges(); err == nil && len(changes) > 0 {
			_, err = r.deps.Plant.Submit(inspection.WithActor(ctx, inspection.Actor{From: "file"}), changes...)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.submitFault = nil
		return true
	}
	if r.submitFault == nil {
		r.deps.Log.Warn("new model versions are not in the database yet", "error", err)
	}
	r.submitFault = fmt.Errorf("new models, bundled or from models.dir, are not in the database yet: %w", err)
	return false
}

// foundChanges returns the configuration changes that register newly found model versions, whether built in or in
// models.dir. A restart must not change what runs in production, so a found version is activated only if its model has
// never had an active version.
func (r *Registry) foundChanges() (changes []inspection.ConfigChange, _ error) {
	for _, e := range r.found {
		if !r.isNew(e) {
			continue
		}
		contents, err := e.Model.Chunks()
		if err != nil {
			return nil, err
		}
		var body versionBody
		for _, name := range slices.Sorted(maps.Keys(contents)) {
			body.Files = append(body.Files, models.Describe(name, contents[name]))
		}
		a := inspection.Activation{
			Model:  e.Name,
			Act:    inspection.ActivationSet,
			To:     e.Version,
			Digest: e.Digest,
			By:     "node " + r.deps.Node,
			Reason: "found in models.dir",
		}
		if isBundled(e) {
			a.Reason = "bundled with Assay"
		}
		changes = append(changes, change(r.latest(e.Name, e.Version).ConfigRevision, e.Digest, body, a))
		if e.Active && r.Active(e.Name).Revision == 0 {
			a.Reason = "the model's first active version, " + a.Reason
			changes = append(changes, activationChange(a))
		}
	}
	return changes, nil
}

// unsubmittedEntries returns the model versions in models.dir that are too broken to register. They are still listed,
// so that a recipe that names one gets an error saying what is wrong with it.
func (r *Registry) unsubmittedEntries() (entries []models.Entry) {
	for _, e := range r.found {
		if _, known := r.find(e.Name, e.Version); e.Err != nil && !known {
			e.Active = e.Active && r.Active(e.Name).To == ""
			entries = append(entries, e)
		}
	}
	return entries
}

// foundEntry looks up ref's name and version among the bundled models and the models in models.dir. It ignores the
// digest.
func (r *Registry) foundEntry(ref inspection.ModelRef) (models.Entry, bool) {
	i := slices.IndexFunc(r.found, func(e models.Entry) bool {
		return e.Name == ref.Name && e.Version == ref.Version
	})
	if i < 0 {
		return models.Entry{}, false
	}
	return r.found[i], true
}

// foundModel looks up ref among the bundled models and the models in models.dir. It returns nil unless the digest
// matches too.
func (r *Registry) foundModel(ref inspection.ModelRef) *models.Model {
	if e, _ := r.foundEntry(ref); e.Digest == ref.Digest {
		return e.Model
	}
	return nil
}

func (r *Registry) foundSources(v version) []source {
	m := r.foundModel(v.ref())
	if m == nil {
		return nil
	}
	return []source{{"models.dir", func(_ context.Context, f models.FileInfo) ([]byte, error) {
		return m.Chunk(f.Name)
	}}}
}

// foundNote explains why a local copy of a model version (built in, or in models.dir) is not being used. Either the
// copy differs from the registered version, or models.dir selects a version that is not active. foundNote returns "" if
// neither applies.
func (r *Registry) foundNote(ref inspection.ModelRef, active inspection.Activation) string {
	e, ok := r.foundEntry(ref)
	switch {
	case !ok:
		return ""
	case e.Digest != ref.Digest && isBundled(e):
		return "this version of Assay bundles other files under this number, and they are not used"
	case e.Digest != ref.Digest:
		return r.unusedFolder(e)
	case e.Active && active.To != ref.Version && !isBundled(e):
		return fmt.Sprintf("models.dir does not activate it: run 'assay recipes release %s --reason TEXT'", ref.Label())
	}
	return ""
}

// Notes explains to the user why some model versions that the node has found are not in use. There are two reasons:
//   - The version is bundled with Assay, but different files are already registered under its number.
//   - The version is the one that models.dir selects, but has never been activated.
func (r *Registry) Notes() (notes []string) {
	for _, e := range r.found {
		v, known := r.find(e.Name, e.Version)
		if !known {
			continue
		}
		wasActive := slices.ContainsFunc(r.Activations(e.Name), func(a inspection.Activation) bool {
			return a.To == e.Version
		})
		same := v.Digest == e.Digest
		if note := r.foundNote(v.ref(), r.Active(e.Name)); note != "" && (same && !wasActive || !same && isBundled(e)) {
			notes = append(notes, fmt.Sprintf("model %s: %s", v.Name, note))
		}
	}
	return notes
}

// foundWarnings warns about folders in models.dir that are ignored because they differ from the registered model
// version of the same number. Users cannot fix bundled models, so those appear in Notes instead.
func (r *Registry) foundWarnings() (warnings []inspection.Problem) {
	for _, e := range r.found {
		if v, known := r.find(e.Name, e.Version); known && v.Digest != e.Digest && !isBundled(e) {
			warnings = append(warnings,
				inspection.Problemf("MODEL_FOLDER_UNUSED", "%s", r.unusedFolder(e)).With("folder", folderOf(e)))
		}
	}
	return warnings
}

func (r *Registry) unusedFolder(e models.Entry) string {
	v, _ := r.find(e.Name, e.Version)
	next := versionName(e.Name, r.NextVersion(e.Name))
	return fmt.Sprintf("%s is not used, because the plant's %s has other files (%s: %s), and a version never changes: "+
		"move the folder to %s, push that, and run 'assay recipes release %s --reason TEXT'; or delete the folder",
		folderOf(e), v.Name, v.Author, v.Reason, filepath.Join(e.Root, e.Name, r.NextVersion(e.Name)), next)
}
