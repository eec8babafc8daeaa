package teach

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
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
	// minAddedImages is the number of learned false calls from which their median counts. A few wrong labels could
	// distort the median of a smaller sample.
	minAddedImages = 10
)

// threshold is a worker.Chooser that picks the candidate's threshold. It starts from the value that flags the review
// share of the line's parts, or from the threshold of the training if the line has seen too few. It then tries to lower
// that value until the candidate catches every defect that the active version catches. See ADR 0094.
func (c *comparison) threshold(d worker.Draft) float64 {
	s := c.score(d)
	limit := train.ProposedScore
	if s.fromLine {
		limit = min(train.Threshold(s.good, independentScores(d.Validation), s.share)+aboveTies, 1-margin)
	}
	lowered := limit
	for _, defect := range c.found {
		if score, scored := highestScore(d.Scores, defect.keys); scored {
			lowered = min(lowered, score-margin)
		}
	}
	if lowered <= 0 || lowered < train.Threshold(s.good, nil, max(s.share, maxShareForDefect)) {
		// Lowering the threshold enough to catch these defects would flag too many good parts. Leave it as it is; the
		// comparison lists the lost defects, and the gate objects to them.
		return limit
	}
	return lowered
}

// partScores is the data for choosing a candidate's threshold: its scores on parts that it has not learned.
type partScores struct {
	// good has one score for each good part from which the threshold is derived. It is never empty.
	good  []float64
	share float64 // share is the fraction of the scores in `good` that may exceed the threshold.
	// reviewShare is the fraction of parts that this model may flag, from which `share` is derived.
	reviewShare float64
	// fromLine is true if the scores in `good` come from production parts, rather than from the ordinary training
	// images.
	fromLine bool

	line     []float64   // the score of each sampled production part, reviewed or not
	coverage float64     // coverage is the fraction of the parts' images and regions that could be scored.
	passed   []lineFrame // passed lists the production frames that passed, and were neither reviewed nor learned.
}

