//go:build gocv_specific_modules

package inference

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// These are the documented time limits of a device.
const (
	defaultRunTimeout    = 5 * time.Second
	minReturnDelay       = time.Second
	maxReturnDelay       = time.Minute
	failureWarningPeriod = 15 * time.Minute
	maxFailedRuns        = 8
)

func poisson(perSecond float64) func() time.Duration {
	random := rand.New(rand.NewPCG(1, 2))
	return func() time.Duration { return time.Duration(random.ExpFloat64() / perSecond * float64(time.Second)) }
}

// This GPU gains nothing from a second lane. Deadlines must be met regardless of how many CPU threads decode images for
// it.
func TestGPUMeetsDeadlinesWithAnyNumberOfThreads(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	const capacity = 32 / 0.210 // frames/s
	const frames = 1000
	for _, threads := range []int{1, 2, 8, 16} {
		for load, want := range map[float64]float64{0.4: 0.99, 0.8: 0.95} {
			t.Run(fmt.Sprintf("%d threads at %.1f", threads, load), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					gpu := newSimulatedGPU("cuda:0")
					r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, threads: threads})
					got := r.stream(frames, poisson(load*capacity), 600*ms)
					if share := float64(got[gpu.id]) / frames; share < want || got[backend.CPU] > 0 {
						t.Errorf("frames by device: %v, want %.2f in time on the GPU", got, want)
					}
				})
			})
		}
	}
}

func TestProfileShowsWhatGPUGives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{newSimulatedGPU("cuda:0")}, threads: 8})
		p := profileOf(t, r.Engine, false).Plan
		best := p.Choice.Throughput
		if p.Key.Device != "cuda:0" || best.Batch != 32 || int(best.Rate()) != 152 || int(p.Surface[0].Rate()) != 18 {
			t.Errorf("got %+v on %s, want 18 frames/s one by one and 152 in batches of 32", p.Surface, p.Key.Device)
		}
	})
}

func TestDeviceChoice(t *testing.T) {
	slow := func(id string) *simulatedDevice { return &simulatedDevice{id: id, each: 40 * ms} }
	fast := func(id string) *simulatedDevice { return &simulatedDevice{id: id, each: ms} }
	wrong := func(id string) *simulatedDevice { return &simulatedDevice{id: id, each: ms, wrong: true} }
	cpu := func() *simulatedDevice { return newSimulatedCPU(20 * ms) }
	type devices = []*simulatedDevice
	for _, c := range []struct {
		name    string
		auto    bool
		listed  devices
		want    string // want lists the devices expected in Status.Devices.
		warning string // warning is text that is expected in Status.Fallbacks.
	}{
		{"auto takes the fastest", true, devices{newSimulatedGPU("cuda:0"), fast("webgpu:0"), cpu()}, "webgpu:0 cpu", ""},
		{"auto keeps a faster CPU", true, devices{slow("webgpu:0"), cpu()}, "cpu", ""},
		{
			"auto passes over a wrong device", true,
			devices{wrong("cuda:0"), newSimulatedGPU("webgpu:0"), cpu()},
			"webgpu:0 cpu", "cuda:0: ",
		},
		{"a list is followed", false, devices{slow("cuda:0"), fast("webgpu:0")}, "cuda:0", ""},
		{"a list passes over a wrong device", false, devices{wrong("cuda:0"), fast("webgpu:0")}, "webgpu:0", "golden"},
		{"the CPU is the last resort", false, devices{wrong("cuda:0")}, "cpu", "golden"},
		{"nothing after the CPU is used", false, devices{cpu(), fast("cuda:0")}, "cpu", ""},
		{"cards of one provider share", false, devices{fast("cuda:0"), fast("cuda:1"), cpu()}, "cuda:0 cuda:1 cpu", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := loadedDeviceRig(t, rigConfig{auto: c.auto, listed: c.listed})
				status := r.Models()[0]
				warnings := strings.Join(status.Fallbacks, "\n")
				if got := strings.Join(status.Devices, " "); got != c.want {
					t.Errorf("the model runs on %q, want %q", got, c.want)
				}
				if !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
					t.Errorf("got the warnings %q, want %q", warnings, c.warning)
				}
				if got := r.judge(150, 0); got != status.Device || got != status.Devices[0] {
					t.Errorf("a frame ran on %q, and the status names %q", got, status.Device)
				}
			})
		})
	}
}

func TestUnusableDeviceIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		card := inspection.Device{ID: "cuda:0", Provider: "cuda", Problem: "no driver: install one"}
		r := loadedDeviceRig(t, rigConfig{unusable: []inspection.Device{card}})
		r.expectState(card.ID, inspection.DeviceUnusable)
		if got := r.judge(150, 0); got != backend.CPU {
			t.Errorf("a frame ran on %q, want the CPU", got)
		}
	})
}

// The two GPUs together can process 304 frames/s, and the CPU another 100.
func TestDevicesShareFrames(t *testing.T) {
	const frames = 1500
	for name, budget := range map[string]time.Duration{"with deadlines": time.Second, "without": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cpu := newSimulatedCPU(20 * ms)
				listed := []*simulatedDevice{newSimulatedGPU("cuda:0"), newSimulatedGPU("cuda:1"), cpu}
				r := loadedDeviceRig(t, rigConfig{cpu: cpu, listed: listed})
				got := r.stream(frames, poisson(320), budget)
				if got[""] > frames/50 || got["cuda:0"] < frames/4 || got["cuda:1"] < frames/4 ||
					got[backend.CPU] < frames/10 {
					t.Errorf("frames by device: %v, want them shared and in time", got)
				}
				if counted := r.metric("assay_device_samples_total", "cuda:1"); counted < float64(got["cuda:1"]) {
					t.Errorf("the metric counts %v samples on cuda:1, want %d", counted, got["cuda:1"])
				}
			})
		})
	}
}

// When the CPU and a GPU share the frames, both must run the same model variant, even if the int8 variant is faster on
// the CPU. Otherwise a verdict could depend on which device was free.
func TestQuantizedGraphStaysOnCPU(t *testing.T) {
	repo, err := models.Open(models.Shipped())
	mustSucceed(t, err)
	bundled, err := repo.Get("pcb-pair", "")
	mustSucceed(t, err)
	quantized, err := bundled.VariantGraph("int8")
	mustSucceed(t, err)
	synctest.Test(t, func(t *testing.T) {
		cpu := newSimulatedCPU(10 * ms)
		cpu.slowness = map[string]int{models.DefaultVariant: 2}
		gpu := newSimulatedGPU("webgpu:0")
		listed := []*simulatedDevice{gpu, cpu}
		r := loadedDeviceRig(t, rigConfig{cpu: cpu, listed: listed, variants: map[string][]byte{"int8": quantized}})
		if slices.Contains(gpu.opened, "int8") {
			t.Errorf("the GPU opened %v, want no int8 graph", gpu.opened)
		}
		variantsByDevice := func() map[string]bool {
			var mu sync.Mutex
			var frames sync.WaitGroup
			seen := map[string]bool{}
			for range 200 {
				frames.Go(func() {
					j, err := r.Inspect(t.Context(), r.job(150, 8, 0))
					mustSucceed(t, err)
					mu.Lock()
					defer mu.Unlock()
					seen[j.Device+" "+j.Variant] = true
				})
				time.Sleep(3 * ms)
			}
			frames.Wait()
			return seen
		}
		if got := variantsByDevice(); !maps.Equal(got, map[string]bool{"webgpu:0 default": true, "cpu default": true}) {
			t.Errorf("got %v, want both devices to run the float graph", got)
		}
		gpu.set(func() { gpu.lost = true })
		if got := variantsByDevice(); !got["cpu int8"] {
			t.Errorf("got %v after the loss, want the CPU's own fastest graph", got)
		}
	})
}

func TestLostDeviceFailsOverAndReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("webgpu:0")
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		r.expectState(gpu.id, inspection.DeviceReady)
		before := r.Forecast(r.job(100, 8, 0))

		time.AfterFunc(time.Second, func() { gpu.set(func() { gpu.lost = true }) })
		got := r.stream(200, every(20*ms), 600*ms)
		if got[""] > 0 || got[gpu.id] < 40 || got[backend.CPU] < 140 {
			t.Errorf("frames by device: %v, want all in time, and those after the loss on the CPU", got)
		}
		r.expectState(gpu.id, inspection.DeviceLost)
		if after := r.Forecast(r.job(100, 8, 0)); after.Each <= before.Each {
			t.Errorf("peers are told %v a frame, and %v before the loss; want more", after.Each, before.Each)
		}

		gpu.set(func() {
			gpu.lost = false
			gpu.wrong = true
		})
		time.Sleep(5 * time.Minute)
		r.expectState(gpu.id, inspection.DeviceLost)
		if got := r.judge(150, 0); got != backend.CPU {
			t.Errorf("the device fails its golden set, and a frame ran on %q", got)
		}

		gpu.set(func() { gpu.wrong = false })
		time.Sleep(2 * maxReturnDelay)
		r.expectState(gpu.id, inspection.DeviceReady)
		if got := r.judge(150, 0); got != gpu.id {
			t.Errorf("after the return a frame ran on %q", got)
		}
		if got := r.metric("assay_device_faults_total", gpu.id, "lost"); got != 1 {
			t.Errorf("%v faults were counted, want 1", got)
		}
	})
}

// The engine must close all sessions on a failed GPU before it first tries to use the GPU again. WebGPU cannot recover
// while an old session is open.
func TestDeviceReturnsAtFirstAttemptAfterReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := &simulatedDevice{id: "webgpu:0", each: ms}
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		gpu.set(func() { gpu.poisoned = true })
		if got := r.judge(150, 0); got != backend.CPU {
			t.Errorf("during the loss a frame ran on %q", got)
		}
		time.Sleep(2 * minReturnDelay)
		r.expectState(gpu.id, inspection.DeviceReady)
	})
}

func TestHungDeviceStaysOutUntilCallReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("webgpu:0")
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		hang := make(chan struct{})
		gpu.set(func() { gpu.hang = hang })
		start := time.Now()
		if got := r.stream(100, every(10*ms), 0); got[backend.CPU] != 100 {
			t.Errorf("frames by device: %v, want all on the CPU", got)
		}
		if took, want := time.Since(start), defaultRunTimeout+1100*ms; took > want {
			t.Errorf("the frames were judged after %v, want the time limit and their runs: %v", took, want)
		}
		opened := len(gpu.opened)
		time.Sleep(time.Hour)
		r.expectState(gpu.id, inspection.DeviceHung)
		if len(gpu.opened) != opened {
			t.Errorf("sessions were opened while the call hung: %v", gpu.opened[opened:])
		}

		gpu.set(func() { gpu.hang = nil })
		close(hang)
		time.Sleep(10 * time.Second)
		r.expectState(gpu.id, inspection.DeviceReady)
		if got := r.judge(150, 0); got != gpu.id {
			t.Errorf("after the return a frame ran on %q", got)
		}
	})
}

func TestSlowModelIsNoHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := &simulatedDevice{id: "webgpu:0", overhead: 3 * defaultRunTimeout}
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		if got := r.stream(20, every(time.Second), 0); got[gpu.id] != 20 {
			t.Errorf("frames by device: %v, want all on the GPU", got)
		}
		r.expectState(gpu.id, inspection.DeviceReady)
	})
}

// A hanging GPU driver must not block loading a model, unloading a model or closing the engine.
func TestHangBlocksNothingElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("webgpu:0")
		hang := make(chan struct{})
		defer close(hang)
		gpu.hang = hang
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		r.expectState(gpu.id, inspection.DeviceHung)
		r.Release(r.recipe, r.model)
		r.load()
		if got := r.judge(150, 0); got != backend.CPU {
			t.Errorf("a frame ran on %q, want the CPU", got)
		}
		mustSucceed(t, r.Close())
	})
}

func TestModelLoadedDuringOutageMovesToDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("webgpu:0")
		gpu.lost = true
		cpu := newSimulatedCPU(20 * ms)
		r := loadedDeviceRig(t, rigConfig{auto: true, cpu: cpu, listed: []*simulatedDevice{gpu, cpu}})
		r.expectState(gpu.id, inspection.DeviceLost)
		gpu.set(func() { gpu.lost = false })
		time.Sleep(2 * maxReturnDelay)
		r.expectState(gpu.id, inspection.DeviceReady)
		if got := r.judge(150, 0); got != gpu.id {
			t.Errorf("after the return a frame ran on %q", got)
		}
	})
}

func TestSecondCardGoesOnAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := newSimulatedGPU("cuda:0")
		second := newSimulatedGPU("cuda:1")
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{first, second}})
		first.set(func() { first.lost = true })
		if got := r.stream(100, every(100*ms), 600*ms); got[backend.CPU] != 1 || got[second.id] != 99 {
			t.Errorf("frames by device: %v, want the one in flight on the CPU, and the others on the second card", got)
		}
		r.expectState(second.id, inspection.DeviceReady)
	})
}

func TestImageThatFailsOnDeviceRunsOnCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("webgpu:0")
		gpu.failsOn = 140
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		if got := r.stream(20, every(ms), 0); got[backend.CPU] != 1 || got[gpu.id] != 19 {
			t.Errorf("frames by device: %v, want only the failing one on the CPU", got)
		}
		if got := r.Models()[0].Fallbacks; len(got) != 1 || !strings.Contains(got[0], "an empty tensor") {
			t.Errorf("got the warnings %q, want the device's error", got)
		}
		time.Sleep(failureWarningPeriod + time.Second)
		r.expectState(gpu.id, inspection.DeviceReady)
	})
}

func TestSeriesOfUnknownErrorsCountsAsLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("cuda:0")
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		gpu.set(func() { gpu.broken = errors.New("failure 999") })
		if got := r.stream(maxFailedRuns, every(100*ms), 0); got[backend.CPU] != maxFailedRuns {
			t.Errorf("frames by device: %v, want all on the CPU", got)
		}
		r.expectState(gpu.id, inspection.DeviceLost)
	})
}

func TestTiledFrameSurvivesHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tiles = 100
		gpu := newSimulatedGPU("webgpu:0")
		r := newDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		r.recipe.Tiling = inspection.Tiling{Width: 8, Height: 8}
		r.load()
		inspect := func(wantDevice string) time.Duration {
			t.Helper()
			start := time.Now()
			j, err := r.Inspect(t.Context(), r.job(200, 8*tiles, 0))
			if err != nil || j.Device != wantDevice || len(j.Defects) != tiles {
				t.Errorf("got %d defects on %q, %v; want %d on %s", len(j.Defects), j.Device, err, tiles, wantDevice)
			}
			return time.Since(start)
		}
		if took := inspect(gpu.id); took > time.Second {
			t.Errorf("the tiles took %v, want less than 1 s in large batches", took)
		}
		hang := make(chan struct{})
		defer close(hang)
		time.AfterFunc(200*ms, func() { gpu.set(func() { gpu.hang = hang }) })
		inspect(gpu.id) // The card has judged some of these tiles.
		inspect(backend.CPU)
		r.checkIdle(t)
	})
}

func TestTensorClientsUseDeviceAndFailOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("webgpu:0")
		r := newDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}})
		m, err := r.models.Get(goldenModel, "")
		mustSucceed(t, err)
		served, err := r.Serve(t.Context(), m)
		mustSucceed(t, err)
		defer served.Close()
		infer := func(wantDevice string) {
			t.Helper()
			before := r.metric("assay_device_samples_total", wantDevice)
			in := served.Inputs[0]
			in.Shape = []int64{2, 1, 8, 8}
			in.Data = append(make([]byte, echoSampleBytes), bytes.Repeat([]byte{255}, echoSampleBytes)...)
			out, err := r.Infer(t.Context(), served, []inspection.Tensor{in})
			mustSucceed(t, err)
			if zeroAndOne := []byte{0, 0, 0, 0, 0, 0, 0x80, 0x3f}; !bytes.Equal(out[0].Data, zeroAndOne) {
				t.Errorf("got the scores %x, want %x", out[0].Data, zeroAndOne)
			}
			if ran := r.metric("assay_device_samples_total", wantDevice) - before; ran != 2 {
				t.Errorf("%v samples ran on %s, want 2", ran, wantDevice)
			}
		}
		infer(gpu.id)
		gpu.set(func() { gpu.lost = true })
		infer(backend.CPU)
		gpu.set(func() { gpu.lost = false })
		time.Sleep(2 * maxReturnDelay)
		infer(gpu.id)
	})
}
