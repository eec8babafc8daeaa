package frozen

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// observe reports whether a frame without a serial repeats an image.
func observe(h *History, key inspection.FrameKey, pixels Fingerprint) bool {
	repeated, _ := h.Observe(&inspection.Frame{Key: key}, pixels)
	return repeated
}

func TestHistoryDetectsRepeatsPerCamera(t *testing.T) {
	r := newHistory(3)
	key := func(camera, session string, seq uint64) inspection.FrameKey {
		return inspection.FrameKey{Line: "l", Station: "s", Camera: camera, Session: session, Seq: seq}
	}
	one := Fingerprint(1)
	two := Fingerprint(2)
	for i, c := range []struct {
		key    inspection.FrameKey
		pixels Fingerprint
		want   bool
	}{
		{key("a", "x", 1), one, false},
		{key("b", "x", 1), one, false}, // The same image from another camera is not a repeat.
		{key("a", "x", 1), one, false}, // A frame that is delivered twice is not a repeat of itself.
		{key("a", "x", 2), one, true},
		{key("a", "x", 2), one, true}, // A second delivery gets the same answer as the first.
		{key("a", "x", 4), two, false},
		{key("a", "x", 3), one, true}, // Frame 3 arrives after frame 4, and repeats frame 2.
		{key("a", "x", 5), two, true},
		// The client has restarted with a new session, but the camera is still frozen.
		{key("a", "y", 1), two, true},
		{key("a", "y", 2), one, false},
		// This fourth session evicts the least recently used one, which is camera b's.
		{key("c", "x", 1), one, false},
		// This is a repeat, but it is missed because session b/x was evicted. Adding b/x back evicts a/x, while a/y
		// stays.
		{key("b", "x", 2), one, false},
		{key("c", "x", 2), one, true},
		{key("a", "z", 1), one, true},
	} {
		if got := observe(r, c.key, c.pixels); got != c.want {
			t.Errorf("step %d, %s: got repeated %v, want %v", i, c.key, got, c.want)
		}
	}
	if r.recent.Len() != 3 || len(r.known) != 3 || len(r.latest) > 3 {
		t.Errorf("got %d and %d histories remembered of %d cameras, want 3",
			r.recent.Len(), len(r.known), len(r.latest))
	}
	for i := range uint64(10) {
		observe(r, key("d", string(rune('a'+i)), 1), Fingerprint(3+i))
	}
	if r.recent.Len() != 3 || len(r.known) != 3 || len(r.latest) != 1 {
		t.Errorf("after ten sessions of one camera: got %d and %d histories remembered of %d cameras, want 3 of 1",
			r.recent.Len(), len(r.known), len(r.latest))
	}
}

// Two clients share a camera name and each repeats a different image. Both must be detected as frozen.
func TestRepeatsOfTwoSessionsOfOneCamera(t *testing.T) {
	r := newHistory(10)
	x := Fingerprint(1)
	y := Fingerprint(2)
	see := func(session string, seq uint64, pixels Fingerprint, want bool) {
		t.Helper()
		key := inspection.FrameKey{Line: "l", Station: "s", Camera: "a", Session: session, Seq: seq}
		if got := observe(r, key, pixels); got != want {
			t.Errorf("session %s, frame %d: got repeated %v, want %v", session, seq, got, want)
		}
	}
	see("x", 1, x, false)
	see("y", 1, y, false)
	for seq := uint64(2); seq < 10; seq++ {
		see("x", seq, x, true)
		see("y", seq, y, true)
	}
	see("z", 1, y, true) // a new session is compared with the camera's latest image
}

// Frames can arrive out of order. Each must be compared with its neighbours by sequence number.
func TestRepeatsOutOfOrder(t *testing.T) {
	one := Fingerprint(1)
	two := Fingerprint(2)
	r := newHistory(1)
	see := func(seq uint64, pixels Fingerprint, want bool) {
		t.Helper()
		if got := observe(r, inspection.FrameKey{Session: "x", Seq: seq}, pixels); got != want {
			t.Errorf("frame %d: got repeated %v, want %v", seq, got, want)
		}
	}
	see(1, one, false)
	see(4, two, false)
	// Not a repeat: frame 4 has the same image, but frame 2 is compared with its neighbour, frame 1.
	see(2, two, false)
	see(3, one, false) // Not a repeat: frame 1 has the same image, but the neighbouring frames 2 and 4 do not.
	see(6, two, true)  // frame 5 is missing, so this is compared with frame 4
	see(8, one, false)
	see(7, one, true) // Frame 7 counts as a repeat, because it equals frame 8, which arrived earlier.
	for seq := uint64(9); seq < 9+2*maxFrames; seq++ {
		see(seq, Fingerprint(100+seq), false)
	}
	if n := len(r.known[sessionID{session: "x"}].Value.(*session).frames); n != maxFrames {
		t.Errorf("%d images are remembered, want %d", n, maxFrames)
	}
}

func TestStreakBelongsToItsFirstFrame(t *testing.T) {
	h := NewHistory()
	for _, c := range []struct {
		name, session, serial, view          string
		seq                                  uint64
		pixels                               Fingerprint
		repeated, sameAsFirst, followsUnseen bool
	}{
		{"the first frame", "x", "A", "top", 1, 1, false, true, true},
		{"its repeat", "x", "A", "top", 2, 1, true, true, true},
		{"a new image", "x", "B", "top", 3, 2, false, true, false},
		{"another view", "x", "B", "side", 4, 2, true, false, false},
		{"another serial", "x", "C", "top", 5, 2, true, false, false},
		{"that serial again", "x", "C", "top", 6, 2, true, false, false},
		{"that serial in a new session", "y", "C", "top", 1, 2, true, false, false},
		{"the first serial again", "y", "B", "top", 2, 2, true, true, false},
		{"a new image after a gap", "y", "D", "top", 4, 3, false, true, true},
		{"a new image in a new session", "z", "E", "top", 1, 4, false, true, true},
	} {
		f := inspection.Frame{Key: inspection.FrameKey{Session: c.session, Seq: c.seq}, Serial: c.serial, View: c.view}
		want := inspection.Sighting{Serial: c.serial, SameAsFirst: c.sameAsFirst, FollowsUnseen: c.followsUnseen}
		if repeated, got := h.Observe(&f, c.pixels); repeated != c.repeated || got != want {
			t.Errorf("%s: got %v and %+v, want %v and %+v", c.name, repeated, got, c.repeated, want)
		}
	}
}
