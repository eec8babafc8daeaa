package plc

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/line/arming"
)

// The simulated belt moves one part per cycle, and each cycle is divided into ticks. These constants give the timing of
// events within a cycle, in ticks.
const (
	requestTick      = 0
	falseTriggerTick = 3
	earlyRequestTick = 4
	triggerTick      = 6
	maxLatency       = 9
	ejectorTick      = 19 // A part reaches the ejector at this tick of the cycle after its inspection.
	ticksPerCycle    = 20
)

const (
	// faultReach limits how far the effects of an injected fault may spread. A good part may be ejected only within
	// this many parts of a fault.
	faultReach = 3
	// returnAfter is the number of cycles after an inspection before the part can be handled by an operator or
	// inspected again.
	returnAfter = 4
	// longestArmed is the maximum number of cycles for which the station waits for a requested image. It follows from
	// the timeouts in newBelt.
	longestArmed = 3
)

// outcome contains the errors and counts from one simulated scenario.
type outcome struct {
	// falseAccepts describes the first part that wrongly passed, and falseRejects the first that was wrongly ejected.
	falseAccepts, falseRejects string
	// These count the parts that the ejector let through and the parts that it removed.
	passed, rejected int
	// wrongValue describes the first measurement that the PLC received for the wrong request.
	wrongValue  string
	validValues int // validValues counts the valid measurements that the PLC read at the ejector.
	log         string
}

// capturedImage is an image in the simulated camera's buffer. It stays there until the node has stored it.
type capturedImage struct {
	job     inspection.Job
	verdict inspection.Verdict
	// `of` identifies the part that the image really shows. It is nil for an image of the empty belt.
	of   *visit
	side int
	lost bool
	// `taken` is the time of the exposure. `seen` is when the image reaches the camera's client software.
	taken, seen time.Time
}

// belt runs a scenario. It simulates everything outside the node: the parts, the PLC, the camera and the operators.
type belt struct {
	scenario
	outcome
	t    *testing.T
	node *simulatedNode

	tick    int // tick is the simulated time, in ticks since the scenario began.
	parts   []*oraclePart
	visits  []*visit // visits records which part is at the station in each cycle.
	faulty  map[int]bool
	holding [HoldingCount]uint16
	spool   []capturedImage
	seq     uint64

	// These are the ticks at which the injected faults end: the node being down, the disk being full, and the camera's
	// connection being stalled.
	downUntil, fullUntil, stalledUntil int
}

func newBelt(t *testing.T, s scenario, without rule) *belt {
	cfg := arming.Config{
		Stations: []arming.Name{{Line: simulatedLine, Station: simulatedStation}},
		Timeout:  s.CycleTime * 9 / 10,
		Settle:   s.CycleTime * 9 / 10,
		Recipes:  simulatedRecipe,
	}
	if !s.Tuned {
		cfg.Timeout = s.CycleTime * 5 / 2
	}
	node := &simulatedNode{t: t, dir: t.TempDir(), cfg: cfg, without: without}
	return &belt{scenario: s, t: t, node: node, faulty: map[int]bool{}}
}

func (b *belt) now() int { return b.tick / ticksPerCycle }

func (b *belt) logf(format string, args ...any) {
	b.log += fmt.Sprintf("%3d.%02d %s\n", b.now(), b.tick%ticksPerCycle, fmt.Sprintf(format, args...))
}

func (b *belt) run() {
	if b.Adapter {
		b.connectAdapter()
	}
	start := time.Now()
	var lost []int
	for ; b.now() < len(b.Cycles) && b.falseAccepts == ""; b.tick++ {
		time.Sleep(time.Until(start.Add(time.Duration(b.tick) * b.CycleTime / ticksPerCycle)))
		synctest.Wait()
		v := b.visit(b.now())
		b.outages(v)
		if b.Adapter {
			b.node.adapter.outages(b, v)
		}
		b.control(v)
		b.deliver()
		if b.tick%ticksPerCycle == ejectorTick {
			b.applyOperatorAction(v.cycle)
			synctest.Wait()
			b.checkInterlock()
			if b.now() > 0 && !b.atEjector(b.visits[b.now()-1]) {
				lost = append(lost, b.now()-1)
			}
		}
	}
	for _, at := range lost {
		excused := !b.Tuned
		for near := at - faultReach; near <= at+faultReach; near++ {
			excused = excused || b.faulty[near]
		}
		if !excused && b.falseRejects == "" {
			b.falseRejects = fmt.Sprintf("the good part of cycle %d is rejected, far from any fault", at)
		}
	}
}

