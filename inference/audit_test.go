//go:build gocv_specific_modules

package inference

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inspection"
)

const (
	goodPart = 20
	badPart  = 250
)

func blindGPU() *simulatedDevice { return &simulatedDevice{id: "cuda:0", each: ms, blind: true} }

// verdict inspects a frame, lets any check of it finish, and returns the verdict with the device.
func (r *deviceRig) verdict(value byte) string {
	r.t.Helper()
	j, err := r.Inspect(r.t.Context(), r.job(value, 8, 0))
	mustSucceed(r.t, err)
	r.auditor.running.Wait()
	return j.Verdict.String() + " on " + j.Device
}

// passedChecks returns how many checks of passed frames have ended.
func (r *deviceRig) passedChecks() int {
	r.auditor.mu.Lock()
	defer r.auditor.mu.Unlock()
	return r.auditor.passed.count
}

func (r *deviceRig) wantVerdict(value byte, want string) {
	r.t.Helper()
	if got := r.verdict(value); got != want {
		r.t.Errorf("frame %d: got %s, want %s", value, got, want)
	}
}

func (r *deviceRig) wantDisagreement(reported bool) {
	r.t.Helper()
	if got := strings.Join(r.Models()[0].Fallbacks, "\n"); !strings.Contains(got, "cuda:0: it disagrees with the CPU") {
		r.t.Errorf("got the warnings %q, want the disagreement", got)
	}
	if got := r.reported.Load(); (got != nil) != reported ||
		reported && (got.Device != "cuda:0" || got.Model != r.model) {
		r.t.Errorf("got the report %+v, want one: %v", got, reported)
	}
}

func TestBlindDeviceGetsNoFrameIfADefectIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := rigConfig{listed: []*simulatedDevice{blindGPU()}, manifest: echoManifest, knownDefects: []byte{9, badPart}}
		r := loadedDeviceRig(t, c)
		r.wantVerdict(goodPart, "PASS on cpu")
		r.wantVerdict(badPart, "FAIL on cpu")
		r.wantDisagreement(false)
	})
}

func TestWrongDeviceGetsNoFrameWithoutAnyImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := &simulatedDevice{id: "cuda:0", each: ms, wrong: true}
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: echoManifest})
		r.wantVerdict(badPart, "FAIL on cpu")
		r.wantDisagreement(false)
	})
}

func TestCPUCatchesABlindDeviceAmongItsPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := rigConfig{listed: []*simulatedDevice{blindGPU()}, manifest: echoManifest, plans: t.TempDir()}
		r := loadedDeviceRig(t, c)
		for range 3 * firstAudits {
			r.wantVerdict(goodPart, "PASS on cuda:0")
		}
		time.Sleep(10 * time.Second)
		r.wantVerdict(badPart, "PASS on cuda:0")
		r.wantDisagreement(true)
		r.wantVerdict(badPart, "FAIL on cpu")

		c.listed = []*simulatedDevice{blindGPU()}
		restarted := loadedDeviceRig(t, c)
		restarted.wantVerdict(badPart, "FAIL on cpu")
		restarted.wantDisagreement(true)
		if first, again := r.reported.Load(), restarted.reported.Load(); !first.At.Equal(again.At) {
			t.Errorf("got %+v after the restart, want %+v again", again, first)
		}
	})
}

// The device passes parts, a person finds an escape among them, and the node restarts with that known defect.
func TestPartsFromBeforeARestartBecomeSuspect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := rigConfig{listed: []*simulatedDevice{blindGPU()}, manifest: echoManifest, plans: t.TempDir()}
		loadedDeviceRig(t, c).wantVerdict(goodPart, "PASS on cuda:0")
		c.listed = []*simulatedDevice{blindGPU()}
		c.knownDefects = []byte{badPart}
		loadedDeviceRig(t, c).wantDisagreement(true)
	})
}

func TestDefectThatIsLabelledLaterTestsTheDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cpu := newSimulatedCPU(20 * ms)
		c := rigConfig{
			cpu:          cpu,
			listed:       []*simulatedDevice{blindGPU()},
			manifest:     echoManifest,
			knownDefects: []byte{9},
		}
		r := loadedDeviceRig(t, c)
		before := cpu.runs
		time.Sleep(3*knownDefectsPeriod + time.Second)
		cpu.set(func() {
			if cpu.runs != before {
				t.Errorf("the CPU has inspected a known image again, in %d runs", cpu.runs-before)
			}
		})
		r.knownDefects.Store(&[]byte{9, badPart})
		time.Sleep(knownDefectsPeriod)
		r.wantVerdict(badPart, "FAIL on cpu")
		r.wantDisagreement(true)
	})
}

