//go:build gocv_specific_modules

package locate

import (
	"fmt"
	"image"
	"math"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const pinGrey, beltGrey = 60, 190

// drawPin draws a dark pin of 320 px on a bright belt. The fault is drawn over it, in the pin's coordinates.
func drawPin(angle float64, ground tooltest.Ground, fault drawing) inspection.Pixels {
	sin, cos := math.Sincos(angle * math.Pi / 180)
	return tooltest.Render(440, 200, func(x, y float64) float64 {
		u := cos*(x-200) + sin*(y-100)
		v := cos*(y-100) - sin*(x-200)
		if grey := fault(u, v); grey > 0 {
			return grey
		}
		if math.Abs(v) < 30 && headedPin(u/2, v/2, 0) > 0 {
			return pinGrey
		}
		return beltGrey + ground(x, y)
	})
}

func nothing(_, _ float64) float64 { return 0 }

// stub draws a bar that starts at (x0, y0) and points in the given direction.
func stub(x0, y0, degrees, length, width, grey float64) drawing {
	sin, cos := math.Sincos(degrees * math.Pi / 180)
	return func(x, y float64) float64 {
		return grey * inBox(cos*(x-x0)+sin*(y-y0), cos*(y-y0)-sin*(x-x0), 0.001, -width/2, length, width/2)
	}
}

func encodedPixels(t testing.TB, p inspection.Pixels) inspection.Image {
	return imageOf(t, vision.Raster{Pix: p.Bytes, W: p.Width, H: p.Height, Channels: 1})
}

// pinLocators returns both kinds of locator. The silhouette's limits are wide, so that they do not hide other guards.
func pinLocators(t *testing.T, good inspection.Pixels) map[string]*Locator {
	template := encodedPixels(t, good)
	rigid := inspection.ReferenceSpec{
		Templates: proposedTemplates(template.Data.Bytes()),
		Align:     inspection.AlignRigid,
		Search: inspection.Search{
			MaxAngleDeg:  30,
			MinScore:     0.5,
			Mask:         frameAreas(38, 70, 362, 130),
			MaskMarginPx: 6,
		},
	}
	blob := rigid
	blob.Align = inspection.AlignSilhouette
	blob.SilhouetteThreshold = 0.5
	blob.LengthPx = [2]float64{200, 500}
	return map[string]*Locator{"rigid": locatorOf(t, rigid), "silhouette": locatorOf(t, blob)}
}

// pinSubject passes a pin that the locator accepts, and whose crop shows nothing bright in the given area.
func pinSubject(l *Locator, solid image.Rectangle) tooltest.Subject {
	return tooltest.Subject{
		Empty: func(g tooltest.Ground) inspection.Pixels {
			return tooltest.Render(440, 200, func(x, y float64) float64 { return beltGrey + g(x, y) })
		},
		Judge: func(t testing.TB, p inspection.Pixels) (r tooltest.Ruling) {
			frame := decoded(t, encodedPixels(t, p), imaging.Gray)
			crop := imaging.NewImage()
			defer crop.Close()
			pose, err := l.Locate(frame)
			if err == nil && !solid.Empty() {
				err = l.Cut(crop, frame, pose, solid)
			}
			r.Verdict = inspection.Pass
			r.Detail = fmt.Sprint(err)
			if err != nil || slices.ContainsFunc(crop.Bytes(), func(v byte) bool { return v > 2*pinGrey }) {
				r.Verdict = inspection.Undetermined
			}
			return r
		},
	}
}

func TestSweepsOfWhatLiesOutsideTheCrop(t *testing.T) {
	if testing.Short() {
		t.Skip("it locates about 2,000 frames")
	}
	// Drawing takes much longer than locating, so each frame is drawn once for all scenes.
	drawn := map[string]inspection.Pixels{}
	sweep := func(name string, x, y, degrees, width float64, sizes ...float64) tooltest.Sweep {
		return tooltest.Sweep{
			Fault: name, Sizes: sizes, Beyond: sizes[0], Shades: []float64{pinGrey - 15, pinGrey + 20},
			Draw: func(s tooltest.Step) inspection.Pixels {
				key := fmt.Sprint(name, s.Size, s.Shade, s.Ground(3, 5))
				if drawn[key].Bytes == nil {
					drawn[key] = drawPin(7, s.Ground, stub(x, y, degrees, s.Size, width, s.Shade))
				}
				return drawn[key]
			},
		}
	}
	notch := sweep("a notch in the belt's shade", 40, -13, 90, 10, 7, 15, 30)
	notch.Shades = []float64{beltGrey, beltGrey - 25}
	scenes := tooltest.Scenes(pinGrey)
	scenes["even light"] = func(grey, _, _, _, _ float64) float64 { return grey }
	for name, scene := range scenes {
		for kind, l := range pinLocators(t, scene.Apply(drawPin(0, nothing, nothing))) {
			t.Run(kind+" with "+name, func(t *testing.T) {
				tooltest.RunSweeps(t, pinSubject(l, image.Rectangle{}).In(scene),
					sweep("a pip", 160, 0, 0, 4, 14, 40, 120),
					sweep("an extra length at 45 degrees", 156, 6, 45, 10, 26, 50, 150),
					sweep("an extra length at 90 degrees", 150, -12, -90, 12, 34, 60, 150),
					sweep("a sprue on the head", -90, 28, 90, 5, 14, 40, 120),
					sweep("a part that touches", -120, 42, 0, 30, 60, 150, 280),
					sweep("a further object", -120, 65, 0, 30, 100, 200, 280),
				)
				tooltest.RunSweeps(t, pinSubject(l, image.Rect(180, 91, 340, 109)).In(scene), notch)
			})
		}
	}
}

func TestLintShadowsAndRailsAreNoProtrusions(t *testing.T) {
	for kind, l := range pinLocators(t, drawPin(0, nothing, nothing)) {
		for name, fault := range map[string]drawing{
			"lint":                     stub(-90, 28, 60, 50, 1, pinGrey),
			"a hard shadow":            stub(-86, 28, 90, 25, 50, 140),
			"a burr that is inspected": stub(-90, 28, 90, 4, 6, pinGrey),
			"dirt that does not touch": stub(-90, 33, 90, 20, 10, pinGrey),
			"a rail":                   stub(-300, 51, 0, 600, 48, pinGrey),
		} {
			_, err := l.Locate(decoded(t, encodedPixels(t, drawPin(0, nothing, fault)), imaging.Gray))
			wantRefusal(t, kind+", "+name, err, "")
		}
	}
}

func TestAPinMayTouchARailAtAnyAngle(t *testing.T) {
	for kind, l := range pinLocators(t, drawPin(0, nothing, nothing)) {
		for _, angle := range []float64{-9, -4, -0.5, 1, 4, 12} {
			for _, width := range []float64{10, 48} {
				rail := stub(-300, 27+width/2, 0, 600, width, pinGrey)
				for want, other := range map[string]drawing{"": nothing, further: stub(-60, -60, 0, 120, 30, pinGrey)} {
					_, err := l.Locate(
						decoded(t, encodedPixels(t, drawPin(angle, nothing, both(rail, other))), imaging.Gray),
					)
					wantRefusal(t, fmt.Sprintf("%s, %v px at %v degrees", kind, width, angle), err, want)
				}
			}
		}
	}
}
