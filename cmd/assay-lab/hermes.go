package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/line/hermes"
	"github.com/assay-vision/assay/internal/line/hermes/bridge"
	"github.com/assay-vision/assay/internal/sim/hermessim"
	"github.com/assay-vision/assay/internal/synthetic"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// smtBoard is one board of the Hermes demo.
type smtBoard struct {
	serial      string
	description string
	unrepaired  bool // it looks good, and has a defect on record
	flaws       synthetic.Flaws
	upstream    hermes.Quality
	// before and after are what happens while the board waits, before and after its image is taken.
	before, after func(*smtLine, context.Context) error
}

func (b smtBoard) bad() bool {
	return b.flaws.Defects > 0 || b.unrepaired || b.upstream == hermes.Failed
}

var smtBoards = []smtBoard{
	{serial: "SN-1", description: "is good"},
	{
		serial:      "SN-2",
		description: "has defects",
		flaws:       synthetic.Flaws{Defects: 3},
	},
	{
		serial:      "SN-3",
		description: "is good, but dusty",
		flaws:       synthetic.Flaws{Marks: 3},
		after:       (*smtLine).resolveFalseCall,
	},
	{
		serial:      "SN-4",
		description: "has defects, and upstream calls it good",
		flaws:       synthetic.Flaws{Defects: 3},
		upstream:    hermes.Good,
		before:      (*smtLine).killBeforeImage,
	},
	{
		serial:      "SN-5",
		description: "is good",
		after:       (*smtLine).killAfterOffer,
	},
	{
		serial:      "SN-6",
		description: "looks good, but failed upstream",
		upstream:    hermes.Failed,
	},
	{
		serial:      "SN-2",
		description: "is fed in again and looks good, but nobody has repaired it",
		unrepaired:  true,
	},
	{
		serial:      "SN-2",
		description: "comes back from the repair bench",
		before:      (*smtLine).recordRepair,
	},
}

// smtLine is a hop between a simulated oven and a simulated unloader with two magazines.
type smtLine struct {
	*cli.App
	stay     float64
	series   *synthetic.Series
	node     *childnode.Node
	conn     *grpc.ClientConn
	hop      *bridge.Bridge
	oven     *hermessim.Upstream
	unloader *hermessim.Downstream
	armed    chan struct{} // the hop's trigger
	serial   string        // of the current board
}

// runHermes runs six boards through a hop, and one of them twice more.
func runHermes(ctx context.Context, a *cli.App, opts demo.Options) (err error) {
	l := &smtLine{App: a, stay: opts.Stay, armed: make(chan struct{}, 1)}
	if err := l.startNode(ctx, opts.Dir); err != nil {
		return err
	}
	defer l.node.Stop()
	if l.conn, err = a.Dial(); err != nil {
		return err
	}
	defer l.conn.Close()
	if l.oven, err = hermessim.Listen(ctx, "127.0.0.1:0"); err != nil {
		return err
	}
	defer l.oven.Close()
	cfg := bridge.Default()
	cfg.Line = "demo"
	cfg.Station = "aoi"
	cfg.Upstream = l.oven.Addr()
	cfg.Listen = "127.0.0.1:0"
	cfg.Allow = []string{"127.0.0.1"}
	cfg.Hold = time.Hour
	cfg.NodeTimeout = demo.FrameTimeout
	cfg.Trigger = func(ctx context.Context, _ string) error {
		select {
		case l.armed <- struct{}{}:
		case <-ctx.Done():
		}
		return nil
	}
	if l.hop, err = bridge.New(cfg, l.conn, slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	l.unloader = hermessim.NewDownstream(l.hop.Addr())
	defer l.unloader.Close()
	fmt.Fprintf(a.Out, "A node is up at %s: a Hermes hop stands between a simulated oven and a simulated unloader.\n",
		l.node.GRPC)
	ctx, stop := context.WithTimeout(ctx, 4*demo.FrameTimeout+l.operatorTime())
	defer stop()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return l.hop.Run(ctx) })
	g.Go(func() error {
		defer stop()
		return l.runBoards(ctx)
	})
	return g.Wait()
}

func (l *smtLine) startNode(ctx context.Context, dir string) (err error) {
	boards := synthetic.DefaultSeries(synthetic.SetDemo)
	boards.Products = 1
	for _, b := range smtBoards {
		boards.Schedule = append(boards.Schedule, b.flaws)
	}
	if l.series, err = synthetic.NewSeries(boards); err != nil {
		return err
	}
	program, err := childnode.Program()
	if err := errors.Join(err, demo.WriteRecipe(filepath.Join(dir, "recipes"), l.series)); err != nil {
		return err
	}
	settings, err := childnode.FixedPorts()
	if err != nil {
		return err
	}
	// Six boards do not repay measuring the model at three starts.
	settings = append(settings, "arming.stations=demo/aoi", "inference.measure=0s")
	l.node, err = childnode.Start(ctx, program, dir, demo.ReportWaiting, settings...)
	if err != nil {
		return err
	}
	l.UseLocalNode(l.node.GRPC)
	return nil
}

