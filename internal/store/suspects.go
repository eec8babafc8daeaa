package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func selectSuspects(where string, args ...any) Query[trace.SuspectRange] {
	return SelectRows(func(r *trace.SuspectRange) []Column {
		return []Column{
			{"id", &r.ID},
			{"line", &r.Line},
			{"station", &r.Station},
			{"recipe", &r.Recipe},
			{"failure", &r.Failure},
			{"since", &r.Taken.From},
			{"until", &r.Taken.Until},
			{"received_from", TimeColumn{&r.From}},
			{"received_to", TimeColumn{&r.To}},
		}
	}, "suspect_ranges WHERE "+where+" ORDER BY until, id", args...)
}

// openSuspectsQuery selects the open suspect ranges, which are periods in which a station may have misjudged parts. A
// range is open until its parts are freed by a waiver, or put on hold by a containment.
var openSuspectsQuery = selectSuspects("freed = 0 AND containment = ''")

func (t *Tx) insertSuspects(r trace.SuspectRange) error {
	t.challengeTracker.changed = true
	return t.InsertIfNew("suspect_ranges", []Column{
		{"id", string(r.ID)},
		{"line", r.Line},
		{"station", r.Station},
		{"recipe", r.Recipe},
		{"failure", r.Failure},
		{"since", int64(r.Taken.From)},
		{"until", int64(r.Taken.Until)},
		{"received_from", r.From.UnixMicro()},
		{"received_to", r.To.UnixMicro()},
	})
}

// addSuspects handles a failed challenge. It marks as suspect all parts that the station has inspected since its last
// passed challenge. It does nothing unless wrong.Kind is ChallengeWrong.
func (t *Tx) addSuspects(c *challengeRow, wrong trace.ChallengeTransition) error {
	if wrong.Kind != inspection.ChallengeWrong {
		return nil
	}
	// The suspect period starts at the last challenge that passed with this recipe. If none did, it starts at the
	// earlier of:
	//   - the first use of this recipe;
	//   - the station's last passed challenge or, if there is none, its first use of any recipe that requires
	//     challenges.
	const lastGood = "kind = 'good' AND latest <= $3 ORDER BY latest DESC LIMIT 1"
	var good, own trace.ChallengeTransition
	var states []trace.ChallengeState
	err := readBatch{
		selectChallengeStates("WHERE line = $1 AND station = $2", c.Line, c.Station).allInto(&states),
		selectTransitions(lastGood, c.Line, c.Station, int64(wrong.Latest)).firstInto(&good),
		selectTransitions(
			"recipe = $4 AND "+lastGood,
			c.Line,
			c.Station,
			int64(wrong.Latest),
			c.Recipe,
		).firstInto(&own),
	}.run(t.ctx, t)
	from := c.Began
	for _, s := range states {
		if start := cmp.Or(good.Start, s.Began); start.Taken < from.Taken {
			from = start
		}
	}
	from = cmp.Or(own.Start, from)
	if err != nil || from.Taken >= wrong.Stop.From {
		return err
	}
	return t.insertSuspects(trace.SuspectRange{
		ID:      wrong.Run,
		Line:    c.Line,
		Station: c.Station,
		Recipe:  c.Recipe,
		Failure: wrong.Detail,
		Taken:   trace.Stop{From: from.Taken, Until: wrong.Stop.From},
		From:    from.Received,
		To:      cmp.Or(c.Transitions.EndOf(wrong).Start.Received, t.w.wall().UTC().Truncate(time.Microsecond)),
	})
}

