package process_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type alarmEvent struct{ ID, Kind, Subject, State string }

// alarmReceiver is a webhook endpoint that collects alarm events. It returns errors until the field `up` is set.
type alarmReceiver struct {
	up     atomic.Bool
	mu     sync.Mutex
	events []alarmEvent
}

func (a *alarmReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var e alarmEvent
	if !a.up.Load() || json.NewDecoder(r.Body).Decode(&e) != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
	} else if e.Kind != "" && !slices.Contains(a.events, e) {
		a.events = append(a.events, e)
	}
}

func (a *alarmReceiver) has(events []alarmEvent) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Equal(a.events, events)
}

// waitAlarms waits until the node's active alarms are exactly the given kinds.
func waitAlarms(n *testutil.Node, kinds ...alarm.Kind) {
	n.T.Helper()
	testutil.Eventually(n.T, fmt.Sprint("the alarms are ", kinds), func() error {
		var got []alarm.Kind
		for _, a := range n.Status().GetAlarms() {
			got = append(got, alarm.Kind(a.GetKind()))
		}
		slices.Sort(got)
		if !slices.Equal(slices.Compact(got), slices.Sorted(slices.Values(kinds))) {
			return fmt.Errorf("they are %v", got)
		}
		return nil
	})
}

// ruleKinds returns the kinds of alarm that this test triggers.
func ruleKinds() []alarm.Kind {
	return slices.DeleteFunc(alarm.Kinds(), func(k alarm.Kind) bool {
		return k.HasNoRule() || k == alarm.CameraAway || k == alarm.ValueDrift ||
			k == alarm.NotJudged || k == alarm.LowYield || k == alarm.Unobserved
	})
}

// alarmHistory returns all alarm events, oldest first. It checks that each alarm was raised once and cleared once.
func alarmHistory(n *testutil.Node) []alarmEvent {
	var history struct{ Events []alarmEvent }
	if _, body := n.Get("/v1/alarms/events"); json.Unmarshal([]byte(body), &history) != nil {
		n.T.Fatalf("got %s, want events", body)
	}
	slices.Reverse(history.Events)
	states := map[string]string{}
	kinds := map[string]bool{}
	for _, e := range history.Events {
		states[e.Kind+" "+e.Subject] += e.State + " "
		kinds[e.Kind] = true
	}
	for condition, got := range states {
		if got != "ALARM_STATE_RAISED ALARM_STATE_CLEARED " {
			n.T.Errorf("%s: got %q, want it raised once and cleared once", condition, got)
		}
	}
	if len(kinds) != len(ruleKinds()) {
		n.T.Errorf("got %v, want every kind", kinds)
	}
	return history.Events
}

func TestAlarmsSurviveAKillAndAFullDisk(t *testing.T) {
	t.Parallel()
	disk := testutil.MountSmallDisk(t, "400m")
	secret := testutil.TempFile(t, "secret", strings.Repeat("abcd", 8))
	mes := &alarmReceiver{}

	receiver := httptest.NewServer(mes)
	defer receiver.Close()
	n := testutil.NewChildNode(t, "node.data_dir="+filepath.Join(disk.Dir, "data"))
	n.Set(
		"images.min_free=1MiB",
		"alarms.clear_after=0",
		fmt.Sprintf("delivery.webhooks=[{name: mes, url: %q, secret_file: %q, alarms: true}]", receiver.URL, secret),
		"alarms.rules=[{kind: consecutive_defects, count: 1}, {kind: repeated_location, count: 1, of: 2}, {kind: "+
			"late_answers, count: 1, of: 2}, "+
			"{kind: no_frames, for: 500ms}, {kind: frozen_camera, count: 1}, {kind: disk_space, days: "+
			"0.001}, {kind: consumer_failing, for: 500ms}]",
	)
	n.Start().WaitReady()
	setLot := func(lot string) {
		_, err := assayv1.NewJobServiceClient(n.Conn()).SetJob(t.Context(),
			&assayv1.SetJobRequest{Line: "line-1", Station: "aoi", Lot: lot, By: "mes"})
		testutil.NoError(t, err)
	}
	stream := n.ConnectCamera("cam-1")
	judge := func(f inspection.Frame, serial string, budget time.Duration) {
		f.Serial = serial
		f.Budget = budget
		testutil.WaitSettled(t, n.Send(stream, f))
	}
	judge(n.BadBoard(inspection.FormatJPEG), "BAD-1", 0)
	// Send the same image again, with a deadline that cannot be met.
	judge(n.BadBoard(inspection.FormatJPEG), "BAD-2", time.Microsecond)
	setLot("LOT-7")
	waitAlarms(n,
		slices.DeleteFunc(ruleKinds(), func(k alarm.Kind) bool { return k == alarm.DiskSpace })...)
	n.Kill()
	testutil.NoError(t, disk.Fill())
	n.Start().WaitReady()
	waitAlarms(n, ruleKinds()...)
	metrics := n.Metrics()
	if !strings.Contains(metrics, `assay_alarms_active{kind="no_frames",line="line-1",station="aoi"} 1`) {
		t.Error("the metrics lack the alarm no_frames")
	}

	testutil.NoError(t, disk.Free())
	mes.up.Store(true)
	setLot("")
	judge(n.GoodBoard(inspection.FormatJPEG), "GOOD-1", 0)
	judge(n.GoodBoard(inspection.FormatPNG), "GOOD-2", 0)
	waitAlarms(n)
	history := alarmHistory(n)
	testutil.WaitFor(t, "the webhook has every event, in order", func() bool { return mes.has(history) })
	testutil.CloseCamera(t, stream)
}
