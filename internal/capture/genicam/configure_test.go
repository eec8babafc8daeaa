package genicam_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/genicam"
	"github.com/assay-vision/assay/internal/capture/genicam/gvtest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

func set(list string) (s genicam.Settings) {
	for pair := range strings.FieldsSeq(list) {
		name, value, _ := strings.Cut(pair, "=")
		s = append(s, genicam.Setting{Name: name, Value: value})
	}
	return s
}

func wantMessage(t *testing.T, got any, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %q, want it to say %q", got, want)
		}
	}
}

func TestWrongSettingsFailAtTheStart(t *testing.T) {
	// All cases share one camera, which checks that a failed Open releases the camera.
	cam := gvtest.Start(t, gvtest.Config{})
	for want, cfg := range map[string]genicam.Config{
		"use 2 to 64 in steps of 2":          {Region: "4000x48"},
		"Width 33 is out of range":           {Region: "33x48"},
		"off the sensor: use 0 to 32":        {Region: "32x48+40+0"},
		"write WIDTHxHEIGHT":                 {Region: "32x48+1"},
		"changed the region":                 {Region: "32x48", Features: set("Width=16")},
		"use 20 to 1000000 us":               {Features: set("ExposureTime=5")},
		"NaN is out of range":                {Features: set("Gain=NaN")},
		"similar ones are ExposureTime":      {Features: set("ExposureTimeAbs=800")},
		"was not taken, the camera has 0":    {Features: set("GainAuto=Continuous Gain=6")},
		"SensorWidth is read-only":           {Features: set("SensorWidth=8")},
		"use user_set":                       {Features: set("UserSetLoad=execute")},
		"use Software, Line1":                {Trigger: "Line7"},
		"remove the rate":                    {Trigger: "Line1", Rate: 5},
		"replace Mono8s":                     {PixelFormat: "Mono8s"},
		"state levels":                       {PixelFormat: "Mono16"},
		"use 0:4095 at most":                 {PixelFormat: "Mono12p", Levels: "0:65535"},
		"similar ones are ChunkEncoderValue": {Encoder: "ChunkEncoder"},
		"name a chunk":                       {Encoder: "Width"},
	} {
		cfg.Device = cam.Address()
		src, err := genicam.Open(cfg, nil)
		if err == nil {
			src.Close()
		}
		if wantMessage(t, err, want, cam.Address()); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%v is not ErrInvalid", err)
		}
	}
}

func TestAFeatureInheritsTheStateOfItsRegister(t *testing.T) {
	// The decimation always reads as 0, so the camera streams only if the source does not try to reset it to 1.
	const description = `<Integer Name="DecimationHorizontal"><pValue>Raw</pValue></Integer>
<IntConverter Name="Raw"><FormulaTo>0</FormulaTo><FormulaFrom>0</FormulaFrom><pValue>Register</pValue></IntConverter>
<IntReg Name="Register">%s<Address>0x1f000</Address><Length>4</Length>
<AccessMode>RW</AccessMode><pPort>Device</pPort></IntReg>
<Integer Name="No"><Value>0</Value></Integer><Integer Name="Yes"><Value>1</Value></Integer>`
	for state, streams := range map[string]bool{
		"<pIsImplemented>No</pIsImplemented>":                           true,
		"<pIsAvailable>No</pIsAvailable>":                               true,
		"<pIsLocked>Yes</pIsLocked>":                                    true,
		"<pIsImplemented>Yes</pIsImplemented><pIsLocked>No</pIsLocked>": false,
	} {
		t.Run(state, func(t *testing.T) {
			cam := gvtest.Start(t, gvtest.Config{ExtraXML: fmt.Sprintf(description, state)})
			if streams {
				open(t, cam, genicam.Config{})
				return
			}
			_, err := genicam.Open(genicam.Config{Device: cam.Address()}, nil)
			wantMessage(t, err, "DecimationHorizontal")
		})
	}
}

func TestRoundedValueIsReported(t *testing.T) {
	src := open(t, gvtest.Start(t, gvtest.Config{}),
		genicam.Config{UserSet: "Default", Features: set("ExposureTime=805 Height=010")})
	wantMessage(t, src.Notes(), "rounded ExposureTime from 805 to 800 us")
	wantMessage(t, src, "64x10+0+0", "socket")
}

func TestSettingsOfTheLastUserAreOverwritten(t *testing.T) {
	cam := gvtest.Start(t, gvtest.Config{})
	open(t, cam, genicam.Config{
		Region:      "16x8+2+3",
		PixelFormat: "Mono12p",
		Trigger:     "Line1",
		Chunks:      true,
		Features:    set("TriggerSelector=AcquisitionStart TriggerMode=On TestPattern=White ReverseX=true"),
	}).Close()
	cam.Set("AcquisitionStart", 1) // Leave the camera streaming, as a crashed program would.
	im := image(t, open(t, cam, genicam.Config{})).Frame.Image
	if im.Width != 64 || im.Height != 48 || cam.Get("PixelFormat") != uint32(inspection.Mono8) {
		t.Errorf("got %+v", im)
	}
	for _, name := range []string{"OffsetX", "OffsetY", "TestPattern", "ReverseX", "ChunkModeActive"} {
		if cam.Get(name) != 0 {
			t.Errorf("%s was left on", name)
		}
	}
}

