package autolimit

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/tally"
)

// maxExamples limits Examples.Good.
const maxExamples = 20

// Image is a labelled image that the present recipe has inspected, and has not refused as a whole.
type Image struct {
	Bad     bool
	View    string
	Facts   *inspection.ImageFacts
	Regions []inspection.TriedRegion
	Results []inspection.RegionResult
}

// Outcome says how one check's settings do on the labelled images, with limits from the good images.
type Outcome struct {
	// UnmeasuredGood counts the good images in which the check finds nothing, unless they are outliers of any check.
	UnmeasuredGood int
	// StoppedGood and StoppedBad count the images that the check does not pass, for whatever reason.
	StoppedGood, StoppedBad int
	// Escapes counts the bad images that pass all checks.
	Escapes int
}

// Choice contains better settings for one tool.
type Choice struct {
	Tool string
	// Patch is a merge patch for Check.Settings. It leaves the limits to a later call of Propose.
	Patch         map[string]any
	Before, After Outcome
	// Move is set if the settings measure another edge than the present ones. They then need a person's consent.
	Move *Move
}

// Apply writes the choice into a check's settings, and marks them as proposed. It does not replace Check.Checker.
func (c Choice) Apply(check *Check) {
	check.Settings = merged(check.Settings, c.Patch)
	check.Proposed = merged(check.Proposed, c.Patch)
}

// CanFit reports whether the check may offer candidates.
func (c Check) CanFit() bool {
	_, fits := c.Checker.(Fitter)
	return fits && len(c.Proposed) > 0
}

// Fit lets the labelled images choose among the candidates of each Fitter, one check after the other. It returns only
// the checks whose present settings are beaten. The result `compared` is false if the images were never asked, because
// no check has marked settings or because there are fewer than MinParts good images.
func Fit(
	ctx context.Context,
	r *inspection.Recipe,
	checks []Check,
	images []Image,
) (choices []Choice, compared bool, _ error) {
	f := fitting{recipe: r, images: images}
	for i, im := range images {
		if im.Bad {
			f.bad = append(f.bad, i)
		} else {
			f.good = append(f.good, i)
		}
	}
	if len(f.good) < MinParts || !slices.ContainsFunc(checks, Check.CanFit) {
		return nil, false, nil
	}
	for _, c := range checks {
		f.present = append(f.present, f.recorded(c))
	}
	// A bad image that one check stops today may pass with that check's new limits, so all checks get theirs first.
	for k := range f.present {
		f.setLimits(k, f.present[k])
		f.judgeBad(f.present[k])
	}
	for k, c := range checks {
		if !c.CanFit() {
			continue
		}
		if choice, found := f.choose(ctx, k, c); found {
			choices = append(choices, choice)
		}
	}
	return choices, true, ctx.Err()
}

// fitting is the state of one call of Fit.
type fitting struct {
	recipe    *inspection.Recipe
	images    []Image
	good, bad []int    // These are indices of images.
	present   []*trial // present has the best settings so far for each check.
}

// trial contains one check's settings, and what they make of each image.
type trial struct {
	Check
	seen []sighting // seen is indexed like fitting.images.
	// hasNewSettings is false while the check is exactly the one that has recorded Image.Results.
	hasNewSettings bool
	outliers       []int // outliers contains the indices of the good images that are outliers of any check.
}

// sighting is what one check has found in all of its regions of one image.
type sighting struct {
	outputs               map[string]any // outputs contains the result of Checker.Run for each region's name.
	readings              []Reading
	edges                 []inspection.Edge
	stopped, findsNothing bool
	// findsFault is true if the check has judged a region and stopped it, instead of only refusing to judge.
	findsFault bool
}

// recorded returns the trial of a check's present settings, from the results that the images already have.
func (f *fitting) recorded(c Check) *trial {
	t := &trial{Check: c}
	for _, im := range f.images {
		outputs := map[string]any{}
		for _, g := range im.Regions {
			if g.Crop.Of.Tool == c.Name {
				outputs[g.Crop.Of.Name] = g.Output
			}
		}
		t.seen = append(t.seen, t.sightingOf(outputs, im.Results))
	}
	return t
}

