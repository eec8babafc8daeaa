package store

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
)

// countedRun is the SQL condition for the runs that the statistics count. See stats.CountPart.
const countedRun = "p.master = 0 AND (p.complete = 1 OR p.closed = 1)"

func storableLoss(l stats.Loss) stats.Loss { return stats.Loss(keyText(string(l))) }

// nameSeparator joins a reason and its stats.NamedLoss in the columns parts.frame_loss, parts.loss and
// stats_losses.reason. The two share a column, because a second table would add a row to the commit of each lost
// part.
const nameSeparator = "\t"

// unpackLoss returns the reason in a stored loss. If `named` is true, it prefers the stats.NamedLoss.
func unpackLoss(stored stats.Loss, named bool) stats.Loss {
	reason, name, hasName := strings.Cut(string(stored), nameSeparator)
	if named && hasName {
		return stats.Loss(name)
	}
	return stats.Loss(reason)
}

// noteLoss updates run.frameLoss with one of the run's frames, which is new or has changed. An operator's name for the
// reason stays for as long as the reason does.
func (run *runRow) noteLoss(r *inspection.Result) {
	reason := unpackLoss(run.frameLoss, false)
	if first := stats.FirstLoss(reason, storableLoss(stats.FrameLoss(r))); first != reason {
		run.frameLoss = first
	}
}

// nameLoss updates the operator's name in run.frameLoss. It needs all frames of the run that have a disposition.
func (run *runRow) nameLoss(reviewed []*resultRow) {
	run.frameLoss = unpackLoss(run.frameLoss, false)
	var name stats.Loss
	for _, r := range reviewed {
		if storableLoss(stats.FrameLoss(&r.Result)) == run.frameLoss {
			name = stats.FirstLoss(name, stats.NamedLoss(&r.Result))
		}
	}
	if name != "" {
		run.frameLoss = storableLoss(run.frameLoss + nameSeparator + name)
	}
}

// selectLoss restricts the filter to the runs of a reason. The SQL may select too many runs, such as those that only
// inherit their verdict, so the caller must also apply `keep`.
func (s *filterSQL) selectLoss(reason stats.Loss, named bool) (keep func(*runRow) bool) {
	if reason == stats.GoodStopped {
		s.terms = append(s.terms, rowByRow("p.run = 1 AND p.overruled > 0"))
		return func(run *runRow) bool { return run.stored.FirstGood > run.stored.FirstPass }
	}
	if reason == stats.BadPassed {
		s.terms = append(s.terms, rowByRow("(p.overruled < 0 AND p.loss <> 'held' OR p.freed > 0)"))
		return func(run *runRow) bool { return run.stored.Escaped+run.stored.FreedBad > 0 }
	}
	const (
		text   = "CAST(%[1]s AS TEXT)"
		begins = "substr(p.loss, 1, length(" + text + ") + 1) = " + text + " || '" + nameSeparator + "'"
		ends   = "substr(p.loss, length(p.loss) - length(" + text + ")) = '" + nameSeparator + "' || " + text
	)
	if named {
		s.addTerm("(p.loss = "+text+" OR "+ends+")", keyText(string(reason)))
	} else {
		s.addTerm("(p.loss = "+text+" OR "+begins+")", keyText(string(reason)))
	}
	return func(run *runRow) bool { return run.stored.Lost() > 0 }
}

// ListLostParts returns one page of the runs that match q and that the statistics count under a reason, newest first.
// If `named` is true, the reason is one of stats.ByNamedReason. Each run is represented by the frame that shows the
// reason, or else by its strictest frame. A page may be shorter than q.Limit although another page follows. The cost
// depends on the number of runs that match q.
func (s *Store) ListLostParts(
	ctx context.Context,
	q trace.RunQuery,
	reason stats.Loss,
	named bool,
) (inspection.Page, error) {
	sel, err := newRunFilter(s.dialect(), q)
	if err != nil {
		return inspection.Page{}, err
	}
	keep := sel.selectLoss(reason, named)
	runs, err := s.listRuns(ctx, q, sel, withoutHeatmapPNG, keep)
	if err != nil {
		return inspection.Page{}, err
	}
	return s.framesShowing(ctx, reason, runs)
}

