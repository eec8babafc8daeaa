package proto

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromPartSummary builds the message that tells a PLC which defect and measurements were found on a part. The API calls
// the summary PartFindings. FromPartSummary returns nil if the part has no verdict yet.
func FromPartSummary(s trace.ArmState) *assayv1.PartFindings {
	if s.Phase != inspection.ArmDecided {
		return nil
	}
	var values []*assayv1.PartValue
	if s.Summary.Values != nil {
		for _, v := range *s.Summary.Values {
			values = append(values, &assayv1.PartValue{View: v.View, Region: v.Region, Value: FromValue(v.Value)})
		}
	}
	return &assayv1.PartFindings{
		DefectClass:  s.Summary.Class,
		DefectCode:   s.Summary.Code,
		DefectNumber: uint32(s.Summary.DefectNumber()),
		FailedTools:  s.Summary.FailedTools,
		ReadSerial:   s.Summary.ReadSerial,
		Values:       values,
		PlcValues:    FromPLCValues(s.Summary.PLCValues),
	}
}

// FromPLCValues converts the measurements that are reported to a PLC into protobuf messages. Unused entries at the end
// of the array are omitted.
func FromPLCValues(values [inspection.MaxPLCValues]inspection.PLCValue) (messages []*assayv1.PlcValue) {
	used := len(values)
	for used > 0 && values[used-1] == (inspection.PLCValue{}) {
		used--
	}
	for _, v := range values[:used] {
		m := &assayv1.PlcValue{Name: v.Ref.String(), Unit: v.Unit}
		if v.Valid {
			m.Number = new(v.Number)
		}
		messages = append(messages, m)
	}
	return messages
}
