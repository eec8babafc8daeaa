// Package gvtest simulates a GigE Vision camera for tests and demos. It speaks the control protocol (GVCP) and the
// streaming protocol (GVSP) on a loopback address. Unlike the Aravis library's fake camera, it supports custom images,
// frame metadata, packet resend, scripted packet loss and power loss. It shares no code with package genicam.
package gvtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil/testenv"
)

const controlPort = 3956

// Config describes a camera. The zero value sends 64x48 pixels at 25 frames/s; every byte of frame n is byte(n).
type Config struct {
	Serial, Name  string
	Model         string  // Model defaults to "gvtest".
	Width, Height int     // the sensor size in pixels
	Rate          float64 // frames/s when free-running
	// Frames supplies the content of frame n. The count starts at 0 and continues across outages. If ok is false,
	// nothing is sent and the same n is requested again.
	Frames func(n int) (frame Frame, ok bool)

	// Loss is the fraction of image packets to drop. The packets are chosen at random, with a fixed seed.
	Loss        float64
	Resend      bool   // the camera sends packets again on request
	FirstID     uint64 // frame ID after power-on; 0 means 1
	ExtendedIDs bool   // 64-bit frame IDs
	LineScan    bool
	LineChunks  bool // LineChunks sends the encoder and input values for each scan line instead of once per frame.
	Colour      bool // Colour makes the camera offer colour pixel formats as well as grey.
	PacketSize  int  // PacketSize is the initial packet size in bytes. 0 means 1500.
	// ExposureStep is the exposure increment that the fake camera advertises, in microseconds. Its actual increment is
	// always 20. Setting ExposureStep also makes it round exposures down instead of to the nearest step.
	ExposureStep float64
	// GainChannels lists the entries of GainSelector, such as "DigitalBlue=0 AnalogAll=1". The default is "All=0".
	GainChannels string
	// LoadTime is how long the camera goes on loading a user set after it has acknowledged the command.
	LoadTime time.Duration
	// MaxExposure, in microseconds, is the time to which a longer exposure is cut when the frame rate is written or
	// the acquisition starts.
	MaxExposure float32
	// ExtraXML contains further nodes for the camera's GenICam description.
	ExtraXML string
	// Discoverable makes the camera answer discovery broadcasts from this computer.
	Discoverable bool
}

// Frame describes one frame's content and any faults to inject.
type Frame struct {
	// Pixels is sent as it is, even if it does not fit the camera's region or pixel format. If Pixels is nil, the
	// camera generates an image of the right size, filling its nth frame with byte(n).
	Pixels []byte
	// Encoder and Inputs are sent as the frame's metadata (chunks). Give one value each, or one per scan line if
	// Config.LineChunks is set.
	Encoder, Inputs []int64
	// Lose reports whether to drop a packet. It also applies to resent packets. A frame's packets are numbered from 0
	// (the header) to `last` (the trailer).
	Lose func(packet, last int) bool
	// ID overrides the frame's ID if it is not 0. Later frames count on from this ID.
	ID uint64
	// Delay is how long the frame stays in the camera after its exposure.
	Delay time.Duration
	// Age backdates the frame's timestamp. It must be less than an hour.
	Age time.Duration
}

// Camera is a running camera. Its methods are safe for concurrent use.
type Camera struct {
	cfg             Config
	control, stream *net.UDPConn
	triggers        chan struct{}
	done            chan struct{}
	sockets         []*net.UDPConn
	running         sync.WaitGroup

	mu         sync.Mutex
	memory     []byte
	unplugged  bool
	booted     time.Time
	controller netip.AddrPort
	heard      time.Time // heard is when the controlling client last sent a command.
	nextID     uint64
	sent       int
	damaged    map[int]bool
	history    []block // recent frames, kept for resend requests
	random     *rand.Rand
}

// Start starts a simulated camera that stops when the test ends. If the test has called Isolate, the camera also
// answers discovery broadcasts. Start ends the test at once if Aravis is not installed, because no image could be
// received.
func Start(t testing.TB, cfg Config) *Camera {
	t.Helper()
	testenv.Need(t, loadAravis())
	cfg.Discoverable = cfg.Discoverable || isolated()
	c, err := Open(cfg)
	if err != nil {
		t.Fatalf("gvtest: %v", err)
	}
	t.Cleanup(c.Close)
	return c
}

// Open starts a camera on a loopback address of its own. It needs no privileges.
func Open(cfg Config) (*Camera, error) {
	cfg.Width = cmp.Or(cfg.Width, 64)
	cfg.Height = cmp.Or(cfg.Height, 48)
	cfg.Rate = cmp.Or(cfg.Rate, 25)
	cfg.PacketSize = cmp.Or(cfg.PacketSize, 1500)
	cfg.Serial = cmp.Or(cfg.Serial, fmt.Sprint(20000000+rand.IntN(10000000)))
	c := &Camera{
		cfg:      cfg,
		triggers: make(chan struct{}, 4096),
		done:     make(chan struct{}),
		damaged:  map[int]bool{},
		random:   rand.New(rand.NewPCG(1, 2)),
	}
	ip := net.IPv4(127, byte(1+rand.IntN(254)), byte(rand.IntN(256)), byte(1+rand.IntN(254)))
	addresses := []*net.UDPAddr{{IP: ip}, {IP: ip, Port: controlPort}}
	if cfg.Discoverable {
		addresses = append(addresses, &net.UDPAddr{IP: net.IPv4bcast, Port: controlPort})
	}
	for _, address := range addresses {
		conn, err := listenUDP(address)
		if err != nil {
			c.Close()
			return nil, err
		}
		c.sockets = append(c.sockets, conn)
	}
	c.stream = c.sockets[0]
	c.control = c.sockets[1]
	c.boot()
	for _, conn := range c.sockets[1:] {
		c.running.Go(func() { c.serve(conn) })
	}
	c.running.Go(c.acquire)
	return c, nil
}

// Close stops a camera that was started by Open. Call it only once.
func (c *Camera) Close() {
	close(c.done)
	for _, conn := range c.sockets {
		_ = conn.Close()
	}
	c.running.Wait()
}

// Address returns the camera's IPv4 address.
func (c *Camera) Address() string { return local(c.control).Addr().String() }

func local(conn *net.UDPConn) netip.AddrPort {
	return netip.MustParseAddrPort(conn.LocalAddr().String())
}

// Unplug simulates a power loss. The camera stops responding until Plug is called.
func (c *Camera) Unplug() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unplugged = true
}

// Plug restarts the camera with its factory settings.
func (c *Camera) Plug() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.boot()
}

// Pulse simulates a hardware trigger on the camera's input Line1.
func (c *Camera) Pulse() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.trigger(sourceLine1)
}

// Sent returns the number of frames that the camera has taken, including frames that were lost on the way.
func (c *Camera) Sent() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sent
}

// Damaged reports whether frame n lost a packet when it was first sent.
func (c *Camera) Damaged(n int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.damaged[n]
}

// Get returns the raw register value of a feature. For an enumeration, this is the number of the selected entry.
func (c *Camera) Get(feature string) uint32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.get(feature)
}

// Set changes the register of a feature without notifying the controlling client.
func (c *Camera) Set(feature string, value uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(address(feature), value)
}
