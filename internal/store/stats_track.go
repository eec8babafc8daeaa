package store

import (
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
)

// statsTracker updates the statistics incrementally. For each row that a transaction changes, it remembers the row's
// old counts. flushStats then writes the difference between the new and old counts.
type statsTracker struct {
	deltas statsDeltas
	// renamed is the subset of deltas that comes from changing the class of an existing defect. It is tracked so that
	// metrics do not count such defects as new.
	renamed statsDeltas
	results map[int64]statsDeltas
	parts   map[int64]partChange
	// recheck lists the row numbers of parts whose count of operator-overruled frames must be recomputed.
	recheck []int64
}

// partCount is a part's contribution to the statistics, with the key under which it is counted.
type partCount struct {
	statsScope
	stats.Parts
	loss stats.Loss
}

type partChange struct{ before, after partCount }

func (run *runRow) count() partCount {
	parts := stats.CountPart(&run.Run, run.overruled)
	if run.freed > 0 {
		parts.FreedBad = stats.CountFreedBad(&run.Run, run.overruled, run.freed)
	}
	return partCount{statsScope{stepOf(run.First), run.Line, run.Station, run.Recipe, run.Lot}, parts, run.loss}
}

func (ds *statsDeltas) addPart(c partCount, sign int64) {
	if c.Total() == 0 && c.loss == "" {
		return
	}
	var d statsDelta
	for i, counter := range partCounters(&c.Parts) {
		d[i] = *counter.Value.(*int64)
	}
	ds.add(statsKey{table: partStats, statsScope: c.statsScope}, sign, d)
	if c.loss != "" {
		ds.add(statsKey{lossStats, c.statsScope, [4]any{string(c.loss)}}, sign, statsDelta{1})
	}
}

// countNewFrame adds a newly inserted result to the statistics. It is cheaper than trackResult, because the
// result does not have to be read again at the end of the transaction.
func (s *statsTracker) countNewFrame(it *preparedEntry, received int64, duplicate bool) {
	if it.Judgement != nil {
		s.deltas.addResult(&resultRow{
			duplicate: duplicate,
			Result: inspection.Result{
				Frame:      *it.Frame,
				Image:      it.Image,
				Received:   time.UnixMicro(received),
				Judgements: []inspection.Judgement{*it.Judgement},
			},
		})
	}
}

// trackResult remembers what r currently contributes to the statistics. Load r completely, and call trackResult before
// changing r.
func (s *statsTracker) trackResult(r *resultRow) {
	if _, known := s.results[r.n]; known {
		return
	}
	if s.results == nil {
		s.results = map[int64]statsDeltas{}
	}
	var before statsDeltas
	before.addResult(r)
	s.results[r.n] = before
}

// trackRun updates a run's contribution to the statistics, and sets run.loss. Call it before every write of the run.
func (s *statsTracker) trackRun(run *runRow) {
	if s.parts == nil {
		s.parts = map[int64]partChange{}
	}
	c, known := s.parts[run.n]
	if !known {
		c.before = run.stored
	}
	// All frames pass, for example because a late image was sent again. If an operator has passed them in this
	// transaction, updateOverruled notes their loss again.
	if run.overruled == 0 && stats.StoppedFrames(&run.Run, 0) == 0 {
		run.frameLoss = ""
	}
	// A run that an older version has counted as lost never gets a reason, because nothing is recounted.
	if c.before.Lost() == 0 || c.before.loss != "" {
		run.loss = storableLoss(stats.RunLoss(&run.Run, run.overruled, run.frameLoss))
	}
	c.after = run.count()
	s.parts[run.n] = c
}

// flushStats brings the statistics up to date with the transaction.
func (t *Tx) flushStats() error {
	s := &t.stats
	if err := t.recountResults(); err != nil {
		return err
	}
	slices.Sort(s.recheck)
	for _, n := range slices.Compact(s.recheck) {
		if err := t.updateOverruled(n); err != nil {
			return err
		}
	}
	for _, c := range s.parts {
		s.deltas.addPart(c.before, -1)
		s.deltas.addPart(c.after, +1)
	}
	return t.writeStats(s.deltas)
}

func (t *Tx) recountResults() error {
	s := &t.stats
	if len(s.results) == 0 {
		return nil
	}
	from := t.Dialect().IntegerTable("$1", "l") + t.Dialect().LookupJoin("results", "r", "r.n = l.value")
	numbers := slices.Collect(maps.Keys(s.results))
	rs, err := readWithEvidence(t.ctx, t, selectResults(from, JSONList(numbers)))
	if err != nil {
		return err
	}
	for _, r := range rs {
		var change statsDeltas
		change.merge(s.results[r.n], -1)
		change.addResult(r)
		s.deltas.merge(change, 1)
		if change.called() == 0 {
			s.renamed.merge(change, 1)
		}
		if r.run != 0 && len(r.Dispositions) > 0 {
			s.recheck = append(s.recheck, r.run)
		}
	}
	return nil
}

// updateOverruled recomputes the "overruled" column for the part in row n. The column is the net number of the part's
// frames that operators changed to PASS. It also updates the column "freed", and the run's reason, which an operator
// may have named.
func (t *Tx) updateOverruled(n int64) error {
	run, err := runByNumber(n).First(t.ctx, t)
	if err != nil || run == nil { // The part may have been deleted because of its age.
		return err
	}
	from, args := run.framesClause(t.Dialect())
	from += " AND " + rowByRow("(r.reviewed = 1 OR r.effective_reason = 'CONTAINED')")
	rs, err := readWithEvidence(t.ctx, t, selectResults(from, args...))
	if err != nil {
		return err
	}
	var overruled int64
	var reviewed []*inspection.Result
	frameLoss := run.frameLoss
	for _, r := range rs {
		reviewed = append(reviewed, &r.Result)
		overruled += stats.Overruled(&r.Result)
		run.noteLoss(&r.Result)
	}
	run.nameLoss(rs)
	freed := stats.FreedFrames(reviewed)
	if overruled == run.overruled && freed == run.freed && frameLoss == run.frameLoss {
		return nil
	}
	run.overruled = overruled
	run.freed = freed
	t.stats.trackRun(run)
	_, err = t.Exec("UPDATE parts SET overruled = $2, freed = $3, frame_loss = $4, loss = $5 WHERE n = $1",
		n, overruled, freed, string(run.frameLoss), string(run.loss))
	return err
}

// called returns the change in the number of defects that Assay reported. It is valid only if d is a delta for the
// defectStats table.
func (d statsDelta) called() int64 { return d[stats.Undecided] + d[stats.FalseCall] + d[stats.Real] }

func (ds *statsDeltas) called() (sum int64) {
	for k, d := range *ds {
		if k.table == defectStats {
			sum += d.called()
		}
	}
	return sum
}
