package synthetic

import "image"

// The classes, in the order and with the names of the board-layer data the detectors are trained on.
const (
	Open      = "open"      // a trace broken through
	Short     = "short"     // two conductors bridged
	Mousebite = "mousebite" // a bite out of an edge of copper
	Spur      = "spur"      // a protrusion at an edge of copper
	Copper    = "copper"    // a spot of copper on bare substrate
	PinHole   = "pin-hole"  // a hole inside copper
)

// Classes lists all classes in label order.
func Classes() []string {
	return []string{Open, Short, Mousebite, Spur, Copper, PinHole}
}

// Defect is one planted defect.
type Defect struct {
	Class string
	// Box holds every changed pixel with about boxMargin pixels around them, in pixels of the tested image, cut at
	// its edges. Boxes of one image do not overlap.
	Box image.Rectangle
}

const (
	boxMargin         = 10 // as annotators of real boards leave it
	minChanged        = 36 // pixels in the master; the scan's rounding may take some of them
	edgeMargin        = 4  // pixels between a change and the image's edge
	maxPlacementTries = 400
)

// board is one tested image in the making: the master that gets the defects.
type board struct {
	random
	layout *layout
	master *canvas
	bounds image.Rectangle
	taken  []image.Rectangle // boxes in unshifted coordinates
}

// plant draws one defect of the class if a place for it is found; the box is in unshifted coordinates.
func (b *board) plant(class int) bool {
	proposers := []func() []shape{
		b.proposeOpen,
		b.proposeShort,
		b.proposeMousebite,
		b.proposeSpur,
		b.proposeCopper,
		b.proposePinHole,
	}
	propose := proposers[class]
	value := substratePixel
	if c := Classes()[class]; c == Short || c == Spur || c == Copper {
		value = copperPixel
	}
	for range maxPlacementTries {
		stroke := propose()
		if stroke == nil {
			continue
		}
		box, ok := b.accept(Classes()[class], value, stroke)
		if !ok {
			continue
		}
		for _, s := range stroke {
			b.master.fill(s, 0, value)
		}
		b.taken = append(b.taken, box)
		return true
	}
	return false
}

// accept says whether the stroke makes a clear defect of its class, and gives its box.
func (b *board) accept(class string, value byte, stroke []shape) (image.Rectangle, bool) {
	var extent image.Rectangle
	for _, s := range stroke {
		lo, hi := s.bounds()
		extent = extent.Union(
			image.Rect(floorDiv(lo.x, unit), floorDiv(lo.y, unit), floorDiv(hi.x, unit)+1, floorDiv(hi.y, unit)+1),
		)
	}
	area := extent.Inset(-12).Intersect(b.bounds)
	if area.Empty() || b.overlaps(extent) {
		return extent, false
	}
	before := b.master.crop(area)
	after := before.draw(value, 0, stroke)
	count, changed := before.diff(after)
	if count < minChanged || !changed.In(b.bounds.Inset(edgeMargin)) {
		return changed, false
	}
	box := changed.Inset(-boxMargin).Intersect(b.bounds)
	if b.overlaps(box) || !b.matchesClass(class, before, after, stroke) {
		return box, false
	}
	return box, true
}

// overlaps keeps boxes so far apart that rounding them after the shift cannot make them touch.
func (b *board) overlaps(r image.Rectangle) bool {
	for _, t := range b.taken {
		if r.Overlaps(t.Inset(-2)) {
			return true
		}
	}
	return false
}
