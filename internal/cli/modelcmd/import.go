package modelcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/modelimport"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// importFlags are the flags of assay models import.
type importFlags struct {
	name, out, decoder, labels, labelsFile, task, size string
	imageSize                                          string
	force, overrideLabels                              bool
	samples                                            sampleFlags
}

func importCommand(a *cli.App) *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import file.onnx",
		Short: "Create a model version and a draft manifest from an ONNX file",
		Long: "Draft a manifest from an ONNX file's inputs, outputs and metadata, and write both to\n" +
			"OUT/NAME/VERSION, using the next free version number. No node is needed.\n" +
			"Each value is marked as known from the file, assumed for the model family, or UNKNOWN. Nodes reject\n" +
			"a manifest with UNKNOWN values.\n\n" +
			"With --bad, the model judges sample images, and the import fails if the model finds no defect in\n" +
			"any bad image, or finds one in every good image. This needs assayd beside this program. After you\n" +
			"have edited the manifest, repeat the command to try it.\n\n" +
			"A new model decodes JPEGs at a reduced size if the sample images, or --image-size, are much larger\n" +
			"than its input. Later versions keep the previous version's setting.\n\n" +
			"If the file states its class names, --labels must agree with them, unless you add --override-labels.\n\n" +
			"External weights are merged into the graph. They must be in one regular file beside the graph, under\n" +
			"the name that the graph gives, and that name must end in .data or _data. A graph is rejected if it\n" +
			"uses unsupported operators, needs a newer ONNX Runtime, exceeds 1 GiB, has no image input, or is\n" +
			"quantised so coarsely that it cannot give scores.\n\n" +
			"Exit status: 0 the manifest is complete, 1 an error, 2 wrong usage, 3 the manifest needs editing,\n" +
			"or the model fails on the sample images.",
		Example: "  assay models import best.onnx --name scratch-net --good good-parts --bad bad-parts\n" +
			"  assay models import yolox.onnx --labels-file coco.txt --out my-models\n" +
			"  assay models import head.onnx --decoder yolov5 --labels scratch,dent --input-size 640x640",
		Args: cli.Args(1, 1, "one ONNX file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return importModel(cmd.Context(), a, args[0], f)
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&f.name, "name", "", "the model's name (default: that of the file)")
	fs.StringVar(&f.out, "out", "my-models", "the folder of models to write to")
	fs.StringVar(&f.decoder, "decoder", "", "output decoder, if it cannot be detected")
	fs.StringVar(&f.labels, "labels", "", "class names in the order of the graph's classes, comma-separated")
	fs.StringVar(&f.labelsFile, "labels-file", "", "a file of class names, one per line")
	fs.BoolVar(&f.overrideLabels, "override-labels", false, "use your labels even if the file states other class names")
	fs.StringVar(&f.task, "task", "", "detect, classify, anomaly or segment, if it cannot be detected")
	fs.StringVar(&f.size, "input-size", "", "WIDTHxHEIGHT of the image input, if the graph's is dynamic")
	fs.StringVar(&f.imageSize, "image-size", "", "WIDTHxHEIGHT of the camera's images (default: of the sample images)")
	fs.BoolVar(&f.force, "force", false, "create a new version even if the newest has the same graph")
	f.samples.register(fs)
	return cmd
}

// importResult describes an imported model version. It is the output of --json.
type importResult struct {
	Dir string `json:"dir"`
	*modelimport.Proposal
	Complete bool `json:"complete"`
	// Samples reports how the model judged the sample images. It is nil if no images were tried.
	Samples *sampleReport `json:"samples,omitempty"`
}

func importModel(ctx context.Context, a *cli.App, file string, f importFlags) error {
	options, err := f.options()
	if err == nil {
		err = f.samples.check()
	}
	if err != nil {
		return err
	}
	name, err := f.modelName(file)
	if err != nil {
		return err
	}
	graph, m, err := readGraph(file)
	if err != nil {
		return err
	}
	options.Predecessor = predecessor(filepath.Join(f.out, name))
	if f.imageSize == "" {
		options.Frame = f.samples.smallestImage()
	}
	p, err := modelimport.Propose(m, options)
	if err != nil {
		return fmt.Errorf("import %s: %w", file, err)
	}
	text := p.Manifest(filepath.Base(file))
	dir, err := writeVersion(filepath.Join(f.out, name), graph, text, f.force)
	var same *sameGraphError
	if errors.As(err, &same) && f.samples.bad != "" {
		return rerunSamples(ctx, a, same.dir, graph, m, options, f.samples)
	}
	if err != nil {
		return fmt.Errorf("import %s: %w", file, err)
	}
	return finishImport(ctx, a, importResult{Dir: dir, Proposal: p}, text, m, f.samples)
}

