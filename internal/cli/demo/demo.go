// Package demo implements "assay demo", which starts a node and simulates a production line or teaches a model. It also
// provides helpers for the larger demos in assay-lab.
package demo

import (
	"context"
	"errors"
	"fmt"
	"image"
	"io"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/teach/eval"
)

const (
	// demoBudget is the latency budget in the demo's recipe.
	demoBudget = 2 * time.Second
	// FrameTimeout is the time allowed for inspecting one board. It replaces the recipe's shorter limit, so that the
	// demo also works on a slow machine.
	FrameTimeout = 5 * time.Minute
)

// minRecall is the share of planted defects that must be found for the demo to succeed.
const minRecall = 0.8

// matchIoU is the overlap (intersection over union) above which a detection matches a planted defect. The real data set
// on which the model was trained uses the same threshold.
const matchIoU = 0.33

// Command returns "assay demo".
func Command(a *cli.App) *cobra.Command {
	var o Options
	var teach, belt bool
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Start a node, inspect rendered boards, and compare with the ground truth",
		Long: "Start a node (assayd beside this program) with the built-in model, send it rendered boards with\n" +
			"known defects, and compare each verdict with the ground truth. The node then runs until Ctrl-C, or\n" +
			"for --stay seconds (DEMO_SECONDS). Without a terminal it stops at once. A slow machine does not fail\n" +
			"the demo: each board may take five minutes.\n\n" +
			"The demos of an assembly, of a cluster and of an MES are in assay-lab, in the source tree.\n\n" +
			"Exit status: 0 all frames were judged and at least 80 % of the defects found, 1 an error, 3\n" +
			"otherwise.",
		Example: "  assay demo --stay 600\n" +
			"  assay demo --dir my-demo --boards 20",
		Args: cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.JSON {
				return fmt.Errorf(
					"%w: demo has no --json: use 'assay stream --json' and 'assay results --json' against a node",
					usage.Err,
				)
			}
			if teach {
				return Run(cmd, a, o, runTeach)
			}
			if belt {
				return Run(cmd, a, o, runBelt)
			}
			return Run(cmd, a, o, runLine)
		},
	}

	f := cmd.Flags()
	o.Register(f)
	f.IntVar(&o.Boards, "boards", 60, "boards to send")
	f.BoolVar(&teach, "teach", false, "train and run a model from 20 good images of another product")
	f.BoolVar(&belt, "belt", false, "teach a moving belt from a video, and give each part of another video one record")
	f.BoolVar(&o.faulty, "faulty", false,
		"simulate a line on which most boards have many defects or dust, to practise reviewing")
	cmd.MarkFlagsMutuallyExclusive("teach", "belt", "faulty")
	return cmd
}

// runLine runs the default demo, which starts one node and sends it images of synthetic circuit boards.
func runLine(ctx context.Context, a *cli.App, opts Options) error {
	source, err := synthetic.NewSource(demoSource(opts))
	if err != nil {
		return fmt.Errorf("--boards: %w", err)
	}
	defer source.Close()
	if err := WriteRecipe(filepath.Join(opts.Dir, "recipes"), source.Series()); err != nil {
		return err
	}
	program, err := childnode.Program()
	if err != nil {
		return err
	}
	node, err := childnode.Start(ctx, program, opts.Dir, ReportWaiting)
	if err != nil {
		return err
	}
	defer node.Stop()
	a.UseLocalNode(node.GRPC)
	fmt.Fprintf(a.Out,
		"A node is up at %s: model pcb-pair, recipe demo-board, %d boards of %d products come past its camera.\n\n",
		node.GRPC, opts.Boards, source.Series().Products())
	verdict, err := streamBoards(ctx, a, source)
	if err != nil {
		return err
	}
	if opts.Stay == 0 {
		printFinalHints(a, "demo", opts.Dir, opts.keepDir)
		return verdict
	}
	printLiveHints(a, node, filepath.Join(opts.Dir, "recipes", "demo-board.yaml"))
	if !opts.faulty {
		fmt.Fprintf(
			a.Out,
			"Two stations go on, and a simulated operator reviews three of four called boards. The line's figures:\n"+
				"  http://%s/#line\n",
			node.HTTP,
		)
		stopProducing := startProduction(ctx, a, opts)
		defer stopProducing()
	}
	Wait(ctx, opts.Stay)
	return verdict
}

