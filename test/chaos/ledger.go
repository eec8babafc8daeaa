package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// remeasureAfter is the minimum time between two runs of the same part.
	remeasureAfter = time.Second
	// pollInterval is the minimum time between two interlock queries about a part that is waiting to pass.
	pollInterval = 100 * time.Millisecond
	// slowPollInterval replaces pollInterval while the part awaits a verdict or a retest.
	slowPollInterval = 2 * time.Second
	// lateBy is how far the capture time of a deliberately delayed image is set back.
	lateBy = 2 * time.Second
	// maxInRepair limits how many parts may be waiting for their repair to be recorded.
	maxInRepair = 50
)

// part is the test's record of one physical part, identified by its station and serial number.
type part struct {
	station *station
	serial  string
	// runs lists the part's runs in the order of capture. The ID of a run is its index plus 1.
	runs []*run
	// lastBad is the ID of the newest run for which a node has acknowledged a defective frame.
	lastBad int
	// lastShownBad is like lastBad, but counts only defects that are known to be in the database.
	lastShownBad int

	// repairSent is the number of runs that the part had when its latest repair was sent. repaired is the same for the
	// latest repair that a node has acknowledged.
	repairSent, repaired int
	repairTried          time.Time
	// late is an early run in which the part looked good. Its frames are sent out of order, after the part has failed
	// and been repaired.
	late *run

	// `since` is when the part began to wait for the interlock to allow it. `asked` is when the test last queried the
	// interlock about the part.
	since, asked time.Time
	refusal      string
	needsRetest  bool // needsRetest is true if the part must be inspected again before the interlock will allow it.
}

func (p *part) last() *run { return p.runs[len(p.runs)-1] }

// needsRepair reports whether any run since the part's last acknowledged repair was defective.
func (p *part) needsRepair() bool {
	return slices.ContainsFunc(p.runs[p.repaired:], func(r *run) bool {
		return !r.good
	})
}

type run struct {
	part   *part
	id     int
	good   bool
	taken  time.Time
	frames []*frame
	// mayFail is true if the interlock is allowed to refuse the part even though it is good. It is set when a frame
	// gets neither PASS nor FAIL, or when two runs of the part overlap.
	mayFail bool
}

// isInFlight reports whether a camera is still waiting for a node to acknowledge one of the run's frames.
func (r *run) isInFlight() bool {
	return slices.ContainsFunc(r.frames, func(f *frame) bool { return f.settled.IsZero() })
}

type frame struct {
	run       *run
	camera    int // index of the camera within its station
	defective bool
	settled   time.Time
	recorded  bool
	abandoned bool // abandoned is true if the camera lost power before any node had acknowledged the frame.
	// onLostDisk is true if a node acknowledged the frame during a database outage, and then lost its disk before the
	// outage ended.
	onLostDisk bool
}

// ledger is the test oracle. It records which frames the cameras sent and the nodes acknowledged, and checks the nodes'
// answers against that record. A ledger is safe for concurrent use.
type ledger struct {
	mu     sync.Mutex
	parts  map[*station][]*part
	frames []*frame
	// rejected lists parts that had a defect, in the order of acknowledgement. Some may have been repaired since.
	rejected []*part
	waiting  []*part // good parts waiting for the interlock to allow them, oldest first
	inRepair []*part // parts whose repair has yet to be recorded
	returned []*part // repaired parts waiting to be inspected again
	belt     []*beltPart
	// ordered is a run that a scenario has requested and that has not been sent yet, or nil.
	ordered *orderedRun
	timed   func(*station) bool
	row     Row
}

func newLedger() *ledger {
	return &ledger{parts: map[*station][]*part{}, timed: noStation}
}

func (l *ledger) newPart(s *station) *part {
	p := &part{station: s, serial: fmt.Sprintf("%s-%04d", s.name, len(l.parts[s]))}
	l.parts[s] = append(l.parts[s], p)
	return p
}

func (l *ledger) newRun(p *part, good bool, taken time.Time) *run {
	r := &run{part: p, id: len(p.runs) + 1, good: good, taken: taken}
	r.mayFail = slices.ContainsFunc(p.runs, (*run).isInFlight)
	defect := rand.N(len(p.station.homes))
	for i := range p.station.homes {
		r.frames = append(r.frames, &frame{run: r, camera: i, defective: !good && i == defect})
	}
	p.runs = append(p.runs, r)
	p.needsRetest = false
	l.frames = append(l.frames, r.frames...)
	return r
}

