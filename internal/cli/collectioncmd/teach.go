package collectioncmd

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
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/recipes"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const teachHelp = `Add images to a product's collection on the node, and teach a draft from the collection. Nothing
changes on the line until the draft is released, with --release or with 'assay recipes release'.

For a new product, give 20 or more images of good parts, all from the same view. The model flags
anything that is unlike them, for a person to review. To teach a product again, give more images
or none. With --decisions, the model also learns what operators have decided on the review page.

With 5 or more bad parts, the model also finds fine cracks and small pits.
` + upload.LabelsHelp + `
For a new product, one folder alone or a list of files counts as good.

If a tool has several regions, or checks each object of an image, the boxes say which of them are
bad. If several images show the same part, list their serials in frames.csv.

With --classes, give a folder that has 2 to 20 subfolders, each with about ten images of one class.
If the classifier has several regions, put an image into CLASS/REGION/, or into CLASS/all/ if every
region shows that class.

With --detect, give the export of a labelling tool, in which every part has a box. Two
to ten images suffice. The new product counts the parts of each class. With --detect --classes, it
finds the parts, and a classifier gives each its class. See docs/how-to/detect.md.

` + beltHelp + `
'assay products export' downloads a released model. See docs/how-to/teach.md.

` + cli.ExitStatusHelp

// teaching is one run of "assay teach".
type teaching struct {
	app  *cli.App
	conn *grpc.ClientConn
	req  *assayv1.TeachCollectionRequest
	// remarks receives what is said about the files. With --json, it is the standard error.
	remarks io.Writer

	// recipe and recipeText are the recipe that is taught, from the file, the draft or the active version. They are
	// empty if the node is to write the recipe.
	recipe     *inspection.Recipe
	recipeText string
	isActive   bool // isActive is true if the product has an active version.

	// These fields contain the flags that the request does not take as they are.
	recipeFile, reviewShare, levels, box, reason string
	tools, pass, accept                          []string
	leftFiles                                    leftChoice
	cycleTime, wait                              time.Duration
	recursive, classes, release, override        bool
	ignoreColour, wholeCrop                      bool
	detect, defects, finder                      bool
	newProduct                                   *assayv1.NewProduct
	labels                                       upload.Labels
	belt                                         beltFlags
}

// TeachCommand returns "assay teach".
func TeachCommand(a *cli.App) *cobra.Command {
	t := &teaching{app: a, req: &assayv1.TeachCollectionRequest{}, newProduct: &assayv1.NewProduct{}}
	cmd := &cobra.Command{
		Use:   "teach [FOLDER-OR-IMAGE...]",
		Short: "Teach a product from images of its parts, or teach it again",
		Long:  teachHelp,
		Example: "  assay teach --name bottle --cycle-time 2s --release good-bottles/\n" +
			"  assay teach --name bottle --good more-bottles/ --bad rejects/\n" +
			"  assay teach --name bottle yolo-export/\n" +
			"  assay teach --name bottle --decisions\n" +
			"  assay teach --recipe my-recipes/housing.yaml labelled-housings/\n" +
			"  assay teach --detect --name crate marked-crates/\n" +
			"  assay teach --detect --classes --name screws --pass long,short marked-screws/\n" +
			"  assay teach --belt eggs.mp4 --name eggs two-frames.json\n" +
			"  assay teach --classes --name juice --pass banana,cherry juices/",
		RunE: func(cmd *cobra.Command, paths []string) error {
			if err := cmp.Or(t.parseFlags(cmd.Flags()), t.checkBeltFlags(paths)); err != nil {
				return err
			}
			// A node without a product is never ready, so any answer will do.
			answers := func(*assayv1.GetStatusResponse) bool { return true }
			if _, err := a.AwaitStatus(cmd, t.wait, answers); err != nil {
				return err
			}
			t.remarks = a.Out
			if a.JSON {
				t.remarks = os.Stderr
			}
			return callUntimed(a, cmd, "teach", func(ctx context.Context, conn *grpc.ClientConn) error {
				t.conn = conn
				return t.run(ctx, paths)
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&t.req.Recipe, "name", "", "name of the product (a-z, 0-9, _ and -)")
	f.StringVar(&t.recipeFile, "recipe", "", "teach the models of this recipe file, each on its own regions")
	f.StringVar(&t.req.Draft, "draft", "", "build on this draft instead of the active version")
	f.StringSliceVar(&t.tools, "tool", nil, "the tools to teach (default: all of --recipe, or else the only one)")
	f.BoolVar(&t.recursive, "recursive", false, "include the subfolders of a folder of good parts")
	f.StringVar(&t.levels, "levels", "",
		"black and white levels for images of more than 8 bits, such as 0:4095 for a 12-bit camera")
	f.BoolVar(&t.classes, "classes", false,
		"teach a classifier, which gives each image one class, from a subfolder for each class; "+
			"with --detect, it gives each part the class of its box")
	f.BoolVar(&t.detect, "detect", false,
		"teach a detector, which finds and counts parts, from images in which every part has a box")
	f.BoolVar(&t.defects, "defects", false, "with --detect: the boxes are defects, and each one fails the part")
	f.BoolVar(&t.finder, "finder", false,
		"with --detect: instead of counting the parts, check the surface of each, as learned from --good")
	f.StringSliceVar(&t.pass, "pass", nil,
		"for a new classifier: the classes that pass (default: those with a name such as good, ok or normal)")
	f.BoolVar(&t.req.Decisions, "decisions", false, "also teach from the images that operators have decided")
	f.BoolVar(&t.req.AcceptOutliers, "accept-outliers", false,
		"with --decisions: save the draft even if images that are unlike the others were learned as good")
	f.BoolVar(&t.req.AcceptEscapes, "accept-escapes", false,
		"let the gate pass the draft even if its model misses held-out defects that the active model finds")
	f.BoolVar(&t.release, "release", false, "release the draft, if the gate allows it")
	f.StringVar(&t.reason, "reason", "taught with assay teach", "why the change is made, for the audit log")
	f.BoolVar(&t.override, "override", false, cli.OverrideHelp)
	f.StringArrayVar(&t.accept, "accept", nil, cli.AcceptHelp)
	f.Var(&t.leftFiles, "left-files",
		"keep or withdraw the images whose files have left a folder that you name again; --release may need this")
	f.DurationVar(&t.wait, "wait", 0, "wait this long for the node to start")
	registerBy(cmd, &t.req.By)
	t.labels.Register(cmd)
	t.registerModelFlags(f)
	t.belt.register(f)
	return cmd
}

// registerModelFlags adds the flags that determine what the model sees, and its grade, size and threshold.
func (t *teaching) registerModelFlags(f *pflag.FlagSet) {
	f.StringVar(&t.req.Grade, "grade", "",
		"standard, fine or multiscale; each is slower than the one before, and misses fewer defects "+
			"(default: as before, or else fine if it is fast enough and --size is absent)")
	f.Int32Var(&t.req.Size, "size", 0,
		"side of the model's input in px; larger is slower "+
			"(default: as before, or else 384 for standard, 256 for fine and 448 for multiscale)")
	f.DurationVar(&t.cycleTime, "cycle-time", 0,
		"time from one part to the next, such as 1.5s; the model may use half of it (default: 1s)")
	f.StringVar(&t.reviewShare, "review-share", "",
		"share of the good parts that may go to review; a larger share finds fainter defects "+
			"(default: 10%, or 5% from 150 good parts on)")
	f.BoolVar(&t.ignoreColour, "ignore-colour", false,
		"do not compare colours; the model remembers this until you give --ignore-colour=false")
	f.BoolVar(&t.wholeCrop, "whole-crop", false,
		"let the model see the background around a silhouette; --whole-crop=false paints it over again")
	f.StringVar(&t.newProduct.Align, "align", "",
		"how a new product's part is located and cut out: rigid (by its edges), silhouette (if it has no exact "+
			"shape), none (use the whole image), or auto (default: the first of these that suits the images)")
	f.BoolVar(&t.newProduct.AnyAngle, "any-angle", false,
		"accept a new product's part at any angle, even if all good parts point the same way")
	f.StringVar(&t.box, "box", "",
		"for a new product whose part cannot be located, inspect only this box: left,top,right,bottom in px; "+
			"with --belt, follow the parts only there")
}

// parseFlags completes the request, and refuses flags that contradict each other.
func (t *teaching) parseFlags(f *pflag.FlagSet) (err error) {
	switch {
	case (t.req.GetRecipe() == "") == (t.recipeFile == ""):
		return fmt.Errorf("%w: name the product either with --name, such as --name bottle, or with --recipe", usage.Err)
	case t.recipeFile != "" && t.req.GetDraft() != "":
		return fmt.Errorf("%w: a draft has its own recipe: give --draft with --name instead of --recipe", usage.Err)
	case (t.override || len(t.accept) > 0) && (!t.release || !f.Changed("reason")):
		return fmt.Errorf("%w: --override and --accept apply to a release, and need their own reason: "+
			"add --release and --reason", usage.Err)
	case !slices.Contains([]string{"", "standard", "fine", "multiscale"}, t.req.GetGrade()):
		return fmt.Errorf("%w: --grade %q: give standard, fine or multiscale", usage.Err, t.req.GetGrade())
	case t.labels.AreGiven() && t.classes:
		return fmt.Errorf("%w: with --classes, each folder's name is its class: leave out --good and --bad", usage.Err)
	case len(t.pass) > 0 && !t.classes:
		return fmt.Errorf("%w: --pass applies only to a classifier: add --classes", usage.Err)
	}
	if f.Changed("ignore-colour") {
		t.req.IgnoreColour = &t.ignoreColour
	}
	if f.Changed("whole-crop") {
		t.req.WholeCrop = &t.wholeCrop
	}
	if t.cycleTime != 0 {
		t.req.CycleTime = durationpb.New(t.cycleTime)
	}
	if t.box != "" {
		if t.newProduct.Box, err = parseBox(t.box); err != nil {
			return err
		}
	}
	t.req.ReviewShare, err = parseReviewShare(t.reviewShare)
	return cmp.Or(err, t.checkDetectFlags())
}

func parseReviewShare(text string) (float64, error) {
	if text == "" {
		return 0, nil
	}
	number, hasUnit := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if inRange := percent >= 0.1 && percent <= 50; err != nil || !hasUnit || !inRange {
		return 0, fmt.Errorf("%w: --review-share %q: give 0.1%% to 50%%, with the percent sign", usage.Err, text)
	}
	return percent / 100, nil
}

// checkProduct marks the request as one for a new product if it is, and refuses the flags that do not suit the product.
func (t *teaching) checkProduct(paths []string) error {
	choosesArea := t.newProduct.GetAlign() != "" || t.newProduct.GetAnyAngle() || t.box != ""
	switch {
	case t.recipe == nil && len(paths) == 0 && !t.labels.AreGiven():
		return fmt.Errorf("%w: the node has no product %s: name a folder of images, or continue a --draft",
			usage.Err, t.req.GetRecipe())
	case t.recipe != nil && t.detect && len(t.detectorTools()) == 0:
		return fmt.Errorf("%w: %s has no such detector: choose another --name, or add the check on the product's page",
			usage.Err, t.recipe.Name)
	case t.recipe == nil && !t.classes && !t.detect:
		t.req.NewProduct = t.newProduct
	case len(t.pass) > 0 && t.recipe != nil:
		return fmt.Errorf("%w: the recipe of %s says which classes pass: change it instead of giving --pass",
			usage.Err, t.req.GetRecipe())
	case choosesArea:
		return fmt.Errorf("%w: --align, --any-angle and --box apply only to a new product without --recipe, "+
			"--classes and --detect: change the recipe instead", usage.Err)
	}
	return nil
}

func (t *teaching) run(ctx context.Context, paths []string) error {
	if err := t.findRecipe(ctx); err != nil {
		return err
	}
	if t.belt.video != "" {
		return t.runBelt(ctx, paths[0])
	}
	if err := t.checkProduct(paths); err != nil {
		return err
	}
	return t.addAndTeach(ctx, paths)
}

// addAndTeach adds the images that the command names, and teaches the product.
func (t *teaching) addAndTeach(ctx context.Context, paths []string) error {
	if len(paths) > 0 || t.labels.AreGiven() {
		uploaded, err := t.addImages(ctx, paths)
		if err != nil {
			return err
		}
		// The collection of an unreleased product may contain the images of an abandoned attempt.
		if t.isNew() {
			for _, f := range uploaded {
				if !f.Image.Reserved {
					t.req.Items = append(t.req.Items, f.Item)
				}
			}
			t.req.Items = slices.Compact(slices.Sorted(slices.Values(t.req.Items)))
		}
	}
	draftID, err := t.teachTools(ctx)
	if err != nil {
		return err
	}
	return t.finish(ctx, draftID)
}

// finish releases the draft, or says how to do that.
func (t *teaching) finish(ctx context.Context, draftID string) error {
	if !t.release {
		printDraft(t.remarks, draftID)
		return nil
	}
	return t.releaseDraft(ctx, draftID)
}

// isNew reports whether the product is taught only from the images that the command names.
func (t *teaching) isNew() bool { return !t.isActive && t.req.GetDraft() == "" }

// findRecipe reads the recipe that is to be taught, if there is one.
func (t *teaching) findRecipe(ctx context.Context) error {
	if t.recipeFile != "" {
		r, text, err := cli.LoadRecipe(t.recipeFile)
		if err != nil {
			return err
		}
		t.teachRecipe(r, text)
	}
	active, err := assayv1.NewRecipeServiceClient(t.conn).
		GetRecipe(ctx, &assayv1.GetRecipeRequest{Name: t.req.GetRecipe()})
	if t.isActive = err == nil; err != nil && status.Code(err) != codes.NotFound {
		return err
	}
	text := active.GetYaml()
	if id := t.req.GetDraft(); id != "" {
		resp, err := assayv1.NewDraftServiceClient(t.conn).GetDraft(ctx, &assayv1.GetDraftRequest{Id: id})
		if err != nil {
			return err
		}
		for _, r := range resp.GetDraft().GetRecipes() {
			if r.GetName() == t.req.GetRecipe() {
				text = r.GetYaml()
			}
		}
	}
	if t.recipe != nil || text == "" {
		return nil
	}
	t.recipeText = text
	t.recipe, err = recipe.ParseRules(t.req.GetRecipe(), []byte(text))
	return err
}

// teachRecipe puts a recipe that the node does not have into the request.
func (t *teaching) teachRecipe(r *inspection.Recipe, text []byte) {
	t.recipe = r
	t.recipeText = string(text)
	t.req.Recipe = r.Name
	t.req.Edited = &assayv1.EditedRecipe{Yaml: t.recipeText}
	for _, template := range recipe.Templates(r) {
		file := &assayv1.TemplateFile{Name: filepath.Base(template.Path), Sha256: template.Digest, Data: template.Data}
		t.req.Edited.Templates = append(t.req.Edited.Templates, file)
	}
}

// chooseTools returns one tool for each model that is to be taught. The name "" lets the node choose.
func (t *teaching) chooseTools() (tools []string) {
	if len(t.tools) > 0 {
		return t.tools
	}
	if t.req.GetEdited() != nil || t.classes {
		seen := map[string]bool{}
		for _, name := range t.recipe.ModelTools() {
			tool := t.recipe.Tool(name)
			if (tool.Classifier != nil) == t.classes && !seen[tool.Model.Name] && !t.recipe.Finds(name) {
				seen[tool.Model.Name] = true
				tools = append(tools, name)
			}
		}
	}
	if t.detect {
		return t.toolsWithDetectors(tools)
	}
	if len(tools) == 0 {
		return []string{""}
	}
	return tools
}

// teachTools teaches one model after the other, prints their reports, and returns the draft that contains them all.
func (t *teaching) teachTools(ctx context.Context) (draftID string, _ error) {
	base := t.req.GetDraft()
	tools := t.chooseTools()
	var resp *assayv1.TeachCollectionResponse
	grade, size := t.req.GetGrade(), t.req.GetSize()
	for i, tool := range tools {
		t.req.Tool = tool
		t.req.LaterTools = tools[i+1:]
		t.req.Grade, t.req.Size = grade, size
		if len(tools) > 1 && t.recipe.Tool(tool).Detector != "" { // The grade and the size are meant for the others.
			t.req.Grade, t.req.Size = "", 0
		}
		t.req.NoDraft = t.req.GetEdited() != nil && i < len(tools)-1
		var err error
		if resp, err = t.teachWithProgress(ctx); err != nil {
			return "", err
		}
		if err := printWithDependents(t.app, resp); err != nil {
			return "", err
		}
		if len(resp.GetOutliers()) > 0 && !t.req.GetAcceptOutliers() {
			return "", errOutliers
		}
		t.req.Draft = resp.GetDraft()
		if t.req.GetNoDraft() {
			t.req.Edited.Yaml = resp.GetYaml()
			t.req.Edited.Models = append(t.req.Edited.Models, nameOf(resp.GetModel()))
			for _, d := range resp.GetDependents() {
				t.req.Edited.Models = append(t.req.Edited.Models, nameOf(d.GetResult().GetModel()))
			}
		}
	}
	if !t.isActive || t.app.JSON {
		return resp.GetDraft(), nil
	}
	// The comparison only informs, and the gate decides on a release, so an untestable version is no error here.
	if err := t.compare(ctx, base, resp); err != nil {
		fmt.Fprintln(t.app.Out, "Warning:", t.app.WrapError("compare the versions", err))
	}
	return resp.GetDraft(), nil
}

// printWithDependents prints the report on a taught model, and on each check that was taught again with it.
func printWithDependents(a *cli.App, resp *assayv1.TeachCollectionResponse) error {
	if err := printTaught(a, resp); err != nil || a.JSON {
		return err
	}
	for _, d := range resp.GetDependents() {
		fmt.Fprintf(
			a.Out,
			"\nThe check %s depends on the finder's boxes, so it was taught again too.\n",
			cli.OneLine(d.GetTool()),
		)
		if err := printTaught(a, d.GetResult()); err != nil {
			return err
		}
	}
	return nil
}

// teachWithProgress makes the call, and meanwhile shows its progress on a terminal.
func (t *teaching) teachWithProgress(ctx context.Context) (*assayv1.TeachCollectionResponse, error) {
	ask := &assayv1.GetTeachingProgressRequest{Name: t.req.GetRecipe()}
	if t.recipe != nil && len(t.recipe.ModelTools()) > 0 {
		ask.Name = t.recipe.Tool(cmp.Or(t.req.GetTool(), t.recipe.ModelTools()[0])).Model.Name
	}
	fmt.Fprintln(t.remarks, "Teaching ...")
	var polling sync.WaitGroup
	defer polling.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	polling.Go(func() {
		bar := cli.Spinner("preparing the images")
		defer bar.Close()
		for syncutil.Sleep(ctx, pollEvery) {
			// An error only hides the progress. If the node has failed, TeachCollection says so.
			if p, _ := assayv1.NewProductServiceClient(t.conn).GetTeachingProgress(ctx, ask); p.GetTotal() > 0 {
				bar.Describe(fmt.Sprintf("step %d of %d", p.GetDone(), p.GetTotal()))
			}
			_ = bar.Add(1)
		}
	})
	return assayv1.NewCollectionServiceClient(t.conn).TeachCollection(ctx, t.req)
}

func (t *teaching) releaseDraft(ctx context.Context, id string) error {
	req := &assayv1.ReleaseDraftRequest{Id: id, By: t.req.GetBy(), Reason: t.reason, Override: t.override}
	req.Accept = t.accept
	resp, err := assayv1.NewDraftServiceClient(t.conn).ReleaseDraft(ctx, req)
	if err != nil {
		return fmt.Errorf("draft %s is saved, but not released: %s", id, status.Convert(err).Message())
	}
	if t.app.JSON {
		return t.app.PrintProto(resp)
	}
	fmt.Fprintln(t.app.Out)
	if err := recipes.PrintRelease(t.app, id, resp); err != nil || t.recipeFile == "" {
		return err
	}
	_, err = fmt.Fprintf(t.app.Out, "Teaching may have changed thresholds, sizes or the budget. To update your file: "+
		"assay recipes export %s --dir %s\n", t.req.GetRecipe(), usage.ShellPath(filepath.Dir(t.recipeFile)))
	return err
}