func (t *trial) sightingOf(outputs map[string]any, results []inspection.RegionResult) sighting {
	s := sighting{outputs: outputs}
	for _, g := range results {
		if g.Tool != t.Name {
			continue
		}
		readings := ReadingsOf(t.Name, t.Checker, g.Values, outputs[g.Name])
		s.readings = append(s.readings, readings...)
		s.stopped = s.stopped || g.Verdict != inspection.Pass
		s.edges = append(s.edges, g.Edges...)
		s.findsNothing = s.findsNothing || g.Verdict == inspection.Undetermined || t.lacksMainValue(readings)
		s.findsFault = s.findsFault || g.Verdict == inspection.Fail || g.Verdict == inspection.Review
	}
	return s
}

// lacksMainValue reports whether a region's readings lack the tool's first number, or show that its feature is absent.
func (t *trial) lacksMainValue(readings []Reading) bool {
	tool, measures := t.Checker.(inspection.Measurer)
	if !measures || len(tool.NumberNames()) == 0 {
		return false
	}
	name := tool.NumberNames()[0]
	at := slices.IndexFunc(readings, func(r Reading) bool { return r.Name == name })
	zeroIsAbsent := func(l Limit) bool { return l.ZeroIsAbsent && slices.Contains(l.Readings, name) }
	return at < 0 || readings[at].Number == 0 && slices.ContainsFunc(t.limits(), zeroIsAbsent)
}

// run runs the trial's checker on its regions of an image. A region whose tool fails has no output.
func (t *trial) run(im Image) map[string]any {
	outputs := map[string]any{}
	for _, g := range im.Regions {
		if g.Crop.Of.Tool != t.Name || g.Output == nil { // Without an output, the region has no pixels either.
			continue
		}
		if output, err := t.Checker.Run(g.Crop); err == nil {
			outputs[g.Crop.Of.Name] = output
		}
	}
	return outputs
}

// judge applies the recipe's rules to the outputs of one check, as if the recipe had no other check.
func (f *fitting) judge(t *trial, im Image, outputs map[string]any) sighting {
	alone := *f.recipe
	tool := alone.Tools[t.Name]
	tool.Checker = t.Checker
	alone.Tools = map[string]inspection.Tool{t.Name: tool}
	alone.Views = []string{im.View}
	alone.Regions = slices.DeleteFunc(slices.Clone(alone.Regions), func(g inspection.Region) bool {
		return g.Tool != "" && g.Tool != t.Name
	})
	o := inspection.Observation{Completed: true, View: im.View, Facts: im.Facts}
	o.Regions = map[string]inspection.Observation{}
	for name, output := range outputs {
		o.Regions[name] = inspection.Observation{Completed: output != nil, Output: output}
	}
	return t.sightingOf(outputs, alone.Judge(o).Regions)
}

// parse gives the trial the checker for its settings, and reports whether the tool accepts them.
func (f *fitting) parse(t *trial) bool {
	checker, err := recipe.NewChecker(f.recipe.Tools[t.Name].Kind, t.Settings)
	if err == nil {
		t.Checker = checker
		t.hasNewSettings = true
	}
	return err == nil
}

// setLimits gives trial t, which stands in for check k, its limits from the good images, and judges those images. The
// first limits may let the check measure more images, so the readings of those images then give it second limits.
func (f *fitting) setLimits(k int, t *trial) {
	for range 2 {
		proposal := f.propose(k, t)
		t.outliers = nil
		for _, o := range proposal.Outliers {
			t.outliers = append(t.outliers, f.good[o.Part])
		}
		isChanged := func(p ToolProposal) bool { return p.Name == t.Name && len(p.Changes) > 0 }
		if !slices.ContainsFunc(proposal.Tools, isChanged) {
			return
		}
		t.Settings = merged(t.Settings, nil)
		t.Proposed = merged(t.Proposed, nil)
		proposal.Apply(t.Name, t.Settings)
		proposal.Apply(t.Name, t.Proposed)
		if !f.parse(t) {
			return
		}
		measuresMore := false
		for _, i := range f.good {
			before := t.seen[i]
			// Most limits only judge an output, so an image is measured again only if its earlier output fails.
			if t.seen[i] = f.judge(t, f.images[i], before.outputs); t.seen[i].stopped {
				t.seen[i] = f.judge(t, f.images[i], t.run(f.images[i]))
			}
			measuresMore = measuresMore || before.findsNothing && !t.seen[i].findsNothing
		}
		if !measuresMore {
			return
		}
	}
}

