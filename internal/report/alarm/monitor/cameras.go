package monitor

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/report/alarm"
)

// Cameras is what a node knows of the live cameras. Clients that send files report no state, and are not among them.
type Cameras struct {
	Connected []inspection.CameraConn // at any node
	Ended     []inspection.FrameKey   // the sessions that have lately ended their stream cleanly, at this node
	// InSetup reports whether a station's cameras are being mounted and aimed.
	InSetup func(line, station string) bool
}

// liveCamera is a camera that is expected to stay. It is part of the checkpoint, so it is missed after a restart too.
type liveCamera struct {
	Key    inspection.FrameKey // of its last connection
	Away   time.Duration       `json:",omitempty"` // up to the rule's limit
	Raised bool                `json:",omitempty"`
}

func awayKey(k inspection.FrameKey) alarm.Key {
	return alarm.Key{Kind: alarm.CameraAway, Line: k.Line, Station: k.Station, Subject: k.Camera}
}

// knowsOfEnd reports whether an expected camera has ended its stream at this node. No other node learns of that.
func (e *evaluator) knowsOfEnd(ended []inspection.FrameKey) bool {
	return slices.ContainsFunc(ended, func(k inspection.FrameKey) bool {
		c := e.state.Cameras[k.CameraName().String()]
		return c != nil && c.Key == k
	})
}

// cameraRule returns the rule for a camera, or false if it is not watched.
func (e *evaluator) cameraRule(now Cameras, k inspection.FrameKey) (alarm.Rule, bool) {
	r, ok := e.rules.Find(awayKey(k))
	return r, ok && !now.InSetup(k.Line, k.Station)
}

// expectCameras adds the connected cameras to the state, and returns the connection that counts for each.
func (e *evaluator) expectCameras(now Cameras) map[string]inspection.CameraConn {
	connected := map[string]inspection.CameraConn{}
	for _, conn := range now.Connected {
		name := conn.Key.CameraName().String()
		// After a reconnect, the old connection remains listed for a while.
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
		// An alarm that has gone while its camera is away was cleared by Store.ForgetCamera.
		case !ok, slices.Contains(now.Ended, c.Key), c.Raised && !active:
			delete(e.state.Cameras, name)
			e.urgent = true
			e.resolve(key)
		case isConnected && readiness.TakesImages(conn):
			*c = liveCamera{Key: c.Key}
			e.resolve(key)
		case c.Away < rule.For && !active: // a fault during the off-delay continues the alarm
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
