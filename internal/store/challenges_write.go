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

// challengeTracker collects the challenge events of one transaction. flushChallenges saves them just before the commit,
// so that recording a failed challenge and stopping its station are atomic.
type challengeTracker struct {
	pending []pendingChallenge
	// failed is filled while the journal is shipped. It contains the states of stations that failed a challenge while
	// the database was unreachable.
	failed []trace.ChallengeState
	// changed is true if the transaction has written data that challengeCache must reload.
	changed bool
	// command records what a user did in this transaction, such as resuming a stopped station. It is written to the
	// node's journal after the commit.
	command challengeRecord
}

// pendingChallenge queues an event that may affect a station's challenge state, for flushChallenges to process. The
// event is either:
//   - a change to the run of a challenge part; or
//   - a new production frame whose recipe requires challenges.
type pendingChallenge struct {
	at challengeStation
	// challengeRun is the number of a challenge part's run, or 0 for a production frame.
	challengeRun int64

	frame    *inspection.Frame
	taken    inspection.Instant
	received time.Time
}

// noteForChallenges must be called for every frame that is added to a part. If the frame shows a challenge part, or its
// recipe requires challenges, it is queued for flushChallenges, which runs before the commit.
func (t *Tx) noteForChallenges(run *runRow, m frameInfo) {
	if run.IsChallengePart {
		t.noteChallengeRun(run)
	} else if m.judged != nil && t.challenges.byRecipe[m.frame.Recipe] != nil {
		t.challengeTracker.pending = append(t.challengeTracker.pending, pendingChallenge{
			at:       challengeStation{run.Line, run.Station},
			frame:    m.frame,
			taken:    m.at.Taken,
			received: time.UnixMicro(m.received).UTC(),
		})
	}
}

// noteChallengeRun does nothing unless `run` is the run of a challenge part, whose correct verdict is known. It then
// arranges for the run's verdict to be checked at the end of the transaction, provided that `run` has finished by then.
func (t *Tx) noteChallengeRun(run *runRow) {
	note := pendingChallenge{at: challengeStation{run.Line, run.Station}, challengeRun: run.n}
	if run.IsChallengePart && !slices.Contains(t.challengeTracker.pending, note) {
		t.challengeTracker.pending = append(t.challengeTracker.pending, note)
	}
}

// challengeRow is a row of challenge_states that is being changed.
type challengeRow struct {
	trace.ChallengeState
	// stored is the state as last saved in the database. It is zero if there is no row yet.
	stored trace.ChallengeState
}

func (c *challengeRow) subject() string { return c.Line + "/" + c.Station }

func (c *challengeRow) event(kind inspection.ChallengeEventKind, detail string) trace.ChallengeEvent {
	return trace.ChallengeEvent{Line: c.Line, Station: c.Station, Recipe: c.Recipe, Kind: kind, Detail: detail}
}

// challengeSet is a transaction's working copy of the challenge rules and the stations' challenge states.
type challengeSet struct {
	*challengeRules
	states   []*challengeRow
	restored inspection.Instant
}

