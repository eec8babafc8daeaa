package localapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/capture/agent"
)

type oneCamera struct{}

func (oneCamera) Trigger(context.Context, string) error { return nil }
func (oneCamera) Status() agent.Status                  { return agent.Status{} }

func TestOnlyProgramsOfThisComputerAreServed(t *testing.T) {
	const own = "http://127.0.0.1:7075"
	handler := Handler(oneCamera{}, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for request, want := range map[string]int{
		"GET http://localhost:9000/api/status":                                  200,
		"GET http://[::1]:7075/metrics":                                         200,
		"GET " + own + "/ Sec-Fetch-Site none":                                  200,
		"POST " + own + "/api/cameras/top/trigger":                              204,
		"POST " + own + "/api/cameras/top/trigger Origin http://127.0.0.1:8080": 403,
		"POST " + own + "/api/cameras/top/trigger Origin null":                  403,
		"GET " + own + "/api/status Sec-Fetch-Site same-site":                   403,
		"GET http://127.0.0.1.example.com:7075/api/status":                      403,
		"GET " + own + "/api/cameras/top/trigger":                               405,
	} {
		f := strings.Fields(request)
		r := httptest.NewRequest(f[0], f[1], nil)
		if len(f) > 2 {
			r.Header.Set(f[2], f[3])
		}
		got := httptest.NewRecorder()
		if handler.ServeHTTP(got, r); got.Code != want {
			t.Errorf("%s: got %d %s, want %d", request, got.Code, got.Body, want)
		}
	}
}
