// Package cfx converts parts and alarms into messages of IPC-CFX (IPC-2591), a standard for exchanging data in
// electronics factories. The package does no I/O.
// Names and values follow the classes in github.com/IPCConnectedFactoryExchange/CFX. The JSON property "$type" is never
// written, because the Java implementation of CFX refuses that property.
package cfx

import (
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/assay-vision/assay/internal/report/alarm"
)

const version = "1.7"

// Envelope is a CFX message, ready for encoding/json.
type Envelope struct {
	MessageName string    `json:"MessageName"`
	Version     string    `json:"Version"`
	TimeStamp   time.Time `json:"TimeStamp"` // TimeStamp is left for the sending code to set.
	// UniqueID is a GUID that stays the same if the message is sent again.
	UniqueID string `json:"UniqueID"`
	// Source is the sender's name, which CFX calls its handle.
	Source      string `json:"Source"`
	MessageBody any    `json:"MessageBody"`
}

// Topic returns the namespace of the message.
func (e Envelope) Topic() string {
	return e.MessageName[:max(0, strings.LastIndex(e.MessageName, "."))]
}

func envelope(name, source, id string, body any) Envelope {
	return Envelope{
		MessageName: name,
		Version:     version,
		UniqueID:    guid("message/" + id),
		Source:      source,
		MessageBody: body,
	}
}

func guid(name string) string {
	return uuid.NewSHA1(uuid.NameSpaceURL, []byte("assay:"+name)).String()
}

type fault struct {
	Cause       string    `json:"Cause"`
	Severity    string    `json:"Severity"`
	FaultCode   string    `json:"FaultCode"`
	ID          string    `json:"FaultOccurrenceId"`
	Description string    `json:"Description"`
	OccurredAt  time.Time `json:"OccurredAt"`
}

// Fault returns FaultOccurred for a raised alarm, and FaultCleared for a cleared one. The severity is Warning, because
// an alarm does not stop the station.
func Fault(source string, a alarm.Alarm) Envelope {
	if !a.Active() {
		return envelope("CFX.ResourcePerformance.FaultCleared", source, a.EventID(),
			map[string]string{"FaultOccurrenceId": a.ID})
	}
	f := fault{
		Cause:       "SoftwareFailure",
		Severity:    "Warning",
		FaultCode:   string(a.Kind),
		ID:          a.ID,
		Description: a.Message,
		OccurredAt:  a.RaisedAt.UTC(),
	}
	if a.Kind == alarm.ConsecutiveDefects || a.Kind == alarm.RepeatedLocation {
		f.Cause = "QualityCheck"
	}
	return envelope("CFX.ResourcePerformance.FaultOccurred", source, a.EventID(), map[string]fault{"Fault": f})
}
