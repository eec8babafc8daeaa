package train

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

const (
	// ProposedScore is the threshold at which a trained model reports a defect. It is the same for all models, because
	// training scales each model's scores to fit.
	ProposedScore = 0.5
	// MinDefects is the minimum number of defective parts needed to train a defect head.
	MinDefects = 5
)

// Validation is the result of cross-validation. To score a training image, all images of the same physical part are
// held out from training.
type Validation struct {
	// DefectHead is true if the model has a defect head beside its nearest-neighbour score.
	DefectHead bool
	// Labelled is true if there were enough bad parts (MinDefects) to try training a defect head.
	Labelled bool
	Scores   []HeldOutScore // Scores has one entry per training image, with the good images first.
	// Good and Defective count the images in Scores. FalseCalls counts the good images that the model flags, and
	// Escapes counts the defective images that it misses.
	Good, FalseCalls, Defective, Escapes int
	// Contradicted lists the images that may be labelled wrongly, the most doubtful first.
	Contradicted []HeldOutScore
	// AUROC is the area under the ROC curve of Scores, from 0 to 1. NearestAUROC is the same measure for the model
	// without its defect head. Both are 0 if there are no bad images.
	AUROC, NearestAUROC float64
}

// HeldOutScore contains an image's true label and its score from cross-validation.
type HeldOutScore struct {
	Name      string
	Part      string // Part identifies the physical part in the image. It may be empty.
	Defective bool
	Selected  bool    // Selected is as in DefectImage.
	IsObject  bool    // IsObject is as in DefectImage.
	Score     float64 // Score is the anomaly score, from 0 to 1.
	// AtMarks is the highest score of a patch at the marked defects, on the scale of Score. It is 0 if there is no mark.
	AtMarks float64
}

// IsCalled reports whether the model flags a good image, or finds the defect in a bad one. As in
// inspection.KnownDefect, a call that lies beside all marks finds nothing.
func (s HeldOutScore) IsCalled() bool {
	return s.Score >= ProposedScore && (s.AtMarks == 0 || s.AtMarks >= ProposedScore)
}

// CountedPart returns the name of the part for which the image counts.
func (s HeldOutScore) CountedPart() string {
	if s.IsObject {
		return s.Name
	}
	return cmp.Or(s.Part, s.Name)
}

// At returns how many good images would be flagged (falseCalls) and how many bad images would be missed (escapes) at
// the given threshold.
func (v Validation) At(threshold float64) (falseCalls, escapes int) {
	var counts tally.Counts
	for _, s := range v.Scores {
		counts.Add(tally.OfCall(s.Defective, s.Score >= threshold))
	}
	return counts.FalseCalls, counts.Missed
}

// Parts counts the model's errors per physical part rather than per image. A part is flagged if any of its images is
// called. Each bad object is a part, whereas the good objects of an image count together, because one of them stops all.
func (v Validation) Parts() models.HeldOut {
	type part struct {
		name  string
		isBad bool
	}
	rows := map[part]tally.Row{}
	for _, s := range v.Scores {
		p := part{s.CountedPart(), s.Defective}
		rows[p] = rows[p].Join(tally.OfCall(s.Defective, s.IsCalled()))
	}
	return HeldOutOf(tally.Of(slices.Collect(maps.Values(rows))...))
}

// HeldOutOf returns the counts of held-out parts in the form that a manifest records.
func HeldOutOf(c tally.Counts) models.HeldOut {
	return models.HeldOut{BadParts: c.Bad, Found: c.Found(), GoodParts: c.Good, FalseCalls: c.FalseCalls}
}

