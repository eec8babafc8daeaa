package cameras

import (
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// callerTTL is how long a camera stays registered at a node after its last unary call.
	callerTTL = 10 * time.Minute
	// maxCallers limits the cameras that are registered for unary calls. Evicting a camera is safe, because the node
	// answers a call only when its result is in the database.
	maxCallers = 256
)

// caller is a camera that sends its frames in unary calls. The journal registers a caller in the shared database like a
// connected camera, so that the interlock doubts its station's earlier runs while this node is cut off. Callers are kept apart from
// the streams, so they have no effect on readiness, job changes, camera alarms or the streams' conflicts.
type caller struct {
	inspection.CameraConn
	lastCall time.Time
}

// NoteCall records that a real (not simulated) frame of the given view has come in a unary call. It returns the
// conflict of that frame, which is ConflictCamera if a stream or another caller sends the same view at the station.
func (r *Registry) NoteCall(key inspection.FrameKey, view string) inspection.Conflict {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expireCallers()
	c := r.trackCaller(key)
	c.lastCall = time.Now()
	if at, found := slices.BinarySearch(c.Views, view); !found && len(c.Views) < maxViews {
		// Insert into a copy, because Connections has handed out the old slice.
		c.Views = slices.Insert(slices.Clone(c.Views), at, view)
	}
	if v := (viewKey{key.Line, key.Station, view}); r.hasOtherSender(v, key.Camera) && !r.isShared(v) {
		return inspection.ConflictCamera
	}
	return inspection.NoConflict
}

// trackCaller returns the entry of the key's camera, and creates it if needed. The caller must hold r.mu.
func (r *Registry) trackCaller(key inspection.FrameKey) *caller {
	if c := r.callers[key.CameraName()]; c != nil {
		return c
	}
	if len(r.callers) >= maxCallers {
		oldest := slices.MinFunc(slices.Collect(maps.Values(r.callers)), func(a, b *caller) int {
			return a.lastCall.Compare(b.lastCall)
		})
		delete(r.callers, oldest.Key.CameraName())
	}
	r.lastID++
	c := &caller{CameraConn: inspection.CameraConn{ID: r.lastID, Key: key.ConnectionKey(), Since: time.Now()}}
	r.callers[key.CameraName()] = c
	return c
}

func (r *Registry) expireCallers() {
	now := time.Now()
	maps.DeleteFunc(r.callers, func(_ inspection.CameraName, c *caller) bool { return now.Sub(c.lastCall) > callerTTL })
}

// hasOtherSender reports whether any node receives the view from a stream, or from the calls of another camera than the
// named one. The caller must hold r.mu.
func (r *Registry) hasOtherSender(v viewKey, camera string) bool {
	if local := r.views[v]; local != nil && len(local.conns) > 0 || len(r.remoteByView[v]) > 0 {
		return true
	}
	competes := func(c inspection.CameraConn) bool {
		return c.Key.Line == v.line && c.Key.Station == v.station && c.Key.Camera != camera &&
			slices.Contains(c.Views, v.view)
	}
	for _, c := range r.callers {
		if competes(c.CameraConn) {
			return true
		}
	}
	return slices.ContainsFunc(r.remoteCallers, competes)
}
