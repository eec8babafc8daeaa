package trace

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// RetestSpacing is the minimum time from a defect, or from the previous retest, to a retest that can clear the defect.
// An image taken sooner may really show the next part, with a serial that the PLC has not yet updated.
const RetestSpacing = 10 * time.Second

// FindingPolicy decides where a finding blocks a part, and what clears the finding. The zero value is the strictest
// policy.
//
// An unresolved finding blocks its part at every station, whether a model or a person made it. Once a repair is
// recorded, the part may again pass the stations that it had passed before it first came to the finding's station, so
// that it can return to the station that verifies the repair.
//
// The kinds of finding differ in what clears them:
//   - If Assay reported a defect (FindingCalled), the part must pass after a repair, or pass a permitted retest.
//   - If a person marked the part as bad (FindingBad), it must pass after a repair.
//   - If the part is on hold, neither a repair nor a new run helps.
//
// An operator can also clear any finding by reviewing the frame that caused it; see Result.State.
type FindingPolicy struct {
	// MaxRetests is how many times a failed part may be inspected again in the hope of passing without a repair.
	MaxRetests int
	// SerialsPerProduct means that different products may use the same serial number. Two runs then show the same part
	// only if both the serial and the product match.
	SerialsPerProduct bool
	// Independent lists the stations that answer only for themselves, each as LINE/STATION. Another station's defects
	// and suspect ranges do not block a part there. A hold still does.
	Independent []string
	// RunsAt returns the part's runs at the station of `run`, including the superseded ones. The argument `run` may be
	// that of another serial, whose image showed the part. If RunsAt is nil, a repaired part may return through no
	// station.
	RunsAt func(run *Run) []*Run
	// Succeeds reports whether `run` is a valid successor to `old`, which found the defect f. It lets a repaired part
	// pass even though the view or recipe that found f no longer exists. If Succeeds is nil, the answer is always no.
	Succeeds func(run, old *Run, f ViewFinding) bool
}

// SamePart reports whether two runs with the same serial show the same physical part.
func (policy FindingPolicy) SamePart(a, b *Run) bool {
	return !policy.SerialsPerProduct || a.SameProduct(b)
}

// IsIndependent reports whether the station of `run` answers only for itself.
func (policy FindingPolicy) IsIndependent(run *Run) bool {
	return len(policy.Independent) > 0 && slices.Contains(policy.Independent, run.Line+"/"+run.Station)
}

// reaches reports whether an unresolved finding of the given kind, which was made in the run `old`, keeps `run` from
// passing.
func (policy FindingPolicy) reaches(run, old *Run, kind inspection.Finding, repaired bool) bool {
	switch {
	case !policy.SamePart(run, old):
		return false
	case run.SameStation(old) || kind.IsHold():
		return true
	}
	return !policy.IsIndependent(run) && !(repaired && policy.passedBefore(run, old))
}

// passedBefore reports whether the part had passed the station of `run` before it first came to the station of `old`.
//
// The first visit counts, and not the visit that made the finding. A part that fails on a second trip has already
// passed the later stations, and the repair must be verified before the part passes them again. The same holds if an
// operator rejects an image after the part has passed the last station.
func (policy FindingPolicy) passedBefore(run, old *Run) bool {
	if policy.RunsAt == nil {
		return false
	}
	isOtherPart := func(r *Run) bool { return !policy.SamePart(r, run) }
	visits := slices.DeleteFunc(policy.RunsAt(old), isOtherPart)
	// Retention has deleted the first visit, so the order of the stations is unknown.
	if len(visits) > 0 && !slices.ContainsFunc(visits, func(r *Run) bool { return r.Ordinal == 1 }) {
		return false
	}
	first := old.Order.Start
	for _, visit := range visits {
		first = min(first, visit.Order.Start)
	}
	return slices.ContainsFunc(policy.RunsAt(run), func(earlier *Run) bool {
		return earlier.Order.Start < first && earlier.OwnVerdict() == inspection.Pass && !isOtherPart(earlier)
	})
}

