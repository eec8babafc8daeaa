package genicam

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	watchdogInterval = 250 * time.Millisecond
	maxPayload       = 1 << 30
)

// session is one period in which a camera streams with fixed settings. When the settings change, a new session reuses
// the device handle. After an outage nothing is reused, because Aravis objects cannot resume streaming.
type session struct {
	configurator
	device         Device
	handle, stream object
	reader         *chunkReader // reader parses each frame's metadata (chunks). It is nil if chunks are turned off.
	layout         layout
	payload        int // the size of one buffer in bytes
	buffers        int
	lineScan       bool
	exposure       time.Duration // the exposure time when the session started
	// readout describes the sensor's region, binning and mirroring. It is copied to inspection.Frame.Sensor.
	readout    string
	transport  string
	tickRate   uint64    // the frequency of the camera's clock in Hz
	configured time.Time // when all settings had been written
	started    time.Time
	clock      clock

	control sync.Mutex // control guards the camera's feature tree, s.nodes, once the camera is streaming.
}

func newSession(cfg Config, settings inspection.CameraSettings, device Device, handle object) *session {
	return &session{
		configurator: configurator{cfg: cfg, settings: settings, originals: originalsOf(cfg.OriginalsDir, device)},
		device:       device,
		handle:       handle,
		tickRate:     1e9,
	}
}

// connect configures the camera and starts the acquisition.
func connect(cfg Config, settings inspection.CameraSettings) (*session, error) {
	device, err := find(cfg.Device)
	if err != nil {
		return nil, err
	}
	handle, err := device.open()
	if err != nil && !device.Busy {
		return nil, err
	}
	s := newSession(cfg, settings, device, handle)
	if err != nil || s.gigE() && arv.IsController(handle) == 0 {
		err = fmt.Errorf("%w: close the viewer or the other agent; after a crash, wait a few seconds", ErrBusy)
	} else {
		err = s.start()
	}
	if err != nil {
		s.close(false)
		return nil, err
	}
	return s, nil
}

func (s *session) gigE() bool { return s.device.Protocol == gigEVision }

func (s *session) start() (err error) {
	s.nodes = nodeMap(arv.NodeMap(s.handle))
	if s.layout, err = s.configure(); err != nil {
		return err
	}
	s.configured = time.Now()
	s.payload, s.lineScan = s.int("PayloadSize"), s.text("DeviceScanType") == "Linescan" || s.cfg.Strips
	l := s.layout
	s.readout = s.describeReadout(l.region)
	badSize := min(l.width, l.height) < 1 || max(l.width, l.height) > 1<<24
	if badSize || s.payload < l.size(0) || s.payload > maxPayload {
		s.fail(
			invalid("PayloadSize %d does not suit the region %v: turn compression off, or use a smaller region",
				s.payload, l.region),
		)
	}
	if s.err != nil {
		return s.err
	}
	microseconds, _ := s.nodes.first(exposureNames...).float()
	s.exposure = time.Duration(microseconds * 1e3)
	if s.cfg.usesChunks() {
		s.reader = newChunkReader(s.handle, s.cfg)
	}
	if s.gigE() {
		s.tickRate, _ = get(arv.TickRate, s.handle) // A rate of 0 means that the camera has no clock.
		err = s.openGigEStream()
	} else {
		s.transport, err = "USB", s.openStream()
	}
	if err != nil {
		return err
	}
	if s.latch() != nil {
		s.tickRate = 0 // The camera did not answer the request for its clock, so do not ask again.
	}
	s.setIfAvailable("TLParamsLocked", 1)
	s.started = time.Now()
	if s.err == nil { // do not wait for the command's end, because many cameras report it as running while they stream
		s.err = s.nodes.node("AcquisitionStart").execute()
	}
	s.checkExpected()
	return s.err
}

