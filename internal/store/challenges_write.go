package store

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/trace"
)

// checkTracker collects what a transaction means for the stations' checks. flushChecks applies it at the end, when all
// evidence is written. So a failed check and its stop are one commit.
type checkTracker struct {
	notes   []checkNote
	failed  []trace.ChallengeState // see checkRecord.Failed
	changed bool                   // the rules, a state or a suspect range were written
	command checkRecord            // a waiver or a free, for the journal
}

// checkNote is a changed run of a master, or a new frame of another part whose recipe has a challenge.
type checkNote struct {
	at     challengeStation
	master int64 // n of the run; 0: it is no master

	frame    *inspection.Frame
	taken    inspection.Instant
	received time.Time
}

// noteForChecks must see each frame that is added to a run.
func (t *Tx) noteForChecks(p *partRow, m frameInfo) {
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
func (t *Tx) noteMasterRun(p *partRow) {
	note := checkNote{at: challengeStation{p.Line, p.Station}, master: p.n}
	if p.Master && !slices.Contains(t.checks.notes, note) {
		t.checks.notes = append(t.checks.notes, note)
	}
}

// checkState is a row of challenge_states that is being changed.
type checkState struct {
	trace.ChallengeState
	stored trace.ChallengeState // as the row has it; zero: there is no row
}

func (c *checkState) subject() string { return c.Line + "/" + c.Station }

func (c *checkState) event(kind inspection.ChallengeEventKind, detail string) trace.ChallengeEvent {
	return trace.ChallengeEvent{Line: c.Line, Station: c.Station, Recipe: c.Recipe, Kind: kind, Detail: detail}
}

// checkSet is the states of some stations, with the rules that the transaction sees.
type checkSet struct {
	*challengeRules
	states   []*checkState
	restored inspection.Instant
}

// loadChecks reads the states of stations, or without any of all stations.
func (t *Tx) loadChecks(stations ...challengeStation) (_ *checkSet, err error) {
	set := &checkSet{}
	add := func(states []trace.ChallengeState) {
		for _, s := range states {
			s.Restored = set.restored
			set.states = append(set.states, &checkState{ChallengeState: s, stored: s})
		}
	}
	var stamp string
	reads := readBatch{configStampQuery.oneInto(&stamp), lastLossQuery(t.Dialect()).oneInto(&set.restored)}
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
func (s *checkSet) state(at challengeStation, recipe string, began trace.RunStart) *checkState {
	for _, c := range s.states {
		if c.Line == at.line && c.Station == at.name && c.Recipe == recipe {
			return c
		}
	}
	c := &checkState{
		ChallengeState: trace.ChallengeState{Line: at.line, Station: at.name, Recipe: recipe, Began: began},
	}
	c.Restored = s.restored
	s.states = append(s.states, c)
	return c
}

// at returns copies of a station's states.
func (s *checkSet) at(at challengeStation) (states []trace.ChallengeState) {
	for _, c := range s.states {
		if c.Line == at.line && c.Station == at.name {
			states = append(states, c.ChallengeState)
		}
	}
	return states
}

func (t *Tx) flushChecks() error {
	if err := t.applyCheckNotes(t.checks.notes); err != nil {
		return err
	}
	return t.mergeFailures(t.checks.failed)
}

func (t *Tx) applyCheckNotes(notes []checkNote) error {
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
			err = t.countAgainstGrace(set, note)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// countAgainstGrace counts a part against the grace. It also records a stop that the frame's node did not know yet.
func (t *Tx) countAgainstGrace(set *checkSet, note checkNote) error {
	f := note.frame
	if rule := set.byRecipe[f.Recipe]; rule != nil {
		c := set.state(note.at, f.Recipe, trace.RunStart{Taken: note.taken, Received: note.received})
		c.NotePart(rule, note.taken)
		if err := t.saveCheck(c); err != nil {
			return err
		}
	}
	mayRefuse := func(c trace.ChallengeState) bool {
		return slices.ContainsFunc(c.Marks, func(m trace.CheckMark) bool { return m.Stop.Until > note.taken })
	}
	if !slices.ContainsFunc(set.at(note.at), mayRefuse) {
		return nil
	}
	// A later stop must not change the verdict of a frame that a journal delivers late.
	order := trace.RunOrder{Start: note.taken, Latest: note.taken}
	run := trace.Run{Line: note.at.line, Station: note.at.name, Recipe: f.Recipe, Order: order}
	stop, err := selectStop(&run, false).First(t.ctx, t)
	why := stop.reason()
	if why == "" {
		return err
	}
	r, err := t.loadForUpdate(f.Key.ID())
	if err != nil || r.Master || r.Stopped() {
		return err
	}
	stopped, err := encodeJudgement(inspection.StoppedJudgement(r.Primary(), why))
	if err != nil {
		return err
	}
	t.corrections = append(t.corrections, inspection.Entry{Key: f.Key, Judgement: &stopped.Judgement})
	return t.appendJudgement(r, stopped)
}

// checkMaster judges a master's run, and applies the outcome to its station.
func (t *Tx) checkMaster(set *checkSet, note checkNote) error {
	p, err := partByNumber(note.master).First(t.ctx, t)
	if err != nil || p == nil || !p.Complete && !p.Closed {
		return err
	}
	rule := set.byRecipe[p.Recipe]
	e := trace.ChallengeEvent{Line: p.Line, Station: p.Station, Recipe: p.Recipe, Serial: p.Serial, Part: p.ID}
	if e.Kind, e.Detail, err = t.judgeMaster(p, rule); err != nil {
		return err
	}
	if rule == nil {
		return t.addChallengeEvent(e)
	}

	c := set.state(note.at, p.Recipe, p.Start())
	earliest, _ := p.Order.StartTimes()
	if err := t.loadMarks(c, cmp.Or(earliest, p.Order.Start)); err != nil {
		return err
	}
	if e.Kind == inspection.ChallengeRight {
		c.NoteRight(rule, &p.Run, t.w.timeline.now())
	}
	if e.Kind == inspection.ChallengeWrong {
		c.NoteWrong(&p.Run, e.Detail)
		if err := t.saveCheck(c); err != nil {
			return err
		}
		if e.Suspect, err = selectSuspects("id = $1", string(p.ID)).First(t.ctx, t); err != nil {
			return err
		}
	}
	if err := t.addChallengeEvent(e); err != nil {
		return err
	}
	return t.saveCheck(c)
}

// judgeMaster judges a run by the recipe revision that has inspected it. rule may be nil.
func (t *Tx) judgeMaster(
	p *partRow,
	rule *trace.ChallengeRule,
) (outcome inspection.ChallengeEventKind, why string, _ error) {
	if rule == nil {
		return inspection.ChallengeUnproven, fmt.Sprintf("recipe %q has no challenge", p.Recipe), nil
	}
	r := rule.Recipe
	if p.RecipeRevision != r.Revision {
		key := inspection.RevisionKey{Kind: inspection.RevisionRecipe, Name: p.Recipe, Number: p.RecipeRevision}
		revision, err := selectRevision(key).First(t.ctx, t)
		if err != nil {
			return "", "", err
		}
		if older, err := recipe.FromRevision(revision); err == nil { // else JudgeMaster finds that the digests differ
			r = older
		}
	}

	from, args := p.framesClause(t.Dialect())
	rows, err := readWithEvidence(t.ctx, t, selectResults(fmt.Sprint(from, " LIMIT ", maxPartResults), args...))
	if err != nil {
		return "", "", err
	}
	frames := make([]inspection.Result, len(rows))
	for i, row := range rows {
		frames[i] = row.Result
	}
	outcome, why = rule.JudgeRun(r, &p.Run, frames)
	return outcome, why, nil
}

// noteRepeatedMaster records why a copy of a master's image has no run.
func (t *Tx) noteRepeatedMaster(f *inspection.Frame) error {
	return t.addChallengeEvent(trace.ChallengeEvent{
		Line:    f.Key.Line,
		Station: f.Key.Station,
		Recipe:  f.Recipe,
		Kind:    inspection.ChallengeUnproven,
		Serial:  f.Serial,
		Detail:  trace.RepeatedMasterImage,
	})
}

// noteChangeover makes a station's checks due if a job order differs from the previous one. A repeated order does not.
func (t *Tx) noteChangeover(o, previous inspection.JobOrder) error {
	job := func(o inspection.JobOrder) [4]string { return [...]string{o.Lot, o.WorkOrder, o.Product, o.Recipe} }
	if job(o) == job(previous) || job(o) == [4]string{} {
		return nil
	}
	return t.recordChangeover(o)
}

func (t *Tx) recordChangeover(o inspection.JobOrder) error {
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
func (t *Tx) followRules() error {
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

func (t *Tx) saveChecks(set *checkSet) error {
	for _, c := range set.states {
		if err := t.saveCheck(c); err != nil {
			return err
		}
	}
	return nil
}
