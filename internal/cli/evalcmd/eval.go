package evalcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/internal/teach/layout"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// evalOptions are eval's flags.
type evalOptions struct {
	camera       cli.CameraFlags
	task, normal string
	// view and reference are defaults for images that do not specify them. view is the name of the view, and reference
	// is the name of its template image.
	view, reference string
	ious            []float64
	reportAt        float64
	// useRecipeReportAt is true if --report-at was not given. The recipe's report_at is then used instead.
	useRecipeReportAt bool
	timeout           time.Duration // time limit for judging one image
	report, plot      string        // optional output files
}

// Command returns "assay eval".
func Command(a *cli.App) *cobra.Command {
	var o evalOptions
	cmd := &cobra.Command{
		Use:   "eval set.json|folder",
		Short: "Evaluate a recipe on a labelled data set",
		Long: "Evaluate a recipe on a labelled data set. The images are sent to the running node as simulated\n" +
			"frames, and the results are read back. The layout of the set selects the task:\n\n" +
			"  detect    A COCO JSON file. Reports average precision per class at each --iou, and precision,\n" +
			"            recall and F at the recipe's reject_at. File names are relative to the set's folder.\n" +
			"            An image may name its template in \"reference\". Skipped entries are reported.\n" +
			"            For a count, the figures are at present_at, and the images with right counts are\n" +
			"            reported too.\n" +
			"            The set may also be a folder or a ZIP file with any export that assay teach reads. If\n" +
			"            it has a subset for testing, only that subset is evaluated.\n" +
			"  classify  One folder per class, named as the model's labels. Reports accuracy, macro F1,\n" +
			"            per-class precision, recall and F1, and the confusion matrix. The prediction is the\n" +
			"            candidate with the highest score, or (none). For a taught classifier, it is each\n" +
			"            region's class, and (none) if unsure. An image in CLASS/REGION/ tests only that region.\n" +
			"  anomaly   One folder per defect type, and one of normal images (--normal). Reports image AUROC\n" +
			"            per type and overall; with masks and heatmaps also pixel AUROC and AUPRO. An image's\n" +
			"            score is that of its strongest candidate, or 0. Masks are binary, class numbers or VOC\n" +
			"            colours. They may be laid out as in MVTec AD, MVTec AD 2, MVTec LOCO or Anomalib, or be\n" +
			"            stored as x_mask.png beside x.png, or as x.png beside x.jpg.\n\n" +
			"A class includes the images in its subfolders. Files that are left out are counted, with the reason.\n\n" +
			"Exit status: 0 the model judged every image, 1 an error, 2 wrong usage, 3 some images were not\n" +
			"judged.",
		Example: "  assay eval --recipe my-product --iou 0.33,0.5 --plot curves.png my-set/annotations.json\n" +
			"  assay eval --recipe steel --report steel.json --plot confusion.png my-classes/\n" +
			"  assay eval --recipe tiles --normal MT_Free my-tiles/\n" +
			"  assay eval --recipe my-product --report-at 0.05 --json my-set/annotations.json",
		Args: cli.Args(1, 1, "the set: a JSON file or a folder"),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.useRecipeReportAt = !cmd.Flags().Changed("report-at")
			if err := o.check(); err != nil {
				return err
			}
			return evaluate(cmd.Context(), a, o, args[0])
		},
	}
	f := cmd.Flags()
	o.camera.Register(f, "eval")
	f.StringVar(&o.task, "task", "",
		"detect, classify or anomaly (default: from the set's layout and the model's task)")
	f.StringVar(&o.normal, "normal", "",
		"anomaly: the folder of normal images (default: "+strings.Join(eval.DefaultNormal(), ", ")+")")
	f.StringVar(&o.view, "view", "", "view of images that state none")
	f.StringVar(&o.reference, "reference", "", "reference key of images that state none")
	f.Float64SliceVar(&o.ious, "iou", []float64{0.5},
		"detect: IoU thresholds, such as 0.33,0.5; precision and recall use the first")
	f.Float64Var(&o.reportAt, "report-at", 0,
		"detect, anomaly: ignore scores below this (default and minimum: the recipe's report_at)")
	f.DurationVar(&o.timeout, "wait", time.Minute, "time limit per image; overrides the recipe's budget")
	f.StringVar(&o.report, "report", "", "also write the report to this file as JSON")
	f.StringVar(&o.plot, "plot", "", "file for a PNG: precision-recall curves, the confusion matrix, or ROC curves")
	_ = f.MarkHidden("budget")
	return cmd
}

