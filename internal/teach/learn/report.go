package learn

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
)

// maxNotes is the maximum number of notes that a training report lists.
const maxNotes = 20

// report builds the Report for the newly trained model version t. `candidate` is how t judged the stored test images.
func (c *comparison) report(t worker.Trained, candidate calls) Report {
	v := t.Draft.Validation
	r := c.at(t.Draft, teach.ProposedScore, candidate)
	r.Classifier = v.DefectHead
	r.Classes = t.Draft.Classes
	r.Threshold = t.Threshold
	goodParts := c.plan.firstGoodScores(v)
	r.Expected.FalseCalls = stats.RateOf(countFrom(goodParts, teach.ProposedScore), len(goodParts))
	independent := c.independent(t.Draft)
	r.Expected.Escapes = stats.RateOf(len(independent)-countFrom(independent, teach.ProposedScore), len(independent))
	if c.tiled {
		r.Notes = append(r.Notes, "the review share does not set the threshold of a recipe with tiles: "+
			"after activation, check it with 'assay thresholds'")
	}
	if note := teach.SlowdownNote(c.activeFiles, t.Files); note != "" {
		r.Notes = append(r.Notes, note)
	}
	r.RejectAt = rejectAt(v)
	c.countAdded(&r, t.Draft)

	labels := map[string]ImageLabel{}
	for _, im := range c.plan.kept {
		l := keptFrame(im).imageLabel(0)
		l.Result = im.Result
		labels[im.File] = l
	}
	for _, f := range c.plan.add {
		labels[f.Key()] = f.imageLabel(0)
	}
	folds := outOfFold(v)
	scored := func(name string) ImageLabel {
		l := labels[name]
		l.Score = folds[name]
		return l
	}
	for _, s := range v.Contradicted {
		r.Doubtful = append(r.Doubtful, scored(s.Name))
	}
	for _, name := range t.Outliers {
		r.Outliers = append(r.Outliers, scored(name))
	}
	return r
}

// countAdded records in r how many new frames were used for training, and how many were unusable. It also adds notes
// about problems with uploaded files.
func (c *comparison) countAdded(r *Report, d worker.Draft) {
	for _, name := range c.plan.disputedFiles {
		r.Notes = append(r.Notes, name+" was not learned: the same image or part is also labelled defective")
	}
	for _, f := range c.plan.confirmed {
		if !c.active[f.Key()].judged && f.file == "" && d.Skipped[f.Key()] == "" {
			r.Unusable++
		}
	}
	for _, f := range c.plan.add {
		if why := d.Skipped[f.Key()]; why != "" {
			r.Unusable++
			if f.file != "" {
				r.Notes = append(r.Notes, fmt.Sprintf("%s was not learned: %s", f.file, why))
			}
			continue
		}
		count(&r.Added, f)
		r.Operators = distinct(append(r.Operators, f.operators...))
		if why := c.active[f.Key()].detail; why != "" && f.file != "" && f.label == good {
			r.Notes = append(r.Notes, fmt.Sprintf("recipe %s refuses frames like %s: %s", f.Recipe, f.file, why))
		}
	}
	if more := len(r.Notes) - maxNotes; more > 0 {
		r.Notes = append(r.Notes[:maxNotes], fmt.Sprintf("%d more notes are left out", more))
	}
}

// LineRates returns the false call and escape rates in production for each recipe of the named product. The rates come
// from operators' reviews of flagged frames, and from spot checks of passed frames. It returns the same errors as
// Learn.
func (s *Service) LineRates(ctx context.Context, name string) (all []inspection.LineRates, _ error) {
	p, err := s.product(name)
	if err != nil {
		return nil, err
	}
	for _, status := range s.deps.Catalog.Recipes() {
		r := status.Recipe
		if p.recipes[r.Name] == nil {
			continue
		}
		rates, err := s.deps.Results.CountReviews(ctx, r.Ref(), status.Model)
		if err != nil {
			return nil, err
		}
		rates.Recipe = r.Name
		rates.SpotCheckEvery = r.SpotCheckEvery
		all = append(all, rates)
	}
	return all, nil
}

// firstGoodScores returns the cross-validation scores of the good training images, with one score for each region of
// each part. Of repeated images, only the first is used (ADR 0118).
func (p *plan) firstGoodScores(v teach.Validation) (scores []float64) {
	folds := outOfFold(v)
	counted := map[place]bool{}
	for name, im := range p.images() {
		at := place{p.partOfImage(im), im.Region}
		if score, scored := folds[name]; scored && !im.Defective() && !counted[at] {
			counted[at] = true
			scores = append(scores, score)
		}
	}
	return scores
}
