package beltteach

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	defaultRecording = 20 * time.Second
	maxRecording     = 2 * time.Minute
	// idlePoll is how long a recording waits before it asks again for an image that the camera has not taken yet.
	idlePoll = 5 * time.Millisecond
)

// latestImage returns a camera's latest image at full resolution, unless that is the one with the ID `after`.
type latestImage func(ctx context.Context, after string) (*assayv1.CameraPreview, error)

// record fetches a camera's images one after the other. It skips those that arrive faster than the agent can send them.
func (v *video) record(ctx context.Context, length time.Duration, latest latestImage) error {
	frames, err := newFrameFile()
	if err != nil {
		return err
	}
	v.cleanUp = append(v.cleanUp, frames.file.Close)
	v.open = func() (camera.Source, error) { return &jpegSource{times: frames.times, read: frames.read}, nil }
	start := time.Now()
	var after string
	var last time.Duration
	for time.Since(start) < length && len(frames.times) < maxFrames && frames.size() < maxVideoBytes {
		im, err := latest(ctx, after)
		if err != nil {
			return err
		}
		if len(im.GetData()) == 0 {
			if !syncutil.Sleep(ctx, idlePoll) {
				return ctx.Err()
			}
			continue
		}
		if len(im.GetHistogram()) > 0 { // This is an ordinary preview, which may be shrunk.
			return fmt.Errorf(
				"%w: the camera agent cannot record: update it to the node's version",
				inspection.ErrRefused,
			)
		}
		after = im.GetId()
		// The network's delay varies, and must not make the time run backwards.
		last = max(time.Since(start)-im.GetAge().AsDuration(), last+time.Millisecond)
		if err := frames.add(im.GetData(), last); err != nil {
			return err
		}
	}
	if len(frames.times) < 2 {
		return explained(
			inspection.ErrRefused,
			inspection.Problemf(
				"BELT_NO_RECORDING",
				"the camera has sent no video: let it run freely, without a trigger",
			),
		)
	}
	return nil
}
