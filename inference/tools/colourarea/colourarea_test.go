package colourarea

import (
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

const (
	region   = "box: [0, 0, 80, 80]"
	untaught = "colour_area: {min: 50}"
	reds     = "colour_area: {hue: [345, 15], saturation: [50, 100], "
)

type rgb [3]float64

var (
	red       = rgb{200, 30, 34}
	cardboard = rgb{190, 160, 120}
)

func plain(_, _ float64) float64 { return 0 }

// dot draws a disc in the middle of an image of 80 x 80 px. The light falls from 1 at the left to `light` at the right.
func dot(radius float64, colour, behind rgb, light float64, ground tooltest.Ground) tooltest.Frame {
	p := inspection.Pixels{Size: inspection.Size{Width: 80, Height: 80}, Channels: 3}
	for i := range 80 * 80 {
		x := float64(i%80) + 0.5
		y := float64(i/80) + 0.5
		for channel, level := range colour {
			if math.Hypot(x-40, y-40) > radius {
				level = behind[channel] + ground(x, y)
			}
			p.Bytes = append(p.Bytes, uint8(level*(1+(light-1)*x/80)))
		}
	}
	return tooltest.Frame{Pixels: p}
}

func click(t *testing.T, f tooltest.Frame, at string) string {
	t.Helper()
	f.Interview = &inspection.Interview{Answers: map[string]string{clickAnswer: at}}
	tool, err := f.Propose(t, region, untaught)
	if err != nil {
		t.Fatal(err)
	}
	return tool
}

func TestSweepsOfClickedColours(t *testing.T) {
	for name, c := range map[string]struct{ colour, behind rgb }{
		"red cap":      {red, cardboard},
		"amber glue":   {rgb{190, 145, 85}, cardboard},
		"white label":  {rgb{235, 235, 230}, cardboard},
		"black grease": {rgb{25, 22, 20}, cardboard},
		"grey on grey": {rgb{150, 150, 150}, rgb{190, 190, 190}},
	} {
		t.Run(name, func(t *testing.T) {
			good := dot(20, c.colour, c.behind, 1, plain)
			tool := click(t, good, "40,40")
			good.Judge(t, region, tool).WantNear(t, coverageName, 19.6, 0.2)
			sweep := func(fault string, sign float64) tooltest.Sweep {
				draw := func(s tooltest.Step) inspection.Pixels {
					return dot(20+sign*s.Size, c.colour, c.behind, s.Shade, s.Ground).Pixels
				}
				sizes := []float64{7, 15, 50}
				return tooltest.Sweep{Fault: fault, Sizes: sizes, Beyond: 7, Shades: []float64{1, 0.97}, Draw: draw}
			}
			tooltest.RunSweeps(t, tooltest.Subject{
				Judge: func(t testing.TB, p inspection.Pixels) tooltest.Ruling {
					return tooltest.Frame{Pixels: p}.Judge(t, region, tool)
				},
				Empty: func(g tooltest.Ground) inspection.Pixels { return dot(0, c.colour, c.behind, 1, g).Pixels },
			}, sweep("too much", 1), sweep("too little", -1))
		})
	}
}

func TestRangeToleratesShadeButNoOtherHue(t *testing.T) {
	tool := click(t, dot(30, red, cardboard, 1, plain), "")
	shaded := dot(30, red, cardboard, 0.35, plain)
	shaded.Judge(t, region, tool).WantNear(t, coverageName, 44.2, 0.2)
	if corners := shaded.Sketch(t, region, tool)[inspection.MarkPixels][0].Points; len(corners) != 2*60 {
		t.Errorf("got %d corners, want a box for each of the disc's 60 rows", len(corners))
	}
	dot(30, rgb{210, 110, 30}, cardboard, 1, plain).Judge(t, region, tool).Want(t, inspection.Fail, "coverage 0 %")
}

func TestProposalForAGreyPartNeedsThePartAndTheLight(t *testing.T) {
	black := rgb{25, 25, 25}
	grey := rgb{170, 170, 170}
	loose := dot(26, black, grey, 1, plain)
	loose.Judge(t, region, click(t, loose, "")).WantNear(t, coverageName, 33.2, 0.3)
	dot(0, black, grey, 1, plain).Judge(t, region, click(t, loose, "2,2")).Want(t, inspection.Fail, "")
	unlitWithHotPixels := dot(1, grey, rgb{}, 1, plain)
	unlitWithHotPixels.Judge(t, region, click(t, dot(38, black, grey, 1, plain), "")).Want(t, inspection.Fail, "")
}

func TestRingLeavesOutTheMiddleAndTheCorners(t *testing.T) {
	const tool = reds + "ring: 0.5, min: 90}"
	dot(40, red, cardboard, 1, plain).Judge(t, region, tool).WantNear(t, coverageName, 100, 0)
	dot(19, red, cardboard, 1, plain).Judge(t, region, tool).WantNear(t, coverageName, 0, 0)
}

func TestUselessFrameDoesNotPassAnUpperLimit(t *testing.T) {
	for want, grey := range map[string]float64{"black": 0, "white": 255, "no colour": 120} {
		dot(0, red, rgb{grey, grey, grey}, 1, plain).Judge(t, region, reds+"max: 5}").
			Want(t, inspection.Undetermined, want)
	}
	dot(9, red, cardboard, 1, plain).Judge(t, region, untaught).Want(t, inspection.Undetermined, "every colour")
	tooltest.WantRefused(t, "colour_area: {hue: [345, 15], min: 5}", "no hue")
}

func TestLimitsFromSmallDotsStillNeedADot(t *testing.T) {
	var good []tooltest.Frame
	for _, radius := range []float64{4, 3, 3.5, 4.5, 5} {
		good = append(good, dot(radius, red, cardboard, 1, plain))
	}
	tool, _ := tooltest.ProposeLimits(t, region, click(t, good[0], "40,40"), good...)
	dot(5.3, red, cardboard, 1, plain).Judge(t, region, tool).Want(t, inspection.Pass, "")
	dot(0, red, cardboard, 1, plain).Judge(t, region, tool).Want(t, inspection.Fail, "")
}

func TestRangeIsBoundToTheCameraButLimitsAreNot(t *testing.T) {
	of := func(more string) string {
		return tooltest.Recipe(t, reds+more).ConstantsOf("", inspection.Optics{})["t"].Values
	}
	if got := of("min: 5}"); got != of("min: 9}") || got == of("min: 5, brightness: [9, 99]}") {
		t.Errorf("the constants %q must change with the range, and only with the range", got)
	}
}
