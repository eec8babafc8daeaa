package gauge

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

const (
	bottleBox  = "box: [20, 20, 60, 100]"
	firstLevel = "gauge: {measure: position, unit: px, nominal: 0, tolerance: 0.1, direction_deg: 90, " +
		"object: dark, grey_outside: [0, 255], caliper: {pick: first}}"
	fullRow, emptyRow = 60, 400
)

// These colours are those of real photographs. The amber is nearly as bright as the empty bottle.
var amber, cola = [3]float64{112, 84, 8}, [3]float64{24, 16, 12}

// gloss returns how much a moulded rib or a reflection brightens a point of a bottle.
type gloss func(x, y float64) float64

func ribAt(row, brightness float64) gloss {
	return func(_, y float64) float64 { return brightness * math.Erfc(math.Abs(y-row)-2.5) / 2 }
}

func highlight(x, _ float64) float64 { return 45 * math.Erfc(math.Abs(x-38)-4) / 2 }

// bottles renders a clear bottle for each row, filled up to about that row. The light varies by 8 %.
func bottles(seed uint64, drink [3]float64, shine gloss, rows ...float64) (all []tooltest.Frame) {
	random := rand.New(rand.NewPCG(seed, 1))
	for _, row := range rows {
		light := 0.92 + 0.16*random.Float64()
		row += 3*random.Float64() - 1.5
		p := inspection.Pixels{Size: inspection.Size{Width: 80, Height: 120}, Channels: 3}
		for i := range p.Width * p.Height {
			x := float64(i%p.Width) + 0.5
			y := float64(i/p.Width) + 0.5
			for k, air := range [3]float64{92, 89, 91} {
				level := light*(mix(air, drink[k], math.Erfc(row-y)/2)+shine(x, y)) + 2*random.NormFloat64()
				p.Bytes = append(p.Bytes, uint8(max(level, 0)))
			}
		}
		all = append(all, tooltest.Frame{Pixels: p})
	}
	return all
}

func fullBottles(seed uint64, drink [3]float64, shine gloss) []tooltest.Frame {
	return bottles(seed, drink, shine, fullRow, fullRow, fullRow, fullRow, fullRow, fullRow, fullRow, fullRow)
}

func countPassing(t *testing.T, tool string, all []tooltest.Frame) (n int) {
	t.Helper()
	for _, f := range all {
		if f.Judge(t, bottleBox, tool).Verdict == inspection.Pass {
			n++
		}
	}
	return n
}

func wantLevelChecked(t *testing.T, tool string, drink [3]float64, shine gloss) {
	t.Helper()
	good := fullBottles(3, drink, shine)
	bad := bottles(4, drink, shine, 5, 35, 75, 85, 140, emptyRow, emptyRow)
	if passing, escapes := countPassing(t, tool, good), countPassing(t, tool, bad); passing < len(good) || escapes > 0 {
		t.Errorf("%d of %d good bottles and %d bad ones pass %s", passing, len(good), escapes, tool)
	}
}

func TestNeitherARibNorAHighlightIsTakenForTheLevel(t *testing.T) {
	for name, c := range map[string]struct {
		drink [3]float64
		shine gloss
	}{
		"amber with a rib":               {amber, ribAt(fullRow-1, 70)},
		"cola with a rib":                {cola, ribAt(fullRow-1, 70)},
		"amber with a highlight":         {amber, highlight},
		"cola with a highlight":          {cola, highlight},
		"amber with a rib further above": {amber, ribAt(fullRow-10, 70)},
		"cola with a rib further above":  {cola, ribAt(fullRow-10, 70)},
		"green with a rib":               {[3]float64{50, 110, 80}, ribAt(fullRow-1, 70)},
	} {
		t.Run(name, func(t *testing.T) {
			good := fullBottles(1, c.drink, c.shine)
			tool, err := good[0].Propose(t, bottleBox, firstLevel)
			if err != nil {
				t.Fatal(err)
			}
			wantLevelChecked(t, tool, c.drink, c.shine)
			tool, _ = tooltest.ProposeLimits(t, bottleBox, tool, good...)
			wantLevelChecked(t, tool, c.drink, c.shine)
		})
	}
}

