package node_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestIntegrationEveryNodeShowsTheWholeCluster(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	start := func(name string, seeds ...*testutil.Node) *testutil.Node {
		return joinCluster(testutil.NewNode(t).UseTinyModel(testutil.Boards), name, db, seeds...).Start().WaitReady()
	}
	a := start("a")
	b := start("b", a)
	var rules assayv1.GetAlarmRulesResponse
	a.MustCall("GET", "/v1/alarms/rules", "", &rules)
	change := fmt.Sprintf(`{"by": "anna", "reason": "test", "base": %d,
		"rules": [{"kind": "camera_away", "duration": "0.001s"}]}`, rules.GetRevision())
	a.MustCall("POST", "/v1/alarms/rules", change, &assayv1.SetAlarmRulesResponse{})

	b.Judge(b.ConnectCamera("files"), b.GoodBoard(inspection.FormatPNG))
	unplugged := b.ConnectCamera("top", func(c *camera.StreamConfig) {
		c.Fault = func() string { return "away" }
	})
	var active assayv1.ListAlarmsResponse
	waitAlarms := func(n *testutil.Node, want ...string) {
		t.Helper()
		testutil.Eventually(t, fmt.Sprint("the alarms are ", want), func() error {
			n.MustCall("GET", "/v1/alarms", "", &active)
			var got []string
			for _, alarm := range active.GetAlarms() {
				got = append(got, alarm.GetSubject()+"/"+alarm.GetAcknowledgedBy())
			}
			if !slices.Equal(got, want) {
				return fmt.Errorf("got %q", got)
			}
			return nil
		})
	}
	waitAlarms(a, "top/")
	testutil.Eventually(t, "the yield chart marks the camera's fault", func() error {
		var marks assayv1.ListLineEventsResponse
		a.MustCall("GET", "/v1/line-events?line=line-1&from=2020-01-01T00:00:00Z&to=2100-01-01T00:00:00Z", "", &marks)
		if !slices.ContainsFunc(marks.GetEvents(), func(e *assayv1.LineEvent) bool {
			return e.GetKind() == "camera_fault" && e.GetSubject() == "top"
		}) {
			return fmt.Errorf("got %v", &marks)
		}
		return nil
	})
	ack := fmt.Sprintf(`{"by": "li", "ids": [%q]}`, active.GetAlarms()[0].GetId())
	a.MustCall("POST", "/v1/alarms/acknowledge", ack, &assayv1.AcknowledgeAlarmsResponse{})
	waitAlarms(b, "top/li")
	testutil.CloseCamera(t, unplugged)
	waitAlarms(a)

	var list assayv1.ListNodesResponse
	testutil.Eventually(t, "a shows the disk of b, and who judged its frame", func() error {
		a.MustCall("GET", "/v1/nodes", "", &list)
		last := list.GetNodes()[len(list.GetNodes())-1].GetStatus()
		if judged := last.GetJudgedBy(); last.GetNode() != "b" || last.GetStorage().GetFreeBytes() == 0 ||
			judged["a"]+judged["b"] != 1 {
			return fmt.Errorf("got %v", &list)
		}
		return nil
	})
	b.Stop()
	testutil.WaitFor(t, "a lists b as not running", func() bool {
		a.MustCall("GET", "/v1/nodes", "", &list)
		return len(list.GetNodes()) == 2 && list.GetNodes()[1].GetMember() == nil
	})
}
