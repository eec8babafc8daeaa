package train

import (
	"context"
	"image"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
)

// tensorGraph is an in-memory ONNX graph with one input, of which only the first output is read.
type tensorGraph struct {
	// build returns the graph's file. It is not called if the cache has the outputs for all inputs.
	build func() ([]byte, error)
	// cache, if not nil, keeps the output for each input. The key must then identify the graph.
	cache *diskcache.Cache
	key   diskcache.Key
	// onTime, if not nil, gets the CPU time of the run on input i. For a cached output, that is the original run's time.
	onTime func(i int, took time.Duration)
}

// run runs the graph on `count` inputs, on all cores. Both callbacks are called concurrently. If `input` returns nil,
// that index is skipped. An output is valid only until visit returns.
func (g tensorGraph) run(
	ctx context.Context, rt *runtimes.Runtime, count int, input func(i int) []byte, visit func(i int, out []float32),
) error {
	var loaded *ort.Graph
	load := sync.OnceValue(func() error {
		file, err := g.build()
		if err == nil {
			loaded, err = rt.LoadGraph(file)
		}
		return err
	})
	defer func() {
		if loaded != nil {
			_ = loaded.Close()
		}
	}()
	type buffers struct {
		outputs []decode.Output
		entry   []byte // A cache entry contains the output, and then the run's time in nanoseconds, all as float32.
	}
	return parallel.Try(ctx, count, func(b *buffers, i int) (err error) {
		in := input(i)
		if in == nil {
			return nil
		}
		var key diskcache.Key
		if g.cache != nil {
			key = diskcache.KeyOf(g.key, rt.Version(), in)
		}
		var took time.Duration
		var out []float32
		if entry, found := g.cache.Get(key, b.entry); found {
			b.entry = entry
			values := diskcache.Values[float32](entry)
			out = values[:len(values)-1]
			took = time.Duration(values[len(out)])
		} else {
			if err := load(); err != nil {
				return err
			}
			if took = cpuTime(func() { b.outputs, err = loaded.Run(in, b.outputs) }); err != nil {
				return err
			}
			took = time.Duration(float32(took)) // The time must be the same as when it later comes from the cache.
			if out = b.outputs[0].Data; g.cache != nil {
				b.entry = append(b.entry[:0], diskcache.Bytes(out)...)
				b.entry = append(b.entry, diskcache.Bytes([]float32{float32(took)})...)
				g.cache.Put(key, b.entry)
			}
		}
		if g.onTime != nil {
			g.onTime(i, took)
		}
		visit(i, out)
		return nil
	})
}

// cpuTime returns the CPU time that f uses on the calling goroutine.
func cpuTime(f func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	start := threadTime()
	f()
	return threadTime() - start
}

// runModel runs a finished model's graph on images of its input size, and returns all outputs for each image.
func runModel(ctx context.Context, cfg Config, file []byte, images []*image.NRGBA) ([][]decode.Output, error) {
	rt, err := runtimes.New(cfg.Runtime, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	defer func() { _ = rt.Close() }()
	loaded, err := rt.LoadGraph(file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = loaded.Close() }()
	outputs := make([][]decode.Output, len(images))
	return outputs, parallel.Try(ctx, len(images), func(_ *struct{}, i int) (err error) {
		outputs[i], err = loaded.Run(tensorOf(images[i]), nil)
		return err
	})
}

func tensorOf(im *image.NRGBA) []byte {
	tensor := make([]byte, 3*im.Rect.Dx()*im.Rect.Dy())
	graph.Tensor(tensor, im)
	return tensor
}

// countSteps returns a function that reports one more step to `progress`, which may be nil. Several goroutines may
// call the result, but `progress` gets one call at a time, and none after ctx has ended.
func countSteps(ctx context.Context, total int, progress func(done, total int)) func() {
	var mu sync.Mutex
	done := 0
	return func() {
		mu.Lock()
		defer mu.Unlock()
		if done++; progress != nil && ctx.Err() == nil {
			progress(done, total)
		}
	}
}
