package train

import (
	"cmp"
	"context"
	"fmt"
	"image"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/models"
)

// Version packages m as a model version. It returns the files (ONNX graphs, manifest, training images and golden set)
// by path, and a copy of t that lists the training images. origins gives the source of each training image, by name.
//
// As a side effect, it removes m's int8 graph if that graph is too inaccurate to pass the golden set.
func (m *Model) Version(
	ctx context.Context,
	cfg Config,
	t models.Training,
	origins map[string]models.TrainingImage,
) (map[string][]byte, models.Training, error) {
	files := map[string][]byte{}
	var images []*image.NRGBA
	t.Images = nil
	t.Turns = m.turns
	t.Colour = m.Colour
	t.HeldOut = m.independentParts()
	t.FoundHeldOut = t.HeldOut.Found
	keep := func(im *image.NRGBA, entry models.TrainingImage) {
		images = append(images, im)
		t.Images = append(t.Images, entry)
	}
	heldOut := map[string]float64{}
	for _, s := range m.Validation.Scores {
		// Rounding down keeps a score on its side of the threshold. The value 0 would mean that the score is unknown.
		heldOut[s.Name] = max(math.Floor(s.Score*1e4), 1) / 1e4
	}
	entryOf := func(file, name, part string) models.TrainingImage {
		origin := origins[name]
		entry := models.TrainingImage{
			File:         file,
			Result:       origin.Result,
			Region:       cmp.Or(origin.Region, m.region),
			Object:       origin.Object,
			Operators:    origin.Operators,
			Dispositions: origin.Dispositions,
			Part:         origin.Part,
			HeldOutScore: heldOut[name],
		}
		// Record which physical part the image shows. Later tests need this to tell learned parts from new ones.
		if len(entry.Part) == 0 && part != "" {
			entry.Part = models.PartKeys(inspection.Frame{Serial: part}, inspection.ImageInfo{})
		}
		return entry
	}
	learned := map[string]ScoredImage{} // learned maps each file path to the good training image stored there.
	for i, p := range m.Images {
		if !p.Excluded {
			file := fmt.Sprintf("good/%04d.png", i+1)
			entry := entryOf(file, p.Name, p.part)
			entry.Added = p.Added
			keep(p.Resized, entry)
			learned[file] = p
		}
	}
	for i, d := range m.Defects {
		entry := entryOf(fmt.Sprintf("defects/%04d.png", i+1), d.Name, d.Part)
		entry.Bad = true
		entry.Independent = !d.Selected
		entry.Class = d.Class
		entry.Defects = models.CornersOf(d.Boxes)
		entry.Missed = d.Score < ProposedScore
		keep(d.Resized, entry)
	}
	if err := addPNGs(ctx, cfg.Cache, files, t.Images, images); err != nil {
		return nil, t, err
	}
	set, err := m.goldenSet(ctx, cfg, files, learned)
	if err != nil {
		return nil, t, fmt.Errorf("record the golden set: %w", err)
	}
	maps.Copy(files, m.Files())
	maps.Copy(files, set.Files)
	files[models.ManifestFile], err = models.WithTraining(set.Manifest, t)
	return files, t, err
}

// addPNGs adds each image to `files`, under the name in the corresponding entry. It encodes only the images that are
// not in the cache.
func addPNGs(
	ctx context.Context,
	cache *diskcache.Cache,
	files map[string][]byte,
	entries []models.TrainingImage,
	images []*image.NRGBA,
) error {
	encoded := make([][]byte, len(images))
	err := parallel.Try(ctx, len(images), func(_ *struct{}, i int) (err error) {
		im := images[i]
		key := diskcache.KeyOf("PNG", im.Rect, im.Stride, im.Pix)
		encoded[i], err = diskcache.Memoize(cache, key, func() ([]byte, error) { return quickPNG(im) })
		return err
	})
	for i, entry := range entries {
		files[entry.File] = encoded[i]
	}
	return err
}

// independentParts returns the cross-validation results, counted in parts. It leaves out the selected bad parts,
// because they are a biased sample that would overstate the detection rate.
func (m *Model) independentParts() models.HeldOut {
	v := m.Validation
	v.Scores = slices.DeleteFunc(slices.Clone(v.Scores), func(s HeldOutScore) bool { return s.Selected })
	return v.Parts()
}

// goldenSet creates the model's self-test by recording its outputs for two good training images. The maps `files` and
// `learned` are both keyed by file path.
func (m *Model) goldenSet(
	ctx context.Context, cfg Config, files map[string][]byte, learned map[string]ScoredImage,
) (*GoldenSet, error) {
	// Build the self-test from the images with the lowest anomaly scores. Scores vary slightly between devices and
	// graph variants, so an image near the threshold would make the self-test flaky.
	typical := slices.SortedFunc(maps.Keys(learned), func(a, b string) int {
		return cmp.Or(cmp.Compare(slices.Max(learned[a].heat), slices.Max(learned[b].heat)), cmp.Compare(a, b))
	})
	images := []GoldenImage{{Name: "good-1", Image: files[typical[0]]}, {Name: "good-2", Image: files[typical[1]]}}
	resized := []*image.NRGBA{learned[typical[0]].Resized, learned[typical[1]].Resized}
	graphs := [][]byte{m.Graph, m.Int8Graph}
	outputs := make([][][]decode.Output, len(graphs))
	err := parallel.Try(ctx, len(graphs), func(_ *struct{}, k int) (err error) {
		if graphs[k] != nil {
			outputs[k], err = runModel(ctx, cfg, graphs[k], resized)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	scoreError, heatmapError := int8Error(outputs[0], outputs[1])
	if scoreError > maxInt8Error {
		m.Int8Graph = nil
		m.Manifest = fmt.Appendf(models.WithoutSections(m.Manifest, "variants"),
			"\n# There is no int8 graph, because its scores for the golden set were off by %.2f.\n", scoreError)
		scoreError = 0
		heatmapError = 0
	}
	manifest, err := models.ParseManifest(models.ManifestFile, m.Manifest)
	if err != nil {
		return nil, err
	}
	// The self-test's expected outputs come from the float model, so widen the tolerance by the int8 model's measured
	// error. Multiply that error by 1.5, because other processors round differently.
	widen := func(tolerance, margin float64) float64 {
		return math.Round((tolerance+1.5*margin)*100) / 100
	}
	tolerance := defaultTolerance()
	tolerance.Score = widen(tolerance.Score, scoreError)
	tolerance.Heatmap = widen(tolerance.Heatmap, heatmapError)
	// A defect head gives arbitrary classes to weak detections, so its float and int8 variants could disagree and fail
	// the self-test. Record only detections that reach ProposedScore. The self-test still compares the heatmaps.
	reportAt := 0.1
	if len(m.Classes) > 0 {
		reportAt = ProposedScore
	}
	set := models.Golden{Tolerance: tolerance, ReportAt: max(reportAt, manifest.Output.ScoreFloor+tolerance.Score)}
	answers := make([]golden.Record, len(images))
	for i, exact := range outputs[0] {
		if answers[i], err = golden.RecordOf(manifest, exact, set.ReportAt); err != nil {
			return nil, err
		}
	}
	return newGoldenSet(m.Manifest, set, images, answers)
}

// WriteFiles writes the files of a version into dir, readable for everybody.
func WriteFiles(dir string, files map[string][]byte) error {
	for name, data := range files {
		at := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil { //nolint:gosec // the node may run as another user
			return err
		}
		if err := os.WriteFile(at, data, 0o644); err != nil { //nolint:gosec // as above
			return err
		}
	}
	return nil
}