// narrowSuspects handles a successful challenge or a waiver, m, that reached the database late. The periods in which
// the station's verdicts are suspect were recorded without knowing about m, so they may need to be shortened.
func (t *Tx) narrowSuspects(c *challengeRow, m trace.ChallengeTransition) error {
	const ofRecipe = " WHERE line = $1 AND station = $2 AND recipe = $3 AND "
	const end = "UPDATE suspect_ranges SET received_to = $4" + ofRecipe + "until < $5 AND received_to > $4"
	const begin = "UPDATE suspect_ranges SET received_from = $4, since = $5" + ofRecipe + "since < $5 AND until > $6"
	args := []any{c.Line, c.Station, c.Recipe, m.Start.Received.UnixMicro(), int64(m.Start.Taken)}
	_, err := t.Exec(end+" AND received_from < $4", args...)
	if err == nil && m.Kind == inspection.ChallengeGood {
		_, err = t.Exec(begin, append(args, int64(m.Latest))...)
	}
	return err
}

// mayDoubt returns an SQL condition on the suspect range r. It holds if the range includes a run with the given capture
// times, or if the range is open and may include an earlier run of the same part. The arguments are SQL expressions.
func mayDoubt(line, station, start, latest string) string {
	return "r.line = " + line + " AND r.station = " + station + " AND r.freed = 0 AND (r.containment = '' OR r.until > " +
		start + ") AND r.since <= " + latest
}

// readSuspect checks whether the station of `run` inspected the part of `asked` while it may have been faulty. The two
// runs differ if the interlock is asked at another station. The caller must execute the returned query and then call
// done, which returns the suspect run or nil. Starting a containment does not clear the suspicion until `run` itself
// has been put on hold.
func (s *Store) readSuspect(
	q Querier,
	run, asked *runRow,
) (_ batchedRead, done func(context.Context) (*runRow, error)) {
	type suspects struct {
		containment string
		until       inspection.Instant
	}
	var found []suspects
	ranges := SelectRows(func(r *suspects) []Column {
		return []Column{{"containment", &r.containment}, {"until", &r.until}}
	}, "suspect_ranges r WHERE "+mayDoubt("$1", "$2", "$3", "$4"),
		run.Line, run.Station, int64(run.Order.Start), int64(run.Order.Latest))
	return ranges.allInto(&found), func(ctx context.Context) (*runRow, error) {
		// A containment does not hold a frame that can never pass, so another station must not wait for that hold. If
		// the range is still open, suspectRun finds such a run below.
		counts := run == asked ||
			run.OwnVerdict() == inspection.Pass && s.w.rules.Load().Findings.SamePart(&asked.Run, &run.Run)
		for _, r := range found {
			if r.until <= run.Order.Start || !counts {
				continue
			}
			frames, args := run.framesClause(q.Dialect())
			args = append(args, r.containment)
			items := fmt.Sprintf(`SELECT coalesce((SELECT i.state FROM containment_items i
				WHERE i.containment = $%d AND i.result = r.n), '') FROM %s`, len(args), frames)
			states, err := SelectValues[string](items, args...).All(ctx, q)
			if err != nil || !slices.Contains(states, ItemHeld) || slices.Contains(states, ItemListed) {
				return run, err
			}
		}
		if !slices.ContainsFunc(found, func(r suspects) bool { return r.containment == "" }) {
			return nil, nil
		}
		return s.suspectRun(ctx, q, stationSerialOf(&run.Run), asked)
	}
}

// suspectRun returns a run of the part of `asked`, at the given station, that falls in an open suspect range. It returns
// nil if there is none. It checks all runs, because inspecting a suspect part again does not clear it.
func (s *Store) suspectRun(ctx context.Context, q Querier, at stationSerial, asked *runRow) (*runRow, error) {
	if !asked.IdentifiesPart() {
		return nil, nil
	}
	d := q.Dialect()
	inRange := `(SELECT count(*) FROM suspect_ranges r WHERE r.line = p.line AND r.station = p.station
		AND r.freed = 0 AND r.containment = '' AND r.until > ` + d.JSONInteger("p.run_order", "start") +
		" AND r.since <= " + d.JSONInteger("p.run_order", "latest") + ") > 0"
	from := d.Indexed("parts p", "parts_serial") + hasStationSerial + " AND " + rowByRow(inRange) + " LIMIT $4"
	runs, err := selectRuns(from, at.serial, at.line, at.station, maxUnresolvedPerProduct).All(ctx, q)
	for _, r := range runs {
		if s.w.rules.Load().Findings.SamePart(&asked.Run, &r.Run) {
			return r, err
		}
	}
	return nil, err
}

