package inspection

import "slices"

// OnePerPlace keeps, of things of different classes that lie in one place, the first. Two lie in one place if their
// boxes share more than limit of the area that they cover together; a limit of 0 keeps all. It works within all, whose
// order says who comes first.
func OnePerPlace[T any](all []T, limit float64, look func(T) (class string, box Box)) []T {
	if limit <= 0 {
		return all
	}
	kept := all[:0]
	for _, x := range all {
		class, box := look(x)
		if !slices.ContainsFunc(kept, func(k T) bool {
			other, place := look(k)
			return other != class && place.Overlap(box) > limit
		}) {
			kept = append(kept, x)
		}
	}
	return kept
}

// Overlap is the area that two boxes share over the area that they cover together, 0 where they share none.
func (b Box) Overlap(o Box) float64 {
	w, h := min(b.X2, o.X2)-max(b.X1, o.X1), min(b.Y2, o.Y2)-max(b.Y1, o.Y1)
	if !(w > 0 && h > 0) {
		return 0
	}
	shared := w * h
	return shared / (b.W()*b.H() + o.W()*o.H() - shared)
}
