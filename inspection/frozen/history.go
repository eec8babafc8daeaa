package frozen

import (
	"cmp"
	"container/list"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// maxFrames is how many recent frames are remembered for each camera session. If one of them is resent, Observe returns
// the same answer as the first time.
const maxFrames = 64

// History remembers the latest images of each camera session. It is safe for concurrent use.
type History struct {
	limit int // the maximum number of sessions; the least recently used is evicted

	mu     sync.Mutex
	recent *list.List // recent lists the *session values, most recently used first.
	known  map[sessionID]*list.Element
	latest map[inspection.CameraName]*session // the session that sent each camera's latest frame
}

// sessionID identifies one session of a camera. A camera name can have two sessions at once, for example from a hung
// client and its replacement, or from two cameras with the same name.
type sessionID struct {
	camera  inspection.CameraName
	session string
}

type session struct {
	id     sessionID
	frames []frame // frames is sorted by seq. It is never empty once the session has sent a frame.
}

type frame struct {
	// seq is the frame's sequence number, or 0 for a frame carried over from the camera's previous session.
	seq      uint64
	pixels   Fingerprint
	repeated bool
	streak   streak
}

// streak describes the first frame of a series of identical images.
type streak struct {
	serial        string
	view          string
	followsUnseen bool
}

// NewHistory returns an empty History.
func NewHistory() *History { return newHistory(capacity) }

func newHistory(limit int) *History {
	return &History{
		limit:  limit,
		recent: list.New(),
		known:  map[sessionID]*list.Element{},
		latest: map[inspection.CameraName]*session{},
	}
}

// Observe records a frame, and reports whether it has the same pixels as a neighbouring frame. A resent frame gets the
// same answer as before. The frame's Serial must be the one that its sender stated.
//
// The neighbours are the closest earlier and later frames that this node has seen in the session. There is a later one
// only if frames arrive out of order. For a session's first frame, the earlier neighbour is the last frame of the
// camera's previous session.
func (h *History) Observe(f *inspection.Frame, pixels Fingerprint) (repeated bool, _ inspection.Sighting) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen := h.session(f.Key).observe(f, pixels)
	return seen.repeated, inspection.Sighting{
		Serial:        f.Serial,
		SameAsFirst:   seen.streak.serial == f.Serial && seen.streak.view == f.View,
		FollowsUnseen: seen.streak.followsUnseen,
	}
}

// session returns the history of a camera session, creating it if needed. It also marks the session as recently used.
func (h *History) session(key inspection.FrameKey) *session {
	id := sessionID{key.CameraName(), key.Session}
	e, ok := h.known[id]
	if ok {
		h.recent.MoveToFront(e)
	} else {
		s := &session{id: id}
		// Start the new session with the last image of the previous one, so that a frozen camera is still detected
		// after its client restarts.
		if previous, ok := h.latest[id.camera]; ok {
			last := previous.frames[len(previous.frames)-1]
			last.seq = 0
			s.frames = []frame{last}
		}
		e = h.recent.PushFront(s)
		h.known[id] = e
	}
	s := e.Value.(*session)
	// A repeated call resends an old image, so the camera's next image must not be compared with it.
	if !ok || !key.IsCall() {
		h.latest[id.camera] = s
	}
	if h.recent.Len() > h.limit {
		h.evictOldest()
	}
	return s
}

// evictOldest drops the least recently used session. If this was the camera's only remaining session, the camera is
// forgotten too.
func (h *History) evictOldest() {
	s := h.recent.Remove(h.recent.Back()).(*session)
	delete(h.known, s.id)
	if h.latest[s.id.camera] == s {
		delete(h.latest, s.id.camera)
	}
}

func (s *session) observe(f *inspection.Frame, pixels Fingerprint) frame {
	seq := f.Key.Seq
	at, found := slices.BinarySearchFunc(s.frames, seq, func(f frame, n uint64) int {
		return cmp.Compare(f.seq, n)
	})
	next := frame{seq: seq, pixels: pixels, streak: streak{serial: f.Serial, view: f.View}}
	switch {
	case found && s.frames[at].pixels == pixels:
		return s.frames[at]
	case found: // The camera has used one key for two images, which the pipeline refuses.
		return next
	case at > 0 && s.frames[at-1].pixels == pixels:
		next.repeated = true
		next.streak = s.frames[at-1].streak
	case at < len(s.frames) && s.frames[at].seq == seq+1 && s.frames[at].pixels == pixels:
		next.repeated = true
		next.streak = s.frames[at].streak
	default:
		// Between two sessions, or during a gap in the sequence numbers, the camera may have used another node.
		next.streak.followsUnseen = at == 0 || seq == 1 || s.frames[at-1].seq != seq-1
	}
	s.frames = slices.Insert(s.frames, at, next)
	if len(s.frames) > maxFrames {
		s.frames = slices.Delete(s.frames, 0, len(s.frames)-maxFrames)
	}
	return next
}