// visit returns the record of the part that passes the station in cycle `at`. The record is created on first use.
func (b *belt) visit(at int) *visit {
	if at < len(b.visits) {
		return b.visits[at]
	}
	v := &visit{cycle: b.Cycles[at], sides: []int{0}}
	switch b.Product {
	case bothSides:
		v.sides = []int{0, 1}
	case oneSidePerRun:
		v.sides = []int{v.Side}
	case oneSided:
		v.Side = 0
	}
	if !b.detectable(v, at) {
		v.Fault = noInjectedFault
	}
	if v.Again > 0 && v.Fault != staleSerial {
		v.part = b.pick(v.Again-1, at)
	}
	if v.part == nil {
		v.part = &oraclePart{serial: fmt.Sprint("SN", len(b.parts))}
		v.part.sides[v.Side].flaw = v.Flaw
		b.parts = append(b.parts, v.part)
	}
	v.part.visits++
	v.part.lastSeen = at
	v.mustPass = v.part.shouldPass(b.Product)
	b.faulty[at] = b.faulty[at] || v.Fault != noInjectedFault
	b.visits = append(b.visits, v)
	b.logf("%s shows the sides %v, flaws: %q, %q; %s",
		v.part.serial, v.sides, v.part.sides[0].flaw, v.part.sides[1].flaw, v.Fault)
	return v
}

// detectable reports whether a node has any means of noticing the fault that is planned for v. The user guide lists the
// combinations that cannot be detected.
func (b *belt) detectable(v *visit, at int) bool {
	switch v.Fault { // Faults that are not listed here are always detectable.
	case noWait:
		return !b.Files
	// Image files do not say when they were captured. So if the node is still waiting for an earlier part's image, it
	// cannot tell a falsely triggered file from that image.
	case falseTrigger:
		missed := func(earlier *visit) bool { return earlier.images < len(earlier.sides) }
		return !b.Files || !slices.ContainsFunc(b.visits[max(0, at-longestArmed):], missed)
	// An early request is undetectable if a sensor triggers the camera. The image is then taken after the next part has
	// been requested, and appears to belong to that part.
	case earlyRequest:
		return !b.Sensor
	// With these faults, the part appears to have the previous part's request or serial. The node can spot the
	// repetition only if it saw the previous part.
	case noRequest, staleNumber, staleSerial:
		if at == 0 || at != b.now() {
			return false
		}
		last := b.visits[at-1]
		known := last.Fault == noInjectedFault && last.judged == len(last.sides) &&
			last.generation == b.node.generation &&
			b.node.up()
		return known && !last.part.repaired
	}
	return true
}

// pick chooses a part to send through the station again at cycle `at`. The candidates are the parts that left at least
// returnAfter cycles ago, and n selects among them. It returns nil if there are no candidates.
func (b *belt) pick(n, at int) *oraclePart {
	away := slices.DeleteFunc(slices.Clone(b.parts), func(p *oraclePart) bool { return at-p.lastSeen < returnAfter })
	if len(away) == 0 {
		return nil
	}
	return away[n%len(away)]
}

