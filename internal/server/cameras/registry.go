// Package cameras tracks the cameras that send to a node: how their clocks run, what they report of themselves, and
// which of them claim the same view. From that it estimates when and by whom each image was taken. It sees no image
// and no verdict.
package cameras

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// conflictTTL is how long two cameras count as in conflict after they were last seen together.
	conflictTTL = 10 * time.Minute
	// maxTracked bounds the cameras and the views that are remembered. Those in use are never forgotten.
	maxTracked = 4096
	// maxViews bounds the views of one connection that are tracked. Further ones count as the empty view.
	maxViews = 256
)

// Registry is safe for concurrent use.
type Registry struct {
	sharedStations func() []string
	now            func() time.Time

	mu                sync.Mutex
	cameras           map[inspection.CameraName]*camera
	views             map[viewKey]*view
	lastID            uint64
	closed            []closedConn
	ended             []closedConn // of live cameras that ended their stream cleanly
	remoteByView      map[viewKey][]*Conn
	remoteWithoutView map[inspection.CameraName][]*Conn // at other nodes, and without a view so far
	remoteConns       []inspection.CameraConn           // all that are at other nodes
}

type camera struct {
	clock       clockEstimator
	savedOffset *time.Duration // the persisted offset
	lastDelay   time.Duration  // of its last image
	conns       []*Conn
	missedUntil time.Time // its station stays in use that long, after a connection that reported a state was closed
}

type viewKey struct{ line, station, view string }

// sender identifies a camera across its restarts.
type sender struct{ camera, host string }

func (s sender) String() string {
	return s.camera + " at " + cmp.Or(s.host, "this machine")
}

type view struct {
	key         viewKey
	conns       []*Conn
	lastSender  sender
	lastFrame   map[sender]time.Time
	conflicting [2]sender // the senders that last conflicted
	conflictAt  time.Time
}

// NewRegistry returns an empty registry. shared returns the stations, as LINE/STATION, whose cameras belong together;
// it must not wait, and may be nil. now is the node's wall clock.
func NewRegistry(shared func() []string, now func() time.Time) *Registry {
	return &Registry{
		sharedStations: shared,
		now:            now,
		cameras:        map[inspection.CameraName]*camera{},
		views:          map[viewKey]*view{},
	}
}

// Conn is one connection of a camera.
type Conn struct {
	registry      *Registry
	id            uint64
	connectedAt   time.Time
	key           inspection.FrameKey
	sender        sender
	camera        *camera
	views         map[string]*view
	transit       minDelayFilter
	sentSimulated bool
	ended         bool // on purpose
	report        inspection.CameraReport
	lastMessageAt time.Time // its last message; zero: it does not report its state
}

// Connect registers a connection until its Close. sent is of the camera's first message, and may be nil.
func (r *Registry) Connect(key inspection.FrameKey, host string, sent *inspection.SendTime) *Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.cameras) >= maxTracked {
		maps.DeleteFunc(r.cameras, func(_ inspection.CameraName, c *camera) bool {
			return len(c.conns) == 0
		})
	}
	if len(r.views) >= maxTracked {
		maps.DeleteFunc(r.views, func(_ viewKey, v *view) bool {
			return len(v.conns) == 0
		})
	}
	c := &Conn{
		registry: r,
		key:      key,
		sender:   sender{key.Camera, host},
		camera:   r.trackCamera(key.CameraName()),
		views:    map[string]*view{},
	}
	r.ended = slices.DeleteFunc(r.ended, func(e closedConn) bool { return e.Key == key }) // a session may resume
	r.lastID++
	c.id = r.lastID
	c.connectedAt = time.Now()
	c.camera.conns = append(c.camera.conns, c)
	if sent != nil {
		c.transit.observe(sent.Monotonic, time.Now())
	}
	return c
}

func (r *Registry) trackCamera(name inspection.CameraName) *camera {
	if r.cameras[name] == nil {
		r.cameras[name] = &camera{}
	}
	return r.cameras[name]
}

