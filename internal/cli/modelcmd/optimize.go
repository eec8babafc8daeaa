package modelcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/upload"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/internal/teach/layout"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const optimizeHelp = `Make a faster version of an imported model, and prove that it judges like the float graph.

The node needs OpenVINO. It tries bfloat16 and an int8 graph, and compares each with the float graph under every
recipe that uses the model. Near a threshold, the float graph takes a second look, and its answer counts. The
candidates that then lose no defect, and are still faster, become a new version, in a draft. Nothing changes on the
line until you release that draft. The exit status is 3 if every candidate is dropped.

The comparison needs at least 10 bad and 20 good images. For int8, give more, with at least two of each class that can
stop a part. Without folders, the images come from the collections of the model's products. Images from folders are
added to no collection.

`

type optimizer struct {
	*cli.App
	request         assayv1.OptimizeModelRequest
	labels          upload.Labels
	view, reference string
}

func optimizeCommand(a *cli.App) *cobra.Command {
	o := &optimizer{App: a}
	cmd := &cobra.Command{
		Use:     "optimize name[@version] [FOLDER...]",
		Aliases: []string{"optimise"},
		Short:   "Make a faster version of an imported model, and prove it",
		Long:    optimizeHelp + upload.LabelsHelp + "\n\n" + cli.ExitStatusHelp,
		Example: "  assay models optimize scratch-net\n" +
			"  assay models optimize scratch-net --good good-parts/ --bad bad-parts/",
		Args: cli.Args(1, math.MaxInt, "a model, and any number of folders"),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.request.Name, o.request.Version, _ = strings.Cut(args[0], "@")
			return o.run(cmd.Context(), args[1:])
		},
	}
	o.labels.Register(cmd)
	cmd.Flags().StringVar(&o.view, "view", "", "the view that the folders' images show")
	cmd.Flags().StringVar(&o.reference, "reference", "", "the template that the folders' images are compared with")
	cmd.Flags().StringVar(&o.request.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}

func (o *optimizer) run(ctx context.Context, paths []string) error {
	var images *layout.Set
	if len(paths) > 0 || o.labels.AreGiven() {
		set, err := o.labels.Read(layout.Request{Paths: paths, Recursive: true})
		if err != nil {
			return err
		}
		images = &set
	}
	conn, err := o.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	client := assayv1.NewOptimizationServiceClient(conn)
	var result *assayv1.Optimization
	if images != nil {
		result, err = o.optimizeOnFiles(ctx, client, *images)
	} else {
		stop := o.showProgress(ctx, client)
		result, err = client.OptimizeModel(ctx, &o.request)
		stop()
	}
	switch {
	case err != nil:
		return o.WrapError("optimize model "+o.request.GetName(), err)
	case o.JSON:
		err = o.PrintProto(result)
	default:
		err = printOptimization(o.App, result)
	}
	if err == nil && result.GetDraft() == "" && len(result.GetCandidates()) > 0 {
		return &cli.CheckError{Reason: "every candidate was dropped, so there is no new version"}
	}
	return err
}

func (o *optimizer) optimizeOnFiles(
	ctx context.Context,
	client assayv1.OptimizationServiceClient,
	images layout.Set,
) (*assayv1.Optimization, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := client.OptimizeModelOnFiles(ctx)
	if err != nil {
		return nil, err
	}
	files := upload.Uploader{
		Client: fileForwarder{stream: stream},
		Header: &assayv1.TestFilesHeader{View: o.view, Reference: o.reference},
		Warn:   upload.WarnOnce(os.Stderr),
	}
	first := &assayv1.OptimizeModelOnFilesRequest_Request{Request: &o.request}
	if err = stream.Send(&assayv1.OptimizeModelOnFilesRequest{Message: first}); err == nil {
		err = files.Add(ctx, images)
	}
	if err != nil && !errors.Is(err, io.EOF) { // After io.EOF, CloseAndRecv returns the node's reason.
		return nil, err
	}
	for _, why := range files.Sum.GetRejected() {
		fmt.Fprintln(os.Stderr, "Left out:", cli.OneLine(why))
	}
	stop := o.showProgress(ctx, client)
	defer stop()
	return stream.CloseAndRecv()
}

// fileForwarder lets an upload.Uploader send its images into one stream of OptimizeModelOnFiles.
type fileForwarder struct {
	assayv1.TestSetServiceClient
	grpc.ClientStream
	stream assayv1.OptimizationService_OptimizeModelOnFilesClient
}

