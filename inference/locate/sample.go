package locate

import (
	"errors"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// SampleSize is the maximum number of images that a Sample needs. All of them are kept in memory, decoded.
const SampleSize = 20

// maxSampleBytes limits the memory of a Sample's decoded images. Once the limit is reached, further images are ignored.
// The first three images are always accepted.
const maxSampleBytes = 512 << 20

// Sample collects images of good parts, all of the same product and view, as input for Propose. It is not safe for
// concurrent use.
type Sample struct {
	worker     *imaging.Worker
	frames     []*imaging.Image
	thumbnails []thumbnail
	bytes      int // total size of the frames
	cell       int // cell is the factor by which the thumbnails are smaller than the frames.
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

// Add decodes an image and adds it to the sample, without retaining the encoded bytes. Once the sample has reached 512
// MiB, further images are ignored. Add fails if the image cannot be decoded.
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
	return nil
}

// makeThumbnails makes the thumbnails of the frames that have none yet. Add leaves them out, so that all cores can
// share this work.
func (s *Sample) makeThumbnails() {
	shrink := func(frame *imaging.Image) thumbnail { return newThumbnail(rasterOf(frame), s.cell) }
	s.thumbnails = append(s.thumbnails, parallel.Map(s.frames[len(s.thumbnails):], shrink)...)
}

// Spinning reports whether the images are roughly square and show a round, centred part at varying angles. If so,
// rotating them by multiples of 90 degrees gives valid extra training images.
func (s *Sample) Spinning() bool {
	const (
		// A part counts as round if at least minRingShare of the image's gradient energy comes from concentric circular
		// edges.
		minRingShare = 0.85
		// maxOffCentre is how far a part may be from the middle of the image and still count as centred, as a fraction
		// of the image's width.
		maxOffCentre = 0.1
		// The part is taken to rotate if its surface marks differ between consecutive images, that is, if their
		// correlation is at most maxAlike.
		maxAlike   = 0.3
		maxStretch = 0.05
	)
	s.makeThumbnails()
	var shares, offsets, alike, previous []float64
	for _, t := range s.thumbnails {
		w := float64(t.grey.W)
		h := float64(t.grey.H)
		if math.Abs(w-h) > maxStretch*w {
			return false
		}
		centre, share, marks := t.rings()
		shares = append(shares, share)
		if 2*countFunc(shares, func(share float64) bool { return share < minRingShare }) > len(s.thumbnails)+1 {
			return false // The remaining images cannot raise the median far enough.
		}
		offsets = append(offsets, distance(centre, inspection.Point{X: w / 2, Y: h / 2})/w)
		if len(previous) == len(marks) {
			alike = append(
				alike,
				floats.Dot(marks, previous)/math.Sqrt(floats.Dot(marks, marks)*floats.Dot(previous, previous)+1),
			)
		}
		previous = marks
	}
	return len(alike) > 0 && vision.Quantile(shares, 0.5) >= minRingShare &&
		vision.Quantile(offsets, 0.5) <= maxOffCentre &&
		vision.Quantile(alike, 0.5) <= maxAlike
}

var errNoBackground = errors.New("the part does not stand out from a plain background on all sides")

// seed returns the index of the image to which all other images will be aligned. It picks the first image in which the
// part has a typical size and does not touch the border.
func (s *Sample) seed() (int, error) {
	const (
		maxAreaDifference = 0.1
		minArea           = 100 // smallest usable part, in thumbnail pixels
		// maxShare is the largest fraction of the image that the part may cover. A larger part would have no room to
		// move.
		maxShare = 0.7
	)
	areas := valuesOf(s.thumbnails, func(t thumbnail) float64 { return float64(len(t.part)) })
	usual := vision.Quantile(areas, 0.5)
	i := slices.IndexFunc(s.thumbnails, func(t thumbnail) bool {
		return !t.touches && math.Abs(float64(len(t.part))-usual) <= maxAreaDifference*usual
	})
	if i < 0 || usual < minArea || usual > maxShare*float64(len(s.thumbnails[i].grey.Pix)) {
		return 0, errNoBackground
	}
	return i, nil
}