func (b *belt) outages(v *visit) {
	if b.tick%ticksPerCycle == v.Begin {
		until := b.tick + v.Length
		switch v.Fault { // the other faults are not outages
		case killedNode:
			b.node.kill()
			b.downUntil = until
		case fullDisk:
			b.fullUntil = until
		case stalledCamera:
			b.stalledUntil = until
		}
		if v.Fault == killedNode || v.Fault == fullDisk || v.Fault == stalledCamera {
			b.logf("%s for %d ticks", v.Fault, v.Length)
		}
	}
	if b.tick <= max(b.downUntil, b.fullUntil, b.stalledUntil) && b.tick > 0 {
		b.faulty[b.now()] = true
	}
	b.node.diskFull.Store(b.tick < b.fullUntil)
	if !b.node.up() && b.tick >= b.downUntil {
		b.node.start()
		if b.Cyclic {
			b.node.write(b.holding)
		}
	}
}

// control runs one tick of the simulated PLC program.
func (b *belt) control(v *visit) {
	switch b.tick % ticksPerCycle {
	case requestTick:
		b.request(v)
	case falseTriggerTick:
		if v.Fault == falseTrigger {
			b.expose(v, nil)
		}
	case earlyRequestTick:
		if next := b.now() + 1; v.Fault == earlyRequest && next < len(b.Cycles) {
			b.request(b.visit(next))
		}
	case triggerTick:
		b.trigger(v)
	}
}

func (b *belt) request(v *visit) {
	if v.requested {
		return
	}
	v.requested = true
	v.number = b.holding[HoldingRequest]
	if v.Fault == noRequest {
		return
	}
	if v.Fault != staleNumber {
		v.number++
	}
	v.ownSerial = v.Fault != staleSerial
	if v.ownSerial {
		copy(b.holding[:], block(v.part.serial, 0))
	} else {
		b.visits[b.now()-1].part.serialReused = true
	}
	b.holding[HoldingRequest] = v.number
	if !b.node.write(b.holding) {
		return
	}
	v.generation = b.node.generation
	if v.ownSerial && !b.node.diskFull.Load() {
		v.part.newest = v
	}
}

func (b *belt) trigger(v *visit) {
	armed := b.node.armed(v.number)
	b.logf("request %d is armed: %t", v.number, armed)
	if armed && v.ownSerial {
		v.part.newest = v
	}
	switch {
	case v.Fault == missedTrigger:
	case armed || b.Sensor || v.Fault == noWait:
		b.expose(v, v)
		if v.Fault == doubleTrigger {
			b.expose(v, v)
		}
	case b.Withdraws:
		b.holding[HoldingWithdraw] = v.number
		b.node.write(b.holding)
	}
}

// expose simulates the camera being triggered for part v, and takes one image of each side. Pass v as `shows` to
// photograph the part, or nil to photograph the empty belt instead.
func (b *belt) expose(v, shows *visit) {
	recipe := &inspection.Recipe{}
	if b.Product == bothSides {
		recipe.Views = sideNames[:]
	}
	for i, side := range v.sides {
		if v.Fault == missedView && i == 0 {
			continue
		}
		b.seq++
		s := capturedImage{verdict: inspection.Pass, of: shows, side: side, taken: time.Now()}
		s.lost = v.Fault == lostImage && i == 0
		key := inspection.FrameKey{Line: simulatedLine, Station: simulatedStation, Camera: "c", Session: "1"}
		key.Seq = b.seq
		s.seen = s.taken.Add(time.Duration(v.Latency) * b.CycleTime / ticksPerCycle)
		s.job = inspection.Job{
			Recipe: recipe,
			Frame: inspection.Frame{
				Key:     key,
				Attempt: 1,
				Recipe:  "r",
				View:    sideNames[side],
			},
		}
		if shows != nil && !s.lost {
			s.verdict = v.part.sides[side].modelVerdict(v.Overlooks)
			v.part.sides[side].awaitsRetest = false
			v.images++
			v.frames[side] = append(v.frames[side], b.seq)
		}
		b.spool = append(b.spool, s)
	}
}

