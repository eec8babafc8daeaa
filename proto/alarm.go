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
	}
}

// AlarmJSON writes an alarm as GET /v1/alarms does.
func AlarmJSON(a inspection.Alarm) ([]byte, error) {
	return protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(FromAlarm(a))
}
