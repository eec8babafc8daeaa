package train

import (
	"bytes"
	"image"
	"image/jpeg"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// plate draws a noisy image of a grey plate with a hole, lit from the left. The argument `number` seeds small
// variations in position and brightness.
func plate(number, width, height int) *image.Gray {
	seed := [32]byte{byte(number)}
	im := image.NewGray(image.Rect(0, 0, width, height))
	_, _ = rand.NewChaCha8(seed).Read(im.Pix)
	light := 120 + int(im.Pix[0])/16
	left := width/10 + int(im.Pix[1])/8
	top := height/10 + int(im.Pix[2])/8
	for y := range height {
		row := im.Pix[y*width:][:width]
		dy := y - top - height/4
		for x, noise := range row {
			v := 40
			dx := x - left - width/5
			onPlate := x >= left && x < left+width*4/5 && y >= top && y < top+height*4/5
			if onPlate && dx*dx+dy*dy > height*height/100 {
				v = light + (width-x)/64
			}
			row[x] = byte(v + int(noise)/32)
		}
	}
	return im
}

// drawScratch draws a line that is 2 pixels thick and 600 pixels long, by darkening im by `depth` grey levels.
func drawScratch(im *image.Gray, depth uint8) *image.Gray {
	for i := range 600 {
		at := im.PixOffset(1300+i, 1100+i/3)
		im.Pix[at] -= depth
		im.Pix[at+im.Stride] -= depth
	}
	return im
}

func asJPEG(im *image.Gray) inspection.Image {
	var data bytes.Buffer
	if err := jpeg.Encode(&data, im, &jpeg.Options{Quality: 90}); err != nil {
		panic(err)
	}
	return inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data.Bytes())}
}

func asRaw(im *image.Gray) inspection.Image {
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       im.Rect.Dx(),
		Height:      im.Rect.Dy(),
		Stride:      im.Stride,
		Data:        inspection.NewBuffer(nil, im.Pix),
	}
}

// judge returns the images' scores from a model's float graph (exact) and from its int8 graph (rounded). Both graphs
// must also pass the model's self-test, if it has one.
func judge(t *testing.T, files map[string][]byte, images ...inspection.Image) (exact, rounded []float64) {
	t.Helper()
	if files[graph.Int8File] == nil {
		t.Fatal("the version has no int8 graph")
	}
	if file := files[graph.Int8File]; !onnx.Int8CannotSaturate(file, must(onnx.Read(file))) {
		t.Error("the int8 graph does not get the fast kernels")
	}
	files[models.ManifestFile] = models.WithoutSections(files[models.ManifestFile], "variants")
	exact = engineScores(t, files, images)
	files[models.GraphFile] = files[graph.Int8File]
	return exact, engineScores(t, files, images)
}

