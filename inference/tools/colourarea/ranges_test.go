package colourarea

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

var (
	navy = rgb{47, 54, 68}
	belt = rgb{53, 68, 54}
)

// noisyCap draws a cap with a darker groove, in an image with sensor noise. Its light varies by 8 % around `light`.
func noisyCap(colour, behind rgb, light float64, seed uint64) tooltest.Frame {
	random := rand.New(rand.NewPCG(seed, 1))
	light *= 0.92 + 0.16*random.Float64()
	p := inspection.Pixels{Size: inspection.Size{Width: 80, Height: 80}, Channels: 3}
	for i := range 80 * 80 {
		radius := math.Hypot(float64(i%80)-40, float64(i/80)-40)
		for channel, level := range colour {
			if radius > 30 {
				level = behind[channel]
			} else if colour != behind && math.Abs(radius-24) < 2 {
				level *= 0.8
			}
			p.Bytes = append(p.Bytes, uint8(min(max(level*light+2*random.NormFloat64(), 0), math.MaxUint8)))
		}
	}
	return tooltest.Frame{Pixels: p}
}

func tenCaps(colour, behind rgb) (all []tooltest.Frame) {
	for seed := range uint64(10) {
		all = append(all, noisyCap(colour, behind, 1, seed))
	}
	return all
}

func TestDullCapsAreToldFromTheirBelts(t *testing.T) {
	for name, c := range map[string]struct{ colour, behind rgb }{
		"navy on green":      {navy, belt},
		"green on navy":      {belt, navy},
		"brown on grey":      {rgb{70, 55, 48}, rgb{62, 62, 62}},
		"slate on green":     {rgb{55, 58, 64}, belt},
		"black on green":     {rgb{45, 45, 45}, belt},
		"navy on light blue": {navy, rgb{94, 108, 136}},
		"red in dim light":   {rgb{32, 10, 10}, rgb{28, 26, 22}},
		"cream on white":     {rgb{200, 192, 172}, rgb{200, 200, 200}},
	} {
		for how, at := range map[string]string{"clicked": "40,40", "dominant": ""} {
			t.Run(name+", "+how, func(t *testing.T) {
				good := tenCaps(c.colour, c.behind)
				first := click(t, good[0], at)
				fitted, _ := tooltest.ProposeLimits(t, region, first, good...)
				for _, tool := range []string{first, fitted} {
					for seed, light := range []float64{0.85, 1, 1.15} {
						noisyCap(c.colour, c.behind, light, 20+uint64(seed)).Judge(t, region, tool).
							Want(t, inspection.Pass, "")
						if got := noisyCap(
							c.behind,
							c.behind,
							light,
							30,
						).Judge(t, region, tool); got.Verdict == inspection.Pass {
							t.Errorf("the empty belt passes in %g times the light: %s", light, tool)
						}
					}
				}
			})
		}
	}
}

func TestNoProposalIfTheBeltHasTheColourToo(t *testing.T) {
	for _, box := range []string{region, "box: [25, 25, 55, 55]"} {
		f := noisyCap(navy, rgb{48, 55, 68}, 1, 1)
		f.Interview = &inspection.Interview{Answers: map[string]string{clickAnswer: "40,40"}}
		if tool, err := f.Propose(t, box, untaught); err == nil || !strings.Contains(err.Error(), "surrounds") {
			t.Errorf("%s: got %s, %v; want a refusal", box, tool, err)
		}
	}
}

func TestRegionWithinTheCapLeavesOutTheBeltAroundIt(t *testing.T) {
	const within = "box: [28, 28, 52, 52]"
	tool, err := noisyCap(rgb{45, 45, 45}, belt, 1, 1).Propose(t, within, untaught)
	if err != nil {
		t.Fatal(err)
	}
	noisyCap(belt, belt, 1, 2).Judge(t, within, tool).Want(t, inspection.Fail, "")
}

func TestGoodImagesTellLightAndDarkVariantsApart(t *testing.T) {
	dark := rgb{30, 50, 100}
	light := rgb{51, 85, 170}
	for own, other := range map[rgb]rgb{dark: light, light: dark} {
		good := tenCaps(own, cardboard)
		tool := click(t, good[0], "40,40")
		noisyCap(other, cardboard, 1, 20).Judge(t, region, tool).Want(t, inspection.Pass, "")
		tool, _ = tooltest.ProposeLimits(t, region, tool, good...)
		noisyCap(other, cardboard, 1, 20).Judge(t, region, tool).Want(t, inspection.Fail, "")
		for _, gain := range []float64{0.8, 1.2} {
			noisyCap(own, cardboard, gain, 21).Judge(t, region, tool).Want(t, inspection.Pass, "")
		}
	}
}

// The groove of a light cap is as dark as a dark cap, so no range of brightness alone tells the two apart.
func TestMedianTellsVariantsApartWhoseShadesOverlap(t *testing.T) {
	dark := rgb{50, 62, 79}
	light := rgb{86, 110, 126}
	for own, other := range map[rgb]rgb{dark: light, light: dark} {
		good := tenCaps(own, belt)
		tool := tooltest.Fit(t, region, click(t, good[0], "40,40"), good, nil)
		for seed := range uint64(20) {
			noisyCap(other, belt, 1, 20+seed).Judge(t, region, tool).Want(t, inspection.Fail, "")
			noisyCap(own, belt, 1, 20+seed).Judge(t, region, tool).Want(t, inspection.Pass, "")
		}
	}
}

func TestGoodImagesDoNotNarrowTheRangeOfAStain(t *testing.T) {
	const tool = reds + "brightness: [20, 255], max: 30}"
	speck := dot(2, red, cardboard, 1, plain)
	fitted, _ := tooltest.ProposeLimits(t, region, tool, speck, speck, speck, speck, speck)
	dot(20, rgb{80, 12, 14}, cardboard, 1, plain).Judge(t, region, fitted).Want(t, inspection.Fail, "")
}

func TestBadImagesChooseANarrowerRange(t *testing.T) {
	orange := rgb{200, 60, 30} // Its hue is only 12 degrees from that of red.
	good := tenCaps(red, cardboard)
	first := click(t, good[0], "40,40")
	unseen := noisyCap(orange, cardboard, 1, 20)
	unseen.Judge(t, region, tooltest.Fit(t, region, first, good, nil)).Want(t, inspection.Pass, "")
	fitted := tooltest.Fit(t, region, first, good, tenCaps(orange, cardboard)[:2])
	unseen.Judge(t, region, fitted).Want(t, inspection.Fail, "")
	for _, gain := range []float64{0.8, 1.2} {
		noisyCap(red, cardboard, gain, 21).Judge(t, region, fitted).Want(t, inspection.Pass, "")
	}
	typed := first + ", proposed: {min: 1}"
	unseen.Judge(t, region, tooltest.Fit(t, region, typed, good, []tooltest.Frame{unseen})).Want(t, inspection.Pass, "")
}
