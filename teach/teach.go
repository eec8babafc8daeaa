package teach

import (
	"context"
	"fmt"
	"image"
	"iter"
	"log/slog"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/taught"
)

const (
	// memoryPatches is how many places of all good pictures together a taught model compares with.
	memoryPatches = 10_000
	// minImages is how many good pictures training needs.
	minImages = 3
	// outlierScore is the score from which a picture is no good one: its distance is twice the threshold.
	outlierScore = 2. / 3
)

// Config says how models are run. The zero value takes the defaults.
type Config struct {
	Runtime ort.Config     // Train uses only its Library
	Limits  imaging.Limits // of the images of a golden set
}

// GoodImage is a picture of a good part.
type GoodImage struct {
	Name  string
	Image inspection.Image
	// Before: the version before learned from it. It has the size of that version's input, which stays.
	Before bool
}

// Model is what was learned from good pictures.
type Model struct {
	Graph     []byte // model.onnx
	Manifest  []byte // model.yaml
	Size      taught.Size
	Threshold float64           // distance that scores 0.5
	Frames    []inspection.Size // of the new pictures, the commonest first
	Pictures  []ScoredImage     // all that could be seen
	Skipped   []SkippedImage    // the others
	// NearDuplicates is how many of the remembered pictures seem to show the same part as another one.
	NearDuplicates int
}

// ScoredImage is a good picture as the model sees it without having seen it before.
type ScoredImage struct {
	Name  string
	Score float64 // 0.5 and more: it would be called
	// Odd: it is so unlike the others that the model does not remember it. If its part were bad, all that are bad alike
	// would pass.
	Odd bool
	// Suspect: it is unlike most others, and is remembered only because a person added it to a version.
	Suspect bool
	Seen    *image.NRGBA // at the size of the input
	heat    []float64    // score of each place, row by row
}

// SkippedImage is one from which there was nothing to learn.
type SkippedImage struct {
	Name string
	Why  error
}

// HeatAt is the score of the place at a pixel of Seen.
func (p ScoredImage) HeatAt(x, y int) float64 {
	return p.heat[y/taught.Stride*(p.Seen.Rect.Dx()/taught.Stride)+x/taught.Stride]
}

// Train makes a model of what good pictures have in common: at least 3 of them, of one product and one view. Each is
// held against the others, and the threshold is set so that nine of ten would pass. Pictures that are far from most
// others are not remembered, unless some are of the version before: then a person chose the new ones. The pictures are
// ranged over twice; an error beside one says why it cannot be read. It runs on one thread, and is the same for the
// same pictures. Errors wrap inspection.ErrInvalid or ErrUnavailable.
func Train(ctx context.Context, cfg Config, pictures iter.Seq2[GoodImage, error], log *slog.Logger) (*Model, error) {
	size, frames, err := chooseInputSize(ctx, pictures)
	if err != nil {
		return nil, err
	}
	m := &Model{Size: size, Frames: frames}
	set, err := m.loadImages(ctx, pictures)
	if err != nil {
		return nil, err
	}
	if n := len(set.names); n < minImages {
		return nil, fmt.Errorf("%w: %d different good pictures: give at least %d, better 20 or more%s", inspection.ErrInvalid, n, minImages, m.skipReasons())
	}
	rt, err := ort.New(ort.Config{Library: cfg.Runtime.Library}, log, prometheus.NewRegistry())
	if err != nil {
		return nil, err
	}
	defer func() { _ = rt.Close() }()
	s := trainer{rt: rt, size: size, set: set}
	if s.patches, s.embeddings, err = s.extractFeatures(ctx); err != nil {
		return nil, err
	}
	return m, m.fit(ctx, s)
}

// screen finds the pictures to leave out, and holds each picture against the rest. Where a person adds to a version,
// none is left out, and outliers are only reported.
func (s trainer) screen(ctx context.Context) (heats [][]float64, odd, outliers []bool, err error) {
	odd = make([]bool, len(s.set.names))
	heats, robust, err := s.compare(ctx, odd)
	if err != nil {
		return nil, nil, nil, err
	}
	outliers = taught.Outliers(robust, s.embeddings)
	if slices.Contains(s.set.before, true) {
		return heats, odd, outliers, nil
	}
	threshold := taught.Threshold(distancesOf(heats, outliers))
	for i, heat := range heats {
		odd[i] = outliers[i] || taught.ScoreOf(taught.Distance(heat), threshold) > outlierScore
	}
	if n := len(distancesOf(heats, odd)); n < minImages {
		return nil, nil, nil, fmt.Errorf("%w: only %d of the pictures are alike: give at least %d of one product and view",
			inspection.ErrInvalid, n, minImages)
	}
	if slices.Contains(odd, true) {
		heats, _, err = s.compare(ctx, odd)
	}
	return heats, odd, outliers, err
}

// fit sets the threshold, and makes the graph of all pictures that are not odd.
func (m *Model) fit(ctx context.Context, s trainer) error {
	heats, odd, outliers, err := s.screen(ctx)
	if err != nil {
		return err
	}
	m.Threshold = taught.Threshold(distancesOf(heats, odd))
	memory := s.memory(odd)
	if m.Graph, err = taught.Graph(m.Size, memory, m.Threshold); err != nil {
		return err
	}
	var lighting models.Lighting
	var learned []*image.NRGBA
	for i, heat := range heats {
		p := ScoredImage{Name: s.set.names[i], Score: taught.ScoreOf(taught.Distance(heat), m.Threshold), Odd: odd[i], Seen: s.set.picture(i)}
		for _, d := range heat {
			p.heat = append(p.heat, taught.ScoreOf(d, m.Threshold))
		}
		if !p.Odd {
			p.Suspect = outliers[i] && !s.set.before[i]
			lighting.Include(s.set.colours[i])
			learned = append(learned, p.Seen)
		}
		m.Pictures = append(m.Pictures, p)
	}
	m.NearDuplicates = taught.NearDuplicates(learned)
	m.Manifest = taught.Manifest(m.Size, memory.Pictures, taught.MapOutput)
	m.Manifest = taught.WithLighting(m.Manifest, lighting.Brightness, lighting.RedToBlue)
	return nil
}

// distancesOf is the distance of each picture that is not odd.
func distancesOf(heats [][]float64, odd []bool) []float64 {
	var out []float64
	for i, heat := range heats {
		if !odd[i] {
			out = append(out, taught.Distance(heat))
		}
	}
	return out
}

// CheckRecipe says why the recipe in a file would not judge such frames by the taught model of this name, or is nil.
func (m *Model) CheckRecipe(file, model string) error {
	r, _, err := recipe.Load(file)
	if err != nil {
		return err
	}
	if r.Model.Name != model {
		return fmt.Errorf("%w: it names the model %s: write model: %s", inspection.ErrInvalid, r.Model, model)
	}
	if r.Model.Version != "" {
		return fmt.Errorf("%w: it names version %s of the model: write model: %s to follow the active one", inspection.ErrInvalid, r.Model.Version, model)
	}
	want, limited := r.SizeOf("")
	for _, frame := range m.Frames {
		if limited && want != (inspection.Size{}) && frame != want {
			return fmt.Errorf("%w: it takes frames of %s alone, and a good picture has %s: correct image.size", inspection.ErrInvalid, want, frame)
		}
	}
	return nil
}
