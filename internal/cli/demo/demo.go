// Package demo is the command "assay demo": it starts nodes and plays a line, a cluster, an MES or a training run.
package demo

import (
	"context"
	"errors"
	"fmt"
	"image"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/eval"
	"github.com/assay-vision/assay/internal/synthetic"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// demoBudget is the latency budget in the demo's recipe.
	demoBudget = 2 * time.Second
	// frameTimeout overrides that budget for each board, so that the demo also works on a slow machine.
	frameTimeout = 5 * time.Minute
)

// demoFound is the share of planted defects that must be found for the demo to succeed.
const demoFound = 0.8

// demoIoU is the overlap above which a defect counts as found, as for the real data that the model was trained on.
const demoIoU = 0.33

// Commands are the parts of other commands that the demos show.
type Commands struct {
	// Receive serves webhooks until ctx ends, as "assay receive" does.
	Receive func(ctx context.Context, lis net.Listener, secrets [][]byte, take func(string, *assayv1.Part) error, alarm func(*assayv1.Alarm) error) error
	// DrawResult writes a result's image with its defects to a file.
	DrawResult func(ctx context.Context, client assayv1.ResultServiceClient, id, file string) error
}

type app struct {
	*cli.App
	Commands
}

// hints are commands to try next, each with what it shows.
type hints [][2]string

// Command returns "assay demo".
func Command(shared *cli.App, others Commands) *cobra.Command {
	a := &app{shared, others}
	var boards int
	var stay float64
	var dir string
	var teach, cluster, mes, smt, faulty bool
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Start a node, inspect rendered boards, and compare with the ground truth",
		Long: "Start a node (assayd beside this program) with the built-in model, send it rendered boards with\n" +
			"known defects, and compare each verdict with the ground truth. The node then runs until Ctrl-C, or\n" +
			"for --stay seconds (DEMO_SECONDS). Without a terminal it stops at once. A slow machine does not fail\n" +
			"the demo: each board may take five minutes.\n\n" +
			"Exit status: 0 all frames were judged and at least 80 % of the defects found, 1 an error, 3\n" +
			"otherwise.",
		Example: "  assay demo --stay 600\n  assay demo --dir my-demo --boards 20",
		Args:    cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if text := os.Getenv("DEMO_SECONDS"); text != "" && !cmd.Flags().Changed("stay") {
				seconds, err := strconv.ParseFloat(text, 64)
				if err != nil || seconds < 0 {
					return fmt.Errorf("%w: DEMO_SECONDS=%q: give a number of seconds", usage.Err, text)
				}
				stay = seconds
			}
			if a.JSON {
				return fmt.Errorf(
					"%w: demo has no --json: use 'assay stream --json' and 'assay results --json' against a node",
					usage.Err,
				)
			}
			if stay < 0 && !term.IsTerminal(int(os.Stdout.Fd())) {
				stay = 0
			}
			run := a.demoLine
			switch {
			case teach:
				run = a.demoTeach
			case mes:
				run = a.demoMES
			case smt:
				run = a.demoHermes
			case cluster:
				run = a.demoCluster
				if !cmd.Flags().Changed("boards") {
					boards = clusterBoards
				}
			}
			return a.demo(cmd.Context(), demoRun{dir: dir, boards: boards, stay: stay, faulty: faulty}, run)
		},
	}
	cmd.Flags().BoolVar(&teach, "teach", false, "train and run a model from 20 good images of another product")
	cmd.Flags().
		BoolVar(&cluster, "cluster", false, "show how three nodes share the work, and lose nothing when one is killed")
	cmd.Flags().
		BoolVar(&mes, "mes", false, "show one line with Hermes, a PLC, MQTT, IPC-CFX, files, a webhook and an alarm")
	cmd.Flags().
		BoolVar(&faulty, "faulty", false, "simulate a line on which most boards have many defects or dust, "+
			"to practise reviewing")
	cmd.Flags().BoolVar(&smt, "hermes", false, "show how verdicts travel with six boards through an SMT line")
	cmd.MarkFlagsMutuallyExclusive("teach", "cluster", "mes", "hermes", "faulty")
	cmd.Flags().IntVar(&boards, "boards", 60, fmt.Sprintf("boards to send (with --cluster %d)", clusterBoards))
	cmd.Flags().
		Float64Var(&stay, "stay", -1, "seconds to keep the node up afterwards (default: "+
			"until Ctrl-C on a terminal, else 0)")
	cmd.Flags().
		StringVar(&dir, "dir", "", "folder for the node's recipe and data, kept (default: a temporary one, removed)")
	return cmd
}

// demoRun holds a demo's options.
type demoRun struct {
	dir    string // for the nodes' recipes and data
	kept   bool   // dir stays
	boards int
	faulty bool    // most boards have defects
	stay   float64 // seconds to keep the nodes up afterwards; negative: until Ctrl-C
}

// cancelingWriter cancels a demo when its output is closed. SIGPIPE is ambiguous: writing to a killed node raises it
// too.
type cancelingWriter struct {
	io.Writer
	gone context.CancelCauseFunc
}

