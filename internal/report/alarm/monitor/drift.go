package monitor

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
)

// A drift alarm is raised when a measured value has moved 40 % of the way from its initial level to its tolerance
// limit. The alarm clears below 20 %.
const (
	driftRaises = 0.4
	driftClears = 0.2
)

// trend is the recent history of one measured value that has limits.
type trend struct {
	// Limits describes the value's tolerance limits. If the limits change, the history is discarded.
	Limits string `json:"Limits"`
	// Baseline is the value's initial level: the median of the first measurements within tolerance. It is nil until
	// there are enough measurements.
	Baseline *float64  `json:"Baseline"`
	Recent   []float64 `json:"Recent"` // the most recent values, oldest first
	// Missed counts the station's frames since this value was last measured.
	Missed int `json:"Missed"`
}

// checkDrift raises an alarm if a measured value drifts towards its tolerance limit. It compares the median of the
// latest measurements with the value's initial level. The median is robust against single bad parts.
//
// The run rules of statistical process control (SPC) are unsuitable here. Even on a stable process they fire every few
// hundred parts, which can be every minute.
func (s *station) checkDrift(tr *tracker, rule alarm.Rule, r inspection.Result) {
	if s.Trends == nil {
		s.Trends = map[string]*trend{}
	}
	accepted, _ := r.AcceptedJudgement()
	for _, g := range accepted.Regions {
		for _, v := range g.Values {
			// The number of loose objects follows the supply of parts, and says nothing about the process.
			if v.Min == nil && v.Max == nil || v.Name == inspection.ValueObjects {
				continue
			}
			subject := path.Join(r.Frame.Recipe, r.Frame.Key.Camera, r.Frame.View, g.Name, v.Name)
			limits := fmt.Sprint(inspection.Value{Number: new(0.0), Unit: v.Unit, Min: v.Min, Max: v.Max})
			t := s.Trends[subject]
			if t == nil || t.Limits != limits {
				t = &trend{Limits: limits}
				s.Trends[subject] = t
			}
			switch level, share := t.add(rule, v); {
			case share >= driftRaises:
				v.Number = &level
				tr.trigger(s.key(rule.Kind, subject), "region %s has drifted from %g to %v: "+
					"check the process before this station, and measure a master", g.Name, *t.Baseline, v)
			case share < driftClears:
				tr.resolve(s.key(rule.Kind, subject))
			}
		}
	}
	maps.DeleteFunc(s.Trends, func(_ string, t *trend) bool {
		t.Missed++
		return t.Missed > maxMissedFrames
	})
	tr.resolveIf(s.key(rule.Kind, ""), func(subject string) bool { return s.Trends[subject] == nil })
}

// add records a measurement, and returns the current median as `level`. The result `share` says how far that median has
// drifted: 0 at the baseline, and 1 at the tolerance limit.
func (t *trend) add(rule alarm.Rule, v inspection.Value) (level, share float64) {
	t.Missed = 0
	if t.Baseline == nil && v.Fault() != "" {
		return 0, 0
	}
	t.Recent = append(t.Recent, *v.Number)
	if t.Baseline == nil {
		if len(t.Recent) < rule.Of {
			return 0, 0
		}
		t.Baseline = new(median(t.Recent))
	}
	t.Recent = tail(t.Recent, rule.Count)
	level = median(t.Recent)
	switch from := *t.Baseline; {
	case level > from && v.Max != nil:
		share = (level - from) / (*v.Max - from)
	case level < from && v.Min != nil:
		share = (from - level) / (from - *v.Min)
	}
	return level, share
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
