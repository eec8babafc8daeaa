package registry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// noDigest is the placeholder digest for revisions that refer to no model files. Such a revision removes a model
// version, or leaves a model without an active version.
const noDigest = inspection.NoModelDigest

// versionBody is the JSON content of a revision that adds or removes a model version.
type versionBody struct {
	Files []models.FileInfo `json:"files"` // empty if the revision removes the version
}

// version is a revision that adds or removes a model version.
type version struct{ inspection.ConfigRevision }

func versionName(model, number string) string { return model + "@" + number }

func (v version) ref() inspection.ModelRef {
	model, number, _ := strings.Cut(v.Name, "@")
	return inspection.ModelRef{
		Name:    model,
		Version: number,
		Digest:  v.Digest,
	}
}

func (v version) exists() bool { return v.Number != 0 && v.Digest != noDigest }

func (v version) body() (b versionBody, err error) {
	if err := json.Unmarshal(v.Body, &b); err != nil {
		return b, fmt.Errorf("%s cannot be read: %w: remove the version, and push it again", v.Key(), err)
	}
	return b, nil
}

// change returns a ConfigChange that creates the next revision after base, with body as its JSON content.
func change(base inspection.ConfigRevision, digest string, body any, by inspection.Activation) inspection.ConfigChange {
	text, _ := json.Marshal(body) // cannot fail: the body has only strings and numbers
	return inspection.ConfigChange{
		Kind:   base.Kind,
		Name:   base.Name,
		Base:   base.Number,
		Digest: cmp.Or(digest, noDigest),
		Body:   text,
		Author: by.By,
		Reason: cmp.Or(by.Reason, "no reason was given"),
	}
}

func activationChange(a inspection.Activation) inspection.ConfigChange {
	base := inspection.ConfigRevision{
		Kind:   inspection.RevisionActivation,
		Name:   a.Model,
		Number: a.Base,
	}
	return change(base, a.Digest, a, a)
}

// activationOf decodes a RevisionActivation. An unreadable revision is treated as having no active version.
func activationOf(r inspection.ConfigRevision) inspection.Activation {
	var a inspection.Activation
	if json.Unmarshal(r.Body, &a) != nil {
		a = inspection.Activation{}
	}
	a.Model = r.Name
	a.Revision = r.Number
	a.At = r.At
	a.By = r.Author
	a.Reason = r.Reason
	return a
}

// Active returns a model's latest activation. If there is none, its Revision is 0.
func (r *Registry) Active(model string) inspection.Activation {
	return activationOf(r.deps.Plant.Active(inspection.RevisionActivation, model))
}

// latest returns the last log entry that added or removed the given model version. If there is no such entry, only Kind
// and Name are set.
func (r *Registry) latest(model, number string) version {
	name := versionName(model, number)
	v := version{r.deps.Plant.Active(inspection.RevisionModel, name)}
	v.Kind = inspection.RevisionModel
	v.Name = name
	return v
}

// find looks up a model version and reports whether it exists. If one node activated a version while another node
// removed it, the activation wins and the version still exists.
func (r *Registry) find(model, number string) (version, bool) {
	v := r.latest(model, number)
	if a := r.Active(model); a.To == number && a.Digest != v.Digest {
		for _, earlier := range slices.Backward(r.deps.Plant.History(inspection.RevisionModel, v.Name)) {
			if earlier.Digest == a.Digest {
				return version{earlier}, true
			}
		}
	}
	return v, v.exists()
}

// versions returns all versions that the plant has.
func (r *Registry) versions() (all []version) {
	for _, revision := range r.deps.Plant.AllActive(inspection.RevisionModel) {
		ref := version{revision}.ref()
		if v, ok := r.find(ref.Name, ref.Version); ok {
			all = append(all, v)
		}
	}
	return all
}

// Resolve returns the model version that a selector such as "net" or "net@2" currently refers to, or the zero value if
// there is none. The version's files need not be on this node.
func (r *Registry) Resolve(s inspection.ModelSelector) inspection.ModelRef {
	if v, ok := r.find(s.Name, cmp.Or(s.Version, r.Active(s.Name).To)); ok {
		return v.ref()
	}
	return inspection.ModelRef{}
}

// NextVersion returns a version number higher than any that the model has ever had.
func (r *Registry) NextVersion(model string) string {
	highest := 0
	for _, revision := range r.deps.Plant.AllActive(inspection.RevisionModel) {
		if ref := (version{revision}).ref(); ref.Name == model {
			number, _ := strconv.Atoi(ref.Version) // the number was validated when the version was added
			highest = max(highest, number)
		}
	}
	return strconv.Itoa(highest + 1)
}

// Activations returns a model's activation history, newest first.
func (r *Registry) Activations(model string) (history []inspection.Activation) {
	for _, revision := range slices.Backward(r.deps.Plant.History(inspection.RevisionActivation, model)) {
		history = append(history, activationOf(revision))
	}
	return history
}