func (o evalOptions) check() error {
	if o.camera.Recipe == "" {
		return fmt.Errorf("%w: --recipe is required", usage.Err)
	}
	for _, iou := range o.ious {
		if !(iou > 0 && iou < 1) {
			return fmt.Errorf("%w: --iou %g: give an overlap above 0 and below 1", usage.Err, iou)
		}
	}
	switch {
	case len(o.ious) == 0:
		return fmt.Errorf("%w: --iou: give at least one overlap", usage.Err)
	case !slices.Contains([]eval.Task{"", eval.Detect, eval.Classify, eval.Anomaly}, eval.Task(o.task)):
		return fmt.Errorf("%w: --task %q: give detect, classify or anomaly", usage.Err, o.task)
	case !(o.reportAt >= 0 && o.reportAt <= 1):
		return fmt.Errorf("%w: --report-at %g: give a score from 0 to 1", usage.Err, o.reportAt)
	case o.plot != "" && strings.ToLower(filepath.Ext(o.plot)) != ".png":
		return fmt.Errorf("%w: --plot %s: name a .png file", usage.Err, o.plot)
	case o.timeout <= 0:
		return fmt.Errorf("%w: --wait %v: give a time above 0", usage.Err, o.timeout)
	}
	return nil
}

// evalRun is the state of one evaluation.
type evalRun struct {
	path     string // path of the data set
	disk     layout.Disk
	set      eval.Set
	labels   []string // the model's class labels
	minScore float64  // minScore is the lowest score that the recipe records (its report_at setting).
	model    *assayv1.ModelRef
	recipe   *assayv1.RecipeRef
	rules    *inspection.Recipe // rules is the parsed recipe. It is set only for a detection set.
	// profile is the model's measured throughput, or nil if the node could not supply it.
	profile *assayv1.ProfileModelResponse
	summary *cli.Summary
}

// metrics is the result of an evaluation. It can be output as text, as JSON or as a plot.
type metrics interface {
	print(a *cli.App) error
	json() map[string]any
	plot(w io.Writer, title string) error
}

// evaluate sends the data set at path to the node, reads back the recorded results, and reports the metrics.
func evaluate(ctx context.Context, a *cli.App, o evalOptions, path string) error {
	disk, err := upload.Open([]string{path})
	if err != nil {
		return err
	}
	set, err := eval.Read(disk, path, eval.Task(o.task), o.normal)
	if err != nil {
		return err
	}
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	run := &evalRun{disk: disk, path: path, set: set}
	if err := prepareEval(ctx, a, conn, o, run); err != nil {
		return err
	}
	if o.useRecipeReportAt {
		o.reportAt = run.minScore
	}
	cli.PrintSkipped(run.path, run.set.Skipped)
	for _, note := range run.set.Notes {
		fmt.Fprintln(os.Stderr, "assay:", cli.Sanitize(note))
	}
	s, err := a.OpenStream(ctx, o.camera, func(c *camera.StreamConfig) {
		c.Simulated = true
	})
	if err != nil {
		return err
	}
	sent, sum, err := sendSet(ctx, s, run.set, o)
	if err := errors.Join(err, cli.CloseStream(ctx, s, 30*time.Second)); err != nil {
		return err
	}
	run.summary = sum
	results := &recordedSet{
		client:  assayv1.NewResultServiceClient(conn),
		session: s.Session(),
		sent:    sent,
	}
	var f metrics
	switch run.set.Task {
	case eval.Classify:
		f, err = evalClassification(ctx, a, results, run)
	case eval.Anomaly:
		f, err = evalAnomaly(ctx, a, results, run, o.reportAt)
	case eval.Detect:
		f, err = evalDetection(ctx, a, results, run, o)
	}
	if err != nil {
		return err
	}
	fetchProfile(ctx, a, conn, run)
	return errors.Join(reportEval(a, o, run, f), sum.Check())
}