func TestBadBottlesMoveTheCalipersFromARibToTheLevel(t *testing.T) {
	const settings = "measure: position, unit: px, nominal: 43, tolerance: 4, direction_deg: 90, object: bright, " +
		"grey_outside: [50, 130], caliper: {pick: first, min_contrast: 25}"
	const onRib = "gauge: {" + settings + "}"
	for _, drink := range [][3]float64{amber, cola} {
		rib := ribAt(fullRow-1, 70)
		good := fullBottles(1, drink, rib)
		bad := bottles(2, drink, rib, 85, emptyRow)
		if got := countPassing(t, tooltest.Fit(t, bottleBox, onRib, good, nil), bad); got != len(bad) {
			t.Errorf("%d bad bottles pass without having chosen, want the settings to stay on the rib", got)
		}
		wantLevelChecked(t, tooltest.Fit(t, bottleBox, onRib, good, bad), drink, rib)

		typed := onRib + ", proposed: {" + strings.Replace(settings, "min_contrast: 25", "", 1) + "}"
		if got := tooltest.Fit(t, bottleBox, typed, good, bad); !strings.Contains(got, `"min_contrast":25`) ||
			strings.Contains(got, "yellow_blue") {
			t.Errorf("got %s, want the typed threshold in its own channel", got)
		}
	}
}

func TestLevelAndSideEdgeAreSearchedOnlyAlongTheirOwnAxis(t *testing.T) {
	upright := bottles(1, cola, highlight, emptyRow)[0]
	if tool, err := upright.Propose(t, bottleBox, firstLevel); err == nil {
		t.Errorf("got %s for a level, want a reason", tool)
	}
	sideways := strings.Replace(firstLevel, "direction_deg: 90", "direction_deg: 0", 1)
	if _, err := upright.Propose(t, bottleBox, sideways); err != nil {
		t.Errorf("a side edge: %v", err)
	}
}

func TestProposalPrefersTheEdgeThroughTheMiddle(t *testing.T) {
	f := scene(plain, layer{liquid(40), 90}, layer{liquid(0), 60})
	f.Judge(t, sceneRegion, propose(t, f, firstLevel)).WantNear(t, position, 60, 0.2)
}

func TestColourChannelNeedsColourAndStaysAPersonsChoice(t *testing.T) {
	tool := strings.Replace(firstLevel, "pick: first", "channel: yellow_blue, min_contrast: 5", 1)
	if !tooltest.Recipe(t, tool).Tools["t"].Colour || tooltest.Recipe(t, firstLevel).Tools["t"].Colour {
		t.Error("want frames to be decoded in colour only for a colour channel")
	}
	darkPart(liquid(0)).Judge(t, sceneRegion, tool).Want(t, inspection.Undetermined, "no colour")

	f := bottles(1, [3]float64{50, 40, 8}, highlight, fullRow)[0] // The grey edge is the stronger one.
	tool, err := f.Propose(t, bottleBox, tool)
	if err != nil || !strings.Contains(tool, "yellow_blue") {
		t.Fatalf("got %s and %v, want the chosen channel", tool, err)
	}
	inRGB := f.Judge(t, bottleBox, tool).Number(position)
	f.Pixels.BGR = true
	for i := 0; i < len(f.Pixels.Bytes); i += 3 {
		f.Pixels.Bytes[i], f.Pixels.Bytes[i+2] = f.Pixels.Bytes[i+2], f.Pixels.Bytes[i]
	}
	f.Judge(t, bottleBox, tool).WantNear(t, position, inRGB, 0.001)
}

func TestMoveToAnotherEdgeIsShownAndCanBeDeclined(t *testing.T) {
	const text = "{name: p, budget: 1s, image: {size: [80, 120]}, regions: [{name: r, tool: t, " + bottleBox + "}], " +
		"tools: {t: {gauge: {measure: position, unit: px, nominal: 52, tolerance: 4, direction_deg: 90, " +
		"object: bright, grey_outside: [50, 130], caliper: {pick: first, min_contrast: 25}}}}}"
	rib := ribAt(fullRow-10, 70)
	good := fullBottles(1, cola, rib)
	bad := bottles(2, cola, rib, 85, 90)
	_, choices := tooltest.FitRecipe(t, text, good, bad)
	if len(choices) != 1 || choices[0].Move == nil {
		t.Fatalf("got %+v, want a move", choices)
	}
	move := choices[0].Move
	if from, to := move.Before[0].From.Y, move.After[0].From.Y; from > fullRow-10 || to-from < 4 {
		t.Errorf("got a move from row %g to row %g, want one down from the top of the rib", from, to)
	}
	if _, choices = tooltest.FitRecipe(t, text, good, bad, "t"); len(choices) > 0 && choices[0].Move != nil {
		t.Errorf("got %+v, want the declined move to be left out", choices)
	}
}