// FindDuplicate returns the session and host of another client with the same camera name, or empty strings.
func (c *Conn) FindDuplicate() (session, host string) {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	for _, other := range c.camera.conns {
		if other.key.Session != c.key.Session {
			return other.key.Session, other.sender.host
		}
	}
	return "", ""
}

// Close ends the connection.
func (c *Conn) Close() {
	c.registry.mu.Lock()
	defer c.registry.mu.Unlock()
	if r := c.registry; len(c.views) > 0 {
		r.closed = append(r.closed[max(0, len(r.closed)+1-maxClosed):], closedConn{c.describe(), time.Now()})
	}
	if !c.lastMessageAt.IsZero() && !c.report.Simulated {
		ttl := disconnectedTTL
		if c.ended {
			ttl = stoppedTTL
		}
		c.camera.missedUntil = time.Now().Add(ttl)
	}
	isSelf := func(other *Conn) bool { return other == c }
	c.camera.conns = slices.DeleteFunc(c.camera.conns, isSelf)
	for _, v := range c.views {
		v.conns = slices.DeleteFunc(v.conns, isSelf)
	}
}

// EstimateCapture estimates when a frame was taken. Call it for each frame in the order of receipt. sent may be nil.
func (c *Conn) EstimateCapture(f *inspection.Frame, sent *inspection.SendTime, received time.Time) inspection.Capture {
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	at := inspection.Capture{
		Received: received,
		Age:      min(max(f.Age, 0), inspection.MaxAge),
		Host:     c.sender.host,
	}
	if f.Simulated {
		c.sentSimulated = true
		return at
	}
	senderNow := r.now().Round(0).Add(-time.Since(received))
	if sent != nil {
		at.Doubt = min(c.transit.observe(sent.Monotonic, received), inspection.MaxAge)
		senderNow = sent.Wall
	}
	switch {
	case !f.CapturedAt.IsZero() && f.CapturedAt.UnixMicro() != 0:
		c.camera.lastDelay = c.camera.clock.estimateDelay(clockSample{received.Add(-at.Age - at.Doubt), f.CapturedAt},
			senderNow.Add(-at.Age))
		at.Doubt = min(at.Doubt+c.camera.lastDelay, inspection.MaxAge)
	case f.Age <= 0 && f.Attempt > 1: // sent again by a client that does not say how long it kept the frame
		at.Doubt = inspection.MaxAge
	}
	return at
}

// ClaimView records that the camera sent an image of a view, and reports whether another camera claims that view too.
func (c *Conn) ClaimView(name string) inspection.Conflict {
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	v := c.trackView(name)
	now := time.Now()
	if v.lastSender != c.sender {
		// Cameras that connect for each image never overlap, so detect that they alternate. A replaced camera never
		// returns.
		maps.DeleteFunc(v.lastFrame, func(_ sender, at time.Time) bool {
			return now.Sub(at) > conflictTTL
		})
		if _, returned := v.lastFrame[c.sender]; returned {
			v.conflicting = [2]sender{v.lastSender, c.sender}
			v.conflictAt = now
		}
	}
	v.lastSender = c.sender
	v.lastFrame[c.sender] = now
	conflict, _ := r.findConflict(v, c.sender, c.key.Session)
	return conflict
}

func (c *Conn) trackView(name string) *view {
	if c.views[name] == nil && len(c.views) >= maxViews {
		name = ""
	}
	if c.views[name] == nil {
		all := c.registry.views
		key := viewKey{c.key.Line, c.key.Station, name}
		if all[key] == nil {
			all[key] = &view{key: key, lastFrame: map[sender]time.Time{}}
		}
		all[key].conns = append(all[key].conns, c)
		c.views[name] = all[key]
	}
	return c.views[name]
}

