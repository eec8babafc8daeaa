package learn

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
)

const (
	// margin keeps a threshold away from the scores that it separates: the int8 graph scores slightly differently.
	margin = 0.02
	// aboveTies lets the parts pass that score exactly the quantile. Imputed scores make many of them.
	aboveTies = 1e-6
	// maxShareForDefect is the share of good parts that may be called to keep a confirmed defect. A defect that needs
	// more looks like a good part, and a person should check its label.
	maxShareForDefect = 0.25
)

// threshold is the worker.Chooser of a candidate. It is the cap, lowered as far as needed to keep the confirmed defects
// that the active version calls. See ADR 0094.
func (c *comparison) threshold(d worker.Draft) float64 {
	if c.tiled { // the recipe keeps its thresholds, so the scale must stay
		return teach.ProposedScore
	}
	s := c.score(d)
	limit := teach.Lift(s.limit, s.good, c.independent(d)) + aboveTies
	if !s.fromLine && !c.regraded && !d.Validation.Classifier { // the scale is the same, and the line knows no better
		limit = max(limit, c.lifted)
	}
	lowered := limit
	for _, f := range c.known {
		if score, scored := d.Scores[f.Key()]; scored && c.active[f.Key()].called {
			lowered = min(lowered, score-margin)
		}
	}
	if lowered < teach.Threshold(s.good, nil, max(s.share, maxShareForDefect)) {
		return limit // so that the report names the defects that stand in the way
	}
	return lowered
}

// partScores is how a draft scores parts that it has not learned.
type partScores struct {
	good     []float64 // that cap the threshold; never empty
	share    float64   // of good, that may be called
	limit    float64   // the cap that follows from good and share
	fromLine bool      // else good has the first version's images

	line     []float64 // of each part of the line, also where it is undecided
	coverage float64   // the share of a part's views and regions that stand behind its score
	passed   []frame   // of the line: undecided, and of parts that the draft has not learned
}

// score collects a draft's scores of good parts.
//
// A part without a kept image takes the score of the passed part that was recorded next below it (sequential hot-deck
// imputation). Else calls and spot checks, whose images are always kept, would outweigh the rest.
//
// An undecided part may be defective, and must not raise the cap. If it was called, its score is imputed too. If it
// passed, it counts at most with the cap that the first version's images give, or like the typical false call that
// the active version has learned. So a threshold that decisions have raised does not fall back.
func (c *comparison) score(d worker.Draft) partScores {
	first, parts, heldOut := c.plan.goodScores(outOfFold(d.Validation))
	s := partScores{
		good:     first,
		share:    cmp.Or(c.line.stated, teach.DefaultReviewShare) / float64(max(c.line.runs, 1)),
		coverage: 1,
	}
	s.limit = c.firstCap(first, parts, s.share)
	ceiling := max(s.limit, c.plan.medianOfAdded(outOfFold(d.Validation)))
	var capping []float64
	var below partScore
	scored, frames := 0, 0
	for i, part := range c.line.parts {
		if below.frames == 0 {
			below.all = min(first[i%len(first)], ceiling)
			below.capping = below.all
		}
		own := scorePart(part, d.Scores, heldOut, ceiling)
		s.passed = append(s.passed, own.passed...)
		if own.frames > 0 {
			scored += own.frames
			frames += len(part.frames)
		}
		switch {
		case own.frames == 0:
			own.all = below.all
			own.capping = min(below.capping, ceiling)
		case own.waits:
			own.capping = min(own.capping, below.capping, ceiling)
		case !part.called:
			below = own
		}
		s.line = append(s.line, own.all)
		capping = append(capping, own.capping)
	}
	if scored == 0 {
		s.line = nil
		return s
	}
	s.coverage = float64(scored) / float64(frames)
	if s.fromLine = len(capping) >= teach.MinLineParts; s.fromLine {
		s.good = capping
		s.share = c.line.share() * s.coverage // the missing views are further chances of a call (Bonferroni)
		s.limit = teach.Threshold(s.good, nil, s.share)
	}
	return s
}

