package inspection

import "slices"

// SuppressAcrossClasses is cross-class non-maximum suppression. It drops each item whose IoU with an earlier kept item
// of another class exceeds limit. A limit of 0 keeps all. all must be sorted by priority, and is modified in place.
func SuppressAcrossClasses[T any](all []T, limit float64, classAndBox func(T) (class string, box Box)) []T {
	if limit <= 0 {
		return all
	}
	kept := all[:0]
	for _, x := range all {
		class, box := classAndBox(x)
		suppresses := func(k T) bool {
			other, otherBox := classAndBox(k)
			return other != class && otherBox.Overlap(box) > limit
		}
		if !slices.ContainsFunc(kept, suppresses) {
			kept = append(kept, x)
		}
	}
	return kept
}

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
