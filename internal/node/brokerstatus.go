package node

import (
	"cmp"
	"context"
	"time"

	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/delivery"
)

// brokerReadiness returns the readiness of this node and of each station that it knows. The result is published as the
// node's MQTT status message.
func (n *Node) brokerReadiness(ctx context.Context) delivery.Readiness {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // the status must be published even if the database hangs
	defer cancel()
	reasons, _ := n.catalog.Readiness()
	r := delivery.Readiness{Ready: len(reasons) == 0 && !n.recordingStatus().DiskFailing}
	for _, at := range n.knownStations() {
		cameras := n.cameras.ListByStation(at.line, at.name)
		var connected time.Time
		if len(cameras.Local) > 0 {
			connected = cameras.Local[0].Since
		}
		s := n.stationJob(ctx, at, connected)
		status := n.stationStatus(at, cameras)
		s.Ready = status.Ready()
		s.Reason = status.Reason
		r.Stations = append(r.Stations, s)
	}
	return r
}

// stationJob returns the recipe and lot that a station is working on. It takes them from the job order or from the last
// inspected part, whichever is newer, because cameras can send their own recipe and lot.
func (n *Node) stationJob(ctx context.Context, at station, connected time.Time) delivery.Station {
	order := n.jobs.Order(at.line, at.name)
	s := delivery.Station{
		Line:    at.line,
		Station: at.name,
		Recipe:  order.Recipe,
		Lot:     order.Lot,
	}
	if connected.IsZero() {
		return s
	}
	page, err := n.store.ListRuns(ctx, trace.RunQuery{
		Line:    at.line,
		Station: at.name,
		From:    n.store.WallClock().Add(-time.Since(connected) - time.Second),
		Limit:   1,
	})
	if err == nil && len(page.Runs) > 0 && page.Runs[0].First.After(order.At) {
		s.Recipe = cmp.Or(page.Runs[0].Recipe, s.Recipe)
		s.Lot = cmp.Or(page.Runs[0].Lot, s.Lot)
	}
	return s
}