// loadChallenges reads the challenge states of the given stations, or of all stations if none are given.
func (t *Tx) loadChallenges(stations ...challengeStation) (_ *challengeSet, err error) {
	set := &challengeSet{}
	add := func(states []trace.ChallengeState) {
		for _, s := range states {
			s.Restored = set.restored
			set.states = append(set.states, &challengeRow{ChallengeState: s, stored: s})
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

// state returns the challenge state for a station and recipe. If there is none, it adds a new state with the given
// start time.
func (s *challengeSet) state(at challengeStation, recipe string, began trace.RunStart) *challengeRow {
	for _, c := range s.states {
		if c.Line == at.line && c.Station == at.name && c.Recipe == recipe {
			return c
		}
	}
	c := &challengeRow{
		ChallengeState: trace.ChallengeState{Line: at.line, Station: at.name, Recipe: recipe, Began: began},
	}
	c.Restored = s.restored
	s.states = append(s.states, c)
	return c
}

// at returns copies of the challenge states of one station, one state per recipe.
func (s *challengeSet) at(at challengeStation) (states []trace.ChallengeState) {
	for _, c := range s.states {
		if c.Line == at.line && c.Station == at.name {
			states = append(states, c.ChallengeState)
		}
	}
	return states
}

func (t *Tx) flushChallenges() error {
	if err := t.applyPendingChallenges(t.challengeTracker.pending); err != nil {
		return err
	}
	return t.mergeFailures(t.challengeTracker.failed)
}

func (t *Tx) applyPendingChallenges(notes []pendingChallenge) error {
	if len(notes) == 0 {
		return nil
	}
	var stations []challengeStation
	for _, note := range notes {
		if !slices.Contains(stations, note.at) {
			stations = append(stations, note.at)
		}
	}
	set, err := t.loadChallenges(stations...)
	if err != nil {
		return err
	}
	for _, note := range notes {
		if note.challengeRun != 0 {
			err = t.checkChallengePart(set, note)
		} else {
			err = t.countAgainstGrace(set, note)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// countAgainstGrace advances the station's grace period for a new frame. The grace period is how long a station may
// keep producing after a challenge becomes due.
//
// The node that inspected the frame may not have known that the station was already stopped. In that case,
// countAgainstGrace also corrects the frame's verdict.
func (t *Tx) countAgainstGrace(set *challengeSet, note pendingChallenge) error {
	f := note.frame
	if rule := set.byRecipe[f.Recipe]; rule != nil {
		c := set.state(note.at, f.Recipe, trace.RunStart{Taken: note.taken, Received: note.received})
		c.NotePart(rule, note.taken)
		if err := t.saveChallenge(c); err != nil {
			return err
		}
	}
	mayRefuse := func(c trace.ChallengeState) bool {
		return slices.ContainsFunc(
			c.Transitions,
			func(m trace.ChallengeTransition) bool { return m.Stop.Until > note.taken },
		)
	}
	if !slices.ContainsFunc(set.at(note.at), mayRefuse) {
		return nil
	}
	// Check whether the station was stopped when the frame was captured. The current state does not matter, because the
	// frame may be shipped from a journal much later.
	order := trace.RunOrder{Start: note.taken, Latest: note.taken}
	run := trace.Run{Line: note.at.line, Station: note.at.name, Recipe: f.Recipe, Order: order}
	stop, err := selectStop(&run, false).First(t.ctx, t)
	why := stop.reason()
	if why == "" {
		return err
	}
	r, err := t.loadForUpdate(f.Key.ID())
	if err != nil || r.IsChallengePart || r.Stopped() {
		return err
	}
	stopped, err := encodeJudgement(inspection.StoppedJudgement(r.Primary(), why))
	if err != nil {
		return err
	}
	t.corrections = append(t.corrections, inspection.Entry{Key: f.Key, Judgement: &stopped.Judgement})
	return t.appendJudgement(r, stopped)
}

// checkChallengePart checks whether a challenge part got the expected verdict, and updates the station's challenge
// state.
func (t *Tx) checkChallengePart(set *challengeSet, note pendingChallenge) error {
	run, err := runByNumber(note.challengeRun).First(t.ctx, t)
	if err != nil || run == nil || !run.Complete && !run.Closed {
		return err
	}
	rule := set.byRecipe[run.Recipe]
	e := trace.ChallengeEvent{Line: run.Line, Station: run.Station, Recipe: run.Recipe, Serial: run.Serial, Run: run.ID}
	if e.Kind, e.Detail, err = t.judgeChallengePart(run, rule); err != nil {
		return err
	}
	if rule == nil {
		return t.addChallengeEvent(e)
	}

	c := set.state(note.at, run.Recipe, run.Start())
	earliest, _ := run.Order.StartTimes()
	if err := t.loadTransitions(c, cmp.Or(earliest, run.Order.Start)); err != nil {
		return err
	}
	if e.Kind == inspection.ChallengeRight {
		c.NoteRight(rule, &run.Run, t.w.monotonic.now())
	}
	if e.Kind == inspection.ChallengeWrong {
		c.NoteWrong(&run.Run, e.Detail)
		if err := t.saveChallenge(c); err != nil {
			return err
		}
		if e.Suspect, err = selectSuspects("id = $1", string(run.ID)).First(t.ctx, t); err != nil {
			return err
		}
	}
	if err := t.addChallengeEvent(e); err != nil {
		return err
	}
	return t.saveChallenge(c)
}

// judgeChallengePart decides whether a challenge part's run got the expected verdict. The expectation comes from the
// recipe revision that inspected `run`. rule is nil if the recipe has no challenge.
func (t *Tx) judgeChallengePart(
	run *runRow,
	rule *trace.ChallengeRule,
) (outcome inspection.ChallengeEventKind, why string, _ error) {
	if rule == nil {
		return inspection.ChallengeUnproven, fmt.Sprintf("recipe %q has no challenge", run.Recipe), nil
	}
	r := rule.Recipe
	if run.RecipeRevision != r.Revision {
		key := inspection.RevisionKey{Kind: inspection.RevisionRecipe, Name: run.Recipe, Number: run.RecipeRevision}
		revision, err := selectRevision(key).First(t.ctx, t)
		if err != nil {
			return "", "", err
		}
		// A parse error can be ignored: r stays the current revision, and JudgeRun reports the mismatch.
		if older, err := recipe.FromRevision(revision); err == nil {
			r = older
		}
	}

	from, args := run.framesClause(t.Dialect())
	rows, err := readWithEvidence(t.ctx, t, selectResults(fmt.Sprint(from, " LIMIT ", maxPartResults), args...))
	if err != nil {
		return "", "", err
	}
	frames := make([]inspection.Result, len(rows))
	for i, row := range rows {
		frames[i] = row.Result
	}
	outcome, why = rule.JudgeRun(r, &run.Run, frames)
	return outcome, why, nil
}

// noteRepeatedChallengePart records in the station's challenge history that frame f of a challenge part was ignored,
// because it repeats an earlier image.
func (t *Tx) noteRepeatedChallengePart(f *inspection.Frame) error {
	return t.addChallengeEvent(trace.ChallengeEvent{
		Line:    f.Key.Line,
		Station: f.Key.Station,
		Recipe:  f.Recipe,
		Kind:    inspection.ChallengeUnproven,
		Serial:  f.Serial,
		Detail:  trace.RepeatedChallengePartImage,
	})
}

// noteChangeover makes a challenge due at the station if the new job order o has a different lot, work order, product
// or recipe from the previous one.
func (t *Tx) noteChangeover(o, previous inspection.JobOrder) error {
	job := func(o inspection.JobOrder) [4]string { return [...]string{o.Lot, o.WorkOrder, o.Product, o.Recipe} }
	if job(o) == job(previous) || job(o) == [4]string{} {
		return nil
	}
	return t.recordChangeover(o)
}

func (t *Tx) recordChangeover(o inspection.JobOrder) error {
	set, err := t.loadChallenges(challengeStation{o.Line, o.Station})
	if err != nil {
		return err
	}
	for _, c := range set.states {
		c.NoteChangeover(o, t.w.monotonic.now())
	}
	return t.saveChallenges(set)
}

// followRules applies the recipes' current challenge rules to every station. Call it after the transaction has changed
// the configuration.
func (t *Tx) followRules() error {
	t.challengeTracker.changed = true
	set, err := t.loadChallenges()
	if err != nil {
		return err
	}
	for _, c := range set.states {
		c.FollowRule(set.byRecipe[c.Recipe], t.w.monotonic.now())
	}
	return t.saveChallenges(set)
}

func (t *Tx) saveChallenges(set *challengeSet) error {
	for _, c := range set.states {
		if err := t.saveChallenge(c); err != nil {
			return err
		}
	}
	return nil
}
