package binding

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const (
	inPixels = "gauge: {measure: diameter, object: dark, unit: px, nominal: 24, tolerance: 0.15, max_deviation: 0.1, " +
		"caliper: {pick: strongest}, grey_outside: [0, 255]}"
	lamp   = "brightness: {min: 10, max: 60}"
	folder = "folder" // the camera on the line "samples"
)

// succeed activates a successor of the current recipe. The cameras then use that successor.
func (n *testNode) succeed(name, tool, more string) {
	more += "\nreplaces: " + n.product
	n.product += "-b"
	n.apply(name, tool, more)
}

// move adds a calibration which shows that camera "a" has moved.
func (n *testNode) move(name string) {
	c := inspection.ConfigChange{Kind: inspection.RevisionCalibration, Name: "L/S/a"}
	c.Body = []byte(`{"fit": {}, "move_factor": 0.99}`)
	c.Digest = fmt.Sprintf("%064d%s", len(n.plant.History(c.Kind, c.Name)), name)
	n.revise(c)
}

func TestAConstantHoldsAtItsOrigin(t *testing.T) {
	for _, c := range []struct{ tool, more string }{
		{red + ", origin: ORIGIN", ""},
		{inPixels + ", origin: ORIGIN", ""},
		{withMaster("") + ", origin: ORIGIN", typed},
		{ring, typed + "\npx_per_mm_origin: ORIGIN"},
		{"model: m, " + sized, "px_per_mm: {'*': 10}\npx_per_mm_origin: {'*': ORIGIN}"},
	} {
		n := newNode(t)
		from := func(origin string) {
			n.product += "-copy"
			n.apply("t", strings.Replace(c.tool, "ORIGIN", origin, 1), strings.Replace(c.more, "ORIGIN", origin, 1))
		}
		from("file")
		n.want("a", fromFile)
		must(t, n.show("a", 0))
		n.want("a", "")
		n.want(folder, "")
		n.want("b", fromFile)

		from("L/S/a")
		n.want("b", otherCamera)
		n.want(folder, "")
		must(t, n.show("b", 0))
		n.want("a", "")
		n.want("b", "")
	}
}

func TestAnOriginVouchesOnlyForItsOwnConstant(t *testing.T) {
	n := newNode(t)
	n.apply("t", ring+", origin: L/S/a", typed+"\npx_per_mm_origin: file")
	n.want("a", fromFile)
	n.apply("t", red+", origin: [L/S/a, L/S/b]", "")
	n.want("a", otherCamera)
	n.apply("t", ring, typed)
	n.want("a", "")
	n.apply("new", ring+", origin: L/S/b", typed)
	n.want("b", otherCamera)
}

func TestLimitsFromAnUnconfirmedImageNeedAKnownPart(t *testing.T) {
	n := newNode(t)
	n.apply("t", lamp, "")
	n.want("a", "")
	must(t, n.show("b", 0))
	n.wantStopped(lamp+", origin: L/S/b", "")
	n.wantStopped(lamp+", origin: L/S/c", "", "L/S/a", "L/S/b")
	n.wantStopped(lamp+", origin: file", "", "L/S/a", "L/S/b")
}

func TestAnEditUnderTheSameOriginStopsOnlyTwinLines(t *testing.T) {
	const origin = "\npx_per_mm_origin: L/S/a"
	n := newNode(t)
	n.apply("t", ring, typed+"\npx_per_mm_origin: file")
	n.want(folder, "")
	for _, scale := range []string{"px_per_mm: 9", typed} {
		n.apply("t", ring, scale+origin)
		n.want("a", "")
	}
	must(t, n.show("b", 0))
	n.apply("t", ring, "px_per_mm: 9.9"+origin)
	n.want("a", edited)
}

func TestAWrongOriginIsRefused(t *testing.T) {
	for _, origin := range []string{"files", "L/a", "L//a", "7", "[[file]]", "{a: b}", "''"} {
		for _, text := range [][]byte{
			recipeText("t", red+", origin: "+origin, ""),
			recipeText("t", ring, typed+"\npx_per_mm_origin: "+origin),
		} {
			if _, err := recipe.Parse("part.yaml", text, nil); !strings.Contains(fmt.Sprint(err), "LINE/STATION") {
				t.Errorf("%s: got %v", text, err)
			}
		}
	}
}

