package store

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// checkTracker collects what a transaction means for the stations' checks. flushChecks applies it at the end, when all
// evidence is written. So a failed check and its stop are one commit.
type checkTracker struct {
	notes   []checkNote
	changed bool                      // the rules, a state or a suspect range were written
	freed   []inspection.SuspectRange // by a command; for the journal
}

// checkNote is a changed run of a master, or a new frame of a product whose recipe has a challenge.
type checkNote struct {
	at     challengeStation
	master int64 // n of the run; 0: it is a product

	frame    *inspection.Frame
	taken    inspection.Instant
	received time.Time
}

// noteForChecks must see each frame that is added to a run.
func (t *tx) noteForChecks(p *partRow, m frameInfo) {
	if p.Master {
		t.noteMasterRun(p)
	} else if m.judged != nil && t.challenges.byRecipe[m.frame.Recipe] != nil {
		t.checks.notes = append(t.checks.notes, checkNote{
			at:       challengeStation{p.Line, p.Station},
			frame:    m.frame,
			taken:    m.at.Taken,
			received: time.UnixMicro(m.received).UTC(),
		})
	}
}

// noteMasterRun has a run judged if it is a master's, and is complete or closed by the end of the transaction.
func (t *tx) noteMasterRun(p *partRow) {
	note := checkNote{at: challengeStation{p.Line, p.Station}, master: p.n}
	if p.Master && !slices.Contains(t.checks.notes, note) {
		t.checks.notes = append(t.checks.notes, note)
	}
}

// checkState is a row of challenge_states that is being changed.
type checkState struct {
	inspection.ChallengeState
	stored inspection.ChallengeState // as the row has it; zero: there is no row
	waived bool
}

func (c *checkState) subject() string { return c.Line + "/" + c.Station }

func (c *checkState) event(kind inspection.ChallengeEventKind, detail string) inspection.ChallengeEvent {
	return inspection.ChallengeEvent{Line: c.Line, Station: c.Station, Recipe: c.Recipe, Kind: kind, Detail: detail}
}

// checkSet is the states of some stations, with the rules that the transaction sees.
type checkSet struct {
	*challengeRules
	states []*checkState
}

// loadChecks reads the states of stations, or without any of all stations.
func (t *tx) loadChecks(stations ...challengeStation) (_ *checkSet, err error) {
	set := &checkSet{}
	add := func(states []inspection.ChallengeState) {
		for _, s := range states {
			set.states = append(set.states, &checkState{ChallengeState: s, stored: s})
		}
	}
	var stamp string
	reads := readBatch{configStampQuery.oneInto(&stamp)}
	for _, at := range stations {
		reads = append(reads, selectChallengeStates("WHERE line = $1 AND station = $2", at.line, at.name).then(add))
	}
	if len(stations) == 0 {
		reads = append(reads, selectChallengeStates("").then(add))
	}
	if err := reads.run(t.ctx, t); err != nil {
		return nil, fmt.Errorf("read the states of challenges: %w", err)
	}
	set.challengeRules, err = t.challenges.asOf(t.ctx, t, stamp)
	return set, err
}

// state returns a station's state with a recipe. If there is none, it begins with a frame.
func (s *checkSet) state(at challengeStation, recipe string, began inspection.RunStart) *checkState {
	for _, c := range s.states {
		if c.Line == at.line && c.Station == at.name && c.Recipe == recipe {
			return c
		}
	}
	c := &checkState{
		ChallengeState: inspection.ChallengeState{Line: at.line, Station: at.name, Recipe: recipe, Began: began},
	}
	s.states = append(s.states, c)
	return c
}

// at returns copies of a station's states.
func (s *checkSet) at(at challengeStation) (states []inspection.ChallengeState) {
	for _, c := range s.states {
		if c.Line == at.line && c.Station == at.name {
			states = append(states, c.ChallengeState)
		}
	}
	return states
}