func TestSecondProductTestsTheDeviceOnItsOwnDefects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{blindGPU()}, manifest: echoManifest})
		r.wantVerdict(goodPart, "PASS on cuda:0")
		r.knownDefects.Store(&[]byte{badPart})
		r.recipe = goldenRecipe()
		r.recipe.Name = "second"
		r.recipe.Digest = "second"
		r.load()
		r.wantVerdict(badPart, "FAIL on cpu")
		r.wantDisagreement(true)
	})
}

func TestChecksEndWhenADefectHasBeenReproduced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cpu := newSimulatedCPU(20 * ms)
		gpu := &simulatedDevice{id: "cuda:0", each: ms}
		r := loadedDeviceRig(t, rigConfig{cpu: cpu, listed: []*simulatedDevice{gpu}, manifest: echoManifest})
		cpuRunsFor := func(frames int) int {
			before := cpu.runs
			for range frames {
				r.wantVerdict(goodPart, "PASS on cuda:0")
				time.Sleep(10 * ms)
			}
			return cpu.runs - before
		}
		cpuRunsFor(firstAudits)
		if got := cpuRunsFor(1000); got == 0 || got > 50 {
			t.Errorf("the CPU made %d runs beside 1000 passes, want a small sample", got)
		}
		if got := r.metric("assay_device_samples_total", backend.CPU); got != 0 {
			t.Errorf("the metric says that the CPU has run %v frames, although it has only checked them", got)
		}
		if r.metric("assay_batch_size", "", "cuda:0") != -1 {
			t.Error("the metrics have the device's checks under a model without a name")
		}
		r.wantVerdict(badPart, "FAIL on cuda:0")
		if got := cpuRunsFor(1000); got != 0 || r.reported.Load() != nil {
			t.Errorf("the CPU made %d runs after the proof, and %+v was reported", got, r.reported.Load())
		}

		// A device that returns from a fault must reproduce that defect again.
		gpu.set(func() { gpu.lost = true })
		r.wantVerdict(goodPart, "PASS on cpu")
		gpu.set(func() { gpu.lost, gpu.blind = false, true })
		time.Sleep(5 * maxReturnDelay)
		r.wantVerdict(badPart, "FAIL on cpu")
		if got := r.reported.Load(); got != nil {
			t.Errorf("got %+v, although the device was right when it passed parts", got)
		}
	})
}

func TestDefectInOneTileProvesOrExposesTheDevice(t *testing.T) {
	for blind, want := range map[bool]string{false: "cuda:0", true: backend.CPU} {
		synctest.Test(t, func(t *testing.T) {
			gpu := &simulatedDevice{id: "cuda:0", each: ms, blind: blind}
			r := newDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: echoManifest})
			r.recipe.Tiling = inspection.Tiling{Width: 8, Height: 8}
			r.load()
			job := r.job(goodPart, 8*100, 0)
			job.Frame.Image.Data.Bytes()[8*77] = badPart
			_, err := r.Inspect(t.Context(), job)
			mustSucceed(t, err)
			r.auditor.running.Wait()
			if got := r.Models()[0].Device; got != want || r.loaded[r.model.Digest].IsUnproven() {
				t.Errorf("blind: %v: the model runs on %s, want %s and no further checks", blind, got, want)
			}
		})
	}
}

// Both cameras have one trigger, so the second one's frame always ends just after the first one's.
func TestCPUChecksTheFramesOfEveryCamera(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{blindGPU()}, manifest: echoManifest})
		for range 20 {
			for i, value := range []byte{goodPart, badPart} {
				job := r.job(value, 8, 0)
				job.Frame.Key.Camera = fmt.Sprint("camera-", i)
				_, err := r.Inspect(t.Context(), job)
				mustSucceed(t, err)
			}
			time.Sleep(time.Second)
		}
		r.wantDisagreement(true)
	})
}

