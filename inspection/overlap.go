package inspection

import (
	"cmp"
	"slices"
)

// suppressAcrossClasses drops each defect that overlaps a higher-priority defect of another class (non-maximum
// suppression). Two defects overlap if their intersection over union exceeds limit. The slice must be sorted by
// priority, and is modified in place.
func suppressAcrossClasses(all []Defect, limit float64) []Defect {
	kept := all[:0]
	for _, d := range all {
		suppresses := func(k Defect) bool { return k.Class != d.Class && k.shape().Overlap(d.shape()) > limit }
		if !slices.ContainsFunc(kept, suppresses) {
			kept = append(kept, d)
		}
	}
	return kept
}

// shape returns the area by which the defect is compared with others. It prefers TemplateBox to Box, because Box is
// aligned with the frame's axes. On a rotated part Box is too large, and separate defects would seem to overlap.
func (d Defect) shape() Shape { return Shape{*cmp.Or(d.TemplateBox, &d.Box), d.Polygon} }

// Overlap returns the intersection over union (IoU) of two boxes.
func (b Box) Overlap(o Box) float64 {
	w := min(b.X2, o.X2) - max(b.X1, o.X1)
	h := min(b.Y2, o.Y2) - max(b.Y1, o.Y1)
	if !(w > 0 && h > 0) {
		return 0
	}
	intersection := w * h
	return intersection / (b.W()*b.H() + o.W()*o.H() - intersection)
}
