package teach

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"image/png"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Version returns the files of a model version by path: graph, manifest, training images and a golden set. It also
// returns the manifest's training section, which is t with the images. origins says where images came from, by name.
func (m *Model) Version(
	ctx context.Context,
	cfg Config,
	t models.Training,
	origins map[string]models.TrainingImage,
) (map[string][]byte, models.Training, error) {
	files := m.Files()
	var err error
	t.Images = nil
	t.Turns = m.turns
	t.HeldOut = m.independentParts()
	t.FoundHeldOut = max(t.FoundHeldOut, t.HeldOut.Found)
	keep := func(im image.Image, entry models.TrainingImage) {
		var data bytes.Buffer
		encoder := png.Encoder{CompressionLevel: png.BestSpeed} // the default takes as long as inference
		err = errors.Join(err, encoder.Encode(&data, im))
		files[entry.File] = data.Bytes()
		t.Images = append(t.Images, entry)
	}
	entryOf := func(file, name, part string) models.TrainingImage {
		origin, known := origins[name]
		entry := models.TrainingImage{
			File:         file,
			Result:       origin.Result,
			Region:       origin.Region,
			Operators:    origin.Operators,
			Dispositions: origin.Dispositions,
			Part:         origin.Part,
		}
		if len(entry.Part) == 0 && part != "" { // so that the next version holds the same images out together
			entry.Part = []string{fmt.Sprintf("%.8x", sha256.Sum256([]byte(part)))}
		}
		if key := m.fileKeys[name]; !known && key != "" {
			entry.Part = append(entry.Part, key)
		}
		return entry
	}
	peaks := map[string]float64{} // the highest patch score of each good image, by file
	for i, p := range m.Images {
		if !p.Excluded {
			file := fmt.Sprintf("good/%04d.png", i+1)
			entry := entryOf(file, p.Name, p.part)
			entry.Added = p.Added
			keep(p.Resized, entry)
			peaks[file] = slices.Max(p.heat)
		}
	}
	for i, d := range m.Defects {
		entry := entryOf(fmt.Sprintf("defects/%04d.png", i+1), d.Name, d.Part)
		entry.Bad = true
		entry.Independent = m.independent || origins[d.Name].Independent
		entry.Class = d.Class
		entry.Defects = models.CornersOf(d.Boxes)
		entry.Missed = d.Score < ProposedScore
		keep(d.Resized, entry)
	}
	if err != nil {
		return nil, t, err
	}
	// A patch near the threshold would be a region on one device or graph and none on another.
	typical := slices.SortedFunc(maps.Keys(peaks), func(a, b string) int {
		return cmp.Or(cmp.Compare(peaks[a], peaks[b]), cmp.Compare(a, b))
	})
	set, err := m.goldenSet(ctx, cfg, []GoldenImage{
		{Name: "good-1", Image: files[typical[0]]}, {Name: "good-2", Image: files[typical[1]]},
	})
	if err != nil {
		return nil, t, fmt.Errorf("record the golden set: %w", err)
	}
	maps.Copy(files, set.Files)
	files[models.ManifestFile], err = models.WithTraining(set.Manifest, t)
	return files, t, err
}

// independentParts is Validation.Parts, without the bad parts if a model has selected some of them.
func (m *Model) independentParts() models.HeldOut {
	parts := m.Validation.Parts()
	if !m.independent {
		parts.BadParts = 0
		parts.Found = 0
	}
	return parts
}

// noteFile remembers the bytes of a training image, or of the file that it was cut from. A replay knows it by them.
func (m *Model) noteFile(name string, im inspection.Image, file []byte) {
	if file == nil {
		file = im.Data.Bytes()
	}
	if m.fileKeys == nil {
		m.fileKeys = map[string]string{}
	}
	m.fileKeys[name] = models.PartKey(file)
}

func (m *Model) goldenSet(ctx context.Context, cfg Config, images []GoldenImage) (*GoldenSet, error) {
	temp, err := os.MkdirTemp("", "assay-teach-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(temp) }()
	dir := filepath.Join(temp, "taught", "1")
	if err := WriteFiles(dir, m.Files()); err != nil {
		return nil, err
	}
	// The float graph's answers are recorded, and the int8 graph must give them too. Its rounding errors are others on
	// another processor, so it gets half as much again as they are here.
	widen := func(tolerance float64) float64 {
		return math.Round((tolerance+1.5*m.goldenMargin)*100) / 100
	}
	tolerance := defaultTolerance()
	tolerance.Score = widen(tolerance.Score)
	tolerance.Heatmap = widen(tolerance.Heatmap)
	return recordGolden(ctx, cfg, dir, 0.1, tolerance, images, slog.New(slog.DiscardHandler))
}

// BaseImages returns a version's training images as input for the next Train, named by their paths. files holds the
// version's files by path.
func BaseImages(
	images []models.TrainingImage,
	files map[string][]byte,
) (good []GoodImage, defects []DefectImage, origins map[string]models.TrainingImage) {
	origins = map[string]models.TrainingImage{}
	for _, t := range images {
		origins[t.File] = t
		im := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, files[t.File])}
		if !t.Defective() {
			good = append(good, GoodImage{
				Name:     t.File,
				Image:    im,
				FromBase: true,
				Added:    t.Added,
			})
		} else {
			defects = append(defects, DefectImage{
				Name:  t.File,
				Image: im,
				Boxes: models.Boxes(t.Defects),
				Class: t.Class,
			})
		}
	}
	return good, defects, origins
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