// score collects a candidate's scores for good parts. It corrects for two biases.
//
// First, images are stored for all flagged parts but only for some passed parts. Using only stored images would
// overweight the flagged parts. So a part without an image gets an estimated score: the new score of the passed part
// that originally ranked just below it.
//
// Second, an unreviewed part may be defective, and must not raise the threshold. Its score is therefore capped at the
// higher of:
//   - the threshold of the training, which comes from the ordinary good images;
//   - the median score of the false calls that earlier versions have learned, so that their increases are kept.
//
// An unreviewed part that was flagged is also capped at its estimated score.
func (c *comparison) score(d worker.Draft) partScores {
	ordinary, heldOut, ceiling := c.goodScores(outOfFold(d.Validation))
	s := partScores{good: ordinary, coverage: 1}
	s.reviewShare = cmp.Or(c.statedShare, train.DefaultShareFor(len(ordinary))) * c.ownRuns
	s.share = s.reviewShare
	var capping []float64
	var below partScore
	scored, frames := 0, 0
	for i, part := range c.line {
		if below.frames == 0 {
			below.all = min(ordinary[i%len(ordinary)], ceiling)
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
	if s.fromLine = len(capping) >= train.MinLineParts; s.fromLine {
		s.good = capping
		s.reviewShare = cmp.Or(c.statedShare, train.LineReviewShare) * c.ownRuns
		// Only the fraction s.coverage of the frames was scored. In production every frame can flag its part, so scale
		// down the share of parts that may be flagged here.
		s.share = s.reviewShare * s.coverage
	}
	return s
}

// partScore summarises the anomaly scores of a part's frames. The field `all` is the highest score. The field
// `capping`, from which the threshold is chosen, is the same except that frames not known to be good are clamped to a
// ceiling. This keeps an unnoticed defect from inflating the threshold.
type partScore struct {
	all, capping float64
	frames       int  // number of frames with a score
	waits        bool // a flagged frame has not been reviewed yet
	passed       []lineFrame
}

// place identifies one region of a part or of an image, by one of its keys.
type place struct{ key, region string }

func scorePart(part linePart, scores map[string]float64, heldOut map[place]float64, ceiling float64) (p partScore) {
	for _, f := range part.frames {
		score, scored := scores[f.Key()]
		learned := false
		// If the model was trained on this part, use the cross-validation score instead. The result's ID is the last
		// key, so that a score for this very frame overrides one for another frame of the part.
		for _, key := range f.keys {
			if fold, ok := heldOut[place{key, f.Region}]; ok {
				score = fold
				learned = true
			}
		}
		if !learned && !scored {
			continue
		}
		p.frames++
		p.waits = p.waits || f.called && !f.good
		p.all = max(p.all, score)
		if !learned && !f.good {
			score = min(score, ceiling)
			if !f.called {
				p.passed = append(p.passed, f)
			}
		}
		p.capping = max(p.capping, score)
	}
	return p
}

// goodScores returns the cross-validation scores of the good training images. The result `ordinary` has the highest
// score of each ordinary part, and heldOut has the scores of all good images. See score for the ceiling.
func (c *comparison) goodScores(
	folds map[string]float64,
) (ordinary []float64, heldOut map[place]float64, ceiling float64) {
	heldOut = map[place]float64{}
	byPart := map[string]float64{}
	var added []float64
	for _, e := range c.task.New {
		score, scored := folds[e.Key()]
		if !scored || e.Origin.Defective() {
			continue
		}
		for _, key := range TrainingKeys(e.Origin) {
			// A region that stands for each object has the highest score of its objects.
			if at := (place{key, e.Region}); e.Object == 0 || score > heldOut[at] {
				heldOut[at] = score
			}
		}
		if part := c.task.Parts[e.Key()]; !e.Origin.Added {
			byPart[part] = max(byPart[part], score)
		} else if !c.isNew(e) {
			added = append(added, score)
		}
	}
	for _, part := range slices.Sorted(maps.Keys(byPart)) {
		ordinary = append(ordinary, byPart[part])
	}
	if len(ordinary) == 0 { // Training could use none of the ordinary images.
		ordinary = []float64{train.ProposedScore}
	}
	ceiling = train.ProposedScore
	if len(added) >= minAddedImages {
		ceiling = max(ceiling, slices.Sorted(slices.Values(added))[len(added)/2])
	}
	return ordinary, heldOut, ceiling
}

// outOfFold returns the cross-validation scores, keyed by image name.
func outOfFold(v train.Validation) map[string]float64 {
	scores := map[string]float64{}
	for _, s := range v.Scores {
		scores[s.Name] = s.Score
	}
	return scores
}

// independentScores returns the lowest cross-validation score of each bad part that was found without a model's help,
// such as an uploaded sample. Only these parts may lift the threshold.
func independentScores(v train.Validation) []float64 {
	byPart := map[string]float64{}
	for _, s := range v.Scores {
		if s.Defective && !s.Selected {
			byPart[s.Part] = min(s.Score, cmp.Or(byPart[s.Part], 1))
		}
	}
	return slices.Collect(maps.Values(byPart))
}

// highestScore returns the highest score that one of the keys has. The result `scored` is false if none has a score.
func highestScore(scores map[string]float64, keys []string) (highest float64, scored bool) {
	for _, key := range keys {
		score, known := scores[key]
		highest = max(highest, score)
		scored = scored || known
	}
	return highest, scored
}

// shareFrom returns the share of the scores that reach the threshold, or 0 if there are none.
func shareFrom(scores []float64, threshold float64) (share float64) {
	for _, score := range scores {
		if score >= threshold {
			share++
		}
	}
	return share / float64(max(len(scores), 1))
}

// rejectAt returns a threshold for the verdict FAIL, just above every good image's cross-validation score. It returns
// inspection.NeverReject if too few defects are known, or if no defect reaches that threshold.
func rejectAt(v train.Validation) float64 {
	at := train.ProposedScore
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
