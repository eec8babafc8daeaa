package alarm

import (
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/assay-vision/assay/inspection"
)

// ledger turns findings into events. A detector calls trigger when its limit is reached, and resolve when it has
// evidence that the trouble is over. In between it calls neither, which is the hysteresis.
type ledger struct {
	rules Rules
	wall  func() time.Time // for timestamps only

	active   []inspection.Alarm
	pending  []inspection.Alarm       // events that are not recorded yet
	resolved map[string]time.Duration // by ID: for how long an active alarm has been resolved
}

func (l *ledger) index(k inspection.AlarmKey) int {
	return slices.IndexFunc(l.active, func(a inspection.Alarm) bool {
		return a.AlarmKey == k
	})
}

// trigger raises an alarm, or keeps the active one from clearing.
func (l *ledger) trigger(k inspection.AlarmKey, format string, args ...any) {
	if i := l.index(k); i >= 0 {
		delete(l.resolved, l.active[i].ID)
		return
	}
	a := inspection.Alarm{
		ID:       uuid.NewString(),
		AlarmKey: k,
		Message:  fmt.Sprintf(format, args...),
		RaisedAt: l.wall(),
	}
	l.active = append(l.active, a)
	l.pending = append(l.pending, a)
}

// resolve starts the off-delay of the condition's alarm, if there is one.
func (l *ledger) resolve(k inspection.AlarmKey) {
	if i := l.index(k); i >= 0 {
		if _, started := l.resolved[l.active[i].ID]; !started {
			l.resolved[l.active[i].ID] = 0
		}
	}
}

// resolveIf resolves the alarms that differ from k only in a subject for which over is true.
func (l *ledger) resolveIf(k inspection.AlarmKey, over func(subject string) bool) {
	for _, a := range l.active {
		if k.Subject = a.Subject; a.AlarmKey == k && over(a.Subject) {
			l.resolve(k)
		}
	}
}

// advance lets time pass. It clears the alarms whose off-delay is over, and those without a rule.
func (l *ledger) advance(elapsed, offDelay time.Duration) {
	l.active = slices.DeleteFunc(l.active, func(a inspection.Alarm) bool {
		since, resolved := l.resolved[a.ID]
		if _, watched := l.rules.find(a.AlarmKey); !watched || resolved && since >= offDelay {
			l.clear(a)
			return true
		}
		if resolved {
			l.resolved[a.ID] += elapsed
		}
		return false
	})
}

func (l *ledger) clear(a inspection.Alarm) {
	if a.ClearedAt = l.wall(); a.ClearedAt.Before(a.RaisedAt) { // the clock was set back
		a.ClearedAt = a.RaisedAt
	}
	delete(l.resolved, a.ID)
	l.pending = append(l.pending, a)
}

// applyEvents returns the alarms that are active after the events.
func applyEvents(active, events []inspection.Alarm) []inspection.Alarm {
	active = slices.Clone(active)
	for _, e := range events {
		if !e.Active() {
			active = slices.DeleteFunc(active, func(a inspection.Alarm) bool {
				return a.ID == e.ID
			})
		} else if !slices.ContainsFunc(active, func(a inspection.Alarm) bool {
			return a.AlarmKey == e.AlarmKey
		}) {
			active = append(active, e)
		}
	}
	return active
}
