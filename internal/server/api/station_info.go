package api

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromStationInfo converts a station to its API message, leaving the Handshake field unset.
func FromStationInfo(s readiness.StationInfo) *assayv1.Station {
	m := &assayv1.Station{
		Line:         s.Line,
		Station:      s.Station,
		Mode:         assayv1.StationMode_STATION_MODE_PRODUCTION,
		Cause:        string(s.Cause),
		Reason:       s.Reason,
		Problem:      FromProblem(s.Problem),
		Armed:        s.Armed,
		Stopped:      s.Stopped,
		Warning:      s.Warning.Text,
		CodedWarning: proto.FromProblem(s.Warning),
		ModeRevision: int64(s.Mode.Since),
		Retired:      s.Retired,
	}
	if s.Mode.Mode == inspection.ModeSetup {
		m.Mode = assayv1.StationMode_STATION_MODE_SETUP
	}
	if s.Mode.Since != 0 && (s.Mode.Mode != inspection.ModeRemoved || s.Retired) {
		m.ModeChange = &assayv1.ModeChange{Time: proto.FromTime(s.Mode.At), By: s.Mode.By, Reason: s.Mode.Reason}
	}
	if s.Order.Count > 0 {
		m.Job = proto.FromJobOrder(s.Order)
	}
	for _, c := range s.Cameras {
		views := c.Views
		if len(views) == 0 {
			views = []string{c.View}
		}
		m.Cameras = append(m.Cameras, &assayv1.StationCamera{
			Name:   c.Key.Camera,
			Host:   c.Host,
			Views:  slices.DeleteFunc(slices.Clone(views), func(view string) bool { return view == "" }),
			Recipe: c.Recipe,
			Fault:  c.Fault,
		})
	}
	return m
}

// FromProblem converts a problem to its API message. It returns nil for the zero value.
func FromProblem(p readiness.Problem) *assayv1.Problem {
	if p.Code == "" {
		return nil
	}
	return &assayv1.Problem{Code: p.Code, Subject: p.Subject}
}