// finishImport validates a newly written model version and prints a report. If the manifest is complete, it also tries
// the model on any sample images.
func finishImport(
	ctx context.Context,
	a *cli.App,
	result importResult,
	text []byte,
	m *onnx.Model,
	f sampleFlags,
) error {
	dir := result.Dir
	manifest := filepath.Join(dir, models.ManifestFile)
	_, manifestErr := checkManifest(manifest, text, m)
	result.Complete = manifestErr == nil
	if result.Complete && f.bad != "" {
		var err error
		if result.Samples, err = runSamples(ctx, a, dir, f); err == nil {
			err = result.Samples.saveGolden(ctx, dir)
		}
		if err != nil {
			return fmt.Errorf("%s is written, but not tried: %w", dir, err)
		}
	}
	if err := printImport(a, result); err != nil {
		return err
	}
	switch left := len(result.UnknownFields()); {
	case left == 1:
		return &cli.CheckError{Reason: fmt.Sprintf("1 value must be filled in: edit %s", manifest)}
	case left > 1:
		return &cli.CheckError{Reason: fmt.Sprintf("%d values must be filled in: edit %s", left, manifest)}
	case manifestErr != nil:
		return &cli.CheckError{Reason: fmt.Sprintf("%s needs a correction: %v", manifest, manifestErr)}
	}
	return result.Samples.check(manifest)
}

// rerunSamples runs the sample images through an already imported model version, whose manifest the user may have
// edited. If images are chosen for the golden set, it saves them in a new version. Existing versions must not change,
// because a node may already have a copy.
func rerunSamples(
	ctx context.Context,
	a *cli.App, dir string, graph []byte, m *onnx.Model, o modelimport.Options, f sampleFlags,
) error {
	file := filepath.Join(dir, models.ManifestFile)
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the manifest: %w", err)
	}
	manifest, err := checkManifest(file, text, m)
	if err != nil {
		return &cli.CheckError{Reason: fmt.Sprintf("no image was tried, because %s needs a correction: %v", file, err)}
	}
	if o.Labels != nil && !slices.Equal(o.Labels, manifest.Labels) {
		return fmt.Errorf("%s has other labels than the flags: edit it, or give --force for a further version", file)
	}
	report, err := runSamples(ctx, a, dir, f)
	if err != nil {
		return err
	}
	if report.golden != nil {
		if dir, err = writeVersion(filepath.Dir(dir), graph, text, true); err != nil {
			return err
		}
		if err := report.saveGolden(ctx, dir); err != nil {
			return err
		}
	}
	p := &modelimport.Proposal{
		Family:   "tried with " + file,
		Warnings: modelimport.LabelWarnings(m, text),
		Advice:   modelimport.ScalingAdvice(manifest.Inputs, o.Frame),
	}
	result := importResult{
		Dir:      dir,
		Proposal: p,
		Complete: true,
		Samples:  report,
	}
	if err := printImport(a, result); err != nil {
		return err
	}
	return report.check(file)
}

// checkManifest validates a manifest against its graph, as a node does.
func checkManifest(file string, text []byte, m *onnx.Model) (models.Manifest, error) {
	manifest, err := models.ParseManifest(file, text)
	if err != nil {
		return manifest, err
	}
	return manifest, manifest.Check(models.InfoOf(m))
}

// readGraph reads an ONNX file, and checks that it is valid and within a node's size limit.
func readGraph(file string) ([]byte, *onnx.Model, error) {
	info, err := os.Stat(file)
	if err == nil && info.IsDir() {
		err = errors.New("it is a folder: name the .onnx file in it")
	}
	if err == nil {
		err = models.CheckGraphSize(info.Size())
	}
	var graph []byte
	if err == nil {
		graph, err = os.ReadFile(file)
	}
	if err == nil {
		graph, err = inlineWeights(file, graph)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("import %s: %w", file, err)
	}
	m, err := models.CheckGraph(graph)
	if err != nil {
		return nil, nil, fmt.Errorf("import %s: %w", file, err)
	}
	return graph, m, nil
}

