package train

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// minContrast is the standard deviation of grey values below which an image counts as blank. It is above 0 because an
// unlit image still has sensor noise.
const minContrast = 2

// imageSurvey contains what the headers of the good images say.
type imageSurvey struct {
	count   map[inspection.Size]int // count has the number of images of each size.
	allJPEG bool
	// binnable lists the sizes of the crops that have binned copies.
	binnable []image.Point
}

// surveyImages reads the headers of the good images. That fetches and crops every frame, so it is done only once.
func surveyImages(ctx context.Context, req Request) (imageSurvey, error) {
	s := imageSurvey{count: map[inspection.Size]int{}, allJPEG: true}
	for p, err := range req.Good {
		if ctx.Err() != nil {
			return s, ctx.Err()
		}
		// An unreadable image is reported later, by loadImages. An added image may have been kept reduced, and can then
		// be learned only if it has no say in the model's input.
		if err != nil || p.Added {
			continue
		}
		h, err := imaging.ReadHeader(p.Image, imaging.Limits{})
		if err != nil {
			continue
		}
		s.count[inspection.Size{Width: h.Width, Height: h.Height}]++
		s.allJPEG = s.allJPEG && p.Image.Format == inspection.FormatJPEG
		if imaging.HasBinnedCopies(p.Image) && !req.Unbinned {
			s.binnable = append(s.binnable, image.Pt(h.Width, h.Height))
		}
	}
	return s, nil
}

// perImage returns the result of f for each image's size, in no particular order.
func (s imageSurvey) perImage(f func(width, height float64) float64) (values []float64) {
	for size, n := range s.count {
		values = append(values, slices.Repeat([]float64{f(float64(size.Width), float64(size.Height))}, n)...)
	}
	return values
}

// chooseInput decides how images are decoded and resized for the model, and sets m.Frames, m.Size and m.Decode.
// The size has the median aspect ratio of the training images.
// Decoding at reduced scale is chosen only if all good training images are JPEGs, and their most common size is much
// larger than the model's input. It works only for JPEGs and changes the pixels slightly, and training must see the
// same pixels as production. Binning is chosen if it shrinks the crop of a located part.
func (m *Model) chooseInput(s imageSurvey, side int) {
	m.Frames = slices.SortedFunc(maps.Keys(s.count), func(a, b inspection.Size) int {
		return cmp.Or(s.count[b]-s.count[a], a.Width-b.Width, a.Height-b.Height)
	})
	m.Decode = models.DecodeFull
	if len(s.count) == 0 {
		return
	}
	ratios := s.perImage(func(width, height float64) float64 { return width / height })
	slices.Sort(ratios)
	m.Size = m.Grade.SizeFor(ratios[len(ratios)/2], side)
	shrinkage := s.perImage(func(width, height float64) float64 {
		return max(width/float64(m.Size.Width), height/float64(m.Size.Height))
	})
	m.PixelSize = vision.Linear.Quantile(shrinkage, 0.5)
	m.Decode = m.chooseDecode(s)
}

func (m *Model) chooseDecode(s imageSurvey) models.Decode {
	spec := imaging.Spec{Width: m.Size.Width, Height: m.Size.Height, Resize: imaging.Stretch, Binned: true}
	switch {
	case s.allJPEG:
		return graph.InputOf(m.Size, "").ChooseDecode(m.Frames[0].Width, m.Frames[0].Height)
	case slices.ContainsFunc(s.binnable, func(crop image.Point) bool { return spec.Binning(crop) > 1 }):
		return models.DecodeBinned
	}
	return models.DecodeFull
}

// trainingSet holds the good images, resized to the model's input, with their measurements.
type trainingSet struct {
	names   []string
	parts   []string // parts names the physical part in each image, or contains "" where the part is unknown.
	images  []*image.NRGBA
	colours [][3]float64 // colours contains each image's mean red, green and blue values.
	facts   []inspection.ImageFacts
	added   []bool // added contains each image's GoodImage.Added.
}

// loadImages resizes each image to the model's input. Unreadable, blank and duplicate images go to m.Skipped.
func (m *Model) loadImages(ctx context.Context, l *loader, images iter.Seq2[GoodImage, error]) (trainingSet, error) {
	var set trainingSet
	type loadedGood struct {
		source GoodImage
		loaded loadedImage
	}
	load := func(p GoodImage, err error) (loadedGood, error) {
		g := loadedGood{source: p}
		if err == nil {
			g.loaded, err = l.load(p.Image, p.Cell)
		}
		return g, err
	}
	for g, err := range parallel.MapSeq(images, load) {
		if ctx.Err() != nil {
			return set, ctx.Err()
		}
		p := g.source
		im := g.loaded
		// Skip the duplicate check for low-contrast images, because plain areas of different parts can look identical.
		if err == nil && im.facts.Contrast >= minContrast {
			err = l.checkDuplicate(p.Name, im.resized)
		}
		if errors.Is(err, inspection.ErrUnavailable) {
			return set, err
		}
		if err != nil {
			m.Skipped = append(m.Skipped, SkippedImage{p.Name, err})
			continue
		}
		set.added = append(set.added, p.Added)
		set.colours = append(set.colours, im.colour)
		set.facts = append(set.facts, im.facts)
		set.parts = append(set.parts, p.Part)
		set.names = append(set.names, p.Name)
		set.images = append(set.images, im.resized)
	}
	return set, nil
}