// prepareEval checks that the data set suits the recipe and the recipe's model. It runs before any image is sent.
func prepareEval(ctx context.Context, a *cli.App, conn *grpc.ClientConn, o evalOptions, run *evalRun) error {
	if err := checkRecipe(ctx, a, conn, o, run); err != nil {
		return err
	}
	m, err := fetchModel(ctx, a, conn, run)
	if err != nil {
		return err
	}

	task := eval.Task(m.GetTask())
	readsFolders := task == eval.Classify || task == eval.Anomaly
	if o.task == "" && task != run.set.Task && readsFolders {
		// We guessed the task from the folder layout, and guessed wrong. For example, a folder named "good" suggests
		// anomaly detection, but may just be a class. Read the data set again for the model's actual task.
		if run.set, err = eval.Read(run.disk, run.path, task, o.normal); err != nil {
			return fmt.Errorf("model %s@%s is for the task %s: %w",
				run.model.GetName(), run.model.GetVersion(), task, err)
		}
	}
	if !o.useRecipeReportAt {
		if err := run.checkReportAt(o.reportAt); err != nil {
			return err
		}
	}
	if err := run.checkClasses(m.GetLabels()); err != nil {
		return err
	}
	return run.set.CheckFiles()
}

// checkRecipe returns an error if the recipe is not ready. Otherwise it stores the recipe's version, model and minimum
// score in the evalRun.
func checkRecipe(ctx context.Context, a *cli.App, conn *grpc.ClientConn, o evalOptions, run *evalRun) error {
	ctx, cancel := cli.CallContext(ctx)
	defer cancel()
	name := o.camera.Recipe
	resp, err := assayv1.NewRecipeServiceClient(conn).GetRecipe(ctx, &assayv1.GetRecipeRequest{Name: name})
	if err != nil {
		return a.WrapError("get recipe "+name, err)
	}
	r := resp.GetRecipe()
	if !r.GetReady() {
		return fmt.Errorf("recipe %s cannot judge: %s", name, r.GetMessage())
	}
	run.model = r.GetModel()
	run.recipe = r.GetRef()
	run.minScore = r.GetReportAt()
	if run.set.Task == eval.Detect {
		run.rules, err = recipe.ParseRules(name, []byte(resp.GetYaml()))
	}
	return err
}

// checkReportAt returns an error if --report-at is below the recipe's report_at. The node discards detections below the
// recipe's value, so the metrics would be based on incomplete data.
func (r *evalRun) checkReportAt(reportAt float64) error {
	if r.set.Task != eval.Classify && r.minScore > reportAt+1e-9 {
		return fmt.Errorf(
			"recipe %s keeps candidates from %g on, and the figures are to count them from %g: "+
				"lower the recipe's report_at, or raise --report-at",
			r.recipe.GetName(),
			r.minScore,
			reportAt,
		)
	}
	return nil
}

// fetchModel asks the node for the model of the recipe that is being evaluated.
func fetchModel(ctx context.Context, a *cli.App, conn *grpc.ClientConn, run *evalRun) (*assayv1.Model, error) {
	ctx, cancel := cli.CallContext(ctx)
	defer cancel()
	if name := run.model.GetName(); name == "" || strings.Contains(name, inspection.ModelSeparator) {
		return nil, fmt.Errorf("recipe %s does not have exactly one model: evaluate each with a recipe of its own",
			run.recipe.GetName())
	}
	resp, err := assayv1.NewModelServiceClient(conn).
		GetModel(ctx, &assayv1.GetModelRequest{Name: run.model.GetName(), Version: run.model.GetVersion()})
	if err != nil {
		return nil, a.WrapError("get model "+run.model.GetName(), err)
	}
	return resp.GetModel(), nil
}

// checkClasses returns an error if the data set uses a class that is not among the model's labels.
//
// For a detection set, it also makes the set's classes match the labels. It drops extra classes that have no boxes, and
// adds missing labels so that their false detections are counted.
func (r *evalRun) checkClasses(labels []string) error {
	r.labels = labels
	if len(labels) == 0 || r.set.Task == eval.Anomaly {
		return nil
	}
	remedy := "name the set's folders as the model's labels"
	if r.set.Task == eval.Detect {
		remedy = "name the set's categories as the model's labels"
	}

	var classes []string
	for _, class := range r.set.Classes {
		hasClass := func(t eval.Truth) bool { return t.Class == class }
		switch {
		case slices.Contains(labels, class):
			classes = append(classes, class)
		case r.set.Task == eval.Classify && isClassifier(labels):
			classes = append(classes, class)
			r.set.Notes = append(r.set.Notes, fmt.Sprintf(
				"the model was taught no class named %s, so those images should be unsure, unless you renamed a class",
				class))
		case r.set.Task == eval.Classify || slices.ContainsFunc(r.set.Truths, hasClass):
			return fmt.Errorf("the set has class %q, which model %s@%s does not call (it calls: %s): %s",
				class, r.model.GetName(), r.model.GetVersion(), strings.Join(labels, ", "), remedy)
		default:
			r.set.Notes = append(r.set.Notes,
				fmt.Sprintf("category %s, which no annotation has and the model does not call, is left out", class))
		}
	}
	for _, label := range labels {
		if r.set.Task == eval.Detect && !slices.Contains(classes, label) {
			classes = append(classes, label)
		}
	}
	r.set.Classes = classes
	return nil
}

