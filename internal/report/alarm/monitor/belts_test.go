package monitor

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
)

func TestUnobservedIsRaisedWhileAPeriodGrows(t *testing.T) {
	n := open(t, alarm.Rules{}.Effective()...)
	p := inspection.UnobservedPeriod{Key: cameraConn("top", "1", "").Key, From: time.Now(), Reason: "BAD_IMAGE"}
	p.Key.Seq = 1
	grow := func() {
		p.Duration += 2 * time.Second
		must(t, n.Commit(t.Context(), []inspection.Entry{{Key: p.Key, Unobserved: &p}}))
	}
	grow()
	n.expect("+top", "the lamp has failed")
	n.expectBits(1 << 15)
	for range 10 {
		grow()
		n.run(2)
	}
	n.expect("", "it is still dark")
	n.run(5)
	n.expect("-top", "the light is back")
	n.restart()
	n.expect("", "the period is old")
}

func TestAnEmptyBeltIsNotSilent(t *testing.T) {
	n := open(t, alarm.Rule{Kind: alarm.NoFrames, For: 5 * time.Second})
	n.orders = []inspection.JobOrder{{Line: "L1", Station: "S1", Lot: "LOT", Count: 1}}
	n.cameras.Senders = []inspection.CameraConn{cameraConn("top", "1", "")}
	n.cameras.Senders[0].WatchesBelt = true
	n.run(20)
	n.expect("", "the camera asks for boxes")
	n.cameras.Senders[0].WatchesBelt = false
	n.run(6)
	n.expect("+", "the camera has stopped asking")
	n.cameras.Senders[0].WatchesBelt = true
	n.expect("-", "it asks again")
}