func (l *smtLine) printStep(format string, args ...any) {
	fmt.Fprintf(l.Out, "  "+format+"\n", args...)
}

func (l *smtLine) runBoards(ctx context.Context) error {
	magazines := map[hermes.Quality][]string{}
	for i, b := range smtBoards {
		l.serial = b.serial
		earlier := len(l.unloader.Offers())
		fmt.Fprintf(l.Out, "\n%s %s.\n", l.serial, b.description)
		var offer hermessim.Offer
		g, ctx := errgroup.WithContext(ctx)
		g.Go(func() error {
			return l.oven.Deliver(ctx, hermessim.Board(l.serial).WithQuality(b.upstream))
		})
		g.Go(func() (err error) {
			offer, err = l.runBoard(ctx, i, b)
			return err
		})
		if err := g.Wait(); err != nil {
			return fmt.Errorf("board %s: %w", l.serial, err)
		}
		magazine := "reject"
		if offer.Quality() == hermes.Good {
			magazine = "good"
		}
		l.printStep("It leaves with FailedBoard=%d, into the %s magazine.", offer.Quality(), magazine)
		magazines[hermes.Failed] = slices.DeleteFunc(magazines[hermes.Failed],
			func(s string) bool { return s == l.serial })
		magazines[offer.Quality()] = append(magazines[offer.Quality()], offer.Serial())
		cleared := slices.ContainsFunc(l.unloader.Offers()[earlier:], func(o hermessim.Offer) bool {
			return o.Serial() == l.serial && o.Quality() != hermes.Failed
		})
		if b.bad() && cleared || !b.bad() && offer.Quality() != hermes.Good {
			return &cli.CheckError{Reason: fmt.Sprintf("%s %s, and was offered otherwise", l.serial, b.description)}
		}
	}
	fmt.Fprintf(
		l.Out,
		"\nGood magazine:   %s\nReject magazine: %s\nNone of the %d offers announced a bad board as good. "+
			"Your own line: docs/how-to/hermes.md.\n",
		strings.Join(magazines[hermes.Good], ", "),
		strings.Join(magazines[hermes.Failed], ", "),
		len(l.unloader.Offers()),
	)
	return nil
}

func (l *smtLine) runBoard(ctx context.Context, index int, b smtBoard) (hermessim.Offer, error) {
	err := l.unloader.Ready(ctx, hermes.Any)
	if err == nil && b.before != nil {
		err = b.before(l, ctx)
	}
	if err == nil {
		err = l.takeImage(ctx, index)
	}
	if err == nil && b.after != nil {
		err = b.after(l, ctx)
	}
	if err != nil {
		return hermessim.Offer{}, err
	}
	return l.unloader.Take(ctx, hermes.Any)
}

func (l *smtLine) awaitTrigger(ctx context.Context) error {
	select {
	case <-l.armed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for the trigger: %w", ctx.Err())
	}
}

// takeImage plays a camera, which knows no serial.
func (l *smtLine) takeImage(ctx context.Context, index int) (err error) {
	if err := l.awaitTrigger(ctx); err != nil {
		return err
	}
	board, err := l.series.Board(index)
	if err != nil {
		return err
	}
	data, err := board.JPEG(95)
	if err != nil {
		return err
	}
	s, err := l.OpenStream(ctx, cli.CameraFlags{
		Line:           "demo",
		Station:        "aoi",
		Camera:         "cam-1",
		Recipe:         "demo-board",
		ConnectTimeout: demo.FrameTimeout,
	}, nil)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, cli.CloseStream(ctx, s, demo.FrameTimeout))
	}()
	image := inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data)}
	defer image.Data.Release()
	t, err := s.Send(ctx, inspection.Frame{
		View:      board.View,
		Reference: board.Reference,
		Budget:    demo.FrameTimeout,
		Image:     image,
	})
	if err != nil {
		return err
	}
	o, err := t.Settled(ctx)
	if err == nil && !cli.JudgedByModel(o) {
		err = fmt.Errorf("the model did not judge it: %s", cli.OutcomeDetail(o))
	}
	if err == nil {
		l.printStep("Its image is %s.", o.Verdict)
	}
	return err
}

func (l *smtLine) expectOffer(ctx context.Context, want hermes.Quality) error {
	offer, err := l.unloader.Offer(ctx, hermes.Any)
	if err != nil {
		return err
	}
	if offer.Quality() != want {
		return fmt.Errorf("it is offered with FailedBoard=%d, want %d", offer.Quality(), want)
	}
	l.printStep("It is offered with FailedBoard=%d.", offer.Quality())
	return nil
}

// waitUntil polls, and reports whether the condition came true before ctx ended.
func (*smtLine) waitUntil(ctx context.Context, condition func() bool) bool {
	for ctx.Err() == nil && !condition() {
		demo.Wait(ctx, 0.1)
	}
	return ctx.Err() == nil
}

