package ort

import (
	"cmp"
	"os"
	"runtime"
	"sync"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/plan"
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
	m = withManifest(m, func(m *models.Manifest) { m.BatchSizes = m.BatchSizes[:1] })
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
		run     func(parallelTensors) ([]decode.Output, error)
	}{
		{"one-worker", 1, parallelTensors.Run},
		{"all-workers", cores, parallelTensors.Run},
		{"lone-frame", 1, parallelTensors.RunParallel},
	} {
		b.Run(c.name, func(b *testing.B) {
			before := plan.ProcessCPUTime()
			var workers sync.WaitGroup
			for worker := range c.workers {
				batch := lease(b, s, s.BatchSizes()[0]).(parallelTensors)
				batch.fillNoise()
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
			b.ReportMetric(float64(s.(*Session).Memory().Own>>20), "MiB")
		})
	}
}
