package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// StationInfo is the overview of a station that engineers see.
type StationInfo struct {
	StationStatus // StationStatus is the readiness that the station would have outside setup mode.
	Mode          inspection.ModeChange
	Order         inspection.JobOrder
	Cameras       []inspection.CameraConn
	Armed         bool
	// Stopped is true if the station is blocked because a challenge failed or is overdue.
	Stopped bool
	// Retired is true if the station was removed, and has not been used since.
	Retired bool
	Warning inspection.Problem // Warning is set if some node may not know yet that the station is in setup mode.
}

// RecordingStatus describes whether a node can record results. Cameras use it to choose a node; see Welcome in
// inspection.proto.
type RecordingStatus struct {
	DiskFailing  bool
	DatabaseAway bool
	CutOff       bool // this node cannot reach the database, but another node can
}

// StationCameras lists the connections of a station's production cameras.
type StationCameras struct {
	Local  []inspection.CameraConn // Local lists the cameras connected to this node, oldest connection first.
	Remote []inspection.CameraConn // Remote lists the cameras connected to other nodes.
	// Left is true if a camera recently disconnected from this node. It ignores cameras that do not send status
	// reports.
	Left bool
}

// All returns the connections at all nodes.
func (s StationCameras) All() []inspection.CameraConn { return slices.Concat(s.Local, s.Remote) }

// StopCause is the category of problem that makes a station not ready.
type StopCause string

// The possible causes. A ready station has an empty cause.
const (
	CauseCamera StopCause = "CAMERA" // a camera is missing, or cannot take images
	// CauseRecipe means that a recipe is missing or not ready. It is also used if a camera names a recipe other than
	// the one selected for the station.
	CauseRecipe StopCause = "RECIPE"
	CauseNode   StopCause = "NODE"  // the node cannot record, or cannot drive the station
	CauseSetup  StopCause = "SETUP" // the station is in setup mode
)

// Problem is a machine-readable message that clients translate for display. The codes are part of the API, so never
// rename them.
type Problem struct {
	Code    string
	Subject string // Subject names the camera, view or recipe that has the problem. It may be empty.
}

// StationStatus says whether a station is ready, as seen by one node. PLCs, MQTT, the web console and the status API
// all receive this status.
type StationStatus struct {
	Line, Station string
	Cause         StopCause
	Problem       Problem
	Reason        string // human-readable explanation, including the remedy
	// Unused is true if the station is simply not in use on this node: no camera is connected here, and none is
	// expected.
	Unused bool
	// WrongSettings describes a camera that is not using the settings that its recipe requires. It is filled in even if
	// Reason reports another problem.
	WrongSettings string
}

// Ready reports whether a good part that arrives now can pass.
func (s StationStatus) Ready() bool { return s.Cause == "" }

// Station holds the inputs of a station's readiness check.
type Station struct {
	Line, Name string
	// Armed is true if a line controller, such as a PLC, requests each inspection.
	Armed bool
	Setup bool // Setup is true if the station is in setup mode.
	// TakesCalls is true if the station gets its images in single calls, and so needs no connected camera.
	TakesCalls bool
	// Holder is the node that has the station's lease. Only Armed stations in a cluster have one.
	Holder    *inspection.StationHolder
	Order     inspection.JobOrder
	Cameras   StationCameras
	Recipes   []inspection.RecipeStatus // all recipes on this node
	Recording RecordingStatus
	// IOModule describes a problem that keeps the station's I/O module from signalling OK. It is empty if the module
	// works or the station has none.
	IOModule string
	// Unlisted is a message if the station's PLC gets no OK because the station is missing from arming.stations.
	Unlisted string
	// Takeover is a message if the node was restored and has not taken over yet. It explains a missing camera or I/O
	// module, but does not itself stop a station.
	Takeover string
}

// Status returns the station's readiness, with the first reason if it is not ready.
func (s Station) Status() StationStatus {
	status := s.checkCameras()
	settings := s.checkSettings()
	switch {
	case s.Setup:
		status = notReady(CauseSetup, "SETUP", "",
			"the station is in setup mode, and passes no part until an engineer lets it go live")
	case s.Unlisted != "":
		status = notReady(CauseNode, "NOT_LISTED", "", "%s", s.Unlisted)
	case !status.Ready():
	case len(s.Cameras.Local) == 0 && !s.TakesCalls:
		status = notReady(CauseCamera, "NO_CAMERA", "",
			"no camera is connected to this node: start the camera's client, and check its network")
		status.Unused = len(s.Cameras.Remote) > 0 || !s.Armed && !s.Cameras.Left
	case s.Recording.DiskFailing:
		status = notReady(CauseNode, "DISK", "", "the data disk accepts no writes: free some space, or replace it")
	case s.Recording.DatabaseAway:
		status = notReady(CauseNode, "DATABASE", "",
			"the shared database is unreachable: check the server that record.url names")
	case s.IOModule != "":
		status = notReady(CauseNode, "IO_MODULE", "", "%s", s.IOModule)
	default:
		status = cmp.Or(s.checkRecipes(), s.checkHolder(), settings, s.checkBacklog())
	}
	if s.Takeover != "" && slices.Contains([]string{"NO_CAMERA", "NO_VIEW", "IO_MODULE"}, status.Problem.Code) {
		status.Problem = Problem{Code: "TAKEOVER"}
		status.Reason = s.Takeover
	}
	status.WrongSettings = settings.Reason
	status.Line = s.Line
	status.Station = s.Name
	return status
}

