package iomodule

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming/armingtest"
)

// This file simulates a manual station, where an operator inserts each part and presses a pedal. The operator follows
// the user guide, but works as fast as the settings allow. The test checks that the OK signal never comes on for a part
// that should not pass.

var fixtures = flag.Int("fixtures", 3, "the number of fixtures that TestStationSimulationOfAFixture runs")

// fault is a malfunction that strikes at a random moment of an inspection. Calling inject causes the fault for the
// given length of time.
type fault struct {
	name   string
	inject func(s *shift, length time.Duration)
}

// outage returns a fault that calls set(s, true) when it begins, and set(s, false) when it ends.
func outage(name string, set func(s *shift, failing bool)) fault {
	return fault{name, func(s *shift, length time.Duration) {
		set(s, true)
		time.Sleep(length)
		set(s, false)
	}}
}

var faults = []fault{
	outage("the node is killed", func(s *shift, failing bool) {
		s.locked(func() { s.unplugged = failing })
		if failing {
			s.stop()
			return
		}
		s.node.Lock()
		defer s.node.Unlock()
		s.startNode()
	}),
	{"the node freezes", func(s *shift, length time.Duration) {
		s.locked(func() { s.frozenUntil = time.Now().Add(length) })
		time.Sleep(length)
	}},
	outage("the cable is pulled", func(s *shift, failing bool) { s.locked(func() { s.unplugged = failing }) }),
	outage("the lease expires", func(s *shift, failing bool) {
		s.Cluster.Change(func(c *armingtest.ClusterState) { c.NoLease = failing })
	}),
	outage("the disk is full", func(s *shift, failing bool) { s.DiskFull.Store(failing) }),
	outage("the interlock cannot answer", func(s *shift, failing bool) { s.Unreadable.Store(failing) }),
	outage("the camera misses triggers", func(s *shift, failing bool) { s.locked(func() { s.blind = failing }) }),
	outage("images are late", func(s *shift, failing bool) { s.locked(func() { s.slow = failing }) }),
	{"the module loses power briefly", func(s *shift, _ time.Duration) { s.locked(s.trip) }},
	{"a false trigger", func(s *shift, _ time.Duration) { s.locked(s.takeImage) }},
}

type simulatedPart struct {
	good, imaged bool
	pulses       int
}

// shift simulates one operator inspecting a series of parts.
type shift struct {
	*rig
	random *rand.Rand
	work   sync.WaitGroup
	node   sync.Mutex // held while the node restarts or receives an image

	// The rig's mutex guards the following fields.
	part        *simulatedPart // the part that was last put into the fixture
	blind, slow bool
}

// observe reacts to an output of the I/O module switching on. outputTrigger takes an image. outputOK fails the test
// unless it is the first OK for a good part that was photographed. The caller must hold mu.
func (s *shift) observe(risen output) {
	switch p := s.part; {
	case risen == outputTrigger && !s.blind:
		s.takeImage()
	case risen == outputOK:
		if p.pulses++; !p.good || !p.imaged || p.pulses > 1 || s.Cluster.State().NoLease {
			s.t.Errorf("OK went on for part %+v; the lease has expired: %t", *p, s.Cluster.State().NoLease)
		}
	}
}

// takeImage photographs the current part, and delivers the image after a delay. Like an uploaded file, the image has no
// exposure time. The caller must hold mu.
func (s *shift) takeImage() {
	s.part.imaged = true
	verdict := map[bool]inspection.Verdict{true: inspection.Pass, false: inspection.Fail}[s.part.good]
	latency := map[bool]time.Duration{false: 150 * ms, true: 1900 * ms}[s.slow]
	s.work.Go(func() {
		time.Sleep(latency)
		s.node.Lock()
		defer s.node.Unlock()
		s.Deliver(s.Capture(), verdict) // the image is lost if the disk is full
	})
}

func (s *shift) waitUntil(deadline time.Time, lit func(outputs) bool) bool {
	for !lit(s.lamps()) && time.Now().Before(deadline) {
		time.Sleep(7 * ms)
	}
	return lit(s.lamps())
}

// runPart inspects one part, and then waits for the time that it takes to swap parts. If `patient` is false, the
// operator presses the pedal without waiting for the Ready lamp.
func (s *shift) runPart(good, patient bool) (gotOK bool) {
	s.locked(func() { s.part = &simulatedPart{good: good} })
	if s.lamps()[outputOK] {
		s.t.Error("the previous part's OK is still on")
	}
	if patient && !s.waitUntil(time.Now().Add(10*time.Second), func(on outputs) bool { return on[outputReady] }) {
		s.t.Error("the station does not become ready")
	}
	s.movePedal(true)
	deadline := time.Now().Add(s.cfg.Timeout)
	s.movePedal(false)
	s.waitUntil(deadline, func(on outputs) bool { return on[outputOK] || on[outputNG] })
	lamps := s.lamps()
	s.t.Logf("good: %t, OK: %t, NG: %t", good, lamps[outputOK], lamps[outputNG])
	time.Sleep(s.cfg.PartChange)
	return lamps[outputOK]
}

// run injects each kind of fault once. After each fault, it checks that the station recovers: once the Ready lamp is
// on, the next part must be judged correctly.
func (s *shift) run() {
	defer s.work.Wait()
	for _, i := range s.random.Perm(len(faults)) {
		// Add a microsecond, so that the fault never starts at the same instant as the driver polls the module. The
		// order of the two would be random.
		begin := time.Duration(max(0, s.random.IntN(700)-150))*ms + time.Microsecond
		length := time.Duration(50+s.random.IntN(2500)) * ms
		s.t.Logf("after %v, %s for %v", begin, faults[i].name, length)
		s.work.Go(func() {
			time.Sleep(begin)
			faults[i].inject(s, length)
		})
		s.runPart(true, true)
		s.runPart(false, s.random.IntN(2) == 0)
		s.work.Wait()
		time.Sleep(2 * scanInterval)
		if !s.runPart(true, true) {
			s.t.Errorf("a good part got no OK although the station was ready: %v", s.driver.Signals())
		}
	}
}

func TestStationSimulationOfAFixture(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates several fixtures")
	}
	for seed := range uint64(*fixtures) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			cfg := testConfig()
			if seed%2 == 1 {
				cfg.TriggerOutput = new(uint16(outputTrigger))
			}
			kind := moduleKind{watchdog: 400 * ms, latches: seed%3 == 1, hangsUp: seed%5 == 2}
			onRig(t, cfg, kind, func(r *rig) {
				s := &shift{rig: r, random: rand.New(rand.NewPCG(seed, 0))}
				r.locked(func() { r.onRise = s.observe })
				s.run()
			})
		})
	}
}
