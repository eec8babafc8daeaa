package inspection

import (
	"image"
	"math"
)

// InFrame maps the mask of a crop to a frame of that size, in which the crop lies at the pose. It takes the nearest
// pixel. The cost is proportional to the box around the foreground. Errors are those of Decode.
func (m *Mask) InFrame(crop Pose, frame Size) (*Mask, error) {
	window, bits, err := m.foreground()
	if err != nil {
		return nil, err
	}
	around := crop.BoxToFrame(BoxOf(window))
	area := Region{Polygon: BoxArea(around).Polygon}.Rect().Intersect(image.Rect(0, 0, frame.Width, frame.Height))
	sin, cos := math.Sincos(crop.Angle * math.Pi / 180)
	out := NewMaskBuilder(frame.Width, frame.Height)
	for x := area.Min.X; x < area.Max.X; x++ {
		p := crop.ToTemplate(Point{X: float64(x) + 0.5, Y: float64(area.Min.Y) + 0.5})
		for y := area.Min.Y; y < area.Max.Y; y++ {
			at := image.Pt(int(math.Floor(p.X)), int(math.Floor(p.Y)))
			if at.In(window) && bits[(at.X-window.Min.X)*window.Dy()+at.Y-window.Min.Y] {
				out.AddRun(x, y, y+1)
			}
			p.X += sin
			p.Y += cos
		}
	}
	return out.Mask(), nil
}

// foreground returns the rectangle around the foreground, and its pixels in column-major order.
func (m *Mask) foreground() (window image.Rectangle, bits []bool, err error) {
	lengths, err := m.lengths()
	if err != nil {
		return window, nil, err
	}
	var columns []image.Rectangle // one pixel wide
	at := 0
	for i, n := range lengths {
		for from := at; i%2 == 1 && from < at+n; {
			x := from / m.Height
			to := min(at+n, (x+1)*m.Height)
			column := image.Rect(x, from-x*m.Height, x+1, to-x*m.Height)
			columns = append(columns, column)
			window = window.Union(column)
			from = to
		}
		at += n
	}
	bits = make([]bool, window.Dx()*window.Dy())
	for _, c := range columns {
		first := (c.Min.X-window.Min.X)*window.Dy() + c.Min.Y - window.Min.Y
		for i := range c.Dy() {
			bits[first+i] = true
		}
	}
	return window, bits, nil
}
