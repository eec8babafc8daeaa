package cameras

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
)

const (
	// reportTimeout is how long a client that reports its camera's state may send nothing. It sends at least once a
	// second.
	reportTimeout = 3 * time.Second
	// disconnectedTTL is how long a station counts as in use after a camera that reported its state has left.
	disconnectedTTL = time.Hour
	// stoppedTTL replaces it if the camera has left on purpose. It covers a restart of the camera's computer.
	stoppedTTL = 5 * time.Minute
)

// SetReport stores the report in a camera's first message. reportsState means that the camera sends its state
// periodically.
func (c *Conn) SetReport(report inspection.CameraReport, reportsState bool) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.report = report
	if reportsState {
		c.lastMessageAt = time.Now()
	}
}

// SetFault stores why the camera cannot take images now. An empty fault means that it can.
func (c *Conn) SetFault(fault string) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.report.Fault = fault
	c.lastMessageAt = time.Now()
}

// Touch counts any message as a sign of life, because the next state report may be queued behind large frames.
func (c *Conn) Touch() {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	if !c.lastMessageAt.IsZero() {
		c.lastMessageAt = time.Now()
	}
}

// currentReport is called under mu.
func (c *Conn) currentReport() inspection.CameraReport {
	report := c.report
	report.Live = !c.lastMessageAt.IsZero()
	switch {
	case len(c.views) > 0: // it has sent a real frame, whatever it declared
		report.Simulated = false
	case c.sentSimulated: // it may be a real camera that warms up, but its recipe is not binding
		report.Recipe = ""
	}
	if !c.lastMessageAt.IsZero() && time.Since(c.lastMessageAt) > reportTimeout {
		report.Fault = "its client has stopped reporting: check that computer and its network"
	}
	return report
}

// ListByStation returns the connected cameras of a station, without simulated ones. Those of another node are known as
// soon as that node has registered them.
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

// Forget stops counting a station as in use for a camera that has left.
func (r *Registry) Forget(name inspection.CameraName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.cameras[name]; c != nil {
		c.missedUntil = time.Time{}
	}
}

// ListNames returns the cameras that ListByStation reports, in no order and perhaps more than once.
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

// Recipes returns the recipes that the connected cameras of all nodes name, in no order and perhaps more than once.
func (r *Registry) Recipes() (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, camera := range r.cameras {
		for _, c := range camera.conns {
			names = append(names, c.currentReport().Recipe)
		}
	}
	for _, c := range r.remoteConns {
		names = append(names, c.Recipe)
	}
	return names
}
