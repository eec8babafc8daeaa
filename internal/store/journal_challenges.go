package store

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// This file writes the outcomes of challenges to the journal. See ADR 0078.
//
// After a database restore, the nodes may ship their journals in any order. So each node journals a station's challenge
// state before acting on it, even if the state came from another node. For example, a user overrides a failed challenge
// on node A, and node B then passes parts. B journals the override before those parts, so shipping B's journal does not
// depend on A's.

// challengeRecord contains a journal record's data about challenges.
type challengeRecord struct {
	States   []trace.ChallengeState `json:"states,omitempty"`
	Suspects []trace.SuspectRange   `json:"suspects,omitempty"`
	// Freed lists the suspect ranges whose parts a user has allowed to pass again. It stores whole ranges instead of
	// IDs, because this record may be shipped before the record that created a range.
	Freed []trace.SuspectRange `json:"freed,omitempty"`
	// Audit contains audit log entries that must survive a database restore.
	Audit []inspection.AuditEntry `json:"audit,omitempty"`
	// Failed lists the challenges that failed while the database was unreachable. Shipping their frames might not
	// reproduce the failure, for example if the challenge part has since been replaced or a restore has lost the recipe
	// revision.
	Failed []trace.ChallengeState `json:"failed,omitempty"`
}

// maxRecentViews limits the frames kept in memory per station. They are kept because a challenge part can be evaluated
// only when all its views have arrived.
const maxRecentViews = 64

// journalChallenges tracks the challenge results that are in the local journal but not yet in the database. With them,
// the node can stop or resume a station during a database outage.
type journalChallenges struct {
	// written is the challenge state that was last written to the journal. It is guarded by challengeCache.refreshing.
	written challengeView

	mu sync.Mutex // mu is locked while the cache of challenges is updated.
	// position is the journal position up to which the challenge cache is up to date.
	position int64
	// recent contains, for each station, the frames of parts that are still waiting for more images.
	recent map[challengeStation][]inspection.Entry
}

// auditOverride writes the audit entry for a user's override, such as resuming a stopped station. The entry also goes
// into the journal, so that shipping the journal restores the entry together with the override.
func (t *Tx) auditOverride(e inspection.AuditEntry) error {
	e.Override = true
	return t.AuditInJournal(e)
}

// shipChallenges copies a journal record's data about challenges to the database. It is idempotent.
func (t *Tx) shipChallenges(r challengeRecord) error {
	t.challengeTracker.failed = append(t.challengeTracker.failed, r.Failed...)
	var errs []error
	for _, suspects := range slices.Concat(r.Suspects, r.Freed) {
		errs = append(errs, t.insertSuspects(suspects))
	}
	for _, freed := range r.Freed {
		_, err := t.Exec(freeRange, string(freed.ID))
		errs = append(errs, err)
	}
	return cmp.Or(cmp.Or(errs...), t.mergeChallenges(r.States), t.Audit(r.Audit...))
}

// mergeFailures writes the challenge failures that occurred during a database outage, skipping any that are already
// stored.
func (t *Tx) mergeFailures(failed []trace.ChallengeState) error {
	var missing []trace.ChallengeState
	for _, s := range failed {
		run := s.Transitions.Last(inspection.ChallengeWrong).Run
		found, err := selectTransitions("run = $3", s.Line, s.Station, string(run)).All(t.ctx, t)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			missing = append(missing, s)
		}
	}
	return t.mergeChallenges(missing)
}

func (t *Tx) mergeChallenges(states []trace.ChallengeState) error {
	if len(states) == 0 {
		return nil
	}
	set, err := t.loadChallenges()
	if err != nil {
		return err
	}
	for _, s := range states {
		c := set.state(challengeStation{s.Line, s.Station}, s.Recipe, s.Began)
		var differing []inspection.Instant
		for _, m := range s.Transitions {
			if known := c.Transitions.Find(m); !known.Same(m) || known.Stop != m.Stop {
				differing = append(differing, m.Earliest)
			}
		}
		if len(differing) > 0 {
			if err := t.loadTransitions(c, slices.Min(differing)); err != nil {
				return err
			}
		}
		c.Merge(s)
	}
	return t.saveChallenges(set)
}

