package runtimes

import (
	"cmp"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	"github.com/assay-vision/assay/models"
)

// BenchmarkRuntimes times each graph of a model in both runtimes: on one worker, on one worker for each core, and as a
// lone frame on all cores. An operation is one image. BENCH_MODEL names the model, and BENCH_MODELS its repository.
func BenchmarkRuntimes(b *testing.B) {
	testenv.Need(b, testenv.LacksOpenVINO())
	r := newRuntime(b, Config{OpenVINO: testenv.OpenVINO()})
	repo, err := models.Open(models.Dir(cmp.Or(os.Getenv("BENCH_MODELS"), b.TempDir())), models.Shipped())
	if err != nil {
		b.Fatal(err)
	}
	m, err := repo.Get(cmp.Or(os.Getenv("BENCH_MODEL"), "pcb-pair"), "")
	if err != nil {
		b.Fatal(err)
	}
	m = sessiontest.WithManifest(m, func(m *models.Manifest) { m.BatchSizes = m.BatchSizes[:1] })
	for _, name := range m.Manifest.VariantNames() {
		v, _ := m.Manifest.Variant(name)
		if v.Runtime != models.OpenVINO {
			b.Run(name+"/onnxruntime", func(b *testing.B) { benchmarkVariant(b, r, m, name) })
		}
		b.Run(name+"/openvino", func(b *testing.B) { benchmarkVariant(b, r, inOpenVINO(m, v.File, v.Precision), "ov") })
	}
	b.Run("default/openvino-bfloat16", func(b *testing.B) {
		benchmarkVariant(b, r, inOpenVINO(m, models.GraphFile, models.PrecisionBFloat16), "ov")
	})
}

func benchmarkVariant(b *testing.B, r *Runtime, m *models.Model, variant string) {
	cores := max(runtime.NumCPU(), 2)
	s, err := r.Open(b.Context(), m, backend.OpenOptions{Variant: variant, MaxLeases: cores, IntraOpThreads: cores})
	if err != nil {
		b.Skip(err)
	}
	defer s.Close()
	for _, c := range []struct {
		name    string
		workers int
		run     func(backend.ParallelBatch) ([]decode.Output, error)
	}{
		{"one-worker", 1, backend.ParallelBatch.Run},
		{"all-workers", cores, backend.ParallelBatch.Run},
		{"lone-frame", 1, backend.ParallelBatch.RunParallel},
	} {
		b.Run(c.name, func(b *testing.B) {
			before := plan.ProcessCPUTime()
			var workers sync.WaitGroup
			for worker := range c.workers {
				batch := sessiontest.Lease(b, s, s.BatchSizes()[0]).(backend.ParallelBatch)
				fillPixels(batch, m.Manifest)
				workers.Go(func() {
					defer batch.Release()
					for i := worker; i < b.N; i += c.workers {
						if _, err := c.run(batch); err != nil {
							b.Error(err)
						}
					}
				})
			}
			workers.Wait()
			b.ReportMetric((plan.ProcessCPUTime()-before).Seconds()*1e3/float64(b.N), "cpu-ms/op")
			b.ReportMetric(float64(s.(*session.Session).Memory().Own>>20), "MiB")
		})
	}
}

// fillPixels fills a batch with values that an image could have, because some kernels are faster on zeros.
func fillPixels(b backend.Batch, m models.Manifest) {
	for i, in := range m.Inputs {
		if in.Type == models.Uint8 {
			_, _ = rand.NewChaCha8([32]byte{}).Read(b.Inputs()[i])
			continue
		}
		values := session.Floats(b.Inputs()[i])
		for k := range values {
			values[k] = float32((float64(rand.IntN(256))*in.Scale - in.Mean[0]) / in.Std[0])
		}
	}
}