// fetchProfile asks the node for the model's measured throughput and stores the answer in run.profile.
func fetchProfile(ctx context.Context, a *cli.App, conn *grpc.ClientConn, run *evalRun) {
	// The timeout is long because the node may have to benchmark the model first.
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	p, err := assayv1.NewModelServiceClient(conn).
		ProfileModel(ctx, &assayv1.ProfileModelRequest{Name: run.model.GetName(), Version: run.model.GetVersion()})
	if err != nil {
		fmt.Fprintln(os.Stderr, "assay: the rate of ONNX Runtime alone is not known:",
			a.WrapError("profile model "+run.model.GetName(), err))
		return
	}
	run.profile = p
}

// reportEval prints the metrics, and writes the report and the plot if they were asked for.
func reportEval(a *cli.App, o evalOptions, run *evalRun, f metrics) error {
	var errs []error
	if a.JSON {
		errs = append(errs, a.PrintJSON(run.json(f)))
	} else {
		errs = append(errs, f.print(a))
		fmt.Fprintln(a.Out, run)
		fmt.Fprintln(a.Out, run.summary)
	}
	if o.report != "" {
		errs = append(
			errs,
			cli.WriteFile(o.report, func(w io.Writer) error {
				return (&cli.App{Out: w}).PrintJSON(run.json(f))
			}),
		)
	}
	if o.plot != "" {
		title := fmt.Sprintf("%s@%s, recipe %s revision %d: ",
			run.model.GetName(), run.model.GetVersion(), run.recipe.GetName(), run.recipe.GetRevision())
		errs = append(errs, cli.WriteFile(o.plot, func(w io.Writer) error {
			return f.plot(w, title)
		}))
	}
	return errors.Join(errs...)
}

// rate returns frames per second, from sending the first frame to recording the last.
func (r *evalRun) rate() float64 {
	if r.summary.Seconds == 0 {
		return math.NaN()
	}
	return float64(r.summary.Frames) / r.summary.Seconds
}

// String names the model and the recipe, and compares the throughput with that of ONNX Runtime alone.
func (r *evalRun) String() string {
	s := fmt.Sprintf("Model %s@%s (digest %.12s), recipe %s revision %d (digest %.12s).\nServed %.1f frames/s",
		r.model.GetName(), r.model.GetVersion(), r.model.GetDigest(), r.recipe.GetName(), r.recipe.GetRevision(),
		r.recipe.GetDigest(), r.rate())
	if t := r.profile.GetThroughput(); t != nil {
		s += fmt.Sprintf(
			"; ONNX Runtime alone was measured at %.1f samples/s (%s, "+
				"graph %s, callers %d, threads of each %d, batch %d)",
			t.GetSamplesPerSecond(),
			r.profile.GetDevice(),
			t.GetVariant(),
			t.GetConcurrency(),
			t.GetThreads(),
			t.GetBatch(),
		)
	}
	return s + "."
}

func (r *evalRun) json(f metrics) map[string]any {
	out := f.json()
	out["task"] = r.set.Task
	out["summary"] = r.summary
	leftOut := map[string]int{}
	for _, s := range r.set.Skipped {
		leftOut[s.Reason]++
	}
	out["left_out"] = leftOut
	out["frames_per_second"] = jsonNumber(r.rate())
	out["model"] = map[string]any{
		"name":    r.model.GetName(),
		"version": r.model.GetVersion(),
		"digest":  r.model.GetDigest(),
	}
	out["recipe"] = map[string]any{
		"name":     r.recipe.GetName(),
		"revision": r.recipe.GetRevision(),
		"digest":   r.recipe.GetDigest(),
	}
	if t := r.profile.GetThroughput(); t != nil {
		out["raw"] = map[string]any{
			"samples_per_second": t.GetSamplesPerSecond(),
			"device":             r.profile.GetDevice(),
			"variant":            t.GetVariant(),
			"threads":            t.GetThreads(),
			"callers":            t.GetConcurrency(),
			"batch":              t.GetBatch(),
		}
	}
	return out
}

// jsonNumber returns nil for NaN, which JSON cannot represent.
func jsonNumber(x float64) *float64 {
	if math.IsNaN(x) {
		return nil
	}
	return &x
}
