package genicam_test

import (
	"math"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/genicam"
	"github.com/assay-vision/assay/internal/capture/genicam/gvtest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// follower is a camera source under test. The test simulates a recipe change by storing new camera settings in
// `wanted`.
type follower struct {
	*genicam.Source
	t      *testing.T
	cam    *gvtest.Camera
	wanted atomic.Pointer[inspection.CameraSettings]
}

func follow(t *testing.T, cam *gvtest.Camera, dir string, features ...genicam.Setting) *follower {
	f := &follower{t: t, cam: cam}
	f.wanted.Store(new(inspection.CameraSettings))
	f.Source = open(t, cam, genicam.Config{
		Trigger:      "Line1",
		Features:     features,
		OriginalsDir: dir,
		Recipe:       func() inspection.CameraSettings { return *f.wanted.Load() },
	})
	return f
}

// changeTo requests new camera settings and waits until they are applied. It then checks that the camera's exposure
// time equals `exposure`, in microseconds.
func (f *follower) changeTo(settings inspection.CameraSettings, exposure float32) {
	f.t.Helper()
	f.wanted.Store(&settings)
	poll.UntilTrue(f.t, "the changeover", func() bool { return f.Settings() == settings })
	if got := math.Float32frombits(f.cam.Get("ExposureTime")); got != exposure {
		f.t.Errorf("with %q the exposure time is %v, want %v", settings, got, exposure)
	}
}

func (f *follower) wantRefusal(settings inspection.CameraSettings, why string) {
	f.t.Helper()
	f.wanted.Store(&settings)
	poll.UntilTrue(f.t, "the refusal "+why, func() bool { return strings.Contains(f.LiveStats().Fault(), why) })
	if got := f.Settings(); got != inspection.SettingsUnknown {
		f.t.Errorf("the camera has refused %q, and the source reports %q", settings, got)
	}
}

func TestARecipeNeverInheritsSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("each changeover waits for the camera's last frame")
	}
	t.Parallel()
	cam := gvtest.Start(t, gvtest.Config{ExposureStep: 20})
	cam.Set("ExposureTime", math.Float32bits(300))
	cam.Set("GainAuto", 1)
	cam.Set("BlackLevel", 4)
	// Point BlackLevelSelector away from the black level that was just set to 4. The Source must then switch the
	// selector to save and restore that value.
	cam.Set("BlackLevelSelector", 1)
	dir := t.TempDir()
	f := follow(t, cam, dir)
	f.changeTo("exposure_us=59", 40)
	f.changeTo("gain=3", 300)
	if gain := math.Float32frombits(cam.Get("Gain")); gain != 3 {
		t.Errorf("the gain is %v, want 3", gain)
	}
	f.changeTo("user_set=UserSet1", 200)
	f.changeTo("", 300)
	if auto, black := cam.Get("GainAuto"), cam.Get("BlackLevel"); auto != 1 || black != 4 {
		t.Errorf("GainAuto is %d and BlackLevel is %d, want the original 1 and 4", auto, black)
	}

	f.changeTo("exposure_us=800", 800)
	afterCrash := t.TempDir()
	if err := os.CopyFS(afterCrash, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if got := math.Float32frombits(cam.Get("ExposureTime")); got != 300 {
		t.Errorf("a closed source leaves the exposure time %v, want 300", got)
	}
	cam.Set("ExposureTime", math.Float32bits(800))
	f = follow(t, cam, afterCrash)
	f.changeTo("", 300)
	f.Close()

	f = follow(t, cam, dir, genicam.Setting{Name: "ExposureTime", Value: "500"})
	f.changeTo("user_set=UserSet1", 200)
	f.changeTo("", 500)
}

func TestRefusedSettingsStopTheCameraUntilTheNextRecipe(t *testing.T) {
	if testing.Short() {
		t.Skip("the source backs off after a refusal")
	}
	t.Parallel()
	f := follow(t, gvtest.Start(t, gvtest.Config{ExposureStep: 1, MaxExposure: 2000}), t.TempDir())
	for settings, why := range map[inspection.CameraSettings]string{
		"exposure_us=800 gain=99": "Gain 99 is out of range",
		"exposure_us=1005":        "the camera has 1000",
		"exposure_us=4000":        "was set to 4000, but the streaming camera has 2000",
		"focus=3":                 "cannot be read",
	} {
		f.wantRefusal(settings, why)
		f.changeTo("", 100)
	}
}

