// Package cameras tracks the cameras that are connected to a node. It records the state that each camera reports, and
// estimates each camera's clock offset to work out when an image was taken. The package also detects conflicts. Two
// cameras conflict if they send the same view at one station. Image data and verdicts are handled elsewhere.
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
	// conflictTTL is how long a conflict between two cameras is remembered. Two cameras conflict if they take turns
	// sending images of the same view.
	conflictTTL = 10 * time.Minute
	// maxTracked limits the growth of the maps of cameras and views. When a map reaches this size, its entries without
	// a connection are deleted.
	maxTracked = 4096
	// maxViews limits the distinct view names that are tracked per connection. Any further views share one entry, whose
	// name is empty.
	maxViews = 256
)

// Registry tracks camera connections. It is safe for concurrent use.
type Registry struct {
	sharedStations func() []string
	now            func() time.Time

	mu      sync.Mutex
	cameras map[inspection.CameraName]*camera
	views   map[viewKey]*view
	lastID  uint64
	closed  []closedConn
	// ended lists the connections that were closed cleanly. It includes only cameras that send periodic state reports.
	ended        []closedConn
	remoteByView map[viewKey][]*Conn
	// remoteWithoutView contains the connections on other nodes that have not yet sent a real frame.
	remoteWithoutView map[inspection.CameraName][]*Conn
	remoteConns       []inspection.CameraConn // all streams on other nodes

	// callers contains the cameras that have recently made unary calls to this node, and remoteCallers contains such
	// cameras of the other nodes.
	callers       map[inspection.CameraName]*caller
	remoteCallers []inspection.CameraConn
}

type camera struct {
	clock       clockEstimator
	savedOffset *time.Duration // savedOffset is the clock offset that is stored in the database, or nil.
	lastDelay   time.Duration  // estimated delay of the latest image
	conns       []*Conn
	// missedUntil is the time until which a disconnected camera is expected back. Until then, its station counts as in
	// use.
	missedUntil  time.Time
	droppedField droppedField
	// seenAt is when the session seenIn last sent a message, if the camera runs freely. savedSeenAt is in the database.
	seenAt, savedSeenAt time.Time
	seenIn              inspection.FrameKey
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
	conflicting [2]sender // conflicting names the two cameras that most recently took turns sending this view.
	conflictAt  time.Time
}

