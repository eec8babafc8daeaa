package store

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/google/uuid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
)

// selectTransitions returns a query for challenge transitions. Their table is named check_marks.
func selectTransitions(where string, args ...any) Query[trace.ChallengeTransition] {
	return SelectRows(func(m *trace.ChallengeTransition) []Column {
		return []Column{
			{"kind", &m.Kind},
			{"serial", &m.Serial},
			{"taken", &m.Start.Taken},
			{"earliest", &m.Earliest},
			{"latest", &m.Latest},
			{"since", &m.Stop.From},
			{"until", &m.Stop.Until},
			{"received", TimeColumn{&m.Start.Received}},
			{"detail", &m.Detail},
			{"run", &m.Run},
		}
	}, "check_marks WHERE line = $1 AND station = $2 AND "+where, args...)
}

// loadTransitions prepares c for adding an event to the station's challenge history, at time `from` or later. It loads
// the stored events that the new event could affect into c.Transitions. The caller must call saveChallenge afterwards.
func (t *Tx) loadTransitions(c *challengeRow, from inspection.Instant) error {
	const sinceCleared = `recipe = $3 AND latest >= coalesce((SELECT earliest FROM check_marks
		WHERE line = $1 AND station = $2 AND recipe = $3 AND latest < $4 AND kind IN ('good', 'resumed')
		ORDER BY latest DESC LIMIT 1), 0)`
	history, err := selectTransitions(sinceCleared, c.Line, c.Station, c.Recipe, int64(from)).All(t.ctx, t)
	c.Transitions = trace.ChallengeTransitions(history).With(c.Transitions...)
	c.stored.Transitions = c.Transitions
	return err
}

// saveChallenge saves a station's ChallengeState if it has changed, and writes the resulting history events, alarms and
// audit entries.
//
// For production parts it usually writes nothing. Such a part changes the state only by starting or ending the grace
// period for a due challenge.
func (t *Tx) saveChallenge(c *challengeRow) error {
	was := c.stored
	if reflect.DeepEqual(&c.ChallengeState, &c.stored) {
		return nil
	}
	for _, m := range c.Transitions {
		if err := t.saveTransition(c, was.Transitions.Find(m), m); err != nil {
			return fmt.Errorf("write the history of a challenge: %w", err)
		}
	}
	c.Transitions = c.Transitions.Newest()
	c.stored = c.ChallengeState
	t.challengeTracker.changed = true
	state, err := json.Marshal(&c.ChallengeState)
	if err != nil {
		return err
	}
	// The revision number itself is not needed. Allocating one makes the commit save the store's current monotonic
	// time.
	if _, err := t.nextRevision(); err != nil {
		return err
	}
	key := []Column{{"line", c.Line}, {"station", c.Station}, {"recipe", c.Recipe}}
	const wrong, moved = inspection.ChallengeWrong, inspection.ChallengeMoved
	err = cmp.Or(
		t.Upsert("challenge_states", key, []Column{{"state", string(state)}}),
		t.saveChallengeAlarm(c, alarm.ChallengeFailed, was.StoppedAt(wrong), c.StoppedAt(wrong)),
		t.saveChallengeAlarm(c, alarm.ChallengeOverdue,
			cmp.Or(was.Overdue, was.StoppedAt(moved)), cmp.Or(c.Overdue, c.StoppedAt(moved))),
	)
	if err == nil && c.Overdue != 0 && was.Overdue == 0 {
		err = t.addChallengeEvent(c.event(inspection.ChallengeOverdue, "parts were inspected beyond the grace"))
	}
	if err != nil {
		return fmt.Errorf("write the state of a challenge: %w", err)
	}
	return nil
}

