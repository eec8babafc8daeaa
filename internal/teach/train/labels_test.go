package train

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// surface draws a blotchy part, whose normal variation is larger than its defects. The argument class selects the
// defect: "crack", "pit", or "" for none.
func surface(t *testing.T, number int, class string) GoodImage {
	t.Helper()
	im := blotches(number, 5+number%12)
	at := image.Pt(16+number*37%72, 16+number*53%72)
	area := map[string]image.Point{"crack": {24, 2}, "pit": {6, 6}}[class]
	for y := range area.Y {
		for x := range area.X {
			im.Pix[im.PixOffset(at.X+x, at.Y+y)] = map[string]uint8{"crack": 205, "pit": 55}[class]
		}
	}
	return asPNG(t, fmt.Sprint(class, number), im)
}

// candidates runs model m on each image through the real inference engine, and returns the highest-scoring detection in
// each.
func candidates(t *testing.T, m *Model, images ...GoodImage) (out []models.GoldenCandidate) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "part", "1")
	files := m.Files()
	files[models.ManifestFile] = models.WithoutSections(m.Manifest, "variants")
	if err := WriteFiles(dir, files); err != nil {
		t.Fatal(err)
	}
	v := must(openFolder(dir))
	defer func() { _ = os.RemoveAll(v.copy) }()
	var inputs []GoldenImage
	for _, im := range images {
		inputs = append(inputs, GoldenImage{Name: "a", Image: im.Image.Data.Bytes()})
	}
	for _, r := range must(v.infer(t.Context(), Config{}, 0.05, inputs, slog.New(slog.DiscardHandler))) {
		out = append(out, r.Expect[0])
	}
	return out
}

// wantWrongLabelsShown checks that validation exposes the mislabelled images named in `wrong`. Each image's score must
// disagree with its label, and the image must be listed in v.Contradicted. An image wrongly labelled as defective need
// not be listed if it scores like a faint defect.
func wantWrongLabelsShown(t *testing.T, v Validation, wrong []string) {
	t.Helper()
	var good []float64
	faintestDefect := 1.0
	byName := map[string]HeldOutScore{}
	for _, s := range v.Scores {
		byName[s.Name] = s
		if !s.Defective {
			good = append(good, s.Score)
		} else if !slices.Contains(wrong, s.Name) {
			faintestDefect = min(faintestDefect, s.Score)
		}
	}
	median := vision.Linear.Quantile(good, 0.5)
	for _, name := range wrong {
		s := byName[name]
		if (s.Score >= ProposedScore) == s.Defective {
			t.Errorf("%s: got %+v, want a score against its label", name, s)
		}
		isLikeFaintDefect := s.Defective && s.Score > max(median, faintestDefect)
		if !isLikeFaintDefect && !slices.Contains(v.Contradicted, s) {
			t.Errorf("%+v is not listed; the good median is %.3f, the faintest defect %.3f", s, median, faintestDefect)
		}
	}
	if len(v.Contradicted) > 2*len(wrong) {
		t.Errorf("%d labels are listed for %d wrong ones", len(v.Contradicted), len(wrong))
	}
}

func TestLearningFromLabels(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a defect head")
	}
	classes := []string{"crack", "pit"}
	wrong := []string{"crack200", "pit201", "202"} // These three images, 5 % of the total, get the wrong label.
	good := []GoodImage{surface(t, 200, "crack"), surface(t, 201, "pit")}
	defects := []DefectImage{{Name: "202", Image: surface(t, 202, "").Image}}
	for i := range 36 {
		good = append(good, surface(t, i, ""))
	}
	for i := range 21 {
		im := surface(t, 50+i, classes[i%2])
		defects = append(defects, DefectImage{Name: im.Name, Image: im.Image, Class: classes[i%2]})
	}
	m := must(trainSmall(t.Context(), Request{Good: readable(good), Defects: defects}))
	v := m.Validation
	t.Logf("AUROC %.3f after %.3f, int8 deviation %.3f, contradicted %v", v.AUROC, v.NearestAUROC, m.Int8Deviation,
		v.Contradicted)
	if !v.DefectHead || v.AUROC < v.NearestAUROC+0.02 || !slices.Equal(m.Classes, classes) {
		t.Fatalf("defect head %v, classes %v: want both, and a better AUROC", v.DefectHead, m.Classes)
	}

	t.Run("new parts are judged and named", func(t *testing.T) {
		var images []GoodImage
		kinds := []string{"", "crack", "", "pit"}
		for i := range 40 {
			images = append(images, surface(t, 100+i, kinds[i%4]))
		}
		mistakes := 0
		for i, c := range candidates(t, m, images...) {
			if called := c.Score >= ProposedScore; called != (kinds[i%4] != "") || called && c.Class != kinds[i%4] {
				t.Logf("%s: %s, %.2f", images[i].Name, c.Class, c.Score)
				mistakes++
			}
		}
		if mistakes > 5 {
			t.Errorf("%d of %d parts are misjudged", mistakes, len(images))
		}
	})
	t.Run("wrong labels are shown", func(t *testing.T) { wantWrongLabelsShown(t, v, wrong) })
	t.Run("both graphs score as training does, also at another threshold", func(t *testing.T) {
		before := m.Defects[1].Score
		if err := m.Rethreshold(before); err != nil || math.Abs(m.Defects[1].Score-ProposedScore) > 1e-9 {
			t.Fatalf("%v, score %v", err, m.Defects[1].Score)
		}
		if m.Validation.Escapes <= v.Escapes || !errors.Is(m.Rethreshold(1), inspection.ErrInvalid) {
			t.Errorf("%d escapes after %d: want more, and an error for the score 1", m.Validation.Escapes, v.Escapes)
		}
		files, training, err := m.Version(
			t.Context(),
			Config{},
			models.Training{Background: models.BackgroundVisible},
			nil,
		)
		if err != nil {
			t.Fatal(err)
		}
		exact, rounded := judge(t, files, defects[0].Image, defects[1].Image, defects[2].Image)
		for i, score := range exact {
			if want := m.Defects[i].Score; math.Abs(score-want) > 1e-3 || math.Abs(rounded[i]-want) > 0.08 {
				t.Errorf("%s: float %.4f, int8 %.4f, training %.4f", defects[i].Name, score, rounded[i], want)
			}
		}
		images := []inspection.Image{defects[0].Image, {}, defects[2].Image}
		scores, err := m.Score(t.Context(), Config{}, 3, func(i int) (inspection.Image, string, error) {
			return images[i], "", images[i].Validate()
		})
		if err != nil || math.Abs(scores[0]-exact[0])+math.Abs(scores[2]-exact[2]) > 1e-3 ||
			scores[1] != inspection.NoScore {
			t.Errorf("Score: got %v, %v; want those of the engine, %v, and none for the second", scores, err, exact)
		}
		kept := slices.DeleteFunc(training.Images, func(im models.TrainingImage) bool { return !im.Defective() })
		if len(kept) != len(defects) || kept[1].Class != "crack" {
			t.Errorf("the version keeps %d of %d defects, or not their classes", len(kept), len(defects))
		}
	})
}

