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
// same answer as before.
//
// The neighbours are the closest earlier and later frames that this node has seen in the session. There is a later one
// only if frames arrive out of order. For a session's first frame, the earlier neighbour is the last frame of the
// camera's previous session.
func (h *History) Observe(key inspection.FrameKey, pixels Fingerprint) (repeated bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.session(key).observe(key.Seq, pixels)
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
			s.frames = []frame{{pixels: previous.frames[len(previous.frames)-1].pixels}}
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

func (s *session) observe(seq uint64, pixels Fingerprint) bool {
	at, found := slices.BinarySearchFunc(s.frames, seq, func(f frame, n uint64) int {
		return cmp.Compare(f.seq, n)
	})
	if found {
		return s.frames[at].repeated && s.frames[at].pixels == pixels
	}
	repeated := at > 0 && s.frames[at-1].pixels == pixels ||
		at < len(s.frames) && s.frames[at].seq == seq+1 && s.frames[at].pixels == pixels
	s.frames = slices.Insert(s.frames, at, frame{seq: seq, pixels: pixels, repeated: repeated})
	if len(s.frames) > maxFrames {
		s.frames = slices.Delete(s.frames, 0, len(s.frames)-maxFrames)
	}
	return repeated
}
