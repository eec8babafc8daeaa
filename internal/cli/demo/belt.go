package demo

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/stream"
	"github.com/assay-vision/assay/internal/synthetic/biscuits"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// runBelt runs "assay demo --belt". It teaches a product from a video of good biscuits, sends a video in which some
// biscuits are burnt, and compares the records with what was rendered.
func runBelt(ctx context.Context, a *cli.App, opts Options) error {
	file := func(name string) string { return filepath.Join(opts.Dir, "videos", name) }
	fmt.Fprintf(a.Out, "Drawing two videos of biscuits on a belt into %s ...\n", file(""))
	mixed, err := biscuits.Write(file(""))
	if err != nil {
		return err
	}
	node, err := StartEmptyNode(ctx, a, opts.Dir)
	if err != nil {
		return err
	}
	defer node.Stop()
	err = Teach(ctx, a, "--name", "biscuit", "--belt", file(biscuits.GoodVideo), file(biscuits.Labels),
		"--all-good", "--grade", "standard", "--size", "128", "--release")
	if err == nil {
		err = node.WaitReady(ctx, ReportWaiting)
	}
	if err == nil {
		err = showAndRun(ctx, a, stream.Command, "--recipe", "biscuit", "--video", file(biscuits.MixedVideo))
	}
	if err != nil {
		return err
	}
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	recorded, err := assayv1.NewResultServiceClient(conn).ListResults(ctx, &assayv1.ListResultsRequest{PageSize: 1000})
	if err != nil {
		return a.WrapError("list the results", err)
	}
	verdict := compareBelt(a.Out, mixed, proto.MapSlice(recorded.GetResults(), proto.ToResult))
	if opts.Stay == 0 {
		printFinalHints(a, "demo --belt", opts.Dir, opts.keepDir)
		return verdict
	}
	printLiveHints(a, node, "")
	Wait(ctx, opts.Stay)
	return verdict
}

// compareBelt prints how the records match the rendered biscuits. It fails unless each biscuit has exactly one record,
// and no burnt biscuit has passed.
func compareBelt(out io.Writer, belt *biscuits.Belt, results []inspection.Result) error {
	passed := map[int]bool{} // The key is the index of a biscuit that has a record.
	for _, r := range results {
		if w := r.Frame.Window; w != nil && belt.Shown(*w) >= 0 {
			passed[belt.Shown(*w)] = r.Effective.Verdict == inspection.Pass
		}
	}
	var burnt, found, falseCalls int
	for i, biscuit := range belt.Biscuits {
		hasPassed, isRecorded := passed[i]
		if biscuit.Burnt {
			burnt++
		}
		switch {
		case !isRecorded || hasPassed:
		case biscuit.Burnt:
			found++
		default:
			falseCalls++
		}
	}
	all, extra := len(belt.Biscuits), len(results)-len(passed)
	fmt.Fprintf(out, "\n%d of %d biscuits have their own record, and %d records are extra.\n", len(passed), all, extra)
	fmt.Fprintf(
		out,
		"%d of %d burnt biscuits are called, and %d of %d good ones.\n",
		found,
		burnt,
		falseCalls,
		all-burnt,
	)
	if len(passed) < all || extra > 0 || found < burnt {
		return &cli.CheckError{Reason: "a biscuit does not have exactly one record, or a burnt one has passed"}
	}
	return nil
}
