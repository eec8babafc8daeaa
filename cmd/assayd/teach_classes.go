package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// registerClassFlags adds --classes and --pass to "assayd teach".
func (t *teachFlags) registerClassFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&t.classes, "classes", false,
		"teach a classifier, which gives each image one class, from a subfolder for each class")
	cmd.Flags().StringSliceVar(&t.pass, "pass", nil,
		"with --classes: the classes that pass (default: those with a name such as good, ok or normal)")
	cmd.Long += "\n\nWith --classes, give a folder that has 2 to 20 subfolders, each with about ten images of one\n" +
		"class. If --recipe has a classifier with several regions, put an image into CLASS/REGION/, or into\n" +
		"CLASS/" + allRegions + "/ if every region shows that class."
	cmd.Example += "\n  assayd teach --classes --name juice --pass banana,cherry,orange juices/"
}

// checkClassFlag returns an error if the user has set a flag that would have no effect because of --classes.
func (t teachFlags) checkClassFlag(name string) error {
	allowed := strings.Fields("classes pass name recipe tool models recipes levels grade size recursive")
	switch {
	case t.classes && !slices.Contains(allowed, name):
		return fmt.Errorf("%w: --%s does not apply with --classes: leave it out", usage.Err, name)
	case !t.classes && name == "pass":
		return fmt.Errorf("%w: --pass applies only to a classifier: add --classes", usage.Err)
	}
	return nil
}

// runClasses implements "assayd teach --classes".
func (t teachFlags) runClasses(ctx context.Context, out io.Writer, cfg config.Config, paths []string) error {
	r, err := t.classifierRecipe()
	if err != nil {
		return err
	}
	if t.recipe != "" {
		t.name = r.Model.Name
	}
	newest, err := t.newestVersion()
	if err != nil {
		return err
	}
	t.grade = cmp.Or(t.grade, "fine")
	options, err := t.request(io.Discard, cfg.Models.Dir) // printClassifier reports a missing backbone.
	if err != nil {
		return err
	}
	req := teach.SortRequest{Grade: options.Grade, Backbone: options.Backbone, Side: t.size, Progress: options.Progress}
	names, err := t.readExamples(ctx, out, r, paths, &req)
	if err != nil {
		return err
	}
	if req.Classes, err = t.numberClasses(r, names, newest); err != nil {
		return err
	}
	fmt.Fprintf(out, "Learning %d classes from %d examples ...\n", len(req.Classes), len(req.Examples))
	model, err := teach.TrainClassifier(ctx, t.config(cfg), req)
	if err != nil {
		return fmt.Errorf("teach %s: %w", t.name, err)
	}
	files, _, err := model.Version(ctx, t.config(cfg), models.Training{}, nil)
	if err != nil {
		return fmt.Errorf("write the model: %w", err)
	}
	if err := t.saveVersion(newest+1, files); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s is the model. It has grade %s, sees images at %d x %d px, and expects parts that %s.\n",
		filepath.Join(t.modelDir(), strconv.Itoa(newest+1)), model.Grade, model.Size.Width, model.Size.Height,
		map[taught.Pooling]string{taught.Anywhere: "may move", taught.InPlace: "lie still"}[model.Pooling])
	if err := t.writeClassifierRecipe(out, r, model); err != nil {
		return err
	}
	printClassifier(out, model)
	product := t.name
	if r != nil {
		product = r.Name
	}
	differs := r != nil && !slices.Equal(r.Classifier.Classes, model.Classes)
	if differs {
		fmt.Fprintln(out, "\nBefore you go on, copy the new list of classes above into the recipe.")
	}
	// A node refuses a model that lacks a class of its recipe, so both must change together if the classes may differ.
	together := newest > 0 && (differs || r == nil || t.recipe != "")
	t.printNextSteps(out, product, map[string]int{t.name: newest + 1}, together)
	return nil
}