// Write implements io.Writer.
func (w cancelingWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	if err != nil {
		w.gone(fmt.Errorf("the output is closed: %w", err))
	}
	return n, err
}

// demo gives a demo its folder.
func (a *app) demo(ctx context.Context, d demoRun, run func(context.Context, demoRun) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	a.Out = cancelingWriter{a.Out, stop}
	pipes := make(chan os.Signal, 1) // nobody reads it: the signal would end the program before its nodes
	signal.Notify(pipes, syscall.SIGPIPE)
	defer signal.Stop(pipes)
	if d.kept = d.dir != ""; !d.kept {
		temp, err := os.MkdirTemp("", "assay-demo-")
		if err != nil {
			return fmt.Errorf("make the demo's folder: %w", err)
		}
		defer os.RemoveAll(temp)
		d.dir = temp
	}
	return run(ctx, d)
}

// demoLine sends boards to one node.
func (a *app) demoLine(ctx context.Context, d demoRun) error {
	source, err := synthetic.NewSource(demoSource(d))
	if err != nil {
		return fmt.Errorf("--boards: %w", err)
	}
	defer source.Close()
	if err := writeDemoRecipe(filepath.Join(d.dir, "recipes"), source.Series()); err != nil {
		return err
	}
	program, err := siblingProgram("assayd")
	if err != nil {
		return err
	}
	node, err := childnode.Start(ctx, program, d.dir, reportWaiting)
	if err != nil {
		return err
	}
	defer node.Stop()
	a.UseLocalNode(node.GRPC)
	fmt.Fprintf(
		a.Out,
		"A node is up at %s: model pcb-pair, recipe demo-board, %d boards of %d products come past its camera.\n\n",
		node.GRPC,
		d.boards,
		source.Series().Products(),
	)
	verdict, err := a.demoStream(ctx, source)
	if err != nil {
		return err
	}
	if d.stay == 0 {
		a.afterwards("demo", d.dir, d.kept)
		return verdict
	}
	a.whereNext(node, d.dir, "demo-board")
	if !d.faulty {
		fmt.Fprintf(
			a.Out,
			"Two stations go on, and a simulated operator reviews three of four called boards. The line's figures:\n"+
				"  http://%s/#line\n",
			node.HTTP,
		)
		stopProducing := a.keepProducing(ctx, d)
		defer stopProducing()
	}
	wait(ctx, d.stay)
	return verdict
}

// reportWaiting prints what a node waits for.
func reportWaiting(what string) { fmt.Fprintln(os.Stderr, "assay:", what) }

func writeDemoRecipe(dir string, series *synthetic.Series) error {
	return series.WriteRecipe(dir, "demo-board", demoBudget)
}

