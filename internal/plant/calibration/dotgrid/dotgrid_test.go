package dotgrid

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

func TestDistancesHoldAcrossTheImage(t *testing.T) {
	dirty := func(x, y float64) float64 { return min(tooltest.DotGrid(x, y), math.Hypot(x, y)-3) }
	fit, err := Calibrate(tooltest.ThroughLens(dirty), 2)
	if err != nil || fit.ErrorPx > 0.05 {
		t.Fatalf("got %+v, %v", fit, err)
	}
	for _, at := range []inspection.Point{{X: -18}, {}, {X: 12, Y: 12}} {
		two := findDots(tooltest.ThroughLens(func(x, y float64) float64 {
			return math.Hypot(math.Abs(x-at.X)-3, y-at.Y) - 0.5
		}), false)
		a := fit.Rectify(pointOf(two[0].at))
		b := fit.Rectify(pointOf(two[1].at))
		if mm := math.Hypot(a.X-b.X, a.Y-b.Y) / fit.PxPerMM; math.Abs(mm-6) > 0.005 {
			t.Errorf("at %v: got %.4f mm, want 6", at, mm)
		}
	}
}

func TestPoorGridsAreRefused(t *testing.T) {
	noise := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]struct {
		outside func(x, y float64) float64
		want    string
	}{
		"wavy paper": {func(x, y float64) float64 { return tooltest.DotGrid(x+0.12*math.Sin(y/2), y) }, "flat plate"},
		"a bump":     {func(x, y float64) float64 { return tooltest.DotGrid(x+0.3*math.Exp(-(x*x+y*y)/12), y) }, "inner points"},
		"few dots":   {func(x, y float64) float64 { return tooltest.DotGrid(x/3, y/3) }, "at least 100"},
		"white":      {func(_, _ float64) float64 { return 9 }, "only 0 dots"},
		"noise":      {func(_, _ float64) float64 { return noise.Float64() - 0.4 }, "at least 100"},
	} {
		_, err := Calibrate(tooltest.ThroughLens(c.outside), 2)
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
	if _, err := Calibrate(image.NewGray(image.Rect(0, 0, 1, 1)), math.NaN()); err == nil {
		t.Error("a pitch of NaN is taken")
	}
}

func TestPDFHasItsDotsAndIndex(t *testing.T) {
	pdf, err := PDF(5)
	if dots := bytes.Count(pdf, []byte(" l S\n")); err != nil || dots != 37*46 {
		t.Fatalf("got %d dots, %v", dots, err)
	}
	for _, want := range []string{
		"180 mm and 225 mm",
		fmt.Sprintf("%010d 00000 n", bytes.Index(pdf, []byte("5 0 obj"))),
		fmt.Sprintf("startxref\n%d\n", bytes.Index(pdf, []byte("xref"))),
	} {
		if !bytes.Contains(pdf, []byte(want)) {
			t.Errorf("%q is missing", want)
		}
	}
}
