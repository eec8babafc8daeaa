package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// StationInfo describes a station to an engineer.
type StationInfo struct {
	StationStatus // apart from its mode
	Mode          inspection.ModeChange
	Order         inspection.JobOrder
	Cameras       []inspection.CameraConn
	Armed         bool
	Stopped       bool   // by a check with master parts
	Warning       string // a node may not know of the setup mode
}

// RecordingStatus reports whether a node can record. Cameras choose a node by it; see Welcome in inspection.proto.
type RecordingStatus struct {
	DiskFailing  bool
	DatabaseAway bool
	CutOff       bool // another node has the database that this one has lost
}

// StationCameras are the cameras of a station whose frames count for parts.
type StationCameras struct {
	Local  []inspection.CameraConn // connected to this node, the oldest first
	Remote []inspection.CameraConn // connected to another node
	Left   bool                    // a camera that reported its state disconnected from this node recently
}

// All returns the connections at all nodes.
func (s StationCameras) All() []inspection.CameraConn { return slices.Concat(s.Local, s.Remote) }

// StopCause says who must act when a station is not ready.
type StopCause string

// The causes. A station that is ready has the empty one.
const (
	CauseCamera StopCause = "CAMERA" // a camera is missing, or cannot take images
	CauseRecipe StopCause = "RECIPE" // a recipe cannot judge, or contradicts the job order
	CauseNode   StopCause = "NODE"   // the node cannot record
	CauseSetup  StopCause = "SETUP"  // the station is in setup mode
)

// Problem is a message that a client words in its own language. The codes are part of the API: never rename one.
type Problem struct {
	Code    string
	Subject string // the camera, view or recipe; may be empty
}

// StationStatus is a station's readiness as one node sees it. The PLC, MQTT, the page and the status API all report it.
type StationStatus struct {
	Line, Station string
	Cause         StopCause
	Problem       Problem
	Reason        string // for a person, with the remedy
	// Unused means that the station is not ready only because it has no camera at this node, and none is expected.
	Unused bool
}

// Ready reports whether a good part that arrives now can pass.
func (s StationStatus) Ready() bool { return s.Cause == "" }

// Station holds the inputs of a station's readiness check.
type Station struct {
	Line, Name string
	Armed      bool                      // a line controller announces its parts
	Setup      bool                      // it is in setup mode
	Holder     *inspection.StationHolder // of an armed station in a cluster; else nil
	Order      inspection.JobOrder
	Cameras    StationCameras
	Recipes    []inspection.RecipeStatus // all of this node
	Recording  RecordingStatus
}

// Status returns the station's readiness, with the first reason if it is not ready.
func (s Station) Status() StationStatus {
	status := s.checkCameras()
	switch {
	case s.Setup:
		status = notReady(CauseSetup, "SETUP", "",
			"the station is in setup mode, and passes no part until an engineer lets it go live")
	case !status.Ready():
	case len(s.Cameras.Local) == 0:
		status = notReady(CauseCamera, "NO_CAMERA", "",
			"no camera is connected to this node: start the camera's client, and check its network")
		status.Unused = len(s.Cameras.Remote) > 0 || !s.Armed && !s.Cameras.Left
	case s.Recording.DiskFailing:
		status = notReady(CauseNode, "DISK", "", "the data disk accepts no writes: free some space, or replace it")
	case s.Recording.DatabaseAway:
		status = notReady(CauseNode, "DATABASE", "",
			"the shared database is unreachable: check the server that record.url names")
	default:
		status = cmp.Or(s.checkRecipes(), s.checkHolder(), s.checkBacklog())
	}
	status.Line = s.Line
	status.Station = s.Name
	return status
}

func notReady(cause StopCause, code, subject, format string, args ...any) StationStatus {
	return StationStatus{Cause: cause, Problem: Problem{code, subject}, Reason: fmt.Sprintf(format, args...)}
}

// checkHolder checks that the requests of an armed station meet its images at this node.
func (s Station) checkHolder() (ready StationStatus) {
	switch h := s.Holder; {
	case h == nil, h.Confirmed:
		return ready
	case h.Here:
		return notReady(CauseNode, "HOLDER", "", "this node has lost its lease: check the server that record.url names")
	case h.Node == "":
		return notReady(CauseNode, "HOLDER", "",
			"no node holds the station yet: if this lasts, check the server that record.url names")
	default:
		return notReady(CauseNode, "HOLDER", "", "node %s holds the station, and a camera is connected to this one: "+
			"if this lasts, let the camera reach that node", h.Node)
	}
}

// CodeBacklog is the problem of a station that is sound, but whose folder camera is working through waiting files.
const CodeBacklog = "BACKLOG"

// hasBacklog recognises the state camera.Backlog, which an agent reports as a fault of the form "STATE: DETAIL".
func hasBacklog(c inspection.CameraConn) bool { return strings.HasPrefix(c.Fault, "backlog: ") }

// TakesImages reports whether a camera works. A folder camera with a backlog does.
func TakesImages(c inspection.CameraConn) bool { return c.Fault == "" || hasBacklog(c) }

// checkBacklog tells a line to wait, because a new part would be judged late. It is the last check, so that it hides
// no real fault.
func (s Station) checkBacklog() (ready StationStatus) {
	for _, c := range s.Cameras.All() {
		if hasBacklog(c) {
			return notReady(CauseCamera, CodeBacklog, c.Key.Camera, "camera %s: %s", c.Key.Camera, c.Fault)
		}
	}
	return ready
}

// checkCameras checks the cameras at all nodes, because a part needs every view.
func (s Station) checkCameras() (ready StationStatus) {
	cameras := s.Cameras.All()
	for _, c := range cameras {
		// After a reconnect, a camera's old connection remains listed for a while.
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
		case !slices.ContainsFunc(s.Recipes, isReady): // without a name, its frames may select any recipe
			return notReady(CauseRecipe, "RECIPE_NOT_READY", "", "no recipe is ready: see 'assay recipes'")
		}
	}
	return ready
}

// recipe returns the zero value for a recipe that the node lacks.
func (s Station) recipe(name string) inspection.RecipeStatus {
	for _, r := range s.Recipes {
		if r.Recipe.Name == name {
			return r
		}
	}
	return inspection.RecipeStatus{}
}
