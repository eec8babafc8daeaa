package proto

import (
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromLocalTime formats a frame's local capture time (Frame.LocalTime) as text without a time zone. The zero time gives
// "".
func FromLocalTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.DateTime + ".999999999")
}

func toLocalTime(text string) time.Time {
	t, _ := time.Parse(time.DateTime, text) // A parse error leaves the zero time, which means unknown.
	return t
}

// FromOptics converts the identity of a frame's camera, sensor and calibration to a protobuf message.
func FromOptics(o inspection.Optics) *assayv1.Optics {
	return &assayv1.Optics{Camera: o.Camera, Sensor: o.Sensor, Calibration: int32(o.Calibration)}
}

// FromPoint converts a point.
func FromPoint(p inspection.Point) *assayv1.Point { return &assayv1.Point{X: p.X, Y: p.Y} }

// ToPoint is the inverse of FromPoint.
func ToPoint(m *assayv1.Point) inspection.Point { return inspection.Point{X: m.GetX(), Y: m.GetY()} }

// FromEdge converts an edge to its message.
func FromEdge(e inspection.Edge) *assayv1.Edge {
	return &assayv1.Edge{From: FromPoint(e.From), To: FromPoint(e.To), Radius: e.Radius}
}

func toEdge(m *assayv1.Edge) inspection.Edge {
	return inspection.Edge{From: ToPoint(m.GetFrom()), To: ToPoint(m.GetTo()), Radius: m.GetRadius()}
}
