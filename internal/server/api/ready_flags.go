package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/line/readiness"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// flagsMaxAge is how long event streams may use a cached copy of the stations' readiness.
const flagsMaxAge = 250 * time.Millisecond

// flagsCache caches the readiness of the stations, so that it is not computed separately for every open browser. The
// zero value is ready for use.
type flagsCache struct {
	mu      sync.Mutex
	readAt  time.Time
	flags   []readiness.StationStatus
	version uint64
}

// readyFlagsVersion returns a counter for detecting changes in the stations' readiness. The counter increases when a
// station becomes ready or not ready, or when the reason changes.
func (r *Readiness) readyFlagsVersion() uint64 {
	c := &r.flags
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.readAt) >= flagsMaxAge {
		flags := slices.DeleteFunc(r.stations(), readiness.StationStatus.Ready)
		if !slices.Equal(flags, c.flags) {
			c.version++
		}
		c.flags = flags
		c.readAt = time.Now()
	}
	return c.version
}

// readyFlags returns the readiness of each station that is in use and visible to the caller.
func (r *Readiness) readyFlags(ctx context.Context) (stations []*assayv1.StationStatus) {
	who := access.Caller(ctx)
	if !who.Role.Grants(access.Observe) {
		return nil
	}
	for _, st := range r.stations() {
		if who.CanAccessLine(st.Line) {
			stations = append(stations, &assayv1.StationStatus{
				Line:    st.Line,
				Station: st.Station,
				Ready:   st.Ready(),
				Cause:   string(st.Cause),
				Reason:  st.Reason,
				Problem: FromProblem(st.Problem),
			})
		}
	}
	return stations
}

// stoppedStation is a station in the body of /readyz. The OpenAPI description requires all its fields, so it cannot be
// the generated type, whose JSON tags leave out the empty fields.
type stoppedStation struct {
	Line    string          `json:"line"`
	Station string          `json:"station"`
	Cause   string          `json:"cause"`
	Reason  string          `json:"reason"`
	Problem *stationProblem `json:"problem"`
}

// stationProblem has the fields of assayv1.Problem.
type stationProblem struct {
	Code    string            `json:"code"`
	Subject string            `json:"subject"`
	Params  map[string]string `json:"params"`
	Text    string            `json:"text"`
}

// stoppedStations is like readyFlags, but returns only the stations that are not ready.
func (r *Readiness) stoppedStations(ctx context.Context) (stopped []stoppedStation) {
	for _, st := range r.readyFlags(ctx) {
		if st.GetReady() {
			continue
		}
		station := stoppedStation{
			Line:    st.GetLine(),
			Station: st.GetStation(),
			Cause:   st.GetCause(),
			Reason:  st.GetReason(),
		}
		if p := st.GetProblem(); p != nil {
			// A station's problem has only a code and a subject, because Reason has its text.
			station.Problem = &stationProblem{Code: p.GetCode(), Subject: p.GetSubject(), Params: map[string]string{}}
		}
		stopped = append(stopped, station)
	}
	return stopped
}
