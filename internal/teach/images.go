package teach

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/taught"
)

// minContrast is the standard deviation of grey values below which an image shows nothing: a lamp that is off leaves
// the sensor's noise.
const minContrast = 2

// chooseInputSize finds the input for the images' middle proportions, and the sizes that they have. Those of the
// version before keep its input.
func chooseInputSize(
	ctx context.Context,
	images iter.Seq2[GoodImage, error],
	side int,
) (taught.Size, []inspection.Size, error) {
	var ratios []float64
	var before taught.Size
	count := map[inspection.Size]int{}
	for p, err := range images {
		if ctx.Err() != nil {
			return before, nil, ctx.Err()
		}
		if err != nil {
			continue // loadImages reports it
		}
		h, err := imaging.ReadHeader(p.Image, imaging.Limits{})
		switch {
		case err != nil:
		case p.FromBase:
			before = taught.Size{Width: h.Width, Height: h.Height}
		default:
			ratios = append(ratios, float64(h.Width)/float64(h.Height))
			count[inspection.Size{Width: h.Width, Height: h.Height}]++
		}
	}
	frames := slices.SortedFunc(maps.Keys(count), func(a, b inspection.Size) int {
		return cmp.Or(cmp.Compare(count[b], count[a]), cmp.Compare(a.Width, b.Width), cmp.Compare(a.Height, b.Height))
	})
	if before != (taught.Size{}) || len(ratios) == 0 {
		return before, frames, nil
	}
	slices.Sort(ratios)
	return taught.SizeFor(ratios[len(ratios)/2], side), frames, nil
}

// trainingSet holds good images at the size of the input: all that training needs of them.
type trainingSet struct {
	names    []string
	images   []*image.NRGBA
	colours  [][3]float64 // means of red, green and blue
	facts    []inspection.ImageFacts
	fromBase []bool // which are of the version before
	added    []bool // see GoodImage.Added
}

// wasAdded reports whether an image came after the first version.
func (s trainingSet) wasAdded(i int) bool {
	return s.added[i] || !s.fromBase[i] && slices.Contains(s.fromBase, true)
}

// loadImages brings each image to the size of the input, and notes those that show nothing new.
func (m *Model) loadImages(ctx context.Context, l *loader, images iter.Seq2[GoodImage, error]) (trainingSet, error) {
	var set trainingSet
	for p, err := range images {
		if ctx.Err() != nil {
			return set, ctx.Err()
		}
		var im loadedImage
		if err == nil {
			im, err = l.load(p.Image)
		}
		if err == nil {
			err = l.claim(p.Name, im.resized)
		}
		if errors.Is(err, inspection.ErrUnavailable) {
			return set, err
		}
		if err != nil {
			m.Skipped = append(m.Skipped, SkippedImage{p.Name, err})
			continue
		}
		set.fromBase = append(set.fromBase, p.FromBase)
		set.added = append(set.added, p.Added)
		set.colours = append(set.colours, im.colour)
		set.facts = append(set.facts, im.facts)
		set.names = append(set.names, p.Name)
		set.images = append(set.images, im.resized)
	}
	return set, nil
}

// load reads the images of a request. Defects come first: an image that is given as both must not count as good.
func (m *Model) load(ctx context.Context, req Request) (trainingSet, error) {
	w, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		return trainingSet{}, err
	}
	defer w.Close()
	l := &loader{
		worker: w,
		whole:  imaging.NewImage(),
		size:   m.Size,
		names:  map[[sha256.Size]byte]string{},
	}
	defer l.whole.Close()
	if err := m.loadDefects(ctx, l, req.Defects); err != nil {
		return trainingSet{}, err
	}
	return m.loadImages(ctx, l, req.Good)
}

// loader resizes images as a node does for the model.
type loader struct {
	worker *imaging.Worker
	whole  *imaging.Image
	size   taught.Size
	names  map[[sha256.Size]byte]string // of the claimed images, by their pixels
}

type loadedImage struct {
	resized *image.NRGBA
	facts   inspection.ImageFacts
	colour  [3]float64
}

func (l *loader) load(im inspection.Image) (loadedImage, error) {
	defer l.whole.Clear() // it may have borrowed the bytes
	spec := imaging.Spec{
		Width:        l.size.Width,
		Height:       l.size.Height,
		Colour:       imaging.RGB,
		Sources:      []imaging.Source{imaging.FromFrame},
		ChannelsLast: true,
		Uint8:        true,
		Resize:       imaging.Stretch,
		Filter:       imaging.Area,
		Scale:        1,
		Mean:         []float64{0, 0, 0},
		Std:          []float64{1, 1, 1},
	}
	if err := l.worker.DecodeFor(im, []imaging.Spec{spec}, false, l.whole); err != nil {
		return loadedImage{}, err
	}
	facts, err := l.worker.Measure(l.whole)
	if err != nil {
		return loadedImage{}, err
	}
	if facts.Contrast < minContrast {
		return loadedImage{}, fmt.Errorf("%w: it shows nothing but one even grey of %.0f: was the lamp off?",
			inspection.ErrInvalid, facts.Mean)
	}
	rgb := make([]byte, spec.SampleBytes())
	seen := image.NewNRGBA(image.Rect(0, 0, spec.Width, spec.Height))
	if _, err := l.worker.Fill(rgb, spec, l.whole, nil, imaging.Shift{}); err != nil {
		return loadedImage{}, err
	}
	for k := range spec.Width * spec.Height {
		copy(seen.Pix[4*k:], rgb[3*k:3*k+3])
		seen.Pix[4*k+3] = 255
	}
	return loadedImage{seen, facts, l.worker.MeanColour(l.whole)}, nil
}

// claim refuses a second copy of an image.
func (l *loader) claim(name string, im *image.NRGBA) error {
	sum := sha256.Sum256(im.Pix)
	if twin, known := l.names[sum]; known {
		return fmt.Errorf("the same image as %s", twin)
	}
	l.names[sum] = name
	return nil
}

// skipReasons lists what was given and could not be used.
func (m *Model) skipReasons() string {
	var text strings.Builder
	for _, u := range m.Skipped {
		fmt.Fprintf(&text, "\n  %s: %v", u.Name, u.Err)
	}
	return text.String()
}
