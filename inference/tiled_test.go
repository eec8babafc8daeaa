//go:build gocv_specific_modules

package inference

import (
	"bytes"
	"context"
	"errors"
	"image"
	"image/png"
	"log/slog"
	"math"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const spotsManifest = `task: detect
inputs: [{name: images, layout: NCHW, type: uint8, width: 32, height: 32, color: gray, resize: none}]
output: {decoder: peak-grid, tensors: {scores: scores, boxes: boxes}, strides: [8]}
labels: [spot]
batch_sizes: [1, 2]
`

// Grey values that have a special meaning for the fake model.
const (
	spot     = 255 // the model detects the bounding box of these pixels
	poison   = 254 // A pixel with the value poison makes the whole batch fail.
	nanScore = 253 // makes the score NaN
)

// spotRuntime is a fake Runtime and Session whose model detects white pixels.
type spotRuntime struct {
	takes time.Duration
	onRun func() // called in every run

	mu   sync.Mutex
	ran  int // ran counts the samples that were run, excluding batch padding.
	most int // maximum number of samples running concurrently
	now  int
}

func (s *spotRuntime) Open(context.Context, *models.Model, backend.OpenOptions) (backend.Session, error) {
	return s, nil
}
func (s *spotRuntime) BatchSizes() []int   { return []int{1, 2} }
func (s *spotRuntime) Device() string      { return backend.CPU }
func (s *spotRuntime) Fallbacks() []string { return nil }
func (s *spotRuntime) Close() error        { return nil }
func (s *spotRuntime) Lease(size int) (backend.Batch, error) {
	return &spotBatch{s, make([]byte, size*32*32)}, nil
}

type spotBatch struct {
	*spotRuntime
	input []byte
}

func (b *spotBatch) Inputs() [][]byte { return [][]byte{b.input} }
func (b *spotBatch) Release()         {}

func (b *spotBatch) Run() ([]decode.Output, error) {
	n := len(b.input) / 1024
	b.mu.Lock()
	b.now += n
	b.most = max(b.most, b.now)
	b.mu.Unlock()
	if b.onRun != nil {
		b.onRun()
	}
	time.Sleep(b.takes)
	b.mu.Lock()
	b.now -= n
	for at := range n {
		if !bytes.Equal(b.input[at*1024:(at+1)*1024], make([]byte, 1024)) {
			b.ran++
		}
	}
	b.mu.Unlock()
	if bytes.Contains(b.input, []byte{poison}) {
		return nil, errBad
	}
	scores := decode.Output{Name: "scores", Shape: []int64{int64(n), 1, 4, 4}, Data: make([]float32, n*16)}
	boxes := decode.Output{Name: "boxes", Shape: []int64{int64(n), 4, 4, 4}, Data: make([]float32, n*64)}
	for at := range n {
		var around image.Rectangle
		for i, v := range b.input[at*1024 : (at+1)*1024] {
			switch v {
			case spot:
				around = around.Union(image.Rect(i%32, i/32, i%32+1, i/32+1))
			case nanScore:
				scores.Data[at*16] = float32(math.NaN())
			}
		}
		if !around.Empty() {
			scores.Data[at*16] = 0.9
			scores.Data[at*16+1] = 0.04 // a second detection, too weak for the recipe to report
		}
		for k, v := range []int{around.Min.X, around.Min.Y, around.Max.X, around.Max.Y} {
			boxes.Data[at*64+k*16] = float32(v)
			boxes.Data[at*64+k*16+1] = float32(v)
		}
	}
	return []decode.Output{scores, boxes}, nil
}

// tiledEngine returns an engine that runs the fake model on 32-pixel tiles. It also returns a function that wraps an
// image in a job for that engine.
func tiledEngine(t *testing.T, s *spotRuntime, threads int) (*Engine, func(im inspection.Image) inspection.Job) {
	t.Helper()
	repo, err := models.Open(models.Root{
		Name: "test",
		FS: fstest.MapFS{
			"spots/1/model.yaml": {Data: []byte(spotsManifest)},
			"spots/1/model.onnx": {Data: []byte("g")},
		},
	})
	mustSucceed(t, err)
	e, err := New(Config{Threads: threads, Queue: 20}, s, repo, "n", slog.New(slog.DiscardHandler),
		prometheus.NewRegistry())
	mustSucceed(t, err)
	r := &inspection.Recipe{
		Name:          "r",
		Digest:        "r",
		Model:         inspection.ModelSelector{Name: "spots"},
		Tiling:        inspection.Tiling{Width: 32, Height: 32, Overlap: 8},
		Image:         inspection.ImageLimits{Size: map[string]inspection.Size{"*": {}}},
		Classes:       map[string]inspection.ClassRule{"*": {ReviewAt: 0.5, RejectAt: 0.5}},
		ReportAt:      0.05,
		MaxCandidates: 100,
	}
	ref, err := e.Prepare(context.Background(), r)
	mustSucceed(t, err)
	var seq atomic.Uint64
	return e, func(im inspection.Image) inspection.Job {
		return inspection.Job{
			Frame: inspection.Frame{
				Key: inspection.FrameKey{
					Line:    "l",
					Station: "s",
					Camera:  "c",
					Session: "01J",
					Seq:     seq.Add(1),
				},
				Attempt: 1,
				Recipe:  "r",
				Image:   im,
			},
			Recipe: r,
			Model:  ref,
		}
	}
}

// grey returns a raw frame whose pixels are v inside mark and 1 elsewhere. *freed is incremented when its buffer is
// released.
func grey(w, h int, mark image.Rectangle, v byte, freed *int) inspection.Image {
	pix := bytes.Repeat([]byte{1}, w*h)
	for y := mark.Min.Y; y < mark.Max.Y; y++ {
		for x := mark.Min.X; x < mark.Max.X; x++ {
			pix[y*w+x] = v
		}
	}
	free := func() {
		if freed != nil {
			*freed++
		}
	}
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       w,
		Height:      h,
		Stride:      w,
		Data:        inspection.NewBuffer(free, pix),
	}
}

