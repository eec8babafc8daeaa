// Package tooltest helps to test an inspection tool on synthetic images. It uses a real recipe, but does not need the
// inference engine.
package tooltest

import (
	"fmt"
	"image"
	"image/color"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// Render returns a grey image. It calls shade for the centre of each pixel, and clamps the result to 0..255.
func Render(width, height int, shade func(x, y float64) float64) inspection.Pixels {
	p := inspection.Pixels{Size: inspection.Size{Width: width, Height: height}, Channels: 1}
	for i := range width * height {
		grey := shade(float64(i%width)+0.5, float64(i/width)+0.5)
		p.Bytes = append(p.Bytes, uint8(min(max(math.Round(grey), 0), math.MaxUint8)))
	}
	return p
}

// Backlit returns the grey value near the edge of a dark part on a bright background, with 1 px of blur. The distance
// from the edge is in pixels, and is negative inside the part.
func Backlit(distance float64) float64 { return 120 + 90*math.Erf(distance/math.Sqrt2) }

// Frame is a test image with the metadata that tools need.
type Frame struct {
	Pixels inspection.Pixels
	// Pose is the part's position in the image. Set it only when testing a tool that calls Crop.Frame.
	Pose    inspection.Pose
	PxPerMM float64
	// IsFile makes the frame count as read from a file rather than taken by a camera. If no lot or serial is stated, a
	// file may show any.
	IsFile bool
	Time   time.Time // Time is the local time of capture, like inspection.Frame.LocalTime.
	Expiry string    // Expiry is the lot's expiry, like inspection.Frame.Expiry.
	// Interview supplies the answers for Propose, and collects its questions. It may be nil.
	Interview *inspection.Interview

	Optics inspection.Optics
	// Calibration is the camera calibration that the tool gets for any non-zero calibration revision.
	Calibration *inspection.Calibration
}

// Ruling is a recipe's verdict on a frame, with helper methods for test assertions.
type Ruling struct{ inspection.Ruling }

// Number returns the named value of the first region, or NaN if there is none.
func (r Ruling) Number(name string) float64 {
	for _, v := range r.Regions[0].Values {
		if v.Name == name {
			return *v.Number
		}
	}
	return math.NaN()
}

// Want checks the verdict, and that its explanation contains detail or that a defect has that class.
func (r Ruling) Want(t testing.TB, verdict inspection.Verdict, detail string) {
	t.Helper()
	hasClass := slices.ContainsFunc(r.Defects, func(d inspection.Defect) bool { return d.Called && d.Class == detail })
	if r.Verdict != verdict || !hasClass && !strings.Contains(r.Detail, detail) {
		t.Errorf("got %v (%s) with %v, want %v (%s)", r.Verdict, r.Detail, r.Regions[0].Values, verdict, detail)
	}
}

// WantNear checks that the named value equals want, within a tolerance.
func (r Ruling) WantNear(t testing.TB, name string, want, within float64) {
	t.Helper()
	if got := r.Number(name); !(math.Abs(got-want) <= within) {
		t.Errorf("%s: got %v (%s), want %v within %v", name, got, r.Detail, want, within)
	}
}

// recipeText takes an image's width and height, the outline of its only region, and that region's tool.
const recipeText = "{name: part, budget: 1s, image: {size: [%d, %d]}, " +
	"regions: [{name: r, tool: t, %s}], tools: {t: {%s}}}"

func parse(size inspection.Size, outline, tool string) (*inspection.Recipe, error) {
	return recipe.Parse("part.yaml", fmt.Appendf(nil, recipeText, size.Width, size.Height, outline, tool), nil)
}

// Recipe returns a recipe whose only tool is named "t", and has the given YAML.
func Recipe(t testing.TB, tool string) *inspection.Recipe {
	t.Helper()
	r, err := parse(inspection.Size{Width: 9, Height: 9}, "box: [0, 0, 9, 9]", tool)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// WantRefused checks that parsing a recipe with the given tool YAML fails with an error that contains want.
func WantRefused(t testing.TB, tool, want string) {
	t.Helper()
	_, err := parse(inspection.Size{Width: 9, Height: 9}, "box: [0, 0, 9, 9]", tool)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %q", tool, err, want)
	}
}

// Judge inspects the frame with a recipe that has one region and one tool. Both are given as YAML. For example, outline
// could be "box: [0, 0, 9, 9]", and tool could be "brightness: {min: 5}".
func (f Frame) Judge(t testing.TB, outline, tool string) Ruling {
	t.Helper()
	r, err := parse(f.Pixels.Size, outline, tool)
	if err != nil {
		t.Fatal(err)
	}
	r.OnlyStated = f.IsFile
	r.PxPerMM = map[string]float64{"*": f.PxPerMM}
	outputs := map[string]inspection.Observation{}
	for _, g := range r.Regions { // There can be several regions, because the outline may repeat in a grid.
		output, err := r.Tools["t"].Checker.Run(f.Crop(g))
		if err != nil {
			t.Fatal(err)
		}
		outputs[g.Name] = inspection.Observation{Completed: true, Output: output}
	}
	ruling := r.Judge(inspection.Observation{
		Completed: true,
		Marking:   inspection.Marking{Time: f.Time, Expiry: f.Expiry},
		Facts:     &inspection.ImageFacts{Width: f.Pixels.Width, Height: f.Pixels.Height, Mean: 100, Contrast: 100},
		Regions:   outputs,
	})
	wantNumbersDeclared(t, r.Tools["t"].Checker, ruling.Regions)
	return Ruling{ruling}
}

// wantNumbersDeclared checks that the tool's NumberNames method lists every numeric value in its results. An unlisted
// value could not be sent to a PLC.
func wantNumbersDeclared(t testing.TB, checker inspection.Checker, regions []inspection.RegionResult) {
	t.Helper()
	tool, measures := checker.(inspection.Measurer)
	for _, g := range regions {
		for _, v := range g.Values {
			if v.Number != nil && (!measures || !slices.Contains(tool.NumberNames(), v.Name)) {
				t.Errorf("the tool does not declare its number %q: see inspection.Measurer", v.Name)
			}
		}
	}
}

// Crop cuts a region out of the frame. The result's Luma image is correct only if f.Pose is zero.
func (f Frame) Crop(region inspection.Region) *inspection.SavedCrop {
	area := region.Rect()
	first := area.Min.Y*f.Pixels.Width + area.Min.X
	luma := f.Pixels.Bytes
	if f.Pixels.Channels == 3 {
		luma = make([]byte, f.Pixels.Width*f.Pixels.Height)
		for i := range luma {
			luma[i], _, _ = color.RGBToYCbCr(f.Pixels.RGB(i%f.Pixels.Width, i/f.Pixels.Width))
		}
	}
	return &inspection.SavedCrop{
		Of:        region,
		Luma:      &image.Gray{Pix: luma[first:], Stride: f.Pixels.Width, Rect: area.Sub(area.Min)},
		Pixels:    f.Pixels,
		Pose:      f.Pose,
		TakenWith: f.Optics,
		Calibrations: func(o inspection.Optics) (*inspection.Calibration, error) {
			if o.Calibration == 0 {
				return nil, nil
			}
			return f.Calibration, nil
		},
	}
}
