package collection

import (
	"cmp"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (r result) summary() *assayv1.CollectionSummary {
	s := &assayv1.CollectionSummary{
		Recipe:      proto.FromRecipeRef(r.version.Recipe.Ref()),
		Model:       proto.FromModelRef(r.version.Model),
		Images:      proto.FromInt(len(r.images)),
		Counts:      countBySource(r.countedParts()),
		Mistakes:    r.mistakes(),
		Problem:     r.problem,
		Relabelled:  r.relabelled(),
		RefusedGood: proto.FromInt(len(r.refused(inspection.TruthGood))),
		Picture:     r.picture(),
		TaughtTools: slices.Sorted(maps.Keys(r.taught)),
		Colours:     map[string]string{},
	}
	for tool, m := range r.taught {
		if isSurface(m) {
			s.Colours[tool] = string(m.Manifest.Training.Colour)
		}
	}
	outcomes := map[assayv1.TestOutcome]int32{}
	decisions := map[inspection.Truth]int32{}
	good := map[string]bool{}
	bad := map[string]bool{}
	fitted := map[string]bool{}
	for _, im := range r.images {
		outcomes[im.outcome()]++
		if im.fitted && im.item.Kind != inspection.TestUndecided {
			fitted[im.item.Part] = true
		}
		if it := im.item; it.Use == "" && im.source == thresholds.SourceRecorded &&
			it.Frame.Recipe == s.GetRecipe().GetName() {
			decisions[it.Kind.Truth()]++
		}
		switch label := im.item.Kind.Truth(); {
		case label == inspection.TruthUndecided:
			s.Unlabelled++
		case label == inspection.TruthGood && im.item.Use == inspection.UseTeaching:
			good[im.item.Part] = true
		case label == inspection.TruthDefective && !im.item.FromProduction():
			bad[im.item.Part] = true
		}
	}
	maps.DeleteFunc(bad, func(part string, _ bool) bool { return fitted[part] })
	s.GoodDecisions = decisions[inspection.TruthGood]
	s.BadDecisions = decisions[inspection.TruthDefective]
	s.Pending = outcomes[assayv1.TestOutcome_TEST_OUTCOME_PENDING]
	s.NotJudged = outcomes[assayv1.TestOutcome_TEST_OUTCOME_NOT_JUDGED]
	s.GoodTeachingParts = proto.FromInt(len(good))
	s.IndependentBadParts = proto.FromInt(len(bad))
	mistakes := outcomes[assayv1.TestOutcome_TEST_OUTCOME_MISSED] + outcomes[assayv1.TestOutcome_TEST_OUTCOME_FLAGGED]
	if mistakes > 0 && s.Pending == 0 {
		s.Advice = r.advice(len(good), len(bad))
	}
	return s
}

func isSurface(m *models.Model) bool { return m.Manifest.Task == models.TaskAnomaly }

// advice says what would help a surface model that makes mistakes, given its good parts for teaching and its
// independent bad parts.
func (r result) advice(goodParts, badParts int) (all []assayv1.Advice) {
	if !slices.ContainsFunc(slices.Collect(maps.Values(r.taught)), isSurface) {
		return nil
	}
	if goodParts < train.ManyTaughtParts {
		all = append(all, assayv1.Advice_ADVICE_MORE_GOOD_PARTS)
	}
	if badParts < train.MinIndependentDefects {
		all = append(all, assayv1.Advice_ADVICE_MORE_BAD_PARTS)
	}
	if slices.ContainsFunc(r.images, r.hasSmallDefect) {
		all = append(all, assayv1.Advice_ADVICE_SMALLER_REGION)
	}
	return all
}

func countBySource(all []thresholds.Part) (counts []*assayv1.SourceCounts) {
	for _, source := range sources {
		var sum tally.Counts
		for _, p := range all {
			if p.Source == source {
				sum.Add(p.Row)
			}
		}
		if sum.Good+sum.Bad > 0 {
			counts = append(counts, &assayv1.SourceCounts{
				Source:  proto.EnumByName[assayv1.ScoreSource](source),
				Good:    proto.FromInt(sum.Good),
				Flagged: proto.FromInt(sum.FalseCalls),
				Bad:     proto.FromInt(sum.Bad),
				Missed:  proto.FromInt(sum.Missed),
			})
		}
	}
	return counts
}

// picture returns the ID of the oldest whole image of a good part, so that a product's picture seldom changes.
func (r result) picture() string {
	var oldest inspection.TestItem
	for _, im := range r.images {
		it := im.item
		isWhole := it.Image.State == inspection.ImageKept && it.Image.Format != inspection.FormatReduced
		isOlder := oldest.ID == "" || cmp.Or(it.At.Compare(oldest.At), cmp.Compare(it.Name(), oldest.Name())) < 0
		if isWhole && isOlder && it.Kind.Truth() == inspection.TruthGood {
			oldest = it
		}
	}
	return oldest.ID
}

// hasSmallDefect reports whether a marked defect is narrower than train.MinDefectPixels in the input of a taught model.
func (r result) hasSmallDefect(im image) bool {
	for _, box := range im.item.Boxes {
		for tool, m := range r.taught {
			area := seenSize(im, box, tool, m)
			input := m.Manifest.Inputs[0]
			// An area of size 0 gives an infinite width.
			width := min(box.W()*float64(input.Width)/area.W(), box.H()*float64(input.Height)/area.H())
			if width < train.MinDefectPixels && isSurface(m) {
				return true
			}
		}
	}
	return false
}

// seenSize returns a box with the size of the area that a tool shrinks to its model's input. The box is empty if the
// tool does not see the defect, or if the size is unknown.
func seenSize(im image, defect inspection.Box, tool string, m *models.Model) inspection.Box {
	j := cmp.Or(im.kept.Draft, &inspection.Judgement{})
	if tool == "" {
		size := m.Manifest.Training.Frame()
		if size.Width == 0 && j.Facts != nil { // The model was taught from images of several sizes.
			size = inspection.Size{Width: j.Facts.Width, Height: j.Facts.Height}
		}
		return inspection.Box{X2: float64(size.Width), Y2: float64(size.Height)}
	}
	for _, g := range j.Regions {
		if g.Tool == tool && len(g.Objects) > 0 { // The model has recorded the size of the objects' crops.
			size := m.Manifest.Training.Frame()
			return inspection.Box{X2: float64(size.Width), Y2: float64(size.Height)}
		}
		if g.Tool == tool && g.Box.Overlap(defect) > 0 {
			return g.Crop
		}
	}
	return inspection.Box{}
}

// maxMarks limits the boxes of one listed image, because a page of the list has up to 1000 images.
const maxMarks = 8

func fromImage(im image) *assayv1.CollectionImage {
	// An uploaded JPEG or PNG is stored without its size, but a client needs the size to place the marks.
	if j := im.kept.Draft; j != nil && j.Facts != nil && im.item.Image.Width == 0 {
		im.item.Image.Width = j.Facts.Width
		im.item.Image.Height = j.Facts.Height
	}
	m := &assayv1.CollectionImage{
		Item:    testset.FromItem(im.item),
		Outcome: im.outcome(),
		Verdict: assayv1.Verdict(im.verdict),
		Score:   im.Score,
		Source:  proto.EnumByName[assayv1.ScoreSource](im.source),
		Problem: im.kept.Problem,
		Part:    im.item.Part,
		Marks:   proto.MapSlice(im.marks[:min(len(im.marks), maxMarks)], proto.FromBox),

		Misclassified: im.misclassified(),
		MarkedObjects: proto.FromInt(im.markedObjects),
		MissedObjects: proto.FromInt(im.missedObjects),
	}
	if j := im.kept.Draft; j != nil && j.Verdict == inspection.Undetermined {
		m.Problem = j.Detail
		m.Reason = string(j.Reason)
		m.Cause = proto.FromProblem(j.Cause)
	}
	return m
}