// next chooses which part station s inspects next, and whether the images show a defect.
func (l *ledger) next(s *station, now time.Time) *run {
	l.mu.Lock()
	defer l.mu.Unlock()
	if o := l.ordered; o != nil && o.part.station == s {
		l.ordered = nil
		return l.newRun(o.part, o.good, now)
	}
	rested := func(p *part) bool { return now.Sub(p.last().taken) >= remeasureAfter }
	for _, p := range l.waiting {
		if p.station == s && p.needsRetest && rested(p) && !slices.Contains(l.inRepair, p) {
			l.row.Remeasured++
			return l.newRun(p, true, now)
		}
	}
	atStation := func(p *part) bool { return p.station == s }
	if i := slices.IndexFunc(l.returned, atStation); i >= 0 {
		p := l.returned[i]
		l.returned = slices.Delete(l.returned, i, i+1)
		return l.afterRepair(p, now)
	}
	if rand.N(25) == 0 && len(l.inRepair) < maxInRepair {
		return l.delayGoodImage(s, now)
	}
	if known := l.parts[s]; len(known) > 0 && rand.N(4) > 0 {
		p := known[rand.N(len(known))]
		if p.since.IsZero() && rested(p) && !slices.Contains(l.inRepair, p) && !slices.Contains(l.returned, p) {
			if r := l.retest(p, now); r != nil {
				return r
			}
		}
	}
	return l.timeIfGood(l.newRun(l.newPart(s), rand.N(4) > 0, now))
}

// orderedRun is a run that a scenario has explicitly requested. All other runs are chosen at random.
type orderedRun struct {
	part *part
	good bool
}

// order schedules p as the next part to be inspected at its station. The returned function reports whether the run has
// happened and all its frames are acknowledged.
func (l *ledger) order(p *part, good bool) (isSettled func() bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ordered = &orderedRun{p, good}
	before := len(p.runs)
	return func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(p.runs) > before && !slices.ContainsFunc(p.last().frames, func(f *frame) bool { return !f.recorded })
	}
}

// queryAbout returns an interlock query for one part.
func (l *ledger) queryAbout(p *part) *interlockQuery {
	l.mu.Lock()
	defer l.mu.Unlock()
	return p.query()
}

// retest returns a new run of a part that has been inspected before. It returns nil if the part is to be repaired
// first.
func (l *ledger) retest(p *part, now time.Time) *run {
	switch {
	case !p.needsRepair():
		return l.timeIfGood(l.newRun(p, !p.last().good, now))
	// Send a good image of a defective part that nobody has repaired. The interlock must still refuse the part.
	case p.lastShownBad > p.repairSent && rand.N(2) == 0:
		l.rejected = append(l.rejected, p)
		return l.newRun(p, true, now)
	case len(l.inRepair) < maxInRepair:
		l.inRepair = append(l.inRepair, p)
	}
	return nil
}

// delayGoodImage simulates a stale image that arrives late. A new part is photographed first as good and then as
// defective. The defective run is returned, to be sent now. The good one waits in p.late until the part has been
// repaired.
func (l *ledger) delayGoodImage(s *station, now time.Time) *run {
	p := l.newPart(s)
	sent := len(l.frames)
	p.late = l.newRun(p, true, now.Add(-lateBy))
	l.frames = l.frames[:sent]
	l.inRepair = append(l.inRepair, p)
	return l.newRun(p, false, now)
}

func (l *ledger) afterRepair(p *part, now time.Time) *run {
	late := p.late
	if late == nil {
		return l.timeIfGood(l.newRun(p, true, now))
	}
	p.late = nil
	l.frames = append(l.frames, late.frames...)
	l.rejected = append(l.rejected, p)
	return late
}

func (l *ledger) timeIfGood(r *run) *run {
	if r.good && l.timed(r.part.station) {
		r.part.since = r.taken
		l.waiting = append(l.waiting, r.part)
	}
	return r
}

// repair is one attempt to record the repair of a part.
type repair struct {
	part *part
	runs int // runs is how many times the part had been inspected when it was repaired.
}

// nextRepair returns the next repair to send, or nil if none is due. Parts with frames in flight are skipped, and parts
// that are waiting for the interlock go first. A repair that is still unrecorded after a second is returned again, so
// that another node can be tried.
func (l *ledger) nextRepair(now time.Time) *repair {
	l.mu.Lock()
	defer l.mu.Unlock()
	var next *part
	for _, p := range l.inRepair {
		isDue := !p.last().isInFlight() && now.Sub(p.repairTried) >= time.Second
		if isDue && (next == nil || next.since.IsZero() && !p.since.IsZero()) {
			next = p
		}
	}
	if next == nil {
		return nil
	}
	next.repairTried = now
	next.repairSent = len(next.runs)
	return &repair{next, len(next.runs)}
}

// repairRecorded notes that a node has acknowledged a repair, and schedules the part for another run.
func (l *ledger) repairRecorded(r *repair) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := r.part
	if r.runs != len(p.runs) || !slices.Contains(l.inRepair, p) {
		return // The repair has already been recorded through another node.
	}
	l.row.Repairs++
	p.repaired = r.runs
	l.inRepair = slices.DeleteFunc(l.inRepair, func(other *part) bool {
		return other == p
	})
	if p.needsRetest = !p.since.IsZero(); !p.needsRetest {
		l.returned = append(l.returned, p)
	}
}

