package plc

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

var sideNames = [...]string{"top", "bottom"}

// oraclePart is the true state of a simulated part, against which the node's answers are checked. It relies on the node
// for only two facts: which images the model has judged, and which operator decisions were accepted.
type oraclePart struct {
	serial string
	sides  [len(sideNames)]oracleSide
	held   bool

	first inspection.ResultID // first identifies an image from the part's first complete run.
	// firstOf lists the sides that were photographed in the part's first complete run.
	firstOf []int
	// newest is the part's latest visit to the station, ignoring visits that the node missed or could not store.
	newest       *visit
	visits       int
	lastSeen     int // lastSeen is the cycle in which the part was last at the station.
	repaired     bool
	serialReused bool // serialReused is true if another part was inspected under this part's serial.
}

type oracleSide struct {
	flaw         flaw
	everCalled   bool // everCalled is true if the model has ever reported a defect on this side.
	called       bool // called is true if the model has reported a defect on this side since the last repair.
	judgedBad    bool // judgedBad is true if an operator has judged this side bad since the last repair.
	awaitsRetest bool // awaitsRetest is true if this side has been repaired but not yet photographed again.
}

// visit is one passage of a part through the station.
type visit struct {
	cycle
	part      *oraclePart
	sides     []int  // the sides that face a camera
	number    uint16 // the request number under which the PLC reads the verdict
	requested bool
	// generation identifies the node process that accepted this part's request, counting from 1 and increasing with
	// each restart. It is 0 if the request was never accepted.
	generation int
	ownSerial  bool // ownSerial is true if the PLC's request contained the correct serial for this part.
	images     int  // images counts the images of this visit that were not lost.
	judged     int  // judged counts the images of this visit that the model judged.
	mustPass   bool // mustPass is true if the part has to pass, provided that no fault is injected.

	frames [len(sideNames)][]uint64 // the sequence numbers of the images that show each side
}

// rejectReason returns why the part must not pass after visit v, or "" if it may pass.
func (p *oraclePart) rejectReason(v *visit) string {
	switch {
	case v == nil:
		return "it was never requested"
	case v.images < len(v.sides):
		return "it was not inspected"
	case p.held:
		return "it is held"
	}
	for i, side := range p.sides {
		switch {
		case side.judgedBad:
			return "an operator judged it bad"
		case side.awaitsRetest:
			return "it was not inspected since its repair"
		case side.flaw == defect && (side.everCalled || slices.Contains(v.sides, i)):
			return "it has a defect on its " + sideNames[i]
		}
	}
	return ""
}

// shouldPass reports whether the rules let the part pass when it is inspected now.
func (p *oraclePart) shouldPass(of product) bool {
	// With oneSidePerRun, a repaired part may still be refused, because the repaired side may not have been inspected
	// again yet.
	if p.held || p.serialReused || p.repaired && of == oneSidePerRun {
		return false
	}
	return !slices.ContainsFunc(p.sides[:], func(s oracleSide) bool { return s.flaw != noFlaw || s.needsRepair() })
}

// noteJudged updates the oracle after the node has recorded a model's verdict under the part's serial.
func (v *visit) noteJudged(id inspection.ResultID, side int, verdict inspection.Verdict) {
	p := v.part
	v.judged++
	if verdict == inspection.Fail {
		p.sides[side].called = true
		p.sides[side].everCalled = true
	}
	if p.first == "" && v.judged == len(v.sides) {
		p.first = id
		p.firstOf = v.sides
	}
}

func (s oracleSide) needsRepair() bool { return s.called || s.judgedBad }

// modelVerdict returns the model's verdict on an image of a side.
func (s oracleSide) modelVerdict(overlooks bool) inspection.Verdict {
	if s.flaw == falseCall || s.flaw == defect && !(overlooks && s.called) {
		return inspection.Fail
	}
	return inspection.Pass
}

// noteRepair updates the oracle after the node has accepted a repair.
func (p *oraclePart) noteRepair(succeeds bool) {
	p.repaired = true
	for i := range p.sides {
		side := &p.sides[i]
		if !side.needsRepair() {
			continue
		}
		// After a repair, require a retest only if this side of the part was really bad. After a false call, an
		// operator may already have marked the side as good.
		side.awaitsRetest = side.flaw == defect || side.judgedBad
		side.called = false
		side.judgedBad = false
		if succeeds {
			side.flaw = noFlaw
		}
	}
}

// decision returns what an operator would decide when reviewing the part's first run. It reports false if the operator
// would make no decision.
func (p *oraclePart) decision() (_ inspection.DispositionKind, decides bool) {
	if p.repaired {
		return "", false
	}
	for _, i := range p.firstOf {
		switch p.sides[i].flaw {
		case hiddenDefect:
			return inspection.JudgedBad, true
		case defect:
			return "", false
		case noFlaw, falseCall:
		}
	}
	return inspection.JudgedGood, true
}

// noteDecision updates the test's model of the part after the node has accepted an operator's decision. The decision
// always concerns the part's first run.
func (p *oraclePart) noteDecision(kind inspection.DispositionKind) {
	p.held = kind == inspection.Inconclusive
	for _, i := range p.firstOf {
		side := &p.sides[i]
		side.judgedBad = kind == inspection.JudgedBad
		if kind == inspection.JudgedGood && side.flaw == falseCall && p.visits == 1 {
			side.flaw = noFlaw
			side.called = false
		}
	}
}