// classifierRecipe returns the existing recipe, reduced by Recipe.ForTool to the classifier that is to be taught. The
// result is nil for a new product.
func (t teachFlags) classifierRecipe() (*inspection.Recipe, error) {
	file := cmp.Or(t.recipe, t.recipeFile())
	if _, err := os.Stat(file); t.recipe == "" && os.IsNotExist(err) {
		return nil, nil
	}
	r, _, err := recipe.Load(file)
	if err != nil {
		return nil, err
	}
	tools := slices.DeleteFunc(r.ModelTools(), func(name string) bool {
		tool := r.Tool(name)
		return tool.Classifier == nil || t.tool != "" && name != t.tool || t.name != "" && tool.Model.Name != t.name
	})
	switch {
	case len(tools) == 0:
		return nil, fmt.Errorf("%w: %s has no such classifier: list its classes under sort, or choose another name",
			usage.Err, file)
	case len(tools) > 1:
		return nil, fmt.Errorf("%w: %s has the classifiers %s: choose one with --recipe and --tool",
			usage.Err, file, strings.Join(tools, ", "))
	case len(t.pass) > 0 && slices.ContainsFunc(r.Tool(tools[0]).Classifier.Classes, t.passDiffers):
		return nil, fmt.Errorf("%w: --pass differs from %s, which is kept as it is: edit that file", usage.Err, file)
	}
	return r.ForTool(tools[0]), nil
}

func (t teachFlags) passDiffers(c inspection.SortClass) bool {
	return c.Pass != slices.Contains(t.pass, c.Name)
}

// numberClasses gives each class the number that it has in the recipe r, which may be nil, or else in an earlier
// version of the model. A new class gets a number that none of them has used.
func (t teachFlags) numberClasses(r *inspection.Recipe, names []string, newest int) ([]inspection.SortClass, error) {
	var known, numbered inspection.ClassifierRules
	if r != nil {
		known.Classes = slices.Clone(r.Classifier.Classes)
	}
	for version := newest; version > 0; version-- {
		file := filepath.Join(t.modelDir(), strconv.Itoa(version), models.ManifestFile)
		text, err := os.ReadFile(file)
		if os.IsNotExist(err) {
			continue
		}
		manifest, parseErr := models.ParseManifest(file, text)
		if err := cmp.Or(err, parseErr); err != nil {
			return nil, fmt.Errorf("read the numbers of the classes: %w", err)
		}
		known.Classes = append(known.Classes, manifest.SortClasses()...)
	}
	highest := 0
	for _, class := range known.Classes {
		highest = max(highest, class.Number)
		_, hasName := numbered.ByName(class.Name)
		_, hasNumber := numbered.ByNumber(class.Number)
		if slices.Contains(names, class.Name) && !hasName && !hasNumber {
			numbered.Classes = append(numbered.Classes, class)
		}
	}
	for _, name := range names {
		if _, done := numbered.ByName(name); !done {
			highest++
			numbered.Classes = append(numbered.Classes, inspection.SortClass{Name: name, Number: highest})
		}
	}
	for _, name := range t.pass {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("%w: --pass %q is not a class: choose from %s",
				usage.Err, name, strings.Join(names, ", "))
		}
	}
	for i, class := range numbered.Classes {
		byDefault := r == nil && len(t.pass) == 0 && models.IsGoodLabel(class.Name)
		numbered.Classes[i].Pass = class.Pass || byDefault || slices.Contains(t.pass, class.Name)
	}
	return numbered.Classes, nil
}

// writeClassifierRecipe writes the recipe of a new product. If the recipe r exists, it says what must change there.
func (t teachFlags) writeClassifierRecipe(out io.Writer, r *inspection.Recipe, model *teach.SortModel) error {
	file := cmp.Or(t.recipe, t.recipeFile())
	if r != nil {
		fmt.Fprintf(out, "%s is the recipe, and stays as it is.\n", file)
		if !slices.Equal(r.Classifier.Classes, model.Classes) {
			fmt.Fprintf(out, "Warning: its classes differ from the folders. List these under sort:\n%s",
				model.SortYAML())
		}
		if r.Model.Version != "" {
			fmt.Fprintf(out, "Warning: it names version %s. Write model: %s to follow the active version.\n",
				r.Model.Version, t.name)
		}
		return nil
	}
	text := []byte(model.RecipeText(t.name))
	if err := teach.WriteFiles(t.recipes, map[string][]byte{filepath.Base(file): text}); err != nil {
		return fmt.Errorf("write the recipe: %w", err)
	}
	fmt.Fprintf(out, "%s is the recipe, with these classes:\n%s", file, model.SortYAML())
	if !slices.ContainsFunc(model.Classes, func(c inspection.SortClass) bool { return c.Pass }) {
		fmt.Fprintln(out, "Warning: no class passes yet. In the recipe, write pass: true for each class that may.")
	}
	return nil
}
