package belt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

// Find returns the boxes of the parts in a small frame.
type Find func(ctx context.Context, small inspection.Image) (inspection.BeltSighting, error)

// Step is the state of a Replay after one frame.
type Step struct {
	Time time.Duration // Time is the frame's time stamp.
	// Picture is the frame, from which the windows of Events.Parts can be cut. It is valid only during the callback, and
	// is nil if the frame was lost or the clip has ended.
	Picture *Picture
	Tracks  []Track
	Speed   float64 // Speed is that of Tracker.Speed.
	Events
}

// Replay follows the parts of a stored clip exactly as a Source would, and calls `each` for every frame that it has used,
// and once more at the end. The frames of src need a VideoTime. Replay does not close src. It stops at the first error of
// src, find or each, and if a frame does not have the belt's size.
func Replay(ctx context.Context, src camera.Source, b *inspection.Belt, find Find, each func(Step) error) error {
	var frames sampler
	var at time.Duration
	tracker := NewTracker(b)
	report := func(p *Picture, events Events) error {
		return each(Step{Time: at, Picture: p, Tracks: tracker.Tracks(), Speed: tracker.Speed(), Events: events})
	}
	use := func(im inspection.Image) error {
		picture, err := Decode(im)
		if err != nil {
			return report(nil, tracker.Miss(at, inspection.UnobservedLostFrames, err.Error()))
		}
		small, err := picture.Small(b)
		if err != nil {
			return err
		}
		found, err := find(ctx, small)
		if err != nil {
			return err
		}
		return report(picture, tracker.observe(at, found, false))
	}
	for {
		acq, err := src.Next(ctx)
		if acq.VideoTime != nil {
			at = *acq.VideoTime
		}
		switch {
		case errors.Is(err, io.EOF):
			return report(nil, tracker.End())
		case errors.Is(err, camera.ErrAcquisition):
			err = report(nil, tracker.Miss(at, inspection.UnobservedLostFrames, err.Error()))
		case err != nil:
		case acq.VideoTime == nil:
			err = fmt.Errorf("%w: frame %s has no time stamp: use a video file", inspection.ErrInvalid, acq.Name)
		case frames.picks(b, at):
			err = use(acq.Frame.Image)
		}
		acq.Frame.Image.Data.Release()
		if err != nil {
			return err
		}
	}
}

// observe takes a node's answer for a frame.
func (t *Tracker) observe(at time.Duration, found inspection.BeltSighting, isRepeated bool) Events {
	if found.Violation != "" {
		return t.Miss(at, inspection.UnobservedImage, found.Violation)
	}
	return t.Step(Observation{Time: at, Boxes: found.Parts, IsRepeated: isRepeated})
}
