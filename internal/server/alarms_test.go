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
		{
			ID:       "three",
			Event:    1,
			AlarmKey: inspection.AlarmKey{Kind: inspection.AlarmNoFrames, Line: "L3", Station: "aoi"},
		},
		{
			ID:       "nine",
			Event:    2,
			AlarmKey: inspection.AlarmKey{Kind: inspection.AlarmNoFrames, Line: "L9", Station: "aoi"},
		},
		{ID: "disk", AlarmKey: inspection.AlarmKey{Kind: inspection.AlarmDiskSpace, Node: "node-1"}},
	}
}

func (a fakeAlarms) AlarmHistory(_ context.Context, q inspection.AlarmQuery) ([]inspection.Alarm, error) {
	return slices.DeleteFunc(a.Active(), func(a inspection.Alarm) bool { return !q.Matches(a.AlarmKey) }), nil
}

func (a fakeAlarms) Acknowledge(_ context.Context, ids []string, by string) ([]inspection.Alarm, error) {
	found := slices.DeleteFunc(a.Active(), func(a inspection.Alarm) bool { return !slices.Contains(ids, a.ID) })
	for i := range found {
		found[i].AcknowledgedBy = by
	}
	return found, nil
}

func (fakeAlarms) ForgetCamera(context.Context, inspection.CameraName, string) error { return nil }

func (fakeAlarms) DefaultRules() []inspection.AlarmRule { return nil }

func (fakeAlarms) Rules() (inspection.AlarmSettings, error) {
	return inspection.AlarmSettings{Rules: []inspection.AlarmRule{
		{Kind: inspection.AlarmNoFrames, Line: "L3"},
		{Kind: inspection.AlarmNoFrames, Line: "L9"},
		{Kind: inspection.AlarmDiskSpace},
	}}, nil
}

func (fakeAlarms) SetRules(context.Context, inspection.SettingsRequest, inspection.AlarmSettings) (int, error) {
	return 1, nil
}

func TestLineCredentialsSeeOnlyTheirAlarms(t *testing.T) {
	secure := startSecureServer(t)
	key := secure.createKey(t, access.Principal{Name: "mes", Role: access.MES, Lines: []string{"L9"}})
	for path, own := range map[string]bool{
		"":         true,
		"/events":  true,
		"/rules":   true,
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

func TestAlarmsAreAcknowledgedWithinTheCallersLines(t *testing.T) {
	secure := startSecureServer(t)
	nine := secure.createKey(t, access.Principal{Name: "li", Role: access.Reviewer, Lines: []string{"L9"}})
	all := secure.createKey(t, access.Principal{Name: "anna", Role: access.Reviewer})
	for _, c := range []struct {
		key, ids string
		status   int
		want     string
	}{
		{nine, `"three", "nine"`, 200, `"li"`},
		{nine, `"disk"`, 403, "concerns all lines"},
		{all, `"disk"`, 409, "not in the database yet"},
		{all, ``, 400, "give 1 to 200"},
	} {
		url := "https://" + secure.HTTPAddr() + "/v1/alarms/acknowledge"
		resp, body := secure.request(t, "POST", url, c.key, `{"by": "mallory", "ids": [`+c.ids+`]}`)
		if resp.StatusCode != c.status || !strings.Contains(body, c.want) || strings.Contains(body, "L3") {
			t.Errorf("%s: got %d %s, want %d with %s", c.ids, resp.StatusCode, body, c.status, c.want)
		}
	}
}
