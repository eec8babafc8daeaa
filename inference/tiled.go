package inference

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inference/tiling"
	"github.com/assay-vision/assay/inspection"
)

// tiledFrame is a frame that is split into tiles for inference. The worker that gets the first tile decodes, measures
// and aligns the image, and only then are the other tiles queued. The frame is reference counted, because workers may
// still use it after the caller has returned.
type tiledFrame struct {
	*frameTask
	grid     tiling.Grid
	opts     batch.Options
	shift    imaging.Shift
	stitcher *tiling.Stitcher
	logs     [][]inspection.Candidate // logs contains the detections of each tile.
	// parts lists, for each tile, the detections at the tile's border that are too small to report. They may be pieces
	// of a larger defect that continues in the next tile.
	parts [][]decode.Fragment
	// faintLogs and faintParts are like logs and parts, for the scores within the widest band below report_at.
	faintLogs  [][]inspection.Candidate
	faintParts [][]decode.Fragment
	// unlisted contains, for each tile, the highest score that an unreported detection could have. A model with a
	// fixed-size output drops its weakest detections when that output is full. The value is 0 if the output was not
	// full.
	unlisted    []float64
	tileTimings []inspection.Timings // each tile's timings
	// refs is the frame's reference count. The caller and each unfinished tile task own one reference.
	refs atomic.Int64
}

// tileGrid returns an image's tiles, or an empty grid if the image needs no tiling. Errors wrap inspection.ErrImage.
func (e *Engine) tileGrid(in *instance, ref *reference, im inspection.Image) (tiling.Grid, error) {
	t := in.recipe.Tiling
	if t == (inspection.Tiling{}) {
		return tiling.Grid{}, nil
	}
	h, err := imaging.ReadHeader(im, e.limits)
	if ref.locator != nil { // tile only the located part, not the whole frame
		h.Width = ref.locator.Bounds().Dx()
		h.Height = ref.locator.Bounds().Dy()
	}
	if err != nil || tiling.Fits(t, h.Width, h.Height) {
		return tiling.Grid{}, err
	}
	letterboxed := !slices.ContainsFunc(in.model.Specs,
		func(s imaging.Spec) bool { return s.Resize != imaging.Letterbox })
	if (h.Width < t.Width || h.Height < t.Height) && !letterboxed {
		return tiling.Grid{}, fmt.Errorf(
			"%w: an image of %d x %d px has no whole tile of %d x %d, and the model takes no other shape",
			inspection.ErrImage, h.Width, h.Height, t.Width, t.Height,
		)
	}
	return tiling.NewGrid(t, h.Width, h.Height)
}

// inspectTiled inspects a frame tile by tile, and merges the results into s. It takes care of calling s.Release. If one
// tile fails, the tiles that have not started are cancelled.
func (e *Engine) inspectTiled(ctx context.Context, opts batch.Options, s *frameTask, g tiling.Grid) (err error) {
	tiles := followingTiles(opts, s.in, g)
	opts.Following = tiles.Remaining
	tiles.Remaining++
	var cancelReservation func()
	opts.Reservation, cancelReservation = s.dispatcher.Reserve(tiles)
	defer cancelReservation()
	err = e.tileSlots.Acquire(ctx, opts, func() (time.Time, bool) {
		return s.dispatcher.LatestAdmission(opts)
	})
	if err != nil {
		e.metrics.batches.CountRejection(opts.Priority, err)
		s.Release()
		return err
	}
	admitted := time.Now()
	defer func() {
		if err == nil {
			e.tileSlots.Observe(opts, time.Since(admitted))
		}
	}()
	// With a zero Standing, the tiles are scheduled by deadline alone. This keeps newer frames from overtaking a
	// half-finished frame under overload.
	opts.Standing = schedule.Standing{}
	f := newTiledFrame(s, opts, g)
	defer f.release()
	if err := f.runTile(ctx, 0); err != nil {
		return err
	}
	if err := f.runRemainingTiles(ctx); err != nil {
		return err
	}
	return f.mergeTiles()
}

