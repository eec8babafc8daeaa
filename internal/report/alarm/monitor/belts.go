package monitor

import (
	"cmp"
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
)

// periodOverAfter is how long an unobserved period must have stopped growing to count as over. A camera reports a growing
// period every two seconds.
const periodOverAfter = 5 * time.Second

// unobservedState is the saved state of the alarms about unobserved periods.
type unobservedState struct {
	// Cursor is the number of the last change of a period that has been evaluated.
	Cursor int64 `json:"Cursor"`
	// Quiet says how long ago the camera of each active alarm last reported a period. The key is the alarm's label.
	Quiet map[string]time.Duration `json:"Quiet,omitempty"`
}

// checkUnobserved raises an alarm for each camera that has reported an unobserved period.
func (m *Monitor) checkUnobserved(ctx context.Context, e *evaluator, elapsed time.Duration) error {
	s := &e.state.Unobserved
	quiet := map[string]time.Duration{}
	for _, a := range e.active {
		if a.Kind != alarm.Unobserved {
			continue
		}
		if quiet[a.Label()] = s.Quiet[a.Label()] + elapsed; quiet[a.Label()] >= periodOverAfter {
			e.resolve(a.Key)
		}
	}
	s.Quiet = quiet
	version := m.src.Version()
	if version != "" && version == e.unobservedVersion {
		return nil
	}
	changes, err := m.store.ChangedUnobserved(ctx, s.Cursor)
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		e.unobservedVersion = version
	}
	for _, p := range changes {
		s.Cursor = p.Number
		key := alarm.Key{Kind: alarm.Unobserved, Line: p.Line, Station: p.Station, Subject: p.Camera}
		if _, ok := e.rules.Find(key); ok {
			quiet[key.Label()] = 0
			e.trigger(key, "parts may have passed camera %s unseen, or were counted twice (%s); "+
				"the page Line lists these periods", p.Camera, cmp.Or(p.Detail, string(p.Reason)))
		}
	}
	return nil
}

// noteWatchedBelts restarts the silence of each station whose camera asks for boxes, because an empty belt is healthy.
func (e *evaluator) noteWatchedBelts(cameras []inspection.CameraConn) {
	for _, c := range cameras {
		if c.WatchesBelt {
			s := e.state.station(c.Key.Line, c.Key.Station)
			s.Silent = 0
			s.Checked = false
			e.resolve(s.key(alarm.NoFrames, ""))
		}
	}
}
