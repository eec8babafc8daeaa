package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// refusalReading works out the interlock's answers for many runs, from one snapshot of the database.
//
// The interlock's own queries would cost a list several times its own time. So one query first finds the runs against
// which anything may be known (see refusals_screen.go), and only their facts are read.
type refusalReading struct {
	store *Store
	q     Querier
	rules *PartRules

	challengeParts   map[string]bool
	inSetup          map[StationName]bool
	nodes            clusterState
	hasNodeDoubts    bool
	openContainments int
	// openStops remembers the stops that are still in force, because they refuse every run of their station and
	// recipes.
	openStops map[stoppedRecipes]storedStop
}

type stoppedRecipes struct {
	StationName
	recipe, otherRecipe string
}

// partAnswer is the interlock's answer for a part at a station.
type partAnswer struct {
	refusal *inspection.Refusal // refusal is nil if the part may pass.
	// deciding is the number of the run that decides for the part. It tells two parts apart.
	deciding int64
}

// readRefusals calls read with a new refusalReading.
func (s *Store) readRefusals(ctx context.Context, read func(context.Context, *refusalReading) error) error {
	err := s.DB().Search(ctx, func(ctx context.Context, q Querier) error {
		r := &refusalReading{store: s, q: q, openStops: map[stoppedRecipes]storedStop{}}
		if err := r.readPlant(ctx); err != nil {
			return err
		}
		return read(ctx, r)
	})
	if err != nil {
		return fmt.Errorf("store: find the stopped parts: %w", err)
	}
	return nil
}

// readPlant reads the facts that do not depend on the run. A node with SQLite has most of them in memory.
func (r *refusalReading) readPlant(ctx context.Context) (err error) {
	s := r.store
	r.inSetup = map[StationName]bool{}
	for at := range s.w.modes.Load().byStation {
		r.inSetup[at] = s.InSetup(at.Line, at.Station)
	}
	challenges := s.w.challenges.Load().challengeRules
	stamp := challenges.stamp
	reads := readBatch{openContainmentsQuery.oneInto(&r.openContainments)}
	applyRules := func(context.Context) error { return nil }
	if shared, ok := pipelineOf(r.q); ok {
		applyRules = s.w.rules.prefetch(shared)
		reads = append(reads, configStampQuery.oneInto(&stamp), lastModesQuery.then(r.addModes))
		reads = append(reads, r.nodes.reads(s.w.monotonic, "")...)
	}
	if err := reads.run(ctx, r.q); err != nil {
		return err
	}
	if err := applyRules(ctx); err != nil {
		return err
	}
	if challenges, err = challenges.asOf(ctx, r.q, stamp); err != nil {
		return err
	}
	r.rules = s.w.rules.Load()
	r.challengeParts = challenges.challengeParts
	r.hasNodeDoubts = s.cfg.shared() && len(r.nodes.listDoubts(0, "")) > 0
	return nil
}

func (r *refusalReading) addModes(last []inspection.ModeChange) {
	for _, c := range last {
		at := StationName{c.Line, c.Station}
		r.inSetup[at] = r.inSetup[at] || r.store.leavesInSetup(c)
	}
}

// answers returns the answers for the rows of `table` with the given numbers. A row whose part may pass can be missing
// from the map, and so is a frame without a part.
func (r *refusalReading) answers(ctx context.Context, table screenedTable, numbers []int64) (
	map[int64]partAnswer, error,
) {
	screened, err := r.screen(table, numbers).All(ctx, r.q)
	if err != nil {
		return nil, err
	}
	answers := make(map[int64]partAnswer, len(screened))
	byRun := map[int64]partAnswer{}
	for _, row := range screened {
		answer, isKnown := byRun[row.run.n]
		if !isKnown {
			if answer, err = r.answer(ctx, row); err != nil {
				return nil, err
			}
			byRun[row.run.n] = answer
		}
		answers[row.asked] = answer
	}
	return answers, nil
}

