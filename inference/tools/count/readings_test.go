package count_test

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

const (
	wholePack  = "box: [0, 0, 270, 100]"
	firstCount = "count: {object: dark, min: 1, max: 1, diameter_px: 40}"
)

// layer is a coloured shape. outside gives the distance from its edge, for a point relative to the pocket's centre.
type layer struct {
	outside func(u, v float64) float64
	colour  [3]float64
}

func neutral(grey float64) [3]float64 { return [3]float64{grey, grey, grey} }

func roundLayer(radius, shift, grey float64) layer {
	return layer{func(u, v float64) float64 { return math.Hypot(u-shift, v) - radius }, neutral(grey)}
}

func capsuleHalf(side, grey float64) layer {
	return layer{func(u, v float64) float64 {
		return max(math.Hypot(u, max(math.Abs(v)-25, 0))-17, side*v-1)
	}, neutral(grey)}
}

// pack draws three pockets on a foil. The middle pocket has the layers `odd`, and the others have `usual`.
func pack(foil, light float64, usual, odd []layer) tooltest.Frame {
	p := inspection.Pixels{Size: inspection.Size{Width: 270, Height: 100}, Channels: 3}
	random := rand.New(rand.NewPCG(1, 2))
	for i := range p.Width * p.Height {
		colour := neutral(foil)
		for _, l := range [][]layer{usual, odd, usual}[i%p.Width/90] {
			cover := math.Erfc(l.outside(float64(i%90-45), float64(i/p.Width-50))/1.2) / 2
			for k := range colour {
				colour[k] += cover * (l.colour[k] - colour[k])
			}
		}
		for _, v := range colour {
			p.Bytes = append(p.Bytes, uint8(min(max(light*v+3*random.NormFloat64(), 0), 255)))
		}
	}
	return tooltest.Frame{Pixels: p}
}

func TestProposalFailsAnEmptyPocketInAnyLight(t *testing.T) {
	for name, c := range map[string]struct {
		foil    float64
		layers  []layer // A bad pocket lacks the last layer.
		reading string  // reading is empty if nothing should be asked.
	}{
		"a dull pocket":            {70, []layer{roundLayer(30, 0, 95), roundLayer(26, 0, 225)}, ""},
		"a shining pocket":         {70, []layer{roundLayer(30, 0, 170), roundLayer(26, 0, 225)}, "inner"},
		"on black foil":            {5, []layer{roundLayer(30, 0, 180), roundLayer(26, 0, 215)}, "inner"},
		"a tablet at the wall":     {70, []layer{roundLayer(32, 0, 170), roundLayer(26, 6, 225)}, "inner"},
		"a pocket that outshines":  {50, []layer{roundLayer(34, 0, 210), roundLayer(26, 0, 160)}, "inner"},
		"a dark part, dark nest":   {200, []layer{roundLayer(36, 0, 70), roundLayer(26, 0, 35)}, "inner"},
		"a dark part, bright nest": {100, []layer{roundLayer(38, 0, 210), roundLayer(26, 0, 30)}, "inner"},
		"a part like the belt":     {60, []layer{roundLayer(38, 0, 200), roundLayer(26, 0, 60)}, "plain"},
		"a small part":             {60, []layer{roundLayer(38, 0, 150), roundLayer(13, 0, 210)}, "whole"},
		"a capsule":                {130, []layer{capsuleHalf(1, 225), capsuleHalf(-1, 40)}, "whole"},
		"a pale capsule":           {40, []layer{capsuleHalf(1, 210), capsuleHalf(-1, 140)}, "whole"},
	} {
		t.Run(name, func(t *testing.T) {
			good := pack(c.foil, 1, c.layers, c.layers)
			good.Interview = &inspection.Interview{}
			tool, err := good.Propose(t, wholePack, firstCount)
			if err != nil {
				t.Fatal(err)
			}
			t.Log(tool)
			chosen := ""
			for _, q := range good.Interview.Questions {
				chosen += q.Chosen
			}
			if chosen != c.reading {
				t.Errorf("got the reading %q, want %q", chosen, c.reading)
			}
			empty := c.layers[:1]
			for _, light := range []float64{0.8, 1.2} {
				pack(c.foil, light, c.layers, c.layers).Judge(t, wholePack, tool).Want(t, inspection.Pass, "")
				pack(c.foil, light, c.layers, empty).Judge(t, wholePack, tool).Want(t, inspection.Fail, "")
				pack(c.foil, light, empty, empty).Judge(t, wholePack, tool).Want(t, inspection.Fail, "")
			}
		})
	}
}

func TestProposalFailsAnObjectOfAnotherKind(t *testing.T) {
	white := []layer{roundLayer(30, 0, 215)}
	capsule := []layer{capsuleHalf(1, 225), capsuleHalf(-1, 40)}
	oblong := func(u, v float64) float64 { return math.Hypot(u*1.12, v/1.12) - 30 }
	square := func(u, v float64) float64 { return max(math.Abs(u), math.Abs(v)) - 26.6 }
	for _, c := range []struct {
		usual, odd []layer
		detail     string
	}{
		{white, []layer{{white[0].outside, [3]float64{225, 215, 40}}}, "another colour"},
		{white, []layer{{white[0].outside, [3]float64{230, 205, 210}}}, "another colour"},
		{white, []layer{{oblong, neutral(215)}}, "aspect_ratio"},
		{white, []layer{{square, neutral(215)}}, "circularity"},
		{capsule, []layer{capsuleHalf(1, 225), capsuleHalf(-1, 225)}, "grey levels"},
	} {
		tool, err := pack(110, 1, c.usual, c.usual).Propose(t, wholePack, firstCount)
		if err != nil {
			t.Fatal(err)
		}
		pack(110, 1, c.usual, c.odd).Judge(t, wholePack, tool).Want(t, inspection.Fail, c.detail)
	}
}

func TestHolesAreCountedOnRequest(t *testing.T) {
	plate := []layer{roundLayer(40, 0, 30), roundLayer(9, -18, 210), roundLayer(5, 18, 210)}
	good := pack(210, 1, plate, plate)
	good.Interview = &inspection.Interview{Answers: map[string]string{"object": "holes"}}
	tool, err := good.Propose(t, wholePack, firstCount)
	if err != nil {
		t.Fatal(err)
	}
	good.Judge(t, wholePack, tool).Want(t, inspection.Pass, "")
	pack(210, 1, plate, plate[:2]).Judge(t, wholePack, tool).Want(t, inspection.Fail, "count 5")
}

func TestColourIsRecordedOnlyIfTheObjectsAreAlike(t *testing.T) {
	white := []layer{roundLayer(30, 0, 200)}
	yellow := []layer{{white[0].outside, [3]float64{225, 215, 40}}}
	mixed, err := pack(50, 1, white, yellow).Propose(t, wholePack, firstCount)
	if err != nil || !strings.Contains(mixed, `"colour":"any"`) {
		t.Errorf("got %s, %v; want any colour", mixed, err)
	}
	tool, _ := pack(50, 1, yellow, yellow).Propose(t, wholePack, firstCount)
	pack(50, 1.2, yellow, yellow).Judge(t, wholePack, tool).Want(t, inspection.Pass, "")
	grey := tooltest.Frame{Pixels: tooltest.Render(270, 100, func(x, _ float64) float64 { return x })}
	grey.Judge(t, wholePack, tool).Want(t, inspection.Undetermined, "no colour")
}