func asPNG(t *testing.T, im inspection.Image) inspection.Image {
	t.Helper()
	var b bytes.Buffer
	mustSucceed(
		t,
		png.Encode(&b,
			&image.Gray{Pix: im.Data.Bytes(), Stride: im.Width, Rect: image.Rect(0, 0, im.Width, im.Height)}),
	)
	return inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, b.Bytes())}
}

// checkIdle fails the test if the engine still has resources of finished frames.
func (e *Engine) checkIdle(t *testing.T) {
	t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, in := range e.instances {
		if in.jobs != 0 {
			t.Errorf("%d frames are still counted as in flight", in.jobs)
		}
	}
	for priority := range inspection.PriorityBackground + 1 {
		if held := e.tileSlots.Held(priority); held != 0 {
			t.Errorf("%d decoded images are still held", held)
		}
	}
}

func TestTiledFrameMergesDetections(t *testing.T) {
	s := &spotRuntime{}
	e, job := tiledEngine(t, s, 2)
	defer func() { mustSucceed(t, e.Close()) }()
	freed := 0
	mark := image.Rect(20, 10, 75, 60) // spans at least 6 tiles
	im := grey(100, 80, mark, spot, &freed)
	j, err := e.Inspect(context.Background(), job(im))
	im.Data.Release()
	want := inspection.Box{X1: 20, Y1: 10, X2: 75, Y2: 60}
	if err != nil || j.Verdict != inspection.Fail || len(j.Defects) != 1 || j.Defects[0].Box != want ||
		j.Defects[0].Score != 0.9 {
		t.Fatalf("got %s, %+v, %v; want one at %v", j.Verdict, j.Defects, err, want)
	}
	if s.ran != 12 {
		t.Errorf("%d samples were run, want 4 x 3", s.ran)
	}
	if j.Facts.Width != 100 || j.Facts.Height != 80 {
		t.Errorf("got facts %+v, want the frame's", j.Facts)
	}
	if freed != 1 {
		t.Errorf("the frame's bytes were given back %d times", freed)
	}
	e.checkIdle(t)
}

