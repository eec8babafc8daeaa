package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.yaml.in/yaml/v3"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// archiveRecipe names a copy of the workload's recipe that saves every image. The benchmark later inspects
	// (replays) the saved images again.
	archiveRecipe = "archive"
	replayLoad    = 0.6
	// A frame's time budget is replayBudgetFrames times its processing time on one core, but at least `deadline`.
	replayBudgetFrames = 5
)

// replayBesideLine measures how much a replay disturbs live inspection. It runs with a built-in model, and with a model
// trained by `assay teach`. See benchmarks/replay.md.
func replayBesideLine(ctx context.Context, s *suite) error {
	for _, c := range []peerCase{
		{name: "steel", prepare: (*peerWorkload).prepareSteel, format: inspection.FormatJPEG, small: true},
		{name: "taught", prepare: (*peerWorkload).prepareTaught, format: inspection.FormatJPEG},
	} {
		if err := measureReplay(ctx, s, c); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return nil
}

// replayBench is the state of a benchmark in which a node inspects (replays) its stored images again.
type replayBench struct {
	*suite
	name    string
	node    *nodeTarget
	replays assayv1.ReplayServiceClient

	liveRate float64 // liveRate is the node's maximum throughput for live frames, per second.
	// missing counts the recorded frames that cannot be replayed because the busy node dropped their images.
	missing int32
}

func measureReplay(ctx context.Context, s *suite, c peerCase) error {
	client := filepath.Join(filepath.Dir(s.Program), "assay")
	w, err := newPeerWorkload(ctx, PeersConfig{Program: s.Program, CLI: client, Dir: s.Dir}, c)
	if err != nil {
		return err
	}
	if err := writeArchiveRecipe(w); err != nil {
		return err
	}
	n, err := startNodeProcess(ctx, nodeConfig{
		program:     s.Program,
		dir:         filepath.Join(w.dir, "node"),
		recipes:     w.recipes(),
		models:      w.models(),
		overrides:   []string{"images.budget=8GiB"},
		profiles:    s.Profiles,
		benchmarkID: func() string { return idReplayLine + "-" + c.name },
	})
	if err != nil {
		return err
	}
	defer n.Stop()
	conn, err := proto.Connect(n.GRPC, proto.DialOptions()...)
	if err != nil {
		return err
	}
	defer conn.Close()
	b := &replayBench{suite: s, name: c.name, replays: assayv1.NewReplayServiceClient(conn)}
	if b.node, err = newNodeTarget(ctx, n, w); err != nil {
		return err
	}
	defer func() { _ = b.node.cameras.Close() }()
	archive, err := n.dialTCP(ctx, archiveRecipe, defaultStreams)
	if err != nil {
		return err
	}
	// Record the frames to replay. This also warms up the node.
	_, err = archive.RunClosedLoop(ctx, s.Unit, b.node.options)
	if err := errors.Join(err, archive.Close()); err != nil {
		return err
	}
	b.node.suspend(ctx)
	if err := b.idle(ctx); err != nil {
		return err
	}
	return b.beside(ctx)
}

func writeArchiveRecipe(w *peerWorkload) error {
	text, err := os.ReadFile(filepath.Join(w.recipes(), w.model+".yaml"))
	if err != nil {
		return err
	}
	var recipe map[string]any
	if err := yaml.Unmarshal(text, &recipe); err != nil {
		return err
	}
	recipe["name"] = archiveRecipe
	recipe["keep"] = map[string]string{"pass": "all"}
	if text, err = yaml.Marshal(recipe); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(w.recipes(), archiveRecipe+".yaml"), text, 0o600)
}

// idle measures replay throughput on an otherwise idle node, relative to that node's maximum throughput for camera
// frames.
func (b *replayBench) idle(ctx context.Context) error {
	before, err := closedLoop(ctx, b.node, b.Unit)
	if err != nil {
		return err
	}
	var pairs []pair
	var last *assayv1.ReplayReport
	for range b.Pairs {
		start := time.Now()
		r, err := b.replayUntil(ctx, start.Add(time.Hour))
		if err != nil {
			return err
		}
		last = r.GetReport()
		rate := float64(last.GetImages()-last.GetMissing()) / time.Since(start).Seconds()
		if last.GetChanged()+last.GetUnjudged() > 0 || rate == 0 {
			return fmt.Errorf("a replay of the active revision must judge images, and change nothing: %v", last)
		}
		after, err := closedLoop(ctx, b.node, b.Unit)
		if err != nil {
			return err
		}
		pairs = append(pairs, pair{figure: rate, before: before.rate, after: after.rate})
		before = after
	}
	j := summarize(pairs, ratio)
	b.liveRate = j.raw.Median
	b.missing = last.GetMissing()
	row := newRow(idReplayIdle, b.name, Bar{Guard: 0.8}, "", j)
	row.Raw = fmt.Sprintf("live %.1f frames/s", b.liveRate)
	row.Frames = int(last.GetImages() - b.missing)
	row.note("each replay judged %d images", row.Frames)
	b.add(row)
	return nil
}

