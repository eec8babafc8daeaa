package store

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// addToRun adds frame m, which is row n of the results table, to a run (`to.run`). It then saves the run under the
// given revision.
func (t *Tx) addToRun(to placement, m frameInfo, n int64, revision uint64, result *inspection.Result) error {
	state := result.State()
	run := to.run
	f := m.frame
	at := time.UnixMicro(m.received).UTC()
	var recipe inspection.RecipeRef
	if m.judged != nil {
		recipe = m.judged.Recipe
	}
	if recipe.Name == "" {
		recipe.Name = f.Recipe
	}
	before := run.Run
	isNew := run.n == 0
	if isNew {
		if err := t.closeRequest(run.RunID); err != nil {
			return err
		}
		run.n = n
		run.Number = n
		run.ID = f.Key.ID()
	}
	if to.replaces != nil {
		if err := t.markAsDuplicate(to.replaces, run); err != nil {
			return err
		}
	}
	if isNew || to.replaces != nil && (run.Frames() == 0 || run.RecipeRevision == 0 && run.Recipe == recipe.Name) {
		run.Recipe = recipe.Name
		run.RecipeRevision = recipe.Revision
	} else if recipe.Name != run.Recipe && run.OtherRecipe == "" {
		run.OtherRecipe = recipe.Name
	}
	for _, s := range [...]struct {
		of    *string
		value string
	}{{&run.Lot, f.Lot}, {&run.WorkOrder, f.WorkOrder}, {&run.Product, f.Product}} {
		if *s.of == "" {
			*s.of = s.value
		}
	}
	run.Fields = run.Fields.Or(f.Fields)
	run.extendTimeRange(at)
	run.Add(m.spec, f.View, state.Verdict)
	run.NoteCodes(m.judged)
	run.noteLoss(result)
	run.CountFindings(f, inspection.FrameState{}, state, m.at.Received)
	if to.replaces == nil { // a resent image keeps its original capture time
		run.observe(m, state.Verdict)
	}
	t.noteForChallenges(run, m)
	return t.saveRun(run, to.others, runChange{
		before:   before,
		revision: revision,
		insert:   isNew,
		joins:    isNew,
	})
}

// changeRun loads the run with the given number, calls change on it, and saves it with the given revision number.
func (t *Tx) changeRun(number int64, revision uint64, change func(run *runRow)) error {
	run, err := runByNumber(number).First(t.ctx, t)
	if err != nil {
		return err
	}
	if run == nil {
		return fmt.Errorf("part %d of a result is not there: %s", number, damagedRemedy)
	}
	before := run.Run
	change(run)
	return t.resaveRun(run, before, revision)
}

// resaveRun saves a change to a part's run that is already in the database.
func (t *Tx) resaveRun(run *runRow, before trace.Run, revision uint64) error {
	if t.w.shared && run.Serial != "" { // saveRun needs this query, which can share the round trip of runsOf
		t.prefetch(runScope(run.Serial), supersededRunsQuery(t.Dialect(), stationSerialOf(&run.Run), run.n).Statement)
	}
	others, err := t.runsOf(stationSerialOf(&run.Run))
	if err != nil {
		return err
	}
	return t.saveRun(run, others, runChange{before: before, revision: revision})
}

// updateRunOfFrame updates a run after one of its frames has changed, for example through a disposition. The argument
// `was` is the frame's previous state.
func (t *Tx) updateRunOfFrame(r *resultRow, was inspection.FrameState, revision uint64) error {
	view := r.Frame.View
	is := r.counted
	if counts, err := t.copyCounts(r); err != nil {
		return err
	} else if counts {
		r.duplicate = false
		open := !r.IsChallengePart && inspection.NeedsReview(r.Judgements, r.Announced, r.Dispositions)
		if _, err := t.Exec("UPDATE results SET duplicate = 0, open = $2 WHERE n = $1", r.n, open); err != nil {
			return err
		}
		return t.changeRun(r.run, revision, func(run *runRow) {
			run.noteCodesOf(r)
			run.noteLoss(&r.Result)
			run.extendTimeRange(r.Received)
			run.Add(inspection.PartSpec{}, view, is.Verdict)
			run.CountFindings(&r.Frame, inspection.FrameState{}, is, t.w.monotonic.now())
		})
	}
	hasLateCodes := len(r.Judgements) > 1 && len(r.Judgements[len(r.Judgements)-1].Codes) > 0
	if r.run == 0 || r.duplicate || was == is && !hasLateCodes {
		return nil
	}
	return t.changeRun(r.run, revision, func(run *runRow) {
		run.noteCodesOf(r)
		run.noteLoss(&r.Result)
		run.Change(view, was.Verdict, view, is.Verdict)
		run.CountFindings(&r.Frame, was, is, t.w.monotonic.now())
	})
}

func (run *runRow) noteCodesOf(r *resultRow) {
	for i := range r.Judgements {
		run.NoteCodes(&r.Judgements[i])
	}
}

// extendTimeRange extends the interval [run.earliest, run.Last] to include `received`.
func (run *runRow) extendTimeRange(received time.Time) {
	if received.Before(run.earliest) {
		run.earliest = received
	}
	if received.After(run.Last) {
		run.Last = received
	}
}

