package learn

import (
	"cmp"
	"iter"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	// maxLearnedGood limits the good training images that come from dispositions. The oldest are dropped first.
	maxLearnedGood = 200
	maxLearnedBad  = 100 // maxLearnedBad limits the defective training images that come from dispositions.
)

// plan lists the images on which a new model version will be trained, and those on which it will be tested.
type plan struct {
	valid []models.TrainingImage // valid contains the active version's training images whose labels still apply.
	// kept contains the images from `valid` that will be trained on again. The rest are dropped to limit the size of
	// the training set.
	kept []models.TrainingImage
	add  []frame // add contains the new frames to train on, oldest first.
	// heldOut lists the frames on which the active and the new model version are compared. The comparison is fair
	// because the active version was never trained on them, and the new version is scored by cross-validation.
	heldOut   []frame
	confirmed []frame // confirmed contains every frame that is labelled defective and still has a usable image.

	// contradicted lists the training images whose label "good" was later withdrawn or contradicted.
	contradicted []models.TrainingImage
	// disputedFiles names the uploaded files that are labelled both good and bad.
	disputedFiles []string

	// fresh counts the frames that were labelled since the active version was trained.
	fresh                                  FrameCounts
	retracted, renamed, disputed, unusable int
	// reserved counts the labelled frames that are not learned because they are reserved for testing.
	reserved int
	// postponed is true if the newly labelled frames are left for the next retraining.
	postponed bool

	parts   partGroups
	suspect map[place]bool // regions in which an operator has reported a defect
}

// newPlan selects the training images for a new model version. It chooses from base, the previous version's training
// images, and from frames, which must be sorted oldest first. An image in base is not dropped just because the database
// no longer has its frame or its label.
func newPlan(base models.Training, frames []frame) *plan {
	return newPlanWithout(badImages{}, base, frames)
}

// newPlanWithout is like newPlan, but also retracts the good training images that a collection calls bad.
func newPlanWithout(bad badImages, base models.Training, frames []frame) *plan {
	p := &plan{parts: partGroups{}, suspect: map[place]bool{}}
	for _, im := range base.Images {
		p.partOfImage(im)
	}
	for _, f := range frames {
		p.partOf(f)
	}
	trained := map[string]bool{} // trained is the set of physical parts on which the previous version was trained.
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
		if known && !supports(f, im) || !im.Defective() && p.suspect[place{part, im.Region}] || bad.contradicts(im) {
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

// place identifies one region of one part. Labels are tracked per region, because a defective part's other regions may
// still be good.
type place struct{ part, region string }

func (p *plan) partOf(f frame) string { return p.parts.join(string(f.ID), f.part) }

func (p *plan) partOfImage(im models.TrainingImage) string {
	return p.parts.join(cmp.Or(string(im.Result), im.File), im.Part)
}

// mayBeDefective reports whether an operator has reported a defect in this frame, or in the same region of another
// frame of the part.
func (p *plan) mayBeDefective(f frame) bool {
	return f.label == defective || f.label == disputed ||
		slices.ContainsFunc(f.part, func(key string) bool { return p.suspect[place{p.parts.find(key), f.Region}] })
}

// images iterates over the new model version's training images, both inherited and added. The key is the name that
// identifies the image in validation scores.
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

// lostDecision reports whether training image im was labelled by a disposition that a database restore has since lost.
// (Dispositions are otherwise kept, even when withdrawn.) It returns false if a newer disposition on f settles the
// label anyway.
func lostDecision(f frame, im models.TrainingImage) bool {
	isLost := func(id string) bool { return !slices.Contains(f.dispositions, id) }
	isLater := func(id string) bool { return !slices.Contains(im.Dispositions, id) }
	isConclusive := !im.Defective() || f.label == good || supports(f, im)
	isSettled := isConclusive && slices.ContainsFunc(f.dispositions, isLater)
	return slices.ContainsFunc(im.Dispositions, isLost) && !isSettled
}

// supports reports whether the frame's current disposition still matches the training image's label.
func supports(f frame, im models.TrainingImage) bool {
	if len(im.Operators) == 0 { // an engineer supplied this image, so it needs no disposition
		return !im.Defective() || f.label != good
	}
	if im.Defective() {
		return f.label == defective && !f.presumed && len(f.boxes) >= len(im.Defects)
	}
	return f.label == good
}

// selectEligible adds the new frames that are suitable for training to p.add, and counts those left out as disputed or
// unusable. It also collects all usable defective frames in p.confirmed.
func (p *plan) selectEligible(frames []frame, learned map[string]bool) {
	for _, f := range frames {
		if f.label == defective && f.usable {
			p.confirmed = append(p.confirmed, f)
		}
		switch {
		case f.label == undecided, f.presumed, learned[f.Key()]:
		case f.reserved:
			p.reserved++
		case f.label != defective && (f.judgedBad || p.suspect[place{p.partOf(f), f.Region}]):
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

// applyLimits drops operator-labelled images when there are too many to train on. Uploaded files are always kept, and
// one retraining replaces at most half of the images.
//
// It first drops images of good regions that the model already passes. In a tray of 96 pockets, 95 such images would
// crowd out the one false call that the model needs to learn. It then drops the oldest images. Old and new images are
// ranked together, so that a dropped image cannot come back and displace a newer one.
func (p *plan) applyLimits(frames []frame, considered []inspection.ResultID) {
	// rank orders the images, with higher values for newer frames. A frame that was deleted from the database has rank
	// 0.
	rank := map[string]int{}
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
	// Both maps group images by whether they are defective (true) or good (false).
	added := map[bool][]string{}
	old := map[bool][]string{}
	for _, f := range p.add {
		if !seen[f.ID] { // Rank a newly labelled frame above the others, even if it was captured long ago.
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

// addNothing drops all new frames from the plan. Retraining then only removes the images whose labels were withdrawn.
func (p *plan) addNothing() {
	p.kept = p.valid
	p.add = nil
	p.heldOut = nil
	p.postponed = true
}

// hasNews reports whether any new or changed label makes retraining worthwhile.
func (p *plan) hasNews() bool {
	return p.retracted+p.renamed > 0 || p.fresh != (FrameCounts{}) && len(p.add) > 0
}
