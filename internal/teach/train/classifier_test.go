package train

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// marked renders a noisy grey plate with a square mark. A kind such as "red left" gives the mark's colour and side.
func marked(kind string, seed int) *image.NRGBA {
	random := rand.New(rand.NewPCG(uint64(seed), uint64(len(kind))))
	im := image.NewNRGBA(image.Rect(0, 0, 128, 128))
	for pixel := range slices.Chunk(im.Pix, 4) {
		grey := uint8(150 + random.IntN(8))
		copy(pixel, []uint8{grey, grey, grey, 255})
	}
	name, side, _ := strings.Cut(kind, " ")
	mark := image.Rect(16, 48, 52, 84).Add(image.Pt(random.IntN(3), random.IntN(3)))
	switch side {
	case "right":
		mark = mark.Add(image.Pt(64, 0))
	case "everywhere":
		mark = im.Rect
	}
	draw.Draw(im, mark, image.NewUniform(map[string]color.NRGBA{
		"red":    {180, 50, 40, 255},
		"orange": {170, 95, 30, 255},
		"blue":   {50, 70, 190, 255},
		"black":  {0, 0, 0, 255},
		"white":  {255, 255, 255, 255},
	}[name]), image.Point{}, draw.Src)
	return im
}

func markedRequest(t *testing.T, each int, kinds ...string) (req SortRequest) {
	t.Helper()
	for c, kind := range kinds {
		req.Classes = append(req.Classes, inspection.SortClass{Name: kind, Number: 10 + c})
		for i := range each {
			im := asPNG(t, fmt.Sprint(kind, i), marked(kind, i))
			req.Examples = append(req.Examples, Example{Name: im.Name, Class: kind, Image: im.Image})
		}
	}
	return req
}