// assignRun is called when a missing frame finally arrives. It adds the frame's placeholder result r to a part or, if r
// already has a part, updates that part.
func (t *Tx) assignRun(r *resultRow, m frameInfo) error {
	m.received = r.Received.UnixMicro()
	state := r.State()
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	if r.run != 0 {
		return t.changeRun(r.run, revision, func(run *runRow) {
			run.Change(r.Frame.View, state.Verdict, m.frame.View, state.Verdict)
			run.CountFindings(&r.Frame, state, inspection.FrameState{}, m.at.Received)
			run.CountFindings(m.frame, inspection.FrameState{}, state, m.at.Received)
			run.observe(m, state.Verdict)
		})
	}
	to, err := t.runOf(m)
	if err != nil {
		return err
	}
	r.run = to.copyOf
	r.duplicate = to.copyOf != 0
	r.IsChallengePart = t.isChallengePart(m.frame, to)
	if to.run != nil {
		if err := t.addToRun(to, m, r.n, revision, &r.Result); err != nil {
			return err
		}
		r.run = to.run.n
	}
	return t.Update("results", []Column{{"part", r.run}, {"duplicate", r.duplicate}, {"master", r.IsChallengePart}},
		Column{"n", r.n})
}

// writeRun inserts or updates the row of the run, with the given revision number. The argument `before` is the run's
// previous state.
func (t *Tx) writeRun(run *runRow, before trace.Run, revision uint64, isNew bool) error {
	t.stats.trackRun(run)
	t.invalidateRun(run)
	run.Revision = revision
	t.trackStoppedSerial(&run.Run, &before)
	if run.ShouldNotify(before) {
		run.Event = revision
	}
	run.storedHistory = run.historyJSON()
	if !run.Complete && !run.Closed {
		t.trackDeadline(run.deadline)
	}

	columns, err := run.changingColumns()
	if err != nil {
		return err
	}
	if isNew {
		err = t.Insert("parts", append(columns, run.fixedColumns()...))
	} else {
		err = t.updateExistingRow("parts", columns, run.n)
	}
	if err != nil {
		return fmt.Errorf("write a part: %w", err)
	}
	if err := t.indexOtherSerials(run); err != nil {
		return fmt.Errorf("write the other serials of a part: %w", err)
	}
	return t.syncQueue(run)
}

// closeBatch limits the parts closed per transaction, because each transaction delays incoming frames.
const closeBatch = 200

// CloseRuns closes the runs that have timed out waiting for images, and returns how many it closed. It also closes
// inspection requests that a crashed node left open. It does nothing until this node's journal has been fully copied to
// the database, and the other nodes have had time to copy theirs.
func (s *Store) CloseRuns(ctx context.Context) (closed int, err error) {
	if !s.cfg.shared() {
		return s.closeOverdue(ctx)
	}
	// The missing images may be among the records that have not reached the database yet.
	if j := s.w.journal.Load(); j != nil && j.mayHaveBacklog() {
		return 0, nil
	}
	now := s.Now()
	if s.isFar() {
		now = now.Add(-farCloseDelay)
	}
	from := s.w.deadlines.advance(now)
	found, err := s.anyOverdue(ctx, from, now)
	if err != nil {
		err = fmt.Errorf("store: look for overdue parts: %w", err)
	} else if found {
		closed, err = s.closeOverdue(ctx)
	}
	if err != nil {
		s.w.deadlines.lower(from)
	}
	return closed, err
}

func (s *Store) closeOverdue(ctx context.Context) (closed int, err error) {
	if err := s.closeOverdueRequests(ctx); err != nil {
		return 0, fmt.Errorf("store: close requests: %w", err)
	}
	for {
		n, err := s.closeNextRuns(ctx)
		if err != nil {
			return closed, fmt.Errorf("store: close parts: %w", err)
		}
		if closed += n; n < closeBatch {
			return closed, nil
		}
	}
}

func (s *Store) closeNextRuns(ctx context.Context) (n int, err error) {
	due := s.dialect().
		Indexed("parts p", "parts_waiting") +
		" WHERE p.complete = 0 AND p.closed = 0 AND p.deadline <= $1"
	now := int64(s.Now())
	// Check without the write lock first, because usually no part is overdue.
	if first, err := s.queryInt(ctx, "SELECT p.n FROM "+due+" LIMIT 1", now); err != nil || first == 0 {
		return 0, err
	}

	closeDue := func(t *Tx) error {
		runs, err := selectRuns(due+" ORDER BY p.deadline LIMIT $2", now, closeBatch).All(t.ctx, t)
		if err != nil {
			return err
		}
		n = len(runs)
		return t.closeRuns(runs)
	}
	if err := s.w.transact(ctx, closeDue); err != nil {
		return 0, err
	}
	s.changes.Notify()
	return n, nil
}

func (t *Tx) closeRuns(runs []*runRow) error {
	t.prefetchChanges(runs)
	for _, run := range runs {
		revision, err := t.nextRevision()
		if err != nil {
			return err
		}
		err = t.changeRun(run.n, revision, func(run *runRow) {
			run.Closed = true
			t.noteChallengeRun(run)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