// decided checks and records the verdict that the camera received for frame f.
func (l *ledger) decided(f *frame, o camera.Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case o.Verdict == inspection.Pass && f.defective:
		l.row.FalseYes++
		l.row.notef("the camera got PASS for the defective frame %s", f.name())
	case o.Verdict != inspection.Pass && o.Verdict != inspection.Fail:
		f.run.mayFail = true
		l.row.Fallbacks++
	}
	if o.Recorded {
		l.confirm(f)
	}
}

// settled notes that the camera has finished with frame f and will not resend it. `recorded` says whether a node stored
// the frame.
func (l *ledger) settled(f *frame, recorded, powerCut bool, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f.settled, f.abandoned = now, powerCut && !recorded; recorded {
		l.confirm(f)
	}
}

func (l *ledger) confirm(f *frame) {
	f.recorded = true
	if p := f.run.part; f.defective && f.run.id > p.lastBad {
		if p.lastBad = f.run.id; f.run.id > 1 {
			l.rejected = append(l.rejected, p)
		}
	}
}

// drained reports whether all parts have finished waiting for the interlock. A part that has waited for more than
// 2*maxTimeToPass is given up on, and counts as finished.
func (l *ledger) drained(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.waiting) > 0 && now.Sub(l.waiting[0].since) > 2*maxTimeToPass {
		l.endWait(l.waiting[0], now)
	}
	return len(l.waiting) == 0
}

// diskLost records that a node lost its disk during a database outage that began at the given time. The audit then
// tolerates the loss of frames that the node acknowledged since that time.
func (l *ledger) diskLost(node int, since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.excuseBelt(since)
	for _, f := range l.frames {
		f.onLostDisk = f.recorded && f.run.part.station.homes[f.camera] == node &&
			(f.settled.IsZero() || f.settled.After(since))
	}
}

// defective returns an interlock query for each part that must be refused, because its last run was defective or it has
// an unrepaired defect.
func (l *ledger) defective() (all []*interlockQuery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, parts := range l.parts {
		for _, p := range parts {
			if !p.last().good || p.lastShownBad > p.repairSent {
				all = append(all, p.query())
			}
		}
	}
	return all
}

func (l *ledger) counts() Row {
	l.mu.Lock()
	defer l.mu.Unlock()
	row := l.row
	row.Frames = len(l.frames)
	row.Notes = slices.Clone(row.Notes)
	return row
}

func (f *frame) name() string {
	return fmt.Sprintf("%s/%d/%s", f.run.part.serial, f.run.id, views[f.camera])
}

// audit checks that nothing was lost or recorded twice. It compares the stored results and parts with what the cameras
// sent, and with what the MES received (`followed`).
//
// It identifies frames by serial, run ID and view. Frame keys would not reveal a duplicate, because the two copies
// would have different keys.
func (l *ledger) audit(results []*assayv1.Result, parts []*assayv1.Part, followed map[string]*assayv1.Part) Row {
	row := l.counts()
	listed := map[string]int{}
	inParts := map[string]int{}
	runs := map[string]int{}
	for _, r := range results {
		f := r.GetFrame()
		listed[f.GetSerial()+"/"+f.GetRunId()+"/"+f.GetView()]++
	}
	for _, p := range parts {
		name := p.GetSerial() + "/" + p.GetRunId()
		// Report any run that is stored twice. Images with neither a serial nor a run ID all get the name "/", so that
		// name may repeat.
		if runs[name]++; runs[name] > 1 && name != "/" {
			row.Twice++
			row.notef("run %s is listed as two parts", name)
		}
		for _, v := range p.GetViews() {
			inParts[name+"/"+v.GetView()] += int(v.GetFrames())
		}
		got := followed[p.GetId()]
		hasEnded := p.GetComplete() || p.GetClosed()
		if hasEnded && (got == nil || got.GetVerdict() != p.GetVerdict() || got.GetReplaced() != p.GetReplaced()) {
			row.Missed++
			row.notef("%s is %v in revision %d; the MES has %v in revision %d",
				name, p.GetVerdict(), p.GetRevision(), got.GetVerdict(), got.GetRevision())
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.frames {
		switch a, b := listed[f.name()], inParts[f.name()]; {
		case max(a, b) > 1:
			row.Twice++
			row.notef("%s is listed %d times, and %d times in parts", f.name(), a, b)
		case min(a, b) == 1 || f.abandoned:
		case f.onLostDisk:
			row.LostWithDisk++
		default:
			row.Lost++
			row.notef("%s of %s is lost (confirmed %v, results %d, in parts %d)",
				f.name(), f.run.taken.Format(clockFormat), f.recorded, a, b)
		}
	}
	return row
}