// firstCap returns the cap by the rule that taught the first version, so that learning does not undo that rule.
func (c *comparison) firstCap(scores []float64, parts []string, share float64) float64 {
	if c.line.runs <= 1 {
		return teach.Threshold(scores, nil, share)
	}
	var distances []float64 // in units of the draft's threshold
	for _, score := range scores {
		distances = append(distances, score/(1-score))
	}
	return taught.ScoreOf(teach.RegionCap(distances, parts, share), 1)
}

// partScore has the highest scores among the frames of a part.
type partScore struct {
	all, capping float64
	frames       int  // that have a score
	waits        bool // a call is undecided
	passed       []frame
}

func scorePart(part linePart, scores map[string]float64, heldOut map[place]float64, ceiling float64) (p partScore) {
	for _, f := range part.frames {
		score, scored := scores[f.Key()]
		learned := false
		for _, key := range append(slices.Clone(f.part), string(f.ID)) { // the most specific one is last
			if fold, ok := heldOut[place{key, f.Region}]; ok {
				score = fold
				learned = true
			}
		}
		isGood := learned || f.label == good
		if !isGood && !f.called && f.usable && !part.skipped {
			p.passed = append(p.passed, f)
		}
		if !learned && !scored {
			continue
		}
		p.frames++
		p.waits = p.waits || f.called && f.label != good
		p.all = max(p.all, score)
		if !isGood {
			score = min(score, ceiling)
		}
		p.capping = max(p.capping, score)
	}
	return p
}

// goodScores returns the held-out scores of the first version's good images with their parts, and the scores of all
// good images by result id and by part key.
func (p *plan) goodScores(folds map[string]float64) (first []float64, parts []string, heldOut map[place]float64) {
	heldOut = map[place]float64{}
	for name, im := range p.images() {
		score, scored := folds[name]
		if !scored || im.Defective() {
			continue
		}
		for _, key := range append(slices.Clone(im.Part), string(im.Result)) {
			heldOut[place{key, im.Region}] = score
		}
		if !im.Added {
			first = append(first, score)
			parts = append(parts, p.partOfImage(im))
		}
	}
	if len(first) == 0 { // all were retracted
		first = []float64{teach.ProposedScore}
		parts = []string{""}
	}
	return first, parts, heldOut
}

// medianOfAdded returns the median held-out score of the good images that earlier versions have added, or 0 if they are
// so few that a wrong label or two could set it.
func (p *plan) medianOfAdded(folds map[string]float64) float64 {
	const minImages = 10
	var scores []float64
	for _, im := range p.kept {
		if score, scored := folds[im.File]; scored && im.Added {
			scores = append(scores, score)
		}
	}
	if len(scores) < minImages {
		return 0
	}
	return slices.Sorted(slices.Values(scores))[len(scores)/2]
}

// independent returns the lowest held-out score of each defective part that no model has selected: of the files, as for
// inspection.TestItem.Independent, and of the first version's samples.
func (c *comparison) independent(d worker.Draft) []float64 {
	folds := outOfFold(d.Validation)
	byPart := map[string]float64{}
	for name, im := range c.plan.images() {
		if score, scored := folds[name]; scored && im.Defective() && (im.Result == "" || im.Independent) {
			part := c.plan.partOfImage(im)
			byPart[part] = min(score, cmp.Or(byPart[part], 1))
		}
	}
	return slices.Collect(maps.Values(byPart))
}

// countFrom counts the scores that a threshold calls.
func countFrom(scores []float64, threshold float64) (n int) {
	for _, score := range scores {
		if score >= threshold {
			n++
		}
	}
	return n
}

// rejectAt returns the lowest reject_at that fails no held-out good part, or inspection.NeverReject.
func rejectAt(v teach.Validation) float64 {
	at := teach.ProposedScore
	for _, s := range v.Scores {
		if !s.Defective {
			at = max(at, s.Score)
		}
	}
	at = math.Ceil((at+margin)*100-1e-6) / 100
	if _, below := v.At(at); !v.Labelled || below == v.Defective {
		return inspection.NeverReject
	}
	return at
}