func TestFramesStateWhatACalibrationDependsOn(t *testing.T) {
	cam := gvtest.Start(t, gvtest.Config{Serial: "21334457"})
	got := image(t, open(t, cam, genicam.Config{Region: "16x8+2+3", Features: set("ReverseX=true")})).Frame
	if want := "16x8+2+3 ReverseX"; got.Sensor != want {
		t.Errorf("got %q, want %q", got.Sensor, want)
	}
	if got.CameraSerial != "21334457" {
		t.Errorf("got the serial number %q", got.CameraSerial)
	}
}

func TestFormatAndOffsetReachTheImage(t *testing.T) {
	cam := gvtest.Start(t, gvtest.Config{Colour: true})
	im := image(t, open(t, cam, genicam.Config{PixelFormat: "BayerRG8", Region: "8x8+1+0"})).Frame.Image
	if im.PixelFormat != inspection.BayerGR8 {
		t.Errorf("got %#x, want BayerGR8", im.PixelFormat)
	}
	cam = gvtest.Start(t,
		gvtest.Config{Width: 2, Height: 1, Frames: play(gvtest.Frame{Pixels: []byte{0x23, 0x41, 0x15}})})
	wantMessage(t,
		image(t, open(t, cam, genicam.Config{PixelFormat: "Mono12p", Levels: "256:511"})).Frame.Image.Data.Bytes(),
		"[35 84]")
}

func TestAFormatIsFoundByEitherOfItsNames(t *testing.T) {
	cam := gvtest.Start(t, gvtest.Config{Colour: true})
	open(t, cam, genicam.Config{PixelFormat: "RGB8Packed"})
	if got := cam.Get("PixelFormat"); got != uint32(inspection.RGB8) {
		t.Errorf("got %#x, want RGB8", got)
	}
}

func TestCameraInUseIsNamedAndCanBeRead(t *testing.T) {
	cam := gvtest.Start(t, gvtest.Config{})
	src := open(t, cam, genicam.Config{Trigger: "Line1", Features: set("ExposureTime=800")})
	if _, err := genicam.Open(genicam.Config{Device: cam.Address()}, nil); !errors.Is(err, genicam.ErrBusy) {
		t.Errorf("got %v, want ErrBusy", err)
	}
	features, err := genicam.Features(cam.Address())
	want := genicam.Feature{
		Category: "Root",
		Name:     "ExposureTime",
		Type:     "Float",
		Value:    "800",
		Unit:     "us",
		Range:    "20 to 1000000",
		Access:   "RW",
	}
	if !slices.Contains(features, want) {
		t.Errorf("got %v, %v; want %v among them", features, err, want)
	}
	cam.Pulse()
	expect(t, src, "0")
}

func TestIntegrationDiscovery(t *testing.T) {
	if testing.Short() {
		t.Skip("each discovery takes a second")
	}
	if t.Parallel(); !gvtest.Isolate(t) {
		return
	}
	first := gvtest.Start(t, gvtest.Config{Serial: "21334455", Name: "top"})
	gvtest.Start(t, gvtest.Config{Serial: "21334456", Name: "top"})
	poll.UntilTrue(t, "opened by serial", func() bool {
		src, err := genicam.Open(genicam.Config{Device: "21334455"}, nil)
		if err == nil {
			t.Cleanup(func() { src.Close() })
			wantMessage(t, src, "Assay-gvtest-21334455 at "+first.Address())
		}
		return err == nil
	})
	poll.UntilTrue(t, "both listed", func() bool {
		d, _ := genicam.Devices()
		return len(d) == 2 && d[0].Busy && !d[1].Busy && d[1].Name == "top"
	})
	_, err := genicam.Open(genicam.Config{Device: "top"}, nil)
	wantMessage(t, err, "2 cameras have this name")
	if _, err = genicam.Open(genicam.Config{Device: "127.0.0.9"}, nil); !errors.Is(err, genicam.ErrAway) {
		t.Errorf("got %v, want ErrAway", err)
	}
}

func TestSettingsKeepTheirOrderInYAML(t *testing.T) {
	want := set("Z=Off A=1.50 M=true")
	written, _ := yaml.Marshal(want)
	for _, text := range []string{"{Z: Off, A: 1.50, M: true}", "[{Z: Off, A: 1.50}, {M: true}]", string(written)} {
		var got genicam.Settings
		if err := yaml.Unmarshal([]byte(text), &got); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	wantMessage(t, yaml.Unmarshal([]byte("\nA: [1]"), new(genicam.Settings)), "line 2")
}
