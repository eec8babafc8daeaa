package main

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// lowerPriority affects the whole process for good, so tests that run the command in their own process replace it.
var lowerPriority = worker.LowerPriority

// goodFolder names the subfolder of a model version that contains the training images of good parts. The images are
// stored at the model's input size, and are reused to train the next version.
const goodFolder = "good"

// recommendedImages is how many images of good parts a user should supply. With fewer, the model's threshold is
// unreliable.
const recommendedImages = 20

// reviewScore is the lowest score that gets the verdict REVIEW in a recipe written by "assayd teach".
const reviewScore = 0.5

// teachFlags are the flags of "assayd teach".
type teachFlags struct {
	name      string
	recursive bool
	classes   bool
	pass      []string
	levels    string
	models    string
	recipes   string
	recipe    string
	tool      string
	align     string
	wholeCrop bool
	anyAngle  bool
	box       string

	// warn prints a warning about converting an image of more than 8 bits per pixel (see --levels). It may be nil.
	warn  func(string)
	cache *diskcache.Cache

	grade       string
	size        int
	cycleTime   time.Duration
	views       int
	reviewShare string

	ignoreColour bool
	statesColour bool // statesColour is true if --ignore-colour was given, with either value.
}

// teachCommand returns "assayd teach", which trains a model from sample images. load reads the configuration.
func teachCommand(load func() (config.Config, error)) *cobra.Command {
	var t teachFlags
	cmd := &cobra.Command{
		Use:   "teach folder-or-image...",
		Short: "Make a model and a recipe for a new product from images of its parts",
		Long: "Make a model and a recipe for a new product. Give 20 or more images of good parts, all from the\n" +
			"same view. On a plain background, the parts may lie at any angle. Teaching takes seconds, and\n" +
			"needs no node.\n\n" +
			"The model flags anything that is unlike the good images, for a person to review. The command lists\n" +
			"the outliers among your images. If an outlier shows a bad part, remove it and teach again.\n\n" +
			"With 5 or more bad parts, the model also finds fine cracks and small pits. Give a folder that\n" +
			"contains good/ and either defect/ or one subfolder for each defect class. To mark the defects with\n" +
			"boxes, put a COCO file called annotations.json beside the bad images. With bad parts, the command\n" +
			"also compares the model grades and input sizes that fit the cycle time, which takes minutes. If\n" +
			"several images show the same part, list their serials in frames.csv.\n\n" +
			"'assayd learn' adds images to a model, or changes its grade.",
		Example: "  assayd teach --name bottle good-bottles/",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("%w: no images: name a folder of images of good parts", usage.Err)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			t.statesColour = cmd.Flags().Changed("ignore-colour")
			cfg, err := load()
			if err != nil {
				return err
			}
			lowerPriority() // Teaching uses all cores, and a node may be running on this machine.
			t.cache = node.TeachingCacheIn(cfg, t.models)
			if t.classes {
				return t.runClasses(cmd.Context(), cmd.OutOrStdout(), cfg, args)
			}
			if t.recipe != "" {
				return t.runRecipe(cmd.Context(), cmd.OutOrStdout(), cfg, args)
			}
			return t.run(cmd.Context(), cmd.OutOrStdout(), cfg, args)
		},
	}
	f := cmd.Flags()
	f.StringVar(&t.name, "name", "", "name of the product, its model and its recipe (a-z, 0-9, _ and -)")
	t.registerRecipeFlags(cmd)
	t.registerAlignFlags(f)
	f.BoolVar(&t.recursive, "recursive", false, "include subfolders")
	f.StringVar(&t.levels, "levels", "",
		"black and white levels for images of more than 8 bits, such as 0:4095 for a 12-bit camera")
	f.StringVar(&t.models, "models", "my-models", "folder for the model, created if missing")
	f.StringVar(&t.recipes, "recipes", "my-recipes",
		"folder for the recipe, created if missing; an existing recipe is kept")
	t.registerChoiceFlags(f)
	t.registerClassFlags(cmd)
	return cmd
}

func (t teachFlags) config(cfg config.Config) teach.Config {
	c := node.TeachConfig(cfg)
	c.Cache = t.cache
	return c
}

