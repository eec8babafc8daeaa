package collection

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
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
	var sum tally.Counts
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
		if sum.Add(im.row()); im.row().IsRefusedBad() {
			continue
		}
		m.OfObjects = m.OfObjects || im.kept.Draft.ChecksObjects()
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
	m.Good = proto.FromInt(sum.Good)
	m.FalseCalls = proto.FromInt(sum.FalseCalls)
	m.Bad = proto.FromInt(sum.Bad)
	m.Missed = proto.FromInt(sum.Missed)
	m.BadObjects = proto.FromInt(sum.BadObjects)
	m.RefusedBad = proto.FromInt(sum.RefusedBad)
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
		one := result{version: draft.Version{ResolvedRecipe: draft.ResolvedRecipe{Recipe: r, Model: j.Model}}}
		if one.taught, err = (Deps{Models: repo}).taughtModels(one.version); err != nil {
			return c, err
		}
		one.addJudged([]inspection.TestItem{it}, map[string]*inspection.Judgement{it.ID: &j})
		im := one.images[0]
		return editor.Counted{
			Verdict:       im.Verdict,
			NotHeldOut:    im.isNotHeldOut(),
			MarkedObjects: im.markedObjects,
			MissedObjects: im.missedObjects,
		}, nil
	}
}

// CountedRows returns the rows by which a collection's test would count the items, if version v gives them these
// judgements, which are keyed by the item's ID. The gate uses it, so that it sees the mistakes that the page shows.
func CountedRows(
	repo *models.Repository,
	v draft.ResolvedRecipe,
	items []inspection.TestItem,
	judged map[string]*inspection.Judgement,
) []tally.Row {
	r := result{version: draft.Version{ResolvedRecipe: v}}
	// An active version whose files are gone must not block its replacement. It then has no held-out results.
	r.taught, _ = Deps{Models: repo}.taughtModels(r.version)
	r.addJudged(items, judged)
	return proto.MapSlice(r.images, image.row)
}

// addJudged scores those items that have a judgement.
func (r *result) addJudged(items []inspection.TestItem, judged map[string]*inspection.Judgement) {
	scores := replay.Scores{Images: map[string]replay.ReplayImage{}}
	for _, it := range items {
		if j := judged[it.ID]; j != nil {
			r.images = append(r.images, image{item: it})
			scores.Images[it.ID] = replay.ReplayImage{State: replay.ImageSame, Draft: j}
		}
	}
	r.score(scores)
}
