package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromJobOrders returns the messages for job orders.
func FromJobOrders(orders []inspection.JobOrder) []*assayv1.JobOrder {
	return MapSlice(orders, FromJobOrder)
}

// FromJobOrder converts a job order, which sets a station's recipe and lot, to a protobuf message.
func FromJobOrder(o inspection.JobOrder) *assayv1.JobOrder {
	return &assayv1.JobOrder{
		Line:       o.Line,
		Station:    o.Station,
		Lot:        o.Lot,
		WorkOrder:  o.WorkOrder,
		Product:    o.Product,
		Recipe:     o.Recipe,
		Expected:   FromInt(o.Expected),
		Count:      FromInt(o.Count),
		Time:       FromTime(o.At),
		By:         o.By,
		Peer:       o.Peer,
		RecipeKept: o.RecipeKept,
		Expiry:     o.Expiry,
		Fields:     o.Fields.Map(),
	}
}