// streamBoards sends the boards to the node and prints each verdict beside the planted defects. It returns failedCheck
// if the results are not good enough, and err if the demo could not run.
func streamBoards(ctx context.Context, a *cli.App, source *synthetic.Source) (failedCheck, err error) {
	s, err := a.OpenStream(ctx, cli.CameraFlags{
		Line:           "demo",
		Station:        "aoi",
		Camera:         "cam-1",
		Recipe:         "demo-board",
		ConnectTimeout: FrameTimeout,
	}, func(c *camera.StreamConfig) {
		// Allow one frame per core, plus one in transit. More frames would only queue.
		c.MaxFrames = runtime.GOMAXPROCS(0) + 1
	})
	if err != nil {
		return nil, err
	}
	called := 40
	if a.Width > 0 && a.Width < 100 {
		called = 22
	}
	rows := a.NewGrid(
		cli.Column{Name: "SERIAL", Width: 11},
		cli.Column{Name: "VERDICT", Width: 12},
		cli.Column{Name: "MS", Width: 8},
		cli.Column{Name: cli.ReasonColumn, Width: called},
		cli.Column{Name: "TRUTH", Width: cli.LastColumnWidth},
	)
	if err := rows.PrintHeader(); err != nil {
		return nil, err
	}
	sum := cli.NewSummary()
	score := groundTruthScore{}
	err = s.Run(
		ctx,
		cli.OverrideSource{Source: source, Budget: FrameTimeout},
		func(_ camera.Acquisition, o camera.Outcome) error {
			truth, _ := source.Truth(o.Frame.Serial)
			marks := source.Marks(o.Frame.Serial)
			sum.Add(o)
			score.add(truth, marks, o)
			names := make([]string, len(truth))
			for i, d := range truth {
				names[i] = d.Class
			}
			var found []string
			if o.Answer != nil {
				found = cli.Classes(o.Answer.Judgement.Called())
			}
			return rows.PrintRow(o.Frame.Serial, o.Verdict.String(), cli.FormatMillis(o.Latency),
				cli.OutcomeSummary(o, found),
				truthText(names, len(marks)))
		},
	)
	if err := errors.Join(err, cli.CloseStream(ctx, s, FrameTimeout)); err != nil {
		return nil, err
	}
	sum.Finish()
	fmt.Fprintf(a.Out, "\n%s\n", sum)
	a.PrintUnjudged(sum)
	return score.report(a.Out, sum)
}

// truthText says what was planted on a board: "2 short, 1 open, 1 harmless".
func truthText(defects []string, harmless int) string {
	switch {
	case harmless == 0:
		return cli.CountNames(defects)
	case len(defects) == 0:
		return fmt.Sprintf("%d harmless", harmless)
	}
	return fmt.Sprintf("%s, %d harmless", cli.CountNames(defects), harmless)
}

// groundTruthScore compares the defects that the model reported with the defects that were planted. If the model did
// not judge a board, that board's defects are counted separately and not as misses.
type groundTruthScore struct {
	boards   int // number of boards that the model judged
	truths   []eval.Truth
	found    []eval.Detection
	unjudged int // number of defects on unjudged boards
	harmless int // harmless counts the reported defects that are really harmless dust or scratches.
}

