package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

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

// stoppedStation is a station in the body of /readyz.
type stoppedStation struct{ status *assayv1.StationStatus }

// MarshalJSON also writes the empty fields, because the OpenAPI description requires all fields of a problem.
func (s stoppedStation) MarshalJSON() ([]byte, error) {
	return protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(s.status)
}

// stoppedStations is like readyFlags, but returns only the stations that are not ready.
func (r *Readiness) stoppedStations(ctx context.Context) (stopped []stoppedStation) {
	for _, status := range r.readyFlags(ctx) {
		if !status.GetReady() {
			stopped = append(stopped, stoppedStation{status})
		}
	}
	return stopped
}
