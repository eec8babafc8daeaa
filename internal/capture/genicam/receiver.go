package genicam

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"
	"unsafe"

	"github.com/assay-vision/assay/clients/go/camera"
)

// These errors say why a frame was lost. They omit the frame ID, so that losses with the same cause can be merged into
// one report.
var (
	errIncomplete = errors.New("frame is incomplete, packets were lost: check cable, MTU and socket buffer")
	errMissing    = errors.New("frame never arrived: check the cable, and lower the frame rate or this computer's load")
	errOutOfOrder = errors.New(
		"frame ID is out of order, the image may be an old one: check the camera and the network",
	)
	errStale   = errors.New("frame is older than the connection: if all frames are, set ignore_timestamps")
	errChanged = errors.New(
		"the camera changed its region or pixel format: check for another program that writes to it",
	)
	errNoImage   = errors.New("frame is not a plain image: turn off the camera's compression, multi-part or chunk mode")
	errDiscarded = errors.New(
		"frames arrive with old IDs and are discarded: check whether the camera resets its frame ID",
	)
	errNoAnswer = errors.New("no frame followed the software trigger: check the cable, or trigger less often")
	errTooFast  = errors.New("software trigger skipped, the previous frame took too long: lower the rate")
)

const (
	popWait = 100 * time.Millisecond
	// triggerWait is how long a software trigger waits for its frame, in addition to the exposure time and
	// Config.FrameTimeout.
	triggerWait    = 2 * time.Second
	silenceTimeout = 10 * time.Second
)

// receiver takes frames from Aravis and puts them in the Source's queue. Each connection to the camera has its own
// receiver.
type receiver struct {
	*session
	source         *Source
	connection     int
	answered       chan struct{} // signalled when a frame arrives, even an incomplete one
	first          region        // first is the sensor region that the first complete frame reported.
	resent         uint64
	roundingLogged sync.Once
	// triggering is held from a software trigger until the frame arrives. It keeps the camera's settings from being
	// changed in between.
	triggering sync.Mutex

	mu       sync.Mutex // mu ensures that frames are queued in the same order in which r.sequence sees their IDs.
	sequence sequence
}

// receive processes frames from Aravis until ctx ends. It returns an error if the camera must be configured again.
func (r *receiver) receive(ctx context.Context) error {
	var ignored uint64
	for idle := time.Duration(0); ctx.Err() == nil; {
		if buffer := arv.Pop(r.stream, uint64(popWait.Microseconds())); buffer != 0 {
			idle = 0
			if err := r.handleBuffer(buffer); errors.Is(err, errChanged) {
				return err
			}
			continue
		}
		idle += popWait
		// No frame has arrived. Aravis may be dropping frames, which it does silently if their ID is up to 99 below the
		// newest ID seen. Its counter n_ignored_bytes reveals this. Late resent packets also raise that counter, so
		// disregard any rise just after a frame.
		if now := r.counter("n_ignored_bytes"); idle <= 5*popWait {
			ignored = now
		} else if now-ignored >= uint64(r.layout.size(0)) {
			return errDiscarded
		}
		if idle == silenceTimeout && r.cfg.freeRunning() && !r.lineScan && (r.cfg.Rate == 0 || r.cfg.Rate > 0.2) {
			r.source.log.Warn(
				"the free-running camera sends no frames: check the firewall, and its packet size against the MTU",
			)
		}
	}
	return nil
}

// drain processes the frames that are still arriving when a session ends. It returns once no frame has arrived for the
// duration `quiet`.
func (r *receiver) drain(quiet time.Duration) {
	for range r.buffers {
		buffer := arv.Pop(r.stream, uint64(quiet.Microseconds()))
		if buffer == 0 {
			return
		}
		_ = r.handleBuffer(buffer) // handleBuffer has already reported any error as a lost frame.
	}
}

func (r *receiver) counter(name string) uint64 {
	if !r.gigE() {
		return 0
	}
	return arv.Counter(r.stream, name)
}

// handleBuffer queues the frame in an Aravis buffer. If frame IDs were skipped, it first reports those frames as lost.
// It returns an error if the buffer contains no usable image.
func (r *receiver) handleBuffer(buffer object) error {
	id := arv.FrameID(buffer)
	queue := r.source.queue
	acq, err := r.read(buffer)
	r.recycle(buffer)
	acq.Name = frameName(id)
	resent := r.counter("n_resent_packets")
	queue.Count(camera.LiveStats{Resent: resent - r.resent})
	r.resent = resent

	r.mu.Lock()
	defer r.mu.Unlock()
	lost, inOrder := r.sequence.next(id)
	queue.PutMissing(camera.Acquisition{Name: "before " + acq.Name}, lost, errMissing)
	if err == nil && !inOrder {
		err = errOutOfOrder
	}
	if err != nil {
		queue.PutIncomplete(acq, err)
	} else {
		queue.Put(acq)
	}
	select {
	case r.answered <- struct{}{}:
	default:
	}
	return err
}

func frameName(id uint64) string {
	if id == noID {
		return "frame without ID"
	}
	return fmt.Sprintf("frame %d", id)
}

