package teach_test

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// discsRecipe finds loose discs on a dark belt. The product is named "cover", as the helpers of `line` expect.
const discsRecipe = `name: cover
image: {size: [480, 240]}
budget: 10m
tools:
  find: {count: {find_only: true, object: bright, min_area_px: 400}}
  look: {model: cover, classes: {"*": {review_at: 0.5}}}
regions:
  - {name: belt, tool: find, box: [0, 0, 480, 240]}
  - {name: disc, tool: look, each: {of: belt, max: 8, margin_px: 8, ignore_border: [left], max_length_px: 400}}
`

// disc is a part whose radius is 36 px plus `extra`.
type disc struct {
	x, y, extra   float64
	dotted, holed bool
}

func (d disc) box() inspection.Box {
	return inspection.Box{X1: d.x - 36, Y1: d.y - 36, X2: d.x + 36, Y2: d.y + 36}
}

func (d disc) colourAt(x, y float64) (c [3]float64, covers bool) {
	distance := math.Hypot(x-d.x, y-d.y)
	switch {
	case distance > 36+d.extra:
		return c, false
	case d.holed && distance < 14:
		return [3]float64{40, 40, 40}, true
	case d.dotted && math.Hypot(x-d.x-12, y-d.y) < 9:
		return [3]float64{90, 130, 250}, true
	}
	return [3]float64{220, 190, 130}, true
}

// threeDiscs returns good discs whose places depend on the seed. They are sorted from the top down.
func threeDiscs(seed int) (discs []disc) {
	for i := range 3 {
		discs = append(discs, disc{x: float64(120 + 130*((i+seed)%3) + seed%7), y: float64(60 + 55*i + seed%5)})
	}
	return discs
}

func renderDiscs(seed int, discs []disc) []byte {
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	im := image.NewRGBA(image.Rect(0, 0, 480, 240))
	for i := range 480 * 240 {
		c := [3]float64{40, 40, 40}
		for _, d := range discs {
			if own, covers := d.colourAt(float64(i%480), float64(i/480)); covers {
				c = own
			}
		}
		noise := 8*random.Float64() - 4
		im.Set(i%480, i/480, color.RGBA{uint8(c[0] + noise), uint8(c[1] + noise), uint8(c[2] + noise), 255})
	}
	var file bytes.Buffer
	check(jpeg.Encode(&file, im, &jpeg.Options{Quality: 95}))
	return file.Bytes()
}

// decideObjects sends an image, and gives a decision to each called defect of the numbered objects.
func (l line) decideObjects(seed int, discs []disc, decisions map[int]inspection.DispositionKind) string {
	a := l.send(fmt.Sprint("discs-", seed), renderDiscs(seed, discs))
	var resp assayv1.GetResultResponse
	testutil.Eventually(l.t, "the result is recorded", func() error {
		got, err := assayv1.NewResultServiceClient(l.Conn()).
			GetResult(l.Context(), &assayv1.GetResultRequest{Id: string(a.ID)})
		resp.Result = got.GetResult()
		return err
	})
	for _, d := range resp.GetResult().GetJudgements()[0].GetDefects() {
		if kind, isDecided := decisions[int(d.GetObject())]; isDecided && d.GetCalled() {
			id := fmt.Sprint("defect-", d.GetId())
			l.dispose(
				string(a.ID),
				&assayv1.NewDisposition{Id: id, Kind: proto.FromDispositionKind(kind), DefectId: d.GetId()},
			)
		}
	}
	return string(a.ID)
}

