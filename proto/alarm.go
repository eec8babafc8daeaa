package proto

import (
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromAlarms returns the messages for alarms.
func FromAlarms(alarms []inspection.Alarm) []*assayv1.Alarm {
	return mapSlice(alarms, FromAlarm)
}

// FromAlarm returns the message for an alarm.
func FromAlarm(a inspection.Alarm) *assayv1.Alarm {
	return &assayv1.Alarm{
		Id:        a.ID,
		Kind:      string(a.Kind),
		State:     enumByName[assayv1.AlarmState](a.State()),
		Line:      a.Line,
		Station:   a.Station,
		Node:      a.Node,
		Subject:   a.Subject,
		Message:   a.Message,
		RaisedAt:  FromTime(a.RaisedAt),
		ClearedAt: FromTime(a.ClearedAt),
		Event:     a.Event,

		AcknowledgedBy: a.AcknowledgedBy,
		AcknowledgedAt: FromTime(a.AcknowledgedAt),
	}
}

// FromAlarmRules returns the messages for rules.
func FromAlarmRules(rules []inspection.AlarmRule) []*assayv1.AlarmRule {
	return mapSlice(rules, func(r inspection.AlarmRule) *assayv1.AlarmRule {
		return &assayv1.AlarmRule{
			Kind:     string(r.Kind),
			Line:     r.Line,
			Station:  r.Station,
			Disabled: r.Disabled,
			Count:    int32(r.Count),
			Of:       int32(r.Of),
			RadiusPx: r.Radius,
			Duration: FromDuration(r.For),
			Days:     r.Days,
		}
	})
}

// ToAlarmRules is the inverse of FromAlarmRules.
func ToAlarmRules(rules []*assayv1.AlarmRule) []inspection.AlarmRule {
	return mapSlice(rules, func(r *assayv1.AlarmRule) inspection.AlarmRule {
		return inspection.AlarmRule{
			Kind:     inspection.AlarmKind(r.GetKind()),
			Line:     r.GetLine(),
			Station:  r.GetStation(),
			Disabled: r.GetDisabled(),
			Count:    int(r.GetCount()),
			Of:       int(r.GetOf()),
			Radius:   r.GetRadiusPx(),
			For:      ToDuration(r.GetDuration()),
			Days:     r.GetDays(),
		}
	})
}

// AlarmJSON writes an alarm as GET /v1/alarms does.
func AlarmJSON(a inspection.Alarm) ([]byte, error) {
	return protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(FromAlarm(a))
}
