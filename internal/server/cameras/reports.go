package cameras

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// maxSilence is how long a client that reports its camera's state may send nothing. It sends at least once a
	// second.
	maxSilence = 3 * time.Second
	// missedFor is how long a station counts as in use after a camera that reported its state has left.
	missedFor = time.Hour
)

// Declare takes what a camera says in its first message. reportsState says that it will go on to report its state.
func (c *Conn) Declare(report inspection.CameraReport, reportsState bool) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.report = report
	if reportsState {
		c.heard = time.Now()
	}
}

// SetFault takes why the camera cannot take images now. Empty: it can.
func (c *Conn) SetFault(fault string) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	c.report.Fault = fault
	c.heard = time.Now()
}

// Heard notes any message of the camera: its next state may be waiting behind large frames.
func (c *Conn) Heard() {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	if !c.heard.IsZero() {
		c.heard = time.Now()
	}
}

// currentReport is called under mu.
func (c *Conn) currentReport() inspection.CameraReport {
	report := c.report
	switch {
	case len(c.views) > 0: // it has sent a real frame, whatever it declared
		report.Simulated = false
	case c.simulates: // a trial insists on nothing, but it may be the warm-up of a real camera
		report.Recipe = ""
	}
	if !c.heard.IsZero() && time.Since(c.heard) > maxSilence {
		report.Fault = "its client has stopped reporting: check that computer and its network"
	}
	return report
}

// OfStation returns the connected cameras of a station, without simulated ones. Those of another node are known as soon
// as that node has registered them.
func (r *Registry) OfStation(line, station string) (cameras inspection.StationCameras) {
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
		cameras.Left = cameras.Left || camera.missed()
	}
	slices.SortFunc(cameras.Local, func(a, b inspection.CameraConn) int {
		return cmp.Compare(a.ID, b.ID)
	})
	for _, c := range r.others {
		if c.Key.Line == line && c.Key.Station == station && !c.Simulated {
			cameras.Remote = append(cameras.Remote, c)
		}
	}
	return cameras
}

func (c *camera) missed() bool {
	return !c.left.IsZero() && time.Since(c.left) < missedFor
}

// Names returns the cameras that OfStation tells of, in no order and perhaps more than once.
func (r *Registry) Names() (names []inspection.CameraName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	forParts := func(c *Conn) bool { return !c.currentReport().Simulated }
	for name, camera := range r.cameras {
		if camera.missed() || slices.ContainsFunc(camera.conns, forParts) {
			names = append(names, name)
		}
	}
	for _, c := range r.others {
		if !c.Simulated {
			names = append(names, c.Key.CameraName())
		}
	}
	return names
}
