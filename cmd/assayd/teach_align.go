package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach"
)

const alignHelp = "how the part is located and cut out: rigid (by its edges), silhouette (if it has no exact " +
	"shape), none (use the whole image), or auto (the first of these that suits the images)"

func (t teachFlags) recipeFile() string { return filepath.Join(t.recipes, t.name+".yaml") }

// chooseAlignment decides how to locate the part in each training image. If the recipe file already exists, its
// alignment settings are used, so that training matches production. Otherwise the settings are worked out from the
// images.
func (t teachFlags) chooseAlignment(
	ctx context.Context,
	out io.Writer,
	good iter.Seq2[teach.GoodImage, error],
	count int,
) (a teach.Alignment, err error) {
	choice := teach.AlignChoice(t.align)
	if err := choice.Validate(); err != nil {
		return a, fmt.Errorf("%w: --align %q: %w", usage.Err, t.align, err)
	}
	r, _, err := recipe.Load(t.recipeFile())
	exists := !errors.Is(err, fs.ErrNotExist)
	if exists && err != nil {
		return a, fmt.Errorf("the existing recipe is needed to align the images, but cannot be read: "+
			"correct or delete it: %w", err)
	}
	if exists {
		a = teach.AlignmentOf(r)
	}
	switch {
	case exists && choice != teach.AlignAuto && t.align != a.Reference.Align.String():
		return a, fmt.Errorf("%w: --align %s: %s has align: %s, and is kept: delete it, or choose another --name",
			usage.Err, t.align, t.recipeFile(), r.Reference.Align)
	case a.Locates() && len(r.Reference.Templates) > 1:
		return a, fmt.Errorf("%w: %s has several templates, and an image file cannot select one: teach "+
			"one product for each view",
			usage.Err, t.recipeFile())
	case a.Locates():
		a.Note = "The parts are located as " + t.recipeFile() + " says."
	default:
		if a, err = teach.ProposeAlignment(ctx, good, count, choice); err != nil {
			return a, fmt.Errorf("teach %s: %w", t.name, err)
		}
		switch {
		case !a.Locates():
		case !exists:
			a.Note += "\nTo inspect the whole image instead, delete the recipe and teach with --align none."
		case a.Reference.Align == inspection.AlignRigid:
			a = teach.Alignment{Note: "Warning: the parts move, and " + t.recipeFile() + " does not locate them. " +
				"Delete it and teach again."}
		default:
			a = a.Whole()
			a.Note = t.recipeFile() + " is kept, so the whole image is inspected. " +
				"A crop around the part may show smaller defects: to get one, delete the recipe and teach again."
		}
	}
	if a.Note != "" {
		fmt.Fprintln(out, a.Note)
	}
	return a, nil
}

// writeTemplate saves the template image that a new recipe uses to locate the part. Call writeTemplate before writing
// the recipe, or a node could load the recipe while the image is still missing.
func (t teachFlags) writeTemplate(out io.Writer, a teach.Alignment) error {
	if _, err := os.Stat(t.recipeFile()); err == nil {
		return nil
	}
	dir := filepath.Join(t.recipes, teach.TemplateFolder(t.name))
	for _, template := range a.Reference.Templates {
		if err := teach.WriteFiles(dir, map[string][]byte{template.Path: template.Data}); err != nil {
			return fmt.Errorf("write the template: %w", err)
		}
		fmt.Fprintf(out, "%s is the template.\n", filepath.Join(dir, template.Path))
	}
	return nil
}
