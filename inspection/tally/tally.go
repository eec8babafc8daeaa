// Package tally counts misses and false calls. Whoever tests a recipe or a model turns each labelled image or part into
// a Row, and leaves the adding up to this package, so that all reports agree on what a mistake is (ADR 0177).
//
// The page counts for unsaved recipes and sliders in web/src/console/collection/mistakes.ts. Both are tested with
// testdata/rows.json.
package tally

import "github.com/assay-vision/assay/inspection"

// Row is one labelled image or part, with what a recipe or a model has made of it.
type Row struct {
	Truth inspection.Truth
	// Verdict is the verdict that counts. For a bad part, it is PASS if the part is stopped only for something else than
	// its known defect, and UNDETERMINED if the part could not be judged.
	Verdict inspection.Verdict
	// MarkedObjects is the number of bad objects that are marked in a bad image, each of which is a bad part, and
	// MissedObjects the number of those that are not found. Both are 0 unless the recipe checks each object.
	MarkedObjects, MissedObjects int
}

// OfCall returns the row of a good or bad image that a model has either called or passed.
func OfCall(isBad, isCalled bool) Row {
	r := Row{Truth: inspection.TruthGood, Verdict: inspection.Pass}
	if isBad {
		r.Truth = inspection.TruthDefective
	}
	if isCalled {
		r.Verdict = inspection.Review
	}
	return r
}

// OfJudgement returns the row of an image with the given label. In a bad image, only the calls that find the known
// defect count.
func OfJudgement(label inspection.Truth, known inspection.KnownDefect, j *inspection.Judgement) Row {
	r := Row{Truth: label, Verdict: j.Verdict}
	if !r.IsBad() || j.Verdict == inspection.Undetermined {
		return r
	}
	parts, missed := known.Misses(j)
	switch {
	case missed > 0 && j.Source == inspection.SourceRule: // The image was too dark, for example, to show its defect.
		return Row{Truth: label, Verdict: inspection.Undetermined}
	case missed > 0:
		r.Verdict = inspection.Pass
	}
	if len(known.Marks) > 0 && j.ChecksObjects() {
		r.MarkedObjects = parts
		r.MissedObjects = missed
	}
	return r
}

// OfScores returns the row that a scored part would have with thresholds t.
func OfScores(p inspection.ScoredPart, t inspection.Thresholds) Row {
	r := Row{Truth: p.Truth, Verdict: p.Verdict(t)}
	if r.IsBad() {
		r.Verdict = OfCall(true, !p.Missed(t)).Verdict
	}
	return r
}

// IsBad reports whether the row is labelled bad.
func (r Row) IsBad() bool {
	return r.Truth == inspection.TruthDefective || r.Truth == inspection.TruthOtherDefect
}

// IsFalseCall reports whether a good part does not pass. That includes a part which could not be judged, because the
// line stops that part too.
func (r Row) IsFalseCall() bool {
	return r.Truth == inspection.TruthGood && r.Verdict != inspection.Pass
}

// IsRefusedBad reports whether a bad part could not be judged. Its defect is then neither found nor missed.
func (r Row) IsRefusedBad() bool { return r.IsBad() && r.Verdict == inspection.Undetermined }

// IsMissed reports whether the defect of a bad part, or any of its marked objects, is not found.
func (r Row) IsMissed() bool { return Of(r).Missed > 0 }

// Join returns the row of a part that has the images r and other, which must have the same label. One call stops the
// part, but each marked object stays a part of its own. The zero Row stands for no image.
func (r Row) Join(other Row) Row {
	if r.Truth == "" {
		return other
	}
	r.Verdict = inspection.Strictest(r.Verdict, other.Verdict)
	r.MarkedObjects += other.MarkedObjects
	r.MissedObjects += other.MissedObjects
	return r
}

// Counts is the sum of some rows. A row without a label counts nowhere.
type Counts struct {
	Good, FalseCalls int
	// Bad counts the bad parts that could be judged, and Missed those of them whose defect is not found.
	Bad, Missed int
	BadObjects  int // BadObjects says how many of Bad are marked objects.
	RefusedBad  int // RefusedBad counts the bad rows that could not be judged. They are not in Bad.
}

// Of returns the sum of the rows.
func Of(rows ...Row) (c Counts) {
	for _, r := range rows {
		c.Add(r)
	}
	return c
}

// Add counts one more row.
func (c *Counts) Add(r Row) {
	switch {
	case r.Truth == inspection.TruthGood:
		c.Good++
		if r.IsFalseCall() {
			c.FalseCalls++
		}
	case !r.IsBad():
	case r.IsRefusedBad():
		c.RefusedBad++
	case r.MarkedObjects > 0:
		c.Bad += r.MarkedObjects
		c.BadObjects += r.MarkedObjects
		c.Missed += r.MissedObjects
	default:
		c.Bad++
		if r.Verdict == inspection.Pass {
			c.Missed++
		}
	}
}

// Found returns the number of bad parts whose defect is found.
func (c Counts) Found() int { return c.Bad - c.Missed }
