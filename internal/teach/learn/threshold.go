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
	// margin is the gap to leave between a threshold and the nearest score. It allows for the slightly different scores
	// of the model's int8 variant.
	margin = 0.02
	// aboveTies lifts a threshold just above a chosen score, so that all parts with that score pass. Ties are common,
	// because parts whose image was not stored borrow another part's score.
	aboveTies = 1e-6
	// maxShareForDefect is the highest false call rate that is accepted when lowering the threshold to catch a
	// confirmed defect. If the defect is still missed, it looks so much like a good part that a person should check its
	// label.
	maxShareForDefect = 0.25
)

// threshold is a worker.Chooser that picks the threshold for a retrained model. It starts from the value that flags the
// allowed fraction of good parts. It then tries to lower that value until the model catches every defect that the
// active version catches. See ADR 0094.
func (c *comparison) threshold(d worker.Draft) float64 {
	// Thresholds are not tuned for tiled recipes. Returning the default leaves the model's scores unchanged.
	if c.tiled {
		return teach.ProposedScore
	}
	s := c.score(d)
	limit := teach.Lift(s.limit, s.good, c.independent(d)) + aboveTies
	// Without enough production data, use the engineer's manual threshold (c.lifted) as a lower bound. That threshold
	// is meaningless for a different model grade or a classifier, because their scores are on another scale. The
	// same holds if the recipe states a share, which has then moved the scale already.
	if c.line.stated == 0 && !s.fromLine && !c.regraded && !d.Validation.DefectHead {
		limit = max(limit, c.lifted)
	}
	lowered := limit
	for _, f := range c.known {
		if score, scored := d.Scores[f.Key()]; scored && c.active[f.Key()].called {
			lowered = min(lowered, score-margin)
		}
	}
	if lowered < teach.Threshold(s.good, nil, max(s.share, maxShareForDefect)) {
		// Lowering the threshold enough to catch these defects would flag too many good parts. Leave it as it is; the
		// report will list the missed defects.
		return limit
	}
	return lowered
}

// partScores is the data for choosing a retrained model's threshold: the model's scores on parts that were not used in
// training.
type partScores struct {
	// good contains the scores of good parts from which the threshold is derived. It is never empty.
	good  []float64
	share float64 // share is the fraction of the scores in `good` that may exceed the threshold.
	limit float64 // limit is the threshold that results from the fields `good` and `share`.
	// reviewShare is the fraction of whole parts that may be flagged, from which `share` is derived.
	reviewShare float64
	// fromLine is true if the scores in `good` come from production parts, rather than from the original training
	// images.
	fromLine bool

	line     []float64 // the score of each sampled production part, reviewed or not
	coverage float64   // coverage is the fraction of the parts' images and regions that could be scored.
	// passed lists the production frames that passed, and were neither reviewed nor used for training.
	passed []frame
}

// score collects a retrained model's scores for good parts, and uses them to set an upper limit for the model's
// threshold. It corrects for two biases.
//
// First, images are stored for all flagged parts but only for some passed parts. Using only stored images would
// overweight the flagged parts. So a part without an image gets an estimated score: the new score of the passed part
// that originally ranked just below it.
//
// Second, an unreviewed part may be defective, and must not raise the limit. Its score is therefore capped at the
// higher of:
//   - the limit derived from the original training images;
//   - the median score of the good images added since, so that earlier increases of the threshold are kept.
//
// An unreviewed part that was flagged is also capped at its estimated score.
func (c *comparison) score(d worker.Draft) partScores {
	first, parts, heldOut := c.plan.goodScores(outOfFold(d.Validation))
	taughtParts := len(slices.Compact(slices.Sorted(slices.Values(parts))))
	reviewShare := cmp.Or(c.line.stated, teach.DefaultShareFor(taughtParts))
	s := partScores{
		good:        first,
		reviewShare: reviewShare,
		share:       reviewShare / float64(max(c.line.runs, 1)),
		coverage:    1,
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
		s.reviewShare = c.line.share()
		// Only the fraction s.coverage of the frames was scored. In production every frame can flag its part, so scale
		// down the share of parts that may be flagged here.
		s.share = s.reviewShare * s.coverage
		s.limit = teach.Threshold(s.good, nil, s.share)
	}
	return s
}

// firstCap returns a threshold that would flag the fraction `share` of the scores. For consistency, it computes the
// threshold in the same way as for the model's first version.
func (c *comparison) firstCap(scores []float64, parts []string, share float64) float64 {
	if c.line.runs <= 1 {
		return teach.Threshold(scores, nil, share)
	}
	// Convert the scores back to the raw distances that RegionCap expects, scaled so that the current threshold is 1.
	var distances []float64
	for _, score := range scores {
		distances = append(distances, score/(1-score))
	}
	return taught.ScoreOf(teach.RegionCap(distances, parts, share), 1)
}

// partScore summarises the anomaly scores of a part's frames. The field `all` is the highest score. The field
// `capping`, from which the threshold is chosen, is the same except that frames not known to be good are clamped to a
// ceiling. This keeps an unnoticed defect from inflating the threshold.
type partScore struct {
	all, capping float64
	frames       int  // number of frames with a score
	waits        bool // a flagged frame has not been reviewed yet
	passed       []frame
}

func scorePart(part linePart, scores map[string]float64, heldOut map[place]float64, ceiling float64) (p partScore) {
	for _, f := range part.frames {
		score, scored := scores[f.Key()]
		learned := false
		// If the model was trained on this part, use the cross-validation score instead. f.ID is tried last, so that a
		// score for this very frame overrides one for another frame of the part.
		for _, key := range append(slices.Clone(f.part), string(f.ID)) {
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

// goodScores returns the cross-validation scores of the good training images, in two forms:
//   - `first` has the scores of the images from which the model was first taught, and parts[i] is the part for
//     first[i].
//   - heldOut has the scores of all good images, keyed by region and by either result ID or part key.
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
	if len(first) == 0 { // If none of the original training images is left, fall back to the default threshold.
		first = []float64{teach.ProposedScore}
		parts = []string{""}
	}
	return first, parts, heldOut
}

// medianOfAdded returns the median cross-validation score of the good images added by earlier retraining. It returns 0
// if there are fewer than 10, because a few wrong labels could distort the median of so small a sample.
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

// independent returns the lowest cross-validation score of each defective part that was found without a model's help,
// such as an uploaded sample. Only these parts give an unbiased estimate of how many defects the model misses.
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

// countFrom counts the scores at or above the threshold.
func countFrom(scores []float64, threshold float64) (n int) {
	for _, score := range scores {
		if score >= threshold {
			n++
		}
	}
	return n
}

// rejectAt returns a threshold for the verdict FAIL, just above every good image's cross-validation score. It returns
// inspection.NeverReject if too few defects are known, or if no defect reaches that threshold.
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
