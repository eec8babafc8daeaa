package agent

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/internal/capture/genicam"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const commented = `# Line 3's computer.
nodes: ["10.0.0.5:7070"] # the hall's node
line: line-3
station: aoi

cameras:
  # Above the belt.
  top: # a Basler
    genicam:
      device: "007"
      rate: 2 # while we set it up
      features: {ExposureTime: 800} # measured in May
      # user_set: Default

  side: &side
    genicam: {device: b, features: [{GainSelector: Red, Gain: 1}, {GainSelector: All, Gain: 2}]}
  copy:
    <<: *side
    genicam: {device: c}

  last: {genicam: {device: d}}

  # door: {rtsp: {url: "rtsp://10.0.0.9/stream"}}
`

func TestEditChangesOnlyItsOwnLines(t *testing.T) {
	cfg, err := Parse("cameras.yaml", []byte("\ufeff"+strings.ReplaceAll(commented, "\n", "\r\n")))
	if err != nil {
		t.Fatal(err)
	}
	controls := genicam.Controls{
		Exposure: genicam.Number{Name: "ExposureTime"},
		Gain:     genicam.Number{Name: "Gain"},
		Rate:     genicam.Number{Name: "AcquisitionFrameRate"},
		Triggers: []string{"Line1"},
	}
	remove := func(name string) func(*yaml.Node) error {
		return func(cameras *yaml.Node) error {
			unset(cameras, name)
			return nil
		}
	}
	with := func(name string, change *assayv1.CameraChange) func(*yaml.Node) error {
		cam, _ := cfg.Camera(name)
		return withSettings(cam, controls, change)
	}
	for _, tc := range []struct {
		camera     string
		change     func(*yaml.Node) error
		from, into string
	}{
		{"top", with("top", &assayv1.CameraChange{Exposure: new(1e6)}), "800}", "1000000}"},
		{"top", with("top", &assayv1.CameraChange{Rate: new(0.5)}), "rate: 2 ", "rate: 0.5 "},
		{"side", with("side", &assayv1.CameraChange{Gain: new(3.0)}), "Gain: 2}", "Gain: 3}"},
		{"last", with("last", &assayv1.CameraChange{Trigger: "Line1"}), "device: d}", "device: d, trigger: Line1}"},
		{"last", remove("last"), "\n  last: {genicam: {device: d}}\n", ""},
	} {
		next, err := cfg.edited(tc.camera, tc.change)
		if err != nil {
			t.Fatal(err)
		}
		if want := strings.Replace(commented, tc.from, tc.into, 1); string(next.text) != want {
			t.Errorf("got\n%s\nwant\n%s", next.text, want)
		}
	}
	if _, err := cfg.edited("side", remove("side")); !strings.Contains(errorText(err), "anchor") {
		t.Errorf("got %v, want a refusal: another camera merges this one", err)
	}
}

func TestEditRefusesToChangeASecondCamera(t *testing.T) {
	cfg, _ := Parse("cameras.yaml", []byte(`{line: l, station: s, cameras: {
a: {genicam: {device: a, features: &both {Gain: 1}}}, b: {genicam: {device: b, features: *both}}}}`))
	controls := genicam.Controls{Gain: genicam.Number{Name: "Gain"}}
	for _, cam := range cfg.Cameras {
		_, err := cfg.edited(cam.Name, withSettings(cam, controls, &assayv1.CameraChange{Gain: new(2.0)}))
		if !strings.Contains(errorText(err), "anchor") {
			t.Errorf("camera %s: got %v", cam.Name, err)
		}
	}
}