func (t teachFlags) run(ctx context.Context, out io.Writer, cfg config.Config, paths []string) error {
	newest, err := t.newestVersion()
	if err != nil {
		return err
	}
	req, err := t.request(out, cfg.Models.Dir)
	if err != nil {
		return err
	}
	good, defects, err := t.readLabelled(ctx, out, paths)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Learning from %d images ...\n", good.count+len(defects))
	req.Good = good.all(ctx)
	req.Defects = defects
	req.Colour = t.colourUse(out, t.name, newest)
	start := time.Now()
	alignment, err := t.chooseAlignment(ctx, out, req.Good, good.count)
	if err != nil {
		return err
	}
	model, err := alignment.Train(ctx, t.config(cfg), req, slog.New(slog.DiscardHandler))
	if err == nil {
		alignment, err = alignment.WithReference(t.config(cfg), model, req.Good)
	}
	if err != nil {
		return fmt.Errorf("teach %s: %w", t.name, err)
	}

	version := newest + 1
	if err := t.writeVersion(ctx, cfg, version, model); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s is the model, after %.1f s. It has grade %s, and sees images at %d x %d px.\n",
		filepath.Join(t.modelDir(), strconv.Itoa(version)), time.Since(start).Seconds(), model.Grade,
		model.Size.Width, model.Size.Height)
	printChoice(out, model.Choice)
	printSpeedNotes(out, model)
	_, err = os.Stat(t.recipeFile())
	replacesRecipe := newest > 0 && os.IsNotExist(err)
	if err := t.writeRecipe(out, model, alignment); err != nil {
		return err
	}
	good.printWarnings(out, model)
	if err := t.reportOutliers(out, model); err != nil {
		return err
	}
	warnAboutTrainingSet(out, model)
	t.printResolution(out, model, 0)
	printValidation(out, model)
	t.warnAboutMissedDefects(out, model)
	printThresholdRise(out, t.name, model)
	printFallbacks(out, model.Choice)
	t.printNextSteps(out, t.name, map[string]int{t.name: version}, replacesRecipe)
	if len(model.Defects) > 0 {
		fmt.Fprintf(
			out,
			"Then protect these defects against later changes with 'assay testsets add %s FOLDER'.\n",
			t.name,
		)
	}
	return nil
}

// printSpeedNotes tells the user about two speed optimisations. It prints a note if the model decodes JPEGs at a
// reduced size, and another if the model could not be quantised to int8.
func printSpeedNotes(out io.Writer, model *teach.Model) {
	if model.Decode == models.DecodeScaled {
		fmt.Fprintln(out, "It decodes JPEGs at a reduced size. If the camera sends raw frames, teach from PNG files.")
	}
	if model.Int8Deviation > teach.MaxInt8Deviation {
		fmt.Fprintf(out, "It has no int8 graph, which is faster on a CPU: scores would move by about %.3f.\n",
			model.Int8Deviation)
	}
}

// warnAboutTrainingSet warns about three problems with the training images:
//   - Some images were excluded as outliers, but the model would still pass them.
//   - Images are near-duplicates.
//   - There are too few images.
func warnAboutTrainingSet(out io.Writer, model *teach.Model) {
	learned := 0
	passing := 0
	for _, p := range model.Images {
		if !p.Excluded {
			learned++
		} else if p.Score < reviewScore {
			passing++
		}
	}
	if passing > 0 {
		fmt.Fprintf(
			out,
			"\nWarning: %d of the images that were left out score below 0.5, so frames like them will PASS.\n"+
				"If they show no good part, check that the recipe's image limits refuse them: "+
				"min_mean, max_mean, min_contrast.\n",
			passing,
		)
	}
	if model.Grouped > 0 {
		fmt.Fprintf(out, "\n%d images have near duplicates. An image and its duplicates count as one part.\n",
			model.Grouped)
	}
	if 2*model.NearDuplicates > learned {
		fmt.Fprintf(
			out,
			"\nThese images seem to show the same part again and again (%d of %d): "+
				"other good parts may all be called.\n"+
				"Take one image each of %d different parts, as the line delivers them, and teach again.\n",
			model.NearDuplicates,
			learned,
			recommendedImages,
		)
	}
	if learned < recommendedImages {
		fmt.Fprintf(
			out,
			"\nWarning: with %d good images, fewer than %d, many good parts may be called: "+
				"add more with 'assayd learn'.\n",
			learned,
			recommendedImages,
		)
	}
}

