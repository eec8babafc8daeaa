package cameras

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func connect(r *Registry, camera, host, session string) *Conn {
	return r.Connect(inspection.FrameKey{Line: "l", Station: "s", Camera: camera, Session: session}, host, nil)
}

func TestCaptureTimeUncertainty(t *testing.T) {
	const s, h = time.Second, time.Hour
	// image describes one frame of a test case. `pause` is the time since the previous image. `camera` is the error of
	// the camera's clock, and `sender` is the error of the sending PC's clock.
	type image struct{ pause, camera, sender, late, transit, want time.Duration }
	for name, images := range map[string][]image{
		"late by a camera that is ahead": {
			{camera: h},
			{pause: s, camera: h, late: 9 * s, want: 9 * s},
			{pause: s, camera: h},
		},
		"the sender's PC is set back": {{camera: h, sender: h}, {pause: s}, {pause: s, late: 9 * s, want: 9 * s}},
		"the sender's PC is set ahead": {
			{},
			{pause: 20 * s, camera: h, sender: h, late: 9 * s, want: 9 * s},
			{pause: s, camera: h, sender: h},
		},
		"only the sender is set": {{}, {pause: s, sender: h}, {pause: s, sender: -h, late: 9 * s, want: 9 * s}},
		"only the camera is set back": {
			{},
			{pause: s, camera: -h, want: h},
			{pause: 6 * s, camera: -h, want: h},
			{pause: 6 * s, camera: -h},
		},
		"a card is uploaded in order": {
			{},
			{pause: 6 * s, late: 90 * s, want: 90 * s},
			{pause: 6 * s, late: 80 * s, want: 80 * s},
			{pause: 6 * s, late: 70 * s, want: 70 * s},
		},
		"one old image again and again": {
			{},
			{pause: 9 * s, late: 9 * s, want: 9 * s},
			{pause: 9 * s, late: 18 * s, want: 18 * s},
			{pause: 9 * s, late: 27 * s, want: 27 * s},
		},
		"held up in the network": {{}, {pause: 9 * s, transit: 4 * s, want: 4 * s}, {pause: s}},
		"a clock that drifts":    {{}, {pause: 10 * h, camera: -3 * s}, {pause: 10 * h, camera: -6 * s}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(NewRegistry(nil, time.Now), "c", "", "1")
			began := time.Now()
			for i, im := range images {
				<-time.After(im.pause)
				sent := time.Now().Add(-im.transit)
				f := inspection.Frame{CapturedAt: sent.Add(im.camera - im.late)}
				got := c.EstimateCapture(&f,
					&inspection.SendTime{Monotonic: sent.Sub(began), Wall: sent.Add(im.sender)}, time.Now())
				if got.Uncertainty.Round(s/10) != im.want {
					t.Errorf("%s, image %d: got an uncertainty of %v, want %v", name, i+1, got.Uncertainty, im.want)
				}
			}
		})
	}
	c := connect(NewRegistry(nil, time.Now), "c", "", "1")
	if got := c.EstimateCapture(&inspection.Frame{Attempt: 2}, nil, time.Now()); got.Uncertainty != inspection.MaxAge {
		t.Errorf("sent again without an age: got an uncertainty of %v, want any age", got.Uncertainty)
	}
}

func TestViewClaimConflicts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRegistry(nil, time.Now)
		claim := func(when string, c *Conn, view string, want inspection.Conflict) {
			t.Helper()
			got := c.ClaimView(view)
			warnings := fmt.Sprint(r.Warnings())
			if got != want || strings.Contains(warnings, "c at pc1") != (want != inspection.NoConflict) {
				t.Errorf("%s: got conflict %d and %s, want %d", when, got, warnings, want)
			}
		}
		a := connect(r, "c", "pc1", "1")
		connect(r, "other", "pc3", "5")
		connect(r, "c", "pc3", "6").EstimateCapture(&inspection.Frame{Simulated: true}, nil, time.Now())
		claim("alone", a, "top", inspection.NoConflict)
		claim("its own new connection", connect(r, "c", "pc1", "1"), "side", inspection.NoConflict)
		b := connect(r, "c", "pc2", "2")
		claim("a client of the same name that has sent nothing yet", a, "top", inspection.ConflictCamera)
		claim("another view", b, "bottom", inspection.NoConflict)
		r.SetRemote([]inspection.CameraConn{{Key: b.key, Host: "pc2"}})
		claim("such a client of the same name at another node", a, "top", inspection.ConflictCamera)
		r.SetRemote(nil)
		twin := connect(r, "c", "pc1", "3")
		claim("the same name and PC", twin, "top", inspection.ConflictSession)
		twin.Close()
		claim("another PC", b, "top", inspection.ConflictCamera)
		a.Close()
		claim("the first one was replaced", b, "top", inspection.NoConflict)
		b.Close()
		a = connect(r, "c", "pc1", "4")
		claim("they take turns", a, "top", inspection.ConflictCamera)
		<-time.After(conflictTTL + time.Second)
		claim("long after", a, "top", inspection.NoConflict)
	})
}
