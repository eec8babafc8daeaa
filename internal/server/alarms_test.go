package server_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
)

type fakeAlarms struct{}

func (fakeAlarms) Active() []inspection.Alarm {
	return []inspection.Alarm{
		{AlarmKey: inspection.AlarmKey{Kind: inspection.AlarmNoFrames, Line: "L3", Station: "aoi"}},
		{AlarmKey: inspection.AlarmKey{Kind: inspection.AlarmNoFrames, Line: "L9", Station: "aoi"}},
		{AlarmKey: inspection.AlarmKey{Kind: inspection.AlarmDiskSpace, Node: "node-1"}},
	}
}

func (a fakeAlarms) AlarmHistory(_ context.Context, q inspection.AlarmQuery) ([]inspection.Alarm, error) {
	return slices.DeleteFunc(a.Active(), func(a inspection.Alarm) bool { return !q.Matches(a.AlarmKey) }), nil
}

func TestLineCredentialsSeeOnlyTheirAlarms(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{Name: "mes", Role: access.MES, Lines: []string{"L9"}})
	for path, own := range map[string]bool{
		"":         true,
		"/events":  true,
		"?line=L3": false,
		"/events?line=L3&page_token=7&page_size=5": false,
	} {
		_, body := secure.request(t, "GET", "https://"+secure.HTTPAddr()+"/v1/alarms"+path, key, "")
		if strings.Contains(body, "L3") || strings.Contains(body, "L9") != own ||
			!strings.Contains(body, "disk_space") {
			t.Errorf("/v1/alarms%s: got %s, want the disk alarm and none of L3", path, body)
		}
	}
}