// warnAboutMissedDefects lists the defective training images that the model would pass.
func (t teachFlags) warnAboutMissedDefects(out io.Writer, model *teach.Model) {
	var missed string
	for _, d := range model.Defects {
		if d.Score < reviewScore {
			missed += fmt.Sprintf("  %.2f  %s\n", d.Score, d.Name)
		}
	}
	if missed != "" {
		fmt.Fprintf(out, "\nWarning: these known defects score below 0.5 and will PASS:\n%s"+
			"Check that no good image shows such a defect.\n", missed)
	}
}

func (t teachFlags) modelDir() string { return filepath.Join(t.models, t.name) }

// newestVersion validates --name and returns the highest version number of the model with that name. It returns 0 if
// the model does not exist yet.
func (t teachFlags) newestVersion() (newest int, err error) {
	switch {
	case t.name == "":
		return 0, fmt.Errorf("%w: the product has no name: give one, such as --name bottle", usage.Err)
	case !models.ValidName(t.name):
		return 0, fmt.Errorf("%w: --name %q: use a-z, 0-9, _ and -, and begin with a letter or digit",
			usage.Err, t.name)
	}
	if _, err := fs.Stat(models.Shipped().FS, t.name); err == nil {
		return 0, fmt.Errorf(
			"%w: --name %q: a model of this name comes with every node, and this one would take its place: "+
				"choose another name",
			usage.Err,
			t.name,
		)
	}
	entries, err := os.ReadDir(t.modelDir())
	if err != nil && !os.IsNotExist(err) {
		return 0, fmt.Errorf("look for versions: %w", err)
	}
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil {
			newest = max(newest, n)
		}
	}
	if newest == 0 {
		return 0, nil
	}
	good := filepath.Join(t.modelDir(), strconv.Itoa(newest), goodFolder)
	_, err = os.Stat(filepath.Join(filepath.Dir(good), teach.ExamplesFolder))
	switch sorts := err == nil; {
	case sorts && t.classes:
		return newest, nil
	case sorts:
		return 0, fmt.Errorf("%w: %s is a classifier: add --classes, or choose another --name", usage.Err, t.modelDir())
	case t.classes:
		return 0, fmt.Errorf("%w: %s is not a taught classifier: choose another --name", usage.Err, t.modelDir())
	}
	if _, err := os.Stat(good); err != nil {
		return 0, fmt.Errorf("%w: %s was not made by teach (it has no saved good images): choose another --name",
			usage.Err, filepath.Dir(good))
	}
	return newest, nil
}

// writeRecipe writes a recipe file for the new model. If the file already exists, writeRecipe leaves it unchanged, and
// warns if the recipe does not suit the model.
func (t teachFlags) writeRecipe(out io.Writer, model *teach.Model, alignment teach.Alignment) error {
	file := t.recipeFile()
	if err := t.writeTemplate(out, alignment); err != nil {
		return err
	}
	if err := os.MkdirAll(t.recipes, 0o755); err != nil { //nolint:gosec // a recipe is for everybody
		return fmt.Errorf("write the recipe: %w", err)
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644) //nolint:gosec // as above
	if os.IsExist(err) {
		fmt.Fprintf(out, "%s is the recipe, and stays as it is.\n", file)
		if err := model.CheckRecipe(file, t.name); err != nil {
			fmt.Fprintf(out, "Warning: it will not judge these parts: %v\n", err)
		}
		return nil
	}
	if err == nil {
		_, err = f.WriteString(teach.RecipeText(t.name, model.Limits(), nil, alignment, model.Choice))
		if closeErr := f.Close(); err == nil {
			err = closeErr
		}
	}
	if err != nil {
		return fmt.Errorf("write the recipe: %w", err)
	}
	fmt.Fprintf(out,
		"%s is the recipe. Its budget is %s.\n"+
			"Parts that are unlike the good images get REVIEW. No part gets FAIL until you set reject_at.\n",
		file, model.Choice.Budget)
	return nil
}

// warnOnce returns a function that prints each distinct warning only once.
func warnOnce(out io.Writer) func(string) {
	return formats.WarnOnce(func(message string, _ ...any) { fmt.Fprintf(out, "Warning: %s.\n", message) })
}

// parseLevels reads --levels.
func (t teachFlags) parseLevels() (formats.Levels, error) {
	if t.levels == "" {
		return formats.Levels{}, nil
	}
	l, err := formats.ParseLevels(t.levels)
	if err != nil {
		return l, fmt.Errorf("%w: --levels: %w", usage.Err, err)
	}
	return l, nil
}