// openStream creates the Aravis stream and its receive buffers. Configure the camera first, because the buffer size
// depends on the region and pixel format.
func (s *session) openStream() error {
	newStream := func(e **gError) { s.stream = arv.NewStream(s.handle, 0, 0, e) }
	if err := try(newStream); err != nil {
		return fmt.Errorf("open the stream: %w", err)
	}
	if s.buffers = s.cfg.Buffers; s.buffers == 0 {
		s.buffers = min(max(256<<20/s.payload, 8), 128)
	}
	for range s.buffers {
		s.recycle(arv.NewBuffer(uintptr(s.payload)))
	}
	return nil
}

func (s *session) recycle(buffer object) {
	arv.SetFrameID(buffer, noID)
	arv.Push(s.stream, buffer)
}

// watch polls the camera and returns an error when the connection is lost. Polling is needed because a lack of frames
// proves nothing: the camera may be waiting for a trigger. While a poll is unanswered, pendingSince contains the poll's
// start time.
func (s *session) watch(ctx context.Context, pendingSince *atomic.Pointer[time.Time]) error {
	for syncutil.Sleep(ctx, watchdogInterval) {
		now := time.Now()
		pendingSince.Store(&now)
		if err := s.checkAlive(); err != nil {
			return err
		}
		if err := s.latch(); err != nil {
			return err
		}
		pendingSince.Store(nil)
	}
	return nil
}

// checkAlive reads a camera register to check that the connection still works. arv.IsController alone is not enough,
// because Aravis' heartbeat takes 5 s to time out. IsController also stays true if the camera restarts and another
// program takes control.
func (s *session) checkAlive() error {
	if !s.gigE() {
		_, err := s.register(0)
		return err
	}
	port, err := s.register(registerStreamPort)
	if err == nil && (uint16(port) != arv.StreamPort(s.stream) || arv.IsController(s.handle) == 0) {
		return errors.New("the camera has restarted or dropped the connection: check its power and its cable")
	}
	return err
}

func (s *session) register(address uint64) (value uint32, err error) {
	err = try(func(e **gError) { arv.ReadRegister(s.handle, address, &value, e) })
	return value, err
}

// latch reads the camera's clock, if supported, and updates the mapping to local time. It fails only if the camera is
// unreachable.
func (s *session) latch() error {
	if s.tickRate == 0 || s.cfg.IgnoreTimestamps {
		return nil
	}
	before := time.Now()
	ticks, err := s.ticks()
	if isAway(err) {
		return err
	}
	if rate := int64(s.tickRate); err == nil && ticks > 0 {
		s.clock.observe(before, time.Now(), ticks/rate*1e9+ticks%rate*1e9/rate)
	}
	return nil
}

// ticks reads the camera's clock. For GigE Vision it uses the standard timestamp registers, which are guaranteed to use
// the same clock as the frames.
func (s *session) ticks() (int64, error) {
	if !s.gigE() {
		if err := s.execute("TimestampLatch"); err != nil {
			return 0, err
		}
		s.control.Lock()
		defer s.control.Unlock()
		return s.nodes.node("TimestampLatchValue").int()
	}
	const latch = 2
	latchClock := func(e **gError) { arv.WriteRegister(s.handle, registerClockControl, latch, e) }
	if err := try(latchClock); err != nil {
		return 0, err
	}
	high, err := s.register(registerClock)
	if err != nil {
		return 0, err
	}
	low, err := s.register(registerClock + 4)
	return int64(high)<<32 | int64(low), err
}

func (s *session) execute(command string) error {
	s.control.Lock()
	defer s.control.Unlock()
	return s.nodes.node(command).execute()
}

// close releases the camera. If `stop` is true, it first stops streaming and restores any settings that a recipe
// changed. Pass false if the camera is unreachable, because those steps would only time out.
func (s *session) close(stop bool) {
	if stop && s.execute("AcquisitionStop") == nil {
		s.setIfAvailable("TLParamsLocked", 0)
		if s.originals.restore(s.nodes) == nil {
			_ = s.originals.forget() // if the file stays, the next start restores the values again
		}
	}
	s.closeStream()
	if s.handle != 0 {
		arv.Unref(s.handle)
	}
}

func (s *session) closeStream() {
	if s.reader != nil {
		arv.Unref(s.reader.nodes)
	}
	if s.stream != 0 {
		arv.Unref(s.stream)
	}
}