// answer returns the answer for the part of a run. If the run was replaced, that is the answer for the deciding run.
func (r *refusalReading) answer(ctx context.Context, row screenedRun) (partAnswer, error) {
	if row.run.Replaced && row.run.IdentifiesPart() {
		deciding, err := r.decidingRun(ctx, row.run)
		if err != nil {
			return partAnswer{}, err
		}
		// Nothing is known about the deciding run yet, so all its facts are read.
		row = screenedRun{run: deciding, stop: doubted, objection: doubted, restore: doubted, other: doubted}
	}
	refusal, err := r.refusal(ctx, row)
	return partAnswer{refusal: refusal, deciding: row.run.n}, err
}

// decidingRun returns the run that has replaced the given one.
func (r *refusalReading) decidingRun(ctx context.Context, replaced *runRow) (*runRow, error) {
	d := r.q.Dialect()
	at := stationSerialOf(&replaced.Run)
	policy := r.rules.Findings
	latest, err := latestRunQuery(d, at).First(ctx, r.q)
	if err != nil || latest != nil && policy.SamePart(&replaced.Run, &latest.Run) {
		return latest, err
	}
	// Another product's part has taken over the serial, so this part's own last run decides.
	from := d.Indexed("parts p", "parts_serial") + hasStationSerial +
		" AND p.views <> '[]' ORDER BY p.began DESC LIMIT $4"
	runs, err := selectRuns(from, at.serial, at.line, at.station, maxUnresolvedPerProduct).All(ctx, r.q)
	last := replaced
	if i := slices.IndexFunc(runs, func(run *runRow) bool { return policy.SamePart(&replaced.Run, &run.Run) }); i >= 0 {
		last = runs[i]
	}
	last.Replaced = false
	policy.Inherit(&last.Run, nil, nil) // What a replaced run has inherited is out of date, and is read again.
	return last, err
}

// refusal applies the interlock's rules to a run. It reads the run's facts only if the screen has left one open that
// the answer depends on.
func (r *refusalReading) refusal(ctx context.Context, row screenedRun) (*inspection.Refusal, error) {
	run := row.run
	if run.Serial != "" && r.rules.isNoRead(run.Serial) {
		refusal, _ := interlock.RefusalOf(noReadFacts())
		return refusal, nil
	}
	stopped, err := r.stopFact(ctx, row)
	if err != nil {
		return nil, err
	}
	f := interlock.Facts{
		Run:            new(run.toRun()),
		Setup:          interlock.RefuseIf(r.inSetup[StationName{run.Line, run.Station}]),
		NotInspected:   interlock.Clear(),
		ChallengePart:  interlock.RefuseIf(run.IsChallengePart || r.challengeParts[run.Serial]),
		Stopped:        stopped,
		Suspect:        row.objection.fact(),
		Restored:       row.restore.fact(),
		RequestedAgain: row.other.fact(),
		Contained:      row.other.fact(),
		Outdated:       row.other.fact(),
		LostEvidence:   row.other.fact(),
		CutOffNode:     interlock.Clear(),
	}
	nodes := r.nodes.ofStation(run.Line, run.Station)
	if r.hasNodeDoubts {
		f.CutOffNode = nodes.cutOffFact(run)
	}
	refusal, isFinal := interlock.RefusalOf(f)
	if isFinal {
		return refusal, nil
	}
	err = r.store.readRunFacts(ctx, r.q, run, !run.Carrier, &nodes, r.openContainments, &f)
	refusal, _ = interlock.RefusalOf(f)
	return refusal, err
}

func (r *refusalReading) stopFact(ctx context.Context, row screenedRun) (_ interlock.Fact, err error) {
	run := row.run
	if row.stop == cleared {
		return interlock.Clear(), nil
	}
	key := stoppedRecipes{StationName{run.Line, run.Station}, run.Recipe, run.OtherRecipe}
	stop, isOpen := r.openStops[key]
	if !isOpen {
		stop, err = selectStop(&run.Run, true).First(ctx, r.q)
	}
	if stop.isOpen() {
		r.openStops[key] = stop
	}
	return stop.fact(), err
}
