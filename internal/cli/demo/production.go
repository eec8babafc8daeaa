package demo

import (
	"context"
	"fmt"
	"image"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These constants describe the simulated production run that supplies the web console with statistics. The run is
// finite, so that a forgotten demo does not fill the disk.
const (
	productionBoards    = 2000 // total boards per station
	productionCycleTime = 400 * time.Millisecond
	lotBoards           = 12 // boards per lot and station
)

// productionSchedule returns the flaws to plant on each board of 20 lots. The fourth lot has many more defects than the
// rest, so that it stands out on the control chart.
func productionSchedule() []synthetic.Flaws {
	boards := make([]synthetic.Flaws, 20*lotBoards)
	for i := range boards {
		switch {
		case i/lotBoards == 3 && i%2 == 0:
			boards[i].Defects = 3
		case i%17 == 5:
			boards[i].Defects = 1
		case i%7 == 2:
			boards[i].Marks = 2
		}
	}
	return boards
}

// startProduction runs two stations until stop is called.
func startProduction(ctx context.Context, a *cli.App, opts Options) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var stations sync.WaitGroup
	for i, name := range []string{"aoi", "aoi-2"} {
		boards := synthetic.DefaultSource(synthetic.SetDemo, productionBoards)
		boards.Series.Schedule = productionSchedule()
		period := len(boards.Series.Schedule)
		// Give each station its own range of board numbers, so that serials are unique.
		boards.First = (i + 1) * ((opts.Boards+productionBoards)/period + 1) * period
		stations.Go(func() {
			if err := produce(ctx, a, name, boards); err != nil && ctx.Err() == nil {
				ReportWaiting(fmt.Sprintf("station %s of the demo has stopped: %v", name, err))
			}
		})
	}
	return func() {
		cancel()
		stations.Wait()
	}
}

func produce(ctx context.Context, a *cli.App, station string, boards synthetic.SourceConfig) error {
	source, err := synthetic.NewSource(boards)
	if err != nil {
		return err
	}
	defer source.Close()
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	flags := cli.CameraFlags{
		Line:           "demo",
		Station:        station,
		Camera:         "cam-1",
		Recipe:         "demo-board",
		ConnectTimeout: FrameTimeout,
	}
	s, err := a.OpenStream(ctx, flags, func(c *camera.StreamConfig) {
		c.MaxFrames = 1
		c.CloseWait = time.Second
	})
	if err != nil {
		return err
	}
	defer func() {
		_ = cli.CloseStream(ctx, s, time.Second)
	}() // The error is ignored because the node may already have stopped.
	results := assayv1.NewResultServiceClient(conn)
	called := 0
	belt := &conveyor{Source: source}
	return s.Run(ctx, belt, func(_ camera.Acquisition, o camera.Outcome) error {
		if !cli.JudgedByModel(o) {
			belt.unjudged.Add(1)
			return nil
		}
		if len(o.Answer.Judgement.Called()) == 0 {
			return nil
		}
		if called++; called%4 == 0 { // Leave every fourth board with reported defects for the user to review.
			return nil
		}
		truth, _ := source.Truth(o.Frame.Serial)
		_, err := results.RecordDispositions(ctx, decideByTruth(o.Answer, truth))
		return err
	})
}

// decideByTruth returns the dispositions of a simulated operator who knows the planted defects.
func decideByTruth(answer *inspection.Answer, truth []synthetic.Defect) *assayv1.RecordDispositionsRequest {
	req := &assayv1.RecordDispositionsRequest{Id: string(answer.ID), Operator: "simulated operator"}
	for _, d := range answer.Judgement.Called() {
		kind := inspection.FalseCall
		box := image.Rect(int(d.Box.X1), int(d.Box.Y1), int(d.Box.X2), int(d.Box.Y2))
		overlaps := func(t synthetic.Defect) bool { return t.Box.Overlaps(box) }
		if slices.ContainsFunc(truth, overlaps) {
			kind = inspection.RealDefect
		}
		req.Dispositions = append(
			req.Dispositions,
			&assayv1.NewDisposition{
				Id:       fmt.Sprint("demo-", d.ID),
				Kind:     proto.FromDispositionKind(kind),
				DefectId: int32(d.ID),
			},
		)
	}
	return req
}

// conveyor wraps a camera source to simulate a production line. It yields one board per productionCycleTime and gives
// each board a lot number.
type conveyor struct {
	camera.Source
	sent int
	due  time.Time
	// unjudged counts the boards that got no verdict from a model. The time limit per board grows with this count, so
	// that the demo adapts to a slow machine.
	unjudged atomic.Int64
}

// Next implements camera.Source.
func (c *conveyor) Next(ctx context.Context) (camera.Acquisition, error) {
	Wait(ctx, max(0, time.Until(c.due).Seconds()))
	c.due = time.Now().Add(productionCycleTime)
	acquisition, err := c.Source.Next(ctx)
	acquisition.Frame.Lot = fmt.Sprintf("L%03d", 1+c.sent/lotBoards)
	acquisition.Frame.Budget = min(demoBudget*time.Duration(1+c.unjudged.Load()), FrameTimeout)
	c.sent++
	return acquisition, err
}