func trainClassifier(t *testing.T, req SortRequest) (*SortModel, map[string][]byte) {
	t.Helper()
	m, err := TrainClassifier(t.Context(), Config{}, req)
	if err != nil {
		t.Fatal(err)
	}
	files, _, err := m.Version(t.Context(), Config{}, models.Training{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return m, files
}

func TestClassifierTellsColoursAndSidesApartAndIsUnsureOfTheRest(t *testing.T) {
	kinds := []string{"red left", "red right", "orange left"}
	untaught := []string{"blue left", "black everywhere", "white everywhere"}
	for _, backbone := range [][]byte{nil, graphtest.Backbone(t)} {
		req := markedRequest(t, 6, kinds...)
		req.Backbone = backbone
		dark := asPNG(t, "lamp off", marked("black everywhere", 0))
		req.Examples = append(req.Examples, Example{Name: dark.Name, Class: kinds[0], Image: dark.Image})
		m, files := trainClassifier(t, req)
		if m.Size.Patches() != 64 || len(m.Confused) > 0 || len(m.Skipped) != 1 {
			t.Errorf("%s: got %v, confused %v, skipped %v, want the smallest size without the dark image",
				m.Grade, m.Size, m.Confused, m.Skipped)
		}
		var images []*image.NRGBA
		for _, kind := range slices.Concat(kinds, untaught) {
			images = append(images, marked(kind, 99))
		}
		files[models.ManifestFile] = m.classifier.Manifest(
			m.Classes,
		) // without the golden set, whose files are not loaded
		scores, err := sortScores(t.Context(), Config{}, files, images)
		if err != nil {
			t.Fatal(err)
		}
		for i, row := range scores {
			isTaught := i < len(kinds)
			if isClear := row[len(kinds)] < inspection.UnsureAt; isClear != isTaught || isTaught && row[i] < 0.6 {
				t.Errorf("%s: %s got the scores %v", m.Grade, slices.Concat(kinds, untaught)[i], row)
			}
		}
	}
}

func TestClassifierStaysUnsureOfAMisfiledKind(t *testing.T) {
	req := markedRequest(t, 6, "red left", "red right")
	req.Side = graph.MinSide
	misfiled := asPNG(t, "misfiled", marked("blue left", 0))
	req.Examples = append(req.Examples, Example{Name: misfiled.Name, Class: "red left", Image: misfiled.Image})
	m, files := trainClassifier(t, req)
	files[models.ManifestFile] = m.classifier.Manifest(m.Classes)
	scores, err := sortScores(t.Context(), Config{}, files, []*image.NRGBA{marked("blue left", 1)})
	if err != nil || scores[0][2] < inspection.UnsureAt {
		t.Errorf("got the scores %v and error %v, want an unsure answer", scores, err)
	}
}

func TestClassifierHoldsOutWholePartsAndNamesConfusedClasses(t *testing.T) {
	// The first two classes look the same. Each part has two nearly equal images, which would give each other away.
	req := markedRequest(t, 0, "red", "red too", "blue")
	req.Side = graph.MinSide
	for i := range 36 {
		kind := req.Classes[i/12].Name
		im := asPNG(t, fmt.Sprint(i), withFaintNoise(marked(kind, i/2), uint64(i)))
		req.Examples = append(
			req.Examples,
			Example{Name: im.Name, Class: kind, Image: im.Image, Part: fmt.Sprint(i / 2)},
		)
	}
	m, _ := trainClassifier(t, req)
	right := slices.DeleteFunc(
		m.Examples,
		func(x SortedExample) bool { return x.Class != "blue" || x.Answer != "blue" },
	)
	if !slices.Equal(m.Confused, [][2]string{{"red", "red too"}}) || len(right) != 12 {
		t.Errorf("got the confused pairs %v and %d right blue parts", m.Confused, len(right))
	}
}

func TestClassifierNeedsThreeExamplesOfTwoParts(t *testing.T) {
	onePart := markedRequest(t, 3, "red", "blue")
	for i := range 3 {
		onePart.Examples[i].Part = "A1"
	}
	for want, req := range map[string]SortRequest{
		"2 to 20 classes":         markedRequest(t, 3, "red"),
		"needs 3 usable examples": markedRequest(t, 2, "red", "blue"),
		"from one image or part":  onePart,
	} {
		_, err := TrainClassifier(t.Context(), Config{}, req)
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestClassifierSharesItsBackboneAndRunsOnlyUnderItsOwnRules(t *testing.T) {
	req := markedRequest(t, 3, "red", "blue")
	req.Backbone = graphtest.Backbone(t)
	m, files := trainClassifier(t, req)
	bank := graph.Bank{Patches: make([]float32, 24), Weight: 1}
	surface, err := m.classifier.Extractor.Graph(graph.Scorer{Banks: []graph.Bank{bank, bank}, Threshold: 1})
	manifest, parseErr := models.ParseManifest(models.ManifestFile, files[models.ManifestFile])
	if err := errors.Join(err, parseErr); err != nil {
		t.Fatal(err)
	}
	shared := func(file []byte) []byte {
		from, to := onnx.BackboneWeights(file)
		return file[from:to]
	}
	if own := shared(files[models.GraphFile]); len(own) == 0 || !bytes.Equal(own, shared(surface)) {
		t.Error("the classifier does not share its weights with a surface model")
	}
	sorting := func(name string, number int) *inspection.Recipe {
		classes := []inspection.SortClass{{Name: name, Number: number}}
		return &inspection.Recipe{Classifier: &inspection.ClassifierRules{Classes: classes}}
	}
	for want, r := range map[string]*inspection.Recipe{
		"<nil>":                   sorting("renamed", 10),
		"was taught as number 10": sorting("red", 11),
		"was not taught class":    sorting("green", 12),
		"under sort instead":      {Classes: map[string]inspection.ClassRule{"*": {Ignore: true}}},
	} {
		r.Reference.Align = inspection.AlignNone
		if err := inference.CheckRecipe(
			r,
			&models.Model{Manifest: manifest},
		); !strings.Contains(
			fmt.Sprint(err),
			want,
		) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