func notReady(cause StopCause, code, subject, format string, args ...any) StationStatus {
	return StationStatus{Cause: cause, Problem: Problem{code, subject}, Reason: fmt.Sprintf(format, args...)}
}

// checkHolder checks that this node has the station's lease, if the station needs one. The PLC's requests go to the
// lease holder, so the images must arrive there too.
func (s Station) checkHolder() (ready StationStatus) {
	switch h := s.Holder; {
	case h == nil, h.Confirmed:
		return ready
	case h.Here:
		return notReady(
			CauseNode,
			"HOLDER",
			"",
			"this node no longer runs the station: check the server that record.url names",
		)
	case h.Node == "":
		return notReady(CauseNode, "HOLDER", "",
			"no node runs the station yet: if this lasts, check the server that record.url names")
	default:
		return notReady(CauseNode, "HOLDER", "", "node %s runs the station, but a camera is connected to this node: "+
			"if this lasts, let the camera reach that node", h.Node)
	}
}

// CodeBacklog is the problem code for a station that works but has fallen behind: image files are waiting in a camera's
// watched folder.
const CodeBacklog = "BACKLOG"

// hasBacklog reports whether a camera has image files waiting in its watched folder. The camera agent signals this with
// a Fault text that starts with "backlog: ".
func hasBacklog(c inspection.CameraConn) bool { return strings.HasPrefix(c.Fault, "backlog: ") }

// TakesImages reports whether a camera is working. A camera that is merely behind with its image files counts as
// working.
func TakesImages(c inspection.CameraConn) bool { return c.Fault == "" || hasBacklog(c) }

// checkBacklog reports the station as not ready while a camera has a backlog, because a new part would be judged late.
// It runs last, so that it does not mask a real fault.
func (s Station) checkBacklog() (ready StationStatus) {
	for _, c := range s.Cameras.All() {
		if hasBacklog(c) {
			return notReady(CauseCamera, CodeBacklog, c.Key.Camera, "camera %s: %s", c.Key.Camera, c.Fault)
		}
	}
	return ready
}

// checkCameras checks that the station's cameras work and cover every required view. It includes cameras connected to
// other nodes, because their images belong to the same part.
func (s Station) checkCameras() (ready StationStatus) {
	cameras := s.Cameras.All()
	for _, c := range cameras {
		// A camera's old connection stays listed for a while after it reconnects. So a camera is faulty only if none of
		// its connections works.
		works := func(other inspection.CameraConn) bool {
			return other.Key.Camera == c.Key.Camera && TakesImages(other)
		}
		switch {
		case !TakesImages(c) && !slices.ContainsFunc(cameras, works):
			return notReady(CauseCamera, "CAMERA_FAULT", c.Key.Camera, "camera %s: %s", c.Key.Camera, c.Fault)
		case TakesImages(c) && s.Order.Contradicts(c.Recipe):
			return notReady(CauseRecipe, "WRONG_RECIPE", c.Key.Camera,
				"camera %s names recipe %q, and the job order %q: let the camera name no recipe, or correct the order",
				c.Key.Camera, c.Recipe, s.Order.Recipe)
		}
	}
	for _, c := range cameras {
		recipe := s.recipe(cmp.Or(c.Recipe, s.Order.Recipe)).Recipe
		for _, view := range recipe.PartSpec().Views {
			showsView := func(c inspection.CameraConn) bool { return c.View == "" || c.View == view }
			if !slices.ContainsFunc(cameras, showsView) {
				return notReady(CauseCamera, "NO_VIEW", view,
					"recipe %q requires view %q, and no camera of that view is connected: "+
						"start its client, and check its settings", recipe.Name, view)
			}
		}
	}
	return ready
}

// checkRecipes checks the recipes of the cameras that are connected to this node.
func (s Station) checkRecipes() (ready StationStatus) {
	for _, c := range s.Cameras.Local {
		name := cmp.Or(c.Recipe, s.Order.Recipe)
		isReady := func(r inspection.RecipeStatus) bool { return r.Ready }
		switch {
		case name != "" && !s.recipe(name).Warm():
			return notReady(CauseRecipe, "RECIPE_NOT_READY", name,
				"recipe %q is missing or not ready: see 'assay recipes'", name)
		case s.Armed && s.recipe(name).Recipe != nil && s.recipe(name).Recipe.Belt != nil:
			return notReady(CauseRecipe, "BELT_ARMED", name, "recipe %q has a belt, on which a part can pass unseen, "+
				"so its station cannot be armed: remove the station's PLC, or use a trigger instead of the belt", name)
		// If the camera names no recipe, at least one recipe must be ready.
		case !slices.ContainsFunc(s.Recipes, isReady):
			return notReady(CauseRecipe, "RECIPE_NOT_READY", "", "no recipe is ready: see 'assay recipes'")
		}
	}
	return ready
}

// recipe returns the status of the named recipe, or the zero value if the node does not have it.
func (s Station) recipe(name string) inspection.RecipeStatus {
	for _, r := range s.Recipes {
		if r.Recipe.Name == name {
			return r
		}
	}
	return inspection.RecipeStatus{}
}
