package server_test

import (
	"encoding/json"
	"maps"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
)

func TestIntegrationPythonClientPixelFormatsMatchGo(t *testing.T) {
	const script = "import json; from assay_camera._image import PIXELS; print(json.dumps(PIXELS))"
	out, err := pythontest.Command(t.Context(), t, "-c", script).Output()
	if err != nil {
		t.Fatal(err)
	}
	var got map[string][2]int
	if err := json.Unmarshal(out, &got); err != nil {
		t.Fatal(err)
	}
	want := map[string][2]int{}
	for name, format := range inspection.PixelFormatsByName() {
		want[name] = [2]int{int(format), format.BytesPerPixel()}
	}
	if !maps.Equal(got, want) {
		t.Errorf("PIXELS in _image.py is %v, want %v", got, want)
	}
}
