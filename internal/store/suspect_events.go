package store

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
)

// A failed challenge stops parts without changing their rows, so the feed and the messages would not mention them. The
// code in this file publishes these parts again: when their suspect range appears, when a containment takes it over,
// when it is freed, and when their station resumes. It works in the background, because a range may have the parts of a
// whole shift.

const (
	// suspectsConsumer names the row of the table consumers whose checkpoint is the suspectProgress. No destination can
	// have this name, because it contains a space.
	suspectsConsumer = "suspect parts"
	// sweepBatch limits the runs that one step reads, because its transaction delays incoming frames.
	sweepBatch = 100
	// sweepMargin is how long before a suspect range a run may have begun that has a frame in the range.
	sweepMargin = time.Hour
)

// suspectProgress says which challenges the followers have been told about. It is stored as JSON.
type suspectProgress struct {
	// Ranges are the suspect ranges that were not freed when they were last read.
	Ranges []sweep `json:"ranges,omitempty"`
	// Stops has a sweep for each stopped station, by LINE/STATION. It begins where the stop was first seen.
	Stops map[string]sweep `json:"stops,omitempty"`
	// Due lists the sweeps that are not finished, in their order.
	Due []sweep `json:"due,omitempty"`
}

// sweep is a pass over some runs of a station, which publishes their parts. It is either about a suspect range, or
// about the runs that were published during a stop.
type sweep struct {
	Line    string `json:"line"`
	Station string `json:"station"`

	// Since and Until are the capture times of a suspect range. Until is 0 for a stop.
	Since inspection.Instant `json:"since,omitempty"`
	Until inspection.Instant `json:"until,omitempty"`
	// Contained is true if a containment has taken over the range.
	Contained bool `json:"contained,omitempty"`
	// SkipsPassed leaves out the runs that have passed, because the containment's holds publish those.
	SkipsPassed bool `json:"skips_passed,omitempty"`
	// Received and Number are the position of the last run that the sweep of a range has read.
	Received int64 `json:"received,omitempty"`
	Number   int64 `json:"number,omitempty"`

	// After is the last event that the sweep of a stop has read.
	After uint64 `json:"after,omitempty"`
	// UpTo is the revision at which the sweep became due. Later events already have the new answer.
	UpTo uint64 `json:"up_to,omitempty"`
}

func (w sweep) hasSameRange(o sweep) bool {
	return w.Line == o.Line && w.Station == o.Station && w.Since == o.Since && w.Until == o.Until
}

// PublishSuspects gives a new event to each part whose answer a failed challenge, or its remedy, has changed. Any node
// may call it at any time. The first call for a database only notes the present state, so an upgrade publishes nothing.
func (s *Store) PublishSuspects(ctx context.Context) error {
	for {
		began := time.Now()
		more, err := s.publishNextSuspects(ctx)
		if err != nil {
			return fmt.Errorf("store: publish the suspect parts: %w", err)
		}
		// Limit this work to a 50 % duty cycle, so that frames can commit.
		if !more || !syncutil.Sleep(ctx, time.Since(began)) {
			return ctx.Err()
		}
	}
}

var suspectProgressQuery = SelectValues[string]("SELECT checkpoint FROM consumers WHERE name = $1", suspectsConsumer)

// publishNextSuspects does one step. It reads without the write lock, and writes only if no other node has made the
// same step in the meantime.
func (s *Store) publishNextSuspects(ctx context.Context) (more bool, err error) {
	var stored string
	var progress suspectProgress
	var current sweep
	var runs []trace.Run
	err = s.DB().Search(ctx, func(ctx context.Context, q Querier) (err error) {
		if stored, progress, err = readSuspectProgress(ctx, q); err != nil || len(progress.Due) == 0 {
			return err
		}
		current = progress.Due[0]
		runs, err = progress.readNextRuns(ctx, q)
		return err
	})
	if err != nil {
		return false, err
	}
	next, _ := json.Marshal(progress) // Marshalling strings and integers cannot fail.
	if string(next) == stored {
		return false, nil
	}
	if current.Until == 0 { // A part that is still stopped needs no message when its station resumes.
		if runs, err = s.WithRefusals().selectRuns(ctx, runs, new(false)); err != nil {
			return false, err
		}
	}
	err = s.w.transact(ctx, func(t *Tx) error {
		if present, err := suspectProgressQuery.First(t.ctx, t); err != nil || present != stored {
			return err
		}
		if err := t.publishParts(runs, current); err != nil {
			return err
		}
		return t.Upsert("consumers", []Column{{"name", suspectsConsumer}},
			[]Column{{"cursor", 0}, {"checkpoint", string(next)}, {"last_error", ""}})
	})
	if err == nil && len(runs) > 0 {
		s.changes.Notify()
	}
	return len(progress.Due) > 0, err
}

