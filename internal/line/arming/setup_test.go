package arming_test

import (
	"errors"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
)

func TestSetupModeLeavesNoPartAndHarmsNone(t *testing.T) {
	onLine(t, func(l line) {
		ctx := l.t.Context()
		switchTo := func(mode inspection.Mode) {
			time.Sleep(time.Second)
			l.must(l.ChangeMode(ctx, inspection.ModeChange{Line: "l", Station: "s", Mode: mode, Reason: "a test"}))
			time.Sleep(time.Second)
		}
		setupImage := func() {
			job := l.Capture()
			job.Frame.SetModeAtCapture(l.ModeAt("l", "s", job.Frame.Capture))
			l.must(l.Deliver(job, pass))
		}
		before := l.arm("BEFORE")
		l.Trigger(pass)
		l.want(before(), pass)

		switchTo(inspection.ModeSetup)
		l.want(before(), undetermined)
		setupImage() // Send an image that nobody requested, as a free-running camera does.
		tried := l.arm("TRIED")
		setupImage()
		if l.want(tried(), undetermined); tried().Fault || !tried().SetupMode {
			t.Errorf("a handshake that worked: got %+v, want setup mode and no fault", tried())
		}
		missed := l.arm("MISSED")
		time.Sleep(time.Minute)
		l.want(missed(), undetermined)
		across := l.arm("ACROSS")

		switchTo(inspection.ModeProduction)
		l.Trigger(pass)
		l.want(across(), undetermined)
		l.wantStored("ACROSS", undetermined)
		for _, serial := range []string{"TRIED", "MISSED"} {
			if _, err := interlocktest.DecidingRun(ctx, l, "l", "s", serial); !errors.Is(err, inspection.ErrNotFound) {
				t.Errorf("%s: got %v, want no part", serial, err)
			}
		}
		l.want(before(), pass)
		after := l.arm("AFTER")
		l.Trigger(pass)
		l.want(after(), pass)
	})
}
