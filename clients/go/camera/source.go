package camera

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// ErrAcquisition marks an error about one image: the message names it and the remedy, and the source goes on.
var ErrAcquisition = errors.New("bad image")

// AcquisitionError is an ErrAcquisition that separates the reason from the location, so that equal reasons can be
// counted together.
type AcquisitionError struct {
	Location string // the file or the frame of a video
	Err      error  // the reason, with the remedy
}

// Error begins with the reason: it is what a narrow screen shows.
func (b *AcquisitionError) Error() string {
	return fmt.Sprintf("%v (%s)", b.Err, b.Location)
}

// Unwrap returns ErrAcquisition and the reason.
func (b *AcquisitionError) Unwrap() []error { return []error{ErrAcquisition, b.Err} }

// Acquisition is one image from a source, with what the source knows of it. Frame.Key and Frame.Attempt are not set:
// the stream numbers frames. The receiver owns one reference to Frame.Image.Data.
type Acquisition struct {
	Name  string    // for display: the file name, or the position in a video
	Due   time.Time // when the image was scheduled or captured; zero for an unpaced source
	Frame inspection.Frame
	// Chunks is nil unless the acquisition comes from a GenICam camera.
	Chunks *Chunks
	// Live marks an acquisition, or a gap, of a camera that cannot wait. A Stream never blocks on it, whatever its
	// Policy.
	Live bool

	// Token is set by a Settler to recognise the acquisition in Settle, because two acquisitions may have one name. 0
	// is none.
	Token uint64
}

// Source yields images in order. Next returns io.EOF when there are no more; any other error ends the source, unless it
// wraps ErrAcquisition: then only this image is bad, the acquisition that comes with the error holds its Name, what is
// known of the frame and no image, and Next may be called again. Where ctx ends first, Next returns its error and loses
// no image. One goroutine at a time calls Next and Close; after Close, which may be called twice, Next fails with
// inspection.ErrClosed.
type Source interface {
	Next(ctx context.Context) (Acquisition, error)
	Close() error
}

// Settler is a Source that is told the outcome of each acquisition. recorded means that a node has the frame on disk.
// Settle is called once per acquisition, in any order, from any goroutine, and possibly after Close. It is not called
// for an acquisition that came with ErrAcquisition. It may be retried after an error.
type Settler interface {
	Settle(acq Acquisition, recorded bool) error
}

// Sized is a Source that knows its number of acquisitions in advance, failed ones included. -1 means unknown.
type Sized interface {
	Len() int
}

// sourceWrapper forwards Settle, Len and Close to a wrapped source.
type sourceWrapper struct{ source Source }

// Settle forwards to the wrapped source if that is a Settler.
func (w sourceWrapper) Settle(acq Acquisition, recorded bool) error {
	if s, ok := w.source.(Settler); ok {
		return s.Settle(acq, recorded)
	}
	return nil
}

// Len returns the length of the wrapped source, or -1 if it is unknown.
func (w sourceWrapper) Len() int { return lenOf(w.source) }

// Close closes the wrapped source.
func (w sourceWrapper) Close() error { return w.source.Close() }

func lenOf(s Source) int {
	if sized, ok := s.(Sized); ok {
		return sized.Len()
	}
	return -1
}