func (f fileForwarder) AddTestFiles(
	context.Context,
	...grpc.CallOption,
) (assayv1.TestSetService_AddTestFilesClient, error) {
	return f, nil
}

func (f fileForwarder) Send(m *assayv1.AddTestFilesRequest) error {
	return f.stream.Send(&assayv1.OptimizeModelOnFilesRequest{
		Message: &assayv1.OptimizeModelOnFilesRequest_Upload{Upload: m},
	})
}

func (fileForwarder) CloseAndRecv() (*assayv1.AddTestFilesResponse, error) {
	return &assayv1.AddTestFilesResponse{}, nil
}

// showProgress follows the node's progress on a terminal, until the returned function is called.
func (o *optimizer) showProgress(ctx context.Context, client assayv1.OptimizationServiceClient) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		spinner := cli.Spinner("comparing")
		defer spinner.Close()
		for syncutil.Sleep(ctx, time.Second) {
			now, _ := client.GetOptimization(ctx, &assayv1.GetOptimizationRequest{Name: o.request.GetName()})
			if now.GetRunning() {
				spinner.Describe(fmt.Sprintf("comparing, %.0f %%", 100*now.GetProgress()))
			}
			_ = spinner.Add(1)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func printOptimization(a *cli.App, o *assayv1.Optimization) (err error) {
	name := o.GetBase().GetName()
	for _, r := range o.GetRecipes() {
		fmt.Fprintf(a.Out, "Compared %s@%s under recipe %s on %d bad and %d good images.\n",
			name, o.GetBase().GetVersion(), r.GetRecipe(), r.GetBad(), r.GetGood())
	}
	if n := o.GetCalibrationImages(); n > 0 {
		fmt.Fprintf(a.Out, "The int8 graph was calibrated on %d other images.\n", n)
	}
	if len(o.GetCandidates()) > 0 {
		fmt.Fprintln(a.Out)
		err = printCandidates(a, o)
		fmt.Fprintln(a.Out)
	}
	for _, c := range o.GetCandidates() {
		explainCandidate(a.Out, c)
	}
	for _, note := range o.GetNotes() {
		fmt.Fprintf(a.Out, "Note: %s.\n", cli.OneLine(note.GetText()))
	}
	if o.GetDraft() != "" {
		fmt.Fprintf(a.Out, "%s@%s is saved in draft %s. Each node will run its fastest graph after:\n"+
			"  assay recipes release %[3]s --reason TEXT\n", name, o.GetModel().GetVersion(), o.GetDraft())
	}
	return err
}

func printCandidates(a *cli.App, o *assayv1.Optimization) error {
	return a.PrintTable("GRAPH\tCPU TIME\tSPEED\tLARGEST CHANGE\tBAND\tSECOND LOOKS\tRESULT", func(w io.Writer) {
		fmt.Fprintf(w, "float\t%s\t1.00x\t-\t-\t-\t-\n", formatMillis(o.GetFloatTime()))
		for _, c := range o.GetCandidates() {
			figures, outcome := "-\t-\t-\t-\t-", "kept as "+c.GetVariant()
			if c.GetTime() != nil {
				speed := o.GetFloatTime().AsDuration().Seconds() / c.GetTime().AsDuration().Seconds()
				figures = fmt.Sprintf("%s\t%.2fx\t%.3f\t%.3f\t%.1f %%",
					formatMillis(c.GetTime()), speed, c.GetLargestChange(), c.GetBand(), 100*c.GetSecondLookShare())
			}
			if c.GetDropped() != nil {
				outcome = "dropped"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\n", c.GetPrecision(), figures, outcome)
		}
	})
}

// explainCandidate says why a candidate was dropped, or how much the comparison proves about a kept one.
func explainCandidate(w io.Writer, c *assayv1.OptimizationCandidate) {
	if parts := int(c.GetBadParts()); c.GetDropped() == nil {
		fmt.Fprintf(w, "%s lost none of %d bad parts, so up to %s could be lost.\n",
			c.GetPrecision(), parts, eval.UpperLimit(0, parts))
	} else {
		fmt.Fprintf(w, "%s is dropped: %s.\n", c.GetPrecision(), cli.OneLine(c.GetDropped().GetText()))
	}
	if names := c.GetWrongImages(); len(names) > 0 {
		fmt.Fprintf(w, "  It gets these images wrong: %s\n", cli.OneLine(strings.Join(names, ", ")))
	}
}
