package recipe

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Retirement returns the change after which no node has the recipe. The caller adds base, author and reason.
func Retirement(name string) inspection.ConfigChange {
	return inspection.ConfigChange{
		Kind:   inspection.RevisionRecipe,
		Name:   name,
		Digest: inspection.RetiredDigest,
		Body:   []byte("# retired\n"),
	}
}

// IsRetirement reports whether a revision was made of a Retirement.
func IsRetirement(r inspection.Revision) bool { return r.Digest == inspection.RetiredDigest }

// Change returns the change that makes r the active revision. text is what r was parsed from; its first line gives the
// base, see inspection.SplitBase. The caller adds author and reason.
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

// content returns a recipe's text without the lines that name a base.
func content(text []byte) []byte {
	for {
		_, rest := inspection.SplitBase(text)
		if len(rest) == len(text) {
			return text
		}
		text = rest
	}
}

// FromRevision undoes Change. It reads no image, so a template has Data only if its attachment has. The error wraps
// inspection.ErrInvalid.
func FromRevision(rev inspection.Revision) (*inspection.Recipe, error) {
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

// TemplateOf returns the template that an attachment of a recipe's revision holds.
func TemplateOf(a inspection.Attachment) inspection.Template {
	return inspection.Template{
		Key:    a.Key,
		Path:   a.Path,
		Format: imageFormat(path.Base(a.Path)),
		Data:   a.Data,
		Digest: a.Digest,
	}
}

// NewTemplate returns the template that a file of this name in a reference folder is, without data. The error wraps
// inspection.ErrInvalid if Load would ignore the file.
func NewTemplate(file string) (inspection.Template, error) {
	t := inspection.Template{
		Key:    strings.TrimSuffix(file, filepath.Ext(file)),
		Path:   file,
		Format: imageFormat(file),
	}
	if t.Format == inspection.FormatUnknown || strings.ContainsAny(file, `/\`) {
		return t, fmt.Errorf("%w: %.80q is no name of a template: give KEY.png, KEY.jpg or KEY.jpeg, without a folder",
			inspection.ErrInvalid, file)
	}
	return t, nil
}

// Header returns the name and the reference folder that a recipe's text states, also if it has other faults. Each is
// empty if it is missing or cannot be read.
func Header(text []byte) (name, folder string) {
	d := read("", text)
	return d.recipe.Name, d.folder
}