// followingTiles returns a reservation of scheduler time for all of a frame's tiles except the first. The frame is
// already decoded by then, so these tiles are treated as raw images.
func followingTiles(opts batch.Options, in *instance, g tiling.Grid) batch.Reservation {
	if len(g.Tiles) < 2 {
		return batch.Reservation{}
	}
	r := g.Tiles[len(g.Tiles)-1]
	opts.Source.Format = inspection.FormatRaw
	opts.Source.Tile = true
	opts.Bytes = r.Dx() * r.Dy() * in.model.Specs[0].Colour.Components()
	return opts.ReservationOf(len(g.Tiles) - 1)
}

// newTiledFrame returns a frame with a reference count of 1. The caller must have acquired a slot from
// Engine.tileSlots.
func newTiledFrame(s *frameTask, opts batch.Options, g tiling.Grid) *tiledFrame {
	n := len(g.Tiles)
	s.sharedImage = imaging.NewImage()
	f := &tiledFrame{
		frameTask:   s,
		grid:        g,
		opts:        opts,
		stitcher:    tiling.NewStitcher(g),
		logs:        make([][]inspection.Candidate, n),
		parts:       make([][]decode.Fragment, n),
		faintLogs:   make([][]inspection.Candidate, n),
		faintParts:  make([][]decode.Fragment, n),
		unlisted:    make([]float64, n),
		tileTimings: make([]inspection.Timings, n),
	}
	s.distributions = make([][]inspection.Candidate, n)
	f.refs.Store(1)
	return f
}

// runRemainingTiles runs all tiles but the first.
func (f *tiledFrame) runRemainingTiles(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		wg     sync.WaitGroup
		last   atomic.Int64 // index of the last tile that a goroutine has taken
		once   sync.Once
		failed error
	)
	for range f.dispatcher.SamplesInFlight() {
		wg.Go(func() {
			for ctx.Err() == nil {
				at := int(last.Add(1))
				if at >= len(f.grid.Tiles) {
					return
				}
				runTile := func() error { return f.runTile(ctx, at) }
				if err := inspection.CatchPanic(runTile); err != nil {
					once.Do(func() { failed = err })
					cancel()
				}
			}
		})
	}
	wg.Wait()
	if failed == nil {
		failed = ctx.Err()
	}
	return failed
}

// runTile queues one tile and waits for its result.
func (f *tiledFrame) runTile(ctx context.Context, at int) error {
	opts := f.opts
	opts.Following = len(f.grid.Tiles) - 1 - at
	opts.Continues = at == 0
	if at > 0 {
		tiles := followingTiles(opts, f.in, f.grid)
		opts.Source = tiles.Source
		opts.Bytes = tiles.Bytes
	}
	f.refs.Add(1)
	if err := f.dispatcher.Do(ctx, opts, &tileTask{frame: f, index: at, enqueued: time.Now()}); err != nil {
		return fmt.Errorf("tile %d of %d at %v: %w", at+1, len(f.grid.Tiles), f.grid.Tiles[at], err)
	}
	return nil
}

// mergeTiles combines the tiles' results into one result for the frame. The frame's processing times are sums over all
// tiles, even if the tiles ran in parallel. Its queue time is the first tile's.
func (f *tiledFrame) mergeTiles() (err error) {
	start := time.Now()
	if f.answer.Candidates, err = tiling.Merge(f.grid, f.logs, f.parts); err != nil {
		return err
	}
	// Faint detections only reveal close calls. They are merged apart from the others, because a faint box could
	// otherwise absorb a defect that a tile border has cut, and so change its size.
	faint, err := tiling.Merge(f.grid, f.faintLogs, f.faintParts)
	if err != nil {
		return err
	}
	f.answer.Candidates = append(f.answer.Candidates, faint...)
	f.answer.TruncatedAt = slices.Max(f.unlisted)
	if f.answer.Heatmap, err = f.stitcher.Map(); err != nil {
		return err
	}
	total := &f.timings
	*total = inspection.Timings{Queue: f.tileTimings[0].Queue, ComputeOutput: time.Since(start)}
	for _, t := range f.tileTimings {
		total.Decode += t.Decode
		total.ComputeInput += t.ComputeInput
		total.ComputeInfer += t.ComputeInfer
		total.ComputeOutput += t.ComputeOutput
	}
	return nil
}

