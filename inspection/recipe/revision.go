package recipe

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Retirement returns a change that removes the recipe from all nodes. The caller sets Base, Author and Reason.
func Retirement(name string) inspection.ConfigChange {
	return inspection.ConfigChange{
		Kind:   inspection.RevisionRecipe,
		Name:   name,
		Digest: inspection.RetiredDigest,
		Body:   []byte("# retired\n"),
	}
}

// IsRetirement reports whether the revision retires its recipe.
func IsRetirement(r inspection.ConfigRevision) bool { return r.Digest == inspection.RetiredDigest }

// Change returns the configuration change that makes recipe r active. The argument `text` is the YAML from which r was
// parsed. Its first line may name the revision on which the edit is based (see inspection.SplitBase). The caller sets
// Author and Reason.
func Change(r *inspection.Recipe, text []byte) inspection.ConfigChange {
	c := inspection.ConfigChange{
		Kind:   inspection.RevisionRecipe,
		Name:   r.Name,
		Digest: r.Digest,
		Body:   content(text),
	}
	c.Base, _ = inspection.SplitBase(text)
	_, folder := Header(text)
	for _, t := range Templates(r) {
		file := t.Key + "." + t.Format.String()
		if t.Path != "" {
			file = filepath.Base(t.Path)
		}
		c.Attachments = append(c.Attachments, inspection.Attachment{
			Key:    t.Key,
			Path:   path.Join(folder, file),
			Format: t.Format.String(),
			Digest: t.Digest,
			Data:   t.Data,
		})
	}
	return c
}

// content returns a recipe's text without its leading "# based on revision" lines.
func content(text []byte) []byte {
	for {
		_, rest := inspection.SplitBase(text)
		if len(rest) == len(text) {
			return text
		}
		text = rest
	}
}

// FromRevision parses the recipe in a stored revision, and is the inverse of Change. It does not load images: each
// template's Data is taken from the revision's attachment and may be empty. The error wraps inspection.ErrInvalid.
func FromRevision(rev inspection.ConfigRevision) (*inspection.Recipe, error) {
	d := read(rev.Key().String(), rev.Body)
	if len(rev.Attachments) > 0 {
		d.recipe.Reference.Templates = map[string]inspection.Template{}
	}
	for _, a := range rev.Attachments {
		d.recipe.Reference.Templates[a.Key] = TemplateOf(a)
	}
	r, err := d.finish(rev.Body)
	if err != nil {
		return nil, err
	}
	if r.Digest != rev.Digest || r.Name != rev.Name {
		return nil, fmt.Errorf("%w: %s does not have the content that its digest names: the database was changed "+
			"by hand: apply the recipe again", inspection.ErrInvalid, rev.Key())
	}
	r.Revision = rev.Number
	return r, nil
}

// ParseRules parses a recipe without its templates. The result tells the recipe's regions and rules, but cannot judge.
func ParseRules(source string, yaml []byte) (*inspection.Recipe, error) {
	return read(source, yaml).finish(yaml)
}

// TemplateOf converts an attachment of a recipe revision to a template.
func TemplateOf(a inspection.Attachment) inspection.Template {
	return inspection.Template{
		Key:    a.Key,
		Path:   a.Path,
		Format: imageFormat(path.Base(a.Path)),
		Data:   a.Data,
		Digest: a.Digest,
	}
}

// NewTemplate returns the Template for a file name, without reading the file. For example, "top.png" gives the key
// "top" and the format PNG. The error wraps inspection.ErrInvalid unless the name is that of a PNG or JPEG file,
// without a directory.
func NewTemplate(file string) (inspection.Template, error) {
	t := inspection.Template{
		Key:    strings.TrimSuffix(file, filepath.Ext(file)),
		Path:   file,
		Format: imageFormat(file),
	}
	if t.Format == inspection.FormatUnknown || strings.ContainsAny(file, `/\`) {
		return t, fmt.Errorf("%w: %.80q is not a template name: give KEY.png, KEY.jpg or KEY.jpeg, without a folder",
			inspection.ErrInvalid, file)
	}
	return t, nil
}

// Header extracts the name and the reference folder from a recipe's text, even if the rest is invalid. A value that is
// missing or unreadable is returned as "".
func Header(text []byte) (name, folder string) {
	d := read("", text)
	return d.recipe.Name, d.folder
}
