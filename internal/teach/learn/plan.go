package learn

import (
	"cmp"
	"iter"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	maxLearnedGood = 200 // good images from decisions; the oldest are evicted
	maxLearnedBad  = 100 // the same for defective images
)

// plan selects the training images of a candidate, and the frames on which it is compared.
type plan struct {
	valid []models.TrainingImage // the base version's images that are not retracted
	kept  []models.TrainingImage // the valid images that are not evicted
	add   []frame                // oldest first
	// heldOut are the added frames of parts that the base version has not learned. Cross-validation holds them out of
	// the candidate too.
	heldOut   []frame
	confirmed []frame // every usable defective frame

	contradicted  []models.TrainingImage // the retracted images that were learned as good
	disputedFiles []string               // uploads that are labelled good, and also defective

	fresh                                  FrameCounts // decided frames that are new since the base version
	retracted, renamed, disputed, unusable int
	postponed                              bool // the new decisions are left out, and stay new

	parts   partGroups
	suspect map[place]bool // a decision says that it is defective
}

// newPlan selects from frames, which are sorted oldest first. A training image of base whose frame is not among them
// was deleted from the database; the image is kept. So is one whose decision was lost.
func newPlan(base models.Training, frames []frame) *plan {
	p := &plan{parts: partGroups{}, suspect: map[place]bool{}}
	for _, im := range base.Images {
		p.partOfImage(im)
	}
	for _, f := range frames {
		p.partOf(f)
	}
	trained := map[string]bool{} // by part
	byKey := map[string]frame{}
	for _, f := range frames {
		byKey[f.Key()] = f
		if f.label == defective || f.label == disputed {
			p.suspect[place{p.partOf(f), f.Region}] = true
		}
	}
	learned := map[string]bool{}
	for _, im := range base.Images {
		part := p.partOfImage(im)
		trained[part] = true
		f, known := byKey[keyOf(im)]
		known = known && !lostDecision(f, im)
		if known && !supports(f, im) || !im.Defective() && p.suspect[place{part, im.Region}] {
			p.retracted++
			if !im.Defective() {
				p.contradicted = append(p.contradicted, im)
			}
			continue
		}
		if known {
			if f.class != im.Class {
				p.renamed++
			}
			im.Class = f.class
			im.Dispositions = f.dispositions
		}
		p.valid = append(p.valid, im)
		learned[keyOf(im)] = true
	}
	p.selectEligible(frames, learned)
	p.applyLimits(frames, base.Considered)
	for _, f := range p.add {
		if !trained[p.partOf(f)] {
			p.heldOut = append(p.heldOut, f)
		}
	}
	return p
}

// place is a region of a part. A defect in one region says nothing about the others.
type place struct{ part, region string }

func (p *plan) partOf(f frame) string { return p.parts.join(string(f.ID), f.part) }

func (p *plan) partOfImage(im models.TrainingImage) string {
	return p.parts.join(cmp.Or(string(im.Result), im.File), im.Part)
}

// mayBeDefective reports whether a decision on a frame, or on another one of its part, speaks against it.
func (p *plan) mayBeDefective(f frame) bool {
	return f.label == defective || f.label == disputed || f.rejected ||
		slices.ContainsFunc(f.part, func(key string) bool { return p.suspect[place{p.parts.find(key), f.Region}] })
}

// images yields the candidate's training images by their names in a worker.Draft.
func (p *plan) images() iter.Seq2[string, models.TrainingImage] {
	return func(yield func(string, models.TrainingImage) bool) {
		for _, im := range p.kept {
			if !yield(im.File, im) {
				return
			}
		}
		for _, f := range p.add {
			im := f.origin()
			im.File = string(f.ID)
			im.Added = true
			if !yield(f.Key(), im) {
				return
			}
		}
	}
}

