package server_test

import (
	"net/http"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/internal/report/alarm"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestAlarmEventsArePaged(t *testing.T) {
	st := openTestStore(t)
	raiseAlarm(t, st, "first", alarm.Key{Subject: "1"})
	raiseAlarm(t, st, "second", alarm.Key{Subject: "2"})
	ts := startServerWith(t, nil, nil, alarmFeature(t, st))
	var got []string
	var page assayv1.ListAlarmEventsResponse
	for range 3 {
		_, body := ts.get(t, "/v1/alarms/events?page_size=2&page_token="+page.GetNextPageToken())
		if err := protojson.Unmarshal([]byte(body), &page); err != nil {
			t.Fatalf("%v in %s", err, body)
		}
		for _, alarm := range page.GetEvents() {
			got = append(got, alarm.GetId())
		}
	}
	want := []string{"disk", "nine", "three", "second", "first"}
	if !slices.Equal(got, want) || page.GetNextPageToken() != "" {
		t.Errorf("got %v and the token %q, want %v and none", got, page.GetNextPageToken(), want)
	}
}

func TestListsRefuseInvalidPaging(t *testing.T) {
	ts := startServerWith(t, nil, nil, alarmFeature(t, openTestStore(t)))
	for _, path := range []string{"/v1/results", "/v1/alarms/events"} {
		for _, query := range []string{"?page_size=-1", "?page_size=1001", "?page_token=x"} {
			if resp, body := ts.get(t, path+query); resp.StatusCode != http.StatusBadRequest {
				t.Errorf("%s%s: got %d %s, want 400", path, query, resp.StatusCode, body)
			}
		}
	}
}
