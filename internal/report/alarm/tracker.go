package alarm

import (
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/assay-vision/assay/inspection"
)

// tracker holds the active alarms, and creates their raise and clear events. A detector calls trigger when its limit is
// reached, and resolve when the condition has ended. Between the two thresholds it calls neither, which gives
// hysteresis.
type tracker struct {
	rules     Rules
	wallClock func() time.Time // for timestamps only

	active   []inspection.Alarm
	pending  []inspection.Alarm       // events that are not recorded yet
	resolved map[string]time.Duration // by ID: for how long an active alarm has been resolved
}

func (tr *tracker) index(k inspection.AlarmKey) int {
	return slices.IndexFunc(tr.active, func(a inspection.Alarm) bool {
		return a.AlarmKey == k
	})
}

// trigger raises an alarm, or keeps the active one from clearing.
func (tr *tracker) trigger(k inspection.AlarmKey, format string, args ...any) {
	if i := tr.index(k); i >= 0 {
		delete(tr.resolved, tr.active[i].ID)
		return
	}
	a := inspection.Alarm{
		ID:       uuid.NewString(),
		AlarmKey: k,
		Message:  fmt.Sprintf(format, args...),
		RaisedAt: tr.wallClock(),
	}
	tr.active = append(tr.active, a)
	tr.pending = append(tr.pending, a)
}

// resolve starts the off-delay of the condition's alarm, if there is one.
func (tr *tracker) resolve(k inspection.AlarmKey) {
	if i := tr.index(k); i >= 0 {
		if _, started := tr.resolved[tr.active[i].ID]; !started {
			tr.resolved[tr.active[i].ID] = 0
		}
	}
}

// resolveIf resolves each alarm that matches k apart from the subject, if hasEnded is true for its subject.
func (tr *tracker) resolveIf(k inspection.AlarmKey, hasEnded func(subject string) bool) {
	for _, a := range tr.active {
		if k.Subject = a.Subject; a.AlarmKey == k && hasEnded(a.Subject) {
			tr.resolve(k)
		}
	}
}

// advance adds elapsed to the off-delay timers. It clears the alarms whose timer has expired, and those without a rule.
func (tr *tracker) advance(elapsed, offDelay time.Duration) {
	tr.active = slices.DeleteFunc(tr.active, func(a inspection.Alarm) bool {
		since, resolved := tr.resolved[a.ID]
		if _, watched := tr.rules.find(a.AlarmKey); !watched || resolved && since >= offDelay {
			tr.clear(a)
			return true
		}
		if resolved {
			tr.resolved[a.ID] += elapsed
		}
		return false
	})
}

func (tr *tracker) clear(a inspection.Alarm) {
	if a.ClearedAt = tr.wallClock(); a.ClearedAt.Before(a.RaisedAt) { // the clock was set back
		a.ClearedAt = a.RaisedAt
	}
	delete(tr.resolved, a.ID)
	tr.pending = append(tr.pending, a)
}

// applyEvents returns the alarms that are active after the events.
func applyEvents(active, events []inspection.Alarm) []inspection.Alarm {
	active = slices.Clone(active)
	for _, e := range events {
		sameKey := func(a inspection.Alarm) bool { return a.AlarmKey == e.AlarmKey }
		if !e.Active() {
			active = slices.DeleteFunc(active, func(a inspection.Alarm) bool {
				return a.ID == e.ID
			})
		} else if !slices.ContainsFunc(active, sameKey) {
			active = append(active, e)
		}
	}
	return active
}
