package delivery

import (
	"net/http"
	"testing"
	"time"
)

func TestParseRetryAfter(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"7":                             7 * time.Second,
		"86400":                         maxPause,
		"99999999999999999999":          maxPause,
		"Tue, 05 Jan 1999 08:00:30 GMT": 30 * time.Second,
		"Tue, 05 Jan 1999 07:00:00 GMT": 0,
		"-1":                            0,
		"soon":                          0,
	} {
		got, _ := parseRetryAfter(http.Header{"Retry-After": {value}, "Date": {"Tue, 05 Jan 1999 08:00:00 GMT"}})
		if got != want {
			t.Errorf("%s: got %v, want %v", value, got, want)
		}
	}
}