// MarkRepaired marks the findings that repair r has fixed. `at` is the run that the repair refers to, and `runs` lists
// the part's runs, as for Apply.
//
// A repair normally covers every defect that keeps `at` from passing. But if r names a station, and that station found
// defects of its own, r covers only defects found there or with the same recipe. It never covers a defect
// that was found outside r.Lines.
//
// Runs with a repaired finding are closed, so that the part's next image starts a new one.
func (policy FindingPolicy) MarkRepaired(r Repair, at *Run, runs []*Run) {
	hasLocal := slices.ContainsFunc(at.UnresolvedFindings(), func(f UnresolvedFinding) bool { return f.Station == "" })
	onlyLocal := hasLocal && r.Line+r.Station != ""
	for _, old := range runs {
		for i, f := range old.Findings {
			open := f.ClearedBy == 0 && f.Repaired == 0 && f.Since <= r.Instant && old.serialOf(f) == at.Serial
			concerned := at.SameStation(old) || at.usesRecipe(f.Recipe) ||
				!onlyLocal && policy.reaches(at, old, f.Kind, false)
			if open && concerned && r.CoversLine(old.Line) && policy.SamePart(at, old) {
				old.Findings[i].Repaired = r.Instant
				old.CloseWindow(r.Instant)
			}
		}
	}
}

// Apply updates ViewFinding.ClearedBy for a part's defects. Clearing a defect takes a later PASS of the same view with
// the same recipe, at any station. If that PASS is overturned, the defect counts again.
//
// runs must include every run of the part, from any station, that:
//   - has not been superseded,
//   - has unresolved findings for this serial, or
//   - had defects cleared by a run that has since changed.
func (policy FindingPolicy) Apply(serial string, runs []*Run) {
	for _, old := range runs {
		for i := range old.Findings {
			f := &old.Findings[i]
			if old.serialOf(*f) != serial {
				continue
			}
			for _, run := range runs {
				if f.ClearedBy == run.Number && !policy.clears(run, old, f) {
					f.ClearedBy = 0
					run.Cleared = slices.DeleteFunc(run.Cleared, func(c Clearance) bool {
						return c.Run == old.Number && !old.clearedBy(run)
					})
				}
			}
			for _, run := range runs {
				if f.ClearedBy == 0 && run != old && run.Serial == serial && policy.SamePart(run, old) {
					policy.applyRetest(run, old, f)
				}
			}
		}
	}
}

func (run *Run) clearedBy(retest *Run) bool {
	return slices.ContainsFunc(run.Findings, func(f ViewFinding) bool {
		return f.ClearedBy == retest.Number
	})
}

// applyRetest updates the defect f, which run `old` found, after the part was inspected again in `run`. It adds run to
// f.Retests if run qualifies as a retest, and clears f if the policy allows.
func (policy FindingPolicy) applyRetest(run, old *Run, f *ViewFinding) {
	isRetest := run.Order.Latest > old.Order.Latest && run.coversFinding(old, f)
	if isRetest && f.retestIndex(run) < 0 && len(f.Retests) < policy.MaxRetests {
		f.Retests = append(f.Retests, Retest{Run: run.Number, Taken: run.Order.Latest})
	}
	if !policy.clears(run, old, f) {
		return
	}
	f.ClearedBy = run.Number
	if c := (Clearance{Run: old.Number, Retest: !f.repairedBefore(run)}); !slices.Contains(run.Cleared, c) {
		run.Cleared = append(run.Cleared, c)
	}
}

// clears reports whether `run` resolves the finding f, which was found in the earlier run `old`.
func (policy FindingPolicy) clears(run, old *Run, f *ViewFinding) bool {
	return run.OwnVerdict() == inspection.Pass && policy.wouldClear(run, old, f, run.coversFinding(old, f))
}

// wouldClear reports whether a PASS in `run` would clear finding f of the earlier run `old`. `covers` says whether
// `run` inspects the view in which f was found.
func (policy FindingPolicy) wouldClear(run, old *Run, f *ViewFinding, covers bool) bool {
	if f.Kind.IsHold() || run.SerialInDoubt || !run.Supersedes(old) {
		return false
	}
	if f.repairedBefore(run) {
		// The test of f.ClearedBy keeps a finding cleared once `run` has cleared it, even if the recipes change later.
		return covers || f.ClearedBy == run.Number || policy.Succeeds != nil && policy.Succeeds(run, old, *f)
	}
	retest := f.retestIndex(run)
	// This run is not in f.Retests yet, so treat it as the next retest.
	if retest < 0 && len(f.Retests) < policy.MaxRetests {
		retest = len(f.Retests)
	}
	if !covers || f.Kind != inspection.FindingCalled || retest < 0 {
		return false
	}
	previous := f.Since
	if retest > 0 {
		previous = f.Retests[retest-1].Taken
	}
	taken, _ := run.Order.StartTimes()
	return taken.Sub(previous) >= RetestSpacing
}

func (f *ViewFinding) retestIndex(run *Run) int {
	return slices.IndexFunc(f.Retests, func(r Retest) bool { return r.Run == run.Number })
}

