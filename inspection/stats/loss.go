package stats

import (
	"cmp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// Loss is the reason why the first-pass yield lacks a part. It is a kind, such as "late", or a kind with a name, such
// as "defect:crack". The empty Loss means that no reason is known. The values are part of the API and the database, so
// never rename one. See ADR 0052.
type Loss string

// The kinds of Loss.
const (
	LossValue       Loss = "value"        // A value is out of its limits. The name is the inspection.Defect.Kind.
	LossDefect      Loss = "defect"       // The name is the inspection.Defect.Kind of the called defect.
	LossLate        Loss = "late"         // A frame got no verdict in time.
	LossNotJudged   Loss = "not_judged"   // The name is the inspection.Judgement.CauseCode.
	LossMissingView Loss = "missing_view" // The name is the first required view that has no frame.
	LossMixedParts  Loss = "mixed_parts"  // The frames may show different parts or products.
	LossJudgedBad   Loss = "judged_bad"   // The part passed, but an operator judged it bad.
	LossHeld        Loss = "held"         // The part passed, but an operator or a containment holds it.
)

// These values select parts by an operator's decision when lost parts are listed. No part is counted under them.
const (
	GoodStopped Loss = "good_stopped" // The part is in Parts.FirstGood, but not in Parts.FirstPass.
	BadPassed   Loss = "bad_passed"   // The part is in Parts.Escaped or in Parts.FreedBad.
)

// PartStopped selects the parts in Figures.Stopped when lost parts are listed. No part is counted under it.
const PartStopped Loss = "part_stopped"

// unnamedClass is the class of a defect that a taught model has found but cannot name.
const unnamedClass = "anomaly"

// frameLossOrder ranks the kinds that a frame can have. The part's own faults come first, because such a part would
// also have been lost at a healthy station.
var frameLossOrder = []Loss{LossValue, LossDefect, LossLate, LossNotJudged, ""}

// IsLate reports whether a reason means that the real verdict was not ready in time. The fallback verdict may still
// have been sent on time.
func IsLate(r inspection.Reason) bool {
	return r == inspection.ReasonDeadline || r == inspection.ReasonOverloaded || r == inspection.ReasonNotRecorded
}

// Kind returns l without its name.
func (l Loss) Kind() Loss {
	kind, _, _ := strings.Cut(string(l), ":")
	return Loss(kind)
}

func (l Loss) named(name string) Loss { return l + ":" + Loss(name) }

// FirstLoss chooses between the losses of two frames, either of which may be empty. Losses of one kind are ordered by
// name, so that the order in which the frames arrive does not matter.
func FirstLoss(a, b Loss) Loss {
	byKind := slices.Index(frameLossOrder, a.Kind()) - slices.Index(frameLossOrder, b.Kind())
	if cmp.Or(byKind, cmp.Compare(a, b)) <= 0 {
		return a
	}
	return b
}

// FrameLoss returns why a frame did not pass without an operator, or "" if it did.
func FrameLoss(r *inspection.Result) (loss Loss) {
	unreviewed := r.Effective
	if len(r.Dispositions) > 0 {
		unreviewed = inspection.Effective(r.Judgements, r.Announced, nil)
	}
	if unreviewed.Verdict == inspection.Pass {
		return ""
	}
	for _, j := range r.Judgements {
		if j.Kind.Counts() && j.Verdict != inspection.Pass {
			loss = FirstLoss(loss, judgementLoss(j))
		}
	}
	switch {
	case loss != "":
		return loss
	case IsLate(unreviewed.Reason): // Only an announcement has stopped the frame, such as a camera's timeout.
		return LossLate
	}
	return LossNotJudged.named(string(cmp.Or(unreviewed.Reason, inspection.ReasonSourceGap)))
}

// NamedLoss returns the frame's [FrameLoss] under the class that an operator has given the defect, such as
// "defect:Stain" for "defect:anomaly". It returns "" if no operator has named another class. Among several defects of
// that kind the worst one decides, but false calls and anomalies that still have no name are passed over.
func NamedLoss(r *inspection.Result) Loss {
	loss := FrameLoss(r)
	for _, d := range truth.Defects(r) {
		isCause := loss == LossDefect.named(d.Kind()) || loss == LossValue.named(d.Kind())
		if !isCause || !d.Called || d.Decision == inspection.FalseCall {
			continue
		}
		if class, _ := d.Named(); class != d.Class {
			return LossDefect.named(class)
		}
		if d.Class != unnamedClass {
			break
		}
	}
	return ""
}

func judgementLoss(j inspection.Judgement) Loss {
	called := j.Called() // The worst defect comes first.
	switch {
	case IsLate(j.Reason):
		return LossLate
	case len(called) == 0, j.Verdict == inspection.Undetermined, j.HasImageFault():
		return LossNotJudged.named(j.CauseCode())
	case called[0].Value != nil:
		return LossValue.named(called[0].Kind())
	}
	return LossDefect.named(called[0].Kind())
}

// RunLoss returns the reason under which a run counts. `overruled` is as in [CountPart], and ofFrames is the
// [FirstLoss] of the run's frames. The result is empty if the run is not lost, or if a frame has stopped it and
// ofFrames is empty.
func RunLoss(run *trace.Run, overruled int64, ofFrames Loss) Loss {
	if CountPart(run, overruled).Lost() == 0 {
		return ""
	}
	missing := run.Missing()
	// A request that times out records a gap for its missing images. The view's name says more than that gap.
	onlyGap := len(missing) > 0 && ofFrames == LossNotJudged.named(string(inspection.ReasonSourceGap))
	switch own := run.OwnVerdict(); {
	case StoppedFrames(run, overruled) > 0 && !onlyGap:
		return ofFrames
	case len(missing) > 0:
		return LossMissingView.named(missing[0])
	case own == inspection.Fail:
		return LossJudgedBad
	case own == inspection.Undetermined:
		return LossMixedParts
	}
	return LossHeld
}
