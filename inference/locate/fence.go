package locate

import (
	"image"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// zone says where a point of the template lies relative to the part and to the inspected area.
type zone uint8

const (
	zonePart   zone = iota // on the part in the template
	zoneInside             // inspected, or too close to the part to count as a protrusion
	zoneBeyond             // in a band around zoneInside, whose width is maxGrowth times the part's length
	zoneFar                // outside that band
	zoneOpen               // near a place where the template's border cuts through the part
)

// fence is the boundary of the inspected area, which no material of the part may cross. It is a grid of zones over the
// template and its surroundings. A fence is read-only, and its zero value checks nothing.
type fence struct {
	zones  []zone
	w, h   int
	origin float64       // origin is the template coordinate of the grid's left and top edges.
	pitch  float64       // pitch is the side of a cell, in px.
	length float64       // length is the part's length, in px.
	posts  []image.Point // posts lists the innermost cells of zoneBeyond.
	shades []image.Point // shades lists cells all over the part, at which its colours are sampled.
}

func (f *fence) point(cell image.Point) inspection.Point {
	return inspection.Point{X: f.origin + (float64(cell.X)+0.5)*f.pitch, Y: f.origin + (float64(cell.Y)+0.5)*f.pitch}
}

func (f *fence) zoneOf(cell image.Point) zone {
	if !cell.In(image.Rect(0, 0, f.w, f.h)) {
		return zoneFar
	}
	return f.zones[cell.Y*f.w+cell.X]
}

func (f *fence) zoneAt(p inspection.Point) zone {
	return f.zoneOf(image.Pt(int((p.X-f.origin)/f.pitch), int((p.Y-f.origin)/f.pitch)))
}

// newFence builds the fence for a part of the given length. onPart tells which points of the template show the part. If
// regions is not empty, only the regions count as inspected.
func (l *Locator) newFence(length float64, onPart func(inspection.Point) bool, regions []inspection.Area) fence {
	const lengthCells, minLimit, shades = 300, 3, 100
	f := fence{pitch: max(length/lengthCells, 1), length: length}
	limit := float32(max(maxGrowth*length/f.pitch, minLimit))
	pad := 2*int(limit) + 4
	f.origin = -float64(pad) * f.pitch
	f.w = int(float64(l.bounds.Dx())/f.pitch) + 2*pad
	f.h = int(float64(l.bounds.Dy())/f.pitch) + 2*pad
	part := vision.NewBitmap(f.w, f.h)
	open := vision.NewBitmap(f.w, f.h)
	inside := vision.NewBitmap(f.w, f.h)
	for _, a := range regions {
		inside.FillAreas([]inspection.Area{mapped(a, inspection.Pose{X: -f.origin, Y: -f.origin}.ToFrame)}, f.pitch)
	}
	var cells []image.Point
	for i := range part.Set {
		cell := image.Pt(i%f.w, i/f.w)
		p := f.point(cell)
		depth := -beyond(inspection.BoxOf(l.bounds), p)
		isKept := depth > 0 && (l.backdrop.Keep == nil || l.backdrop.Keep.AlphaAt(int(p.X), int(p.Y)).A > 0)
		inside.Set[i] = isKept && (inside.Set[i] || len(regions) == 0)
		if depth > 0 && onPart(p) {
			part.Set[i] = true
			open.Set[i] = depth <= f.pitch
			cells = append(cells, cell)
		}
	}
	if len(cells) == 0 {
		return fence{}
	}
	for i := range shades {
		// Steps of the golden ratio do not line up with the rows of the grid.
		f.shades = append(f.shades, cells[int(math.Mod(float64(i)*math.Phi, 1)*float64(len(cells)))])
	}
	f.assignZones(part, inside, open, limit)
	return f
}

// assignZones sets f.zones and f.posts from the cells that show the part, that are inspected, and where the template's
// border cuts the part. Material may stick out from the part by `limit` cells.
func (f *fence) assignZones(part, inside, open vision.Bitmap, limit float32) {
	toPart := part.DistanceTransform()
	inside = vision.BitmapOf(f.w, f.h, func(i int) bool { return inside.Set[i] || toPart[i] <= limit })
	toOpen := open.DistanceTransform()
	f.zones = make([]zone, len(part.Set))
	// The holes of the part are inside the fence too, because the machine may be visible through them.
	for i, d := range inside.CloseAndFill(0).DistanceTransform() {
		switch {
		case part.Set[i]:
			f.zones[i] = zonePart
		case toOpen[i] <= limit:
			f.zones[i] = zoneOpen
		case d == 0:
			f.zones[i] = zoneInside
		case d <= limit:
			f.zones[i] = zoneBeyond
		default:
			f.zones[i] = zoneFar
		}
		if d == 1 {
			f.posts = append(f.posts, image.Pt(i%f.w, i/f.w))
		}
	}
}

// rigidFence builds the fence for a part that is located by its edges. A part without a visible outline, such as a
// board that fills the frame, gets no fence.
func (l *Locator) rigidFence(regions []inspection.Area) fence {
	e := &l.ends
	if e.length == 0 {
		return fence{}
	}
	scale := vision.ScaleOf(e.level)
	return l.newFence(e.length*scale, func(p inspection.Point) bool {
		// The mask may cover only a piece of the part. The rest of the part is not inspected, but it is no protrusion.
		standsOut := math.Abs(e.template.At(p.X/scale, p.Y/scale)-e.ground) > math.Abs(e.typical-e.ground)/2
		return e.part.Has(int(p.X/scale), int(p.Y/scale)) || standsOut && l.body.near(p, l.body.cell)
	}, regions)
}