func (g *groundTruthScore) add(truth []synthetic.Defect, marks []synthetic.Mark, o camera.Outcome) {
	if !cli.JudgedByModel(o) {
		g.unjudged += len(truth)
		return
	}
	for _, d := range truth {
		g.truths = append(g.truths, eval.Truth{
			Image: g.boards,
			Class: d.Class,
			Box: inspection.Box{
				X1: float64(d.Box.Min.X),
				Y1: float64(d.Box.Min.Y),
				X2: float64(d.Box.Max.X),
				Y2: float64(d.Box.Max.Y),
			},
		})
	}
	for _, d := range o.Answer.Judgement.Called() {
		g.found = append(g.found, eval.Detection{
			Image:  g.boards,
			Class:  d.Class,
			Score:  d.Score,
			Box:    d.Box,
			Called: true,
		})
		middle := image.Pt(int(d.Box.X1+d.Box.X2)/2, int(d.Box.Y1+d.Box.Y2)/2)
		containsMiddle := func(m synthetic.Mark) bool { return middle.In(m.Box) }
		if slices.ContainsFunc(marks, containsMiddle) {
			g.harmless++
		}
	}
	g.boards++
}

// report prints how well the reported defects match the planted defects. It returns failedCheck if too few defects were
// found or some boards were not judged.
func (g *groundTruthScore) report(out io.Writer, sum *cli.Summary) (failedCheck, err error) {
	if g.boards == 0 {
		return sum.Check(), nil
	}
	report, err := eval.Evaluate(synthetic.Classes(), g.truths, g.found, matchIoU)
	if err != nil {
		return nil, fmt.Errorf("compare with the truth: %w", err)
	}
	c := report.Total
	fmt.Fprintf(out, "Agreement with the truth: %d of %d defects found (%s %%), %d called that are none.\n",
		c.TruePositives, c.TruePositives+c.FalseNegatives, cli.FormatPercent(c.Recall()), c.FalsePositives)
	if g.harmless > 0 {
		fmt.Fprintf(
			out,
			"%d of these false calls are dust and scratches, planted as harmless marks: "+
				"an operator has to dismiss them.\n",
			g.harmless,
		)
	}
	if g.unjudged > 0 {
		fmt.Fprintf(out, "%d more defects are on boards that were not judged.\n", g.unjudged)
	}
	if c.TruePositives+c.FalseNegatives > 0 && !(c.Recall() >= minRecall) {
		return &cli.CheckError{
			Reason: fmt.Sprintf("only %s %% of the planted defects were found, want at least %.0f %%",
				cli.FormatPercent(c.Recall()), 100*minRecall),
		}, nil
	}
	return sum.Check(), nil
}

// printLiveHints suggests things to try while the node is running. The argument recipeFile is empty if the node's
// recipe does not come from a file.
func printLiveHints(a *cli.App, n *childnode.Node, recipeFile string) {
	node := usage.ShellPath(cli.ProgramPath()) + " --addr " + n.GRPC
	hints := Hints{
		{node + " results --verdict FAIL,REVIEW", "what was recorded; 'results ID' shows one with its evidence"},
		{node + " status", "the node's health"},
		{"curl http://" + n.HTTP + "/metrics", "its counters and timings"},
	}
	if recipeFile != "" {
		hints = append(hints, [2]string{recipeFile, "the recipe: edit it, and a new revision takes effect"})
	}
	PrintHints(a, "Where to look next, while the node is up:", hints)
	fmt.Fprintf(
		a.Out,
		"\nOpen this page in a browser, and decide with one key each which of the called defects are real:\n"+
			"  http://%s/\n",
		n.HTTP,
	)
}

// printFinalHints suggests commands to try after the demo.
func printFinalHints(a *cli.App, demo, dir string, kept bool) {
	again := usage.ShellPath(cli.ProgramPath()) + " " + demo
	next := Hints{{again + " --stay 600", "the same, and the node stays up for ten minutes"}}
	if kept {
		node := usage.Sibling(cli.ProgramPath(), "assayd")
		dirs := []string{"node.data_dir=" + filepath.Join(dir, "data"), "recipes.dir=" + filepath.Join(dir, "recipes")}
		for _, s := range dirs {
			node += " --set " + usage.ShellPath(s)
		}
		next = append(next, [2]string{node, "a node with the demo's recipe and what was recorded"})
	} else {
		next = append(next,
			[2]string{again + " --dir my-demo", "keeps the node's recipe and data in my-demo"})
	}
	PrintHints(a, "The node has done its work and ends now. Where to look next:", next)
}
