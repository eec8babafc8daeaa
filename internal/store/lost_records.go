package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/postgres"
)

// lostRecord notes that the shared database has lost or rejected data about a part. That data may have shown a defect,
// so the part's earlier runs no longer let it pass.
//
// Despite its name, the table "holds" stores these records, not the parts that are on hold.
type lostRecord struct {
	serial, reason string
	// entry is the data that the database rejected, as JSON. It is empty if this record is about lost data.
	entry string
	// since is when this lostRecord was stored. It is set only when reading from the database.
	since inspection.Instant
}

func refusedEntry(e inspection.Entry, err error) lostRecord {
	body, _ := json.Marshal(e) // Marshalling cannot fail, because the entry was decoded from JSON.
	record := lostRecord{reason: fmt.Sprintf("the database refused frame %s (%v)", e.Key, err), entry: string(body)}
	if e.Frame != nil {
		record.serial = e.Frame.Serial
	} else if e.Gap != nil {
		record.serial = e.Gap.Serial
	} else if e.Request != nil {
		record.serial = e.Request.Serial
	}
	return record
}

func (t *Tx) insertLostRecords(lost ...lostRecord) error {
	for _, record := range lost {
		err := t.Insert("holds", []Column{
			{"serial", record.serial},
			{"since", int64(t.w.monotonic.now())},
			{"reason", record.reason},
			{"entry", record.entry},
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// lastLostRecordQuery returns a query for the most recent data loss that affects a serial number.
func lastLostRecordQuery(serial string) Query[lostRecord] {
	return SelectRows(func(record *lostRecord) []Column {
		return []Column{{"since", &record.since}, {"reason", &record.reason}}
	}, "holds WHERE serial = $1 ORDER BY since DESC LIMIT 1", serial)
}

// fact returns a refusal if the lost record means that the run must not pass. A zero `record` means that nothing was
// lost. There are two cases:
//   - `run` began before the loss.
//   - `run` began later, but the part was also inspected before the loss, at any station, and has not been repaired
//     since by somebody who may access that station's line. The lost record may have shown a defect there.
func (record lostRecord) fact(ctx context.Context, q Querier, run *runRow) (interlock.Fact, error) {
	if record.since == 0 {
		return interlock.Clear(), nil
	}
	if began, _ := run.Order.StartTimes(); began <= record.since {
		return interlock.Refuse(record.reason), nil
	}
	runs, err := selectRuns(currentRuns(q.Dialect(), "$1"), run.Serial).All(ctx, q)
	needsRepair := func(at *runRow) bool {
		ranBefore := at.Ordinal > 1 || at.Order.Start <= record.since
		isRepaired := func(r *runRow) bool { return r.RepairedSince(record.since, at.Line) }
		return ranBefore && !slices.ContainsFunc(runs, isRepaired)
	}
	if slices.ContainsFunc(runs, needsRepair) && !run.Carrier {
		return interlock.Refuse(record.reason), err
	}
	return interlock.Clear(), err
}

// lostRecordWarningsQuery returns a query that yields warning messages for the three most recent data losses of the
// past week.
func lostRecordWarningsQuery(now inspection.Instant) Query[inspection.Problem] {
	var record lostRecord
	var total int
	columns := []Column{{"serial", &record.serial}, {"reason", &record.reason}, {"count(*) OVER ()", &total}}
	scan := func(rows *sql.Rows) (inspection.Problem, error) {
		const warning = "part %q needs a repair and a new measurement: %s; " +
			"the table 'holds' lists %d such parts of the last week"
		err := ScanColumns(rows, columns)
		return inspection.Problemf("RECORDS_LOST",
			warning, record.serial, record.reason, total).
			With("serial", record.serial).With("count", total), err
	}

	text := "SELECT " + selectList(columns) + " FROM holds WHERE since > $1 ORDER BY since DESC LIMIT 3"
	return NewQuery(scan, text, int64(now.Add(-restoreWarningFor)))
}

// receipt protects against the loss of a database write that blocks parts, such as an operator's "bad" disposition.
// Such a write cannot be shipped from one node's journal, because it depends on data from all nodes.
//
// Instead, Token is saved both in the database and in the journal. If the database later lacks the token, it has lost
// the write, and the parts in Serials are refused.
type receipt struct {
	Token   string   `json:"token"`
	Serials []string `json:"serials"`
}

// trackStoppedSerial notes the serial number of `run` if this transaction keeps the part from passing. The serial
// number is later written to the journal, in case the database loses the transaction.
func (t *Tx) trackStoppedSerial(run, before *trace.Run) {
	stopsSerial := t.w.shared && run.Serial != "" && run.Verdict != inspection.Pass && run.Closed == before.Closed
	if stopsSerial && !slices.Contains(t.stopped, run.Serial) {
		t.stopped = append(t.stopped, run.Serial)
	}
}

// commitWithReceipt commits a transaction to the shared database. It then writes to the local journal any changes that
// must survive a database restore.
func (t *Tx) commitWithReceipt(commit func() error) error {
	j := t.w.journal.Load()
	if j == nil || len(t.stopped)+len(t.orders)+len(t.modes)+len(t.challengeTracker.command.Audit) == 0 {
		return commit()
	}
	r := journalRecord{Orders: t.orders, Modes: t.modes, Challenges: t.challengeTracker.command}
	if len(t.stopped) > 0 {
		r.Receipt = &receipt{Token: rand.Text(), Serials: t.stopped}
		if err := t.Insert("receipts", []Column{{"token", r.Receipt.Token}}); err != nil {
			return err
		}
	}
	err := commit()
	switch {
	case err == nil:
		j.appendCommitted(t.ctx, r)
	// The database may show the change now, and lose it in a failover. The receipt can only stop parts, so it is safe
	// in either case. The commands are left out, because shipping would carry out one that was never committed.
	case errors.Is(err, postgres.ErrOutcomeUnknown) && r.Receipt != nil:
		j.appendCommitted(t.ctx, journalRecord{Receipt: r.Receipt})
	}
	return err
}

// appendCommitted journals a change that is already in the database. If that fails, it queues the record for a retry.
func (j *Journal) appendCommitted(ctx context.Context, r journalRecord) {
	if _, err := j.append(ctx, r); err != nil {
		const text = "a change is in the database and not yet in the journal: a restore of the database would lose it"
		j.store.log.Error(text, "error", err)
		j.mu.Lock()
		defer j.mu.Unlock()
		j.unwritten = append(j.unwritten, r)
	}
}

// appendUnwritten adds changes to the journal that so far exist only in the database. These are corrected verdicts, and
// records that could not be written earlier because the disk was full. It returns an error while the disk is not
// writable. Only the heartbeat goroutine may call it.
func (j *Journal) appendUnwritten(ctx context.Context) error {
	if err := j.store.checkRecording(ctx); err != nil {
		return err
	}
	j.mu.Lock()
	records := j.unwritten
	j.mu.Unlock()
	for _, r := range records {
		position, err := j.append(ctx, r)
		if err != nil {
			return err
		}
		j.mu.Lock()
		j.confirmed = max(j.confirmed, position)
		j.unwritten = j.unwritten[1:]
		j.mu.Unlock()
	}
	return nil
}

func receiptQuery(r *receipt) Query[string] {
	return SelectValues[string]("SELECT token FROM receipts WHERE token = $1", r.Token)
}

// checkReceipt checks that the write for which receipt r was issued is still in the database. If it is gone,
// checkReceipt adds a lostRecord for each of r.Serials, so that those parts cannot pass. A nil r is ignored.
func (t *Tx) checkReceipt(r *receipt) error {
	if r == nil {
		return nil
	}
	found, err := receiptQuery(r).All(t.ctx, t)
	if err != nil {
		return err
	}
	if len(found) > 0 {
		_, err := t.Exec("DELETE FROM receipts WHERE token = $1", r.Token)
		return err
	}
	for _, serial := range r.Serials {
		err := t.insertLostRecords(
			lostRecord{serial: serial, reason: "the database lost a disposition or a serial binding that stopped it"},
		)
		if err != nil {
			return err
		}
	}
	return nil
}
