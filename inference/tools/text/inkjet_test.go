package text_test

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/cmplx"
	"os"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/text"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// dotFont is a font in testdata/dot-fonts.txt, where it has the given field of each line.
type dotFont struct{ field, columns, rows int }

var font5x5, font5x7 = dotFont{1, 5, 5}, dotFont{2, 5, 7}

// print returns the grey levels of flawless lines whose first dot is at (left, top). The dots are 5 px apart.
func (f dotFont) print(t testing.TB, left, top float64, lines ...string) func(x, y float64) float64 {
	t.Helper()
	file, err := os.ReadFile("testdata/dot-fonts.txt")
	if err != nil {
		t.Fatal(err)
	}
	var glyphs [256][]byte
	for line := range strings.Lines(string(file)) {
		glyphs[line[0]], _ = hex.DecodeString(strings.Fields(line)[f.field])
	}
	return func(x, y float64) float64 {
		u, v := int(math.Round((x-left)/5)), int(math.Round((y-top)/5))
		line, row, place, column := v/(f.rows+2), v%(f.rows+2), u/(f.columns+1), u%(f.columns+1)
		if min(u, v) < 0 || line >= len(lines) || place >= len(lines[line]) {
			return paper
		}
		if dots := glyphs[lines[line][place]]; row >= len(dots) || int(dots[row])<<1>>(f.columns-column)&1 == 0 {
			return paper
		}
		return paper + (ink-paper)*math.Erfc(math.Hypot(x-left-5*float64(u), y-top-5*float64(v))-2.3)/2
	}
}

// moved renders a scene that is turned about the middle of the image, and then shifted.
func moved(w, h int, scene func(x, y float64) float64, degrees float64, shift complex128) inspection.Pixels {
	middle, back := complex(float64(w), float64(h))/2, cmplx.Rect(1, -degrees*math.Pi/180)
	return tooltest.Render(w, h, func(x, y float64) float64 {
		p := (complex(x, y)-shift-middle)*back + middle
		return scene(real(p), imag(p))
	})
}