// propose calls Propose for all checks, because an outlier of one check counts for no limit.
func (f *fitting) propose(k int, t *trial) Proposal {
	var checks []Check
	parts := make([]Part, len(f.good))
	for _, other := range slices.Replace(slices.Clone(f.present), k, k+1, t) {
		checks = append(checks, other.Check)
		for n, i := range f.good {
			parts[n].Readings = append(parts[n].Readings, other.seen[i].readings...)
		}
	}
	return Propose(checks, parts)
}

func (f *fitting) judgeBad(t *trial) {
	for _, i := range f.bad {
		if t.hasNewSettings {
			t.seen[i] = f.judge(t, f.images[i], t.run(f.images[i]))
		}
	}
}

// outcomeOf counts the mistakes of trial t, which stands in for check k.
func (f *fitting) outcomeOf(k int, t *trial) (o Outcome) {
	var alone, withOthers tally.Counts
	for _, i := range f.good {
		alone.Add(tally.OfCall(false, t.seen[i].stopped || t.seen[i].findsNothing))
		if t.seen[i].findsNothing && !slices.Contains(t.outliers, i) {
			o.UnmeasuredGood++
		}
	}
	for _, i := range f.bad {
		row := t.seen[i].badRow()
		alone.Add(row)
		withOthers.Add(row.Join(tally.OfCall(true, f.othersStop(k, i))))
	}
	o.StoppedGood = alone.FalseCalls
	o.StoppedBad = alone.Found() + alone.RefusedBad
	o.Escapes = withOthers.Missed
	return o
}

// badRow returns how the sighting counts if its image is bad.
func (s sighting) badRow() tally.Row {
	if s.stopped && !s.findsFault {
		return tally.Row{Truth: inspection.TruthDefective, Verdict: inspection.Undetermined}
	}
	return tally.OfCall(true, s.stopped)
}

// othersStop reports whether any check but check k stops image i.
func (f *fitting) othersStop(k, i int) bool {
	return slices.ContainsFunc(f.present, func(other *trial) bool {
		return other != f.present[k] && other.seen[i].stopped
	})
}

// ownFaults returns the bad images that only check k stops by what it has measured. That includes too few agreeing
// calipers, which is how a level outside the box shows. Other settings must stop all of these images, however many other
// bad images they would gain, because those may show a fault that is not this check's job. Settings that often measure
// nothing in good images stop bad ones by accident, and so have no faults of their own.
func (f *fitting) ownFaults(k int) (images []int) {
	if f.outcomeOf(k, f.present[k]).UnmeasuredGood > f.tolerated() {
		return nil
	}
	for _, i := range f.bad {
		if f.present[k].seen[i].findsFault && !f.othersStop(k, i) {
			images = append(images, i)
		}
	}
	return images
}

// tryOnGood gives check k, whose settings are those of c, a candidate's settings and its limits, and judges the good
// images. It also returns what the candidate changes. It returns nil if the candidate is not allowed or changes nothing.
func (f *fitting) tryOnGood(k int, c Check, candidate inspection.Proposal) (_ *trial, changes map[string]any) {
	check, changes, allowed := c.patched(candidate)
	t := &trial{Check: check, seen: make([]sighting, len(f.images))}
	if !allowed || len(changes) == 0 || !f.parse(t) {
		return nil, nil
	}
	for _, i := range f.good {
		t.seen[i] = f.judge(t, f.images[i], t.run(f.images[i]))
	}
	f.setLimits(k, t)
	return t, changes
}

