package node

import (
	"context"
	"fmt"
	"image"
	"iter"
	"log/slog"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/taught"
)

const (
	// remembered is how many places of all good pictures together a taught model compares with.
	remembered = 10_000
	// leastPictures is how many good pictures a lesson takes.
	leastPictures = 3
	// farOff is the score from which a picture is no good one: its distance is twice the threshold.
	farOff = 2. / 3
)

// GoodPicture is a picture of a good part.
type GoodPicture struct {
	Name  string
	Image inspection.Image
	// Before: the version before learned from it. It has the size of that version's input, which stays.
	Before bool
}

// Lesson is what was learned from good pictures.
type Lesson struct {
	Graph     []byte // model.onnx
	Manifest  []byte // model.yaml
	Size      taught.Size
	Threshold float64           // distance that scores 0.5
	Frames    []inspection.Size // of the new pictures, the commonest first
	Pictures  []StudiedPicture  // all that could be seen
	Unseen    []UnseenPicture   // the others
	// NearDuplicates is how many of the remembered pictures seem to show the same part as another one.
	NearDuplicates int
}

// StudiedPicture is a good picture as the model sees it without having seen it before.
type StudiedPicture struct {
	Name  string
	Score float64 // 0.5 and more: it would be called
	// Odd: it is so unlike the others that the model does not remember it. If its part were bad, all that are bad alike would pass.
	Odd bool
	// Suspect: it is unlike most others, and is remembered only because a person added it to a version.
	Suspect bool
	Seen    *image.NRGBA // at the size of the input
	heat    []float64    // score of each place, row by row
}

// UnseenPicture is one from which there was nothing to learn.
type UnseenPicture struct {
	Name string
	Why  error
}

// HeatAt is the score of the place at a pixel of Seen.
func (p StudiedPicture) HeatAt(x, y int) float64 {
	return p.heat[y/taught.Stride*(p.Seen.Rect.Dx()/taught.Stride)+x/taught.Stride]
}

// Teach makes a model of what good pictures have in common: at least 3 of them, of one product and one view. Each is held against the
// others, and the threshold is set so that nine of ten would pass. Pictures that are far from most others are not remembered, unless some are
// of the version before: then a person chose the new ones. The pictures are ranged over twice; an error beside one says why it cannot be
// read. It runs on one thread, and is the same for the same pictures. Errors wrap inspection.ErrInvalid or ErrUnavailable.
func Teach(ctx context.Context, cfg Config, pictures iter.Seq2[GoodPicture, error], log *slog.Logger) (*Lesson, error) {
	size, frames, err := survey(ctx, pictures)
	if err != nil {
		return nil, err
	}
	l := &Lesson{Size: size, Frames: frames}
	album, err := l.look(ctx, pictures)
	if err != nil {
		return nil, err
	}
	if n := len(album.names); n < leastPictures {
		return nil, fmt.Errorf("%w: %d different good pictures: give at least %d, better 20 or more%s", inspection.ErrInvalid, n, leastPictures, l.whyFewer())
	}
	rt, err := ort.New(ort.Config{Library: cfg.Models.OnnxRuntime}, log, prometheus.NewRegistry())
	if err != nil {
		return nil, err
	}
	defer func() { _ = rt.Close() }()
	s := study{rt: rt, size: size, album: album}
	if s.places, s.embeddings, err = s.describe(ctx); err != nil {
		return nil, err
	}
	return l, l.learn(ctx, s)
}

// screen finds the pictures to leave out, and holds each picture against the rest. Where a person adds to a version,
// none is left out, and outliers are only reported.
func (s study) screen(ctx context.Context) (heats [][]float64, odd, outliers []bool, err error) {
	odd = make([]bool, len(s.album.names))
	heats, robust, err := s.compare(ctx, odd)
	if err != nil {
		return nil, nil, nil, err
	}
	outliers = taught.Outliers(robust, s.embeddings)
	if slices.Contains(s.album.before, true) {
		return heats, odd, outliers, nil
	}
	threshold := taught.Threshold(distancesOf(heats, outliers))
	for i, heat := range heats {
		odd[i] = outliers[i] || taught.ScoreOf(taught.Distance(heat), threshold) > farOff
	}
	if n := len(distancesOf(heats, odd)); n < leastPictures {
		return nil, nil, nil, fmt.Errorf("%w: only %d of the pictures are alike: give at least %d of one product and view",
			inspection.ErrInvalid, n, leastPictures)
	}
	if slices.Contains(odd, true) {
		heats, _, err = s.compare(ctx, odd)
	}
	return heats, odd, outliers, err
}

// learn sets the threshold, and makes the graph of all pictures that are not odd.
func (l *Lesson) learn(ctx context.Context, s study) error {
	heats, odd, outliers, err := s.screen(ctx)
	if err != nil {
		return err
	}
	l.Threshold = taught.Threshold(distancesOf(heats, odd))
	memory := s.memory(odd)
	if l.Graph, err = taught.Graph(l.Size, memory, l.Threshold); err != nil {
		return err
	}
	var lighting models.Lighting
	var learned []*image.NRGBA
	for i, heat := range heats {
		p := StudiedPicture{Name: s.album.names[i], Score: taught.ScoreOf(taught.Distance(heat), l.Threshold), Odd: odd[i], Seen: s.album.picture(i)}
		for _, d := range heat {
			p.heat = append(p.heat, taught.ScoreOf(d, l.Threshold))
		}
		if !p.Odd {
			p.Suspect = outliers[i] && !s.album.before[i]
			lighting.Include(s.album.colours[i])
			learned = append(learned, p.Seen)
		}
		l.Pictures = append(l.Pictures, p)
	}
	l.NearDuplicates = taught.NearDuplicates(learned)
	l.Manifest = taught.Manifest(l.Size, memory.Pictures, taught.MapOutput)
	l.Manifest = taught.WithLighting(l.Manifest, lighting.Brightness, lighting.RedToBlue)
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
func (l *Lesson) CheckRecipe(file, model string) error {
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
	for _, frame := range l.Frames {
		if limited && want != (inspection.Size{}) && frame != want {
			return fmt.Errorf("%w: it takes frames of %s alone, and a good picture has %s: correct image.size", inspection.ErrInvalid, want, frame)
		}
	}
	return nil
}