// twoLines returns a recipe with the tools "a" and "b", each with a box and its keys.
func twoLines(t *testing.T, boxA, keysA, boxB, keysB string) *inspection.Recipe {
	t.Helper()
	const yaml = `{name: a, budget: 1s, image: {size: any},
  regions: [{name: a, tool: a, %s}, {name: b, tool: b, %s}], tools: {a: {%s}, b: {%s}}}`
	r, err := recipe.Parse("a.yaml", fmt.Appendf(nil, yaml, boxA, boxB, tool(keysA), tool(keysB)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

const (
	lotLine, dateLine = "LOT A2741 KR 0815", "EXP 23 06 2029 L4"
	lotBox, dateBox   = "box: [40, 71, 600, 123]", "box: [40, 116, 600, 168]"
	searchKeys        = "search_px: 40, search_deg: 8, expect: "
)

func TestLineIsChosenByItsOrder(t *testing.T) {
	testenv.Need(t, load(lot))
	r := twoLines(t, lotBox, searchKeys+lotLine, dateBox, searchKeys+dateLine)
	const wrongDate = "EXP 23 06 2027 L4"
	good, notFound := []string{lotLine, dateLine}, [2]string{text.ClassLines, text.ClassLines}
	for _, c := range []struct {
		lines   []string
		degrees float64
		shift   complex128
		want    [2]string
	}{
		{lines: good, degrees: 5},
		{lines: good, degrees: -5, shift: 38 + 18i},
		{lines: good, shift: -30i},
		{lines: good, shift: -75i, want: notFound},
		{lines: []string{lotLine, wrongDate}, degrees: 3, want: [2]string{"", text.ClassWrong}},
		// The right date lies in the date's box, but is the first line.
		{lines: []string{dateLine, wrongDate}, shift: 40i, want: [2]string{text.ClassWrong, text.ClassWrong}},
		// The surplus digit reaches out of the box, and then out of the frame.
		{lines: []string{lotLine, dateLine + "7"}, shift: 12, want: [2]string{"", text.ClassWrong}},
		{lines: []string{lotLine, dateLine + "7"}, shift: 64, want: notFound},
		{lines: []string{"", dateLine}, want: notFound},
		{lines: []string{lotLine, dateLine, wrongDate}, degrees: 2, want: notFound},
		{lines: []string{lotLine, dateLine, "L4"}, shift: 20i, want: notFound},
		{want: notFound},
	} {
		p := moved(640, 240, font5x7.print(t, 70, 82, c.lines...), c.degrees, c.shift)
		for i, g := range r.Regions {
			checker := r.Tools[g.Tool].Checker
			output, err := checker.Run(&inspection.SavedCrop{Of: g, Pixels: p})
			result := checker.Judge(inspection.Observation{Output: output})
			got := result.Undetermined
			for _, d := range result.Defects {
				got += d.Class
			}
			if err != nil || got != c.want[i] {
				t.Errorf("%v, line %d: got %+v, %v", c, i+1, result, err)
			}
		}
	}
}

// The gaps between the rows of dots fall differently on the search's pixels for each height of the box.
func TestRowsOfDotsAreOneLine(t *testing.T) {
	c := tooltest.Recipe(t, "text: {model_dir: /m, lines_below: 1, "+searchKeys+"A}").Tools["t"].Checker
	for _, font := range []dotFont{font5x5, font5x7, {3, 7, 9}} {
		for i, line := range []string{"LOT 9VX82N", "LOT Z958AG", "22 02 2027", "L7"} {
			p := moved(440, 160, font.print(t, 20, 52.5, line, "EXP 8C92KD"), float64(i/2*3), 0)
			for pad := 2.0; pad < float64(3*font.rows); pad += 2 {
				box := inspection.Box{X1: 5, Y1: 50 - pad, X2: 430, Y2: 50 + float64(5*font.rows) + pad}
				crop := &inspection.SavedCrop{Of: inspection.Region{Polygon: box.Polygon()}, Pixels: p}
				if fault := text.FindLine(c, crop); fault != "" {
					t.Errorf("%s in %v, with %g px around it: %s", line, font, pad, fault)
				}
			}
		}
	}
}

func TestStrongLineDoesNotHideAFaintOne(t *testing.T) {
	c := tooltest.Recipe(t, "text: {model_dir: /m, "+searchKeys+"A}").Tools["t"].Checker
	strong, faint := font5x7.print(t, 70, 82, dateLine), font5x7.print(t, 70, 127, lotLine)
	region := inspection.Region{Polygon: inspection.Box{X1: 40, Y1: 116, X2: 600, Y2: 168}.Polygon()}
	for _, share := range []float64{0, 0.22} {
		p := tooltest.Render(640, 240, func(x, y float64) float64 { return strong(x, y) + share*(faint(x, y)-paper) })
		if fault := text.FindLine(c, &inspection.SavedCrop{Of: region, Pixels: p}); (fault != "") != (share > 0) {
			t.Errorf("with a line of %g times the contrast: got %q", share, fault)
		}
	}
}

func TestProposedSearchFollowsLightPrintOnATurnedPart(t *testing.T) {
	testenv.Need(t, load(lot))
	dark := font5x7.print(t, 70, 82, lotLine, dateLine)
	down := func(x, y float64) float64 { return 255 - dark(y, 240-x) }
	const box = "box: [72, 40, 124, 600]"
	proposed, err := tooltest.Frame{Pixels: moved(240, 640, down, 0, 0)}.Propose(t, box, tool(lot))
	if err != nil || !strings.Contains(proposed, `"lines_above":1`) ||
		!strings.Contains(proposed, `"verify_signs":true`) {
		t.Fatalf("got %s, %v", proposed, err)
	}
	turned := tooltest.Frame{Pixels: moved(240, 640, down, 184, 25), Pose: inspection.Pose{X: 240, Y: 640, Angle: 180}}
	turned.Judge(t, box, proposed).Want(t, inspection.Pass, "")
}

func TestNoSearchIsProposedForAPieceOfALine(t *testing.T) {
	testenv.Need(t, load(lot))
	f := tooltest.Frame{Pixels: tooltest.Render(640, 240, font5x7.print(t, 70, 82, lotLine))}
	if got, err := f.Propose(
		t,
		"box: [175, 71, 350, 123]",
		tool(lot),
	); err != nil ||
		strings.Contains(got, "search_px") {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestDotFonts(t *testing.T) {
	testenv.Need(t, load(lot))
	for _, c := range []struct {
		font        dotFont
		shown, keys string
		want        inspection.Verdict
	}{
		{font5x7, "2741V", "2741V, alike: UV", inspection.Pass},
		{font5x7, "27V41", "27V41, alike: UV", inspection.Pass},
		{font5x7, "TRVK", "TRVK, alike: UV", inspection.Pass},
		{font5x7, "TRVK", "TRYK, alike: UV", inspection.Fail},
		{font5x5, "PA4UKND7", "PA4UKND7, join_dots: true", inspection.Pass},
	} {
		h := 8 * c.font.rows
		f := tooltest.Frame{Pixels: tooltest.Render(400, h, c.font.print(t, 20, float64(h)/4, "LOT "+c.shown))}
		f.Judge(t, fmt.Sprintf("box: [0, 0, 400, %d]", h), tool("expect: LOT "+c.keys)).Want(t, c.want, "")
	}
}

func TestPrintedSignsAreVerified(t *testing.T) {
	testenv.Need(t, load(lot))
	lines := []string{"DOSE 2.5 MG", "DOSE 25 MG", "DOSE -25 MG"}
	for _, shown := range lines {
		f := tooltest.Frame{Pixels: tooltest.Render(width, height, label(t, shown))}
		for _, expected := range lines {
			got := f.Judge(t, wholeLabel, tool("verify_signs: true, expect: "+expected))
			if (got.Verdict == inspection.Pass) != (shown == expected) {
				t.Errorf("%s as %s: got %v (%s)", shown, expected, got.Verdict, got.Detail)
			}
		}
	}
}