func TestSmallFrameIsNotTiled(t *testing.T) {
	s := &spotRuntime{}
	e, job := tiledEngine(t, s, 1)
	defer func() { mustSucceed(t, e.Close()) }()
	j, err := e.Inspect(context.Background(), job(asPNG(t, grey(32, 32, image.Rect(0, 0, 4, 4), spot, nil))))
	if err != nil || len(j.Defects) != 1 || s.ran != 1 {
		t.Errorf("got %+v, %v in %d runs; want one in one", j.Defects, err, s.ran)
	}
	_, err = e.Inspect(context.Background(), job(grey(100, 31, image.Rectangle{}, 0, nil)))
	if !errors.Is(err, inspection.ErrImage) || s.ran != 1 {
		t.Errorf("lower than a tile, which the model takes in no other shape: got %v", err)
	}
	e.checkIdle(t)
}

// heatmapDecoder wraps a decoder and adds a heatmap with 1 in every cell.
type heatmapDecoder struct{ decode.Decoder }

func (h heatmapDecoder) Decode(outs []decode.Output, sample int, p inspection.Placement) (decode.Answer, error) {
	a, err := h.Decoder.Decode(outs, sample, p)
	a.Heatmap = &decode.Map{Width: 16, Height: 16, Values: repeatFloat(1, 256), Area: inspection.Box{X2: 32, Y2: 32}}
	return a, err
}

// fragmentDecoder wraps a Decoder, and marks each candidate as a piece of a defect that may continue in another tile.
// Each piece has an area of 100 cells of the model's output map.
type fragmentDecoder struct {
	decode.Decoder
	least int
}

func (c fragmentDecoder) Decode(outs []decode.Output, sample int, p inspection.Placement) (decode.Answer, error) {
	a, err := c.Decoder.Decode(outs, sample, p)
	for _, found := range a.Candidates {
		a.Fragments = append(a.Fragments, decode.Fragment{Candidate: found, Cells: 100, MinCells: c.least})
	}
	a.Candidates = nil
	return a, err
}

func TestFragmentsAreSummedAcrossTiles(t *testing.T) {
	for least, want := range map[int]int{101: 1, 200: 1, 300: 0} {
		e, job := tiledEngine(t, &spotRuntime{}, 2)
		j := job(grey(56, 32, image.Rect(20, 10, 40, 12), spot, nil)) // The spot extends across both tiles.
		in := e.instances[instanceKey{j.Recipe.Digest, j.Model.Digest}]
		in.model.Decoder = fragmentDecoder{in.model.Decoder, least}
		got, err := e.Inspect(context.Background(), j)
		if err != nil || len(got.Defects) != want {
			t.Errorf("two parts of 100 cells, at least %d: got %+v, %v; want %d", least, got.Defects, err, want)
		}
		mustSucceed(t, e.Close())
	}
}

func repeatFloat(v float32, n int) []float32 {
	out := make([]float32, n)
	for i := range out {
		out[i] = v
	}
	return out
}

func TestTileHeatmapsAreStitched(t *testing.T) {
	s := &spotRuntime{}
	e, job := tiledEngine(t, s, 2)
	defer func() { mustSucceed(t, e.Close()) }()
	j := job(grey(100, 80, image.Rectangle{}, 0, nil))
	in := e.instances[instanceKey{j.Recipe.Digest, j.Model.Digest}]
	in.model.Decoder = heatmapDecoder{in.model.Decoder}
	in.jobs++
	smp := newFrameTask(e, in, in.model.Dispatch(batch.Options{}, batch.Reservation{}), &j.Frame, noReference)
	g, err := e.tileGrid(in, noReference, j.Frame.Image)
	mustSucceed(t, err)
	mustSucceed(t, e.inspectTiled(context.Background(), batch.Options{}, smp, g))
	want := &decode.Map{Width: 50, Height: 40, Values: repeatFloat(1, 2000), Area: inspection.Box{X2: 100, Y2: 80}}
	if !reflect.DeepEqual(smp.answer.Heatmap, want) {
		t.Errorf("got a map of %d x %d over %v, want 50 x 40 of ones over the frame",
			smp.answer.Heatmap.Width, smp.answer.Heatmap.Height, smp.answer.Heatmap.Area)
	}
	e.checkIdle(t)
}

