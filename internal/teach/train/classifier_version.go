package train

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// examplesFolder is the subfolder of a taught classifier's version that contains its examples.
const examplesFolder = "examples"

// Version packages m as a model version. It returns the files by path, and a copy of t that lists the examples in the
// order of m.Examples. The map origins may give the source of each example, by name.
func (m *SortModel) Version(
	ctx context.Context, cfg Config, t models.Training, origins map[string]models.TrainingImage,
) (map[string][]byte, models.Training, error) {
	graph, err := m.classifier.Graph()
	if err != nil {
		return nil, t, err
	}
	files := map[string][]byte{models.GraphFile: graph, models.ManifestFile: m.classifier.Manifest(m.Classes)}
	t.Images = nil
	t.Confused = nil
	for _, pair := range m.Confused {
		t.Confused = append(t.Confused, pair[:])
	}
	var images []*image.NRGBA
	for i, x := range m.Examples {
		entry := origins[x.Name]
		entry.File = fmt.Sprintf("%s/%04d.png", examplesFolder, i+1)
		entry.Class = x.Class
		entry.HeldOutClass = x.Answer
		images = append(images, x.Resized)
		t.Images = append(t.Images, entry)
	}
	if err := addPNGs(ctx, cfg.Cache, files, t.Images, images); err != nil {
		return nil, t, err
	}
	set, err := m.goldenSet(ctx, cfg, files)
	if err != nil {
		return nil, t, fmt.Errorf("record the golden set: %w", err)
	}
	files[models.ManifestFile], err = models.WithTraining(fmt.Append(files[models.ManifestFile], "\n", set.Text()), t)
	return files, t, err
}

// quickPNG compresses lightly, because the default level would take as long as running the model.
func quickPNG(im image.Image) ([]byte, error) {
	var data bytes.Buffer
	err := (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&data, im)
	return data.Bytes(), err
}

// goldenSet records the model's scores for the clearest example of each class, as far as the set has room, and adds
// those images to files.
//
// The rounding errors of an int8 graph differ between processors, and the model has memorised the errors of this
// processor for its examples. So a golden image is an example with faint noise, which changes the rounding. Further
// copies with other noise measure how wide the tolerance must be.
func (m *SortModel) goldenSet(ctx context.Context, cfg Config, files map[string][]byte) (set models.Golden, _ error) {
	const copies, leastTolerance = 3, 0.05
	var images []*image.NRGBA
	classes := m.Classes[:min(len(m.Classes), models.MaxGoldenImages)]
	for _, class := range classes {
		for seed := range uint64(copies) {
			images = append(images, withFaintNoise(m.clearest(class.Name), seed))
		}
	}
	scores, err := sortScores(ctx, cfg, files, images)
	if err != nil {
		return set, err
	}
	labels := append(slices.Clone(m.Classes), inspection.SortClass{Name: inspection.ClassUnsure})
	spread := 0.0
	for i := range scores {
		scores[i] = scores[i][:len(labels)] // The reasons for "unsure" give no candidates.
		for k, score := range scores[i] {
			spread = max(spread, math.Abs(float64(score-scores[i-i%copies][k])))
		}
	}
	set.Tolerance = defaultTolerance()
	set.Tolerance.Score = min(math.Round(100*(leastTolerance+2*spread))/100, 0.45)
	set.ReportAt = math.Round(100*(set.Tolerance.Score+0.02)) / 100
	for c, class := range classes {
		data, err := quickPNG(images[c*copies])
		if err != nil {
			return set, err
		}
		golden := models.GoldenImage{Image: golden.File(fmt.Sprint("class-", class.Number), data)}
		files[golden.Image] = data
		for k, score := range scores[c*copies] {
			if float64(score) >= set.ReportAt {
				golden.Expect = append(golden.Expect, models.GoldenCandidate{
					Class: labels[k].Name,
					Score: *inspection.Rounded(float64(score), 4),
					Box:   []float64{0, 0, float64(m.Size.Width), float64(m.Size.Height)},
				})
			}
		}
		set.Images = append(set.Images, golden)
	}
	return set, nil
}

// sortScores runs a classifier's graph on images of its input size, and returns the scores of each image.
func sortScores(
	ctx context.Context, cfg Config, files map[string][]byte, images []*image.NRGBA,
) (scores [][]float32, _ error) {
	outputs, err := runModel(ctx, cfg, files[models.GraphFile], images)
	if err != nil {
		return nil, err
	}
	for _, out := range outputs {
		scores = append(scores, out[0].Data)
	}
	return scores, nil
}

// clearest returns the example for which its own class had the greatest lead in cross-validation.
func (m *SortModel) clearest(class string) (im *image.NRGBA) {
	best := math.Inf(-1)
	for i, x := range m.Examples {
		lead := m.classifier.HeldOut[i].Lead
		if x.Nearest != class {
			lead = -lead
		}
		if x.Class == class && lead > best {
			im, best = x.Resized, lead
		}
	}
	return im
}

// withFaintNoise returns a copy of an image in which a few pixels differ by one grey level.
func withFaintNoise(im *image.NRGBA, seed uint64) *image.NRGBA {
	noisy := *im
	noisy.Pix = slices.Clone(im.Pix)
	random := rand.New(rand.NewPCG(seed, 1))
	for pixel := range slices.Chunk(noisy.Pix, 4) {
		if random.IntN(16) == 0 {
			pixel[random.IntN(3)] ^= 1
		}
	}
	return &noisy
}
