package collection

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/editor"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// mistakes counts the misses and the false calls on all labelled images (ADR 0177). The page's countMistakes does the
// same for a recipe that is not saved yet.
func (r result) mistakes() *assayv1.Mistakes {
	m := &assayv1.Mistakes{}
	for _, im := range r.images {
		label := im.item.Kind.Truth()
		if label == inspection.TruthUndecided {
			continue
		}
		if im.kept.State == replay.ImageOpen {
			m.Pending++
		}
		if im.kept.Draft == nil {
			continue
		}
		if im.isNotHeldOut() {
			m.NotHeldOut++
			continue
		}
		passes := im.Verdict == inspection.Pass
		m.OfObjects = m.OfObjects || im.kept.Draft.ChecksObjects()
		switch {
		case label == inspection.TruthGood:
			m.Good++
			if !passes {
				m.FalseCalls++
			}
		case im.markedObjects > 0:
			m.Bad += proto.FromInt(im.markedObjects)
			m.BadObjects += proto.FromInt(im.markedObjects)
			m.Missed += proto.FromInt(im.missedObjects)
		default:
			m.Bad++
			if passes {
				m.Missed++
			}
		}
		if im.fitted {
			m.Fitted++
		}
		switch {
		case im.source == thresholds.SourceHeldOut || im.source == thresholds.SourceLearned:
			m.Taught++
		case im.source == thresholds.SourceRecorded && label == inspection.TruthDefective:
			m.BadFromLine++
		}
	}
	return m
}

// isNotHeldOut reports whether the image proves nothing, because a model has learned its part, has no held-out result for
// it, and judges it rightly.
func (im image) isNotHeldOut() bool {
	return im.source == thresholds.SourceLearned && im.outcome() == assayv1.TestOutcome_TEST_OUTCOME_CORRECT
}

// CountedVerdict returns a function that gives the verdict by which a collection's test would count an image, if a
// recipe gives that image a certain judgement. The editor uses it, so that its counts for an unsaved recipe are those
// of the draft that it would save.
func CountedVerdict(repo *models.Repository) editor.VerdictCounter {
	return func(r *inspection.Recipe, it inspection.TestItem, j inspection.Judgement) (c editor.Counted, err error) {
		if j.Verdict == inspection.Undetermined {
			return editor.Counted{Verdict: j.Verdict}, nil
		}
		one := result{images: []image{{item: it}}}
		one.version.ResolvedRecipe = draft.ResolvedRecipe{Recipe: r, Model: j.Model}
		if one.taught, err = (Deps{Models: repo}).taughtModels(one.version); err != nil {
			return c, err
		}
		judged := replay.ImageOfItem(it)
		judged.State = replay.ImageSame
		judged.Draft = &j
		one.score(replay.Scores{Images: map[string]replay.ReplayImage{it.ID: judged}})
		im := one.images[0]
		return editor.Counted{
			Verdict:       im.Verdict,
			NotHeldOut:    im.isNotHeldOut(),
			MarkedObjects: im.markedObjects,
			MissedObjects: im.missedObjects,
		}, nil
	}
}
