package tooltest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// Ground is a background texture. It returns the grey-level offset at a point of the frame.
type Ground func(x, y float64) float64

type namedGround struct {
	name    string
	texture Ground
}

// grounds lists the test backgrounds: a plain table, a ribbed belt, and a coarse surface with 2 px grains.
var grounds = []namedGround{
	{"plain", func(_, _ float64) float64 { return 0 }},
	{"ribbed", func(x, y float64) float64 { return 12 * math.Sin((x+0.2*y)*2*math.Pi/11) }},
	{"grainy", func(x, y float64) float64 {
		var grain rand.PCG
		grain.Seed(uint64(int64(x/2)), uint64(int64(y/2)))
		return float64(grain.Uint64()%21) - 10
	}},
}

// strongRibs lists the belts for Sweep.StrongRibs. Their ribs have twice the contrast of the usual ribbed belt.
var strongRibs = []namedGround{
	{"strongly ribbed", func(x, y float64) float64 { return 24 * math.Sin((x+0.2*y)*2*math.Pi/11) }},
	{"strongly cross-ribbed", func(x, y float64) float64 { return 24 * math.Sin((y+0.3*x)*2*math.Pi/14) }},
}

// Grain returns a random texture, like that of a fracture face. Its grains are sizePx wide, and their grey levels have
// the standard deviation sd. Each seed gives another pattern.
func Grain(seed uint64, sizePx, sd float64) Ground {
	at := func(column, row float64) float64 {
		return sd * rand.New(rand.NewPCG(seed<<32+uint64(int64(column)), uint64(int64(row)))).NormFloat64()
	}
	return func(x, y float64) float64 {
		column, right := math.Modf(x / sizePx)
		row, down := math.Modf(y / sizePx)
		upper := (1-right)*at(column, row) + right*at(column+1, row)
		lower := (1-right)*at(column, row+1) + right*at(column+1, row+1)
		return (1-down)*upper + down*lower
	}
}

// Grounds returns the backgrounds that RunSweeps uses, so that a test can set up its tool on the same backgrounds.
func Grounds() (all []Ground) {
	for _, ground := range grounds {
		all = append(all, ground.texture)
	}
	return all
}

// Step describes one of the test images that a Sweep draws.
type Step struct {
	// Size is the size of the fault, in any unit that Sweep.Draw chooses. A size of 0 means no fault.
	Size   float64
	Shade  float64 // the fault's shade, usually a grey level
	Ground Ground
}

// Sweep describes a fault that grows step by step, to check that large faults are caught as well as small ones. Testing
// one slightly bad part is not enough, because a gauge may find a 0.2 mm chip and yet miss a 1.5 mm chip.
type Sweep struct {
	Fault  string    // names the subtest, for example "burr"
	Sizes  []float64 // Sizes lists the fault sizes to test, in ascending order. It must not include 0.
	Beyond float64   // Beyond is the smallest size that must be caught. Smaller faults may get any verdict.
	Shades []float64 // Shades lists the fault shades to test. There must be at least two.
	Draw   func(Step) inspection.Pixels
	// StrongRibs adds two belts with strong ribs to the backgrounds. The shades must differ from those ribs.
	StrongRibs bool
}

// Subject is the recipe under test. Judge runs it on an image. Empty draws an image with no object in it, which the
// recipe must not pass.
type Subject struct {
	Judge func(testing.TB, inspection.Pixels) Ruling // applies the recipe to a frame
	Empty func(Ground) inspection.Pixels             // draws the scene without the object
}

// RunSweeps tests a tool with faults of every size and shade in sweeps, on plain and textured backgrounds. The
// fault-free part must pass. Faults of size Sweep.Beyond or larger must not pass. Empty scenes and black, white or
// noisy images must not pass either. The tests of every tool must call RunSweeps.
func RunSweeps(t *testing.T, subject Subject, sweeps ...Sweep) {
	t.Helper()
	if len(sweeps) == 0 {
		t.Fatal("there is no sweep: describe at least one fault")
	}
	t.Run("no object", subject.refusesImagesWithoutObject)
	for _, sweep := range sweeps {
		t.Run(sweep.Fault, func(t *testing.T) { sweep.run(t, subject) })
	}
}

func (s Sweep) run(t *testing.T, subject Subject) {
	if len(s.Shades) < 2 || len(s.Sizes) < 3 || !slices.IsSorted(s.Sizes) || s.Sizes[len(s.Sizes)-2] < s.Beyond {
		t.Fatal("the sweep is too small: give two shades, and three ascending sizes, of which two reach Beyond")
	}
	all := grounds
	if s.StrongRibs {
		all = slices.Concat(grounds, strongRibs)
	}
	for _, ground := range all {
		good := subject.Judge(t, s.Draw(Step{Shade: s.Shades[0], Ground: ground.texture}))
		if good.Verdict != inspection.Pass {
			t.Errorf("the good part on a %s ground: got %v (%s), want PASS", ground.name, good.Verdict, good.Detail)
		}
		for _, shade := range s.Shades {
			for _, size := range s.Sizes {
				got := subject.Judge(t, s.Draw(Step{Size: size, Shade: shade, Ground: ground.texture}))
				if size >= s.Beyond {
					got.wantNoPass(t, fmt.Sprintf("size %g in shade %g on a %s ground", size, shade, ground.name))
				}
			}
		}
	}
}

func (s Subject) refusesImagesWithoutObject(t *testing.T) {
	var frame inspection.Pixels
	for _, ground := range grounds {
		frame = s.Empty(ground.texture)
		s.Judge(t, frame).wantNoPass(t, "the empty scene on a "+ground.name+" ground")
	}
	noise := rand.NewPCG(1, 2)
	for name, level := range map[string]func() uint8{
		"a black image": func() uint8 { return 0 },
		"a white image": func() uint8 { return math.MaxUint8 },
		"a noisy image": func() uint8 { return uint8(noise.Uint64()) },
	} {
		frame.Bytes = make([]byte, len(frame.Bytes))
		for i := range frame.Bytes {
			frame.Bytes[i] = level()
		}
		s.Judge(t, frame).wantNoPass(t, name)
	}
}

func (r Ruling) wantNoPass(t testing.TB, what string) {
	t.Helper()
	if r.Verdict == inspection.Pass {
		t.Errorf("%s: got PASS with %+v, want any other verdict", what, r.Regions)
	}
}