// read copies the image out of an Aravis buffer. It checks the received size, because Aravis reports success even if a
// frame ended early or did not fit. The rest of such a buffer contains pixels of an earlier image.
func (r *receiver) read(buffer object) (acq camera.Acquisition, err error) {
	if arv.Status(buffer) != statusSuccess || arv.FrameID(buffer) == noID {
		return acq, errIncomplete
	}
	kind := arv.PayloadType(buffer)
	if kind != payloadImage && kind != payloadExtendedChunk {
		return acq, errNoImage
	}
	if !r.unchanged(buffer) {
		return acq, errChanged
	}
	var received uintptr
	var rowPadding, endPadding int32
	start := arv.Data(buffer, &received)
	arv.Padding(buffer, &rowPadding, &endPadding)
	data := unsafe.Slice(start, min(received, uintptr(r.payload)))
	padding := int(rowPadding & math.MaxUint16)
	if arv.HasChunks(buffer) != 0 || kind == payloadExtendedChunk {
		var order binary.ByteOrder = binary.LittleEndian
		if r.gigE() {
			order = binary.BigEndian
		}
		data = imageChunk(data, r.layout.size(padding), order)
	}
	if acq.Frame.Image, err = r.layout.convert(data, padding); err != nil {
		return acq, err
	}
	r.layout.stated.WarnIfNarrow(acq.Frame.Image.Data.Bytes(), r.source.warn)
	acq.Frame.Sensor = r.readout
	acq.Frame.CameraSerial = r.device.Serial
	acq.Chunks = &camera.Chunks{Connection: r.connection}
	if r.reader != nil {
		err = r.reader.read(buffer, r.layout.height, &acq)
	}
	exposure := cmp.Or(acq.Chunks.Exposure, r.exposure)
	acq.Frame.CameraSettings = r.settingsOf(buffer, exposure)
	var stamped bool
	acq.Due, stamped = r.captureTime(buffer, exposure)
	// Frame.Exposure relates the capture time to the time of the trigger. Set it only for a hardware trigger, the one
	// mode in which the exposure starts exactly at the trigger.
	if stamped && !r.cfg.freeRunning() && !r.cfg.software() {
		acq.Frame.Exposure = exposure
	}
	// A frame captured more than a second before this connection began was left over in the camera's memory, so discard
	// it. A more recent frame is kept, with its true capture time.
	if r.started.Sub(acq.Due) > time.Second {
		acq.Due = time.Time{}
		return acq, errStale
	}
	// The wall clock may have jumped since the capture. Measure the frame's age on the monotonic clock, and subtract it
	// from the current time.
	acq.Frame.CapturedAt = time.Now().Add(-time.Since(acq.Due))
	return acq, err
}

// unchanged reports whether the image in buffer still has the expected size, offset and pixel format. The expected
// offset comes from the first frame, because a camera that mirrors or bins may report a different offset from the
// configured one.
func (r *receiver) unchanged(buffer object) bool {
	var x, y, width, height int32
	arv.Region(buffer, &x, &y, &width, &height)
	got := region{int(width), int(height), int(x), int(y)}
	r.first = cmp.Or(r.first, got)
	return got == region{r.layout.width, r.layout.height, r.first.x, r.first.y} &&
		arv.PixelFormat(buffer) == r.layout.code
}

// captureTime returns when a frame was captured. If the camera's timestamp is usable, the time is the end of the
// exposure and `stamped` is true. Otherwise the time is the frame's arrival.
func (r *receiver) captureTime(buffer object, exposure time.Duration) (due time.Time, stamped bool) {
	now := time.Now()
	if r.lineScan {
		// Do not use a line-scan camera's timestamp. It dates only the first line, and the conveyor may have stopped
		// before the last line.
		return now, false
	}
	// Aravis timestamps the frame's arrival with the wall clock. That clock may jump, so clamp `waited` to a plausible
	// range.
	waited := now.Sub(time.Unix(0, arv.ArrivalTime(buffer)))
	arrived := now.Add(-min(max(waited, 0), now.Sub(r.started)))
	due = r.clock.exposureEnd(arv.CameraTime(buffer), exposure, arrived)
	return due, due.Before(arrived)
}

// serveTriggers sends software triggers one at a time, because a camera silently ignores a trigger while it is busy.
func (r *receiver) serveTriggers(ctx context.Context) error {
	for next := time.Now(); ctx.Err() == nil; {
		var tick <-chan time.Time
		if r.cfg.software() && r.cfg.Rate > 0 {
			tick = time.After(time.Until(next))
		}
		select {
		case <-ctx.Done():
		case <-r.source.triggers:
			r.sendTrigger(ctx)
		case <-tick:
			period := time.Duration(float64(time.Second) / r.cfg.Rate)
			skipped := time.Since(next) / period
			r.source.queue.PutMissing(camera.Acquisition{Name: "software trigger"}, uint64(skipped), errTooFast)
			next = next.Add((skipped + 1) * period)
			r.sendTrigger(ctx)
		}
	}
	return nil
}

func (r *receiver) sendTrigger(ctx context.Context) {
	r.triggering.Lock()
	defer r.triggering.Unlock()
	if r.source.changing.Load() {
		r.source.queue.PutMissing(camera.Acquisition{Name: "software trigger"}, 1, errChangeover)
		return
	}
	select {
	case <-r.answered:
	default:
	}
	err := r.execute("TriggerSoftware")
	select {
	case <-r.answered:
		return
	case <-ctx.Done():
	case <-time.After(triggerWait + r.exposure + r.cfg.FrameTimeout):
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.answered) == 0 {
		r.sequence.next(noID)
		r.source.queue.PutMissing(camera.Acquisition{Name: "software trigger"}, 1, cmp.Or(err, errNoAnswer))
	}
}
