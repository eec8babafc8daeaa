package locate

import (
	"errors"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// SampleSize is how many images a Sample needs at most. It holds them all decoded.
const SampleSize = 20

// maxSampleBytes is the memory from which a Sample takes no more images, unless it has fewer than three.
const maxSampleBytes = 512 << 20

// Sample holds images of good parts of one product and view, to propose from. It is not safe for concurrent use.
type Sample struct {
	worker     *imaging.Worker
	frames     []*imaging.Image
	thumbnails []thumbnail
	bytes      int // of the frames
	cell       int // px of a frame for each px of a thumbnail
}

// NewSample returns an empty sample; Close frees it. The error wraps inspection.ErrUnavailable.
func NewSample() (*Sample, error) {
	w, err := imaging.NewWorker(imaging.Limits{})
	if err != nil {
		return nil, err
	}
	return &Sample{worker: w}, nil
}

// Close frees the images. It may be called twice.
func (s *Sample) Close() {
	s.worker.Close()
	for _, f := range s.frames {
		f.Close()
	}
}

// Add decodes an image. It keeps none of its bytes. A sample of 512 MiB is full, and ignores the image. Errors are
// those of decoding.
func (s *Sample) Add(im inspection.Image) error {
	if s.bytes >= maxSampleBytes && len(s.frames) >= 3 {
		return nil
	}
	frame := imaging.NewImage()
	if err := s.worker.Decode(im, imaging.RGB, frame); err != nil {
		frame.Close()
		return err
	}
	if s.cell == 0 {
		s.cell = (max(frame.Width(), frame.Height()) + thumbnailSide - 1) / thumbnailSide
	}
	s.bytes += len(frame.Bytes())
	s.frames = append(s.frames, frame)
	s.thumbnails = append(s.thumbnails, newThumbnail(rasterOf(frame), s.cell))
	return nil
}

// Spinning reports whether the images are about square and show a round part in their middle, whose marks are at
// another angle in each. Quarter turns of such images are further good images, without any locating.
func (s *Sample) Spinning() bool {
	const (
		minRingShare = 0.85 // of the gradients' energy
		maxOffCentre = 0.1  // of the width
		maxAlike     = 0.3  // correlation of the marks in two images
		maxStretch   = 0.05
	)
	var shares, offsets, alike, previous []float64
	for _, t := range s.thumbnails {
		w := float64(t.grey.w)
		h := float64(t.grey.h)
		if math.Abs(w-h) > maxStretch*w {
			return false
		}
		centre, share, marks := t.rings()
		shares = append(shares, share)
		offsets = append(offsets, distance(centre, inspection.Point{X: w / 2, Y: h / 2})/w)
		if len(previous) == len(marks) {
			alike = append(alike, dot(marks, previous)/math.Sqrt(dot(marks, marks)*dot(previous, previous)+1))
		}
		previous = marks
	}
	return len(alike) > 0 && quantile(shares, 0.5) >= minRingShare && quantile(offsets, 0.5) <= maxOffCentre &&
		quantile(alike, 0.5) <= maxAlike
}

func dot(a, b []float64) (sum float64) {
	for i, v := range a {
		sum += v * b[i]
	}
	return sum
}

var errNoBackground = errors.New("the part does not stand out from a plain background on all sides")

// seed returns the first image whose part has the usual area and is clear of the border.
func (s *Sample) seed() (int, error) {
	const (
		maxAreaDifference = 0.1
		minArea           = 100 // px of a thumbnail
		maxShare          = 0.7 // of the image: around a larger part there is no room to move
	)
	var areas []float64
	for _, t := range s.thumbnails {
		areas = append(areas, float64(len(t.part)))
	}
	usual := quantile(areas, 0.5)
	i := slices.IndexFunc(s.thumbnails, func(t thumbnail) bool {
		return !t.touches && math.Abs(float64(len(t.part))-usual) <= maxAreaDifference*usual
	})
	if i < 0 || usual < minArea || usual > maxShare*float64(len(s.thumbnails[i].grey.pix)) {
		return 0, errNoBackground
	}
	return i, nil
}