// NewRegistry returns an empty registry that uses now as its wall clock.
//
// shared returns the stations, as LINE/STATION, at which several cameras are allowed to send the same view. It may be
// nil, and must not block.
func NewRegistry(shared func() []string, now func() time.Time) *Registry {
	return &Registry{
		sharedStations: shared,
		now:            now,
		cameras:        map[inspection.CameraName]*camera{},
		views:          map[viewKey]*view{},
		callers:        map[inspection.CameraName]*caller{},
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
	ended         bool // the client closed the stream cleanly
	report        inspection.CameraReport
	// lastMessageAt is when the camera was last heard from. It stays zero for a camera that sends no periodic state
	// reports.
	lastMessageAt time.Time
	// lastBoxRequestAt is when the camera last asked for the boxes of the parts on its belt, or zero.
	lastBoxRequestAt time.Time
	// paused is true while the node does not read the stream, because too many image bytes are in flight.
	paused bool
}

// Connect registers a camera's connection until Conn.Close is called. The argument `sent` says when the camera sent its
// first message, and may be nil.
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
	// The camera may be resuming an earlier session, so remove that session from the list of ended sessions.
	r.ended = slices.DeleteFunc(r.ended, func(e closedConn) bool { return e.Key == key })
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

// EstimateCapture estimates when a frame was taken. It must be called for each frame, in the order of arrival. The
// argument `sent` may be nil.
func (c *Conn) EstimateCapture(f *inspection.Frame, sent *inspection.SendTime, received time.Time) inspection.Capture {
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	at := inspection.Capture{
		Received: received,
		Age:      min(max(f.Age, 0), inspection.MaxAge),
		Host:     c.sender.host,
		Sample:   f.Sample,
	}
	if f.Simulated {
		c.sentSimulated = true
		return at
	}
	senderNow := r.now().Round(0).Add(-time.Since(received))
	if sent != nil {
		at.Uncertainty = min(c.transit.observe(sent.Monotonic, received), inspection.MaxAge)
		senderNow = sent.Wall
	}
	switch {
	case !f.CapturedAt.IsZero() && f.CapturedAt.UnixMicro() != 0:
		sample := clockSample{received.Add(-at.Age - at.Uncertainty), f.CapturedAt}
		delay := c.camera.clock.estimateDelay(sample, senderNow.Add(-at.Age), f.DateConfirmed && !f.SeenArriving)
		if f.SeenArriving {
			delay = c.camera.clock.withoutSummerTime(delay, c.camera.lastDelay, sample)
		}
		c.camera.lastDelay = delay
		at.Uncertainty = min(at.Uncertainty+c.camera.lastDelay, inspection.MaxAge)
		at.OldFile = f.Backdated && !f.Sample && c.camera.clock.isOld(c.camera.lastDelay)
		at.Waited, at.WaitConfirmed = c.camera.clock.waitOf(f, delay)
	// The frame is a retry and states neither its capture time nor its age, so it could be arbitrarily old.
	case f.Age <= 0 && f.Attempt > 1:
		at.Uncertainty = inspection.MaxAge
	}
	return at
}

// ClaimView records that this camera has sent an image of the named view. It reports a conflict if another camera at
// the station sends the same view.
func (c *Conn) ClaimView(name string) inspection.Conflict {
	r := c.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	v := c.trackView(name)
	now := time.Now()
	if v.lastSender != c.sender {
		// Detect two cameras that take turns sending this view. A change of sender from A to B may be a replacement,
		// but a change back to A is a conflict. Comparing open connections would miss this, because some cameras
		// connect only while sending an image.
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

// claimants returns the camera connections, on any node, that may be sending view v.
//
// A connection's view is unknown until it sends an image. Such connections are included if they have the given camera
// name, so that a conflict is detected from the very first frame after a restart.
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

// isShared reports whether the view's station allows several cameras to send the same view.
func (r *Registry) isShared(v viewKey) bool {
	return r.sharedStations != nil && slices.Contains(r.sharedStations(), v.line+"/"+v.station)
}

// findConflict checks whether another camera, or another session of the same camera, also sends the view v. It returns
// the kind of conflict and the senders involved.
func (r *Registry) findConflict(v *view, own sender, session string) (conflict inspection.Conflict, senders []string) {
	if r.isShared(v.key) {
		return inspection.NoConflict, nil
	}
	for _, other := range r.claimants(v, own.camera) {
		switch {
		// There is no conflict if no session was given, or if the other connection belongs to the same camera and
		// session.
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

// Warnings reports cameras that send the same view or a faulty field, and cameras whose images arrive late.
func (r *Registry) Warnings() (warnings []inspection.Problem) {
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
				inspection.Problemf(
					"VIEW_CLAIMED_TWICE",
					"several cameras claim view %q of %s/%s: %s. A PASS of one does not replace a FAIL of another: "+
						"give each its own station or view, or list %[2]s/%[3]s in parts.shared_stations if they "+
						"belong together",
					key.view,
					key.line,
					key.station,
					strings.Join(slices.Compact(senders), ", "),
				).AtStation(key.line, key.station).With("view", key.view),
			)
		}
	}
	for name, c := range r.cameras {
		if c.droppedField.isRecent() {
			warnings = append(warnings, c.droppedField.warning(name))
		}
		if len(c.conns) > 0 && c.lastDelay > stepSpan {
			warnings = append(
				warnings,
				inspection.Problemf("CAMERA_SENDS_OLD_IMAGES",
					"the last image of camera %s is %v older than usual according to its captured_at, "+
						"so it cannot replace a FAIL from that period: check whether the camera uploads old images, "+
						"or its clock was set", name, c.lastDelay.Round(time.Second)).
					AtCamera(name).With("seconds", int(c.lastDelay.Seconds())),
			)
		}
	}
	return inspection.SortProblems(warnings)
}

// UnsavedOffsets returns the cameras' clock offsets that have changed since LoadOffsets and need to be saved.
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

// LoadOffsets applies the cameras' clock offsets that were saved in the database. If this process has measured a
// camera's offset itself, that measurement normally takes precedence.
func (r *Registry) LoadOffsets(offsets map[inspection.CameraName]time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, offset := range offsets {
		c := r.trackCamera(name)
		if c.clock.baseline.node.IsZero() {
			c.clock.known = true
			c.clock.offset = offset
		} else if len(c.conns) == 0 && c.savedOffset != nil && *c.savedOffset != offset && offset != c.clock.offset {
			// The camera has left this node, and another node has since saved a new clock offset for it. Use that
			// offset instead of our own.
			c.clock = clockEstimator{known: true, offset: offset}
		}
		c.savedOffset = &offset
	}
}
