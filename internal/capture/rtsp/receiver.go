package rtsp

import (
	"context"
	"errors"
	"fmt"
	"image"
	"sync"
	"time"

	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/pion/rtp"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

const lossRemedy = "use transport tcp, check the network, or lower the bit rate"

var (
	errPacketLoss = errors.New("packets of the frame were lost: " + lossRemedy)
	errFrameLoss  = errors.New("the frame did not arrive: " + lossRemedy + "; check fps if it is set")
	errUnsettled  = errors.New(
		"the frame's age is unknown at the start of a stream: if this lasts, set ignore_timestamps, " +
			"which excludes a trigger",
	)
	errLag = errors.New("the stream lags behind its timestamps: lower the bit rate; " +
		"if the camera's timestamps are wrong, set ignore_timestamps")
)

// payloadDecoder turns the frames of one codec into images.
type payloadDecoder interface {
	// handleFrame processes a frame without blocking. Each frame eventually leads to one call: receiver.deliver with
	// the image, or receiver.gap to report the frame as lost.
	handleFrame(f *frame)
	// check is called periodically. It returns an error if the connection to the camera must be closed.
	check(now time.Time) error
	// close releases the decoder. Unlike the other methods, it is called without holding receiver.mu.
	close()
}

func newPayload(ctx context.Context, r *receiver, codec format.Format, sdp []byte) (payloadDecoder, error) {
	if _, ok := codec.(*format.MJPEG); !ok {
		return startH26x(ctx, r, codec)
	}
	return &mjpeg{
		receiver:   r,
		configured: image.Pt(r.config.Width, r.config.Height),
		described:  describedSize(sdp),
	}, nil
}

// receiver turns the RTP packets of one camera connection into images, and queues them.
type receiver struct {
	config  Config
	queue   *camera.Queue
	payload payloadDecoder

	mu         sync.Mutex
	assembler  assembler
	clock      clock
	intervals  frameIntervalEstimator
	ssrc       uint32
	lastPacket time.Time
	lastImage  time.Time
	lastGap    error
	failed     error // failed is a fatal error. Once it is set, the connection is closed.
}

func newReceiver(config Config, queue *camera.Queue) *receiver {
	return &receiver{
		config:    config,
		queue:     queue,
		clock:     clock{strict: config.Trigger.IsSoftware()},
		intervals: frameIntervalEstimator{fps: config.FPS},
		lastGap:   errPacketLoss,
	}
}

func (r *receiver) handlePacket(p *rtp.Packet, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failed != nil {
		return
	}
	if !r.lastPacket.IsZero() && p.SSRC != r.ssrc {
		r.failed = errors.New("the camera began a new stream: check whether it restarted or was reconfigured")
		return
	}
	r.ssrc = p.SSRC
	r.lastPacket = now
	r.failed = inspection.CatchPanic(func() error {
		at := r.clock.stamp(p.Timestamp, now)
		if r.config.IgnoreTimestamps {
			at.due = now
			at.settled = true
		}
		for _, f := range r.assembler.add(p, at) {
			r.payload.handleFrame(f)
		}
		return nil
	})
}

// countMissing estimates how many whole frames were lost just before f, and reports them to the queue. It returns the
// estimate, which is never below atLeast.
func (r *receiver) countMissing(f *frame, atLeast int) int {
	n := max(r.intervals.add(f.pts, f.lostBefore), atLeast)
	if !r.joining() {
		r.queue.PutMissing(r.acquisition(f.frameTime), uint64(n), errFrameLoss)
	}
	return n
}

// joining reports whether the source is still waiting for its first image. Frames before the first key frame can never
// be decoded, so they do not count as lost while joining. If no image ever arrives, the watch method reports why.
func (r *receiver) joining() bool { return r.queue.LiveStats().Whole == 0 }

func (r *receiver) acquisition(at frameTime) camera.Acquisition {
	exposed := at.due.Add(-r.config.Delay)
	return camera.Acquisition{Name: exposed.Format("15:04:05.000"), Due: exposed}
}

func (r *receiver) deliver(at frameTime, im inspection.Image) {
	if !at.settled {
		r.gap(at, errUnsettled)
		return
	}
	acq := r.acquisition(at)
	acq.Frame.Image = im
	r.lastImage = time.Now()
	r.queue.Up()
	r.queue.Put(acq)
}

// gap reports a lost or undecodable frame. Such frames are expected while joining a stream, so they are ignored until
// the first good image. A wrong image size is always reported, because waiting will not fix it.
func (r *receiver) gap(at frameTime, why error) {
	r.lastGap = why
	if !r.joining() || errors.Is(why, inspection.ErrImageTooLarge) || errors.Is(why, errSize) {
		r.queue.PutIncomplete(r.acquisition(at), why)
	}
}

// hasReceived reports whether any video packet has arrived.
func (r *receiver) hasReceived() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.lastPacket.IsZero()
}

// watch checks the stream's health every 100 ms. It returns an error when the connection must be closed or ctx ends.
func (r *receiver) watch(ctx context.Context) error {
	startedAt := time.Now()
	for tick := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick:
		}
		if err := r.check(startedAt, time.Now()); err != nil {
			return err
		}
	}
}

func (r *receiver) check(startedAt, now time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	timeout := r.config.Timeout
	responseTimeout := r.config.responseTimeout()
	switch {
	case r.failed != nil:
		return r.failed
	case r.lastPacket.IsZero() && now.Sub(startedAt) < responseTimeout:
	// gortsplib's own timeout cannot detect missing video, because control (RTCP) packets reset it too.
	case now.Sub(r.lastPacket) > timeout:
		return fmt.Errorf("no video for %v: check the camera, the cable and any firewall, or raise timeout", timeout)
	case !r.config.IgnoreTimestamps && r.lastPacket.Sub(r.clock.lastOnTime) > timeout:
		return errLag // reconnect to flush the buffered video
	case min(now.Sub(startedAt), now.Sub(r.lastImage)) > responseTimeout:
		// Report the camera as down, but stay connected. It may just send key frames rarely, and we could miss the next
		// one while reconnecting.
		r.queue.Down(fmt.Errorf("no whole image for %v: %w (camera %s)", responseTimeout, r.lastGap, r.config.Name))
	}
	return r.payload.check(now)
}
