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
	"github.com/assay-vision/assay/models/taught"
)

// minContrast is the standard deviation of grey values below which a picture shows nothing: a lamp that is off leaves
// the sensor's noise.
const minContrast = 2

// chooseInputSize finds the input for the pictures' middle proportions, and the sizes that they have. Those of the
// version before keep its input.
func chooseInputSize(ctx context.Context, pictures iter.Seq2[GoodImage, error]) (taught.Size, []inspection.Size, error) {
	var ratios []float64
	var before taught.Size
	count := map[inspection.Size]int{}
	for p, err := range pictures {
		if ctx.Err() != nil {
			return before, nil, ctx.Err()
		}
		if err != nil {
			continue // loadImages reports it
		}
		h, err := imaging.ReadHeader(p.Image, imaging.Limits{})
		switch {
		case err != nil:
		case p.Before:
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
	return taught.SizeFor(ratios[len(ratios)/2]), frames, nil
}

// trainingSet holds good pictures at the size of the input: all that training needs of them.
type trainingSet struct {
	names   []string
	images  []inspection.Image // raw, RGB
	colours [][3]float64       // means of red, green and blue
	before  []bool             // which are of the version before
}

// loadImages brings each picture to the size of the input, and notes those that show nothing new.
func (m *Model) loadImages(ctx context.Context, pictures iter.Seq2[GoodImage, error]) (trainingSet, error) {
	var a trainingSet
	w, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		return a, err
	}
	defer w.Close()
	whole := imaging.NewPicture()
	defer whole.Close()
	first := map[[sha256.Size]byte]string{}
	for p, err := range pictures {
		if ctx.Err() != nil {
			return a, ctx.Err()
		}
		var pixels []byte
		var colour [3]float64
		if err == nil {
			pixels, colour, err = shrink(w, whole, p.Image, m.Size)
		}
		if errors.Is(err, inspection.ErrUnavailable) {
			return a, err
		}
		sum := sha256.Sum256(pixels)
		if twin, known := first[sum]; known && err == nil {
			err = fmt.Errorf("the same picture as %s", twin)
		}
		if err != nil {
			m.Skipped = append(m.Skipped, SkippedImage{p.Name, err})
			continue
		}
		first[sum] = p.Name
		a.before = append(a.before, p.Before)
		a.colours = append(a.colours, colour)
		a.names = append(a.names, p.Name)
		a.images = append(a.images, inspection.Image{
			Format: inspection.FormatRaw, PixelFormat: inspection.RGB8, Width: m.Size.Width, Height: m.Size.Height, Stride: 3 * m.Size.Width,
			Data: inspection.NewBuffer(nil, pixels),
		})
	}
	return a, nil
}

// shrink returns a picture's pixels at the size of the input, RGB row by row, as the node makes them for the model,
// and its mean colour.
func shrink(w *imaging.Worker, whole *imaging.Picture, im inspection.Image, s taught.Size) (pixels []byte, colour [3]float64, err error) {
	defer whole.Forget() // it may have borrowed the bytes
	spec := imaging.Spec{Width: s.Width, Height: s.Height, Colour: imaging.RGB, Sources: []imaging.Source{imaging.FromFrame}, ChannelsLast: true, Uint8: true,
		Resize: imaging.Stretch, Filter: imaging.Area, Scale: 1, Mean: []float64{0, 0, 0}, Std: []float64{1, 1, 1}}
	if err := w.DecodeFor(im, []imaging.Spec{spec}, false, whole); err != nil {
		return nil, colour, err
	}
	facts, err := w.Measure(whole)
	if err != nil {
		return nil, colour, err
	}
	if facts.Contrast < minContrast {
		return nil, colour, fmt.Errorf("%w: it shows nothing but one even grey of %.0f: was the lamp off?", inspection.ErrInvalid, facts.Mean)
	}
	pixels, colour = make([]byte, spec.SampleBytes()), w.MeanColour(whole)
	_, err = w.Fill(pixels, spec, whole, nil, imaging.Shift{})
	return pixels, colour, err
}

// picture makes number i one that can be written to a file.
func (a trainingSet) picture(i int) *image.NRGBA {
	im := a.images[i]
	out, rgb := image.NewNRGBA(image.Rect(0, 0, im.Width, im.Height)), im.Data.Bytes()
	for k := range im.Width * im.Height {
		copy(out.Pix[4*k:], rgb[3*k:3*k+3])
		out.Pix[4*k+3] = 255
	}
	return out
}

// skipReasons lists what was given and could not be used.
func (m *Model) skipReasons() string {
	var text strings.Builder
	for _, u := range m.Skipped {
		fmt.Fprintf(&text, "\n  %s: %v", u.Name, u.Why)
	}
	return text.String()
}
