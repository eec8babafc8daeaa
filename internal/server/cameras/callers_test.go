package cameras

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func callOf(camera, key string) inspection.FrameKey {
	return inspection.CameraName{Line: "l", Station: "s", Camera: camera}.CallKey(key)
}

func TestCallsAreInvisibleToStreamsOnAllNodes(t *testing.T) {
	here, there := NewRegistry(nil, time.Now), NewRegistry(nil, time.Now)
	if got := max(here.NoteCall(callOf("a", "1"), "top"), here.NoteCall(callOf("a", "2"), "top")); got != 0 {
		t.Errorf("a lone caller has the conflict %v", got)
	}
	there.SetRemote(here.Connections())
	for name, r := range map[string]*Registry{"here": here, "there": there} {
		live, _ := r.Live()
		if n := len(r.ListByStation("l", "s").All()) + len(r.ListNames()) + len(live); n != 0 {
			t.Errorf("%s: the caller is listed %d times as a camera", name, n)
		}
		if r.NoteCall(callOf("b", "1"), "top") != inspection.ConflictCamera {
			t.Errorf("%s: a second caller of one view has no conflict", name)
		}
		stream := r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: "c", Session: "1"}, "", nil)
		stream.ClaimView("side")
		if r.NoteCall(callOf("a", "3"), "side") != inspection.ConflictCamera {
			t.Errorf("%s: a call with a stream's view has no conflict", name)
		}
		if got := max(stream.ClaimView("side"), stream.ClaimView("top")); got != 0 || len(r.Warnings()) > 0 {
			t.Errorf("%s: calls gave the stream the conflict %v and the warnings %v", name, got, r.Warnings())
		}
	}
}

func TestCallersAreBoundedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRegistry(nil, time.Now)
		for i := range 2 * maxCallers {
			r.NoteCall(callOf("busy", fmt.Sprint(i)), "")
			r.NoteCall(callOf(fmt.Sprint(i), "1"), "")
			time.Sleep(time.Millisecond)
		}
		if n, id := len(r.Connections()), r.ConnectionID(callOf("busy", "new")); n != maxCallers || id != 1 {
			t.Errorf("got %d callers and the id %d for the busy one, want %d and 1", n, id, maxCallers)
		}
		time.Sleep(callerTTL)
		if n := len(r.Connections()); n != 0 {
			t.Errorf("%d idle callers are still registered", n)
		}
	})
}