// framesShowing returns the frame that represents each run in a list of lost parts.
func (s *Store) framesShowing(ctx context.Context, reason stats.Loss, runs trace.RunPage) (inspection.Page, error) {
	page := inspection.Page{Next: runs.Next}
	for rest := runs.Runs; len(rest) > 0; {
		batch, err := s.readFrameBatch(ctx, rest, withoutHeatmapPNG)
		if err != nil {
			return inspection.Page{}, fmt.Errorf("store: read the frames of lost parts: %w", err)
		}
		for _, frames := range batch {
			if len(frames) > 0 { // Retention may have deleted the run in the meantime.
				page.Results = append(page.Results, frameShowing(reason, frames))
			}
		}
		rest = rest[len(batch):]
	}
	return page, nil
}

func frameShowing(reason stats.Loss, frames []inspection.Result) inspection.Result {
	for _, r := range frames {
		loss := storableLoss(stats.FrameLoss(&r))
		if loss == reason || stats.NamedLoss(&r) == reason || reason == stats.GoodStopped && loss != "" {
			return r
		}
	}
	return slices.MaxFunc(frames, func(a, b inspection.Result) int {
		return a.Effective.Verdict.CompareStrictness(b.Effective.Verdict)
	})
}

// RunOutcome is what the alarms about lost parts need to know of a run that is complete or has timed out. Challenge
// parts and setup frames have no outcome.
type RunOutcome struct {
	Number        int64
	Line, Station string
	FirstRun      bool
	Lost          bool // Lost is true if the statistics count the run under a recorded stats.Loss.
	// NotJudged is true if a frame was late, refused or missing, and no other frame shows a defect.
	NotJudged bool
}

// outcomeColumns returns the columns that runRow.outcome needs. None of them is JSON, so they are cheap to read.
func (run *runRow) outcomeColumns() []Column {
	return []Column{
		{"p.n", &run.n},
		{"p.began", TimeColumn{&run.First}},
		{"p.line", &run.Line},
		{"p.station", &run.Station},
		{"p.run", &run.Ordinal},
		{"p.closed", &run.Closed},
		{"p.frame_loss", &run.frameLoss},
		{"p.loss", &run.loss},
	}
}

func (run *runRow) outcome() RunOutcome {
	kind := run.frameLoss.Kind()
	return RunOutcome{
		Number:    run.n,
		Line:      run.Line,
		Station:   run.Station,
		FirstRun:  run.Ordinal == 1,
		Lost:      run.loss != "",
		NotJudged: kind == stats.LossLate || kind == stats.LossNotJudged || kind == "" && run.Closed,
	}
}

// ChangedOutcomes returns the outcomes of the runs whose last change has a revision in (after, upTo], oldest run first.
func (s *Store) ChangedOutcomes(ctx context.Context, after, upTo uint64) (outcomes []RunOutcome, err error) {
	sel, err := newRunFilter(s.dialect(), trace.RunQuery{})
	if err != nil {
		return nil, err
	}
	sel.terms = append(sel.terms, countedRun)
	for more := true; more && after < upTo; {
		runs, err := ReadAll(ctx, s.queryPool, sel.runChangesQuery("revision", after, watchPage))
		if err != nil {
			return nil, fmt.Errorf("store: read changed parts: %w", err)
		}
		for _, run := range runs {
			if after = run.Revision; after <= upTo {
				outcomes = append(outcomes, run.outcome())
			}
		}
		more = len(runs) == watchPage
	}
	slices.SortStableFunc(outcomes, compareOutcomes)
	return outcomes, nil
}

// LastOutcomes returns the outcomes of the last q.Limit runs that match q, oldest run first. The limit may exceed the
// size of a page.
func (s *Store) LastOutcomes(ctx context.Context, q trace.RunQuery) (outcomes []RunOutcome, err error) {
	sel, err := newRunFilter(s.dialect(), q)
	if err != nil {
		return nil, err
	}
	var run runRow
	columns := run.outcomeColumns()
	sel.columns = selectList(columns)
	sel.terms = append(sel.terms, rowByRow(countedRun))
	scan := func(rows *sql.Rows) (RunOutcome, error) {
		err := ScanColumns(rows, columns)
		return run.outcome(), err
	}
	err = s.DB().Search(ctx, func(ctx context.Context, qr Querier) error {
		sel, err := sel.withSkipScan(ctx, qr)
		if err != nil {
			return err
		}
		query := Query[RunOutcome]{sel.pageStatement(nil, false, q.Limit), scan}
		outcomes, err = query.Cancellable(sel.dialect).All(ctx, qr)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: read the last parts: %w", err)
	}
	slices.SortFunc(outcomes, compareOutcomes)
	return outcomes, nil
}

func compareOutcomes(a, b RunOutcome) int { return cmp.Compare(a.Number, b.Number) }
