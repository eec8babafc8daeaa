package teach

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io/fs"
	"math"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

const (
	plateWidth  = 300
	plateHeight = 200
)

// plate draws a disc with three holes at the given pose, in an image of the given size. The argument variant moves the
// third hole, and gain scales the brightness.
func plate(variant int, pose inspection.Pose, size image.Point, gain float64) *image.Gray {
	im := image.NewGray(image.Rectangle{Max: size})
	for i := range im.Pix {
		p := pose.ToTemplate(inspection.Point{
			X: (float64(i%size.X) + 0.5) * plateWidth / float64(size.X),
			Y: (float64(i/size.X) + 0.5) * plateHeight / float64(size.Y),
		})
		disc := func(x, y, r float64) float64 { return min(max(r-math.Hypot(p.X-x, p.Y-y), 0), 1) }
		holes := disc(110, 100, 16) + disc(175, 65, 10) + disc(130+20*float64(variant), 140, 11)
		im.Pix[i] = uint8(gain * (30 + 170*(disc(150, 100, 75)-holes)))
	}
	return im
}

func TestTheNearestTaughtImageIsFoundAndAligned(t *testing.T) {
	stored := map[string][]byte{"damaged": []byte("no PNG")}
	for variant := range 3 {
		var file bytes.Buffer
		if err := png.Encode(&file, plate(variant, inspection.Pose{}, image.Pt(160, 128), 1)); err != nil {
			t.Fatal(err)
		}
		stored[fmt.Sprint(variant)] = file.Bytes()
	}
	read := func(file string) ([]byte, error) {
		if stored[file] == nil {
			return nil, fs.ErrNotExist
		}
		return stored[file], nil
	}
	candidates := loadCandidates([]string{"missing", "0", "damaged", "1", "2"}, read)

	size := image.Pt(plateWidth, plateHeight)
	for variant, m := range []motion{{0.06, -0.04, 0}, {-0.03, 0.05, 0.1}, {0.02, 0.03, 2.4}} {
		want := m.pose(size)
		part := plate(variant, want, size, 0.8)
		for x := range 40 { // Draw a scratch on the part.
			part.SetGray(140+x, 95+x/4, color.Gray{Y: 255})
		}
		file, got := nearest(part, candidates, read, false)
		if file != fmt.Sprint(variant) {
			t.Errorf("variant %d: got image %q", variant, file)
		}
		for _, p := range []inspection.Point{{X: 75, Y: 100}, {X: 225, Y: 100}} {
			a, b := got.ToFrame(p), want.ToFrame(p)
			if off := math.Hypot(a.X-b.X, a.Y-b.Y); off > 1 {
				t.Errorf("variant %d: the part's edge is off by %.1f px: got pose %+v, want %+v",
					variant, off, got, want)
			}
		}
	}
	if file, _ := nearest(plate(0, inspection.Pose{}, size, 1), nil, read, false); file != "" {
		t.Errorf("without a readable image: got %q", file)
	}
}
