package inference

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// cropView records where a crop was cut from a frame, so that a model's output for the crop can be mapped back to frame
// coordinates.
type cropView struct {
	// area is the cropped rectangle, in the coordinates in which the recipe defines its regions.
	area image.Rectangle
	// part is the position and angle of the inspected part. It converts the recipe's coordinates to frame coordinates.
	part  inspection.Pose
	frame inspection.Size
	// ofObject is true if the crop shows an object. `part` is then the object's pose, which refers to no template.
	ofObject bool
}

// pose returns the transform from crop coordinates to frame coordinates.
func (v cropView) pose() inspection.Pose {
	origin := v.part.ToFrame(inspection.Point{X: float64(v.area.Min.X), Y: float64(v.area.Min.Y)})
	return inspection.Pose{X: origin.X, Y: origin.Y, Angle: v.part.Angle}
}

// toFrame converts a model's detections from crop to frame coordinates, in place. Detections with a score below `floor`
// are dropped first, because converting their masks would be expensive.
func (v cropView) toFrame(candidates []inspection.Candidate, floor float64) (_ []inspection.Candidate, err error) {
	candidates = slices.DeleteFunc(candidates, func(k inspection.Candidate) bool {
		return float32(k.Score) < float32(floor) // compare in float32, as the recipe does
	})
	pose := v.pose()
	origin := inspection.Pose{X: float64(v.area.Min.X), Y: float64(v.area.Min.Y)}
	for i := range candidates {
		k := &candidates[i]
		switch {
		case v.part == (inspection.Pose{}):
		case !v.ofObject:
			k.TemplateBox = new(origin.BoxToFrame(k.Box))
		case k.Polygon == nil: // The rotated box keeps the defect's true size.
			k.Polygon = k.Box.Polygon()
		}
		k.Box = v.clip(pose.BoxToFrame(k.Box))
		if k.Polygon != nil {
			k.Polygon = k.Polygon.Map(pose.ToFrame)
			k.Box = v.clip(k.Polygon.Bounds())
		}
		if k.Mask == nil {
			continue
		}
		if k.Mask, err = k.Mask.InFrame(pose, v.frame); err != nil {
			return nil, err
		}
	}
	return candidates, nil
}

// observationToFrame converts all model results in o from crop to frame coordinates, in place.
func (v cropView) observationToFrame(o *inspection.Observation, reportAt float64) (err error) {
	for _, distribution := range o.Distributions {
		if _, err := v.toFrame(distribution, 0); err != nil {
			return err
		}
	}
	o.Candidates, err = v.toFrame(o.Candidates, reportAt)
	return err
}

func (v cropView) clip(b inspection.Box) inspection.Box {
	return inspection.Placement{Width: v.frame.Width, Height: v.frame.Height}.Clip(b)
}

// cropMap is the anomaly map of a crop.
type cropMap struct {
	*decode.Map
	view cropView
}

// composedSide is the maximum width and height of the score grid that composeMaps returns. Stored heatmaps have the
// same limit.
const composedSide = 256

// composeMaps combines the anomaly maps of several crops into one map of the frame, using bilinear interpolation. Where
// crops overlap, the higher score wins, and gaps between crops are filled with the lowest score. It returns nil if maps
// is empty.
func composeMaps(maps []cropMap) *decode.Map {
	if len(maps) == 0 {
		return nil
	}
	var corners []inspection.Point
	cell, lowest := math.Inf(1), float32(math.Inf(1))
	for _, m := range maps {
		corners = append(corners, inspection.BoxArea(m.inFrame()).Polygon...)
		cell = min(cell, m.Area.W()/float64(m.Width), m.Area.H()/float64(m.Height))
		lowest = min(lowest, slices.Min(m.Values))
	}
	out := &decode.Map{Area: inspection.Area{Polygon: corners}.Bounds()}
	if out.Area.W() <= 0 || out.Area.H() <= 0 {
		return nil
	}
	cell = max(cell, max(out.Area.W(), out.Area.H())/composedSide)
	out.Width = min(int(math.Ceil(out.Area.W()/cell)), composedSide)
	out.Height = min(int(math.Ceil(out.Area.H()/cell)), composedSide)
	out.Values = slices.Repeat([]float32{lowest}, out.Width*out.Height)
	for _, m := range maps {
		m.drawInto(out)
	}
	return out
}

// inFrame returns the bounding box of the crop's anomaly map, in frame coordinates.
func (m cropMap) inFrame() inspection.Box {
	return m.view.clip(m.view.pose().BoxToFrame(m.Area))
}

// drawInto merges the crop's anomaly scores into `out`, the anomaly map of the whole frame. The higher score wins at
// each position.
func (m cropMap) drawInto(out *decode.Map) {
	pose := m.view.pose()
	cellW := out.Area.W() / float64(out.Width)
	cellH := out.Area.H() / float64(out.Height)
	cellAt := func(p inspection.Point) (x, y int) {
		x = min(max(int((p.X-out.Area.X1)/cellW), 0), out.Width-1)
		y = min(max(int((p.Y-out.Area.Y1)/cellH), 0), out.Height-1)
		return x, y
	}
	perX := float64(m.Width) / m.Area.W()
	perY := float64(m.Height) / m.Area.H()
	sin, cos := math.Sincos(pose.Angle * math.Pi / 180)
	b := m.inFrame()
	left, top := cellAt(inspection.Point{X: b.X1, Y: b.Y1})
	right, bottom := cellAt(inspection.Point{X: b.X2, Y: b.Y2})
	for y := top; y <= bottom; y++ {
		p := pose.ToTemplate(inspection.Point{
			X: out.Area.X1 + (float64(left)+0.5)*cellW,
			Y: out.Area.Y1 + (float64(y)+0.5)*cellH,
		})
		for x := left; x <= right; x++ {
			u := (p.X - m.Area.X1) * perX
			v := (p.Y - m.Area.Y1) * perY
			if u >= 0 && v >= 0 && u < float64(m.Width) && v < float64(m.Height) {
				score := vision.Bilinear(m.Values, m.Width, m.Height, float32(u), float32(v))
				out.Values[y*out.Width+x] = max(out.Values[y*out.Width+x], score)
			}
			p.X += cos * cellW
			p.Y -= sin * cellW
		}
	}
	// Copy the peak score explicitly, because resampling may miss it and the operator needs to see it.
	peak := slices.Index(m.Values, slices.Max(m.Values))
	// slices.Index fails if the heatmap contains NaN. Ignore that here, because encoding the heatmap reports the error
	// later.
	if peak < 0 {
		return
	}
	x, y := cellAt(pose.ToFrame(inspection.Point{
		X: m.Area.X1 + (float64(peak%m.Width)+0.5)/perX,
		Y: m.Area.Y1 + (float64(peak/m.Width)+0.5)/perY,
	}))
	out.Values[y*out.Width+x] = max(out.Values[y*out.Width+x], m.Values[peak])
}
