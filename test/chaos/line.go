package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/test/testbed"
)

const (
	lineName = "line-1"
	// cycle is the time between two frames of one camera. The 8 cameras together send 60 frames/s.
	cycle  = 8 * time.Second / 60
	victim = 1 // victim is the index of node b, into which most faults are injected.
)

var views = []string{"top", "bottom"}

type station struct {
	name  string
	homes []int // homes has one element for each camera: the index of the node that the camera tries first.
}

// stations lists the simulated inspection stations. Most have one camera, which is the harder case: if a part is
// inspected again and its only frame is delayed, nothing in the database shows that the old result is stale. With two
// cameras, the other frame would show it.
var stations = []*station{
	{"a", []int{0}},
	{"b1", []int{1}},
	{"b2", []int{1}},
	{"c", []int{2}},
	{"ab", []int{0, 1}},
	{"ca", []int{2, 0}},
}

func (s *station) uses(node int) bool { return slices.Contains(s.homes, node) }

func noStation(*station) bool      { return false }
func everyStation(*station) bool   { return true }
func otherStation(s *station) bool { return !s.uses(victim) }

// line contains the running cameras of all stations. A new line is created each time the cameras are powered on.
type line struct {
	streams          []*camera.Stream
	belt             belt
	stop             context.CancelFunc
	powerCut         atomic.Bool
	sending, tickets sync.WaitGroup
}

func (p *plant) startLine() {
	ctx, stop := context.WithCancel(p.ctx)
	l := &line{stop: stop}
	p.line = l
	p.startBelt(ctx, l)
	if p.hasCaller {
		p.startCaller(ctx, l)
	}
	for _, s := range stations {
		var streams []*camera.Stream
		for i, home := range s.homes {
			cfg := camera.DefaultStream()
			cfg.Line = lineName
			cfg.Station = s.name
			cfg.Camera = views[i]
			cfg.Recipe = fmt.Sprint("views-", len(s.homes))
			cfg.MaxFrames = 4096 // Buffer enough frames that sending never blocks.
			for k := range p.nodes {
				cfg.Addrs = append(cfg.Addrs, p.nodes[(home+k)%len(p.nodes)].Addr(testbed.GRPCPort))
			}
			stream, err := camera.NewStream(cfg, p.log)
			p.must(err)
			p.must(stream.Connect(ctx))
			streams = append(streams, stream)
		}
		l.streams = append(l.streams, streams...)
		l.sending.Go(func() {
			syncutil.Sleep(ctx, rand.N(cycle))
			for tick := time.Tick(cycle); ctx.Err() == nil; <-tick {
				for _, f := range p.ledger.next(s, time.Now()).frames {
					p.send(l, streams[f.camera], f)
				}
			}
		})
	}
}

func (p *plant) send(l *line, stream *camera.Stream, f *frame) {
	r := f.run
	ticket, err := stream.Send(p.ctx, inspection.Frame{
		Serial:     r.part.serial,
		RunID:      strconv.Itoa(r.id),
		View:       views[f.camera],
		CapturedAt: r.taken,
		Age:        time.Since(r.taken),
		Image:      paint(f.defective),
	})
	p.must(err)
	l.tickets.Go(func() {
		o, err := ticket.Verdict(p.ctx)
		p.must(err)
		p.ledger.decided(f, o)
		o, err = ticket.Settled(p.ctx)
		p.must(err)
		p.ledger.settled(f, o.Recorded, l.powerCut.Load(), time.Now())
	})
}

// paint returns a random noise image. A defective image has a bright quadrant, which the model "tiny" detects.
func paint(defective bool) inspection.Image {
	const size = 64
	pixels := make([]byte, size*size)
	for i := range pixels {
		if pixels[i] = 40 + rand.N[byte](50); defective && i/size < size/2 && i%size < size/2 {
			pixels[i] += 160
		}
	}
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       size,
		Height:      size,
		Stride:      size,
		Data:        inspection.NewBuffer(nil, pixels),
	}
}

// stopLine stops the cameras. The argument grace is how long they may take to deliver their buffered frames. A grace of
// 0 simulates a power cut.
func (p *plant) stopLine(grace time.Duration) {
	l := p.line
	l.stop()
	l.sending.Wait()
	l.powerCut.Store(grace == 0)
	ctx, cancel := context.WithTimeout(p.ctx, grace)
	defer cancel()
	for _, s := range append(l.streams, l.belt.camera) {
		// Ignore the error, because the outcome of each frame already says whether the frame was delivered.
		_ = s.Close(ctx)
	}
	l.tickets.Wait()
}

// connectionCount counts the connections that the cameras have used.
func (l *line) connectionCount() (n uint64) {
	for _, s := range l.streams {
		n += s.Stats().Connects
	}
	return n
}