func TestLabelsWithoutMeaningGiveNoDefectHead(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a defect head")
	}
	var good []GoodImage
	var defects []DefectImage
	for i := range 12 {
		good = append(good, surface(t, i, ""))
		defects = append(defects, DefectImage{Image: surface(t, 24+i, "").Image})
	}
	m := must(trainSmall(t.Context(), Request{Options: Options{DryRun: true}, Good: readable(good), Defects: defects}))
	if m.Validation.DefectHead || bytes.Contains(m.Graph, []byte("taught/Concat")) {
		t.Errorf("the model has a defect head, at an AUROC of %.2f", m.Validation.AUROC)
	}
}

// Validation must leave out all images of a part together. If another image of the same part stayed in the model, the
// left-out image would get an unrealistically low anomaly score.
func TestImagesOfOnePartAreHeldOutTogether(t *testing.T) {
	if testing.Short() {
		t.Skip("trains models")
	}
	lowest := map[bool]float64{}
	for _, named := range []bool{false, true} {
		var good []GoodImage
		for i := range 8 {
			im := blotches(i%4, 4)
			// Change some pixels slightly, so that two images of the same part are not identical.
			for p := i / 4; p < len(im.Pix); p += 7 {
				im.Pix[p]++
			}
			good = append(good, GoodImage{Image: asRaw(im)})
			if named {
				good[i].Part = fmt.Sprint(i % 4)
			}
		}
		m := must(trainSmall(t.Context(), Request{Options: Options{DryRun: true}, Good: readable(good)}))
		lowest[named] = m.Threshold / m.float.scorers[0].Banks[0].Weight
	}
	if lowest[true] < 5*lowest[false] {
		t.Errorf("cosine distance of the threshold: %v with parts, %v without", lowest[true], lowest[false])
	}
}

func TestDefectHeadCannotHideAGrossUnknownDefect(t *testing.T) {
	const good, bad = 10, MinDefects
	tr := trainer{
		set: trainingSet{
			images: make([]*image.NRGBA, good),
			added:  make([]bool, good),
		},
		defects: make([]LearnedDefect, bad),
		parts:   graph.Indices(good + bad),
	}
	e := evidence{logits: [][][]float64{nil}}
	for i := range good + bad {
		e.nearest = append(e.nearest, []float64{1})
		e.logits[0] = append(e.logits[0], []float64{float64(i + i/good*50)})
	}
	s := graph.Scorer{DefectHead: &graph.DefectHead{Gain: 1}}
	tr.setThreshold(&s, e, graph.Indices(good))
	if s.Threshold < 10 || s.DefectHead.Distance(2.1, 0, -9) < s.Threshold ||
		s.DefectHead.Distance(1.9, 0, -9) > s.Threshold {
		t.Errorf("threshold %v, floor %v: want calls from twice the good distance on", s.Threshold, s.DefectHead.Floor)
	}
}

// Several images of one bad part must count as a single defective part.
func TestImagesOfOnePartAreOneDefect(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	req := Request{Options: Options{DryRun: true}}
	var good []GoodImage
	for i := range 4 {
		good = append(good, GoodImage{Image: asRaw(blotches(i, 4))})
	}
	for i := range MinDefects {
		req.Defects = append(req.Defects, DefectImage{Image: asRaw(blotches(50+i, 8)), Part: "the same"})
	}
	req.Good = readable(good)
	m := must(trainSmall(t.Context(), req))
	if m.Validation.Labelled {
		t.Error("five images of one part count as five defective parts")
	}
}
