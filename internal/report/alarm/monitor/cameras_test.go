package monitor

import (
	"errors"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

func cameraConn(name, session, fault string) inspection.CameraConn {
	return inspection.CameraConn{
		Key:          inspection.FrameKey{Line: "L1", Station: "S1", Camera: name, Session: session},
		CameraReport: inspection.CameraReport{Fault: fault, Live: true},
	}
}

func (n *testNode) connect(conns ...inspection.CameraConn) { n.cameras.Connected = conns }

func TestCameraAwayIsOnByDefault(t *testing.T) {
	n := open(t, alarm.Rules{}.Effective()...)
	top := cameraConn("top", "1", "")
	n.connect(top)
	n.expect("", "it works")
	n.connect(cameraConn("top", "1", "backlog: the oldest file has waited for 5s"))
	n.run(60)
	n.expect("", "it is working through its files")
	n.connect(top)
	n.run(1)
	n.connect(cameraConn("top", "1", "away"))
	n.run(20)
	n.connect(cameraConn("top", "1", "away"), top)
	n.run(20)
	n.expect("", "a short outage, and its old connection")

	n.connect(cameraConn("top", "1", "away"))
	n.run(30)
	n.expect("+top", "unplugged")
	n.expectBits(1 << 9)
	n.connect(cameraConn("top", "2", ""))
	n.expect("-top", "it is back")

	n.connect()
	n.restart()
	n.run(30)
	n.expect("+top", "its computer died together with the node")
	must(t, n.ForgetCamera(t.Context(), top.Key.CameraName(), "anna"))
	n.run(60)
	n.expect("-top", "an engineer says that it was removed")
	if err := n.ForgetCamera(t.Context(), top.Key.CameraName(), "anna"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("forgetting it again: got %v, want ErrNotFound", err)
	}
}

func TestCamerasThatLeaveOnPurposeRaiseNothing(t *testing.T) {
	top := cameraConn("top", "1", "")
	for name, leave := range map[string]func(*testNode){
		"it ends its stream, and the node stops at once": func(n *testNode) {
			n.cameras.Ended = []inspection.FrameKey{top.Key}
			n.m.finish(t.Context())
			n.cameras.Ended = nil
			n.restart()
		},
		"its station is in setup": func(n *testNode) { n.cameras.InSetup = func(_, _ string) bool { return true } },
		"the kind is off": func(n *testNode) {
			off := alarm.Rules{{Kind: alarm.CameraAway, Disabled: true}}
			must(t, n.m.Configure(t.Context(), off.Effective(), 0))
		},
	} {
		n := open(t, alarm.Rules{}.Effective()...)
		n.connect(top)
		n.run(1)
		n.connect()
		leave(n)
		n.run(40)
		n.expect("", name)
	}
}

func TestIntegrationCameraEndsItsStreamAtAStandbyNode(t *testing.T) {
	db := pgtest.Database(t)
	a := openOn(t, db, "a", alarm.Rules{}.Effective()...)
	b := openOn(t, db, "b", alarm.Rules{}.Effective()...)
	top := cameraConn("top", "1", "")
	a.connect(top, cameraConn("side", "1", ""))
	a.run(1)
	a.connect()
	b.cameras.Ended = []inspection.FrameKey{top.Key}
	for range 35 {
		a.run(1)
		b.run(1)
	}
	raised := a.expect("+side", "only b knows that top has ended")

	for _, by := range []string{"anna", "ben"} {
		_, err := a.AcknowledgeAlarms(t.Context(), []string{raised[0].ID}, by)
		must(t, err)
	}
	b.run(1)
	a.expect("", "an acknowledgement is no event")
	if got := b.m.Active(); len(got) != 1 || got[0].AcknowledgedBy != "anna" || got[0].AcknowledgedAt.IsZero() {
		t.Errorf("the other node has %+v, want the alarm with its first acknowledgement", got)
	}
}

func TestARestoredNodeMissesItsCamerasOnlyAfterTheTakeover(t *testing.T) {
	n := open(t, alarm.Rules{}.Effective()...)
	n.connect(cameraConn("top", "1", ""))
	n.run(1)
	n.connect()
	n.cameras.TakeoverPending = true
	n.run(40)
	n.expect("", "the old node may still have the camera")
	n.cameras.TakeoverPending = false
	n.run(40)
	n.expect("+top", "the camera has not come back")
}