// refreshChallenges rereads the stations' challenge states from the shared database. It writes any changes to the
// journal before it updates the cache. It is the cluster version of Store.RefreshChallenges.
func (j *Journal) refreshChallenges(ctx context.Context) error {
	cache := j.store.w.challenges
	var v *challengeView
	var own journalRow
	err := j.store.nodePool.Snapshot(ctx, func(q Querier) (err error) {
		if own, err = selectJournal(j.file.id).First(ctx, q); err == nil {
			v, err = cache.Load().reread(ctx, q)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("store: %w", err)
	}
	c := &j.challengeLog
	var r challengeRecord
	for _, s := range v.states {
		if !reflect.DeepEqual(s, c.written.state(challengeStation{s.Line, s.Station}, s.Recipe, s.Began)) {
			r.States = append(r.States, s)
		}
	}
	if !slices.Equal(v.suspects, c.written.suspects) {
		r.Suspects = v.suspects
	}
	var position int64
	if len(r.States)+len(r.Suspects) > 0 {
		position, err = j.append(ctx, journalRecord{Challenges: r})
	}
	// Do not return early if the journal write failed. The cache must still be updated, so that a station can be
	// stopped even when the disk is full.
	if err == nil {
		c.written = *v
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if own.position < c.position {
		v = v.with(cache.Load().states...)
	}
	c.position = max(c.position, position)
	cache.adopt(v)
	return err
}

// challengeRuns contains the outcomes of the challenge parts in one journal record, computed without the database. A
// part is "right" if it got the expected verdict.
type challengeRuns struct {
	right  []*trace.Run
	failed []trace.ChallengeState
}

// noteWrongChallengeParts checks the verdict of each challenge part whose final frame is in entries. If a verdict is
// wrong, it immediately marks the station as stopped in this node's cache.
func (j *Journal) noteWrongChallengeParts(position int64, entries []inspection.Entry) (runs challengeRuns) {
	rules := j.store.w.challenges.Load().byRecipe
	for i := range entries {
		e := &entries[i]
		if e.Frame == nil || e.Frame.Simulated || rules[e.Frame.Recipe] == nil {
			continue
		}
		rule := rules[e.Frame.Recipe]
		run, frames := challengeRunOf(rule, j.challengeLog.completeRun(e))
		if run == nil {
			continue
		}
		outcome, why := rule.JudgeRun(rule.Recipe, run, frames)
		if outcome == inspection.ChallengeRight {
			runs.right = append(runs.right, run)
		}
		if outcome == inspection.ChallengeWrong {
			j.changeChallengeState(position, run, func(s *trace.ChallengeState) { s.NoteWrong(run, why) })
			failed := trace.ChallengeState{Line: run.Line, Station: run.Station, Recipe: run.Recipe}
			failed.Began = run.Start()
			failed.NoteWrong(run, why)
			runs.failed = append(runs.failed, failed)
		}
	}
	return runs
}

// adoptChallengeRuns applies challenge outcomes that this node computed locally, so that challenges work while the
// database is unreachable.
//
// It does nothing if the journal record at `position` is already in the database. The outcome recorded there is more
// reliable, because it includes a check for reused images.
func (j *Journal) adoptChallengeRuns(ctx context.Context, position int64, runs challengeRuns) error {
	j.mu.Lock()
	shipped := j.shipped >= position
	j.mu.Unlock()
	if shipped {
		return nil
	}
	for _, run := range runs.right {
		if rule := j.store.w.challenges.Load().byRecipe[run.Recipe]; rule != nil {
			j.changeChallengeState(
				position,
				run,
				func(s *trace.ChallengeState) { s.NoteRight(rule, run, j.store.Now()) },
			)
		}
	}
	if len(runs.failed) == 0 {
		return nil
	}
	position, err := j.append(
		context.WithoutCancel(ctx),
		journalRecord{Challenges: challengeRecord{Failed: runs.failed}},
	)
	j.challengeLog.mu.Lock()
	defer j.challengeLog.mu.Unlock()
	j.challengeLog.position = max(j.challengeLog.position, position)
	return err
}

// changeChallengeState applies change to the cached ChallengeState of run's station. `position` is the journal record
// that contains the same change. Until that record has reached the database, refreshing the cache does not undo the
// change.
func (j *Journal) changeChallengeState(position int64, run *trace.Run, change func(*trace.ChallengeState)) {
	j.challengeLog.mu.Lock()
	defer j.challengeLog.mu.Unlock()
	cache := j.store.w.challenges
	s := cache.Load().state(challengeStation{run.Line, run.Station}, run.Recipe, run.Start())
	change(&s)
	j.challengeLog.position = max(j.challengeLog.position, position)
	cache.adopt(cache.Load().with(s))
}

// completeRun adds e to the frames collected for its part. It returns those frames once all the part's views have
// arrived, and nil until then. Only one of the frames needs to have a serial number.
func (c *journalChallenges) completeRun(e *inspection.Entry) (run []inspection.Entry) {
	if len(e.Part.Views) < 2 {
		return []inspection.Entry{*e}
	}
	f := *e.Frame
	f.Image.Data = nil
	sameRun := func(o inspection.Entry) bool {
		near := e.At.Taken.Sub(o.At.Taken).Abs() < cmp.Or(e.Part.Timeout, inspection.DefaultPartTimeout)
		if f.RunID != "" && o.Frame.RunID != "" {
			agrees := f.Serial == "" || o.Frame.Serial == "" || o.Frame.Serial == f.Serial
			return near && agrees && o.Frame.RunID == f.RunID
		}
		return near && o.Frame.Serial == f.Serial
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at := challengeStation{f.Key.Line, f.Key.Station}
	var rest []inspection.Entry
	for _, o := range c.recent[at] {
		if sameRun(o) {
			run = append(run, o)
		} else {
			rest = append(rest, o)
		}
	}
	lacks := func(view string) bool {
		return !slices.ContainsFunc(run, func(o inspection.Entry) bool { return o.Frame.View == view })
	}
	// If run already has this view, the frame begins a new run, so start again. Keep this rule in step with
	// continuesChallengePart.
	if !lacks(f.View) {
		run = nil
	}
	run = append(run, inspection.Entry{Frame: &f, At: e.At, Received: e.Received, Judgement: new(*e.Judgement)})
	if slices.ContainsFunc(e.Part.Views, lacks) {
		rest = append(rest, run...)
		run = nil
	}
	c.recent[at] = rest[max(len(rest)-maxRecentViews, 0):]
	return run
}

// challengeRunOf combines the frames in `entries` into one run of a challenge part. It returns nil if none of them has
// a challenge part's serial.
func challengeRunOf(rule *trace.ChallengeRule, entries []inspection.Entry) (*trace.Run, []inspection.Result) {
	i := slices.IndexFunc(entries, func(e inspection.Entry) bool { return rule.Challenge.HasPart(e.Frame.Serial) })
	if i < 0 {
		return nil, nil
	}
	named := entries[i].Frame
	run := &trace.Run{
		ID:       entries[0].Frame.Key.ID(),
		Line:     named.Key.Line,
		Station:  named.Key.Station,
		Serial:   named.Serial,
		Recipe:   rule.Name,
		Complete: true,
		First:    entries[0].Received,
		Order:    trace.RunOrder{Start: entries[0].At.Taken},
	}
	var frames []inspection.Result
	for _, e := range entries {
		run.Order.Observe(e.At, e.Judgement.Verdict)
		run.Order.AddSource(trace.RunSource{View: e.Frame.View, Earliest: e.At.Earliest})
		frames = append(frames, inspection.Result{Frame: *e.Frame, Judgements: []inspection.Judgement{*e.Judgement}})
	}
	return run, frames
}