// readSuspectProgress returns the stored progress as text, and the progress with a due sweep for each change since.
func readSuspectProgress(ctx context.Context, q Querier) (stored string, p suspectProgress, err error) {
	stopped := fmt.Sprintf("challenge_states s WHERE %s GROUP BY s.line, s.station",
		hasRow(fmt.Sprint("check_marks m WHERE m.line = s.line AND m.station = s.station AND m.until = ",
			int64(trace.StillStopped))))
	var ranges, open []trace.SuspectRange
	var stops []sweep
	var revision uint64
	err = readBatch{
		suspectProgressQuery.firstInto(&stored),
		selectSuspects("freed = 0").allInto(&ranges),
		openSuspectsQuery.allInto(&open),
		SelectRows(func(w *sweep) []Column {
			return []Column{{"s.line", &w.Line}, {"s.station", &w.Station}}
		}, stopped).allInto(&stops),
		SelectValues[uint64](lastRevisionSQL(q.Dialect())).oneInto(&revision),
	}.run(ctx, q)
	if err == nil && stored != "" {
		err = json.Unmarshal([]byte(stored), &p)
	}
	p.followRanges(ranges, open, revision)
	p.followStops(stops, revision)
	if stored == "" {
		p.Due = nil
	}
	return stored, p, err
}

// followRanges makes a sweep due for each range that has appeared, changed or been freed. The list `open` has
// the ranges that no containment has taken over.
func (p *suspectProgress) followRanges(ranges, open []trace.SuspectRange, revision uint64) {
	var present []sweep
	for _, r := range ranges {
		w := sweep{
			Line:      r.Line,
			Station:   r.Station,
			Since:     r.Taken.From,
			Until:     r.Taken.Until,
			Contained: !slices.ContainsFunc(open, func(o trace.SuspectRange) bool { return o.ID == r.ID }),
			Received:  r.From.Add(-sweepMargin).UnixMicro(),
		}
		present = append(present, w)
		// A containment ends the suspicion against a run that has not passed, without putting that run on hold.
		if i := slices.IndexFunc(p.Ranges, w.hasSameRange); i >= 0 && p.Ranges[i].Contained != w.Contained {
			w.SkipsPassed = true
			w.UpTo = revision
			p.Due = append(p.Due, w)
		}
	}
	for _, w := range slices.Concat(p.Ranges, present) {
		if !slices.ContainsFunc(p.Ranges, w.hasSameRange) || !slices.ContainsFunc(present, w.hasSameRange) {
			w.UpTo = revision
			p.Due = append(p.Due, w)
		}
	}
	p.Ranges = present
}

// followStops makes a sweep due for each station that has resumed. While a station is stopped, the interlock refuses
// all its parts, so every message of that time says that its part is stopped.
func (p *suspectProgress) followStops(stops []sweep, revision uint64) {
	ended := p.Stops
	p.Stops = map[string]sweep{}
	for _, w := range stops {
		name := stationName(w.Line, w.Station)
		w.After = revision
		if known, ok := ended[name]; ok {
			w = known
		}
		p.Stops[name] = w
		delete(ended, name)
	}
	for _, name := range slices.Sorted(maps.Keys(ended)) {
		w := ended[name]
		w.UpTo = revision
		p.Due = append(p.Due, w)
	}
}

// readNextRuns advances the first due sweep by one batch, and returns the runs that the sweep is about.
func (p *suspectProgress) readNextRuns(ctx context.Context, q Querier) (runs []trace.Run, _ error) {
	w := &p.Due[0]
	sel, err := newRunFilter(q.Dialect(), trace.RunQuery{Line: w.Line, Station: w.Station})
	if err != nil {
		return nil, err
	}
	batch := sel.runChangesQuery("event", w.After, sweepBatch)
	if w.Until != 0 {
		if sel, err = sel.withSkipScan(ctx, q); err != nil {
			return nil, err
		}
		batch.Statement = sel.pageStatement(&position{w.Received, w.Number}, true, sweepBatch)
	}
	rows, err := batch.All(ctx, q)
	isDone := len(rows) < sweepBatch
	for _, run := range rows {
		if w.Until == 0 {
			w.After = run.Event
			isDone = isDone || run.Event > w.UpTo
		} else {
			w.Received = run.First.UnixMicro()
			w.Number = run.n
			isDone = isDone || uint64(run.n) > w.UpTo
		}
		if w.isAbout(run) {
			runs = append(runs, run.toRun())
		}
	}
	if isDone {
		p.Due = p.Due[1:]
	}
	return runs, err
}

func (w *sweep) isAbout(run *runRow) bool {
	if w.Until == 0 {
		return !run.IsChallengePart && run.Event <= w.UpTo
	}
	if w.SkipsPassed && run.OwnVerdict() == inspection.Pass {
		return false
	}
	return !run.IsChallengePart && run.Order.Start < w.Until && run.Order.Latest >= w.Since
}

// publishParts gives a new event to the deciding run of each run's part. A suspect part is stopped at other stations
// too, so the sweep of a range also publishes its deciding runs there.
func (t *Tx) publishParts(runs []trace.Run, w sweep) error {
	published := map[int64]bool{}
	for _, run := range runs {
		query := runByNumber(run.Number)
		if run.IdentifiesPart() {
			query = selectRuns(currentRuns(t.Dialect(), "$1")+" AND "+rowByRow("p.replaced = 0"), run.Serial)
		}
		rows, err := query.All(t.ctx, t)
		if err != nil {
			return err
		}
		for _, row := range rows {
			isElsewhere := w.Until != 0 && row.IdentifiesPart() && !t.rules.Findings.IsIndependent(&row.Run)
			// A run that is not PASS stays stopped, whatever the challenge says.
			if published[row.n] || row.Verdict != inspection.Pass || !row.SameStation(&run) && !isElsewhere {
				continue
			}
			published[row.n] = true
			before := row.Run
			before.Event = 0
			if err := t.rewriteRun(row, before); err != nil {
				return err
			}
		}
	}
	return nil
}