// startTiledFrame sets up a frame in the same way as inspectTiled.
func startTiledFrame(t *testing.T, e *Engine, j inspection.Job) *tiledFrame {
	t.Helper()
	in, err := e.acquireInstance(j.Recipe, j.Model)
	mustSucceed(t, err)
	g, err := e.tileGrid(in, noReference, j.Frame.Image)
	mustSucceed(t, err)
	mustSucceed(t, e.tileSlots.Acquire(t.Context(), batch.Options{Priority: j.Priority}, nil))
	f := newTiledFrame(
		newFrameTask(e, in, in.model.Dispatch(batch.Options{}, batch.Reservation{}), &j.Frame, noReference),
		batch.Options{},
		g,
	)
	return f
}

func TestFirstTileDecodesFrame(t *testing.T) {
	e, job := tiledEngine(t, &spotRuntime{}, 1)
	defer func() { mustSucceed(t, e.Close()) }()
	f := startTiledFrame(t, e, job(asPNG(t, grey(100, 80, image.Rect(0, 0, 100, 80), 9, nil))))
	slot := make([]byte, 32*32)
	mustSucceed(t, (&tileTask{frame: f, index: 0}).Fill(0, [][]byte{slot}))
	// Remove the image's format, so that decoding it a second time would fail.
	f.image = inspection.Image{Data: f.image.Data}
	clear(slot)
	last := &tileTask{frame: f, index: len(f.grid.Tiles) - 1}
	if err := last.Fill(0, [][]byte{slot}); err != nil || !bytes.Equal(slot, bytes.Repeat([]byte{9}, 32*32)) {
		t.Errorf("the last tile: got %v, want it filled from what the first one decoded", err)
	}
	f.release()
	e.checkIdle(t)
}

func TestCancellationBetweenTilesFailsFrame(t *testing.T) {
	e, job := tiledEngine(t, &spotRuntime{}, 1)
	defer func() { mustSucceed(t, e.Close()) }()
	f := startTiledFrame(t, e, job(grey(100, 80, image.Rectangle{}, 0, nil)))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.runRemainingTiles(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("a caller that left between two tiles: got %v, want Canceled", err)
	}
	f.release()
	e.checkIdle(t)
}

func TestTileErrorFailsFrame(t *testing.T) {
	truncated := asPNG(t, grey(100, 80, image.Rect(0, 0, 99, 70), spot, nil))
	data := truncated.Data.Bytes()
	truncated.Data = inspection.NewBuffer(nil, data[:len(data)-30])
	for _, c := range []struct {
		name  string
		image inspection.Image
		want  error
		most  int // `most` is the maximum number of tiles that the model may run on.
	}{
		{"the last tile's output", grey(100, 80, image.Rect(98, 78, 100, 80), nanScore, nil), inspection.ErrModelOutput, 1000},
		{"the first tile's output", grey(1000, 80, image.Rect(0, 0, 2, 2), nanScore, nil), inspection.ErrModelOutput, 8},
		{"an early tile's output", grey(4000, 80, image.Rect(40, 0, 42, 2), nanScore, nil), inspection.ErrModelOutput, 16},
		{"an early tile's run", grey(4000, 80, image.Rect(40, 0, 42, 2), poison, nil), errBad, 16},
		{"half an image", truncated, inspection.ErrImage, 0},
		{"no header", inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte("PNG"))}, inspection.ErrImage, 0},
		{"too many tiles", grey(100_000, 100, image.Rectangle{}, 0, nil), inspection.ErrImageTooLarge, 0},
	} {
		// Use virtual time, so that the number of tiles that run after an error does not depend on the machine's speed.
		synctest.Test(t, func(t *testing.T) {
			s := &spotRuntime{takes: 10 * ms}
			e, job := tiledEngine(t, s, 2)
			j, err := e.Inspect(context.Background(), job(c.image))
			s.mu.Lock() // Take the lock, because a tile may still be running after Inspect has returned.
			ran := s.ran
			s.mu.Unlock()
			if !errors.Is(err, c.want) || j.Verdict == inspection.Pass || ran > c.most {
				t.Errorf("%s: got %s, %v after %d samples; want %v after %d at most",
					c.name, j.Verdict, err, ran, c.want, c.most)
			}
			if err != nil && errors.Is(err, context.Canceled) {
				t.Errorf("%s: got %v, want the fault itself and not what it ended", c.name, err)
			}
			mustSucceed(t, e.Close())
			e.checkIdle(t)
		})
	}
}

