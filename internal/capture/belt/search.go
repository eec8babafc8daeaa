package belt

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/frozen"
)

const (
	// pausingSearches is the number of frames of a file that may wait for their boxes. Further frames are not read yet.
	pausingSearches = 4
	// maxSearches and maxSearchBytes limit the frames of a camera that wait for their boxes. Each keeps its pixels, because
	// a window may have to be cut from them.
	maxSearches, maxSearchBytes = 96, 256 << 20
	// minPatience is the shortest time for which a camera's frame waits for its boxes. A late window is still recorded,
	// which is better than an unobserved period.
	minPatience = 2 * time.Second
)

var errNoAnswer = errors.New("no node has answered in time: check that one runs, and that it is not overloaded")

// search is a frame on its way to the tracker.
type search struct {
	acq        camera.Acquisition // It has a reference to the image, unless the frame was missed from the start.
	at         time.Duration
	belt       *inspection.Belt
	isRepeated bool
	cancel     context.CancelFunc
	// mayResume is true for the last frame of a camera's session. Its parts do not count as lost parts, because the next
	// session judges them if the belt stands still, and otherwise reports an unobserved period.
	mayResume bool

	// done is closed when the following fields are set.
	done    chan struct{}
	picture *Picture
	found   inspection.BeltSighting
	miss    cause // miss says why the frame has no boxes. It is zero if the frame has boxes.
}

// startSearch decodes a frame and asks for its boxes, in the background. The searches overlap, so that a node's latency
// does not limit their rate.
func (s *Source) startSearch(ctx context.Context, acq camera.Acquisition, b *inspection.Belt) {
	frameBytes := max(3*b.FrameSize.Width*b.FrameSize.Height, 1)
	if len(s.searches) >= min(max(maxSearchBytes/frameBytes, pausingSearches), maxSearches) {
		s.queueMiss(acq, b, cause{inspection.UnobservedNoAnswer, errNoAnswer.Error()})
		return
	}
	acq.Frame.Image.Data.Ref()
	next := &search{acq: acq, at: s.latest, belt: b, done: make(chan struct{})}
	if s.config.Live {
		fingerprint := frozen.FingerprintOf(acq.Frame.Image)
		next.isRepeated = fingerprint == s.fingerprint
		s.fingerprint = fingerprint
	}
	// The search outlives this call of Next.
	ctx = context.WithoutCancel(ctx)
	if acq.Due.IsZero() {
		ctx, next.cancel = context.WithCancel(ctx)
	} else {
		patience := max(s.stream.Budget(acq.Frame.Recipe), minPatience)
		ctx, next.cancel = context.WithTimeoutCause(ctx, patience, errNoAnswer)
	}
	s.searches = append(s.searches, next)
	go func() {
		defer close(next.done)
		defer next.cancel()
		next.run(ctx, s.stream)
	}()
}

func (f *search) run(ctx context.Context, stream Stream) {
	reason := inspection.UnobservedLostFrames
	err := inspection.CatchPanic(func() (err error) {
		if f.picture, err = Decode(f.acq.Frame.Image); err != nil {
			return err
		}
		reason = inspection.UnobservedImage
		small := f.acquisitionOf(Part{}).Frame
		if small.Image, err = f.picture.Small(f.belt); err != nil {
			return err
		}
		reason = inspection.UnobservedNoAnswer
		f.found, err = stream.FindParts(ctx, small)
		return err
	})
	if err != nil {
		f.miss = cause{reason, err.Error()}
	}
}

// queueMiss tells the tracker, after the earlier frames, that there are no boxes up to now.
func (s *Source) queueMiss(acq camera.Acquisition, b *inspection.Belt, why cause) {
	if n := len(s.searches); n > 0 && s.searches[n-1].cancel == nil && s.searches[n-1].at <= s.latest {
		s.searches[n-1].at = s.latest
		return
	}
	acq.Frame.Image.Data = nil
	missed := &search{acq: acq, at: s.latest, belt: b, miss: why, done: make(chan struct{})}
	close(missed.done)
	s.searches = append(s.searches, missed)
}

func (s *Source) dropSearches() {
	for _, f := range s.searches {
		if f.cancel != nil {
			f.cancel()
		}
		<-f.done
		f.acq.Frame.Image.Data.Release()
	}
	s.searches = nil
}

// acquisitionOf returns the metadata of a part in the frame. The frame's serial and run would join all its parts.
func (f *search) acquisitionOf(part Part) camera.Acquisition {
	acq := f.acq
	acq.Name = fmt.Sprintf("%s part %d", acq.Name, part.ID)
	acq.Frame.Serial = ""
	acq.Frame.RunID = ""
	acq.Frame.Image = inspection.Image{}
	if acq.Live && acq.Frame.CapturedAt.IsZero() {
		acq.Frame.CapturedAt = time.Now().Add(-time.Since(acq.Due))
	}
	return acq
}
