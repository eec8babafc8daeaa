package count

import (
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

const (
	wholeBelt  = "box: [0, 0, 160, 120]"
	blankCount = "count: {object: dark, min: 1, max: 1, diameter_px: 40}"
)

// belt draws layers on a belt with the grey level 200.
func belt(ground tooltest.Ground, layers ...layer) inspection.Pixels {
	return tooltest.Render(160, 120, func(x, y float64) float64 {
		grey := 200 + ground(x, y)
		for _, l := range layers {
			grey += (l.grey - grey) * min(max(0.5-l.shape(x, y), 0), 1)
		}
		return grey
	})
}

func proposed(t *testing.T, good inspection.Pixels, outline string) string {
	t.Helper()
	tool, err := tooltest.Frame{Pixels: good}.Propose(t, outline, blankCount)
	if err != nil {
		t.Fatal(err)
	}
	return tool
}

func TestSweepsOfAProposedCountInEachScene(t *testing.T) {
	part := layer{disc(55, 65, 18), 140}
	sweep := func(fault string, x, y float64, shades ...float64) tooltest.Sweep {
		return tooltest.Sweep{
			Fault: fault, Sizes: []float64{11, 14, 18, 25}, Beyond: 11, Shades: shades,
			Draw: func(s tooltest.Step) inspection.Pixels {
				return belt(s.Ground, part, layer{disc(x, y, s.Size), s.Shade})
			},
		}
	}
	// In any light, a blob of another shade that touches the part is taken for its shadow, up to a radius of 12 px.
	touching := sweep("object that touches", 83, 65, 60, 140)
	touching.Beyond = 14
	for name, scene := range tooltest.Scenes(part.grey) {
		t.Run(name, func(t *testing.T) {
			tool := proposed(t, scene.Apply(belt(plain, layer{disc(80, 60, 18), part.grey})), wholeBelt)
			subject := tooltest.Subject{
				Judge: func(t testing.TB, p inspection.Pixels) tooltest.Ruling {
					return tooltest.Frame{Pixels: p}.Judge(t, wholeBelt, tool)
				},
				Empty: func(ground tooltest.Ground) inspection.Pixels { return belt(ground) },
			}
			tooltest.RunSweeps(t, subject.In(scene),
				sweep("crater", 55, 65, 200, 250),
				sweep("further object in a corner", 142, 102, 60, 140),
				sweep("further object at the rail", 120, 30, 60, 140),
				touching)
		})
	}
}

// Without the correction, the lit middle of the belt was taken for a part, and the disc for its hole.
func TestProposedCountOfOneFailsTwoDiscsUnderVignetting(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	frame := func(discs int) tooltest.Frame {
		layers := []layer{
			{disc(50+15*random.Float64(), 57+15*random.Float64(), 18), 140},
			{disc(120+18*random.Float64(), 55+45*random.Float64(), 18), 140},
		}
		noise := func(_, _ float64) float64 { return 3 * random.NormFloat64() }
		return tooltest.Frame{
			Pixels: tooltest.Scenes(0)["vignetting of 40 percent"].Apply(belt(noise, layers[:discs]...)),
		}
	}
	for _, outline := range []string{wholeBelt, "box: [22, 30, 160, 120]", "polygon: [[9, 50], [60, 8], [160, 20], [158, 120], [20, 117]]"} {
		tool := proposed(t, frame(1).Pixels, outline)
		for range 10 {
			frame(1).Judge(t, outline, tool).Want(t, inspection.Pass, "")
			frame(2).Judge(t, outline, tool).Want(t, inspection.Fail, "count 2")
		}
		// A count without the key still sees the dark corners.
		old := strings.Replace(tool, `,"shading_correction":true`, "", 1)
		frame(1).Judge(t, wholeBelt, old).Want(t, inspection.Fail, "")
	}
}

func TestABarAcrossTheRegionIsNoRail(t *testing.T) {
	part := layer{disc(55, 65, 18), 140}
	bar := layer{func(x, _ float64) float64 { return math.Abs(x-120) - 4 }, 140}
	for _, scene := range tooltest.Scenes(part.grey) {
		tool := proposed(t, scene.Apply(belt(plain, part)), wholeBelt)
		tooltest.Frame{
			Pixels: scene.Apply(belt(plain, part, bar)),
		}.Judge(t, wholeBelt, tool).
			Want(t, inspection.Fail, "")
	}
}

func TestHolesAreNeverCountedUnasked(t *testing.T) {
	strip := layer{func(_, y float64) float64 { return math.Abs(y-60) - 15 }, 40}
	f := tooltest.Frame{Pixels: belt(plain, strip, layer{disc(66, 60, 9), 200}, layer{disc(94, 60, 9), 200})}
	f.Interview = &inspection.Interview{}
	if tool, err := f.Propose(
		t,
		wholeBelt,
		blankCount,
	); !errors.Is(err, errOnlyHoles) ||
		len(f.Interview.Questions) != 1 {
		t.Errorf("got %s, %v; want the question whether to count holes", tool, err)
	}
	tool, err := f.Propose(t, wholeBelt, strings.Replace(blankCount, "}", ", enclosed: true}", 1))
	if err != nil {
		t.Fatal(err)
	}
	f.Judge(t, wholeBelt, tool).WantNear(t, "count", 2, 0)
	f.Interview.Answers = map[string]string{objectQuestion: readHoles}
	if answered, err := f.Propose(t, wholeBelt, blankCount); answered != tool {
		t.Errorf("after the answer: got %s, %v; want %s", answered, err, tool)
	}
}
