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
	maxLearnedGood = 200 // images from decisions; the oldest give way
	maxLearnedBad  = 50  // likewise, of defects
)

// plan says what a candidate is trained on, and what it is compared on. No part is in both.
type plan struct {
	standing  []models.TrainingImage // of the base version, unless retracted
	kept      []models.TrainingImage // of standing, unless evicted
	add       []frame                // oldest first
	heldOut   []frame
	confirmed []frame // every usable defective frame

	contradicted []models.TrainingImage // the retracted images that were learned as good

	fresh                         inspection.FrameCounts // frames that the base version does not know
	retracted, disputed, unusable int

	parts   parts
	trained map[string]bool // by part: either version has an image of it
}

// newPlan splits frames, the oldest first. base has the training images; a frame of theirs that is not among frames has
// left the database, and its image stays.
func newPlan(base models.Training, frames []frame, learnDefects bool) *plan {
	p := &plan{parts: parts{}, trained: map[string]bool{}}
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
		p.standing = append(p.standing, im)
		learned[im.Result] = true
	}
	p.split(p.admit(frames, suspect, learned), base.Considered, learnDefects)
	p.bound(frames, base.Considered)
	return p
}

func (p *plan) partOf(f frame) string { return p.parts.join(string(f.id), f.part) }

func (p *plan) partOfImage(im models.TrainingImage) string {
	return p.parts.join(cmp.Or(string(im.Result), im.File), im.Part)
}

// supports reports whether the decision that a training image came from still stands.
func supports(f frame, im models.TrainingImage) bool {
	if len(im.Defects) > 0 {
		return len(f.boxes) >= len(im.Defects)
	}
	return f.label == good || len(im.Operators) == 0 // an engineer chose the first images without a disposition
}

// admit returns the frames that may be learned or held out, and counts the others.
func (p *plan) admit(frames []frame, suspect map[string]bool, learned map[inspection.ResultID]bool) (out []frame) {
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

// split holds out every third new part, counted separately for false calls, passed parts, found and missed defects.
// What was held out for the base version is learned now.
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

// bound limits the work. One round replaces at most half of what was learned from decisions. Training images and
// additions compete by age: the decision on an evicted image still stands, and must not displace a newer one.
func (p *plan) bound(frames []frame, considered []inspection.ResultID) {
	p.heldOut = latest(p.heldOut, maxHeldOutGood, func(f frame) bool {
		return f.label == good
	})
	rank := map[inspection.ResultID]int{} // higher is newer; 0 for a frame that has left the database
	for i, f := range frames {
		rank[f.id] = i + 1
	}
	var added, old [2][]inspection.ResultID // without and with defects
	for _, f := range p.add {
		if !slices.Contains(considered, f.id) { // a new decision counts, however old its frame is
			rank[f.id] += len(frames)
		}
		kind := min(len(f.boxes), 1)
		added[kind] = append(added[kind], f.id)
	}
	for _, im := range p.standing {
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
	var stay []inspection.ResultID
	for kind, limit := range []int{maxLearnedGood, maxLearnedBad} {
		stay = append(stay, newest(slices.Concat(old[kind], newest(added[kind], limit/2)), limit)...)
	}
	p.add = slices.DeleteFunc(p.add, func(f frame) bool {
		return !slices.Contains(stay, f.id)
	})
	p.kept = slices.DeleteFunc(slices.Clone(p.standing), func(im models.TrainingImage) bool {
		return len(im.Operators) > 0 && !slices.Contains(stay, im.Result)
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

// testable reports whether there is something to learn, and a held-out frame on which that could show.
func (p *plan) testable() bool {
	return p.retracted > 0 || p.fresh != (inspection.FrameCounts{}) && slices.ContainsFunc(p.add, func(a frame) bool {
		return slices.ContainsFunc(p.heldOut, func(h frame) bool {
			return h.label == a.label
		})
	})
}
