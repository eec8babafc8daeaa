package node

import (
	"context"
	"errors"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/pipeline"
)

// withHistory completes a station's description by what only its newest result can tell: whether it is retired, and
// whether it lacks a recipe. It asks the database only about the few stations for which either is possible.
func (d stationDirectory) withHistory(ctx context.Context, info readiness.StationInfo) readiness.StationInfo {
	isRemoved := d.node.isRemoved(station{info.Line, info.Station})
	if !isRemoved && !mayLackRecipe(info) {
		return info
	}
	newest, err := d.NewestResult(ctx, info.Line, info.Station, info.Cameras)
	// A station that is fed by single calls has neither a camera nor an order, so only a result brings it back.
	info.Retired = isRemoved && !newest.Received.After(info.Mode.At)
	if isRemoved || err != nil && !errors.Is(err, inspection.ErrNotFound) {
		return info
	}
	// Frames may name their own recipe. A PLC is therefore not told of a missing recipe: it would never trigger the
	// frame that proves otherwise.
	hadRecipe := newest.Frame.Recipe != "" && newest.Frame.Recipe != inspection.NoRecipe
	hasOrderEnded := info.Order.IsEmpty() && newest.Received.Before(info.Order.At)
	if !hadRecipe || hasOrderEnded {
		info.Cause = readiness.CauseRecipe
		info.Problem = readiness.Problem{Code: string(pipeline.NoRecipeProblem.Code)}
		info.Reason = pipeline.NoRecipeProblem.Text
	}
	return info
}

// mayLackRecipe reports whether neither the job order nor a camera names a recipe, and the station has no other fault.
func mayLackRecipe(info readiness.StationInfo) bool {
	namesRecipe := func(c inspection.CameraConn) bool { return c.Recipe != "" }
	return len(info.Cameras) > 0 && info.Order.Recipe == "" && !slices.ContainsFunc(info.Cameras, namesRecipe) &&
		(info.Ready() || info.Cause == readiness.CauseRecipe || info.Problem.Code == readiness.CodeBacklog)
}

// removedStations returns the stations that were removed or retired, and have no camera, PLC or job order.
func (n *Node) removedStations() (all []station) {
	for _, mode := range n.store.Modes() {
		all = append(all, station{mode.Line, mode.Station})
	}
	return slices.DeleteFunc(all, func(at station) bool { return !n.isRemoved(at) })
}

// isRetired is isRemoved for a caller that has the station's two names.
func (n *Node) isRetired(line, name string) bool { return n.isRemoved(station{line, name}) }