func TestSurfaceModelLearnsEachObjectAndThenTheDecisionsOnObjects(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	dir := t.TempDir()
	for seed := range 8 {
		discs := threeDiscs(seed)
		if seed == 0 {
			discs = append(discs[:2], disc{x: 10, y: 190}, disc{x: 360, y: 190}, disc{x: 428, y: 190})
		}
		testutil.WriteFile(t, filepath.Join(dir, "images/good", fmt.Sprint(seed, ".jpg")), renderDiscs(seed, discs))
	}
	unmarked := threeDiscs(9)
	unmarked[1].holed = true
	testutil.WriteFile(t, filepath.Join(dir, "images/defect/9.jpg"), renderDiscs(9, unmarked))
	testutil.WriteFile(t, filepath.Join(dir, "cover.yaml"), []byte(discsRecipe))
	out := l.MustAssay("teach", "--recipe", filepath.Join(dir, "cover.yaml"), "--size=128", "--release",
		filepath.Join(dir, "images"))
	testutil.WantText(t, out, "cut off by the border", "touches another one", "no object is marked", "of 8 good images")
	if tr := l.training("1"); len(tr.Images) != 23 || slices.ContainsFunc(tr.Images, models.TrainingImage.Defective) {
		t.Errorf("got %d training images, want the 23 whole and single discs of the good images", len(tr.Images))
	}

	// The recipe had let any object at the left border be ignored. Now only one of a good disc's size is.
	for extra, want := range map[float64]bool{0: false, 20: true} {
		j := l.send(
			fmt.Sprint("border-", extra),
			renderDiscs(20, append(threeDiscs(20)[:1], disc{x: 8, y: 150, extra: extra})),
		)
		isAtBorder := func(d inspection.Defect) bool { return d.Class == inspection.ClassObjectAtBorder }
		if slices.ContainsFunc(j.Judgement.Defects, isAtBorder) != want {
			t.Errorf("a disc at the border that is %g px larger: got %+v", extra, j.Judgement)
		}
	}

	// A larger disc is shrunk until it looks right to the model, so only its range can stop it.
	larger := l.send("larger", renderDiscs(21, []disc{{x: 200, y: 120, extra: 12}})).Judgement
	isTooLarge := func(d inspection.Defect) bool { return d.ValueName() == string(inspection.MeasureArea) }
	if !slices.ContainsFunc(larger.Defects, isTooLarge) {
		t.Errorf("got %+v, want a disc that is too large", larger)
	}

	// The collection's test must give each image the highest held-out score of its objects.
	l.MustAssay("collection", "cover")
	_, images := l.images("")
	highest := 0.0
	for _, im := range l.training("1").Images[20:] {
		highest = max(highest, im.HeldOutScore)
	}
	for name, im := range images {
		if filepath.Base(name) == "7.jpg" && im.GetScore() == highest {
			highest = -1
		}
	}
	if highest != -1 {
		t.Errorf("got %v, want the held-out score %g for 7.jpg", images, highest)
	}

	dotted := threeDiscs(30)
	dotted[1].dotted = true
	cleared := l.decideObjects(30, dotted, map[int]inspection.DispositionKind{
		1: inspection.FalseCall, 2: inspection.FalseCall, 3: inspection.FalseCall,
	})
	mixed := threeDiscs(31)
	mixed[0].dotted = true
	mixed[2].holed = true
	confirmed := l.decideObjects(31, mixed, map[int]inspection.DispositionKind{
		1: inspection.FalseCall, 2: inspection.FalseCall, 3: inspection.RealDefect,
	})
	testutil.Eventually(t, "the decisions reach the collection", func() error {
		if s, _ := l.images(""); s.GetGoodDecisions() != 1 || s.GetBadDecisions() != 1 {
			return fmt.Errorf("got %v", s)
		}
		return nil
	})
	again := l.learn()
	var learned []string
	for _, im := range l.training(again.GetModel().GetVersion()).Images {
		switch box := im.ObjectBox(); {
		case string(im.Result) == cleared && box.Overlap(dotted[1].box()) > 0.8:
			learned = append(learned, fmt.Sprint("dotted, bad: ", im.Defective()))
		case string(im.Result) == confirmed:
			learned = append(
				learned,
				fmt.Sprint("holed: ", box.Overlap(mixed[2].box()) > 0.8, ", bad: ", im.Defective()),
			)
		}
	}
	if want := []string{"dotted, bad: false", "holed: true, bad: true"}; !slices.Equal(learned, want) {
		t.Errorf("got %q, want %q; the notes are %q", learned, want, again.GetNotes())
	}
	if c := again.GetComparison(); c.GetNewBad() != 1 || c.GetActive().GetFalseCalls() != 1 || len(c.GetLost()) > 0 {
		t.Errorf("got %v, want one false call of the active version, and no lost defect", c)
	}
}

func TestClassifierLearnsLabelledObjectsAfterTheFinderHasChanged(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	text := strings.Replace(discsRecipe, `classes: {"*": {review_at: 0.5}}`,
		"sort: [{name: plain, number: 1, pass: true}, {name: dotted, number: 2, pass: true}]", 1)
	// scene has a dotted disc in the middle, and above the three discs a small one that gets no label.
	scene := func(seed int) []disc {
		discs := threeDiscs(seed)
		discs[1].dotted = true
		return append(discs, disc{x: 40, y: 20, extra: -26})
	}
	var files [][]byte
	for seed := range 6 {
		files = append(files, renderDiscs(seed, scene(seed)))
	}
	label := func(id string, d disc, number int32) {
		must(assayv1.NewTestSetServiceClient(l.Conn()).UpdateTestItems(l.Context(), &assayv1.UpdateTestItemsRequest{
			Name:          "cover",
			Items:         []string{id},
			Yaml:          text,
			ObjectClasses: []*assayv1.ObjectClass{{Region: "disc", Box: proto.FromBox(d.box()), Number: number}},
			By:            "eve",
		}))
	}
	ids := l.uploadGood("cover", files)
	for seed, id := range ids {
		label(id, scene(seed)[0], 2) // The next line corrects this slip.
		for i, number := range []int32{1, 2, 1} {
			label(id, scene(seed)[i], number)
		}
	}
	label(ids[0], scene(0)[2], 0)

	// With a smaller least area, the small disc becomes the first object, and all other objects get new numbers.
	changed := strings.Replace(text, "min_area_px: 400", "min_area_px: 200", 1)
	req := &assayv1.TeachCollectionRequest{Recipe: "cover", Edited: &assayv1.EditedRecipe{Yaml: changed}, By: "eve"}
	taught := must(assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(t.Context(), req))
	examples := taught.GetClasses().GetExamples()
	for _, e := range examples {
		isDotted := proto.ToBox(e.GetObject()).Overlap(scene(slices.Index(ids, e.GetItem()))[1].box()) > 0.8
		if isDotted != (e.GetLabel() == "dotted") || e.GetAnswer() != e.GetLabel() && e.GetAnswer() != "" {
			t.Errorf("got the example %v, which is dotted: %t", e, isDotted)
		}
	}
	if len(examples) != 17 || !strings.Contains(taught.GetYaml(), "size_px") {
		t.Errorf(
			"got %d examples and the recipe\n%s\nwant 17, and the size of the crops",
			len(examples),
			taught.GetYaml(),
		)
	}
}