// saveTransition writes m, an event in a station's challenge history, such as a failed challenge. `was` is the event as
// already stored, or zero if m is new. A stored event is rewritten only if its Stop period has changed.
func (t *Tx) saveTransition(c *challengeRow, was, m trace.ChallengeTransition) error {
	isNew := was.Kind == ""
	if !isNew && was.Stop == m.Stop {
		return nil
	}
	errs := []error{t.Upsert("check_marks", []Column{
		{"line", c.Line},
		{"station", c.Station},
		{"recipe", c.Recipe},
		{"kind", string(m.Kind)},
		{"serial", m.Serial},
		{"taken", int64(m.Start.Taken)},
	}, []Column{
		{"earliest", int64(m.Earliest)},
		{"latest", int64(m.Latest)},
		{"since", int64(m.Stop.From)},
		{"until", int64(m.Stop.Until)},
		{"received", Micros(m.Start.Received)},
		{"detail", m.Detail},
		{"run", string(m.Run)},
	})}
	if m.Clears() {
		errs = append(errs, t.narrowSuspects(c, m))
	}
	if m.Clears() || isNew && m.Kind == inspection.ChallengeMoved {
		errs = append(errs, t.addChallengeEvent(c.event(m.Kind, m.Detail)))
	}
	// Report m if it begins a stop and did not before. Even an old transition can change in this way. For example, two
	// failed challenges in a row make one stop. If a passed challenge between them is recorded late, the second failure
	// now begins a stop of its own.
	isNewStop := m.BeginsStop() && !was.BeginsStop()
	if isNewStop {
		errs = append(errs, t.reportStop(c, m), t.addSuspects(c, m))
	}
	if m.Stop.Until != 0 && !m.Stop.Open() && (isNew || isNewStop || was.Stop.Open()) {
		errs = append(errs, t.reportResume(c, m))
	}
	return cmp.Or(errs...)
}

// idOf derives a deterministic ID for an alarm or audit entry, so that shipping the journal after a restore creates no
// duplicate.
func (c *challengeRow) idOf(what string, at inspection.Instant) string {
	return uuid.NewSHA1(uuid.Nil, fmt.Appendf(nil, "%q %q %q %s %d", c.Line, c.Station, c.Recipe, what, at)).String()
}

// auditStop writes an audit entry saying that a station stopped or resumed at the given time. In both cases, m is the
// event that caused the stop.
func (t *Tx) auditStop(c *challengeRow, m trace.ChallengeTransition, at inspection.Instant, action, what string) error {
	entry := inspection.AuditEntry{
		ID:      c.idOf(action+" "+string(m.Kind), m.Stop.From),
		Action:  action,
		Subject: c.subject(),
		Detail:  fmt.Sprintf("the check of recipe %q %s", c.Recipe, what),
	}
	// If the stop or resumption happened before a database restore, we are recreating a lost audit entry. Backdate it
	// to `at`.
	if at < c.Restored {
		entry.At = t.w.wall().Add(at.Sub(t.w.monotonic.now()))
	}
	return t.Audit(entry)
}

// reportStop writes an audit entry saying that m, a failed or overdue challenge, stopped the station. If m is recorded
// so late that the stop is already over, no alarm was raised for it. reportStop then adds a cleared alarm, to complete
// the alarm history.
func (t *Tx) reportStop(c *challengeRow, m trace.ChallengeTransition) error {
	what := "is overdue"
	kind := alarm.ChallengeOverdue
	if m.Kind == inspection.ChallengeWrong {
		what = "has failed"
		kind = alarm.ChallengeFailed
	}
	if m.Detail != "" {
		what += ": " + m.Detail
	}
	if err := t.auditStop(c, m, m.Stop.From, "station.stop", what); err != nil || m.Stop.Open() {
		return err
	}
	raised := t.challengeAlarm(c, kind, m.Stop.From)
	return t.RecordAlarms([]alarm.Alarm{raised, {ID: raised.ID, ClearedAt: raised.RaisedAt}})
}

// reportResume writes a "station.resume" audit entry when the stop caused by event m has ended. No entry is needed if a
// later event keeps the station stopped, or if a user overrode the stop, which is audited separately.
func (t *Tx) reportResume(c *challengeRow, m trace.ChallengeTransition) error {
	end := c.Transitions.EndOf(m)
	cleared := end.Clears() && end.Latest <= m.Stop.Until
	last := c.Transitions.Last(m.Kind).Stop
	switch {
	case last.Open() && last.From == m.Stop.From:
	case cleared && end.Kind == inspection.ChallengeGood:
		return t.auditStop(c, m, m.Stop.Until, "station.resume", "is good")
	case !cleared && m.Kind == inspection.ChallengeOverdue:
		return t.auditStop(c, m, m.Stop.Until, "station.resume", "no longer stops the station")
	}
	return nil
}