// release decrements the frame's reference count. At zero, it frees both the decoded and the encoded image.
func (f *tiledFrame) release() {
	if f.refs.Add(-1) > 0 {
		return
	}
	f.sharedImage.Close()
	f.engine.tileSlots.Release(f.opts)
	f.Release()
}

// tileTask is the Task of one tile.
type tileTask struct {
	frame    *tiledFrame
	index    int
	enqueued time.Time            // when the task was queued
	filled   time.Time            // when Fill ended
	place    inspection.Placement // place records how the tile was fitted into the model's first input.
}

var _ batch.Task = (*tileTask)(nil)

// Fill implements Task. The first tile decodes, measures and aligns the frame.
func (t *tileTask) Fill(worker int, slots [][]byte) error {
	f := t.frame
	start := time.Now()
	spent := &f.tileTimings[t.index]
	th := f.engine.workerStates[worker]
	spent.Queue = start.Sub(t.enqueued)
	if t.index == 0 {
		spent.Queue = start.Sub(f.enqueued)
		if err := f.decode(th); err != nil {
			return err
		}
		size := f.grid.Tiles[0].Size()
		f.engine.recordAliasing(f.in.model, size, size)
		now := time.Now()
		spent.Decode = now.Sub(start)
		start = now
		var err error
		if f.shift, err = f.align(th); err != nil {
			return err
		}
	}
	for i, spec := range f.dispatcher.Specs() {
		var template *imaging.Template
		if f.templates != nil {
			template = f.templates[i]
		}
		place, err := th.imaging.FillTile(slots[i], spec, f.sharedImage, f.grid.Tiles[t.index], template, f.shift)
		if err != nil {
			return err
		}
		if i == 0 {
			t.place = place
		}
	}
	t.filled = time.Now()
	spent.ComputeInput = t.filled.Sub(start)
	return nil
}

// Read implements Task. It stores the tile's detections for merging. Detections that score too low even for a close
// call are dropped now, because there can be very many.
func (t *tileTask) Read(outs []decode.Output, at int, start, end time.Time) error {
	f := t.frame
	spent := &f.tileTimings[t.index]
	spent.ComputeInfer = end.Sub(start)
	from := time.Now()
	answer, err := f.in.model.Decoder.Decode(outs, at, t.place)
	if err != nil {
		return fmt.Errorf("read the model's answer: %w", err)
	}
	if answer.Heatmap != nil {
		if err := f.stitcher.Add(t.index, answer.Heatmap); err != nil {
			return err
		}
	}
	tile := f.grid.Tiles[t.index]
	for i := range answer.Distribution {
		answer.Distribution[i].Box = inspection.Box{
			X1: float64(tile.Min.X),
			Y1: float64(tile.Min.Y),
			X2: float64(tile.Max.X),
			Y2: float64(tile.Max.Y),
		}
	}
	f.distributions[t.index] = answer.Distribution
	f.unlisted[t.index] = answer.TruncatedAt
	f.logs[t.index], f.faintLogs[t.index] = splitAtReportAt(f.in, answer.Candidates,
		func(c inspection.Candidate) float64 { return c.Score })
	f.parts[t.index], f.faintParts[t.index] = splitAtReportAt(f.in, answer.Fragments,
		func(p decode.Fragment) float64 { return p.Score })
	spent.ComputeOutput = time.Since(from)
	return nil
}

// splitAtReportAt returns the detections that reach the recipe's report_at, and the faint ones that miss it by at most
// the widest band. It reuses the memory of `all`.
func splitAtReportAt[D any](in *instance, all []D, scoreOf func(D) float64) (reported, faint []D) {
	reported = all[:0]
	for _, d := range all {
		switch score := scoreOf(d); {
		case score < in.recipe.ReportAt-in.widestBand:
		case score < in.recipe.ReportAt:
			faint = append(faint, d)
		default:
			reported = append(reported, d)
		}
	}
	return reported, faint
}

// Release implements Task.
func (t *tileTask) Release() { t.frame.release() }
