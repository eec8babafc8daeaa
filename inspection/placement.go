package inspection

// Placement records how a frame was scaled and shifted to form a model's input, so that the model's boxes can be mapped
// back. A frame point p is at p*Scale+Offset in the input. Width and Height are the size of the frame, in pixels.
type Placement struct {
	ScaleX  float64 `json:"ScaleX"`
	ScaleY  float64 `json:"ScaleY"`
	OffsetX float64 `json:"OffsetX"`
	OffsetY float64 `json:"OffsetY"`
	Width   int     `json:"Width"`
	Height  int     `json:"Height"`
}

// ToFrame maps a box from input pixels to frame pixels, without clipping.
func (p Placement) ToFrame(b Box) Box {
	return Box{
		X1: (b.X1 - p.OffsetX) / p.ScaleX,
		Y1: (b.Y1 - p.OffsetY) / p.ScaleY,
		X2: (b.X2 - p.OffsetX) / p.ScaleX,
		Y2: (b.Y2 - p.OffsetY) / p.ScaleY,
	}
}

// PointToFrame maps a point from input pixels to frame pixels.
func (p Placement) PointToFrame(q Point) Point {
	return Point{X: (q.X - p.OffsetX) / p.ScaleX, Y: (q.Y - p.OffsetY) / p.ScaleY}
}

// ClipShape clips a shape to the frame. If the shape has a polygon, its box is recomputed from the clipped polygon.
func (p Placement) ClipShape(s Shape) Shape {
	if s.Polygon == nil {
		return Shape{Box: p.Clip(s.Box)}
	}
	left := Box{X2: float64(p.Width), Y2: float64(p.Height)}.Polygon().Clip(s.Polygon)
	if left.Area() == 0 {
		return Shape{}
	}
	return Shape{Box: p.Clip(left.Bounds()), Polygon: left}
}

// Clip clips a box in frame pixels to the frame. A box entirely outside becomes empty (W or H is 0).
func (p Placement) Clip(b Box) Box {
	w := float64(p.Width)
	h := float64(p.Height)
	return Box{
		X1: min(max(b.X1, 0), w),
		Y1: min(max(b.Y1, 0), h),
		X2: min(max(b.X2, 0), w),
		Y2: min(max(b.Y2, 0), h),
	}
}
