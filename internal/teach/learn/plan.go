package learn

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	holdOutEvery   = 3   // one part in so many is held out
	maxHeldOutGood = 100 // frames
	maxLearnedGood = 200 // good images from decisions; the oldest are evicted
	maxLearnedBad  = 50  // the same for defective images
)

// plan is a candidate's split into training and held-out frames, grouped by part: no part is in both.
type plan struct {
	valid     []models.TrainingImage // the base version's images that are not retracted
	kept      []models.TrainingImage // the valid images that are not evicted
	add       []frame                // oldest first
	heldOut   []frame
	confirmed []frame // every usable defective frame

	contradicted []models.TrainingImage // the retracted images that were learned as good

	fresh                         inspection.FrameCounts // decided frames that are new since the base version
	retracted, disputed, unusable int

	parts   partGroups
	trained map[string]bool // by part: either version has an image of it
}

// newPlan splits frames, which are sorted oldest first. A training image of base whose frame is not among them was
// deleted from the database; the image is kept.
func newPlan(base models.Training, frames []frame, learnDefects bool) *plan {
	p := &plan{parts: partGroups{}, trained: map[string]bool{}}
	for _, im := range base.Images {
		p.partOfImage(im)
	}
	for _, f := range frames {
		p.partOf(f)
	}
	suspect := map[string]bool{}
	byID := map[inspection.ResultID]frame{}
	for _, f := range frames {
		byID[f.id] = f
		if f.label == defective || f.label == disputed {
			suspect[p.partOf(f)] = true
		}
	}
	learned := map[inspection.ResultID]bool{}
	for _, im := range base.Images {
		part := p.partOfImage(im)
		p.trained[part] = true
		if f, known := byID[im.Result]; known && !supports(f, im) || len(im.Defects) == 0 && suspect[part] {
			p.retracted++
			if len(im.Defects) == 0 {
				p.contradicted = append(p.contradicted, im)
			}
			continue
		}
		p.valid = append(p.valid, im)
		learned[im.Result] = true
	}
	p.split(p.selectEligible(frames, suspect, learned), base.Considered, learnDefects)
	p.applyLimits(frames, base.Considered)
	return p
}

func (p *plan) partOf(f frame) string { return p.parts.join(string(f.id), f.part) }

func (p *plan) partOfImage(im models.TrainingImage) string {
	return p.parts.join(cmp.Or(string(im.Result), im.File), im.Part)
}

// supports reports whether the frame's current decision still matches the training image's label.
func supports(f frame, im models.TrainingImage) bool {
	if len(im.Defects) > 0 {
		return len(f.boxes) >= len(im.Defects)
	}
	return f.label == good || len(im.Operators) == 0 // an engineer chose the first images without a disposition
}

// selectEligible returns the frames that may be trained on or held out, and counts the others.
func (p *plan) selectEligible(
	frames []frame,
	suspect map[string]bool,
	learned map[inspection.ResultID]bool,
) (out []frame) {
	for _, f := range frames {
		if f.label == defective && f.usable {
			p.confirmed = append(p.confirmed, f)
		}
		switch {
		case f.label == undecided, learned[f.id]:
		case f.label != defective && suspect[p.partOf(f)]:
			p.disputed++
		case !f.usable:
			p.unusable++
		default:
			out = append(out, f)
		}
	}
	return out
}

// split is a stratified split: it holds out every third new part among false calls, passed parts, found defects and
// missed defects. Frames that were held out for the base version are now used for training.
func (p *plan) split(frames []frame, considered []inspection.ResultID, learnDefects bool) {
	type stratum struct {
		label  label
		called bool
	}
	seen := map[stratum]int{}
	held := map[string]bool{}
	for _, f := range frames {
		fresh := !slices.Contains(considered, f.id)
		if fresh {
			count(&p.fresh, f)
		}
		part := p.partOf(f)
		learnable := f.label == good || learnDefects && len(f.boxes) > 0
		if !p.trained[part] && !held[part] {
			s := stratum{f.label, f.called}
			held[part] = !learnable || fresh && seen[s]%holdOutEvery == 1
			p.trained[part] = !held[part]
			if fresh && learnable {
				seen[s]++
			}
		}
		if held[part] {
			p.heldOut = append(p.heldOut, f)
		} else if learnable {
			p.add = append(p.add, f)
		}
	}
}

// applyLimits caps the held-out and training sets. One round replaces at most half of the images from decisions. Old
// and new images are evicted together by age, so that an evicted image cannot return and displace a newer one.
func (p *plan) applyLimits(frames []frame, considered []inspection.ResultID) {
	p.heldOut = latest(p.heldOut, maxHeldOutGood, func(f frame) bool {
		return f.label == good
	})
	rank := map[inspection.ResultID]int{} // higher is newer; 0 for a frame that has left the database
	for i, f := range frames {
		rank[f.id] = i + 1
	}
	var added, old [2][]inspection.ResultID // without and with defects
	for _, f := range p.add {
		if !slices.Contains(considered, f.id) { // a new decision ranks as newest, however old its frame is
			rank[f.id] += len(frames)
		}
		kind := min(len(f.boxes), 1)
		added[kind] = append(added[kind], f.id)
	}
	for _, im := range p.valid {
		if kind := min(len(im.Defects), 1); len(im.Operators) > 0 {
			old[kind] = append(old[kind], im.Result)
		}
	}
	newest := func(ids []inspection.ResultID, n int) []inspection.ResultID {
		slices.SortStableFunc(ids, func(a, b inspection.ResultID) int {
			return rank[a] - rank[b]
		})
		return ids[max(len(ids)-n, 0):]
	}
	var retained []inspection.ResultID
	for kind, limit := range []int{maxLearnedGood, maxLearnedBad} {
		retained = append(retained, newest(slices.Concat(old[kind], newest(added[kind], limit/2)), limit)...)
	}
	p.add = slices.DeleteFunc(p.add, func(f frame) bool {
		return !slices.Contains(retained, f.id)
	})
	p.kept = slices.DeleteFunc(slices.Clone(p.valid), func(im models.TrainingImage) bool {
		return len(im.Operators) > 0 && !slices.Contains(retained, im.Result)
	})
}

// latest drops all but the last n of the elements that match.
func latest[T any](all []T, n int, match func(T) bool) (out []T) {
	for _, v := range slices.Backward(all) {
		if match(v) {
			if n--; n < 0 {
				continue
			}
		}
		out = append(out, v)
	}
	slices.Reverse(out)
	return out
}

func count(c *inspection.FrameCounts, f frame) {
	if f.label == good {
		c.Good++
	} else {
		c.Defective++
	}
}

// testable reports whether there is a retraction, or new training data with a held-out frame of the same label.
func (p *plan) testable() bool {
	return p.retracted > 0 || p.fresh != (inspection.FrameCounts{}) && slices.ContainsFunc(p.add, func(a frame) bool {
		return slices.ContainsFunc(p.heldOut, func(h frame) bool {
			return h.label == a.label
		})
	})
}