// claimants returns the connections of a view. Other clients with the same camera name count until their first frame:
// after a node's restart either of two stations may be the first to send.
func (r *Registry) claimants(v *view, camera string) []*Conn {
	name := inspection.CameraName{
		Line:    v.key.line,
		Station: v.key.station,
		Camera:  camera,
	}
	all := append(append(slices.Clip(v.conns), r.remoteByView[v.key]...), r.remoteWithoutView[name]...)
	if known := r.cameras[name]; known != nil {
		for _, c := range known.conns {
			if len(c.views) == 0 && !c.sentSimulated {
				all = append(all, c)
			}
		}
	}
	return all
}

// findConflict compares one session with the others of the view, and names the cameras involved.
func (r *Registry) findConflict(v *view, own sender, session string) (conflict inspection.Conflict, senders []string) {
	if r.sharedStations != nil && slices.Contains(r.sharedStations(), v.key.line+"/"+v.key.station) {
		return inspection.NoConflict, nil
	}
	for _, other := range r.claimants(v, own.camera) {
		switch {
		// no connection, or the same one
		case session == "" || other.key.Session == session && other.sender.camera == own.camera:
		case other.sender != own:
			conflict = max(conflict, inspection.ConflictCamera)
			senders = append(senders, own.String(), other.sender.String())
		default:
			conflict = inspection.ConflictSession
			senders = append(senders, fmt.Sprintf("%s (session %s)", own, session),
				fmt.Sprintf("%s (session %s)", own, other.key.Session))
		}
	}
	if conflict == inspection.NoConflict && !v.conflictAt.IsZero() && time.Since(v.conflictAt) <= conflictTTL {
		return inspection.ConflictCamera, []string{v.conflicting[0].String(), v.conflicting[1].String()}
	}
	return conflict, senders
}

// Warnings names cameras that claim the same view, and cameras whose images come late.
func (r *Registry) Warnings() (warnings []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, v := range r.views {
		first := &Conn{}
		if len(v.conns) > 0 {
			first = v.conns[0]
		}
		if _, senders := r.findConflict(v, first.sender, first.key.Session); len(senders) > 0 {
			slices.Sort(senders)
			warnings = append(
				warnings,
				fmt.Sprintf(
					"several cameras claim view %q of %s/%s: %s. A PASS of one does not replace a FAIL of another: "+
						"give each its own station or view, or list %[2]s/%[3]s in parts.shared_stations if they "+
						"belong together",
					key.view,
					key.line,
					key.station,
					strings.Join(slices.Compact(senders), ", "),
				),
			)
		}
	}
	for name, c := range r.cameras {
		if len(c.conns) > 0 && c.lastDelay > stepSpan {
			warnings = append(
				warnings,
				fmt.Sprintf("the last image of camera %s is %v older by its captured_at than usual, "+
					"and replaces no FAIL of that time: see whether the camera uploads old images, "+
					"or its clock was set", name, c.lastDelay.Round(time.Second)),
			)
		}
	}
	slices.Sort(warnings)
	return warnings
}

// UnsavedOffsets returns the usual offsets that differ from those given to LoadOffsets.
func (r *Registry) UnsavedOffsets() map[inspection.CameraName]time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	unsaved := map[inspection.CameraName]time.Duration{}
	for name, c := range r.cameras {
		if c.clock.known && (c.savedOffset == nil || (c.clock.offset-*c.savedOffset).Abs() > maxJitter/2) {
			unsaved[name] = c.clock.offset
		}
	}
	return unsaved
}

// LoadOffsets applies persisted offsets. Offsets that this process measured take precedence.
func (r *Registry) LoadOffsets(offsets map[inspection.CameraName]time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, offset := range offsets {
		c := r.trackCamera(name)
		if c.clock.baseline.node.IsZero() {
			c.clock.known = true
			c.clock.offset = offset
		} else if len(c.conns) == 0 && c.savedOffset != nil && *c.savedOffset != offset && offset != c.clock.offset {
			// The camera has moved to another node.
			c.clock = clockEstimator{known: true, offset: offset}
		}
		c.savedOffset = &offset
	}
}