// However many tiles a frame has, the number queued or running must peak at two per worker.
func TestTilesInFlightAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &spotRuntime{takes: 10 * ms}
		e, job := tiledEngine(t, s, 2)
		most := 0
		s.onRun = func() {
			time.Sleep(ms) // let the goroutines whose tiles have finished queue their next tiles
			waiting := e.devices.CPU().Depth()
			s.mu.Lock()
			most = max(most, waiting+s.now)
			s.mu.Unlock()
		}
		_, err := e.Inspect(context.Background(), job(grey(400, 80, image.Rectangle{}, 0, nil)))
		mustSucceed(t, err)
		if most != 4 {
			t.Errorf("%d tiles were on their way at the same time, want 4", most)
		}
		mustSucceed(t, e.Close())
		e.checkIdle(t)
	})
}

func TestInfeasibleTiledFrameIsNotDecoded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &spotRuntime{takes: 10 * ms}
		e, job := tiledEngine(t, s, 2)
		learn := func() {
			mustSucceed(
				t,
				e.devices.CPU().SetCurve(s, schedule.Curve{
					{Size: 1, Expected: 10 * ms, P99: 10 * ms},
					{Size: 2, Expected: 20 * ms, P99: 20 * ms},
				}),
			)
		}
		inspect := func(left time.Duration) error {
			// The image has 17 x 3 tiles, which take 255 ms on two workers.
			j := job(grey(400, 80, image.Rectangle{}, 0, nil))
			j.Deadline = time.Now().Add(left)
			_, err := e.Inspect(context.Background(), j)
			return err
		}
		learn()
		start := time.Now()
		if err := inspect(250 * ms); !errors.Is(err, inspection.ErrDeadline) || s.ran != 0 || time.Since(start) != 0 {
			t.Errorf("250 ms for 51 tiles: got %v after %v and %d samples, want ErrDeadline at once",
				err, time.Since(start), s.ran)
		}
		if err := inspect(280 * ms); err != nil || s.ran != 51 {
			t.Errorf("280 ms for 51 tiles: got %v after %d samples", err, s.ran)
		}
		// Make the model twice as slow as the scheduler expects.
		s.ran = 0
		s.takes = 20 * ms
		start = time.Now()
		err := inspect(350 * ms)
		took := time.Since(start)
		time.Sleep(50 * ms) // let the running tiles finish
		synctest.Wait()
		if !errors.Is(err, inspection.ErrDeadline) || s.ran >= 35 || took >= 350*ms {
			t.Errorf(
				"a device that became slow: got %v after %v and %d samples; "+
					"want ErrDeadline, and nothing run that is worth nothing",
				err,
				took,
				s.ran,
			)
		}
		mustSucceed(t, e.Close())
		e.checkIdle(t)
	})
}

// A small frame waits for only a few tiles of a large frame, with or without deadlines.
func TestSmallFramesDoNotStarveBesideTiledFrame(t *testing.T) {
	for _, c := range []struct{ large, small, within time.Duration }{
		{0, 0, 40 * ms},
		{3 * time.Second, 100 * ms, 20 * ms}, // the small frame is due first, so it waits only for the running tile
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &spotRuntime{takes: 10 * ms}
			e, job := tiledEngine(t, s, 1)
			due := func(j inspection.Job, left time.Duration) inspection.Job {
				if left > 0 {
					j.Deadline = time.Now().Add(left)
				}
				return j
			}
			var large sync.WaitGroup
			start := time.Now()
			board := due(job(grey(400, 80, image.Rectangle{}, 0, nil)), c.large)
			large.Go(func() {
				_, err := e.Inspect(context.Background(), board)
				if err != nil || time.Since(start) < 510*ms {
					t.Errorf("the large one: got %v after %v", err, time.Since(start))
				}
			})
			time.Sleep(25 * ms)
			for range 5 {
				from := time.Now()
				_, err := e.Inspect(context.Background(), due(job(grey(32, 32, image.Rectangle{}, 0, nil)), c.small))
				if took := time.Since(from); err != nil || took > c.within {
					t.Errorf("a small one (due in %v): got %v after %v, want it within %v",
						c.small, err, took, c.within)
				}
				time.Sleep(33 * ms)
			}
			large.Wait()
			mustSucceed(t, e.Close())
			e.checkIdle(t)
		})
	}
}

func TestCancelledFrameDropsItsTiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &spotRuntime{takes: 10 * ms}
		e, job := tiledEngine(t, s, 2)
		for _, after := range []time.Duration{0, 5 * ms, 42 * ms} {
			s.ran = 0
			ctx, cancel := context.WithTimeout(context.Background(), after)
			freed := 0
			im := grey(400, 80, image.Rectangle{}, 0, &freed)
			start := time.Now()
			_, err := e.Inspect(ctx, job(im))
			cancel()
			im.Data.Release()
			if !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != after {
				t.Errorf("left after %v: got %v after %v", after, err, time.Since(start))
			}
			time.Sleep(50 * ms) // let the running tiles finish
			synctest.Wait()
			if most := 4 + 2*int(after/(10*ms)); s.ran > most || freed != 1 {
				t.Errorf("left after %v: %d samples were run, want %d at most; the bytes were given back %d times",
					after, s.ran, most, freed)
			}
			e.checkIdle(t)
		}
		mustSucceed(t, e.Close())
	})
}

func TestDecodedImagesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &spotRuntime{takes: 10 * ms}
		e, job := tiledEngine(t, s, 2)
		most := 0
		s.onRun = func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			most = max(most, e.tileSlots.Held(inspection.PriorityLine))
		}
		var all sync.WaitGroup
		errs := make([]error, 25)
		for i := range errs {
			j := job(grey(100, 80, image.Rectangle{}, 0, nil))
			if i == 24 {
				j.Priority = inspection.PriorityBulk
			}
			all.Go(func() { _, errs[i] = e.Inspect(context.Background(), j) })
			synctest.Wait()
		}
		all.Wait()
		refused := 0
		for i, err := range errs {
			if errors.Is(err, inspection.ErrOverloaded) && i < 24 {
				refused++
			} else if err != nil {
				t.Errorf("frame %d: got %v", i, err)
			}
		}
		// Of the 24 frames, 2 should be processed at once, 20 should wait, and 2 should be refused.
		if most != 2 || refused != 2 {
			t.Errorf("%d decoded images at the same time, %d frames refused; want 2 and 2 of 24", most, refused)
		}
		mustSucceed(t, e.Close())
		e.checkIdle(t)
	})
}

func TestTileProblem(t *testing.T) {
	in := func(w, h int, r models.Resize) models.Input { return models.Input{Width: w, Height: h, Resize: r} }
	for _, c := range []struct {
		w, h int
		in   models.Input
		want string
	}{
		{640, 640, in(320, 320, models.Stretch), ""},
		{640, 480, in(320, 240, models.Letterbox), ""},
		{320, 240, in(320, 240, models.ResizeNone), ""},
		{640, 480, in(320, 320, models.Stretch), "another shape"},
		{640, 480, in(320, 320, models.Letterbox), "another shape"},
		{640, 480, in(320, 240, models.ResizeNone), "without resizing: write [320, 240]"},
	} {
		got := tileProblem(inspection.Tiling{Width: c.w, Height: c.h, Overlap: 8}, c.in)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("tiles of %d x %d for %+v: got %q, want %q", c.w, c.h, c.in, got, c.want)
		}
	}
}

// A replay must not block a low-priority task that has a deadline, such as reading the serial number of a late frame.
// The two meet under overload, when frames are late and a replay holds the semaphore longest.
func TestReplayHoldsUpNoFrameWithADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := batch.NewSemaphore(1, 1, "to be cut into tiles")
		noDeadline := func() (time.Time, bool) { return time.Time{}, false }
		replayed := batch.Options{Priority: inspection.PriorityBulk}
		mustSucceed(t, g.Acquire(t.Context(), replayed, noDeadline))
		go func() { _ = g.Acquire(t.Context(), replayed, noDeadline) }()
		synctest.Wait()

		late := batch.Options{Priority: inspection.PriorityBulk, Deadline: time.Now().Add(time.Second)}
		latest := func() (time.Time, bool) { return late.Deadline, true }
		mustSucceed(t, g.Acquire(t.Context(), late, latest))
		time.AfterFunc(time.Millisecond, func() { g.Release(late) })
		// The slot is now taken, so this second task with a deadline waits for the release above.
		mustSucceed(t, g.Acquire(t.Context(), late, latest))
	})
}