func (f *ViewFinding) repairedBefore(run *Run) bool {
	taken, _ := run.Order.StartTimes()
	return f.Repaired != 0 && f.Repaired < taken
}

// coversFinding reports whether the run rechecked the finding f, which came from the earlier run `old`. Normally, `run`
// must have inspected the same view with the same recipe.
func (run *Run) coversFinding(old *Run, f *ViewFinding) bool {
	if !old.Order.HasView(f.View) && f.Kind != inspection.FindingCalled {
		// f was reported by an operator, for a view whose image never arrived. With no original image to compare, any
		// image from the same station or recipe counts as a recheck.
		return len(run.Order.Sources) > 0 && (run.SameStation(old) || run.usesRecipe(f.Recipe))
	}
	return slices.ContainsFunc(run.Order.Sources, RunSource{View: f.View, Recipe: f.Recipe}.sameSide)
}

// ViewDroppedBy reports whether `view`, which was inspected in `run`, is no longer inspected under the newer recipe r.
func (run *Run) ViewDroppedBy(r *inspection.Recipe, view string) bool {
	if r.HasNoToolFor(view) {
		return true
	}
	// Check whether the view used to be required. An optional view is not dropped just because r does not list it; the
	// camera can still send it.
	wasRequired := slices.Contains(run.RequiredViews, view) || len(run.RequiredViews) == 0 && len(r.Views) > 0
	// If a required view never arrived, assume that `view` is that image under the wrong name. This can happen when the
	// node misses a change of product.
	wasMisnamed := len(run.Missing()) > 0
	return (wasRequired || wasMisnamed) && !slices.Contains(r.Views, view)
}

// Inherit copies the unresolved findings of the part's other runs into run.Inherited, and updates the run's verdict.
// The list `runs` is the same as for Apply, and may include `run`.
//
// If the part has too many runs to load, `overflow` is the first one omitted from `runs`; otherwise it is nil. Because
// the history is then incomplete, the findings of `overflow` count at every station as a precaution.
func (policy FindingPolicy) Inherit(run *Run, runs []*Run, overflow *Run) {
	var unresolved []UnresolvedFinding
	for _, old := range append(slices.Clip(runs), overflow) {
		if old == nil || old == run {
			continue
		}
		for _, f := range old.FindingsAgainst(run.Serial) {
			if old != overflow && !policy.reaches(run, old, f.Kind, f.Repaired) {
				continue
			}
			if !old.SameStation(run) || old.Serial != run.Serial {
				f.Line = old.Line
				f.Station = old.Station
				f.Serial = old.Serial
			}
			f.AwaitsViews = policy.awaitsViews(run, old, f)
			unresolved = append(unresolved, f)
		}
	}
	slices.SortStableFunc(unresolved, func(a, b UnresolvedFinding) int {
		return cmp.Or(
			b.Verdict.CompareStrictness(a.Verdict),
			cmp.Compare(b.Kind, a.Kind),
			cmp.Compare(b.Ordinal, a.Ordinal),
			cmp.Compare(b.FoundIn, a.FoundIn),
		)
	})
	run.Inherited = unresolved[:min(len(unresolved), MaxUnresolvedFindings)]
	run.recompute()
}

// awaitsViews reports whether `run` only needs more good images to clear the finding s, which the earlier run `old`
// raised.
func (policy FindingPolicy) awaitsViews(run, old *Run, s UnresolvedFinding) bool {
	// `expected` is true if `run` should still get an image of s.View. That is clear if run.Missing lists the view. Not
	// every recipe lists its views, so also expect the image if `run` seems to be repeating the views of `old` and has
	// not reached this one yet.
	hasNewView := slices.ContainsFunc(run.Views, func(v ViewTally) bool { return !old.hasView(v.View) })
	cameBefore := run.usesRecipe(s.Recipe) && !run.hasView(s.View) && !hasNewView
	// A station with another recipe may have a view of the same name, but that view verifies no repair.
	looksAlike := run.SameStation(old) || run.usesRecipe(s.Recipe) || run.usesRecipe(old.Recipe)
	expected := cameBefore || looksAlike && slices.Contains(run.Missing(), s.View)
	return (expected || !run.Complete) && slices.ContainsFunc(old.Findings, func(f ViewFinding) bool {
		same := f.View == s.View && f.Recipe == s.Recipe && f.Kind == s.Kind && old.serialOf(f) == run.Serial
		covers := expected || run.coversFinding(old, &f)
		return same && policy.wouldClear(run, old, &f, covers)
	})
}
