package recipe

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// Templates returns the recipe's templates sorted by key, as Parse accepts them.
func Templates(r *inspection.Recipe) []inspection.Template {
	out := make([]inspection.Template, 0, len(r.Reference.Templates))
	for _, t := range r.Reference.Templates {
		out = append(out, t)
	}
	slices.SortFunc(out, func(a, b inspection.Template) int {
		return cmp.Compare(a.Key, b.Key)
	})
	return out
}

// digest is SHA-256 over the YAML and every template's key, format and digest. Each field is length-prefixed, so the
// encoding is unambiguous. templates must be sorted by key; their paths are not hashed.
func digest(yaml []byte, templates []inspection.Template) string {
	h := sha256.New()
	writeLengthPrefixed(h, "assay recipe 1")
	writeLengthPrefixed(h, string(yaml))
	for _, t := range templates {
		writeLengthPrefixed(h, t.Key)
		writeLengthPrefixed(h, t.Format.String())
		writeLengthPrefixed(h, t.Digest)
	}
	return hex.EncodeToString(h.Sum(nil))
}

func writeLengthPrefixed(h hash.Hash, s string) {
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], uint64(len(s)))
	h.Write(n[:])
	h.Write([]byte(s))
}

// addTemplates checks the images and adds them to the recipe.
func (d *recipeParser) addTemplates(templates []inspection.Template) {
	node := d.ref.node
	field := "reference.folder"
	if node != nil {
		node = d.ref.at("folder")
	}
	switch {
	case d.folder == "" && len(templates) > 0 && node == nil && d.root.node != nil:
		d.fail(d.root.node, field, "name the folder that they came from",
			"%d template images were given to a recipe without a reference", len(templates))
		return
	case d.folder != "" && len(templates) == 0:
		d.fail(node, field, "put a .png, .jpg or .jpeg there for each reference key", "there is no template image")
		return
	}
	set := map[string]inspection.Template{}
	for _, t := range templates {
		sum := sha256.Sum256(t.Data)
		actual := hex.EncodeToString(sum[:])
		name := t.Key
		if t.Path != "" {
			name = t.Path
		}
		other, duplicate := set[t.Key]
		switch {
		case t.Key == "" || inspection.ValidName("key", t.Key) != nil:
			d.fail(node, field, "rename the file to the reference key that frames will send",
				"template %q has no name that a frame can send", clip(name))
		case duplicate:
			d.fail(node, field, "keep one image per key",
				"templates %q and %q both have the key %q", clip(cmp.Or(other.Path, other.Key)), clip(name), t.Key)
		case t.Format == inspection.FormatUnknown || inspection.SniffFormat(t.Data) != t.Format:
			d.fail(node, field, "save it again as the format that its extension names",
				"template %q is not a %s file by its first bytes", clip(name), t.Format)
		case t.Digest != "" && t.Digest != actual:
			d.fail(node, field, "give it without a digest, or with that of its bytes",
				"template %q has the digest %s, its bytes have %s", clip(name), clip(t.Digest), actual)
		default:
			t.Digest = actual
			set[t.Key] = t
		}
	}
	if len(set) > 0 {
		d.recipe.Reference.Templates = set
		d.checkAreaTemplates()
	}
}
