package camera

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// ErrAcquisition marks an error that affects only one image, so the source remains usable. The message identifies the
// image and suggests a remedy.
var ErrAcquisition = errors.New("bad image")

// AcquisitionError describes why one image could not be read, and matches ErrAcquisition. It keeps the reason separate
// from the location, so that callers can group failures by reason.
type AcquisitionError struct {
	Location string // the file or the frame of a video
	Err      error  // what went wrong, and how to fix it
	// IsPart is true if the image has certainly shown a part. The node then counts a part even without a serial.
	IsPart bool
}

// Error puts the reason before the location, so that the reason stays visible on a narrow screen.
func (b *AcquisitionError) Error() string {
	return fmt.Sprintf("%v (%s)", b.Err, b.Location)
}

// Unwrap returns ErrAcquisition and the reason.
func (b *AcquisitionError) Unwrap() []error { return []error{ErrAcquisition, b.Err} }

// Acquisition is one image from a source, with its metadata. Frame.Key and Frame.Attempt are left for the Stream to
// set. The receiver owns one reference to Frame.Image.Data.
type Acquisition struct {
	Name string // Name identifies the image to the user, for example by file name or by position in a video.
	// Due is when the image was scheduled or captured. It is zero if the source is neither live nor running at a fixed
	// rate.
	Due   time.Time
	Frame inspection.Frame
	// VideoTime is the frame's time stamp in a video file, counted from the file's start. It is nil for other sources.
	VideoTime *time.Duration
	// Chunks is nil unless the acquisition comes from a GenICam camera.
	Chunks *Chunks
	// Live is set if the acquisition comes from a camera that cannot be paused. A Stream never blocks on a live
	// acquisition, regardless of its Policy.
	Live bool

	// Token is an optional ID chosen by the source. A source that implements Settler can use it to recognise the
	// acquisition later, because Name need not be unique.
	Token uint64
}

// Source yields images in order.
//
// Next returns io.EOF after the last image. An error that wraps ErrAcquisition affects only one image: the returned
// acquisition has a Name and any known metadata but no image, and Next may be called again. If ctx is done first, Next
// returns the context's error without losing an image. Any other error ends the source.
//
// Next and Close must not be called concurrently. Close is idempotent, and afterwards Next returns
// inspection.ErrClosed.
type Source interface {
	Next(ctx context.Context) (Acquisition, error)
	Close() error
}

// Settler is implemented by sources that need to know what became of each image. The argument `recorded` is true if a
// node has written the frame to disk.
//
// Settle is called once per acquisition, in any order, from any goroutine, and possibly after Close. A call that fails
// may be retried. Settle is not called for an image that could not be read (ErrAcquisition).
type Settler interface {
	Settle(acq Acquisition, recorded bool) error
}

// Sized is implemented by sources that know in advance how many images they will yield. Len includes unreadable images,
// and returns -1 if the number is unknown.
type Sized interface {
	Len() int
}

// sourceWrapper forwards Settle, Len and Close to a wrapped source.
type sourceWrapper struct{ source Source }

// Settle calls the wrapped source's Settle method, if it has one.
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
