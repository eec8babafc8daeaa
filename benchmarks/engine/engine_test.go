//go:build gocv_specific_modules

// Package engine contains benchmarks for package inference. They fail if they exceed a limit on time or memory.
package engine

import (
	"bytes"
	"image"
	"image/jpeg"
	"image/png"
	"log/slog"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/models"
)

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func newRuntime(b *testing.B) (*runtimes.Runtime, *models.Repository) {
	b.Helper()
	rt, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	must(b, err)
	repo, err := models.Open(models.Shipped())
	must(b, err)
	return rt, repo
}

func renderBoard(b *testing.B, width, height, defects int) synthetic.Pair {
	b.Helper()
	spec := synthetic.Default()
	spec.Product = 31
	spec.Seed = 7
	spec.Width = width
	spec.Height = height
	spec.Defects = defects
	pair, err := synthetic.Render(spec)
	must(b, err)
	return pair
}

func encodePNG(b *testing.B, im image.Image) []byte {
	b.Helper()
	var out bytes.Buffer
	must(b, (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&out, im))
	return out.Bytes()
}

// prepareJob prepares a recipe that compares im with a PNG template. A tile size of 0 means no tiling or alignment.
func prepareJob(b *testing.B, e *inference.Engine, im inspection.Image, template []byte, tile int) inspection.Job {
	b.Helper()
	r := &inspection.Recipe{
		Name:          "board",
		Digest:        b.Name() + string(im.Format),
		Model:         inspection.ModelSelector{Name: "pcb-pair"},
		Classes:       map[string]inspection.ClassRule{"*": {ReviewAt: 0.5, RejectAt: 0.5}},
		ReportAt:      0.05,
		MaxCandidates: 10_000,
		Fallback:      inspection.Fail,
	}
	r.Reference.Templates = map[string]inspection.Template{
		"top": {Key: "top", Format: inspection.FormatPNG, Data: template},
	}
	if tile > 0 {
		r.Tiling = inspection.Tiling{Width: tile, Height: tile, Overlap: 128}
		r.Reference.Align = inspection.AlignTranslation
		r.Reference.MaxShiftPx = 6
		r.Reference.UnseenMarginPx = new(6.0)
	}
	ref, err := e.Prepare(b.Context(), r)
	must(b, err)
	return inspection.Job{Frame: inspection.Frame{View: "top", Attempt: 1, Image: im}, Recipe: r, Model: ref}
}

// timeInspect returns how long the engine takes to answer a job, or to refuse it.
func timeInspect(b *testing.B, e *inference.Engine, job inspection.Job, budget time.Duration) (time.Duration, error) {
	job.Received = time.Now()
	job.Deadline = job.Received.Add(budget)
	_, err := e.Inspect(b.Context(), job)
	return time.Since(job.Received), err
}

// latenciesBeside submits small jobs one after another while the engine processes one large job. It returns the
// latencies of the small jobs.
func latenciesBeside(b *testing.B, e *inference.Engine, small, large inspection.Job) (latencies []time.Duration) {
	done := make(chan error, 1)
	go func() {
		_, err := timeInspect(b, e, large, time.Hour)
		done <- err
	}()
	for {
		// Ignore the error, so that a frame that misses its deadline is measured too.
		took, _ := timeInspect(b, e, small, time.Second)
		latencies = append(latencies, took)
		select {
		case err := <-done:
			must(b, err)
			return latencies
		// Give the large job time to occupy the thread that has just become free, so that the next small job has to
		// compete for one.
		case <-time.After(3 * took):
		}
	}
}

func p99(latencies []time.Duration) time.Duration {
	slices.Sort(latencies)
	return stats.Quantile(latencies, 0.99)
}

