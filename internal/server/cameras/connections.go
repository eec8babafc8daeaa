package cameras

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Up to maxClosed closed connections are remembered for closedTTL. Some cameras connect only briefly for each image, so
// open connections alone would not show that such a camera has moved to this node.
const (
	closedTTL = time.Minute
	maxClosed = 256
)

type closedConn struct {
	inspection.CameraConn
	at time.Time
}

// describe returns a snapshot of the connection. The caller must hold the registry's mu.
func (c *Conn) describe() inspection.CameraConn {
	return inspection.CameraConn{
		ID:           c.id,
		Key:          c.key,
		Host:         c.sender.host,
		Since:        c.connectedAt,
		Views:        slices.Sorted(maps.Keys(c.views)),
		CameraReport: c.currentReport(),
	}
}

// Connections returns this node's open and recently closed camera connections, oldest first. A camera that has recently
// made unary calls counts as one open connection.
func (r *Registry) Connections() (all []inspection.CameraConn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.closed {
		c.Closed = true
		if time.Since(c.at) < closedTTL {
			all = append(all, c.CameraConn)
		}
	}
	for _, camera := range r.cameras {
		for _, c := range camera.conns {
			all = append(all, c.describe())
		}
	}
	r.expireCallers()
	for _, c := range r.callers {
		all = append(all, c.CameraConn)
	}
	slices.SortFunc(all, func(a, b inspection.CameraConn) int {
		return cmp.Compare(a.ID, b.ID)
	})
	return all
}

// ConnectionID returns the ID of the newest open connection for the camera and session in key, or 0 if there is none. A
// connection counts only after it has sent a real (not simulated) frame.
func (r *Registry) ConnectionID(key inspection.FrameKey) (id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.callers[key.CameraName()]; c != nil && key.IsCall() {
		return c.ID
	}
	if camera := r.cameras[key.CameraName()]; camera != nil {
		for _, c := range camera.conns {
			if c.key.Session == key.Session && len(c.views) > 0 {
				id = max(id, c.id)
			}
		}
	}
	return id
}

// SetRemote tells the registry which cameras are connected to other nodes. This lets the registry detect a conflict
// between two cameras on different nodes.
func (r *Registry) SetRemote(conns []inspection.CameraConn) {
	remote := map[viewKey][]*Conn{}
	withoutView := map[inspection.CameraName][]*Conn{}
	var streams, callers []inspection.CameraConn
	for _, c := range conns {
		if c.Key.IsCall() {
			callers = append(callers, c)
			continue
		}
		streams = append(streams, c)
		conn := &Conn{key: c.Key, sender: sender{c.Key.Camera, c.Host}}
		if name := c.Key.CameraName(); len(c.Views) == 0 {
			withoutView[name] = append(withoutView[name], conn)
		}
		for _, name := range c.Views {
			key := viewKey{c.Key.Line, c.Key.Station, name}
			remote[key] = append(remote[key], conn)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.remoteByView = remote
	r.remoteWithoutView = withoutView
	r.remoteConns = streams
	r.remoteCallers = callers
}

// endedTTL is how long the registry remembers that a camera disconnected cleanly. This leaves enough time to write the
// disconnect to the database, even if the database fails over first.
const endedTTL = 10 * time.Minute

// End records that the client closed its stream cleanly. The caller must still call Close.
func (c *Conn) End() {
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	c.ended = true
	if conn := c.describe(); conn.Live {
		r.ended = append(r.ended[max(0, len(r.ended)+1-maxClosed):], closedConn{conn, time.Now()})
	}
}

// Live returns the open connections, on all nodes, of cameras that send periodic state reports and are not simulated.
// It also returns the sessions that recently ended with a clean disconnect.
func (r *Registry) Live() (connected []inspection.CameraConn, ended []inspection.FrameKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, camera := range r.cameras {
		for _, c := range camera.conns {
			connected = append(connected, c.describe())
		}
	}
	for _, c := range r.ended {
		if time.Since(c.at) < endedTTL {
			ended = append(ended, c.Key)
		}
	}
	return slices.DeleteFunc(append(connected, r.remoteConns...), func(c inspection.CameraConn) bool {
		return !c.Live || c.Simulated
	}), ended
}
