package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// taughtTool is a newly trained model version for one or more of a recipe's inspection tools.
type taughtTool struct {
	name    string // the model's name
	version int
	model   *teach.Model
}

// registerRecipeFlags adds --recipe and --tool to "assayd teach".
func (t *teachFlags) registerRecipeFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&t.recipe, "recipe", "", "teach the models of this recipe file's tools, each on its own regions")
	f.StringVar(&t.tool, "tool", "", "with --recipe: teach only this tool")
	cmd.Long += "\n\nWith --recipe, put good parts in good/ and bad parts in CLASS/REGION/, such as " +
		"missing/screw-2/.\n" +
		"In a repeated region, name the cell: crack/pocket-r2c3/ is for row 2, column 3."
	cmd.Example += "\n  assayd teach --recipe my-recipes/housing.yaml labelled-housings/"
	cmd.PreRunE = func(*cobra.Command, []string) (err error) {
		forRecipe := []string{
			"recipe",
			"tool",
			"classes",
			"models",
			"levels",
			"grade",
			"size",
			"recursive",
			"cycle-time",
			"review-share",
		}
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			if flag.Changed && err == nil {
				err = t.checkClassFlag(flag.Name)
			}
			if t.recipe != "" && flag.Changed && !slices.Contains(forRecipe, flag.Name) {
				err = fmt.Errorf("%w: --%s does not apply with --recipe: leave it out", usage.Err, flag.Name)
			}
		})
		if t.tool != "" && t.recipe == "" {
			err = fmt.Errorf("%w: --tool needs --recipe: name the recipe's file", usage.Err)
		}
		return err
	}
}

// runRecipe implements "assayd teach --recipe". It trains each model in the recipe on crops of the regions that the
// model inspects.
func (t teachFlags) runRecipe(ctx context.Context, out io.Writer, cfg config.Config, dirs []string) error {
	r, _, err := recipe.Load(t.recipe)
	if err != nil {
		return err
	}
	versions, err := t.nextVersions(out, r)
	if err != nil {
		return err
	}
	req, err := t.request(out, cfg.Models.Dir)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(versions))
	t.warn = warnOnce(out)
	set, err := t.cutFolders(ctx, r, names, dirs)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Learning %s from %d images ...\n", strings.Join(names, ", "), set.frames)
	if len(set.skipped) > 0 {
		fmt.Fprintln(out, "Nothing is learned from these:")
	}
	for _, line := range files.Summarize(set.skipped) {
		fmt.Fprintf(out, "  %s\n", line)
	}

	var tools []taughtTool
	for _, name := range names {
		req.Colour = t.colourUse(out, name, versions[name]-1)
		model, err := trainTool(ctx, t.config(cfg), req.ForRecipe(r, name), set.byModel[name])
		if err != nil {
			return fmt.Errorf("teach %s: %w", name, err)
		}
		tools = append(tools, taughtTool{name, versions[name], model})
	}
	// Save the models only now that all of them are trained. Otherwise a training error would leave a mix of old and
	// new versions.
	for _, tool := range tools {
		t.name = tool.name
		if err := t.writeVersion(ctx, cfg, tool.version, tool.model); err != nil {
			return err
		}
	}
	if err := t.reportTools(out, r, tools); err != nil {
		return err
	}
	// A region may have moved since the last teaching, and the new model must not judge the old region.
	t.printNextSteps(out, r.Name, versions, slices.Max(slices.Collect(maps.Values(versions))) > 1)
	return nil
}

// nextVersions returns the next version number of each model to be taught. It skips models that cannot be taught, such
// as built-in or imported ones.
func (t teachFlags) nextVersions(out io.Writer, r *inspection.Recipe) (map[string]int, error) {
	if len(r.Tools) == 0 {
		return nil, fmt.Errorf("%w: %s has no tools: teach its model with --name %s", usage.Err, t.recipe, r.Model.Name)
	}
	tools := r.ModelTools()
	if t.tool != "" {
		if !slices.Contains(tools, t.tool) {
			return nil, fmt.Errorf("%w: --tool %q: the recipe's tools with a model are %s",
				usage.Err, t.tool, strings.Join(tools, ", "))
		}
		tools = []string{t.tool}
	}
	versions := map[string]int{}
	for _, tool := range tools {
		if r.Tools[tool].Classifier != nil {
			fmt.Fprintf(out, "Tool %s is left as it is, because it is a classifier: teach it with --classes.\n", tool)
			continue
		}
		t.name = r.Tools[tool].Model.Name
		newest, err := t.newestVersion()
		if err != nil {
			fmt.Fprintf(out, "Tool %s is left as it is: %v\n", tool, err)
			continue
		}
		versions[t.name] = newest + 1
	}
	if len(versions) == 0 {
		return nil, fmt.Errorf("%w: no tool can be taught: give one a model with a new name", usage.Err)
	}
	return versions, nil
}