// deliver sends the camera's buffered images to the node, in order. Images that the node could not store stay in the
// buffer.
func (b *belt) deliver() {
	if !b.node.up() || b.tick < b.stalledUntil {
		return
	}
	var kept []capturedImage
	for i, s := range b.spool {
		if s.seen.After(time.Now()) {
			kept = append(kept, b.spool[i:]...)
			break
		}
		if err := b.send(s); errors.Is(err, inspection.ErrDiskFull) {
			kept = append(kept, s)
		} else {
			must(b.t, err)
		}
	}
	b.spool = kept
}

func (b *belt) send(s capturedImage) error {
	if s.lost {
		return b.node.lose(s.job)
	}
	frame := &s.job.Frame
	frame.Capture = inspection.Capture{Received: time.Now(), Age: time.Since(s.taken)}
	frame.Exposure = time.Millisecond
	// For an image file, the exposure time is uncertain. It lies between the file's timestamp and the moment when the
	// client noticed the file.
	if b.Files {
		frame.Capture.Age = time.Since(s.seen)
		frame.Capture.Uncertainty = s.seen.Sub(s.taken)
		frame.Exposure = 0
	}
	serial, err := b.node.receive(s.job, s.verdict)
	if err != nil {
		return err
	}
	b.logf("frame %d is recorded, %v for %q", frame.Key.Seq, s.verdict, serial)
	if s.of != nil && serial == s.of.part.serial {
		s.of.noteJudged(frame.Key.ID(), s.side, s.verdict)
	}
	return nil
}

// applyOperatorAction simulates the operator's action for a cycle.
func (b *belt) applyOperatorAction(c cycle) {
	if !b.node.up() || b.node.diskFull.Load() {
		return
	}
	ctx := b.t.Context()
	_, err := b.node.store.CloseRuns(ctx)
	must(b.t, err)
	p := b.pick(c.Target, b.now())
	if p == nil || p.first == "" || len(b.spool) > 0 {
		return
	}
	kind, decides := p.decision()
	switch c.Action {
	case repair, failedRepair:
		if slices.ContainsFunc(p.sides[:], oracleSide.needsRepair) {
			_, err := b.node.store.Repair(ctx, trace.Repair{Serial: p.serial, ID: rand.Text(), By: "Li"})
			must(b.t, err)
			p.noteRepair(c.Action == repair)
			b.logf("%s: %s", p.serial, c.Action)
		}
	case inspect:
		if decides {
			b.decide(p, kind)
		}
	case hold:
		if kind == inspection.JudgedGood && decides {
			b.decide(p, inspection.Inconclusive)
		}
	case noAction:
	}
}

func (b *belt) decide(p *oraclePart, kind inspection.DispositionKind) {
	decision := inspection.Disposition{ID: rand.Text(), Kind: kind, Operator: "Li", Comment: "seen by hand"}
	if _, err := b.node.store.DisposePart(b.t.Context(), p.first, decision); !errors.Is(err, inspection.ErrRefused) {
		must(b.t, err)
		p.noteDecision(kind)
		b.logf("%s: %v", p.serial, kind)
	}
}

// checkInterlock verifies that the interlock refuses every part that must not pass.
func (b *belt) checkInterlock() {
	for _, p := range b.parts {
		if why := p.rejectReason(p.newest); why != "" && b.node.interlockPasses(p.serial) {
			b.falseAccepts = fmt.Sprintf("in cycle %d the interlock passes %s, but %s", b.now(), p.serial, why)
		}
	}
}

// atEjector simulates the PLC's decision to pass or eject a part, based on the node's answer. It returns false if a
// part that should have passed is ejected.
func (b *belt) atEjector(v *visit) bool {
	ok := b.node.slotIsOK(v.number)
	b.logf("the slot of %s says OK: %t", v.part.serial, ok)
	b.checkValues(v, ok)
	if !ok {
		b.rejected++
		return !v.mustPass
	}
	b.passed++
	if why := v.part.rejectReason(v); why != "" {
		b.falseAccepts = fmt.Sprintf("in cycle %d the slot passes %s, but %s", b.now(), v.part.serial, why)
	}
	return true
}
