package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/collectioncmd"
	"github.com/assay-vision/assay/internal/cli/results"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const trainingCovers = 20

// coverLot is a batch of 40 images of pump covers. Of the covers, 12 are defective, 20 are good, and 8 are good but
// carry a harmless stamp.
type coverLot struct {
	dir   string
	truth map[string]parts.Defect // truth maps each cover's serial to the defect that was drawn on it.
}

func renderLot(dir string, first int) (coverLot, error) {
	kinds := slices.Concat(
		slices.Repeat([]parts.Defect{parts.Good}, 20),
		slices.Repeat([]parts.Defect{parts.Stamped}, 8),
		slices.Repeat(parts.Defects(), 3),
	)
	lot := coverLot{dir, map[string]parts.Defect{}}
	for i, kind := range kinds {
		lot.truth[parts.Serial(first+i)] = kind
	}
	return lot, parts.Write(dir, first, kinds)
}

func (l coverLot) defective(serial string) bool {
	return slices.Contains(parts.Defects(), l.truth[serial])
}

// lotScore summarises how one model version judged a production lot in the demo.
type lotScore struct {
	good, falseCalls, defective, found int
	// called lists the results of the parts that did not pass inspection, by serial number.
	called map[string]inspection.ResultID
	// spotChecks lists, by serial, the passing results that were sampled for an operator to check.
	spotChecks map[string]inspection.ResultID
}

// runTeach runs "assay demo --teach". It trains a model on images of good pump covers, then trains a second version
// from a simulated operator's corrections. Finally it compares both versions on new covers.
func runTeach(ctx context.Context, a *cli.App, opts Options) error {
	good := filepath.Join(opts.Dir, "good-covers")
	fmt.Fprintf(a.Out, "Drawing pump covers into %s ...\n", opts.Dir)
	if err := parts.Write(good, 0, slices.Repeat([]parts.Defect{parts.Good}, trainingCovers)); err != nil {
		return err
	}
	node, err := StartEmptyNode(ctx, a, opts.Dir)
	if err != nil {
		return err
	}
	defer node.Stop()
	if err := Teach(ctx, a, "--name", "cover", "--grade", "standard", "--size", "256", "--release", good); err != nil {
		return err
	}
	if err := checkMoreOften(ctx, node); err != nil {
		return err
	}
	fmt.Fprintln(a.Out, "\nVersion 1 is active, and 40 new covers pass the camera.")
	if err := improveCovers(ctx, a, opts.Dir); err != nil {
		return err
	}
	if opts.keepDir {
		fmt.Fprintf(a.Out, "%s shows what version 2 called.\n", filepath.Join(opts.Dir, "called-covers"))
	}
	if opts.Stay == 0 {
		printFinalHints(a, "demo --teach", opts.Dir, opts.keepDir)
		return nil
	}
	printLiveHints(a, node, "")
	Wait(ctx, opts.Stay)
	return nil
}

// StartEmptyNode starts a node without a product in dir, and makes the app call it.
func StartEmptyNode(ctx context.Context, a *cli.App, dir string) (*childnode.Node, error) {
	program, err := childnode.Program()
	if err = cmp.Or(err, os.MkdirAll(filepath.Join(dir, "recipes"), 0o750)); err != nil {
		return nil, err
	}
	node, err := childnode.Launch(ctx, program, dir, "inference.measure=0s")
	if err != nil {
		return nil, err
	}
	a.UseLocalNode(node.GRPC)
	fmt.Fprintf(a.Out, "\nA node is up at %s.\n", node.GRPC)
	return node, nil
}

// Teach shows and runs the command "assay teach".
func Teach(ctx context.Context, a *cli.App, args ...string) error {
	return showAndRun(ctx, a, collectioncmd.TeachCommand, args...)
}

// showAndRun prints a command of assay as a user would type it, and runs it.
func showAndRun(ctx context.Context, a *cli.App, newCommand func(*cli.App) *cobra.Command, args ...string) error {
	cmd := newCommand(a)
	fmt.Fprintf(a.Out, "\n$ assay %s %s\n", cmd.Name(), strings.Join(args, " "))
	cmd.SilenceErrors = true
	cmd.SilenceUsage = true
	cmd.SetArgs(args)
	return cmd.ExecuteContext(ctx)
}

// checkMoreOften changes the recipe so that every passing part is offered to an operator for review. Normally only a
// random sample is offered, which would make the demo learn a different model each time.
func checkMoreOften(ctx context.Context, node *childnode.Node) error {
	conn, err := node.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	client := assayv1.NewRecipeServiceClient(conn)
	taught, err := client.GetRecipe(ctx, &assayv1.GetRecipeRequest{Name: "cover"})
	if err != nil {
		return err
	}
	stream, err := client.ApplyRecipe(ctx)
	if err != nil {
		return err
	}
	_ = stream.Send(&assayv1.ApplyRecipeRequest{ // If Send fails, CloseAndRecv returns the real error.
		Yaml:      strings.Replace(taught.GetYaml(), "spot_check: "+inspection.TaughtSpotCheck, "spot_check: all ", 1),
		Templates: taught.GetTemplates(),
		Base:      taught.GetRecipe().GetRevision().GetNumber(),
		By:        "demo",
		Reason:    "offer every part for review",
	})
	if _, err := stream.CloseAndRecv(); err != nil {
		return err
	}
	return node.WaitReady(ctx, ReportWaiting)
}

