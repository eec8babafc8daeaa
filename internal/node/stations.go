package node

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/readiness"
)

// knownStations returns all stations that this node knows of, sorted by line and name. It collects them from the
// configuration, the job orders, the cameras and the stored station modes. Removed stations are omitted.
func (n *Node) knownStations() (all []station) {
	for _, name := range n.armingConfig(n.settings.Current()).Stations {
		all = append(all, station{name.Line, name.Station})
	}
	for _, order := range n.jobs.current() {
		all = append(all, station{order.Line, order.Station})
	}
	for _, camera := range n.cameras.ListNames() {
		all = append(all, station{camera.Line, camera.Station})
	}
	for _, mode := range n.store.Modes() {
		all = append(all, station{mode.Line, mode.Station})
	}
	return slices.DeleteFunc(sortStations(all), n.isRemoved)
}

// isRemoved reports whether a station has been removed and is still unused. A new camera, PLC or job order brings the
// station back.
func (n *Node) isRemoved(at station) bool {
	return n.store.Mode(at.line, at.name).Mode == inspection.ModeRemoved &&
		n.jobs.Order(at.line, at.name).IsEmpty() && n.stations.Station(at.line, at.name) == nil &&
		len(n.cameras.ListByStation(at.line, at.name).All()) == 0
}

// camerasRunning returns the cameras on any node that currently inspect with the named recipe.
func (n *Node) camerasRunning(recipe string) (running []inspection.CameraConn) {
	for _, at := range n.knownStations() {
		for _, c := range n.cameras.ListByStation(at.line, at.name).All() {
			if cmp.Or(c.Recipe, n.jobs.Order(at.line, at.name).Recipe) == recipe {
				running = append(running, c)
			}
		}
	}
	return running
}

// sortStations sorts by line and name, and removes duplicates.
func sortStations(all []station) []station {
	slices.SortFunc(all, func(a, b station) int {
		return cmp.Or(cmp.Compare(a.line, b.line), cmp.Compare(a.name, b.name))
	})
	return slices.Compact(all)
}

// stationStatus returns whether a station is ready to inspect, and if not, why not. It does no I/O.
func (n *Node) stationStatus(at station, cameras readiness.StationCameras) readiness.StationStatus {
	return n.stationInputs(at, cameras).Status()
}

func (n *Node) stationInputs(at station, cameras readiness.StationCameras) readiness.Station {
	var holder *inspection.StationHolder
	if h, shared := n.stations.Holder(at.line, at.name); shared {
		holder = &h
	}
	return readiness.Station{
		Holder:    holder,
		Line:      at.line,
		Name:      at.name,
		Armed:     n.stations.Station(at.line, at.name) != nil,
		Setup:     n.store.InSetup(at.line, at.name),
		Order:     n.jobs.Order(at.line, at.name),
		Cameras:   cameras,
		Recipes:   n.catalog.Recipes(),
		Recording: n.recordingStatus(),
		Takeover:  n.takeover.Problem(),
		Unlisted:  n.unlistedProblem(arming.Name{Line: at.line, Station: at.name}),
		IOModule:  n.ioModules.Problem(arming.Name{Line: at.line, Station: at.name}),
	}
}

// stationsInUse returns the station statuses to show to users. It omits a station that runs on another node, or that is
// known only from an old job order. Such a station would always appear as not ready.
func (n *Node) stationsInUse() (all []readiness.StationStatus) {
	for _, at := range n.knownStations() {
		if status := n.stationStatus(at, n.cameras.ListByStation(at.line, at.name)); !status.Unused {
			all = append(all, status)
		}
	}
	return all
}

// recipeMismatchWarnings warns about cameras whose recipe differs from that of their station's job order.
//
// It looks only at orders that inherited their recipe from the previous order (RecipeKept). Other orders enforce their
// recipe, so a mismatch there cannot let parts pass unnoticed.
func (n *Node) recipeMismatchWarnings() (warnings []inspection.Problem) {
	for _, order := range n.jobs.current() {
		if !order.RecipeKept {
			continue
		}
		for _, c := range n.cameras.ListByStation(order.Line, order.Station).All() {
			if c.Recipe != "" && c.Recipe != order.Recipe {
				warnings = append(warnings, inspection.Problemf("CAMERA_OTHER_RECIPE",
					"camera %s inspects by recipe %q, and the last job order that "+
						"named one said %q: name the right recipe in the order, or clear it with an empty order",
					c.Key.CameraName(), c.Recipe, order.Recipe).
					AtCamera(c.Key.CameraName()).With("used", c.Recipe).With("ordered", order.Recipe))
			}
		}
	}
	return inspection.SortProblems(warnings)
}