// replayUntil asks the node to inspect its stored images again, and waits for the result. If the replay is still
// running at the time `end`, it is cancelled and returned without a report.
func (b *replayBench) replayUntil(ctx context.Context, end time.Time) (*assayv1.Replay, error) {
	started, err := b.replays.StartReplay(ctx, &assayv1.StartReplayRequest{
		Recipe: archiveRecipe,
		Filter: &assayv1.ReplayFilter{},
		By:     "benchmark",
	})
	if err != nil {
		return nil, err
	}
	r := started.GetReplays()[0]
	for r.GetState() == assayv1.ReplayState_REPLAY_STATE_RUNNING {
		left := time.Until(end)
		resp, err := b.replays.GetReplay(ctx,
			&assayv1.GetReplayRequest{Id: r.GetId(), Wait: durationpb.New(max(left, 0))})
		if err != nil {
			return nil, err
		}
		if r = resp.GetReplay(); left <= 0 {
			// Ignore the error, because cancelling fails if the replay has just finished.
			_, _ = b.replays.CancelReplay(ctx, &assayv1.CancelReplayRequest{Id: r.GetId(), By: "benchmark"})
			return r, nil
		}
	}
	if r.GetReport() == nil {
		return nil, fmt.Errorf("the replay has no report: %s", r.GetDetail())
	}
	return r, nil
}

// beside measures whether a background replay of stored images slows down live frames. It sends the same load with and
// without a replay, and compares how many frames meet their deadline.
func (b *replayBench) beside(ctx context.Context) error {
	oneFrame := time.Duration(float64(cores()) / b.liveRate * float64(time.Second))
	budget := max(deadline, replayBudgetFrames*oneFrame)
	table, err := loadgen.Poisson(replayLoad*b.liveRate, 2*b.Unit, 500)
	if err != nil {
		return err
	}
	line := func() (runResult, error) {
		defer b.node.suspend(ctx)
		r, err := measure(ctx, b.node.nodeProcess, table.Length(), func() ([]loadgen.Outcome, error) {
			return b.node.runOpenLoop(ctx, table, budget)
		})
		r.dropsLate = true
		return r, err
	}
	before, err := line()
	if err != nil {
		return err
	}
	var inTime, rates []pair
	var last runResult
	for range b.Pairs {
		var judged int32
		replayed := make(chan error, 1)
		go func() {
			var err error
			for end := time.Now().Add(table.Length()); err == nil && time.Now().Before(end); {
				var r *assayv1.Replay
				r, err = b.replayUntil(ctx, end)
				judged += max(r.GetDone()-b.missing, 0)
			}
			replayed <- err
		}()
		last, err = line()
		if err := errors.Join(err, <-replayed); err != nil {
			return err
		}
		after, err := line()
		if err != nil {
			return err
		}
		inTime = append(inTime, last.pairWith(before, after, func(r runResult) float64 { return r.report.Goodput() }))
		rates = append(rates,
			pair{figure: float64(judged) / table.Length().Seconds(), before: b.liveRate, after: b.liveRate})
		before = after
	}
	j := summarize(inTime, ratio)
	row := newRow(idReplayLine, b.name, Bar{Guard: 0.98}, "", j)
	row.Raw = fmt.Sprintf("%.3f in time without a replay", j.raw.Median)
	row.Frames = last.report.Frames
	row.note("budget %.0f ms; last run with a replay: %s; without: %s",
		ms(budget), describeRun(last), describeRun(before))
	b.add(row)
	// The limit is deliberately low. It only catches a replay that makes almost no progress.
	row = newRow(idReplayRate, b.name, Bar{Guard: 0.02}, "", summarize(rates, ratio))
	row.Raw = fmt.Sprintf("live %.1f frames/s, of which the line leaves %.1f", b.liveRate, 1-replayLoad)
	b.add(row)
	return nil
}