// hasOpenSuspects reports whether a station has an open SuspectRange.
func (v *challengeView) hasOpenSuspects(line, station string) bool {
	return slices.ContainsFunc(v.suspects, func(r trace.SuspectRange) bool {
		return r.Line == line && r.Station == station
	})
}

// isSuspect reports whether the run falls into one of its station's unresolved suspect ranges, such as the time before
// a failed challenge. It ignores the part's other runs, and does no I/O.
func (s *Store) isSuspect(run *runRow) bool {
	return !run.IsChallengePart && slices.ContainsFunc(s.w.challenges.Load().suspects, func(r trace.SuspectRange) bool {
		return r.Line == run.Line && r.Station == run.Station &&
			(r.Includes(run.Order.Start) || r.Includes(run.Order.Latest))
	})
}

// AssignSuspects makes containment c responsible for the suspect periods that it fully covers. A suspect period is a
// time in which a station may have passed defective parts. If undone is true, the assignment is removed instead.
func (t *Tx) AssignSuspects(c ContainmentSearch, undone bool) error {
	t.challengeTracker.changed = true
	if undone {
		return t.Update("suspect_ranges", []Column{{"containment", ""}}, Column{"containment", c.ID})
	}
	scope := c.Scope
	if len(c.Replays) > 0 || len(scope.Recipes) > 0 || scope.Lot != "" {
		return nil
	}
	stations := trace.ChallengeQuery{Line: scope.Line, Station: scope.Station, Lines: scope.Lines}
	open, err := openSuspectsQuery.All(t.ctx, t)
	for _, r := range open {
		if stations.Matches(r.Line, r.Station) && !scope.From.After(r.From) && !scope.To.Before(r.To) {
			err = cmp.Or(err, t.Update("suspect_ranges", []Column{{"containment", c.ID}}, Column{"id", string(r.ID)}))
		}
	}
	return err
}

// FreeSuspects waives the suspect range w.ID, a period in which a station may have been faulty. The range then no
// longer blocks its parts, although a hold, a stopped station or another range still can. The waiver is audited as an
// override.
//
// FreeSuspects is idempotent. It returns ErrInvalid if w is invalid, and ErrNotFound if the station has no such range.
func (s *Store) FreeSuspects(ctx context.Context, w trace.SuspectWaiver) error {
	if err := w.Validate(); err != nil {
		return err
	}
	id := string(w.ID)
	err := s.w.transact(ctx, func(t *Tx) error {
		r, err := selectSuspects("id = $1 AND line = $2 AND station = $3", id, w.Line, w.Station).First(t.ctx, t)
		if r.ID == "" {
			return cmp.Or(err, fmt.Errorf("range %q: %w: see 'assay challenges'", id, inspection.ErrNotFound))
		}
		if n, err := t.ExecCounting(freeRange, id); n == 0 || err != nil {
			return err
		}
		t.challengeTracker.changed = true
		t.challengeTracker.command.Freed = append(t.challengeTracker.command.Freed, r)
		return t.auditOverride(inspection.AuditEntry{
			Action:  "station.free",
			Subject: stationName(r.Line, r.Station),
			Detail: fmt.Sprintf("the suspect parts from %s to %s were freed (%s)",
				r.From.Format(time.RFC3339), r.To.Format(time.RFC3339), r.Failure),
			Reason: w.Reason,
			Actor:  inspection.Actor{Name: w.By},
		})
	})
	if err != nil {
		return fmt.Errorf("store: free the suspect parts of %s/%s: %w", w.Line, w.Station, err)
	}
	s.DB().FollowOwnChange(ctx)
	return nil
}

const freeRange = "UPDATE suspect_ranges SET freed = 1 WHERE id = $1 AND freed = 0"
