package proof

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// The band is bandFactor times the largest change of a score, and at least minBand.
const (
	bandFactor = 1.5
	minBand    = 0.05
)

// bandFor returns the band that a largest change demands, rounded up to three decimals.
func bandFor(change float64) float64 { return max(math.Ceil(1000*bandFactor*change)/1000, minBand) }

// retrial is a candidate's answer for a trial.
type retrial struct {
	*trial
	recipe    *testedRecipe
	candidate answer
	change    float64 // change is the largest difference from the float graph's scores.
}

// needsSecondLook reports whether a node would let the float graph judge this image again.
func (t retrial) needsSecondLook(band float64) bool {
	return t.recipe.NeedsSecondLook(t.candidate.observation, func(tool string) float64 {
		if t.recipe.isOwn(tool) {
			return band
		}
		return 0
	})
}

// outcome returns the judgement that counts on a node.
func (t retrial) outcome(band float64) inspection.Judgement {
	if t.needsSecondLook(band) {
		return t.float.Judgement
	}
	return t.candidate.Judgement
}

// bands has the band of a candidate, and the bands with which its images are judged.
//
// An image cannot test a band that it has set. Each image is therefore judged with the band that the other parts alone
// would have given, which is leave-one-out cross-validation. That band is smaller only for the part with the largest
// change, and the method needs no further images.
type bands struct {
	worst        *trial // worst has the largest change.
	largest      float64
	withoutWorst float64 // withoutWorst is the largest change among the images of the other parts.
}

func newBands(all []retrial) (b bands) {
	for _, t := range all {
		if b.worst == nil || t.change > b.largest {
			b.worst = t.trial
			b.largest = t.change
		}
	}
	for _, t := range all {
		if !t.isSamePart(b.worst) {
			b.withoutWorst = max(b.withoutWorst, t.change)
		}
	}
	return b
}

// final returns the band for the manifest.
func (b bands) final() float64 { return bandFor(b.largest) }

// heldOut returns the band on which no image of t's part has had an effect.
func (b bands) heldOut(t *trial) float64 {
	if t.isSamePart(b.worst) {
		return bandFor(b.withoutWorst)
	}
	return b.final()
}

// badShare is the share of bad parts on a typical line. A comparison has far more of them.
const badShare = 0.05

// secondLookShare estimates the share of a line's frames that need a second look, from the images of one recipe.
func secondLookShare(all []retrial, band float64) (share float64) {
	for isBad, weight := range map[bool]float64{false: 1 - badShare, true: badShare} {
		images, looks := 0.0, 0.0
		for _, t := range all {
			if t.Bad != isBad || t.calibrates {
				continue
			}
			if images++; t.needsSecondLook(band) {
				looks++
			}
		}
		share += weight * looks / max(images, 1)
	}
	return math.Round(1000*share) / 1000
}

// largestChange returns how far the scores that decide something differ between two graphs' outputs for an image. The
// graphs show no score below `floor`.
func (r *testedRecipe) largestChange(float, candidate inspection.Observation, floor float64) (largest float64) {
	others := r.outputs(candidate)
	for i, output := range r.outputs(float) {
		largest = max(largest, output.largestDrop(others[i], floor), others[i].largestDrop(output, floor))
	}
	return largest
}

// output has the scores that can change a verdict, from one region of an image.
type output struct {
	scores []inspection.Candidate
	// isAnomaly is true for an anomaly map. Only its highest score is compared, because its weaker regions come and go
	// with a threshold for the pixels.
	isAnomaly  bool
	classifies bool
	truncated  float64 // truncated is as in inspection.Observation.TruncationScore.
	lowest     float64 // lowest is the lowest score of any class, or 1 if there is none.
}

// outputs returns the model's output for each of its regions, or for the whole image.
func (r *testedRecipe) outputs(o inspection.Observation) (all []output) {
	if len(r.Tools) == 0 {
		return []output{r.outputOf("", o)}
	}
	for _, g := range r.Regions {
		if g.Tool != "" && r.isOwn(g.Tool) {
			region := o.Regions[g.Name]
			all = append(all, r.outputOf(g.Tool, append([]inspection.Observation{region}, region.OfObjects...)...))
		}
	}
	return all
}

func (r *testedRecipe) outputOf(tool string, observations ...inspection.Observation) (out output) {
	out.lowest = 1
	for _, o := range observations {
		out.isAnomaly = out.isAnomaly || o.AnomalyLabels != nil
		out.classifies = out.classifies || o.Classifies
		out.truncated = max(out.truncated, o.TruncationScore)
		for _, k := range o.Candidates {
			out.lowest = min(out.lowest, k.Score)
			addsUpAsGood := len(o.Distributions) > 0 && r.Tool(tool).CountsAsGood(k.Class)
			if addsUpAsGood || len(r.DecidingThresholds(tool, k.Class, o.AnomalyLabels)) > 0 {
				out.scores = append(out.scores, k)
			}
		}
	}
	return out
}

// largestDrop returns the most by which a score of o exceeds its counterpart in another graph's output.
func (o output) largestDrop(other output, floor float64) (largest float64) {
	floor = max(floor, other.truncated)
	if o.isAnomaly {
		return max(highestScore(o.scores)-max(highestScore(other.scores), floor), 0)
	}
	for _, k := range o.scores {
		largest = max(largest, k.Score-max(highestScore(other.counterparts(k)), floor))
	}
	return largest
}

// counterparts returns the detections that may mean the same as another graph's detection k. Boxes need only overlap,
// and a detector's box may have another class, because suppression keeps either of two boxes with nearly equal scores.
func (o output) counterparts(k inspection.Candidate) []inspection.Candidate {
	return slices.DeleteFunc(slices.Clone(o.scores), func(other inspection.Candidate) bool {
		isElsewhere := other.Box != k.Box && other.Box.Overlap(k.Box) == 0
		return isElsewhere || o.classifies && other.Class != k.Class
	})
}

func highestScore(all []inspection.Candidate) (highest float64) {
	for _, k := range all {
		highest = max(highest, k.Score)
	}
	return highest
}
