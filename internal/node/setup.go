package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/cached"
	"github.com/assay-vision/assay/internal/store"
)

const (
	// listedFor is how long a station with no camera, job order or configuration is still listed after its last
	// inspection.
	listedFor = 7 * 24 * time.Hour
	// recentStationsAge is how long the list of recently active stations is cached.
	recentStationsAge = 30 * time.Second
	setupSweepEvery   = 30 * time.Second
)

func (n *Node) startSetupTasks(ctx context.Context, work *sync.WaitGroup) {
	if n.journal != nil {
		work.Go(func() { n.store.FollowModes(ctx) })
	}
	work.Go(func() {
		sweep := func(ctx context.Context) error { return n.store.SweepSetupFrames(ctx, n.images.Discard) }
		syncutil.Repeat(ctx, setupSweepEvery, n.log, "old setup frames cannot be deleted", sweep)
	})
}

// productionOrders returns the current job orders. A station in setup mode gets an empty order, because it is not
// expected to produce parts.
func (n *Node) productionOrders() []inspection.JobOrder {
	orders := n.jobs.current()
	for i, o := range orders {
		if n.store.InSetup(o.Line, o.Station) {
			orders[i] = inspection.JobOrder{Line: o.Line, Station: o.Station}
		}
	}
	return orders
}

// stationDirectory implements api.StationDirectory.
type stationDirectory struct {
	*store.Store
	node   *Node
	recent *cached.Value[[]store.StationName]
}

func newStationDirectory(n *Node) stationDirectory {
	return stationDirectory{n.store, n, cached.New[[]store.StationName](recentStationsAge)}
}

func (d stationDirectory) Stations(ctx context.Context) (all []readiness.StationInfo, _ error) {
	// Ignore errors, so that the stations known locally are still listed during a database outage.
	recent, _ := d.recent.Get(ctx, func(ctx context.Context) ([]store.StationName, error) {
		return d.RecentStations(ctx, d.WallClock().Add(-listedFor))
	})
	names := d.node.knownStations()
	for _, name := range recent {
		names = append(names, station{name.Line, name.Station})
	}
	for _, at := range d.node.removedStations() {
		// A station that never had a part leaves no trace.
		if produced, _ := d.HasProduced(ctx, at.line, at.name); produced {
			names = append(names, at)
		}
	}
	for _, at := range sortStations(names) {
		all = append(all, d.describe(ctx, at))
	}
	return all, ctx.Err()
}

func (d stationDirectory) Station(ctx context.Context, line, name string) (info readiness.StationInfo, _ error) {
	at := station{line, name}
	if !slices.Contains(d.node.knownStations(), at) {
		produced, err := d.HasProduced(ctx, line, name)
		if err != nil {
			return info, err
		}
		if !produced {
			return info, fmt.Errorf("station %s/%s: %w: 'assay stations' lists them",
				line, name, inspection.ErrNotFound)
		}
	}
	info = d.describe(ctx, at)
	if info.Mode.Mode != inspection.ModeSetup {
		return info, nil
	}
	// The error is ignored here, because the node's status already reports database errors.
	if nodes, _ := d.CutOffNodes(ctx, line, name); len(nodes) > 0 {
		info.Warning = inspection.Problemf("SETUP_UNKNOWN_TO_NODE",
			"node %s has a camera of this station and does not reach the database, so it may "+
				"not know of the setup mode: do not rely on that camera's outputs", strings.Join(nodes, ", ")).
			With("nodes", strings.Join(nodes, ", "))
	}
	return info, nil
}

// takesCalls reports whether a station's newest image came in a single call, and no camera has left the station lately.
func (d stationDirectory) takesCalls(ctx context.Context, at station) bool {
	newest, err := d.node.store.NewestResult(ctx, at.line, at.name, nil)
	return err == nil && newest.Frame.Key.IsCall() && !d.node.cameras.ListByStation(at.line, at.name).Left
}

// describe returns a station's status, mode, job order and cameras. Unlike Node.stationStatus, it ignores which node
// each camera is connected to, so that all nodes give the same answer.
func (d stationDirectory) describe(ctx context.Context, at station) readiness.StationInfo {
	cameras := d.node.cameras.ListByStation(at.line, at.name).All()
	s := d.node.stationInputs(at, readiness.StationCameras{Local: cameras})
	s.Setup = false
	s.Holder = nil
	s.TakesCalls = len(cameras) == 0 && !s.Armed && d.takesCalls(ctx, at)
	checks := d.KnownChallenges(trace.ChallengeQuery{Line: at.line, Station: at.name})
	status := s.Status()
	if len(cameras) == 0 && !s.TakesCalls {
		status.Reason = "no camera is connected: add one, or start its client and check its network"
	}
	return d.withHistory(ctx, readiness.StationInfo{
		StationStatus: status,
		Mode:          d.Mode(at.line, at.name),
		Order:         s.Order,
		Cameras:       cameras,
		Armed:         s.Armed,
		Stopped:       slices.ContainsFunc(checks, func(c trace.ChallengeStatus) bool { return c.Stopped }),
	})
}