// load reads a request's images. It loads the bad images first, so that an image listed as both good and bad is treated
// as bad.
func (m *Model) load(ctx context.Context, req Request) (trainingSet, error) {
	l := m.newLoader()
	if err := m.loadDefects(ctx, l, req.Defects); err != nil {
		return trainingSet{}, err
	}
	return m.loadImages(ctx, l, req.Good)
}

// loader decodes and resizes images exactly as a node does during inspection. Only its method load is safe for
// concurrent use.
type loader struct {
	size   graph.Size
	cells  models.Cells
	decode models.Decode
	// usualSize is the most common size of the images. All are measured at the scale that suits this size.
	usualSize inspection.Size
	// interpolates resizes linearly instead of by averaging.
	interpolates bool
	// allowsBlank leaves the test for blank images to the caller.
	allowsBlank bool
	// names maps the hash of each loaded image's pixels to the image's name. It is used to detect duplicates.
	names map[xxh3.Uint128]string
}

type loadedImage struct {
	resized *image.NRGBA
	facts   inspection.ImageFacts
	colour  [3]float64
}

func (m *Model) newLoader() *loader {
	l := &loader{
		size:   m.Size,
		cells:  m.cells,
		decode: m.Decode,
		names:  map[xxh3.Uint128]string{},
	}
	if len(m.Frames) > 0 {
		l.usualSize = m.Frames[0]
	}
	return l
}

// load decodes an image and resizes it to the model's input size. If the image shows one cell of a grid, `cell` is its
// name, and load encodes the cell's index in the pixels to tell the model which cell it is.
func (l *loader) load(im inspection.Image, cell string) (loadedImage, error) {
	worker, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		return loadedImage{}, err
	}
	defer worker.Close()
	decoded := imaging.NewImage()
	defer decoded.Close()
	spec := imaging.Spec{
		Width:        l.size.Width,
		Height:       l.size.Height,
		Colour:       imaging.RGB,
		Sources:      []imaging.Source{imaging.FromFrame},
		ChannelsLast: true,
		Uint8:        true,
		Scaled:       l.decode == models.DecodeScaled,
		Binned:       l.decode == models.DecodeBinned,
		Resize:       imaging.Stretch,
		Filter:       imaging.Area,
		Scale:        1,
		Mean:         []float64{0, 0, 0},
		Std:          []float64{1, 1, 1},
	}
	if l.interpolates {
		spec.Filter = imaging.Linear
	}
	if err := worker.DecodeCrop(im, spec, decoded); err != nil {
		return loadedImage{}, err
	}
	facts, err := worker.Measure(decoded)
	if err != nil {
		return loadedImage{}, err
	}
	// Allow a blank image if it is one grid cell of a larger region, because a cell may show only a plain surface.
	mayBeBlank := l.allowsBlank || len(l.cells) > 0 && cell != models.Undivided
	if facts.Contrast < minContrast && !mayBeBlank {
		return loadedImage{}, blankError(facts)
	}
	if l.usualSize.Width > 0 {
		// A finer scale than the decoder's would make the line decode each JPEG twice.
		scale := max(inspection.SharpnessScaleFor(l.usualSize), imaging.JPEGScale(l.usualSize, spec))
		if facts, err = worker.MeasureAt(im, decoded, scale); err != nil {
			return loadedImage{}, err
		}
	}
	rgb := make([]byte, spec.SampleBytes())
	resized := image.NewNRGBA(image.Rect(0, 0, spec.Width, spec.Height))
	if _, err := worker.Fill(rgb, spec, decoded, nil, imaging.Shift{}); err != nil {
		return loadedImage{}, err
	}
	for k := range spec.Width * spec.Height {
		copy(resized.Pix[4*k:], rgb[3*k:3*k+3])
		resized.Pix[4*k+3] = 255
	}
	if cell != "" {
		err = l.cells.Tag(resized.Pix, cell)
	}
	return loadedImage{resized, facts, worker.MeanColour(decoded)}, err
}

func blankError(facts inspection.ImageFacts) error {
	return fmt.Errorf("%w: it shows nothing but one even grey of %.0f: was the lamp off?",
		inspection.ErrInvalid, facts.Mean)
}

// checkDuplicate remembers an image, and returns an error if an identical one was loaded before.
func (l *loader) checkDuplicate(name string, im *image.NRGBA) error {
	sum := xxh3.Hash128(im.Pix)
	if original, known := l.names[sum]; known {
		return fmt.Errorf("the same image as %s", original)
	}
	l.names[sum] = name
	return nil
}

// skipReasons lists the skipped images with their errors, one per line.
func (m *Model) skipReasons() string {
	var text strings.Builder
	for _, u := range m.Skipped {
		fmt.Fprintf(&text, "\n  %s: %v", u.Name, u.Err)
	}
	return text.String()
}
