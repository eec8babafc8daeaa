package cameras

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
)

const (
	// reportTimeout is how long a camera's client may be silent before the camera is considered faulty. It applies only
	// to clients that report their state, which they do at least once a second.
	reportTimeout = 3 * time.Second
	// disconnectedTTL is how long a station still counts as in use after its camera loses the connection. It applies
	// only to cameras that send periodic state reports.
	disconnectedTTL = time.Hour
	// stoppedTTL is how long a station still counts as in use after its camera disconnects cleanly. It allows the
	// camera's computer time to restart.
	stoppedTTL = 5 * time.Minute
)

// SetReport stores the description that a camera sent when it connected. The argument reportsState says whether the
// camera will also send periodic state updates.
func (c *Conn) SetReport(report inspection.CameraReport, reportsState bool) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.report = report
	if reportsState {
		c.lastMessageAt = time.Now()
	}
}

// SetState stores a camera's periodic state report. The argument `fault` says why the camera cannot take images, and is
// empty if the camera works.
func (c *Conn) SetState(fault string, settings inspection.CameraSettings, autoBrightness bool) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.report.Fault = fault
	c.report.Settings = settings
	c.report.AutoBrightness = autoBrightness
	c.lastMessageAt = time.Now()
}

// Touch records that a message has arrived from the camera. Any message counts as a heartbeat, because the camera's
// periodic state report may be queued behind large frames.
func (c *Conn) Touch() {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	if !c.lastMessageAt.IsZero() {
		c.lastMessageAt = time.Now()
	}
}

// NoteBoxRequest records that the camera has asked for the boxes of the parts on its belt.
func (c *Conn) NoteBoxRequest() {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.lastBoxRequestAt = time.Now()
}

// SetPaused records whether the node has stopped reading the camera's stream. The camera's state reports cannot arrive
// during such a pause, so its silence is no fault.
func (c *Conn) SetPaused(paused bool) {
	c.Touch()
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.paused = paused
}

// currentReport returns the camera's report, corrected by what the node has observed. The caller must hold the
// registry's mu.
func (c *Conn) currentReport() inspection.CameraReport {
	report := c.report
	report.Live = !c.lastMessageAt.IsZero()
	report.WatchesBelt = !c.lastBoxRequestAt.IsZero() && time.Since(c.lastBoxRequestAt) <= reportTimeout
	switch {
	case len(c.views) > 0: // a camera that has sent a real frame is not simulated, whatever it declared
		report.Simulated = false
	// The camera has sent only simulated frames so far, perhaps to warm up. Do not report its recipe yet.
	case c.sentSimulated:
		report.Recipe = ""
	}
	if report.Live && !c.paused && time.Since(c.lastMessageAt) > reportTimeout {
		report.Fault = "its client has stopped reporting: check that computer and its network"
	}
	return report
}

// ListByStation returns a station's connected cameras, excluding simulated cameras. Cameras on another node are
// included once that node has registered them.
func (r *Registry) ListByStation(line, station string) (cameras readiness.StationCameras) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, camera := range r.cameras {
		if name.Line != line || name.Station != station {
			continue
		}
		for _, c := range camera.conns {
			if conn := c.describe(); !conn.Simulated {
				cameras.Local = append(cameras.Local, conn)
			}
		}
		cameras.Left = cameras.Left || camera.recentlyDisconnected()
	}
	slices.SortFunc(cameras.Local, func(a, b inspection.CameraConn) int {
		return cmp.Compare(a.ID, b.ID)
	})
	for _, c := range r.remoteConns {
		if c.Key.Line == line && c.Key.Station == station && !c.Simulated {
			cameras.Remote = append(cameras.Remote, c)
		}
	}
	return cameras
}

func (c *camera) recentlyDisconnected() bool {
	return time.Now().Before(c.missedUntil)
}

// Forget tells the registry that a disconnected camera will not come back, so that its station no longer counts as in
// use because of that camera.
func (r *Registry) Forget(name inspection.CameraName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.cameras[name]; c != nil {
		c.missedUntil = time.Time{}
	}
}

// ListNames returns the names of the real cameras that are connected to any node, or that recently disconnected from
// this node. The list is unsorted and may contain duplicates.
func (r *Registry) ListNames() (names []inspection.CameraName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isReal := func(c *Conn) bool { return !c.currentReport().Simulated }
	for name, camera := range r.cameras {
		if camera.recentlyDisconnected() || slices.ContainsFunc(camera.conns, isReal) {
			names = append(names, name)
		}
	}
	for _, c := range r.remoteConns {
		if !c.Simulated {
			names = append(names, c.Key.CameraName())
		}
	}
	return names
}

// Senders returns the cameras that are connected to this node or call it, and the cameras that are connected to other
// nodes. Both lists are unsorted, and include simulated cameras.
func (r *Registry) Senders() (local, remote []inspection.CameraConn) {
	local = slices.DeleteFunc(r.Connections(), func(c inspection.CameraConn) bool { return c.Closed })
	r.mu.Lock()
	defer r.mu.Unlock()
	return local, slices.Clone(r.remoteConns)
}
