package strips

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"math"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

// newAcquisition returns the Acquisition for the next part, with metadata from the latest strip and no image yet.
func (s *Source) newAcquisition() camera.Acquisition {
	s.parts++
	acq := camera.Acquisition{
		Name:  fmt.Sprintf("part %d", s.parts),
		Due:   s.last.Due,
		Live:  s.last.Live,
		Frame: s.last.Frame,
	}
	acq.Frame.Encoder = nil
	// The copied exposure time belongs to the last strip only. That strip was scanned long after the trigger, so the
	// value does not describe the whole image.
	acq.Frame.Exposure = 0
	return acq
}

func (s *Source) gap(acq camera.Acquisition, why error) {
	s.ready = append(s.ready, result{acq, &camera.AcquisitionError{Location: "line scan, " + acq.Name, Err: why}})
}

func (s *Source) position(line int64) *int64 {
	return new(s.anchor + int64(math.Round(float64(line)*s.cfg.CountsPerLine)))
}

// fault returns why p's image cannot be built, or nil if it can. `why` is the cause to report for missing scan lines,
// unless a lost strip explains them.
func (s *Source) fault(p *part, why error) error {
	if p.fault != nil {
		return p.fault
	}
	if lines := s.buffer.missing(p); lines != "" {
		if s.causeEnd > p.from {
			why = s.cause
		}
		return fmt.Errorf("lines %s of %d are missing: %w", lines, p.to-p.from, why)
	}
	if lines := s.buffer.uncertain(p); lines != "" {
		return fmt.Errorf("lines %s of %d have no certain position, the belt turned or slipped within a strip: "+
			"check counts_per_line, and set the camera's EncoderOutputMode to PositionUp", lines, p.to-p.from)
	}
	return nil
}

// emit queues a part's image for Next, or an error if the image cannot be built. An image larger than MaxBytes is split
// into several overlapping images of equal size.
func (s *Source) emit(p *part, why error) {
	acq := s.newAcquisition()
	acq.Frame.Encoder = s.position(p.from)
	if err := s.fault(p, why); err != nil {
		s.gap(acq, err)
		return
	}
	length := p.to - p.from
	overlap := int64(s.cfg.Overlap)
	limit := int64(s.cfg.MaxBytes / len(s.buffer.rows[p.from].pixels))
	if length <= limit {
		acq.Frame.Image = s.image(p.from, length)
		s.ready = append(s.ready, result{acq: acq})
		return
	}
	views := ceilDiv(length-overlap, max(limit-overlap, 1))
	height := ceilDiv(length-overlap, views) + overlap
	// Give all the images the same RunID, so that the node treats them as one run of one part.
	acq.Frame.RunID = cmp.Or(acq.Frame.RunID, rand.Text())
	acq.Frame.Segments = uint32(views)
	for i := range views {
		view := acq
		from := p.from + i*(length-height)/(views-1)
		suffix := fmt.Sprintf("-%d", i+1)
		view.Name += suffix
		view.Frame.View = cmp.Or(acq.Frame.View, "view") + suffix
		if view.Frame.Reference != "" {
			view.Frame.Reference += suffix
		}
		view.Frame.Encoder = s.position(from)
		view.Frame.Image = s.image(from, height)
		s.ready = append(s.ready, result{acq: view})
	}
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }

func (s *Source) image(from, height int64) inspection.Image {
	stride := len(s.buffer.rows[from].pixels)
	pixels := make([]byte, 0, stride*int(height))
	for y := range height {
		pixels = append(pixels, s.buffer.rows[from+y].pixels...)
	}
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: s.geometry.format,
		Width:       s.geometry.width,
		Height:      int(height),
		Stride:      stride,
		Data:        inspection.NewBuffer(nil, pixels),
	}
}
