package inspection

import "strings"

// ModelRef identifies the model version that judged a frame. For a recipe with several models, each field joins their
// values with "+", in the order of Recipe.Models: for example, Name "cover+screws" and Version "2+1". Two nodes thus
// use the same models if their ModelRefs are equal.
type ModelRef struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Digest  string `json:"digest"` // SHA-256 over the version's files, hexadecimal
}

// ModelSeparator separates the values in a ModelRef that stands for several models. It never occurs in a name, version
// or digest.
const ModelSeparator = "+"

// noModels is the ModelRef.Digest for a recipe that needs no model. It is the SHA-256 of empty input. An empty digest
// would not work, because the zero ModelRef means that the recipe is not ready.
const noModels = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// JoinModels combines several model references into one.
func JoinModels(refs ...ModelRef) ModelRef {
	if len(refs) == 0 {
		return ModelRef{Digest: noModels}
	}
	all := refs[0]
	for _, m := range refs[1:] {
		all.Name += ModelSeparator + m.Name
		all.Version += ModelSeparator + m.Version
		all.Digest += ModelSeparator + m.Digest
	}
	return all
}

// Members splits a reference made by JoinModels into the individual models. It returns nil for the zero ModelRef.
func (m ModelRef) Members() (refs []ModelRef) {
	names := m.Name
	versions := m.Version
	digests := m.Digest
	for names != "" {
		var one ModelRef
		one.Name, names, _ = strings.Cut(names, ModelSeparator)
		one.Version, versions, _ = strings.Cut(versions, ModelSeparator)
		one.Digest, digests, _ = strings.Cut(digests, ModelSeparator)
		refs = append(refs, one)
	}
	return refs
}

// Label formats the model names and versions for display, as in "pump-face@2, screw-seat@1".
func (m ModelRef) Label() string {
	var labels []string
	for _, one := range m.Members() {
		labels = append(labels, one.Name+"@"+one.Version)
	}
	return strings.Join(labels, ", ")
}

// First returns the first of the Members, or the zero ModelRef. For a recipe without tools, that is the model which checks
// the image, because the detector of a belt comes last.
func (m ModelRef) First() (first ModelRef) {
	if members := m.Members(); len(members) > 0 {
		first = members[0]
	}
	return first
}
