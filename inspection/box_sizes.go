package inspection

import "slices"

// IsWholeIn reports whether the box touches no border of an image, which might have cut its object.
func (b Box) IsWholeIn(image Size) bool {
	return b.X1 > 0 && b.Y1 > 0 && b.X2 < float64(image.Width) && b.Y2 < float64(image.Height)
}

// HaveOneSize reports whether there are several boxes, and all have the same size to within 5 %. That is so if a person
// has only clicked on the objects.
func HaveOneSize(boxes []Box) bool {
	const sameSize = 1.05
	var widths, heights []float64
	for _, b := range boxes {
		widths = append(widths, b.W())
		heights = append(heights, b.H())
	}
	isUniform := func(sides []float64) bool { return slices.Max(sides) <= sameSize*slices.Min(sides) }
	return len(boxes) > 1 && isUniform(widths) && isUniform(heights)
}