// validate builds the cross-validation report for the training images, at the model's threshold.
func (scales fittedScales) validate(threshold float64, good []int) Validation {
	t := scales[0].trainer
	v := Validation{
		DefectHead: slices.ContainsFunc(scales, func(s fittedScale) bool { return s.scorer.DefectHead != nil }),
		Labelled:   t.labelled(),
		Good:       len(good),
		Defective:  len(t.defects),
	}
	e := scales.summarize(scales.ofOwnFold)
	ofGood := t.heldOut(e, nil, good)
	ofDefects := t.heldOut(e, nil, t.defective())
	for k, d := range ofGood {
		v.Scores = append(v.Scores, HeldOutScore{
			Name:  t.set.names[good[k]],
			Part:  t.partName(good[k]),
			Score: graph.ScoreOf(d, threshold),
		})
	}
	for k, d := range ofDefects {
		v.Scores = append(v.Scores, HeldOutScore{
			Name:      t.defects[k].Name,
			Part:      t.partName(len(t.set.images) + k),
			Defective: true,
			Selected:  t.defects[k].Selected,
			IsObject:  t.defects[k].IsObject,
			AtMarks:   graph.ScoreOf(t.distanceAtMarks(e, k), threshold),
			Score:     graph.ScoreOf(d, threshold),
		})
	}
	v.FalseCalls, v.Escapes = v.At(ProposedScore)
	if v.Defective > 0 {
		v.AUROC = graph.AUROC(ofGood, ofDefects)
		e = scales.summarize(scales.withoutHeads)
		v.NearestAUROC = graph.AUROC(t.heldOut(e, nil, good), t.heldOut(e, nil, t.defective()))
	}
	if v.Labelled {
		v.Contradicted = contradicted(v.Scores[:v.Good], v.Scores[v.Good:])
	}
	return v
}

// distanceAtMarks returns the highest held-out distance among the patches at the marks of the k-th bad image, or 0 if
// the image has no mark. The patches next to a mark count too, because a called box reaches into its neighbours.
func (t *trainer) distanceAtMarks(e evidence, k int) (distance float64) {
	const reach = 16 // in px of the input, which is about the side of a patch
	image := len(t.set.images) + k
	patches := e.distances(nil, t.foldOf[t.parts[image]], image)
	for _, b := range t.defects[k].Boxes {
		around := inspection.Box{X1: b.X1 - reach, Y1: b.Y1 - reach, X2: b.X2 + reach, Y2: b.Y2 + reach}
		for _, p := range e.size.PatchesIn(around) {
			distance = max(distance, patches[p], math.SmallestNonzeroFloat32)
		}
	}
	return distance
}

// contradicted returns the images that are probably mislabelled, most suspicious first.
//
// An image is suspect if the model gets it wrong and it scores like the opposite label. For example, a "good" image is
// suspect if it scores at least as high as 50% of the defective images. If its score is also an outlier for its own
// label, 10% is enough.
func contradicted(good, defective []HeldOutScore) (out []HeldOutScore) {
	const beyondMedian, amongOthers = 0.5, 0.1
	doubt := func(s HeldOutScore) float64 {
		others := defective
		if s.Defective {
			others = good
		}
		surpassed := 0
		for _, other := range others {
			if (other.Score > s.Score) == s.Defective {
				surpassed++
			}
		}
		return float64(surpassed) / float64(len(others))
	}
	for _, own := range [][]HeldOutScore{good, defective} {
		low, high := tukeyFences(own)
		for _, s := range own {
			isOutlier := s.Score < low || s.Score > high
			isMisjudged := (s.Score >= ProposedScore) != s.Defective
			if isMisjudged && (doubt(s) >= beyondMedian || isOutlier && doubt(s) >= amongOthers) {
				out = append(out, s)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b HeldOutScore) int {
		return cmp.Compare(doubt(b), doubt(a))
	})
	return out
}

// tukeyFences returns the limits beyond which a score is an outlier. They lie 1.5 interquartile ranges outside the
// quartiles.
func tukeyFences(images []HeldOutScore) (low, high float64) {
	var scores []float64
	for _, s := range images {
		scores = append(scores, s.Score)
	}
	first := vision.Linear.Quantile(scores, 0.25)
	third := vision.Linear.Quantile(scores, 0.75)
	return first - 1.5*(third-first), third + 1.5*(third-first)
}