// Inspecting a 128-megapixel image must not starve small frames. While the large image is processed, the p99 latency of
// small frames normally grows 2 to 7 times. It would grow hundreds of times if the large image kept all threads.
func BenchmarkSmallFramesBesideLargeBoard(b *testing.B) {
	const maxSlowdown = 30
	rt, repo := newRuntime(b)
	config := inference.Config{Threads: 2, Queue: 64}
	e, err := inference.New(config, rt, repo, "node-a", slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	must(b, err)
	b.Cleanup(func() { must(b, e.Close()) })

	pair := renderBoard(b, 640, 640, 1)
	var encoded bytes.Buffer
	must(b, jpeg.Encode(&encoded, pair.Test, &jpeg.Options{Quality: 95}))
	smallImage := inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, encoded.Bytes())}
	small := prepareJob(b, e, smallImage, encodePNG(b, pair.Template), 0)

	board := renderBoard(b, 16000, 8000, 1000)
	template := encodePNG(b, board.Template)
	rawImage := inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       board.Test.Rect.Dx(),
		Height:      board.Test.Rect.Dy(),
		Stride:      board.Test.Stride,
		Data:        inspection.NewBuffer(nil, board.Test.Pix),
	}
	pngImage := inspection.Image{
		Format: inspection.FormatPNG,
		Data:   inspection.NewBuffer(nil, encodePNG(b, board.Test)),
	}
	for _, c := range []struct {
		name  string
		image inspection.Image
		tile  int
	}{
		{"raw", rawImage, 640},
		{"png", pngImage, 2560}, // This case tests one slow PNG decode, so a few large tiles are enough.
	} {
		b.Run(c.name, func(b *testing.B) {
			large := prepareJob(b, e, c.image, template, c.tile)
			var alone, beside []time.Duration
			for range 30 {
				took, _ := timeInspect(b, e, small, time.Second)
				alone = append(alone, took)
			}
			for b.Loop() {
				beside = append(beside, latenciesBeside(b, e, small, large)...)
			}
			slowdown := float64(p99(beside)) / float64(p99(alone))
			b.ReportMetric(slowdown, "p99-slowdown")
			if slowdown > maxSlowdown {
				b.Errorf("p99 is %v alone and %v beside the board, want %d times at most",
					p99(alone), p99(beside), maxSlowdown)
			}
		})
	}
}

func processCPUTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// The process must be idle after a multi-threaded inference run. If ONNX Runtime's threads kept busy-waiting, they
// would take a core from the following runs.
func BenchmarkIdleCPUAfterParallelRun(b *testing.B) {
	const pause = 10 * time.Millisecond
	rt, repo := newRuntime(b)
	m, err := repo.Get("pcb-pair", "")
	must(b, err)
	s, err := rt.Open(b.Context(), m, backend.OpenOptions{MaxLeases: 1, IntraOpThreads: 2})
	must(b, err)
	defer func() { must(b, s.Close()) }()
	batch, err := s.Lease(1)
	must(b, err)
	defer batch.Release()
	least := time.Hour
	for b.Loop() {
		for range 10 { // Take the minimum of ten measurements, to exclude unrelated work in the process.
			_, err := batch.(backend.ParallelBatch).RunParallel()
			must(b, err)
			before := processCPUTime(b)
			time.Sleep(pause) // Measure the CPU time used during this pause.
			least = min(least, processCPUTime(b)-before)
		}
	}
	b.ReportMetric(float64(least.Microseconds()), "idle-cpu-µs")
	if least > pause/4 {
		b.Errorf("the process used %v of CPU in the %v after a parallel run, want %v at most", least, pause, pause/4)
	}
}

// Decoding a segmentation map must not allocate per pixel.
func BenchmarkEmptyMapAllocations(b *testing.B) {
	const maxAllocations = 20
	m, err := models.ParseManifest("model.yaml", []byte(`
task: segment
inputs: [{name: x, layout: NCHW, width: 64, height: 32, color: gray, resize: letterbox}]
output: {decoder: segmentation, tensors: {scores: s}, activation: none, background: 0}
labels: [a, b]
`))
	must(b, err)
	d, err := decode.New(m)
	must(b, err)
	outputs := []decode.Output{{Name: "s", Shape: []int64{1, 3, 128, 256}, Data: make([]float32, 3*128*256)}}
	decodeMap := func() {
		_, err := d.Decode(outputs, 0, inspection.Placement{ScaleX: 1, ScaleY: 1, Width: 64, Height: 32})
		must(b, err)
	}
	for b.Loop() {
		decodeMap()
	}
	if n := testing.AllocsPerRun(20, decodeMap); n > maxAllocations {
		b.Errorf("got %v allocations for an empty map, want %d at most", n, maxAllocations)
	}
}
