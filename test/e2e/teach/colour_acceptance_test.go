//go:build acceptance

package teach_test

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"math/cmplx"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// photographs returns the first JPEG files of a folder such as "capsule/train/good".
func photographs(t *testing.T, folder string, count int) (files [][]byte) {
	t.Helper()
	names := must(filepath.Glob(filepath.Join(testenv.DataDir(t), "teach", folder, "*.jpg")))
	if len(names) < count {
		t.Fatalf("the photographs of %s are not here: set INSPECTION_DATA", folder)
	}
	for _, name := range names[:count] {
		files = append(files, must(os.ReadFile(name)))
	}
	return files
}

// teachFine returns a line whose product was taught with the real backbone of the grade fine.
func teachFine(t *testing.T, files [][]byte) *engineer {
	t.Helper()
	backbone, err := train.FindBackbone(filepath.Join(testenv.Root(), "build", "eval-taught"))
	if err != nil {
		t.Fatalf("%v: run make eval SUITE=taught, which downloads it", err)
	}
	dir := t.TempDir()
	testutil.WriteFile(t, filepath.Join(dir, train.BackboneFile), backbone)
	l := startLine(t, func(c *config.Config) { c.Models.Dir = dir })
	must(l.create(files, "grade=fine", "cycle_time={seconds:600}"))
	return &engineer{line: l}
}

// passing returns the files that get PASS.
func (e *engineer) passing(files [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(files), func(file []byte) bool {
		_, j := e.shoot(file)
		return j.Verdict != inspection.Pass
	})
}

// redrawn returns copies of JPEG files that are turned by an angle, and in which each colour is changed.
func redrawn(files [][]byte, degrees float64, change func(color.YCbCr) color.Color) (copies [][]byte) {
	turn := cmplx.Rect(1, degrees*math.Pi/180)
	for _, file := range files {
		im, _ := must(jpeg.Decode(bytes.NewReader(file))).(*image.YCbCr)
		size := im.Rect.Size()
		centre := complex(float64(size.X/2), float64(size.Y/2))
		out := image.NewRGBA(im.Rect)
		for i := range size.X * size.Y {
			p := (complex(float64(i%size.X), float64(i/size.X))-centre)*turn + centre
			from := im.YCbCrAt(min(max(int(real(p)), 0), size.X-1), min(max(int(imag(p)), 0), size.Y-1))
			out.Set(i%size.X, i/size.X, change(from))
		}
		var data bytes.Buffer
		check(jpeg.Encode(&data, out, &jpeg.Options{Quality: 95}))
		copies = append(copies, data.Bytes())
	}
	return copies
}

func withGains(c color.YCbCr, red, green, blue float64) color.Color {
	scale := func(v uint8, gain float64) uint8 { return uint8(min(float64(v)*gain, 255)) }
	r, g, b := color.YCbCrToRGB(c.Y, c.Cb, c.Cr)
	return color.RGBA{R: scale(r, red), G: scale(g, green), B: scale(b, blue), A: 255}
}

func TestRealWheelsOfAnotherColourAreFlagged(t *testing.T) {
	t.Parallel()
	e := teachFine(t, photographs(t, "fryum/train/good", 20))
	wheels := e.passing(photographs(t, "fryum/test/good", 8))
	if len(wheels) < 4 {
		t.Fatalf("only %d of 8 good wheels pass", len(wheels))
	}
	for name, by := range map[string]struct{ green, blue float64 }{"lemon": {0.05, -0.55}, "pink": {-0.25, 0.1}} {
		dyed := redrawn(wheels, 0, func(c color.YCbCr) color.Color {
			r, g, _ := color.YCbCrToRGB(c.Y, c.Cb, c.Cr)
			onWheel := min(max((float64(r)-float64(g)+25)/20, 0), 1) // The belt is green.
			return withGains(c, 1, 1+onWheel*by.green, 1+onWheel*by.blue)
		})
		if n := len(e.passing(dyed)); n > 1 {
			t.Errorf("%d of %d %s wheels pass", n, len(dyed), name)
		}
	}
}

func TestRealCapsulesThatWereTaughtTwicePassUnlessTheirHueDiffers(t *testing.T) {
	t.Parallel()
	inLight := func(gain float64) func(color.YCbCr) color.Color {
		return func(c color.YCbCr) color.Color { return withGains(c, gain, gain, gain) }
	}
	originals := photographs(t, "capsule/train/good", 10)
	e := teachFine(t, slices.Concat(originals, redrawn(originals, 2, inLight(0.96))))
	capsules := e.passing(photographs(t, "capsule/test/good", 20))
	if len(capsules) < 10 {
		t.Fatalf("only %d of 20 good capsules pass", len(capsules))
	}
	if n := len(e.passing(redrawn(capsules[:4], 0, inLight(0.8)))); n < 3 {
		t.Errorf("only %d of 4 capsules pass in less light", n)
	}
	turn := cmplx.Rect(1, 40*math.Pi/180)
	ochre := redrawn(capsules[:6], 0, func(c color.YCbCr) color.Color {
		chroma := complex(float64(c.Cb)-128, float64(c.Cr)-128) * turn
		return color.YCbCr{Y: c.Y, Cb: uint8(real(chroma) + 128.5), Cr: uint8(imag(chroma) + 128.5)}
	})
	if n := len(e.passing(ochre)); n > 1 {
		t.Errorf("%d of 6 ochre capsules pass", n)
	}
}