func TestFramesKeepTheSettingsOfTheirExposure(t *testing.T) {
	t.Parallel()
	var beforeChange atomic.Pointer[time.Time]
	cam := gvtest.Start(t, gvtest.Config{Frames: func(n int) (frame gvtest.Frame, _ bool) {
		// Backdate this frame, as if it had been taken before the settings changed and had waited in the camera since.
		if n == 1 {
			frame.Age = time.Since(*beforeChange.Load())
		}
		return frame, true
	}})
	f := follow(t, cam, t.TempDir())
	f.changeTo("exposure_us=400", 400)
	cam.Pulse()
	poll.UntilTrue(t, "a queued frame", func() bool { return f.LiveStats().Whole == 1 })
	beforeChange.Store(new(time.Now()))
	f.changeTo("exposure_us=800", 800)
	cam.Pulse()
	cam.Pulse()
	for i, want := range []inspection.CameraSettings{"exposure_us=400", inspection.SettingsUnknown, "exposure_us=800"} {
		if acq, err := next(t, f); acq.Frame.CameraSettings != want {
			t.Errorf("frame %d has %q, %v; want %q", i, acq.Frame.CameraSettings, err, want)
		}
	}
}

func TestAnExposureSwitchesAutomaticGainOff(t *testing.T) {
	t.Parallel()
	for want, features := range map[float32][]genicam.Setting{0: nil, 7: {{Name: "Gain", Value: "7"}}} {
		cam := gvtest.Start(t, gvtest.Config{})
		cam.Set("Gain", math.Float32bits(7))
		cam.Set("GainAuto", 1)
		f := follow(t, cam, t.TempDir(), features...)
		if !f.Controls().Automatic {
			t.Error("the automatic gain is not reported")
		}
		f.changeTo("exposure_us=800", 800)
		if gain := math.Float32frombits(cam.Get("Gain")); gain != want || f.Controls().Automatic {
			t.Errorf("the gain is %v and GainAuto is %d, want a fixed gain of %v", gain, cam.Get("GainAuto"), want)
		}
	}
}

func TestAGainAppliesToAllColours(t *testing.T) {
	t.Parallel()
	cam := gvtest.Start(t, gvtest.Config{GainChannels: "AnalogAll=0 DigitalBlue=1"})
	blue := []genicam.Setting{{Name: "GainSelector", Value: "DigitalBlue"}, {Name: "Gain", Value: "1.5"}}
	follow(t, cam, t.TempDir(), blue...).changeTo("gain=2", 100)
	if selected, gain := cam.Get("GainSelector"), math.Float32frombits(cam.Get("Gain")); selected != 0 || gain != 2 {
		t.Errorf("channel %d is selected and the gain is %v, want AnalogAll with 2", selected, gain)
	}
	cam = gvtest.Start(t, gvtest.Config{GainChannels: "DigitalRed=0 DigitalBlue=1"})
	follow(t, cam, t.TempDir(), blue...).wantRefusal("gain=2", "no gain for all colours")
}

func TestAUserSetIsAwaitedAndKeepsItsMirroring(t *testing.T) {
	t.Parallel()
	cam := gvtest.Start(t, gvtest.Config{LoadTime: 300 * time.Millisecond})
	follow(t, cam, t.TempDir()).changeTo("user_set=UserSet1 exposure_us=800", 800)
	if loading, mirrored := cam.Get("UserSetLoad"), cam.Get("ReverseX"); loading != 0 || mirrored != 1 {
		t.Errorf("UserSetLoad is %d and ReverseX is %d, want 0 and 1", loading, mirrored)
	}
}

func TestAFrameWithAnotherExposureIsACameraFault(t *testing.T) {
	t.Parallel()
	cam := gvtest.Start(t, gvtest.Config{})
	source := open(t, cam, genicam.Config{
		Trigger:          "Line1",
		Chunks:           true,
		IgnoreTimestamps: true,
		OriginalsDir:     t.TempDir(),
		Recipe:           func() inspection.CameraSettings { return "exposure_us=60" },
	})
	faultWith := func(exposure float32) string {
		cam.Set("ExposureTime", math.Float32bits(exposure))
		cam.Pulse()
		if _, err := next(t, source); err != nil {
			t.Fatal(err)
		}
		return source.LiveStats().Fault()
	}
	if fault := faultWith(70); !strings.Contains(fault, "70 us instead of the recipe's 60 us") {
		t.Errorf("the fault is %q, want both times", fault)
	}
	if fault := faultWith(63); fault != "" {
		t.Errorf("rounding by 5 %% gives the fault %q", fault)
	}
	if notes := strings.Join(source.Notes(), "\n"); !strings.Contains(notes, "63 us instead of the recipe's 60 us") {
		t.Errorf("the notes are %q, want the rounding", notes)
	}
}

func TestAFeatureThatALaterFeatureChangesIsACameraFault(t *testing.T) {
	t.Parallel()
	cam := gvtest.Start(t, gvtest.Config{MaxExposure: 2000})
	features := []genicam.Setting{{Name: "ExposureTime", Value: "4000"}, {Name: "AcquisitionFrameRate", Value: "500"}}
	source, err := genicam.Open(genicam.Config{Device: cam.Address(), Trigger: "Line1", Features: features}, nil)
	if err == nil {
		source.Close()
	}
	wantMessage(t, err, "was set to 4000, but the streaming camera has 2000")
}
