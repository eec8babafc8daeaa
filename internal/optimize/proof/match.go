package proof

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// kind says what a recipe has made of a detection.
type kind uint8

const (
	evidence kind = iota // The detection is only listed, for example because its score is too low.
	defect               // The detection is called, because its score has reached a threshold.
	counted              // The detection counts towards an expected number.
	handedOn             // The detection is an object that another check inspects.
)

// detection is a model's answer with a score.
type detection struct {
	inspection.Defect
	kind kind
}

// matters reports whether a candidate should reproduce the detection. A false call on a good image need not come back.
func (d detection) matters(onBadImage bool) bool {
	return d.kind != evidence && (d.kind != defect || onBadImage)
}

// detections returns all scored answers in a judgement, the highest score first.
func (r *testedRecipe) detections(j inspection.Judgement) (all []detection) {
	for _, d := range j.Defects {
		rule, known := r.Tool(d.Tool).Rule(d.Class)
		switch {
		case !known || !r.IsScored(d):
		case d.Called && float32(d.Score) >= float32(rule.ReviewAt):
			all = append(all, detection{d, defect})
		case rule.Expect != nil && r.Tool(d.Tool).Counts(d):
			all = append(all, detection{d, counted})
		default:
			all = append(all, detection{d, evidence})
		}
	}
	for _, g := range r.Regions {
		at := slices.IndexFunc(j.Regions, func(result inspection.RegionResult) bool { return result.Name == g.Name })
		if g.Each == nil || at < 0 || !r.isOwn(r.FinderOf(g).Tool) {
			continue
		}
		for _, o := range j.Regions[at].Objects {
			d := inspection.Defect{Class: o.FinderClass, Score: o.FinderScore, Box: o.Box, Region: g.Name}
			d.Tool = r.FinderOf(g).Tool
			all = append(all, detection{d, handedOn})
		}
	}
	slices.SortStableFunc(all, func(a, b detection) int { return cmp.Compare(b.Score, a.Score) })
	return all
}

const (
	// sameObjectIoU is the overlap from which two graphs mean the same object. It is low, because another anchor may win
	// the suppression, and because one pixel changes the overlap of two small boxes greatly.
	sameObjectIoU = 0.3
	// duplicateIoU is the overlap from which a second detection of the float graph only repeats the first.
	duplicateIoU = 0.5
)

// match finds the candidate's detection for each of the float graph's. Both lists have the highest score first. An
// entry of the result is nil if the candidate has nothing of that class in that place.
//
// As in COCO's evaluation, each detection takes the best one that is left, so the order of a graph's rows does not
// matter, and two defects side by side cannot both be explained by one detection. Only a detection that is left over
// may share its match: an end-to-end head reports some objects twice, and two blobs of a map can merge.
func match(float, candidate []detection) []*detection {
	matches := make([]*detection, len(float))
	taken := make([]bool, len(candidate))
	for i, d := range float {
		for k, other := range candidate {
			if !taken[k] && isComparable(d, other) && overlap(d, other) >= sameObjectIoU {
				taken[k] = true
				matches[i] = &candidate[k]
				break
			}
		}
	}
	for i, d := range float {
		if m := matches[i]; d.kind == evidence || m != nil && m.kind != evidence {
			continue
		}
		k := slices.IndexFunc(candidate, func(other detection) bool {
			return isComparable(d, other) && other.kind != evidence && coincide(d, other)
		})
		if k >= 0 {
			matches[i] = &candidate[k]
		}
	}
	return matches
}

// isComparable leaves out the region unless a tool has it, because an include region only names a place.
func isComparable(a, b detection) bool {
	return a.Class == b.Class && a.Tool == b.Tool && (a.Tool == "" || a.Region == b.Region)
}

func overlap(a, b detection) float64 {
	shape := func(d detection) inspection.Shape { return inspection.Shape{Box: d.Box, Polygon: d.Polygon} }
	return shape(a).Overlap(shape(b))
}

// coincide reports whether b covers the very place of a. Masks decide if both have one, because the box of a slanted
// scratch also contains the defects beside it.
func coincide(a, b detection) bool {
	if a.Mask == nil || b.Mask == nil || a.Box.Overlap(b.Box) == 0 {
		return overlap(a, b) >= duplicateIoU
	}
	own, errOwn := a.Mask.Decode()
	other, errOther := b.Mask.Decode()
	if errOwn != nil || errOther != nil || len(own) != len(other) {
		return false
	}
	for i, isSet := range own {
		if isSet && other[i] {
			return true
		}
	}
	return false
}