func (t teachFlags) cutFolders(ctx context.Context, r *inspection.Recipe, names, dirs []string) (*cropSet, error) {
	levels, err := t.parseLevels()
	if err != nil {
		return nil, err
	}
	cutter := teach.NewCutter(r.Reference, t.cache)
	defer cutter.Close()
	set := &cropSet{recipe: r, cutter: cutter, byModel: map[string]*crops{}}
	for _, name := range names {
		set.byModel[name] = &crops{}
	}
	for _, dir := range dirs {
		folders, loose, err := classFolders(dir, dirs)
		if err != nil {
			return nil, err
		}
		set.skipped = append(set.skipped, loose...)
		for _, f := range folders {
			cfg := files.FolderConfig{Dir: f.dir, NoSerial: true, Recursive: true, Levels: levels, Warn: t.warn}
			add := func(a camera.Acquisition) error { return set.add(f.dir, a, f.class) }
			if err := set.readFolder(ctx, cfg, add); err != nil {
				return nil, err
			}
		}
	}
	for _, c := range set.byModel {
		if err := teach.CheckCrops(set.frames, len(c.good)+len(c.defects)); err != nil {
			return nil, err
		}
	}
	return set, nil
}

// trainTool trains one model.
func trainTool(ctx context.Context, cfg teach.Config, req teach.Request, c *crops) (*teach.Model, error) {
	req.Defects = c.defects
	req.Good = func(yield func(teach.GoodImage, error) bool) {
		for _, im := range c.good {
			if !yield(im, nil) {
				return
			}
		}
	}
	return teach.Train(ctx, cfg, req, slog.New(slog.DiscardHandler))
}

// reportTools prints how many parts each newly trained tool misjudges. The counts use the recipe's thresholds, and
// parts that were held out from training.
func (t teachFlags) reportTools(out io.Writer, r *inspection.Recipe, tools []taughtTool) error {
	fmt.Fprintln(out, "\nEach tool was tested on parts that it had not seen. The limits have 95 % confidence.")
	var warnings []string
	for _, name := range r.ModelTools() {
		at := slices.IndexFunc(tools, func(tool taughtTool) bool { return tool.name == r.Tools[name].Model.Name })
		if at < 0 {
			continue
		}
		tool := tools[at]
		fmt.Fprintf(out, "\nTool %s has the model %s@%d, which sees %d x %d px.\n",
			name, tool.name, tool.version, tool.model.Size.Width, tool.model.Size.Height)
		printCounts(out, heldOutParts(r.Tools[name], tool.model.Validation))
		if err := t.checkTool(r.ForTool(name), tool); err != nil {
			warnings = append(warnings, fmt.Sprintf("\nWarning: tool %s will not use this model: %v\n", name, err))
		}
	}
	fmt.Fprintln(out, "\nThe thresholds come from these scores, so expect a few more calls on later parts.")
	fmt.Fprint(out, strings.Join(warnings, ""))

	for _, tool := range tools {
		t.name = tool.name
		for _, s := range tool.model.Skipped {
			fmt.Fprintf(out, "Nothing was learned from %s: %v\n", s.Name, s.Err)
		}
		t.printResolution(out, tool.model, r.Scale(""))
		if v := tool.model.Validation; v.Labelled {
			printContradicted(out, v)
		}
		if err := t.reportOutliers(out, tool.model); err != nil {
			return err
		}
	}
	for _, tool := range tools {
		printThresholdRise(out, tool.name, tool.model)
	}
	printToolChoices(out, r, tools)
	return nil
}

func printThresholdRise(out io.Writer, name string, model *teach.Model) {
	if note := model.Rise.Note(); note != "" {
		fmt.Fprintf(out, "\nWarning for %s: %s\n", name, note)
	}
}

// printToolChoices lists the candidates that training compared for each model. It then prints how many parts per second
// can be inspected. This estimate is cautious: it assumes that every region uses the slowest model.
func printToolChoices(out io.Writer, r *inspection.Recipe, tools []taughtTool) {
	var choices []teach.Choice
	for _, tool := range tools {
		c := tool.model.Choice
		if len(c.Candidates) > 1 {
			fmt.Fprintf(out, "\nFor %s:", tool.name)
			printCandidates(out, c.Candidates)
		}
		choices = append(choices, c)
	}
	slowest := slices.MaxFunc(choices, func(a, b teach.Choice) int { return int(a.PartTime - b.PartTime) })
	printRate(out, slowest)
	if r.Budget < slowest.PartTime {
		fmt.Fprintf(out, "Warning: frames may be late with the recipe's budget: write budget: %s\n", slowest.Budget)
	}
	printFallbacks(out, choices...)
}

// heldOutParts counts how many good and bad validation parts the tool would flag with its configured thresholds.
func heldOutParts(tool inspection.Tool, v teach.Validation) models.HeldOut {
	rule, hasRule := tool.Rule("anomaly")
	return v.PartsBy(func(score float64) bool {
		called := hasRule && !rule.Ignore && score >= rule.ReviewAt
		for _, c := range tool.Classes {
			called = called || c.Expect != nil && inspection.Presence(score) < c.PresentAt
		}
		return called
	})
}

// checkTool checks that a newly trained model is compatible with the inspection tool that will use it. The recipe r
// must describe only that tool, as returned by Recipe.ForTool.
func (t teachFlags) checkTool(r *inspection.Recipe, tool taughtTool) error {
	version := strconv.Itoa(tool.version)
	if r.Model.Version != "" && r.Model.Version != version {
		return fmt.Errorf("it names version %s: write model: %s to follow the active one", r.Model.Version, tool.name)
	}
	manifest, err := models.ParseManifest(models.ManifestFile, tool.model.Manifest)
	if err != nil {
		return err
	}
	return inference.CheckRecipe(r, &models.Model{
		Ref:      inspection.ModelRef{Name: tool.name, Version: version},
		Manifest: manifest,
	})
}
