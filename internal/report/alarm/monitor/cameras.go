package monitor

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/report/alarm"
)

// Cameras contains what this node knows about the cameras' connections. Clients that only send files are left out,
// because they report no state.
type Cameras struct {
	Connected []inspection.CameraConn // the cameras connected to any node
	// Senders lists all cameras on any node, including those that report no state.
	Senders []inspection.CameraConn
	// Ended lists the camera sessions that recently disconnected from this node in an orderly way.
	Ended []inspection.FrameKey
	// InSetup reports whether a station is in setup mode, in which its cameras are being mounted and aimed.
	InSetup func(line, station string) bool
	// TakeoverPending is true on a restored node that has not taken over yet. Its cameras are then expected to be absent.
	TakeoverPending bool
}

// liveCamera is a camera that is expected to stay connected. It is saved in the database with the monitor's state, so
// that a missing camera is noticed even after a node restarts.
type liveCamera struct {
	Key inspection.FrameKey `json:"Key"` // identifies the camera's last connection
	// Away is how long the camera has been missing or faulty. Counting stops when the alarm is raised.
	Away   time.Duration `json:"Away,omitempty"`
	Raised bool          `json:"Raised,omitempty"`
}

func awayKey(k inspection.FrameKey) alarm.Key {
	return alarm.Key{Kind: alarm.CameraAway, Line: k.Line, Station: k.Station, Subject: k.Camera}
}

// knowsOfEnd reports whether any monitored camera is in `ended`, the sessions that closed cleanly on this node. Only
// this node knows that they closed cleanly; to other nodes they look like failures.
func (e *evaluator) knowsOfEnd(ended []inspection.FrameKey) bool {
	return slices.ContainsFunc(ended, func(k inspection.FrameKey) bool {
		c := e.state.Cameras[k.CameraName().String()]
		return c != nil && c.Key == k
	})
}

// cameraRule returns the alarm rule for a missing camera. It returns false if that alarm is turned off, or the station
// is in setup mode.
func (e *evaluator) cameraRule(now Cameras, k inspection.FrameKey) (alarm.Rule, bool) {
	r, ok := e.rules.Find(awayKey(k))
	return r, ok && !now.InSetup(k.Line, k.Station)
}

// expectCameras notes the connected cameras in e.state, so that their later absence is detected. It returns one
// connection per camera, preferring a connection that delivers images.
func (e *evaluator) expectCameras(now Cameras) map[string]inspection.CameraConn {
	connected := map[string]inspection.CameraConn{}
	for _, conn := range now.Connected {
		name := conn.Key.CameraName().String()
		// Prefer a working connection, because the old connection stays listed for a while after a reconnect.
		if other, found := connected[name]; !found || !readiness.TakesImages(other) {
			if _, ok := e.cameraRule(now, conn.Key); ok && !slices.Contains(now.Ended, conn.Key) {
				connected[name] = conn
			}
		}
	}
	for name, conn := range connected {
		if e.state.Cameras[name] == nil {
			e.state.Cameras[name] = &liveCamera{}
		}
		if c := e.state.Cameras[name]; c.Key != conn.Key {
			c.Key = conn.Key
			e.urgent = true
		}
	}
	return connected
}

// checkCameras raises an alarm for each camera that reports a fault, or has vanished without ending its stream.
func (e *evaluator) checkCameras(now Cameras, elapsed time.Duration) {
	connected := e.expectCameras(now)
	for name, c := range e.state.Cameras {
		key := awayKey(c.Key)
		conn, isConnected := connected[name]
		rule, ok := e.cameraRule(now, c.Key)
		active := e.index(key) >= 0
		switch {
		// Stop monitoring a camera if no rule applies, or if the camera disconnected in an orderly way. Also stop if a
		// user has cleared the alarm with ForgetCamera.
		case !ok, slices.Contains(now.Ended, c.Key), c.Raised && !active:
			delete(e.state.Cameras, name)
			e.urgent = true
			e.resolve(key)
		case isConnected && readiness.TakesImages(conn):
			*c = liveCamera{Key: c.Key}
			e.resolve(key)
		case !isConnected && now.TakeoverPending:
		// Wait for rule.For before raising the alarm, unless the alarm is still active from earlier.
		case c.Away < rule.For && !active:
			c.Away += elapsed
		case isConnected:
			c.Raised = true
			e.trigger(key, "camera %s takes no images (%s): check its power and its cable", c.Key.Camera, conn.Fault)
		default:
			c.Raised = true
			e.trigger(key, "the client of camera %s has vanished: check that computer and its network, or run "+
				"'assay alarms forget-camera %s' if the camera was removed", c.Key.Camera, name)
		}
	}
}