func TestAConstantOfTwoViewsBindsToOneCamera(t *testing.T) {
	const ownScales = "px_per_mm: {top: 10, side: 10}"
	for _, c := range []struct {
		tool, sideTool, scale string
		want                  cause
	}{
		{red, "t", "", otherCamera},
		{red, "u", "", ""},
		{ring, "u", typed, otherCamera},
		{ring, "t", ownScales, ""},
		{withMaster(""), "t", ownScales, otherCamera},
	} {
		n := newNode(t)
		text := fmt.Sprintf(`name: part
budget: 1s
image: {size: [99, 99]}
views: [top, side]
%s
regions:
  - {name: r, view: top, tool: t, box: [0, 0, 99, 99]}
  - {name: q, view: side, tool: %s, box: [0, 0, 99, 99]}
tools:
  t: {%s}
`, c.scale, c.sideTool, c.tool)
		if c.sideTool == "u" {
			text += "  u: {" + c.tool + "}\n"
		}
		n.applyText([]byte(text))
		// Another node accepts the side's camera at the same time, but saves that later.
		racer := &testNode{t: t, product: n.product, view: "side"}
		racer.open(n.store)
		racer.judge(racer.job("b"), "")
		n.view = "top"
		n.want("a", "")
		n.view = "side"
		n.want("b", c.want)
		racer.saveAll(t.Context())
		racer.want("b", c.want)
	}
}

func TestASuccessorTakesOverUnchangedConstants(t *testing.T) {
	n := newNode(t)
	n.apply("t", ring, typed)
	n.want("a", "")
	must(t, n.show("b", 0))
	n.succeed("t", ring, typed) // This successor never runs.
	n.succeed("renamed", ring, typed)
	n.want("c", otherCamera)
	n.want("a", "")
	n.apply("renamed", ring, typed) // The bindings outlast the key "replaces".
	n.restart()
	n.want("b", "")

	n.succeed("t", withMaster(""), typed)
	n.want("c", otherCamera)
	n.succeed("t", ring, "px_per_mm: 9")
	n.want("c", "")
	n.want("a", otherCamera)
	n.restore()
	n.succeed("t", ring, "px_per_mm: 9")
	n.want("c", restored)
	must(t, n.show("c", 0))
	n.succeed("t", ring, "px_per_mm: 9\nimported: true")
	n.want("c", imported)
}

func TestOnlyAnotherKnownSerialEndsABinding(t *testing.T) {
	n := newNode(t)
	for _, n.product = range []string{"idle", "part"} {
		n.apply("t", withMaster(", camera: L/S/a"), typed)
		n.want("a", "")
	}
	for _, n.serial = range []string{"111", "", "111"} {
		n.want("a", "")
	}
	n.restart()
	n.serial = "222"
	n.want("a", replaced)
	if got := fmt.Sprint(n.warnings(t.Context())); !strings.Contains(got, explanations[replaced]) {
		t.Errorf("got the warnings %s", got)
	}
	n.apply("renamed", red, "")
	n.want("a", replaced)
	must(t, n.show("a", 0))
	n.want("a", "")
	n.product = "idle"
	n.want("a", replaced)
	must(t, n.show("a", 0))
	n.want("a", "")
	n.serial = "111"
	n.want("a", replaced)
}

func TestAMoveEndsTheCamerasOtherScales(t *testing.T) {
	for _, c := range []struct {
		tool, more string
		want       cause
	}{
		{ring, typed, moved},
		{withMaster(", camera: L/S/a"), typed, moved},
		{ring, "calibration: tall", moved},
		{inPixels, "", moved},
		{"model: m, " + sized, typed, moved},
		{red, "", ""},
	} {
		n := newNode(t)
		n.calibrate("tall")
		n.apply("t", c.tool, c.more)
		n.want("a", "")
		n.calibrate("flat")
		n.want("a", "")
		n.move("flat")
		n.want("a", c.want)
		n.apply("renamed", c.tool, c.more)
		n.want("a", c.want)
		must(t, n.show("a", 0))
		n.want("a", "")
		n.product = "new"
		n.apply("t", ring, typed)
		n.want("a", "")
	}
}

func TestASizeInPixelsFollowsTheSensorRegion(t *testing.T) {
	n := newNode(t)
	n.apply("t", inPixels, "")
	n.want("a", "")
	n.calibrate("")
	n.want("a", "")
	binned := n.job("a")
	binned.Frame.Sensor = "99x99+0+0 binning 2"
	n.judge(binned, opticsChanged)
}