func TestCPUCatchesADeviceThatGoesWrongOnGoodParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := &simulatedDevice{id: "cuda:0", each: ms}
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: echoManifest})
		gpu.set(func() { gpu.wrong = true })
		r.verdict(goodPart)
		r.wantDisagreement(true)
	})
}

func TestDisagreementCountsBesideACaseThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := &simulatedDevice{id: "cuda:0", each: ms}
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: echoManifest})
		gpu.set(func() {
			gpu.wrong = true
			gpu.failsOn = golden.Noise(r.loaded[r.model.Digest].Specs).Inputs[0][0]
		})
		r.verdict(2 * goodPart)
		r.wantDisagreement(true)
	})
}

// Each camera's first frame is checked without a pause, and a run on this card takes at least 55 ms.
func TestChecksMakeNoFrameLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("cuda:0")
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: echoManifest})
		var cameras sync.WaitGroup
		var late atomic.Int32
		for i := range 500 {
			job := r.job(goodPart, 8, 400*ms)
			job.Frame.Key.Camera = fmt.Sprint("camera-", i%16)
			cameras.Go(func() {
				if _, err := r.Inspect(t.Context(), job); err != nil || time.Now().After(job.Deadline) {
					late.Add(1)
				}
			})
			time.Sleep(20 * ms)
		}
		checks := r.passedChecks() // A check that waits for the line to stop does not count.
		cameras.Wait()
		if late.Load() > 0 || checks < 16 {
			t.Errorf("%d frames were late beside %d checks, want none, and a check per camera", late.Load(), checks)
		}
	})
}

// Bulk work with earlier deadlines keeps a check in the queue. If the check holds Pool.loading meanwhile, this test
// hangs, because virtual time stands still while a goroutine waits for a mutex.
func TestModelOpensWhileACheckWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := &simulatedDevice{id: "cuda:0", each: 20 * ms}
		r := loadedDeviceRig(t, rigConfig{listed: []*simulatedDevice{gpu}, manifest: echoManifest})
		var flood sync.WaitGroup
		flood.Go(func() {
			for range 1000 {
				job := r.job(goodPart, 8, time.Second)
				job.Priority = inspection.PriorityBulk
				flood.Go(func() { _, _ = r.Inspect(t.Context(), job) })
				time.Sleep(10 * ms)
			}
		})
		time.Sleep(2 * time.Second)
		before := r.passedChecks()
		next, err := r.devices.NewModel(r.loaded[r.model.Digest].Source, nil)
		mustSucceed(t, err)
		mustSucceed(t, next.Open(t.Context()))
		next.Close()
		during := r.passedChecks()
		flood.Wait()
		r.auditor.running.Wait()
		if after := r.passedChecks(); during != before || after == before {
			t.Errorf("got %d, %d and %d checks, want one that ends after the opening", before, during, after)
		}
	})
}

func TestKnownDefectTestsTheDeviceAfterAFailedRun(t *testing.T) {
	for _, failing := range []string{backend.CPU, "cuda:0"} {
		t.Run(failing, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cpu, gpu := newSimulatedCPU(20*ms), blindGPU()
				r := loadedDeviceRig(t, rigConfig{cpu: cpu, listed: []*simulatedDevice{gpu}, manifest: echoManifest})
				d := map[string]*simulatedDevice{cpu.id: cpu, gpu.id: gpu}[failing]
				d.set(func() { d.broken = errors.New("out of memory") })
				r.knownDefects.Store(&[]byte{badPart})
				time.Sleep(knownDefectsPeriod + time.Second)
				d.set(func() { d.broken = nil })
				time.Sleep(knownDefectsPeriod)
				r.verdict(goodPart)
				r.wantDisagreement(true)
			})
		})
	}
}

func TestAuditorLimitsTheChecksThatWait(t *testing.T) {
	a := auditor{turn: make(chan struct{}, 1)}
	var runs []func(func())
	for view := range 2 * maxPendingAudits {
		if run, ok := a.admit(auditSource{view: fmt.Sprint(view)}, true); ok {
			runs = append(runs, run)
		}
	}
	if len(runs) != maxPendingAudits {
		t.Fatalf("%d checks wait, want %d", len(runs), maxPendingAudits)
	}
	runs[0](func() {})
	if _, ok := a.admit(auditSource{view: "new"}, true); !ok {
		t.Error("a finished check has made no room for another")
	}
}
