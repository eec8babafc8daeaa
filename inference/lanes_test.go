//go:build gocv_specific_modules

package inference

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// pipelinedGPU returns a card on which a run needs 8 ms that can overlap, and 4 ms for each sample that cannot.
func pipelinedGPU() *simulatedDevice {
	return &simulatedDevice{id: "cuda:0", overlap: 8 * ms, each: 4 * ms}
}

// withSizes returns the echo model's manifest with other batch sizes, and without a golden set.
func withSizes(sizes string) string {
	return strings.Replace(echoManifest, "[1, 2, 4, 8, 16, 32]", sizes, 1)
}

func TestLanesKeepACardBusyWithBatchesOfOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := pipelinedGPU()
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: withSizes("[1]") + echoGolden})
		want := []plan.Setting{{Variant: models.DefaultVariant, Threads: 1, Callers: 3, Batch: 1}}
		if got := profileOf(t, r.Engine, false).Plan.Choice.Lanes; !slices.Equal(got, want) || gpu.sessions != 3 {
			t.Errorf(
				"got %+v in %d sessions, want three lanes of one sample, because nothing else pays",
				got,
				gpu.sessions,
			)
		}
		start := time.Now()
		r.stream(500, every(0), 0)
		if rate := 500 / time.Since(start).Seconds(); rate < 245 {
			t.Errorf("got %.0f frames/s, want nearly the card's 250", rate)
		}
		// The lanes share the card, so peers must not be told of 750 frames/s, nor of a latency of 4 ms.
		r.stream(100, every(50*ms), 0)
		if f := r.Forecast(r.job(150, 8, 0)); (f.Each-4*ms).Abs() > ms/10 || (f.Takes-12*ms).Abs() > ms/2 {
			t.Errorf("got the forecast %+v, want 4 ms for each frame, and 12 ms for a lone one", f)
		}
		if got := r.Models()[0].CPUOperators; !slices.Equal(got, []string{"NonZero"}) {
			t.Errorf("got %q as the operators on the CPU", got)
		}
	})
}

func TestLanesMeetDeadlines(t *testing.T) {
	const frames = 2000
	for load, want := range map[float64]float64{0.7: 0.99, 1.5: 0.63} {
		synctest.Test(t, func(t *testing.T) {
			gpu := pipelinedGPU()
			r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
			got := r.stream(frames, poisson(load*250), 50*ms)
			if share := float64(got[gpu.id]) / frames; share < want {
				t.Errorf("at a load of %g, %.3f of the frames were in time, want %g", load, share, want)
			}
		})
	}
}

func TestLineStaysInTimeWhileASecondModelIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frames = 3000
		gpu := pipelinedGPU()
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: withSizes("[1, 2]") + echoGolden})
		var loading sync.WaitGroup
		loading.Go(func() {
			time.Sleep(time.Second)
			m, err := r.models.Get(goldenModel, "")
			mustSucceed(t, err)
			second, err := r.Serve(t.Context(), m)
			mustSucceed(t, err)
			defer second.Close()
			if got := second.model.Describe(); got.Devices[0] != gpu.id || !slices.Equal(got.BatchSizes, []int{1, 2}) {
				t.Errorf("got %+v, want the manifest's sizes on the card", got)
			}
		})
		if got := r.stream(frames, poisson(175), 50*ms); float64(got[gpu.id]) < 0.99*frames {
			t.Errorf("frames by device: %v, want 99 %% in time", got)
		}
		loading.Wait()
	})
}

func TestBatchSizesOfAnAccelerator(t *testing.T) {
	suppression := onnx.Extension{Nodes: []onnx.Node{{Op: "NonMaxSuppression", Outputs: []string{"kept"}}}}
	suppressing, err := onnx.Extend(onnx.Empty("g"), suppression)
	mustSucceed(t, err)
	few := withSizes("[1, 2]")
	for _, c := range []struct {
		name    string
		rig     rigConfig
		mixesAt int
		memory  int64
		want    []int
		warning string
	}{
		{name: "a golden defect", rig: rigConfig{manifest: few + echoGolden}, want: []int{1, 2, 4, 8, 16, 32}},
		{name: "a known defect", rig: rigConfig{manifest: few, knownDefects: []byte{250}}, want: []int{1, 2, 4, 8, 16, 32}},
		{name: "no defect", rig: rigConfig{manifest: few}, want: []int{1, 2}},
		{name: "a defect that the model misses", rig: rigConfig{manifest: few, knownDefects: []byte{9}}, want: []int{1, 2}},
		{name: "suppression inside", rig: rigConfig{manifest: few + echoGolden, graph: suppressing}, want: []int{1, 2}},
		{name: "a wrong slot", rig: rigConfig{manifest: few + echoGolden}, mixesAt: 8, want: []int{1, 2, 4}},
		{
			name: "a wrong slot in a listed size", rig: rigConfig{manifest: few, knownDefects: []byte{250}}, mixesAt: 2,
			want: []int{1}, warning: "no batches of 2",
		},
		{name: "memory for three lanes", rig: rigConfig{manifest: few + echoGolden}, memory: 12 << 20, want: []int{1, 2, 4}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				gpu := newSimulatedGPU("cuda:0")
				gpu.mixesAt = c.mixesAt
				gpu.memory = c.memory
				c.rig.listed = []*simulatedDevice{gpu}
				r := loadedDeviceRig(t, c.rig)
				got := r.Models()[0]
				warnings := strings.Join(got.Fallbacks, "\n")
				if got.Device != gpu.id || !slices.Equal(got.BatchSizes, c.want) {
					t.Errorf("got the sizes %v on %s, want %v on the card", got.BatchSizes, got.Device, c.want)
				}
				if !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
					t.Errorf("got the warnings %q, want %q", warnings, c.warning)
				}
				if got := r.metric("assay_device_memory_bytes", gpu.id); got != float64(len(c.want)<<20) {
					t.Errorf("the metric counts %v bytes, want 1 MiB for each size", got)
				}
				if got := r.stream(100, every(0), 0); got[gpu.id] != 100 {
					t.Errorf("frames by device: %v, want all on the card", got)
				}
			})
		})
	}
}

func TestSecondStartOpensOnlyTheLanesThatPaid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plans := t.TempDir()
		loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{pipelinedGPU()}, plans: plans})
		gpu := pipelinedGPU()
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, plans: plans, auto: true})
		if p := profileOf(t, r.Engine, false).Plan; !p.Cached || len(gpu.opened) != 3 {
			t.Errorf("opened %d lanes, cached: %v; want the three of the stored plan", len(gpu.opened), p.Cached)
		}
	})
}

func TestCardGetsBytesAndTheCPUTakesThemOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("cuda:0")
		manifest := strings.Replace(echoManifest, "type: uint8", "scale: 0.003921569", 1)
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: manifest})
		if got := r.judge(150, 0); got != gpu.id || !gpu.tookBytes {
			t.Errorf("a frame ran on %q, as bytes: %v; want bytes on the card", got, gpu.tookBytes)
		}
		time.Sleep(time.Minute)
		gpu.set(func() { gpu.lost = true })
		if got := r.judge(160, 0); got != backend.CPU {
			t.Errorf("during the loss a frame ran on %q", got)
		}
	})
}