// lostDecision reports whether a frame lacks a disposition from which the image was learned, and no later one settles
// it. Only a restore causes that: a withdrawal adds a disposition.
func lostDecision(f frame, im models.TrainingImage) bool {
	isLost := func(id string) bool { return !slices.Contains(f.dispositions, id) }
	isLater := func(id string) bool { return !slices.Contains(im.Dispositions, id) }
	isConclusive := !im.Defective() || f.label == good || supports(f, im)
	isSettled := isConclusive && slices.ContainsFunc(f.dispositions, isLater)
	return slices.ContainsFunc(im.Dispositions, isLost) && !isSettled
}

// supports reports whether the frame's current decision still matches the training image's label.
func supports(f frame, im models.TrainingImage) bool {
	if len(im.Operators) == 0 { // an engineer chose the first images without a disposition
		return !im.Defective() || f.label != good
	}
	if im.Defective() {
		return f.label == defective && !f.presumed && len(f.boxes) >= len(im.Defects)
	}
	return f.label == good
}

// selectEligible adds the frames that may be trained on, and counts the others.
func (p *plan) selectEligible(frames []frame, learned map[string]bool) {
	for _, f := range frames {
		if f.label == defective && f.usable {
			p.confirmed = append(p.confirmed, f)
		}
		switch {
		case f.label == undecided, f.presumed, learned[f.Key()]:
		case f.label != defective && p.suspect[place{p.partOf(f), f.Region}]:
			p.disputed++
			if f.file != "" {
				p.disputedFiles = append(p.disputedFiles, f.file)
			}
		case !f.usable:
			p.unusable++
		default:
			p.add = append(p.add, f)
		}
	}
}

// applyLimits caps the images from decisions; files are never evicted. One round replaces at most half of them. Old and
// new images are evicted together by age, so that an evicted image cannot return and displace a newer one.
//
// Good regions that were not called go first. Otherwise the 95 other cells of a tray would displace its false call.
func (p *plan) applyLimits(frames []frame, considered []inspection.ResultID) {
	rank := map[string]int{} // higher is newer; 0 for a frame that has left the database
	for i, f := range frames {
		rank[f.Key()] = i + 1
		if f.Region != "" && f.label == good && !f.called {
			rank[f.Key()] -= 2*len(frames) + 1
		}
	}
	seen := map[inspection.ResultID]bool{}
	for _, id := range considered {
		seen[id] = true
	}
	added := map[bool][]string{} // by whether they are defective
	old := map[bool][]string{}
	for _, f := range p.add {
		if !seen[f.ID] { // a new decision ranks as newest, however old its frame is
			rank[f.Key()] += len(frames)
			count(&p.fresh, f)
		}
		if f.file == "" {
			added[f.label == defective] = append(added[f.label == defective], f.Key())
		}
	}
	for _, im := range p.valid {
		if len(im.Operators) > 0 {
			old[im.Defective()] = append(old[im.Defective()], keyOf(im))
		}
	}
	newest := func(keys []string, n int) []string {
		slices.SortStableFunc(keys, func(a, b string) int {
			return rank[a] - rank[b]
		})
		return keys[max(len(keys)-n, 0):]
	}
	var retained []string
	for bad, limit := range map[bool]int{false: maxLearnedGood, true: maxLearnedBad} {
		room := max(limit/2, limit-len(old[bad]))
		retained = append(retained, newest(slices.Concat(old[bad], newest(added[bad], room)), limit)...)
	}
	p.add = slices.DeleteFunc(p.add, func(f frame) bool {
		return f.file == "" && !slices.Contains(retained, f.Key())
	})
	p.kept = slices.DeleteFunc(slices.Clone(p.valid), func(im models.TrainingImage) bool {
		return len(im.Operators) > 0 && !slices.Contains(retained, keyOf(im))
	})
}

func count(c *FrameCounts, f frame) {
	if f.label == good {
		c.Good++
	} else {
		c.Defective++
	}
}

// addNothing leaves the retractions as the only change.
func (p *plan) addNothing() {
	p.kept = p.valid
	p.add = nil
	p.heldOut = nil
	p.postponed = true
}

// hasNews reports whether a candidate would differ from the base version by a decision or a file.
func (p *plan) hasNews() bool {
	return p.retracted+p.renamed > 0 || p.fresh != (FrameCounts{}) && len(p.add) > 0
}