// flushChecks applies the notes in their order.
func (t *tx) flushChecks() error {
	notes := t.checks.notes
	if len(notes) == 0 {
		return nil
	}
	var stations []challengeStation
	for _, note := range notes {
		if !slices.Contains(stations, note.at) {
			stations = append(stations, note.at)
		}
	}
	set, err := t.loadChecks(stations...)
	if err != nil {
		return err
	}
	for _, note := range notes {
		if note.master != 0 {
			err = t.checkMaster(set, note)
		} else {
			err = t.checkProduct(set, note)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkProduct counts a product against the grace. It also records a stop that the frame's node did not know yet.
func (t *tx) checkProduct(set *checkSet, note checkNote) error {
	f := note.frame
	if rule := set.byRecipe[f.Recipe]; rule != nil {
		c := set.state(note.at, f.Recipe, inspection.RunStart{Taken: note.taken, Received: note.received})
		c.NoteProduct(rule, note.taken)
		if err := t.saveCheck(c); err != nil {
			return err
		}
	}
	why := ""
	for _, c := range set.at(note.at) {
		why = cmp.Or(why, c.Refuses(f.Recipe, note.taken))
	}
	if why == "" {
		return nil
	}
	r, err := t.loadForUpdate(f.Key.ID())
	if err != nil || r.Master || r.Stopped() {
		return err
	}
	stopped, err := encodeJudgement(inspection.StoppedJudgement(r.Primary(), why))
	if err != nil {
		return err
	}
	return t.appendJudgement(r, stopped)
}

// checkMaster judges a master's run, and applies the outcome to its station.
func (t *tx) checkMaster(set *checkSet, note checkNote) error {
	p, err := partByNumber(note.master).first(t.ctx, t)
	if err != nil || p == nil || !p.Complete && !p.Closed {
		return err
	}
	rule := set.byRecipe[p.Recipe]
	e := inspection.ChallengeEvent{Line: p.Line, Station: p.Station, Recipe: p.Recipe, Serial: p.Serial, Part: p.ID}
	if e.Kind, e.Detail, err = t.judgeMaster(p, rule); err != nil {
		return err
	}
	if rule == nil {
		return t.addChallengeEvent(e)
	}

	c := set.state(note.at, p.Recipe, p.Start())
	good := e.Kind == inspection.ChallengeRight && c.NoteRight(rule, &p.Part, t.w.timeline.now())
	if e.Kind == inspection.ChallengeWrong {
		e.Suspect = c.NoteWrong(&p.Part, e.Detail, t.w.wall().UTC().Truncate(time.Microsecond), set.at(note.at))
	}
	if e.Suspect.ID != "" {
		if err := t.insertSuspects(e.Suspect); err != nil {
			return err
		}
	}
	if err := t.addChallengeEvent(e); err != nil {
		return err
	}
	if good {
		if err := t.addChallengeEvent(c.event(inspection.ChallengeGood, "all masters were right")); err != nil {
			return err
		}
	}
	return t.saveCheck(c)
}

// judgeMaster judges a run by the recipe revision that has inspected it. rule may be nil.
func (t *tx) judgeMaster(
	p *partRow,
	rule *inspection.ChallengeRule,
) (outcome inspection.ChallengeEventKind, why string, _ error) {
	if rule == nil {
		return inspection.ChallengeUnproven, fmt.Sprintf("recipe %q has no challenge", p.Recipe), nil
	}
	r := rule.Recipe
	if p.RecipeRevision != r.Revision {
		key := inspection.RevisionKey{Kind: inspection.RevisionRecipe, Name: p.Recipe, Number: p.RecipeRevision}
		revision, err := selectRevision(key).first(t.ctx, t)
		if err != nil {
			return "", "", err
		}
		if older, err := recipe.FromRevision(revision); err == nil { // else JudgeMaster finds that the digests differ
			r = older
		}
	}

	from, args := p.framesClause(t.dialect())
	rows, err := readWithEvidence(t.ctx, t, selectResults(fmt.Sprint(from, " LIMIT ", maxPartResults), args...))
	if err != nil {
		return "", "", err
	}
	frames := make([]inspection.Result, len(rows))
	current := true
	for i, row := range rows {
		frames[i] = row.Result
		current = current && rule.IsCurrent(row.Primary())
	}
	outcome, why = r.JudgeMaster(&p.Part, frames)
	if outcome == inspection.ChallengeRight && rule.Challenge.AfterRelease && !current {
		return inspection.ChallengeUnproven, "a recipe revision or model version judged it that was replaced", nil
	}
	return outcome, why, nil
}

// noteRepeatedMaster records why a copy of a master's image has no run.
func (t *tx) noteRepeatedMaster(f *inspection.Frame) error {
	return t.addChallengeEvent(inspection.ChallengeEvent{
		Line:    f.Key.Line,
		Station: f.Key.Station,
		Recipe:  f.Recipe,
		Kind:    inspection.ChallengeUnproven,
		Serial:  f.Serial,
		Detail:  inspection.RepeatedMasterImage,
	})
}

// noteChangeover makes a station's checks due if a job order differs from the previous one. A repeated order does not.
func (t *tx) noteChangeover(o, previous inspection.JobOrder) error {
	job := func(o inspection.JobOrder) [4]string { return [...]string{o.Lot, o.WorkOrder, o.Product, o.Recipe} }
	if job(o) == job(previous) || job(o) == [4]string{} {
		return nil
	}
	return t.recordChangeover(o)
}

func (t *tx) recordChangeover(o inspection.JobOrder) error {
	set, err := t.loadChecks(challengeStation{o.Line, o.Station})
	if err != nil {
		return err
	}
	for _, c := range set.states {
		c.NoteChangeover(o, t.w.timeline.now())
	}
	return t.saveChecks(set)
}

// followRules brings all states in line with the revisions that the transaction has added.
func (t *tx) followRules() error {
	t.checks.changed = true
	set, err := t.loadChecks()
	if err != nil {
		return err
	}
	for _, c := range set.states {
		c.FollowRule(set.byRecipe[c.Recipe], t.w.timeline.now())
	}
	return t.saveChecks(set)
}

func (t *tx) saveChecks(set *checkSet) error {
	for _, c := range set.states {
		if err := t.saveCheck(c); err != nil {
			return err
		}
	}
	return nil
}

// saveCheck writes a state if it has changed, with the stops, alarms and audit entries that follow from the change.
// Products change a state only when its grace starts to run and when it ends.
func (t *tx) saveCheck(c *checkState) error {
	was := c.stored
	if reflect.DeepEqual(&c.ChallengeState, &c.stored) {
		return nil
	}
	c.stored = c.ChallengeState
	t.checks.changed = true
	state, err := json.Marshal(&c.ChallengeState)
	if err != nil {
		return err
	}
	if _, err := t.nextRevision(); err != nil { // the timeline is saved with a revision
		return err
	}
	key := []column{{"line", c.Line}, {"station", c.Station}, {"recipe", c.Recipe}}
	err = cmp.Or(
		t.upsert("challenge_states", key, []column{{"state", string(state)}}),
		t.saveStop(c, true, was.FailedStop, c.FailedStop, was.Checked),
		t.saveStop(c, false, was.OverdueStop, c.OverdueStop, was.Checked),
		t.saveChallengeAlarm(c, inspection.AlarmChallengeFailed, was.FailedStop.Open(), c.FailedStop.Open()),
		t.saveChallengeAlarm(c, inspection.AlarmChallengeOverdue, was.Overdue, c.Overdue),
	)
	if err == nil && c.Overdue && !was.Overdue {
		err = t.addChallengeEvent(c.event(inspection.ChallengeOverdue, "products were inspected beyond the grace"))
	}
	if err != nil {
		return fmt.Errorf("write the state of a challenge: %w", err)
	}
	return nil
}

// saveStop writes a stop that has begun or ended. checked is that of the previous state.
func (t *tx) saveStop(c *checkState, failed bool, was, is inspection.Stop, checked inspection.Instant) error {
	if is == was {
		return nil
	}
	stop := []column{{"line", c.Line}, {"station", c.Station}, {"recipe", c.Recipe}, {"failed", failed}}
	entry := inspection.AuditEntry{
		Action:  "station.stop",
		Subject: c.subject(),
		Detail:  fmt.Sprintf("the check of recipe %q is overdue", c.Recipe),
	}
	if failed {
		entry.Detail = fmt.Sprintf("the check of recipe %q has failed: %s", c.Recipe, c.Failure)
	}
	if is.Open() {
		n, err := t.nextRevision()
		if err != nil {
			return err
		}
		stop = append(stop, column{"n", int64(n)}, column{"since", int64(is.From)}, column{"until", int64(is.Until)})
		return cmp.Or(t.insert("station_stops", stop), t.audit(entry))
	}

	stop = append(stop, column{"until", int64(inspection.StillStopped)})
	if err := t.update("station_stops", []column{{"until", int64(is.Until)}}, stop...); err != nil || c.waived {
		return err
	}
	entry.Action = "station.resume"
	entry.Detail = fmt.Sprintf("the check of recipe %q is good", c.Recipe)
	if c.Checked == checked {
		entry.Detail = fmt.Sprintf("the check of recipe %q no longer stops the station", c.Recipe)
	}
	return t.audit(entry)
}

// saveChallengeAlarm raises or clears an alarm whose condition has begun or ended.
func (t *tx) saveChallengeAlarm(c *checkState, kind inspection.AlarmKind, was, is bool) error {
	if is == was {
		return nil
	}
	a := inspection.Alarm{
		ID:       uuid.NewString(),
		AlarmKey: inspection.AlarmKey{Kind: kind, Line: c.Line, Station: c.Station, Subject: c.Recipe},
		RaisedAt: t.w.wall(),
	}
	switch {
	case !is:
		const active = "SELECT id FROM alarms WHERE cleared = 0 AND kind = $1 AND line = $2 AND station = $3 AND subject = $4"
		id, err := selectValues[string](active, string(kind), c.Line, c.Station, c.Recipe).first(t.ctx, t)
		if err != nil {
			return err
		}
		a.ID = id
		a.ClearedAt = a.RaisedAt
	case kind == inspection.AlarmChallengeFailed:
		a.Message = "a master part got a wrong verdict, so the station is stopped: check lens, light and recipe, " +
			"run all masters again, and see 'assay challenges' for the suspect parts"
	case c.OverdueStop.Open():
		a.Message = "the check with master parts is overdue, so the station is stopped: run all masters"
	default:
		a.Message = "the check with master parts is overdue: run all masters"
	}
	return t.recordAlarms([]inspection.Alarm{a})
}

func (t *tx) addChallengeEvent(e inspection.ChallengeEvent) error {
	n, err := t.nextRevision()
	if err != nil {
		return err
	}
	return t.insert("challenge_events", []column{
		{"n", int64(n)},
		{"line", e.Line},
		{"station", e.Station},
		{"recipe", e.Recipe},
		{"kind", string(e.Kind)},
		{"serial", e.Serial},
		{"part", string(e.Part)},
		{"detail", e.Detail},
		{"at", t.w.wall().UnixMicro()},
		{"suspect_from", micros(e.Suspect.From)},
		{"suspect_to", micros(e.Suspect.To)},
	})
}