// choose tries other settings for check k, and keeps the best ones in f.present. It first fits the cutoffs, which keeps
// the present edge, so that a candidate with another edge has to beat the best that the present edge can do.
func (f *fitting) choose(ctx context.Context, k int, c Check) (choice Choice, found bool) {
	original := f.present[k]
	before := f.outcomeOf(k, original)
	choice = Choice{Tool: c.Name, Before: before, After: before}
	examples := f.examples(c, original.outliers)
	if len(examples.Good) == 0 {
		return choice, false
	}
	ownFaults := f.ownFaults(k)
	// consider makes t the best settings if the images prefer them. The patch leads from the original settings to t.
	consider := func(t *trial, patch map[string]any) bool {
		move := f.moveBetween(original, t)
		if move != nil && c.KeepsEdges {
			return false
		}
		f.judgeBad(t)
		o := f.outcomeOf(k, t)
		losesFault := slices.ContainsFunc(ownFaults, func(i int) bool { return !t.seen[i].stopped })
		if losesFault || !f.isBetter(o, choice.After) || isSlightGain(o, before) {
			return false
		}
		f.present[k] = t
		choice = Choice{Tool: c.Name, Patch: patch, Before: before, After: o, Move: move}
		return true
	}
	fitCutoffs := func() {
		t, changes := f.withFittedCutoffs(k)
		if t != nil && f.outcomeOf(k, t).StoppedGood <= choice.After.StoppedGood {
			consider(t, combined(choice.Patch, changes))
		}
	}
	fitCutoffs()
	ownFaults = append(ownFaults, f.ownFaults(k)...)
	if f.isUnbeatable(choice.After) {
		return choice, choice.Patch != nil
	}
	// Without this limit, a candidate that stops every image would win.
	mayStop := max(f.tolerated(), before.StoppedGood-before.UnmeasuredGood)
	hasWinner := false
	for _, candidate := range c.Checker.(Fitter).Candidates(ctx, examples) {
		if ctx.Err() != nil || f.isUnbeatable(choice.After) {
			break
		}
		if t, changes := f.tryOnGood(k, c, candidate); t != nil {
			o := f.outcomeOf(k, t)
			hasWinner = o.UnmeasuredGood == 0 && o.StoppedGood <= mayStop && consider(t, changes) || hasWinner
		}
	}
	if hasWinner {
		fitCutoffs()
	}
	return choice, choice.Patch != nil
}

func (f *fitting) isUnbeatable(o Outcome) bool {
	return o.UnmeasuredGood <= f.tolerated() && o.StoppedBad == len(f.bad) && (o.StoppedGood == 0 || len(f.bad) == 0)
}

// tolerated returns how many good images may be wrongly labelled, which is a tenth of them, rounded up.
func (f *fitting) tolerated() int { return (len(f.good) + 9) / 10 }

// isBetter reports whether the images show that outcome a is better than outcome b.
func (f *fitting) isBetter(a, b Outcome) bool {
	switch {
	// Settings that often find nothing stop bad images by accident, so the shares of both mistakes are added up.
	case b.UnmeasuredGood > f.tolerated():
		return (a.Escapes-b.Escapes)*len(f.good) < (b.StoppedGood-a.StoppedGood)*max(len(f.bad), 1)
	case a.Escapes != b.Escapes:
		return a.Escapes < b.Escapes
	case a.StoppedGood > b.StoppedGood:
		return false
	case a.StoppedBad != b.StoppedBad:
		return a.StoppedBad > b.StoppedBad
	}
	// Good images alone prove nothing, because a bottle's rib looks even steadier than its level.
	return a.StoppedBad > 0 && a.StoppedGood < b.StoppedGood
}

// isSlightGain reports whether a candidate changes neither kind of mistake, and stops less than 1.5 times as many bad
// images as the present settings. Other checks already stop the additional images, and almost any change catches a few
// images of their faults, so such a gain does not show that the present settings look at the wrong thing.
func isSlightGain(candidate, present Outcome) bool {
	return candidate.Escapes == present.Escapes && candidate.StoppedGood == present.StoppedGood &&
		2*candidate.StoppedBad < 3*present.StoppedBad
}

// examples returns evenly spaced regions of the good images that are no outliers.
func (f *fitting) examples(c Check, outliers []int) Examples {
	var all []*inspection.SavedCrop
	for _, i := range f.good {
		for _, g := range f.images[i].Regions {
			if g.Crop.Of.Tool == c.Name && g.Output != nil && !slices.Contains(outliers, i) {
				all = append(all, g.Crop)
			}
		}
	}
	e := Examples{MayChange: c.mayChange}
	n := min(len(all), maxExamples)
	for i := range n {
		e.Good = append(e.Good, all[i*len(all)/n])
	}
	return e
}
