package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/delivery"
	"github.com/assay-vision/assay/inspection"
)

// brokerReadiness lists the stations that have a job order, or a camera at this node, for the retained MQTT status.
func (n *Node) brokerReadiness(ctx context.Context) delivery.Readiness {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // the status must go out while the database is away
	defer cancel()
	reasons, _ := n.catalog.Readiness()
	if n.recording().DiskFailing {
		reasons = append(reasons, "the data disk accepts no writes")
	}
	connected := map[station]time.Time{} // since when; zero: no camera
	n.jobs.mu.RLock()
	for at := range n.jobs.history {
		connected[at] = time.Time{}
	}
	n.jobs.mu.RUnlock()
	for _, c := range n.cameras.Connections() {
		if at := (station{c.Key.Line, c.Key.Station}); !c.Closed && connected[at].IsZero() {
			connected[at] = c.Since
		}
	}
	r := delivery.Readiness{Ready: len(reasons) == 0}
	for at, since := range connected {
		s := n.stationWork(ctx, at, since)
		switch _, _, err := n.catalog.Resolve(s.Recipe); {
		case !r.Ready:
			s.Reason = reasons[0]
		case s.Recipe != "" && err != nil:
			s.Reason = err.Error()
		case since.IsZero():
			s.Reason = "no camera is connected to this node"
		default:
			s.Ready = true
		}
		r.Stations = append(r.Stations, s)
	}
	slices.SortFunc(r.Stations, func(a, b delivery.Station) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Station, b.Station))
	})
	return r
}

// stationWork returns the recipe and lot of the job order, or of a part that came after it: cameras may state their
// own.
func (n *Node) stationWork(ctx context.Context, at station, connected time.Time) delivery.Station {
	order := n.jobs.Order(at.line, at.name)
	s := delivery.Station{Line: at.line, Station: at.name, Recipe: order.Recipe, Lot: order.Lot}
	if connected.IsZero() {
		return s
	}
	page, err := n.store.ListParts(ctx, inspection.PartQuery{Line: at.line, Station: at.name, From: n.store.Wall().Add(-time.Since(connected) - time.Second), Limit: 1})
	if err == nil && len(page.Parts) > 0 && page.Parts[0].First.After(order.At) {
		s.Recipe, s.Lot = cmp.Or(page.Parts[0].Recipe, s.Recipe), cmp.Or(page.Parts[0].Lot, s.Lot)
	}
	return s
}
