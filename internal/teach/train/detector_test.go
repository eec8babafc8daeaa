package train

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
)

func squareAt(x float64, class string) inspection.PartBox {
	return inspection.PartBox{Box: inspection.Box{X1: x, Y1: 10, X2: x + 20, Y2: 30}, Class: class}
}

func TestBoxesFollowTheirObjectsIntoEachCopy(t *testing.T) {
	im := image.NewNRGBA(image.Rect(0, 0, 160, 96))
	draw.Draw(im, image.Rect(40, 30, 70, 50), image.NewUniform(color.White), image.Point{}, draw.Src)
	objects := []graph.DetectorObject{{Box: inspection.Box{X1: 40, Y1: 30, X2: 70, Y2: 50}}}
	random := rand.New(rand.NewPCG(1, 1))
	for axes := range 12 {
		copied, moved := warped(im, objects, axes, random)
		var white image.Rectangle
		for p := range 160 * 96 {
			if copied.Pix[4*p] > 127 {
				white = white.Union(image.Rect(p%160, p/160, p%160+1, p/160+1))
			}
		}
		if got := moved[0].Box; got.Overlap(inspection.BoxOf(white)) < 0.9 || (got.X1 > 75) != (axes&1 != 0) {
			t.Errorf("axes %d: got the box %v for an object at %v", axes, got, white)
		}
	}
}

func TestHeldOutImagesLeaveEveryClassToLearn(t *testing.T) {
	// Each letter is an image with one object of that class, and a dot is an image without objects.
	for images, want := range map[string][]int{
		"a": nil, "a.": nil, "ab": nil, "aa": {1}, "aab": {1}, "aa.": {1}, "aa..": {2, 1}, "aaaaaaaaaa": {9, 5, 1},
	} {
		m := &DetectorModel{Classes: map[string]int{}}
		for i, class := range images {
			x := LearnedImage{Name: fmt.Sprint(i)}
			if class != '.' {
				x.Boxes = append(x.Boxes, squareAt(0, string(class)))
				m.Classes[string(class)]++
			}
			m.Images = append(m.Images, x)
		}
		if got := m.chooseHeldOut(); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", images, got, want)
		}
	}
}

func TestHeldOutBoxesAreMissedExtraOrWronglyClassed(t *testing.T) {
	found := func(x float64, class string, score float64) inspection.Candidate {
		return inspection.Candidate{Box: squareAt(x, "").Box, Class: class, Score: score}
	}
	labelled := []inspection.PartBox{squareAt(0, "a"), squareAt(50, "a"), squareAt(100, "a"), squareAt(150, "a")}
	got := compareBoxes([]inspection.Candidate{
		found(2, "a", 0.9), found(50, "b", 0.8), found(150, "b", 0.8), found(5, "a", 0.7), found(100, "a", 0.4),
	}, labelled)
	if !slices.Equal(got.Missed, labelled[2:3]) || !slices.Equal(got.Extra, []inspection.PartBox{squareAt(5, "a")}) ||
		len(got.WrongClass) != 2 {
		t.Errorf("got %+v, want the doubtful object missed, the second box extra, and two wrong classes", got)
	}
	m := &DetectorModel{Classes: map[string]int{"a": 4, "b": 1, "c": 1}, Images: []LearnedImage{{HeldOut: got}}}
	if pairs := m.Confused(); !slices.Equal(pairs, [][2]string{{"a", "b"}}) {
		t.Errorf("got the confused pairs %v, want a and b", pairs)
	}
}

func TestInputFollowsTheSizeOfTheObjects(t *testing.T) {
	for side, want := range map[int]string{200: "64 px, too small: false", 4000: "7 px, too small: true"} {
		x := LearnedImage{size: inspection.Size{Width: side, Height: side}}
		x.Boxes = []inspection.PartBox{squareAt(5, "a"), squareAt(50, "a")}
		m := &DetectorModel{Images: []LearnedImage{x}}
		err := m.chooseInput(0)
		if got := fmt.Sprintf(
			"%.0f px, too small: %v",
			m.ObjectPx,
			m.TooSmall(),
		); err != nil || got != want ||
			!m.SameSize {
			t.Errorf("an image of %d px: got %s, one size: %v, %v; want %s", side, got, m.SameSize, err, want)
		}
	}
}

func TestInt8GraphMustFindTheSameObjects(t *testing.T) {
	sure := inspection.Candidate{Box: squareAt(0, "").Box, Class: "a", Score: 0.9}
	doubtful, otherClass := sure, sure
	doubtful.Score = 0.4
	otherClass.Class = "b"
	for want, pairs := range map[bool][][2][]inspection.Candidate{
		true:  {{{sure}, {doubtful}}, {{doubtful}, nil}},
		false: {{{sure}, nil}, {nil, {sure}}, {{sure}, {otherClass}}},
	} {
		for _, pair := range pairs {
			if got := findSameObjects([][2][]inspection.Candidate{pair}); got != want {
				t.Errorf("%v: got %v, want %v", pair, got, want)
			}
		}
	}
}
