package proto

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromUnobserved converts a period to the report that a camera sends at the time `now`. The caller sets Report.
func FromUnobserved(p inspection.UnobservedPeriod, now time.Time) *assayv1.Unobserved {
	m := &assayv1.Unobserved{
		Number:   p.Key.Seq,
		Age:      durationpb.New(now.Sub(p.From)),
		Duration: durationpb.New(p.Duration),
		Reason:   string(p.Reason),
		Detail:   p.Detail,
		Recipe:   p.Recipe,
		Lot:      p.Lot,
	}
	if p.VideoTime != nil {
		m.VideoTime = durationpb.New(*p.VideoTime)
	}
	return m
}

// ToUnobserved converts a report that has arrived at the time `now` from the camera session `key`.
func ToUnobserved(key inspection.FrameKey, m *assayv1.Unobserved, now time.Time) inspection.UnobservedPeriod {
	key.Seq = m.GetNumber()
	p := inspection.UnobservedPeriod{
		Key:      key,
		From:     now.Add(-min(max(ToDuration(m.GetAge()), 0), inspection.MaxAge)),
		Duration: ToDuration(m.GetDuration()),
		Reason:   inspection.UnobservedReason(m.GetReason()),
		Detail:   m.GetDetail(),
		Recipe:   m.GetRecipe(),
		Lot:      m.GetLot(),
	}
	if m.GetVideoTime() != nil {
		p.VideoTime = new(ToDuration(m.GetVideoTime()))
	}
	return p
}

// FromBeltSighting converts the answer to a request for boxes. The caller sets Seq.
func FromBeltSighting(s inspection.BeltSighting) *assayv1.Boxes {
	m := &assayv1.Boxes{Violation: s.Violation}
	for _, c := range s.Parts {
		m.Parts = append(m.Parts, &assayv1.FoundPart{Box: FromBox(c.Box), Score: c.Score})
	}
	return m
}

// ToBeltSighting is the inverse of FromBeltSighting. The parts have no class.
func ToBeltSighting(m *assayv1.Boxes) inspection.BeltSighting {
	s := inspection.BeltSighting{Violation: m.GetViolation()}
	for _, part := range m.GetParts() {
		s.Parts = append(s.Parts, inspection.Candidate{Box: ToBox(part.GetBox()), Score: part.GetScore()})
	}
	return s
}