// inspector returns a function that inspects an image with the recipe in text. The argument `files` contains the model,
// which the recipe must call "a".
func inspector(t *testing.T, text string, files map[string][]byte) func(inspection.Image) inspection.Judgement {
	t.Helper()
	dir := t.TempDir()
	if err := WriteFiles(filepath.Join(dir, "models", "a", "1"), files); err != nil {
		t.Fatal(err)
	}
	if err := WriteFiles(dir, map[string][]byte{"a.yaml": []byte(text)}); err != nil {
		t.Fatal(err)
	}
	r, _, err := recipe.Load(filepath.Join(dir, "a.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	repo := must(models.Open(models.Dir(filepath.Join(dir, "models"))))
	log := slog.New(slog.DiscardHandler)
	e := must(inference.New(inference.Config{Threads: 1}, newRuntime(t), repo, "a", log, prometheus.NewRegistry()))
	t.Cleanup(func() { _ = e.Close() })
	ref, err := e.Prepare(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return func(im inspection.Image) inspection.Judgement {
		job := inspection.Job{Recipe: r, Model: ref, Received: time.Now()}
		job.Frame.Image = im
		return must(e.Inspect(t.Context(), job))
	}
}

func engineScores(t *testing.T, files map[string][]byte, images []inspection.Image) (scores []float64) {
	t.Helper()
	const text = "{name: a, model: a, classes: {'*': {review_at: 0.1}}, report_at: 0.1, budget: 10s}"
	inspect := inspector(t, text, files)
	for _, im := range images {
		j := inspect(im)
		if j.Source != inspection.SourceModel {
			t.Fatalf("the model did not judge: %+v", j)
		}
		score := 0.0
		for _, d := range j.Defects {
			score = max(score, d.Score)
		}
		scores = append(scores, score)
	}
	return scores
}

// Speed optimisations in decoding, resizing and inference must not hide a thin, faint scratch. This one is 6 grey
// levels darker than its background, and a third of a pixel wide after resizing. It is barely detectable even without
// the optimisations: it then scored 0.79, while a scratch of 4 grey levels was missed.
func TestThinScratchOnFiveMegapixelsIsCalled(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	const width, height, depth, good = 2448, 2048, 6, 5
	var plates []*image.Gray
	for i := range good + 1 {
		plates = append(plates, plate(i, width, height))
	}
	scratched := drawScratch(plate(good, width, height), depth)
	for decode, encode := range map[models.Decode]func(*image.Gray) inspection.Image{
		models.DecodeFull:   asRaw,
		models.DecodeScaled: asJPEG,
	} {
		var images []GoodImage
		for _, p := range plates[:good] {
			images = append(images, GoodImage{Image: encode(p)})
		}
		m := must(Train(t.Context(), Config{}, Request{Good: readable(images)}, slog.New(slog.DiscardHandler)))
		files := m.Files()
		// Remove the larger batch sizes, to save the time for warming them up.
		files[models.ManifestFile] = models.WithoutSections(m.Manifest, "batch_sizes")
		exact, rounded := judge(t, files, encode(plates[good]), encode(scratched))
		t.Logf("decode %s: scores of a good and a scratched plate: float %.3f, int8 %.3f", decode, exact, rounded)
		if m.Decode != decode || min(exact[1], rounded[1]) < 0.5 || max(exact[0], rounded[0]) >= 0.5 {
			t.Errorf("decode %s: want %s, the good plate to pass and the scratched one to be called", m.Decode, decode)
		}
	}
}

// blotches fills an image with random grey squares that are `side` pixels wide. The argument `number` is the random
// seed. These images vary as much as images of real products do.
func blotches(number, side int) *image.Gray {
	im := image.NewGray(image.Rect(0, 0, graph.MinSide, graph.MinSide))
	greys := make([]byte, len(im.Pix))
	_, _ = rand.NewChaCha8([32]byte{byte(number)}).Read(greys)
	for i := range im.Pix {
		im.Pix[i] = 96 + greys[im.PixOffset(i%im.Stride/side, i/im.Stride/side)]/4
	}
	return im
}

// A model's float and int8 graphs must give nearly the same scores. The test also covers an Ignore mask in batched
// inference, because loading a model runs a self-test at its largest batch size.
func TestBothGraphsGiveTheSameScores(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a second")
	}
	var good []GoodImage
	for i := range 12 {
		good = append(good, GoodImage{Image: asRaw(blotches(i, 4))})
	}
	m := must(
		trainSmall(
			t.Context(),
			Request{Options: Options{Ignore: []inspection.Box{{X2: 32, Y2: 32}}}, Good: readable(good)},
		),
	)
	var images []inspection.Image
	for i, side := range []int{4, 4, 4, 1, 8, 32} {
		images = append(images, asRaw(blotches(50+i, side)))
	}
	files, _, err := m.Version(t.Context(), Config{}, models.Training{Background: models.BackgroundVisible}, nil)
	if err != nil {
		t.Fatal(err)
	}
	exact, rounded := judge(t, files, images...)
	t.Logf("float %.3f, int8 %.3f", exact, rounded)
	for i, score := range exact {
		if score < 0.2 || math.Abs(score-rounded[i]) > 0.06 {
			t.Errorf("image %d: float %.3f, int8 %.3f", i, score, rounded[i])
		}
	}
}

func TestNearlyIdenticalImagesGetNoInt8Graph(t *testing.T) {
	var good []GoodImage
	for i := range 8 {
		im := blotches(0, 4)
		for k, noise := range blotches(1+i, 1).Pix {
			im.Pix[k] += noise % 16 / 15
		}
		good = append(good, GoodImage{Image: asRaw(im)})
	}
	m := must(trainSmall(t.Context(), Request{Good: readable(good)}))
	t.Logf("scores deviate by %.3f", m.Int8Deviation)
	if len(m.Files()) != 2 || bytes.Contains(m.Manifest, []byte(graph.Int8File)) {
		t.Errorf("the model has an int8 graph:\n%s", m.Manifest)
	}
}

func TestOnlyLargeJPEGsAreDecodedScaled(t *testing.T) {
	large := plate(0, 3*graph.MinSide, 3*graph.MinSide)
	small := plate(0, graph.MinSide, graph.MinSide)
	largeJPEG := GoodImage{Image: asJPEG(large)}
	for name, c := range map[string]struct {
		images []GoodImage
		want   models.Decode
	}{
		"large JPEGs":      {[]GoodImage{largeJPEG}, models.DecodeScaled},
		"small JPEGs":      {[]GoodImage{{Image: asJPEG(small)}}, models.DecodeFull},
		"also a raw frame": {[]GoodImage{largeJPEG, {Image: asRaw(large)}}, models.DecodeFull},
	} {
		var m Model
		m.chooseInput(must(surveyImages(t.Context(), Request{Good: readable(c.images)})), graph.MinSide)
		if m.Decode != c.want {
			t.Errorf("%s: decode %q, want %q", name, m.Decode, c.want)
		}
	}
}

// A node must preprocess images exactly as training does. A training image then matches the model's stored features
// perfectly, and gets an anomaly score of 0.
func TestNodeSeesTheTrainingPixels(t *testing.T) {
	var images []GoodImage
	for i := range minImages {
		images = append(images, GoodImage{Image: asJPEG(plate(i, 4*graph.MinSide+32, 4*graph.MinSide+32))})
	}
	m := must(trainSmall(t.Context(), Request{Options: Options{DryRun: true}, Good: readable(images)}))
	if score := engineScore(t, m, images[0]); m.Decode != models.DecodeScaled || score != 0 {
		t.Errorf("decode %s: a training image scores %v, want scaled and 0", m.Decode, score)
	}
}