// saveChallengeAlarm raises or clears the alarm for a failed or overdue challenge. The arguments `was` and `is` are the
// old and new values of the time at which that problem began, with 0 meaning no problem.
func (t *Tx) saveChallengeAlarm(c *challengeRow, kind alarm.Kind, was, is inspection.Instant) (err error) {
	if (is == 0) == (was == 0) {
		return nil
	}
	a := t.challengeAlarm(c, kind, is)
	if is == 0 {
		const active = "SELECT id FROM alarms WHERE cleared = 0 AND kind = $1 AND line = $2 AND station = $3 AND subject = $4"
		a.ID, err = SelectValues[string](active, string(kind), c.Line, c.Station, c.Recipe).First(t.ctx, t)
		if err != nil {
			return err
		}
		a.ClearedAt = a.RaisedAt
	}
	return t.RecordAlarms([]alarm.Alarm{a})
}

func (t *Tx) challengeAlarm(c *challengeRow, kind alarm.Kind, since inspection.Instant) alarm.Alarm {
	a := alarm.Alarm{
		ID:       c.idOf(string(kind), since),
		Key:      alarm.Key{Kind: kind, Line: c.Line, Station: c.Station, Subject: c.Recipe},
		RaisedAt: t.w.wall(),
	}
	switch {
	case kind == alarm.ChallengeFailed:
		a.Message = "a challenge part got a wrong verdict, so the station is stopped: check lens, light and recipe, " +
			"run all challenge parts again, and see 'assay challenges' for the suspect parts"
	case c.StoppedAt(inspection.ChallengeMoved) != 0:
		a.Message = "the station is stopped, because it failed over from a node that may have an unreported " +
			"failed challenge: run all challenge parts"
	case c.Stopped():
		a.Message = "the challenge is overdue, so the station is stopped: run all challenge parts"
	default:
		a.Message = "the challenge is overdue: run all challenge parts"
	}
	return a
}

func (t *Tx) addChallengeEvent(e trace.ChallengeEvent) error {
	n, err := t.nextRevision()
	if err != nil {
		return err
	}
	return t.Insert("challenge_events", []Column{
		{"n", int64(n)},
		{"line", e.Line},
		{"station", e.Station},
		{"recipe", e.Recipe},
		{"kind", string(e.Kind)},
		{"serial", e.Serial},
		{"part", string(e.Run)},
		{"detail", e.Detail},
		{"at", t.w.wall().UnixMicro()},
		{"suspect_from", Micros(e.Suspect.From)},
		{"suspect_to", Micros(e.Suspect.To)},
	})
}

// RecordAlarms raises and clears alarms, in the given order. It is a method of Tx so that an alarm can be committed
// together with its cause.
//
// It is idempotent. Raising an alarm does nothing if the ID is already recorded, or if an alarm with the same key is
// active. Clearing an inactive alarm does nothing either.
func (t *Tx) RecordAlarms(events []alarm.Alarm) error {
	for _, a := range events {
		event, err := t.nextRevision()
		if err != nil {
			return err
		}
		if a.Active() {
			err = t.InsertIfNew("alarms", []Column{
				{"id", a.ID},
				{"kind", string(a.Kind)},
				{"line", a.Line},
				{"station", a.Station},
				{"node", a.Node},
				{"subject", a.Subject},
				{"message", a.Message},
				{"raised_at", Micros(a.RaisedAt)},
				{"raised", int64(event)},
				{"cleared", 0},
				{"acknowledged_by", ""},
			})
		} else {
			cleared := []Column{{"cleared", int64(event)}, {"cleared_at", Micros(a.ClearedAt)}}
			err = t.Update("alarms", cleared, Column{"id", a.ID}, Column{"cleared", 0})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
