package trace

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// ViewFinding aggregates a run's findings of one kind, view and recipe, with the later repairs and retests.
type ViewFinding struct {
	// Serial is set on the copy that counts against one of Rework.OtherSerials. That part needs its own repair.
	Serial string             `json:"serial,omitempty"`
	View   string             `json:"view,omitempty"`
	Recipe string             `json:"recipe,omitempty"`
	Kind   inspection.Finding `json:"kind"`
	Count  int                `json:"count"`
	Since  inspection.Instant `json:"since"` // when the node learned of the last one

	Repaired  inspection.Instant `json:"repaired,omitempty"` // the first repair since then; 0: none
	Retests   []Retest           `json:"retests,omitempty"`  // the later runs that count towards FindingPolicy.MaxRetests
	ClearedBy int64              `json:"cleared,omitempty"`  // Run.Number of the run that cleared it; 0: still standing
}

// Retest is a later run that shows the view of a finding.
type Retest struct {
	Run   int64              `json:"run"`   // Run.Number
	Taken inspection.Instant `json:"taken"` // latest possible capture time
}

func (f ViewFinding) sameSide(o ViewFinding) bool {
	return f.Serial == o.Serial && f.View == o.View && f.Recipe == o.Recipe
}

// CountFindings updates the finding counts after a frame's state changed from before to after, at the given instant.
// before is the zero value for a frame that is new to the part.
func (p *Run) CountFindings(f *inspection.Frame, before, after inspection.FrameState, at inspection.Instant) {
	for kind := inspection.FindingCalled; kind <= inspection.FindingContained; kind++ {
		n := after.Findings[kind] - before.Findings[kind]
		p.addFindings(ViewFinding{
			View:   f.View,
			Recipe: f.Recipe,
			Kind:   kind,
			Count:  n,
			Since:  at,
		})
	}
}

// addFindings is changeFindings for each serial that the run may show.
func (p *Run) addFindings(delta ViewFinding) {
	p.changeFindings(delta)
	for _, serial := range p.OtherSerials {
		if serial != p.Serial {
			delta.Serial = serial
			p.changeFindings(delta)
		}
	}
}

// changeFindings adds delta.Count findings, or removes them if it is negative. Beyond maxPartViews entries, new ones
// are counted together under the empty view.
func (p *Run) changeFindings(delta ViewFinding) {
	if delta.Count == 0 {
		return
	}
	index := func() int {
		return slices.IndexFunc(p.Findings, func(f ViewFinding) bool {
			return f.sameSide(delta) && f.Kind == delta.Kind
		})
	}
	if index() < 0 && len(p.Findings) >= maxPartViews {
		delta.View = ""
		delta.Recipe = ""
	}
	if index() < 0 {
		p.Findings = append(slices.Clip(p.Findings), ViewFinding{
			Serial: delta.Serial,
			View:   delta.View,
			Recipe: delta.Recipe,
			Kind:   delta.Kind,
		})
	}
	f := &p.Findings[index()]
	f.Count += delta.Count
	if delta.Count > 0 { // a new finding resets the earlier repair, retests and clearance
		*f = ViewFinding{
			Serial: f.Serial,
			View:   f.View,
			Recipe: f.Recipe,
			Kind:   f.Kind,
			Count:  f.Count,
			Since:  max(f.Since, delta.Since),
		}
	}
	p.Findings = slices.DeleteFunc(p.Findings, func(f ViewFinding) bool {
		return f.Count <= 0
	})
}

// HasStandingFindings reports whether the run has a finding that has not been cleared.
func (p *Run) HasStandingFindings() bool {
	return slices.ContainsFunc(p.Findings, func(f ViewFinding) bool {
		return f.ClearedBy == 0
	})
}

// serialOf returns the serial that a finding of the run counts against.
func (p *Run) serialOf(f ViewFinding) string { return cmp.Or(f.Serial, p.Serial) }

// StandingFinding is an uncleared finding. FindingPolicy says where it keeps a serial from passing.
type StandingFinding struct {
	Part     inspection.ResultID `json:"part"` // the run that has it
	Run      int                 `json:"run"`
	View     string              `json:"view,omitempty"`
	Recipe   string              `json:"recipe,omitempty"`
	Kind     inspection.Finding  `json:"kind"`
	Verdict  inspection.Verdict  `json:"verdict"`            // FAIL or REVIEW
	Repaired bool                `json:"repaired,omitempty"` // a passing run of its view will clear it, unless it is a hold
	// AwaitsViews means that the run that inherits it will clear it, if its missing views pass.
	AwaitsViews bool `json:"awaits_views,omitempty"`

	// Line and Station are those of the run. They are set if it has another station or serial than the run that
	// inherits the finding. Serial is the run's, and is set with them.
	Line    string `json:"line,omitempty"`
	Station string `json:"station,omitempty"`
	Serial  string `json:"serial,omitempty"`
}

// FindingsAgainst returns the standing findings of the run's own frames against a serial, the strongest of each view.
func (p *Run) FindingsAgainst(serial string) (standing []StandingFinding) {
	for _, f := range p.Findings {
		outranked := slices.ContainsFunc(p.Findings, func(other ViewFinding) bool {
			return other.sameSide(f) && other.Kind > f.Kind && other.ClearedBy == 0
		})
		if f.ClearedBy != 0 || outranked || p.serialOf(f) != serial {
			continue
		}
		verdict := inspection.Review
		failsView := func(v ViewTally) bool { return v.View == f.View && v.Frames[inspection.Fail] > 0 }
		if slices.ContainsFunc(p.Views, failsView) {
			verdict = inspection.Fail
		}
		standing = append(standing, StandingFinding{
			Part:     p.ID,
			Run:      p.Ordinal,
			View:     f.View,
			Recipe:   f.Recipe,
			Kind:     f.Kind,
			Verdict:  verdict,
			Repaired: f.Repaired != 0,
		})
	}
	return standing
}

// StandingFindings returns the findings that keep the run from passing: its own, then those of the serial's other runs.
func (p *Run) StandingFindings() []StandingFinding {
	return append(p.FindingsAgainst(p.Serial), p.Inherited...)
}
