package server_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// alarmEvents has the events 50, 40, 30, 20 and 10.
type alarmEvents struct{ fakeAlarms }

func (alarmEvents) AlarmHistory(_ context.Context, q inspection.AlarmQuery) (page []inspection.Alarm, _ error) {
	for event := uint64(50); event > 0 && len(page) < q.Limit; event -= 10 {
		if q.Before == 0 || event < q.Before {
			page = append(page, inspection.Alarm{Event: event})
		}
	}
	return page, nil
}

func TestAlarmEventsArePaged(t *testing.T) {
	ts := startServerWith(t, nil, func(deps *server.Deps) { deps.Alarms = alarmEvents{} })
	var got []uint64
	var page assayv1.ListAlarmEventsResponse
	for range 3 {
		_, body := ts.get(t, "/v1/alarms/events?page_size=2&page_token="+page.GetNextPageToken())
		if err := protojson.Unmarshal([]byte(body), &page); err != nil {
			t.Fatalf("%v in %s", err, body)
		}
		for _, alarm := range page.GetEvents() {
			got = append(got, alarm.GetEvent())
		}
	}
	if want := []uint64{50, 40, 30, 20, 10}; !slices.Equal(got, want) || page.GetNextPageToken() != "" {
		t.Errorf("got %v and the token %q, want %v and none", got, page.GetNextPageToken(), want)
	}
}

func TestActivationPagesDoNotShiftWhenOneIsAdded(t *testing.T) {
	ts := startServer(t, nil)
	activate := func(version int) {
		ts.versions.activations = slices.Insert(ts.versions.activations, 0,
			inspection.Activation{To: strconv.Itoa(version)})
	}
	for version := 1; version <= 4; version++ {
		activate(version)
	}

	client := assayv1.NewModelServiceClient(ts.conn)
	req := &assayv1.ListActivationsRequest{PageSize: 2}
	var got []string
	for i := range 2 {
		page, err := client.ListActivations(testContext(t), req)
		if err != nil {
			t.Fatal(err)
		}
		for _, activation := range page.GetActivations() {
			got = append(got, activation.GetTo())
		}
		req.PageToken = page.GetNextPageToken()
		activate(5 + i)
	}
	if fmt.Sprint(got) != "[4 3 2 1]" || req.GetPageToken() != "" {
		t.Errorf("got %v and the token %q, want [4 3 2 1] and none", got, req.GetPageToken())
	}
}

func TestListsRefuseInvalidPaging(t *testing.T) {
	ts := startServer(t, nil)
	for _, path := range []string{"/v1/results", "/v1/alarms/events", "/v1/activations"} {
		for _, query := range []string{"?page_size=-1", "?page_size=1001", "?page_token=x"} {
			if resp, body := ts.get(t, path+query); resp.StatusCode != http.StatusBadRequest {
				t.Errorf("%s%s: got %d %s, want 400", path, query, resp.StatusCode, body)
			}
		}
	}
}