// operatorTime is how long a person has for the false call.
func (l *smtLine) operatorTime() time.Duration {
	if l.stay < 0 {
		return 30 * time.Second
	}
	return time.Duration(l.stay * float64(time.Second))
}

func (l *smtLine) resolveFalseCall(ctx context.Context) error {
	if err := l.expectOffer(ctx, hermes.Failed); err != nil {
		return err
	}
	if err := l.unloader.Ready(ctx, hermes.Good); err != nil {
		return err
	}
	if err := l.unloader.AwaitRevocation(ctx); err != nil {
		return err
	}
	l.printStep("The unloader now asks for good boards only, so the offer is revoked. 'assay status' says:")
	l.waitUntil(ctx, func() bool {
		status, _ := assayv1.NewNodeServiceClient(l.conn).GetStatus(ctx, &assayv1.GetStatusRequest{}) // asked again
		for _, b := range status.GetWaiting() {
			if b.GetReason() == string(hermes.WaitGoodOnly) {
				l.printStep("  %s", cli.WaitingLine(b))
				return true
			}
		}
		return false
	})
	if limit := l.operatorTime(); limit > 0 {
		l.printStep("Open this page within %v, click \"Show board\", and press F for each false call:\n    http://%s/",
			limit, l.node.HTTP)
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if l.waitUntil(ctx, func() bool { return l.hop.Waiting().Reason == "" }) {
			l.printStep("You have marked its defects as false calls.")
			return nil
		}
	}
	if err := l.dismissDefects(ctx); err != nil {
		return err
	}
	// The hop learns of the decision some milliseconds later. An unloader that took any board now would get it as
	// failed.
	l.waitUntil(ctx, func() bool { return l.hop.Waiting().Reason == "" })
	return ctx.Err()
}

// dismissDefects records what the page records for the key F.
func (l *smtLine) dismissDefects(ctx context.Context) error {
	results := assayv1.NewResultServiceClient(l.conn)
	list, err := results.ListResults(ctx, &assayv1.ListResultsRequest{Filter: &assayv1.ResultFilter{Serial: l.serial}})
	if err != nil {
		return l.WrapError("list results", err)
	}
	for _, r := range list.GetResults() {
		request := &assayv1.RecordDispositionsRequest{Id: r.GetId(), Operator: "simulated operator"}
		for i, j := range r.GetJudgements() {
			for _, d := range j.GetDefects() {
				if d.GetCalled() {
					request.Dispositions = append(request.Dispositions, &assayv1.NewDisposition{
						Id:        fmt.Sprintf("%s-%d-%d", r.GetId(), i, d.GetId()),
						Kind:      assayv1.DispositionKind_DISPOSITION_KIND_FALSE_CALL,
						Judgement: int32(i),
						DefectId:  d.GetId(),
						Revision:  r.GetRevision(),
					})
				}
			}
		}
		if _, err := results.RecordDispositions(ctx, request); err != nil {
			return l.WrapError("record false calls", err)
		}
	}
	l.printStep("A simulated operator marks its defects as false calls.")
	return nil
}

func (l *smtLine) recordRepair(ctx context.Context) error {
	l.printStep("Its repair is recorded: assay parts repair %s --code RESOLDER", l.serial)
	return postRepair(ctx, l.App, l.conn, l.serial)
}

// postRepair records what 'assay parts repair' does.
func postRepair(ctx context.Context, a *cli.App, conn *grpc.ClientConn, serial string) error {
	request := &assayv1.RecordRepairRequest{
		Serial: serial,
		By:     "simulated technician",
		Code:   "RESOLDER",
	}
	if _, err := assayv1.NewPartServiceClient(conn).RecordRepair(ctx, request); err != nil {
		return a.WrapError("record a repair", err)
	}
	return nil
}

func (l *smtLine) killBeforeImage(ctx context.Context) error {
	if err := l.awaitTrigger(ctx); err != nil {
		return err
	}
	l.node.Kill()
	if !l.waitUntil(ctx, func() bool {
		return l.hop.Waiting().Reason == hermes.WaitNoAnswer
	}) {
		return ctx.Err()
	}
	l.printStep("The node is killed before the image is taken. The board waits.")
	return l.restartNode(ctx)
}

func (l *smtLine) killAfterOffer(ctx context.Context) error {
	if err := l.expectOffer(ctx, hermes.Good); err != nil {
		return err
	}
	l.node.Kill()
	if err := l.unloader.AwaitRevocation(ctx); err != nil {
		return err
	}
	l.printStep("The node is killed before the transport. The offer is revoked, and the board waits.")
	return l.restartNode(ctx)
}

func (l *smtLine) restartNode(ctx context.Context) error {
	if err := l.node.Restart(); err != nil {
		return err
	}
	l.printStep("The node starts again.")
	return l.node.WaitReady(ctx, func(string) {})
}
