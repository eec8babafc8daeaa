//go:build acceptance

package tools_test

import (
	"fmt"
	"image"
	"math"
	"math/cmplx"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	_ "golang.org/x/image/bmp"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// gauged is a feature in a photograph. The region is a box of the given size around the centre, and is turned by the angle.
type gauged struct {
	photo  tooltest.Frame
	centre complex128
	size   image.Point
	turn   float64 // in degrees
	// stretch is the share by which the photograph is too tall.
	stretch float64
}

// cut returns the region's pixels. `from` maps a position to the one whose grey value it shows, both from the centre.
func (g gauged) cut(from func(complex128) complex128) tooltest.Frame {
	p := g.photo.Pixels
	im := vision.Raster{Pix: p.Bytes, W: p.Width, H: p.Height, Channels: 1}
	turn := cmplx.Rect(1, g.turn*math.Pi/180)
	return tooltest.Frame{Pixels: tooltest.Render(g.size.X, g.size.Y, func(x, y float64) float64 {
		at := turn * from(complex(x-float64(g.size.X)/2, y-float64(g.size.Y)/2))
		return im.At(real(g.centre+at), imag(g.centre)+imag(at)*(1+g.stretch))
	})}
}

func photographs(t *testing.T, pattern string) (all []tooltest.Frame) {
	files, _ := filepath.Glob(filepath.Join(os.Getenv("INSPECTION_DATA"), pattern))
	if len(files) == 0 {
		t.Fatalf("$INSPECTION_DATA/%s has no files", pattern)
	}
	for _, file := range files {
		all = append(all, photograph(t, file))
	}
	return all
}

// inBox returns the same box of each photograph, or the whole photograph if the box is empty.
func inBox(t *testing.T, pattern string, box image.Rectangle) (all []gauged) {
	for _, f := range photographs(t, pattern) {
		r := box
		if r.Empty() {
			r = image.Rect(0, 0, f.Pixels.Width, f.Pixels.Height)
		}
		all = append(all, gauged{f, complex(float64(r.Min.X+r.Max.X)/2, float64(r.Min.Y+r.Max.Y)/2), r.Size(), 0, 0})
	}
	return all
}

// rodFeatures returns bores and shanks of the connecting rods. Each entry has a centre, and a radius or an angle.
func rodFeatures(t *testing.T) (bores, shanks []gauged) {
	for name, of := range map[string]struct{ bores, shanks [][3]int }{
		"00": {[][3]int{{52, 200, 13}, {110, 160, 14}, {122, 61, 13}}, [][3]int{{52, 136, -86}, {114, 111, -84}}},
		"12": {[][3]int{{150, 168, 14}, {164, 115, 15}, {46, 116, 14}}, [][3]int{{101, 168, -5}, {83, 77, -42}}},
		"21": {[][3]int{{201, 120, 17}, {85, 150, 16}, {138, 46, 17}}, [][3]int{{153, 168, -42}, {112, 96, -63}}},
		"31": {[][3]int{{34, 164, 16}, {130, 158, 18}, {225, 84, 17}}, [][3]int{{84, 158, -3}, {190, 150, -60}}},
		"33": {[][3]int{{105, 181, 17}, {150, 62, 17}}, [][3]int{{156, 139, -35}, {104, 113, -44}}},
		"47": {[][3]int{{133, 199, 16}, {46, 158, 17}, {210, 204, 16}}, [][3]int{{86, 178, 26}, {166, 151, 47}}},
		"90": {[][3]int{{114, 185, 14}, {54, 110, 16}, {122, 75, 14}}, [][3]int{{82, 147, 52}, {161, 118, 45}}},
		"92": {[][3]int{{206, 176, 15}, {227, 106, 15}, {31, 149, 15}}, [][3]int{{152, 176, 5}, {61, 93, -58}}},
		"98": {[][3]int{{110, 150, 16}, {35, 106, 13}, {209, 75, 14}}, [][3]int{{75, 127, 31}, {181, 133, -62}}},
	} {
		f := photographs(t, "photos/rods/TESI"+name+".bmp")[0]
		at := func(p [3]int) complex128 { return complex(float64(p[0]), float64(p[1])) }
		for _, p := range of.bores {
			bores = append(bores, gauged{f, at(p), image.Pt(2*p[2]+14, 2*p[2]+14), 0, 0})
		}
		for _, p := range of.shanks {
			shanks = append(shanks, gauged{f, at(p), image.Pt(44, 36), float64(p[2] - 90), 0})
		}
	}
	return bores, shanks
}

// twoPointTally counts the parts that have a reading, and the wrong verdicts by the fitted and by the two-point sizes.
type twoPointTally struct {
	parts           int
	stopped, passed [2]int
}

// add judges a good part, and a copy that is oval or tapered by 1.5 times the tolerance but has the same mean size. The
// limits lie around the part's own mean size, because the photographs have no common scale.
func (tally *twoPointTally) add(t *testing.T, g gauged, keys string) {
	box := fmt.Sprintf("box: [0, 0, %d, %d]", g.size.X, g.size.Y)
	judge := func(f tooltest.Frame, nominal, tolerance float64, more string) tooltest.Ruling {
		const format = "gauge: {unit: px, grey_outside: [0, 255], nominal: %g, tolerance: %g, %s%s}"
		return f.Judge(t, box, fmt.Sprintf(format, nominal, tolerance, keys, more))
	}
	good := g.cut(func(p complex128) complex128 { return p })
	got := judge(good, 1, 1, "")
	size := got.Number("reading")
	if math.IsNaN(size) {
		return
	}
	tally.parts++
	tolerance := min(max(2, 0.01*size), 8) // This is the least that the editor proposes without max_deviation.
	by := 1.5 * tolerance / size
	bad := g.cut(func(p complex128) complex128 {
		if strings.Contains(keys, "width") {
			return complex(real(p)/(1+by*imag(p)/(0.375*float64(g.size.Y))), imag(p))
		}
		return complex(real(p)/(1+by), imag(p)/(1-by))
	})
	for i, more := range []string{", two_point_px: none", ""} {
		got = judge(good, size, tolerance, more)
		if got.WantNear(t, "reading", size, 0); got.Verdict != inspection.Pass {
			tally.stopped[i]++
		}
		if judge(bad, size, tolerance, more).Verdict == inspection.Pass {
			tally.passed[i]++
		}
	}
}

// TestEverydayTwoPointSizes gives both error rates of gauges that have only their required keys. Run it with
// `make eval SUITE=tools`.
func TestEverydayTwoPointSizes(t *testing.T) {
	const (
		disc = "measure: diameter, object: dark, caliper: {pick: strongest}"
		bore = "measure: diameter, object: bright, caliper: {pick: strongest}"
		last = "measure: diameter, object: bright, caliper: {pick: last}"
		rim  = "measure: diameter, object: bright, caliper: {pick: strongest, ring: 0.6}"
		bar  = "measure: width, object: dark, caliper: {pick: strongest}"
	)
	whole := image.Rectangle{}
	washers := inBox(t, "gauging/washers/*.png", whole)
	bores, shanks := rodFeatures(t)
	square := slices.Clone(bores)
	for i := range square {
		square[i].stretch = 0.3
	}
	for _, c := range []struct {
		name, keys      string
		parts           []gauged
		stopped, passed int // These are the most wrong verdicts that the two-point sizes may give.
	}{
		{"washers", disc, washers, 0, 0},
		{"bores of washers", bore, washers, 0, 0},
		{"rings", disc, inBox(t, "gauging/rings/*.png", whole), 0, 0},
		{"caps of bottles", bar, inBox(t, "photos/cola/Normal/*", image.Rect(125, 12, 230, 40)), 0, 0},
		{"shanks of rods", bar, shanks, 0, 0},
		{"bores of rods, with square pixels", last, square, 0, 0},
		// These parts are oval in the photographs. The rods' camera has oblong pixels, and most castings are seen at a slant.
		{"bores of rods", last, bores, 26, 20},
		{"castings", rim, inBox(t, "teach/casting/*/good/*", whole), 43, 3},
	} {
		var tally twoPointTally
		for _, g := range c.parts {
			tally.add(t, g, c.keys)
		}
		t.Logf("%s: %d of %d have a reading. By the fitted and the two-point sizes: good stopped %v, bad passed %v",
			c.name, tally.parts, len(c.parts), tally.stopped, tally.passed)
		if 10*tally.parts < 9*len(c.parts) || tally.stopped[1] > c.stopped || tally.passed[1] > c.passed {
			t.Errorf("%s: MISSED", c.name)
		}
	}
}