func improveCovers(ctx context.Context, a *cli.App, dir string) error {
	first, err := renderLot(filepath.Join(dir, "lot-1"), 100)
	if err != nil {
		return err
	}
	if err := reviewCovers(ctx, a, first); err != nil {
		return err
	}
	second, err := renderLot(filepath.Join(dir, "lot-2"), 200)
	if err != nil {
		return err
	}
	// Mark the second batch of covers as simulated, so that the teaching below does not learn from them.
	before, err := streamCovers(ctx, a, second, true)
	if err != nil {
		return err
	}
	// Teach again, and release the new version. Some good parts carry a stamp that the model has never seen, so
	// --accept-outliers is needed to learn from them.
	if err := Teach(ctx, a, "--name", "cover", "--decisions", "--accept-outliers", "--release"); err != nil {
		return err
	}
	after, err := streamCovers(ctx, a, second, false)
	if err != nil {
		return err
	}
	fmt.Fprintf(a.Out,
		"\nAnother 40 covers, which had no part in learning or in that comparison:\n\n%18sVERSION 1   VERSION 2\n", "")
	const row = "%-18s%2d of %d    %2d of %d\n"
	fmt.Fprintf(a.Out, row, "false calls", before.falseCalls, before.good, after.falseCalls, after.good)
	fmt.Fprintf(a.Out, row+"\n", "defects found", before.found, before.defective, after.found, after.defective)
	if after.found < after.defective || after.falseCalls >= before.falseCalls {
		return &cli.CheckError{Reason: "version 2 passes a defective cover, or has no fewer false calls"}
	}
	return drawCalled(ctx, a, after.called, filepath.Join(dir, "called-covers"))
}

// reviewCovers inspects a batch of pump covers and then simulates an operator who labels them as good or bad. The
// operator labels every cover that did not pass, and half of the passing covers.
func reviewCovers(ctx context.Context, a *cli.App, lot coverLot) error {
	score, err := streamCovers(ctx, a, lot, false)
	if err != nil {
		return err
	}
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	queue := maps.Clone(score.called)
	for i, serial := range slices.Sorted(maps.Keys(score.spotChecks)) {
		if i%2 == 0 { // Leave every second cover unlabelled, as test data for the new model version.
			queue[serial] = score.spotChecks[serial]
		}
	}
	for serial, id := range queue {
		decision := &assayv1.NewDisposition{Id: "demo", Kind: proto.FromDispositionKind(inspection.JudgedGood)}
		if lot.defective(serial) {
			decision.Kind = proto.FromDispositionKind(inspection.JudgedBad)
			decision.Class = string(lot.truth[serial])
		}
		req := &assayv1.RecordDispositionsRequest{
			Id:           string(id),
			Operator:     "Li Na",
			Dispositions: []*assayv1.NewDisposition{decision},
		}
		if _, err := assayv1.NewResultServiceClient(conn).RecordDispositions(ctx, req); err != nil {
			return a.WrapError("record a decision", err)
		}
	}
	fmt.Fprintf(
		a.Out,
		"It calls %d of %d defective covers, and %d of %d good ones: some have a stamp that it has never seen.\n"+
			"The operator Li Na decides on these %d, and on %d spot checks among the covers that passed.\n",
		score.found,
		score.defective,
		score.falseCalls,
		score.good,
		len(score.called),
		len(queue)-len(score.called),
	)
	return nil
}

func streamCovers(ctx context.Context, a *cli.App, lot coverLot, simulated bool) (lotScore, error) {
	score := lotScore{called: map[string]inspection.ResultID{}, spotChecks: map[string]inspection.ResultID{}}
	source, err := files.NewFolder(files.FolderConfig{Dir: lot.dir})
	if err != nil {
		return score, err
	}
	defer source.Close()
	flags := cli.CameraFlags{
		Line:           "demo",
		Station:        "covers",
		Camera:         "cam-1",
		Recipe:         "cover",
		ConnectTimeout: FrameTimeout,
	}
	s, err := a.OpenStream(ctx, flags, func(c *camera.StreamConfig) {
		// The order of the results determines the cross-validation folds, so send one frame at a time to make the demo
		// repeatable.
		c.MaxFrames = 1
	})
	if err != nil {
		return score, err
	}
	err = s.Run(
		ctx,
		cli.OverrideSource{
			Source:    source,
			Budget:    FrameTimeout,
			Simulated: simulated,
		},
		func(_ camera.Acquisition, o camera.Outcome) error {
			if !cli.JudgedByModel(o) {
				return &cli.CheckError{Reason: "no model judged " + o.Frame.Serial}
			}
			all := &score.good
			called := &score.falseCalls
			if lot.defective(o.Frame.Serial) {
				all = &score.defective
				called = &score.found
			}
			if *all++; o.Verdict != inspection.Pass {
				*called++
				score.called[o.Frame.Serial] = o.Answer.ID
			} else if o.Answer.Judgement.SpotCheck {
				score.spotChecks[o.Frame.Serial] = o.Answer.ID
			}
			return nil
		},
	)
	return score, errors.Join(err, cli.CloseStream(ctx, s, FrameTimeout))
}

// drawCalled draws the defects of each given result on its image, like `assay results --image`, and saves the picture
// as dir/SERIAL.png.
func drawCalled(ctx context.Context, a *cli.App, called map[string]inspection.ResultID, dir string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return fmt.Errorf("draw what was called: %w", err)
	}
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	for serial, id := range called {
		err := results.Draw(ctx, a, assayv1.NewResultServiceClient(conn), string(id), filepath.Join(dir, serial+".png"))
		if err != nil {
			return err
		}
	}
	return nil
}
