package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromBelt returns what a camera needs to know of a belt, which leaves out the detector and the image limits. It returns
// nil for nil.
func FromBelt(b *inspection.Belt) *assayv1.Belt {
	if b == nil {
		return nil
	}
	return &assayv1.Belt{
		Frame:      FromPixelSize(b.FrameSize),
		Box:        FromBox(inspection.BoxOf(b.Box)),
		Direction:  string(b.Direction),
		Line:       b.Line,
		MaxSpeed:   b.MaxSpeed,
		Part:       FromPixelSize(b.PartSize),
		Window:     FromPixelSize(b.WindowSize),
		SmallFrame: FromPixelSize(b.SmallSize),
	}
}

// ToBelt is the inverse of FromBelt.
func ToBelt(m *assayv1.Belt) *inspection.Belt {
	if m == nil {
		return nil
	}
	return &inspection.Belt{
		FrameSize:  ToPixelSize(m.GetFrame()),
		Box:        inspection.Region{Polygon: ToBox(m.GetBox()).Polygon()}.Rect(),
		Direction:  inspection.BeltDirection(m.GetDirection()),
		Line:       m.GetLine(),
		MaxSpeed:   m.GetMaxSpeed(),
		PartSize:   ToPixelSize(m.GetPart()),
		WindowSize: ToPixelSize(m.GetWindow()),
		SmallSize:  ToPixelSize(m.GetSmallFrame()),
	}
}

// FromPixelSize converts an image's size to its message.
func FromPixelSize(s inspection.Size) *assayv1.PixelSize {
	return &assayv1.PixelSize{Width: FromInt(s.Width), Height: FromInt(s.Height)}
}

// ToPixelSize converts a message to an image's size.
func ToPixelSize(m *assayv1.PixelSize) inspection.Size {
	return inspection.Size{Width: int(m.GetWidth()), Height: int(m.GetHeight())}
}

func fromBeltWindow(w *inspection.BeltWindow) *assayv1.BeltWindow {
	if w == nil {
		return nil
	}
	return &assayv1.BeltWindow{
		Part:      FromBox(w.Part),
		Place:     FromBox(w.Place()),
		Origin:    &assayv1.Point{X: w.Origin.X, Y: w.Origin.Y},
		Cut:       w.Cut,
		VideoTime: FromDuration(w.VideoTime),
	}
}

func toBeltWindow(m *assayv1.BeltWindow) *inspection.BeltWindow {
	if m == nil {
		return nil
	}
	return &inspection.BeltWindow{
		Part:      ToBox(m.GetPart()),
		Origin:    ToPoint(m.GetOrigin()),
		Cut:       m.GetCut(),
		VideoTime: ToDuration(m.GetVideoTime()),
	}
}

// trueOrAbsent keeps a flag that only belts have out of every other result.
func trueOrAbsent(flag bool) *bool {
	if !flag {
		return nil
	}
	return &flag
}