// demoStream streams the boards. It returns a failed check separately from other errors.
func (a *app) demoStream(ctx context.Context, source *synthetic.Source) (failedCheck, err error) {
	s, err := a.OpenStream(ctx, cli.CameraFlags{
		Line:           "demo",
		Station:        "aoi",
		Camera:         "cam-1",
		Recipe:         "demo-board",
		ConnectTimeout: frameTimeout,
	}, func(c *camera.StreamConfig) {
		// one for each core that judges and one on its way; more would only wait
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
		cli.Column{Name: cli.WhyColumn, Width: called},
		cli.Column{Name: "TRUTH", Width: cli.LastColumn},
	)
	if err := rows.Header(); err != nil {
		return nil, err
	}
	sum := cli.NewTally()
	score := demoScore{}
	err = s.Run(ctx, cli.Stamped{Source: source, Budget: frameTimeout}, func(_ camera.Shot, o camera.Outcome) error {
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
		return rows.Row(
			o.Frame.Serial,
			o.Verdict.String(),
			cli.Milliseconds(o.Latency),
			cli.VerdictSummary(cli.ByModel(o), found, string(o.Reason), cli.OutcomeDetail(o)),
			truthText(names, len(marks)),
		)
	})
	if err := errors.Join(err, cli.CloseStream(ctx, s, frameTimeout)); err != nil {
		return nil, err
	}
	sum.Finish()
	fmt.Fprintf(a.Out, "\n%s\n", sum)
	a.PrintUnjudged(sum)
	return score.verdict(a.Out, sum)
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

// demoScore compares what was called with the truth, on the boards that the model judged. A defect on another one was
// not missed: nobody looked for it.
type demoScore struct {
	boards   int // judged
	truths   []eval.Truth
	found    []eval.Detection
	unjudged int // defects on boards that were not
	harmless int // marks that were called
}

func (g *demoScore) add(truth []synthetic.Defect, marks []synthetic.Mark, o camera.Outcome) {
	if !cli.ByModel(o) {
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
		g.found = append(
			g.found,
			eval.Detection{
				Image:  g.boards,
				Class:  d.Class,
				Score:  d.Score,
				Box:    d.Box,
				Called: true,
			},
		)
		middle := image.Pt(int(d.Box.X1+d.Box.X2)/2, int(d.Box.Y1+d.Box.Y2)/2)
		if slices.ContainsFunc(marks, func(m synthetic.Mark) bool {
			return middle.In(m.Box)
		}) {
			g.harmless++
		}
	}
	g.boards++
}

// verdict prints the comparison and returns any failed check.
func (g *demoScore) verdict(out io.Writer, sum *cli.Tally) (failedCheck, err error) {
	if g.boards == 0 {
		return sum.Check(), nil
	}
	report, err := eval.Evaluate(synthetic.Classes(), g.truths, g.found, demoIoU)
	if err != nil {
		return nil, fmt.Errorf("compare with the truth: %w", err)
	}
	c := report.Total
	fmt.Fprintf(
		out,
		"Agreement with the truth: %d of %d defects found (%s %%), %d called that are none.\n",
		c.Right,
		c.Right+c.Missed,
		cli.Percent(c.Recall()),
		c.Wrong,
	)
	if g.harmless > 0 {
		fmt.Fprintf(
			out,
			"%d of these false calls are dust and scratches, planted as harmless marks: an operator has to dismiss them.\n",
			g.harmless,
		)
	}
	if g.unjudged > 0 {
		fmt.Fprintf(out, "%d more defects are on boards that were not judged.\n", g.unjudged)
	}
	if c.Right+c.Missed > 0 && !(c.Recall() >= demoFound) {
		return &cli.CheckError{
			Reason: fmt.Sprintf(
				"only %s %% of the planted defects were found, want at least %.0f %%",
				cli.Percent(c.Recall()),
				100*demoFound,
			),
		}, nil
	}
	return sum.Check(), nil
}

// siblingProgram is a program that lies beside this one.
func siblingProgram(name string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find %s: %w", name, err)
	}
	return filepath.Join(filepath.Dir(self), name), nil
}

// whereNext says what can be looked at while the node is up.
func (a *app) whereNext(n *childnode.Node, dir, recipe string) {
	node := cli.Self() + " --addr " + n.GRPC
	a.next("Where to look next, while the node is up:", hints{
		{node + " results --verdict FAIL,REVIEW", "what was recorded; 'results ID' shows one with its evidence"},
		{node + " status", "the node's health"},
		{"curl http://" + n.HTTP + "/metrics", "its counters and timings"},
		{filepath.Join(dir, "recipes", recipe+".yaml"), "the recipe: edit it, and a new revision takes effect"},
	})
	fmt.Fprintf(
		a.Out,
		"\nOpen this page in a browser, and decide with one key each which of the called defects are real:\n  http://%s/\n",
		n.HTTP,
	)
}

// afterwards says what can be done once the node of a demo has ended. settings are those that it had beside its data
// and recipes.
func (a *app) afterwards(demo, dir string, kept bool, settings ...string) {
	next := hints{{cli.Self() + " " + demo + " --stay 600", "the same, and the node stays up for ten minutes"}}
	if kept {
		node := filepath.Join(filepath.Dir(cli.Self()), "assayd")
		if !strings.Contains(node, string(filepath.Separator)) {
			node = "." + string(filepath.Separator) + node
		}
		for _, s := range append([]string{"node.data_dir=" + filepath.Join(dir, "data"), "recipes.dir=" + filepath.Join(dir, "recipes")}, settings...) {
			node += " --set " + s
		}
		next = append(next, [2]string{node, "a node with the demo's recipe and what was recorded"})
	} else {
		next = append(
			next,
			[2]string{cli.Self() + " " + demo + " --dir my-demo", "keeps the node's recipe and data in my-demo"},
		)
	}
	a.next("The node has done its work and ends now. Where to look next:", next)
}

// next prints commands, each with what it gives on a line of its own.
func (a *app) next(title string, commands hints) {
	fmt.Fprintf(a.Out, "\n%s\n", title)
	for _, c := range commands {
		fmt.Fprintf(a.Out, "  %s\n      %s\n", c[0], c[1])
	}
	fmt.Fprintln(a.Out, "Your own product, camera or model: README.md.")
}

// wait keeps the node up: for so many seconds, or, when that is negative, until Ctrl-C.
func wait(ctx context.Context, seconds float64) {
	if seconds < 0 {
		fmt.Println("Ctrl-C ends the demo.")
		<-ctx.Done()
		return
	}
	syncutil.Sleep(ctx, time.Duration(seconds*float64(time.Second)))
}

// allowRepeats turns off the frozen-camera check of the demo's recipe, so that an image may be used twice in a row.
func allowRepeats(recipe string) error {
	text, err := os.ReadFile(recipe)
	if err != nil {
		return fmt.Errorf("read the demo's recipe: %w", err)
	}
	before, after, found := strings.Cut(string(text), "refuse_repeated: true")
	if !found {
		return fmt.Errorf("%s does not say refuse_repeated: true", recipe)
	}
	return os.WriteFile(recipe, []byte(before+"refuse_repeated: false"+after), 0o600)
}
