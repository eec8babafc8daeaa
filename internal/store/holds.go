package store

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// hold keeps a serial from passing on its runs so far, because the shared database lacks something about it.
type hold struct{ serial, reason, entry string }

func refusedEntry(e inspection.Entry, err error) hold {
	body, _ := json.Marshal(e) // it came from JSON
	h := hold{reason: fmt.Sprintf("the database refused frame %s (%v)", e.Key, err), entry: string(body)}
	if e.Frame != nil {
		h.serial = e.Frame.Serial
	} else if e.Drop != nil {
		h.serial = e.Drop.Serial
	} else if e.Request != nil {
		h.serial = e.Request.Serial
	}
	return h
}

func (t *tx) insertHolds(holds ...hold) error {
	for _, h := range holds {
		if _, err := t.exec(
			insertInto("holds", "serial, since, reason, entry"),
			h.serial,
			int64(t.w.timeline.now()),
			h.reason,
			h.entry,
		); err != nil {
			return err
		}
	}
	return nil
}

// readHold returns the last hold of a serial. since is 0 if there is none.
func readHold(ctx context.Context, q querier, serial string) (since inspection.Instant, reason string, err error) {
	_, err = readAll(ctx, q, func(rows *sql.Rows) (struct{}, error) {
		return struct{}{}, rows.Scan(&since, &reason)
	},
		"SELECT since, reason FROM holds WHERE serial = ?1 ORDER BY since DESC LIMIT 1", serial)
	return since, reason, err
}

func holdWarnings(ctx context.Context, q querier, now inspection.Instant) ([]string, error) {
	return readAll(ctx, q, func(rows *sql.Rows) (string, error) {
		var h hold
		var all int
		err := rows.Scan(&h.serial, &h.reason, &all)
		return fmt.Sprintf(
			"part %q needs a repair and a new measurement: %s; the table holds lists %d such parts of the last week",
			h.serial,
			h.reason,
			all,
		), err
	}, "SELECT serial, reason, count(*) OVER () FROM holds WHERE since > ?1 ORDER BY since DESC LIMIT 3", int64(now.Add(-restoreWarningFor)))
}

// receipt stands in the journal for a write that went straight to the database and stopped parts: a disposition, or a
// serial that was bound. Such a write depends on what all nodes recorded, so it cannot be replayed. Where the database
// has lost it, its parts are held.
type receipt struct {
	Token   string   `json:"token"`
	Serials []string `json:"serials"`
}

// noteStopped remembers that a write keeps a part from passing.
func (t *tx) noteStopped(p, before *inspection.Part) {
	if t.w.shared && p.Serial != "" && p.Verdict != inspection.Pass && p.Closed == before.Closed &&
		!slices.Contains(t.stopped, p.Serial) {
		t.stopped = append(t.stopped, p.Serial)
	}
}

// commitWithReceipt commits a transaction on the shared database.
func (t *tx) commitWithReceipt(commit func() error) error {
	j := t.w.journal.Load()
	if j == nil || len(t.stopped)+len(t.orders) == 0 {
		return commit()
	}
	r := journalRecord{Orders: t.orders}
	if len(t.stopped) > 0 {
		r.Receipt = &receipt{Token: rand.Text(), Serials: t.stopped}
		if _, err := t.exec("INSERT INTO receipts (token) VALUES (?1)", r.Receipt.Token); err != nil {
			return err
		}
	}
	if err := commit(); err != nil {
		return err
	}
	if _, err := j.append(t.ctx, r); err != nil { // the write itself has happened
		j.store.log.Error(
			"a change is in the database and not in the journal: a restore of the database would lose it",
			"serials",
			t.stopped,
			"error",
			err,
		)
	}
	return nil
}

// checkReceipt checks a receipt of the journal, which may be nil.
func (t *tx) checkReceipt(r *receipt) error {
	if r == nil {
		return nil
	}
	if n, err := t.changed("DELETE FROM receipts WHERE token = ?1", r.Token); err != nil || n > 0 {
		return err
	}
	for _, serial := range r.Serials {
		if err := t.insertHolds(
			hold{serial: serial, reason: "the database lost a disposition or a serial binding that stopped it"},
		); err != nil {
			return err
		}
	}
	return nil
}
