package arming_test

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestWindowOfABeltAnswersNoRequest(t *testing.T) {
	onLine(t, func(l line) {
		a := l.arm("A")
		window := l.Capture()
		window.Recipe = &inspection.Recipe{Name: "r", Belt: &inspection.Belt{}}
		l.must(l.Deliver(window, pass))
		time.Sleep(5 * time.Second)
		l.want(a(), undetermined)
		l.wantStopped("A")
		stored, err := l.Get(l.t.Context(), window.Frame.Key.ID())
		if l.must(err); stored.Effective.Verdict != undetermined {
			l.t.Errorf("the window is %v, want %v", stored.Effective.Verdict, undetermined)
		}
	})
}
