//go:build gocv_specific_modules

package process_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type alarmEvent struct{ ID, Kind, Subject, State string }

// alarmReceiver is a webhook that fails until it is up.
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

// waitForAlarms waits until the status has exactly these kinds.
func (s *site) waitForAlarms(kinds ...inspection.AlarmKind) {
	s.t.Helper()
	conn := s.dial()
	s.until(fmt.Sprint("the alarms are ", kinds), func() bool {
		var got []inspection.AlarmKind
		status := s.status(conn)
		for _, a := range status.GetAlarms() {
			got = append(got, inspection.AlarmKind(a.GetKind()))
		}
		slices.Sort(got)
		return status != nil && slices.Equal(slices.Compact(got), slices.Sorted(slices.Values(kinds)))
	})
}

// alarmHistory returns all events in order. Each condition must have been raised once and cleared once.
func (s *site) alarmHistory() []alarmEvent {
	var history struct{ Events []alarmEvent }
	if _, body := s.get("/v1/alarms/events"); json.Unmarshal([]byte(body), &history) != nil {
		s.t.Fatalf("got %s, want events", body)
	}
	slices.Reverse(history.Events)
	states := map[string]string{}
	kinds := map[string]bool{}
	for _, e := range history.Events {
		states[e.Kind+" "+e.Subject] += e.State + " "
		kinds[e.Kind] = true
	}
	for condition, got := range states {
		if got != "raised cleared " {
			s.t.Errorf("%s: got %q, want it raised once and cleared once", condition, got)
		}
	}
	if len(kinds) != len(inspection.AlarmKinds()) {
		s.t.Errorf("got %v, want every kind", kinds)
	}
	return history.Events
}

func TestAllAlarmsOutlastAKillAndAFullDisk(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	disk := smallDisk(t, "400m")
	secret := filepath.Join(t.TempDir(), "secret")
	mes := &alarmReceiver{}
	must(os.WriteFile(secret, []byte(strings.Repeat("abcd", 8)), 0o600))
	receiver := httptest.NewServer(mes)
	defer receiver.Close()
	s := newSite(t, filepath.Join(disk, "data"), generous)
	s.set = []string{
		"images.min_free=1MiB",
		"alarms.clear_after=0",
		fmt.Sprintf("delivery.webhooks=[{name: mes, url: %q, secret_file: %q, alarms: true}]", receiver.URL, secret),
		"alarms.rules=[{kind: consecutive_defects, count: 1}, {kind: repeated_location, count: 1, of: 2}, {kind: " +
			"late_answers, count: 1, of: 2}, " +
			"{kind: no_frames, for: 500ms}, {kind: frozen_camera, count: 1}, {kind: disk_space, days: " +
			"0.001}, {kind: consumer_failing, for: 500ms}]",
	}
	node := s.start().ready()
	setLot := func(lot string) {
		_, err := assayv1.NewJobServiceClient(s.dial()).
			SetJob(t.Context(), &assayv1.SetJobRequest{Line: "line-1", Station: "aoi", Lot: lot, By: "mes"})
		must(err)
	}
	stream := s.connect()
	bad := &parts{n: 2}
	good := &parts{next: 2, n: 4}
	for i, all := 0, newParts(t, 0); len(bad.shots) < 1 || len(good.shots) < 2; i++ {
		board, err := series(t).Board(i)
		if must(err); len(board.Defects) == 0 {
			good.shots = append(good.shots, all.shots[i])
		} else {
			bad.shots = all.shots[i : i+1]
		}
	}

	s.settled(s.send(stream, bad, 1))
	bad.budget = time.Microsecond
	s.settled(s.send(stream, bad, 1)) // the same image, and late
	setLot("LOT-7")
	s.waitForAlarms(
		slices.DeleteFunc(
			inspection.AlarmKinds(),
			func(k inspection.AlarmKind) bool { return k == inspection.AlarmDiskSpace },
		)...)
	node.kill()
	full := newFiller(t, disk)
	full.fill()
	s.start().ready()
	s.waitForAlarms(inspection.AlarmKinds()...)
	if _, metrics := s.get(
		"/metrics",
	); !strings.Contains(
		metrics,
		`assay_alarms_active{kind="no_frames",line="line-1",station="aoi"} 1`,
	) {
		t.Error("the metrics lack the alarm no_frames")
	}

	must(full.f.Truncate(0))
	mes.up.Store(true)
	setLot("")
	s.settled(s.send(stream, good, 2))
	s.waitForAlarms()
	history := s.alarmHistory()
	s.until("the webhook has every event, in order", func() bool { return mes.has(history) })
	s.closeStream(stream)
}
