package trace

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// ViewFinding records a finding that a run made in one view. It also tracks the repairs and retests that follow.
// Problems with the same kind, view and recipe share one entry.
type ViewFinding struct {
	// Serial is the serial number of the affected part, or empty for the inspected part itself. If the images show
	// several serial numbers, each gets its own ViewFinding, because each part needs its own repair.
	Serial string             `json:"serial,omitempty"`
	View   string             `json:"view,omitempty"`
	Recipe string             `json:"recipe,omitempty"`
	Kind   inspection.Finding `json:"kind"`
	Count  int                `json:"count"`
	Since  inspection.Instant `json:"since"` // Since is when this finding was most recently recorded.

	// Repaired is the time of the first repair after Since, or 0 if there has been none.
	Repaired inspection.Instant `json:"repaired,omitempty"`
	// Retests lists the later runs of the same view. It has at most FindingPolicy.MaxRetests entries.
	Retests []Retest `json:"retests,omitempty"`
	// ClearedBy is the Run.Number of the passing retest that resolved this finding, or 0 if the finding is unresolved.
	ClearedBy int64 `json:"cleared,omitempty"`
}

// Retest records that a view was inspected again after a finding was made there.
type Retest struct {
	Run   int64              `json:"run"`   // Run is the Run.Number of the repeat run.
	Taken inspection.Instant `json:"taken"` // Taken is the latest time at which the images can have been captured.
}

func (f ViewFinding) sameSide(o ViewFinding) bool {
	return f.Serial == o.Serial && f.View == o.View && f.Recipe == o.Recipe
}

// CountFindings updates the run's findings to reflect that frame f changed from state `before` to `after` at the given
// time. For a new frame, pass a zero `before`.
func (run *Run) CountFindings(f *inspection.Frame, before, after inspection.FrameState, at inspection.Instant) {
	for kind := inspection.FindingCalled; kind <= inspection.FindingContained; kind++ {
		n := after.Findings[kind] - before.Findings[kind]
		run.addFindings(ViewFinding{
			View:   f.View,
			Recipe: f.Recipe,
			Kind:   kind,
			Count:  n,
			Since:  at,
		})
	}
}

// addFindings applies delta to the part's count of findings. If the images also show other serials, it applies delta to
// each of them too.
func (run *Run) addFindings(delta ViewFinding) {
	run.changeFindings(delta)
	for _, serial := range run.OtherSerials {
		if serial != run.Serial {
			delta.Serial = serial
			run.changeFindings(delta)
		}
	}
}

// changeFindings adds delta.Count, which may be negative, to the matching entry of run.Findings, creating the entry if
// necessary. Once the list has maxRunViews entries, findings in further views are pooled under the view name "".
func (run *Run) changeFindings(delta ViewFinding) {
	if delta.Count == 0 {
		return
	}
	index := func() int {
		return slices.IndexFunc(run.Findings, func(f ViewFinding) bool {
			return f.sameSide(delta) && f.Kind == delta.Kind
		})
	}
	if index() < 0 && len(run.Findings) >= maxRunViews {
		delta.View = ""
		delta.Recipe = ""
	}
	if index() < 0 {
		run.Findings = append(slices.Clip(run.Findings), ViewFinding{
			Serial: delta.Serial,
			View:   delta.View,
			Recipe: delta.Recipe,
			Kind:   delta.Kind,
		})
	}
	f := &run.Findings[index()]
	f.Count += delta.Count
	// The finding has been made again, so reset f to forget its earlier repairs and retests.
	if delta.Count > 0 {
		*f = ViewFinding{
			Serial: f.Serial,
			View:   f.View,
			Recipe: f.Recipe,
			Kind:   f.Kind,
			Count:  f.Count,
			Since:  max(f.Since, delta.Since),
		}
	}
	run.Findings = slices.DeleteFunc(run.Findings, func(f ViewFinding) bool {
		return f.Count <= 0
	})
}

// HasUnresolvedFindings reports whether this run has a finding that has not been cleared.
func (run *Run) HasUnresolvedFindings() bool {
	return slices.ContainsFunc(run.Findings, func(f ViewFinding) bool {
		return f.ClearedBy == 0
	})
}

// serialOf returns the serial of the part to which f applies.
func (run *Run) serialOf(f ViewFinding) string { return cmp.Or(f.Serial, run.Serial) }

// UnresolvedFinding is a finding that still counts against a part. FindingPolicy says at which stations it
// keeps the part from passing.
type UnresolvedFinding struct {
	FoundIn inspection.ResultID `json:"part"` // FoundIn is the id of the Run in which the finding was made.
	Ordinal int                 `json:"run"`
	View    string              `json:"view,omitempty"`
	Recipe  string              `json:"recipe,omitempty"`
	Kind    inspection.Finding  `json:"kind"`
	Verdict inspection.Verdict  `json:"verdict"` // FAIL or REVIEW
	// Repaired is true if the part has been repaired since this finding. A repaired defect is cleared when the same
	// view passes a new run. A repair never clears a hold.
	Repaired bool `json:"repaired,omitempty"`
	// AwaitsViews is true if a new run of the part will clear this finding, provided that the views still to arrive
	// pass.
	AwaitsViews bool `json:"awaits_views,omitempty"`

	// Line, Station and Serial say where and under which serial the finding was made. They are empty if the station and
	// serial are the same as in the current run.
	Line    string `json:"line,omitempty"`
	Station string `json:"station,omitempty"`
	Serial  string `json:"serial,omitempty"`
}

// FindingsAgainst returns the run's unresolved findings for the part with the given serial, keeping only the most
// severe kind per view. Findings inherited from other runs are not included.
func (run *Run) FindingsAgainst(serial string) (unresolved []UnresolvedFinding) {
	for _, f := range run.Findings {
		outranked := slices.ContainsFunc(run.Findings, func(other ViewFinding) bool {
			return other.sameSide(f) && other.Kind > f.Kind && other.ClearedBy == 0
		})
		if f.ClearedBy != 0 || outranked || run.serialOf(f) != serial {
			continue
		}
		verdict := inspection.Review
		failsView := func(v ViewTally) bool { return v.View == f.View && v.Frames[inspection.Fail] > 0 }
		if slices.ContainsFunc(run.Views, failsView) {
			verdict = inspection.Fail
		}
		// The entry also stands for the milder findings of its view, and one of those may be newer than the repair.
		needsRepair := slices.ContainsFunc(run.Findings, func(other ViewFinding) bool {
			return other.sameSide(f) && other.ClearedBy == 0 && other.Repaired == 0
		})
		unresolved = append(unresolved, UnresolvedFinding{
			FoundIn:  run.ID,
			Ordinal:  run.Ordinal,
			View:     f.View,
			Recipe:   f.Recipe,
			Kind:     f.Kind,
			Verdict:  verdict,
			Repaired: !needsRepair,
		})
	}
	return unresolved
}

// UnresolvedFindings returns the findings that prevent the part from passing. The entries from this run come first,
// followed by the entries from the part's other runs.
func (run *Run) UnresolvedFindings() []UnresolvedFinding {
	return append(run.FindingsAgainst(run.Serial), run.Inherited...)
}