// options converts the flags to import options. The error for an invalid flag wraps usage.Err.
func (f importFlags) options() (modelimport.Options, error) {
	o := modelimport.Options{Decoder: f.decoder, Task: models.Task(f.task), OverrideLabels: f.overrideLabels}
	input, errInput := parseSize("--input-size", f.size)
	frame, errFrame := parseSize("--image-size", f.imageSize)
	if err := errors.Join(errInput, errFrame); err != nil {
		return o, err
	}
	o.Width = input.X
	o.Height = input.Y
	o.Frame = frame
	switch {
	case f.labels != "" && f.labelsFile != "":
		return o, fmt.Errorf("%w: --labels and --labels-file exclude each other: give one", usage.Err)
	case f.labels != "":
		o.Labels = strings.Split(f.labels, ",")
	case f.labelsFile != "":
		text, err := os.ReadFile(f.labelsFile)
		if err != nil {
			return o, fmt.Errorf("read labels: %w", err)
		}
		if text, err = inspection.DecodeText(text); err != nil {
			return o, fmt.Errorf("read labels: %s: %w", f.labelsFile, err)
		}
		o.Labels = strings.FieldsFunc(string(text), func(r rune) bool {
			return r == '\n' || r == '\r'
		})
		if len(o.Labels) == 0 {
			return o, fmt.Errorf("read labels: %s is empty: write one class name a line", f.labelsFile)
		}
	}
	for i, l := range o.Labels {
		o.Labels[i] = strings.TrimSpace(l)
	}
	return o, nil
}

// modelName returns the value of --name, or else a name derived from the file name.
func (f importFlags) modelName(file string) (string, error) {
	name := f.name
	if name == "" {
		base := strings.ToLower(strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)))
		name = strings.Trim(strings.Map(func(r rune) rune {
			if models.ValidName(string(r)) || r == '_' {
				return r
			}
			return '-'
		}, base), "-_")
	}
	if !models.ValidName(name) {
		return "", fmt.Errorf("%w: model name %q: use a-z, 0-9, _ and -, and begin with a letter or digit (--name)",
			usage.Err, name)
	}
	return name, nil
}

// printImport prints the known, assumed and unknown manifest values, followed by the next steps.
func printImport(a *cli.App, result importResult) error {
	if a.JSON {
		return a.PrintJSON(result)
	}
	p := result.Proposal
	dir := result.Dir
	name := filepath.Base(filepath.Dir(dir))
	repository := filepath.Dir(filepath.Dir(dir))
	family := p.Family
	if family == "" {
		family = "not recognised"
	}
	fmt.Fprintf(a.Out, "%s: %s\n", cli.Sanitize(dir), cli.Sanitize(family))
	for _, r := range p.Reasons {
		fmt.Fprintf(a.Out, "  %s\n", cli.Sanitize(r))
	}
	for _, s := range []struct {
		confidence modelimport.Confidence
		title      string
	}{
		{modelimport.Known, "Known from the file, or from you:"},
		{modelimport.Assumed, "Assumed, check them:"},
		{modelimport.Unknown, "Unknown, fill them in:"},
	} {
		if err := printFields(a, s.title, p.FieldsWith(s.confidence), s.confidence, p.Reasons); err != nil {
			return err
		}
	}
	for _, w := range p.Warnings {
		fmt.Fprintf(a.Out, "\nWARNING: %s\n", cli.Sanitize(w))
	}
	if _, ok := builtIn(name); ok {
		fmt.Fprintf(
			a.Out,
			"\nWARNING: a built-in model is called %s too. A node takes this one in its place, "+
				"also for recipes that mean the other: give another name with --name\n",
			name,
		)
	}
	manifest := filepath.Join(dir, models.ManifestFile)
	if result.Samples != nil {
		result.Samples.print(a.Out)
		if result.Samples.check(manifest) != nil {
			return nil
		}
	} else {
		fmt.Fprintln(a.Out, "\nNext:")
	}
	if !result.Complete {
		fmt.Fprintf(a.Out, "  edit %s: it is refused until nothing in it is %s\n",
			cli.Sanitize(manifest), models.Placeholder)
	}
	if result.Samples == nil {
		fmt.Fprintln(a.Out, "  repeat this command with --good DIR --bad DIR: "+
			"only images of known defects show a wrong colour order, scale or order of labels")
	}
	if p.Advice != "" {
		fmt.Fprintf(a.Out, "\nSpeed: %s\n", p.Advice)
	}
	fmt.Fprintf(a.Out, "\nOn a new node, with a recipe in my-recipes that says model: %s\n", name)
	fmt.Fprintf(a.Out, "  %s --set models.dir=%s --set recipes.dir=my-recipes\n",
		usage.Sibling(a.Program, "assayd"), cli.Sanitize(usage.ShellPath(repository)))
	assay := usage.ShellPath(a.Program)
	fmt.Fprintf(a.Out, "\nOn a node that runs\n  %s models push %s\n", assay, cli.Sanitize(usage.ShellPath(dir)))
	fmt.Fprintf(a.Out, "  %s recipes release %s@%s --reason imported\n", assay, name, filepath.Base(dir))
	fmt.Fprintln(a.Out, "If no recipe there names the model yet, write one, and use 'assay recipes apply'.")
	_, err := fmt.Fprintf(a.Out, "\nOnce a recipe uses the model, this makes it faster on a CPU\n"+
		"  %s models optimize %s --good DIR --bad DIR\n", assay, name)
	return err
}

