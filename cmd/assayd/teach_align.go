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

	"github.com/spf13/pflag"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach"
)

const alignHelp = "how the part is located and cut out: rigid (by its edges), silhouette (if it has no exact " +
	"shape), none (use the whole image), or auto (the first of these that suits the images)"

func (t *teachFlags) registerAlignFlags(f *pflag.FlagSet) {
	f.StringVar(&t.align, "align", "auto", alignHelp)
	f.BoolVar(&t.wholeCrop, "whole-crop", false,
		"let the model see the background around a silhouette, instead of painting it over")
	f.BoolVar(&t.anyAngle, "any-angle", false,
		"accept a located part at any angle, even if all good parts point the same way")
	f.StringVar(&t.box, "box", "",
		"inspect only this box, if the part cannot be located: left,top,right,bottom in px")
}

func (t teachFlags) alignOptions() (o teach.AlignOptions, err error) {
	o = teach.AlignOptions{Choice: teach.AlignChoice(t.align), WholeCrop: t.wholeCrop, AnyAngle: t.anyAngle}
	if err := o.Choice.Validate(); err != nil {
		return o, fmt.Errorf("%w: --align %q: %w", usage.Err, t.align, err)
	}
	if t.box == "" {
		return o, nil
	}
	if o.Box, err = teach.ParseBox(t.box); err != nil {
		return o, fmt.Errorf("%w: --box %q: %w", usage.Err, t.box, err)
	}
	return o, nil
}

// checkAgainstRecipe refuses a flag that contradicts the existing recipe, which teaching never changes.
func (t teachFlags) checkAgainstRecipe(o teach.AlignOptions, r *inspection.Recipe) error {
	var flag, has string
	switch limit := teach.AlignmentOf(r).AngleLimit(); {
	case o.WholeCrop && r.Reference.PaintBackground:
		flag, has = "--whole-crop", "paint_background: true"
	case o.AnyAngle && limit > 0:
		flag, has = "--any-angle", fmt.Sprintf("max_angle_deg: %g", limit)
	case !o.Box.Empty() && o.Box != teach.BoxOf(r):
		flag, has = "--box", "other regions"
	default:
		return nil
	}
	return fmt.Errorf("%w: %s: %s has %s, and is kept: delete it, or choose another --name",
		usage.Err, flag, t.recipeFile(), has)
}

// alternatives names the flags that change what teaching has chosen for a new, located product.
func alternatives(a teach.Alignment) (note string) {
	if a.Reference.PaintBackground {
		note = "\nThe background is painted over, so dirt and small loose fragments beside the part are not inspected. " +
			"To inspect them too, delete the recipe and teach with --whole-crop."
	}
	if a.AngleLimit() > 0 {
		note += fmt.Sprintf("\nAll good parts point the same way, so a part that is turned by more than %g degrees "+
			"cannot pass. To allow any angle, set max_angle_deg to 180, or delete the recipe and teach with --any-angle.",
			a.AngleLimit())
	}
	return note + "\nTo inspect the whole image instead, delete the recipe and teach with --align none."
}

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
	options, err := t.alignOptions()
	if err != nil {
		return a, err
	}
	r, _, err := recipe.Load(t.recipeFile())
	exists := !errors.Is(err, fs.ErrNotExist)
	if exists && err != nil {
		return a, fmt.Errorf("the existing recipe is needed to align the images, but cannot be read: "+
			"correct or delete it: %w", err)
	}
	if exists {
		if err := t.checkAgainstRecipe(options, r); err != nil {
			return a, err
		}
		a = teach.AlignmentOf(r)
		options.Box = teach.BoxOf(r)
	}
	switch {
	case exists && options.Choice != teach.AlignAuto && t.align != a.Reference.Align.String():
		return a, fmt.Errorf("%w: --align %s: %s has align: %s, and is kept: delete it, or choose another --name",
			usage.Err, t.align, t.recipeFile(), r.Reference.Align)
	case a.Locates() && len(r.Reference.Templates) > 1:
		return a, fmt.Errorf("%w: %s has several templates, and an image file cannot select one: teach "+
			"one product for each view",
			usage.Err, t.recipeFile())
	case a.Locates():
		a.Note = "The parts are located as " + t.recipeFile() + " says."
	default:
		if a, err = teach.ProposeAlignment(ctx, good, count, options); err != nil {
			return a, fmt.Errorf("teach %s: %w", t.name, err)
		}
		a = t.withAdvice(a, exists)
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

// withAdvice adds the user's alternatives to a proposed alignment. If the recipe exists already, that recipe is kept,
// so the result does not locate the part.
func (t teachFlags) withAdvice(a teach.Alignment, exists bool) teach.Alignment {
	switch {
	case !a.Crops() && a.Note != "":
		a.Note += "\nIf only one area of the images matters, delete the recipe and teach with --box."
	case !a.Locates():
	case !exists:
		a.Note += alternatives(a)
	case a.Reference.Align == inspection.AlignRigid:
		a = teach.Alignment{Note: "Warning: the parts move, and " + t.recipeFile() + " does not locate them. " +
			"Delete it and teach again."}
	default:
		a = a.Whole()
		a.Note = t.recipeFile() + " is kept, so the whole image is inspected. " +
			"A crop around the part may show smaller defects: to get one, delete the recipe and teach again."
	}
	return a
}
