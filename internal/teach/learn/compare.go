package learn

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// maxCallRateRise is by how much the false-call rate may rise for a version that misses fewer defects. Without a bound,
// a version that calls every part would win.
const maxCallRateRise = 0.05

// controlSet is a sample of passed frames, which operators never see. Decisions are mostly on called frames, so they
// alone cannot reveal a candidate that trades old false calls for new ones.
type controlSet struct {
	passed   []frame
	callRate float64 // of the active version, on its recent frames without a confirmed defect
}

// compare fills in a report from both versions' verdicts on the same frames.
func compare(r *inspection.LearningReport, p *plan, c controlSet, active, candidate worker.Calls) {
	unusable := map[inspection.ResultID]bool{}
	// tally counts the frames that both versions judged, and how many of them each one called.
	tally := func(frames []frame, l label) (n, byActive, byCandidate int) {
		for _, f := range frames {
			a := active[f.id]
			b := candidate[f.id]
			switch {
			case f.label != l:
			case a == worker.NotJudged || b == worker.NotJudged:
				unusable[f.id] = true
			default:
				n++
				byActive += oneIfCalled(a)
				byCandidate += oneIfCalled(b)
			}
		}
		return n, byActive, byCandidate
	}
	r.HeldOut.Good, r.Active.FalseCalls, r.Candidate.FalseCalls = tally(p.heldOut, good)
	n, a, b := tally(p.heldOut, defective)
	r.HeldOut.Defective = n
	r.Active.Missed = n - a
	r.Candidate.Missed = n - b
	r.Confirmed, r.Active.Found, r.Candidate.Found = tally(p.confirmed, defective)
	r.Unusable += len(unusable)
	r.Passed, r.Active.PassedCalled, r.Candidate.PassedCalled = tally(c.passed, undecided)
	r.LostFrames = lostDefects(p.confirmed, active, candidate)
	if r.Passed > 0 {
		for _, s := range []*inspection.VersionScore{&r.Active, &r.Candidate} {
			remain := 1.0
			if r.Active.FalseCalls > 0 {
				remain = min(float64(s.FalseCalls)/float64(r.Active.FalseCalls), 1)
			}
			s.CallRate = c.callRate*remain + (1-c.callRate)*float64(s.PassedCalled)/float64(r.Passed)
		}
	}
	r.Outcome = outcome(r)
}

func oneIfCalled(c worker.Call) int {
	if c == worker.Called {
		return 1
	}
	return 0
}

// lostDefects returns the defective frames that only the candidate passes. Finding other defects does not compensate.
func lostDefects(confirmed []frame, active, candidate worker.Calls) (ids []inspection.ResultID) {
	for _, f := range confirmed {
		if candidate[f.id] == worker.Passed && active[f.id] != worker.Passed {
			ids = append(ids, f.id)
		}
	}
	return ids
}

func outcome(r *inspection.LearningReport) inspection.LearningOutcome {
	a, c := r.Active, r.Candidate
	switch {
	case len(r.LostFrames) > 0:
		return inspection.OutcomeLosesDefects
	case c.FalseCalls < a.FalseCalls && c.CallRate <= a.CallRate,
		c.Missed < a.Missed && c.FalseCalls <= a.FalseCalls && r.Passed > 0 && c.CallRate <= a.CallRate+maxCallRateRise:
		return inspection.OutcomeBetter
	case r.Retracted > 0:
		return inspection.OutcomeCorrected
	}
	return inspection.OutcomeNotBetter
}