// printFields prints a title and a list of manifest fields that all have confidence s. It does not repeat the
// explanations in reasons, which were printed earlier.
func printFields(
	a *cli.App,
	title string,
	fields []modelimport.Field,
	s modelimport.Confidence,
	reasons []string,
) error {
	if len(fields) == 0 {
		return nil
	}
	fmt.Fprintf(a.Out, "\n%s\n", title)
	width := 0
	for _, f := range fields {
		width = max(width, len(f.Path))
	}
	for _, f := range fields {
		notes := cli.OneLine(f.Why)
		if slices.Contains(reasons, strings.TrimSuffix(f.Why, ", check")) {
			notes = "as said above"
		}
		switch s {
		case modelimport.Known:
			notes = cli.Truncate(cli.OneLine(f.Value), 60)
		case modelimport.Assumed:
			notes = fmt.Sprintf("%s: %s", cli.OneLine(f.Value), strings.TrimSuffix(notes, ", check"))
		case modelimport.Unknown:
		}
		if _, err := fmt.Fprintf(a.Out, "  %-*s  %s\n", width, f.Path, notes); err != nil {
			return err
		}
	}
	return nil
}

// sameGraphError reports that the imported ONNX graph is identical to the graph of the model's newest version.
type sameGraphError struct{ dir string }

func (e *sameGraphError) Error() string {
	return fmt.Sprintf("the graph is %s already: edit %s there, or give --force for a further version",
		e.dir, models.ManifestFile)
}

// writeVersion saves a graph and its manifest as the next numbered version in modelDir, and returns the version's
// folder. The write is atomic and durable. Unless force is set, it fails if the newest version has the same graph.
func writeVersion(modelDir string, graph, manifest []byte, force bool) (string, error) {
	out := filepath.Dir(modelDir)
	if err := os.MkdirAll(modelDir, 0o750); err != nil {
		return "", fmt.Errorf("write the model: %w: name another folder with --out", err)
	}
	newest, err := newestVersion(modelDir)
	if err != nil {
		return "", fmt.Errorf("write the model: %w", err)
	}
	if newest > 0 && !force {
		at := filepath.Join(modelDir, strconv.Itoa(newest))
		same, err := fileEquals(filepath.Join(at, models.GraphFile), graph)
		switch {
		case err != nil && !errors.Is(err, os.ErrNotExist):
			return "", fmt.Errorf("compare with version %d: %w", newest, err)
		case same:
			return "", &sameGraphError{dir: at}
		}
	}
	staging, err := scratch.NewDir(out, ".import-", int64(len(graph)+len(manifest)))
	if err != nil {
		return "", fmt.Errorf("write the model: %w: name another folder with --out", err)
	}
	defer staging.Close()
	tmp := staging.Path
	err = errors.Join(
		os.Chmod(tmp, 0o750), //nolint:gosec // a folder is entered
		writeFileSync(filepath.Join(tmp, models.GraphFile), graph),
		writeFileSync(filepath.Join(tmp, models.ManifestFile), manifest),
		atomicfile.SyncDir(tmp),
	)
	if err != nil {
		return "", fmt.Errorf("write the model: %w", err)
	}
	for version := newest + 1; ; version++ {
		dir := filepath.Join(modelDir, strconv.Itoa(version))
		switch err := os.Rename(tmp, dir); {
		case errors.Is(err, os.ErrExist): // a concurrent import took this number, so try the next
			continue
		case err != nil:
			return "", fmt.Errorf("write the model: %w", err)
		}
		return dir, errors.Join(atomicfile.SyncDir(modelDir), atomicfile.SyncDir(out))
	}
}

// newestVersion returns the highest version number in modelDir, or 0 if there are no versions.
func newestVersion(modelDir string) (int, error) {
	entries, err := os.ReadDir(modelDir)
	newest := 0
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil {
			newest = max(newest, n)
		}
	}
	return newest, err
}

// fileEquals reports whether the file's contents are exactly equal to want.
func fileEquals(file string, want []byte) (bool, error) {
	f, err := os.Open(file)
	if err != nil {
		return false, err
	}
	defer f.Close()
	buf := make([]byte, 1<<16)
	for {
		n, err := io.ReadFull(f, buf)
		if !bytes.HasPrefix(want, buf[:n]) {
			return false, nil
		}
		want = want[n:]
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return len(want) == 0, nil
		case err != nil:
			return false, err
		}
	}
}

// writeFileSync writes a file and waits until it is on disk.
func writeFileSync(file string, data []byte) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close())
}
