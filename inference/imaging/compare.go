//go:build gocv_specific_modules

package imaging

import "math"

// minContrast, in grey values, is the floor of the contrast that normalizes differences. Without it, lamp drift and
// noise on a uniform surface would count as a different image.
const minContrast = 64

// Contrast returns the distance between the means of the two classes of Otsu's threshold, in grey values. It is 255
// for a uniform template.
func (t *Template) Contrast() float64 { return t.contrast }

// Limits of Compare, chosen on DeepPCB's training boards: see models/pcb-pair/README.md.
const (
	// blockSide, px, is wide enough that an edge which moved by a few px hardly changes the mean of a block.
	blockSide = 16
	// blockWeight lets a difference that covers a third of its blocks count in full.
	blockWeight = 3
	// flatVariance is the variance of block means, in squared contrasts, below which a template has no layout.
	flatVariance = 0.005
)

// Compare measures how well p matches the template moved by shift. Of large images some rows are looked at. An error
// wraps inspection.ErrImage when the sizes differ.
func (w *Worker) Compare(t *Template, p *Image, shift Shift) (Match, error) {
	if err := t.CheckSize(p); err != nil {
		return Match{}, err
	}
	// components count as pixels
	flat := func(p *Image) *Image {
		return &Image{buf: p.buf, w: p.w * p.c, h: p.h, c: 1}
	}
	dx := int(math.Round(shift.X))
	dy := int(math.Round(shift.Y))
	d := shiftedDistance(flat(p), flat(&t.full), dx*p.c, dy, max(p.w*p.h/finePixels, 1))
	if d < 0 { // they do not overlap
		return Match{Difference: 1}, nil
	}
	c := max(t.contrast, minContrast)
	m := Match{Difference: min(d/(c*c), 1), Similarity: 1}
	b, ok := compareBlocks(p, &t.full, dx, dy)
	if !ok {
		return m, nil
	}
	m.Difference = min(m.Difference, blockWeight*b.squaredError/(c*c))
	if floor := flatVariance * c * c; b.templateVariance > floor {
		m.Similarity = max((2*b.covariance+floor)/(b.frameVariance+b.templateVariance+floor), 0)
	}
	return m, nil
}

// blockStats compares the block means of two images, in squared grey values, averaged over the channels.
type blockStats struct{ squaredError, frameVariance, templateVariance, covariance float64 }

// compareBlocks looks at the whole blocks where the images overlap; ok is false if there is none.
func compareBlocks(frame, template *Image, dx, dy int) (b blockStats, ok bool) {
	x, top := max(dx, 0), max(dy, 0)
	across := (frame.w - max(dx, -dx)) / blockSide
	bottom := frame.h + min(dy, 0)
	step := blockSide * max(frame.w*frame.h/maxFullScanPixels, 1)
	var sums [3][5]float64
	n := 0.0
	for y := top; y+blockSide <= bottom; y += step {
		addBlockMoments(&sums, frame, template, x, y, dx, dy, across)
		n += float64(across)
	}
	if n == 0 {
		return b, false
	}
	all := n * float64(frame.c)
	for _, s := range sums[:frame.c] {
		f := s[0]
		t := s[1]
		ff := s[2]
		tt := s[3]
		ft := s[4]
		b.squaredError += (ff + tt - 2*ft) / all
		b.frameVariance += (ff - f*f/n) / all
		b.templateVariance += (tt - t*t/n) / all
		b.covariance += (ft - f*t/n) / all
	}
	return b, true
}

// contrastOf is Contrast for an image.
func (w *Worker) contrastOf(p *Image) (float64, error) {
	gray, err := w.grayOf(p)
	if err != nil {
		return 0, err
	}
	var counts [256]float64
	total, sum := 0.0, 0.0
	for _, v := range gray.buf {
		counts[v]++
	}
	for v, n := range counts {
		total += n
		sum += n * float64(v)
	}
	best := 0.0
	separation := 255.0
	dark := 0.0
	darkSum := 0.0
	for v, n := range counts {
		dark += n
		darkSum += n * float64(v)
		if bright := total - dark; dark > 0 && bright > 0 {
			d := (sum-darkSum)/bright - darkSum/dark
			if between := dark * bright * d * d; between > best {
				best, separation = between, d
			}
		}
	}
	return separation, nil
}
