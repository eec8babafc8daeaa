package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/postgres"
)

const (
	// shipBytes limits how much of the journal is copied to the database in one transaction. It amounts to about 200
	// frames. The transaction must stay short, because it holds the cluster-wide write lock.
	shipBytes = 256 << 10
	// If a transaction takes longer than shipTime, the batch size is halved, at most maxHalvings times.
	shipTime, maxHalvings = 400 * time.Millisecond, 5
	// maxYield is the longest that a write waits in yieldToBacklog.
	maxYield = 2 * time.Second
	// maintainEvery is how often old records are deleted from the journal.
	//
	// It is also how often an idle journal gets an empty record. This keeps the journal's position advancing, so that
	// an old copy restored from a disk snapshot can be recognised: it lags behind the position stored in the database.
	maintainEvery = 10 * time.Second
)

// journalRow is a row of the journals table. It records a node's lease, and how much of that node's journal has reached
// the database.
type journalRow struct {
	id, node, process, generation string
	starts, position              int64
	renewed, expires, dataLoss    inspection.Instant
	// lastProcess is JSON that describes the node's most recent process, such as whether it shut down cleanly.
	lastProcess string
}

func selectJournals(terms string, args ...any) Query[journalRow] {
	return selectJournalsFrom(postgresDialect{}.LiveRows("journals", "id")+" WHERE "+terms, args...)
}

// selectJournal returns a query for one journal's row. The row may be missing after a database restore.
func selectJournal(id string) Query[journalRow] {
	return selectJournalsFrom("journals WHERE "+postgresDialect{}.LiveRow("journals", "id = $1"), id)
}

func selectJournalsFrom(from string, args ...any) Query[journalRow] {
	return SelectRows(func(r *journalRow) []Column {
		return []Column{
			{"id", &r.id},
			{"node", &r.node},
			{"process", &r.process},
			{"generation", &r.generation},
			{"starts", &r.starts},
			{"position", &r.position},
			{"renewed", &r.renewed},
			{"expires", &r.expires},
			{"data_loss", &r.dataLoss},
			{"last_process", &r.lastProcess},
		}
	}, from, args...)
}

// renameIfCopy gives the journal a new ID if its file was copied or restored from a backup. Such a file may lack the
// newest records. If it kept the original's ID, the cluster would stop waiting for those records, and could pass parts
// that they show to be defective.
func (j *Journal) renameIfCopy(ctx context.Context) error {
	row, err := selectJournal(j.file.id).First(ctx, j.store.leases)
	if err != nil || !j.file.copied && row.position <= j.last && row.starts < j.file.starts {
		return err
	}
	j.store.log.Warn(
		"the journal is a copy or from a backup, so it gets a new ID: " +
			"'assay cluster' says whether parts wait for the original",
	)
	if err := j.file.rename(ctx); err != nil {
		return err
	}
	return insertDirectly(ctx, j.store.leases, "journals", []Column{
		{"id", j.file.id},
		{"node", j.store.cfg.Node},
		{"position", min(row.position, j.last)},
	})
}

func (j *Journal) shipLoop(ctx context.Context) {
	for ctx.Err() == nil {
		j.mu.Lock()
		idle := j.attached && j.shipped == j.last
		spare := idle && len(j.registered) == 0
		j.mu.Unlock()
		// A node without cameras rarely writes, so it does not keep one of the database's limited sessions for that. A node
		// with cameras does, because the session has the prepared statements that the next frame needs.
		if spare {
			j.writer.releaseShared()
		}
		if idle {
			select {
			case <-j.ship:
			case <-ctx.Done():
			}
			continue
		}
		j.linger(ctx)
		err := j.shipNext(ctx)
		j.mu.Lock()
		first := err != nil && j.failure == nil
		j.failure = err
		j.attached = j.attached && err == nil
		j.notify()
		j.mu.Unlock()
		if first && ctx.Err() == nil {
			j.store.log.Error("results stay in the journal until the shared database takes them", "error", err)
		}
		if err != nil {
			syncutil.Sleep(ctx, heartbeatEvery)
		}
	}
}

// linger waits until the journal has an urgent record, but no longer than JournalConfig.Linger.
//
// The next group of frames reaches the journal just after the previous group has been shipped. If the image states that
// have gathered meanwhile were shipped at once, they would take the node's turn at the write lock, and on a busy
// database every frame would wait twice as long.
func (j *Journal) linger(ctx context.Context) {
	for timeout := time.After(j.cfg.Linger); ; {
		j.mu.Lock()
		mayWait := j.attached && j.shipped >= j.urgent
		j.mu.Unlock()
		if !mayWait {
			return
		}
		select {
		case <-j.ship:
		case <-timeout:
			return
		case <-ctx.Done():
			return
		}
	}
}

// shipNext copies the next batch of journal records to the database. If the database rejects an entry permanently, the
// entry is set aside as a lostRecord.
func (j *Journal) shipNext(ctx context.Context) error {
	j.mu.Lock()
	from := j.shipped
	last := j.last
	began := time.Now()
	j.mu.Unlock()
	stored, err := j.file.read(ctx, from, last, j.batch.bytes())
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	b := shipment{
		from:    from,
		to:      from,
		trimmed: len(stored) > 0 && stored[0].position != from+1,
	}
	for _, s := range stored {
		var r journalRecord
		if err := json.Unmarshal(s.body, &r); err != nil {
			return fmt.Errorf(
				"record %d of the journal cannot be read: %w: start the version that wrote it, or move %s away",
				s.position, err, datadir.JournalFile,
			)
		}
		b.records = append(b.records, r)
		b.to = s.position
	}
	if err = j.applyAndAdvance(ctx, b); isPermanent(err) {
		err = j.shipOneByOne(ctx, b)
	}
	j.batch.adapt(time.Since(began))
	// If the heartbeat fails too, the shipment's size was not the cause, and the backlog should not start in tiny steps.
	if err != nil && j.store.w.unreachable.Load() {
		j.batch.halvings = min(j.batch.halvings, 1)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.shipped >= last && began.After(j.caughtUp) {
		j.caughtUp = began
	}
	return err
}

// shipmentSize controls how much of the journal is copied to the database per transaction. It shrinks when the database
// is slow, because full-size batches would keep timing out and block other nodes' writes.
type shipmentSize struct {
	halvings int
	// locked is how long the latest shipment held the write lock. It is 0 if the shipment failed or was relayed.
	locked time.Duration
}

func (b *shipmentSize) bytes() int { return shipBytes >> b.halvings }

// adapt sets the size of the next shipment from the time that the latest one took.
//
// What counts is mainly the time for which the write lock was held. After an outage all nodes ship at once, and most of
// their time is spent waiting for each other. If that wait shrank the shipments, each turn would carry fewer frames
// than the cameras send in the meantime, and no node would catch up. Only when more than three nodes take turns is the
// time under the lock counted up to twice, so that a round of all nodes stays within the connection's timeout.
func (b *shipmentSize) adapt(took time.Duration) {
	if b.locked > 0 {
		took = min(max(took/3, b.locked), 2*b.locked)
		b.locked = 0
	}
	if took < shipTime/2 {
		b.halvings = max(b.halvings-1, 0)
	}
	for ; took > shipTime && b.halvings < maxHalvings; took /= 2 {
		b.halvings++
	}
}

func isPermanent(err error) bool {
	return errors.Is(err, inspection.ErrInvalid) || errors.Is(err, inspection.ErrNotFound) ||
		errors.Is(err, inspection.ErrFrameConflict)
}

// shipment is a batch of journal records to copy to the database. It covers the positions after `from`, up to and
// including `to`.
type shipment struct {
	from, to int64
	// trimmed is true if the journal has already deleted the first records between `from` and `to`.
	trimmed bool
	// generation, if not empty, makes the shipment conditional: it is skipped unless the database still has this
	// generation ID. The ID changes when the database restarts or loses commits.
	generation string
	records    []journalRecord
	refused    []lostRecord
}

// shipOneByOne retries a rejected batch with one transaction per entry, to isolate the bad entries. It then advances
// the journal's position past the batch.
func (j *Journal) shipOneByOne(ctx context.Context, b shipment) error {
	j.mu.Lock()
	b.generation = j.generation
	j.mu.Unlock()
	for i, r := range b.records {
		for _, e := range r.Entries {
			err := j.applyAndAdvance(ctx, shipment{
				from:    b.from,
				to:      b.from,
				records: []journalRecord{{LastClockBreak: r.LastClockBreak, Entries: []inspection.Entry{e}}},
			})
			if isPermanent(err) {
				j.store.log.Error("the shared database refuses an entry: it is set aside in the table 'holds'",
					"frame", e.Key.String(), "error", err)
				b.refused = append(b.refused, refusedEntry(e, err))
			} else if err != nil {
				return err
			}
		}
		b.records[i].Entries = nil
	}
	return j.applyAndAdvance(ctx, b)
}

// applyAndAdvance copies a batch of journal records to the database. The database tracks how far the journal has been
// copied, and that position is advanced in the same transaction. If b does not start at that position, b is not
// written, and copying resumes from the database's position.
func (j *Journal) applyAndAdvance(ctx context.Context, b shipment) error {
	items, err := j.prepare(ctx, b)
	if err != nil || j.relayShipment(ctx, b, items) {
		return err
	}
	j.mu.Lock()
	known := journalRow{
		generation: j.generation,
		position:   j.shipped,
		renewed:    j.renewed,
	}
	j.mu.Unlock()
	var row journalRow
	var server postgres.Position
	var committed *Tx
	var gotLock time.Time
	err = j.writer.transactFirst(ctx, func(t *Tx) {
		t.prefetch(transactionScope{}, selectJournal(j.file.id).Statement)
		t.prefetchShipment(b, items)
	}, func(t *Tx) (err error) {
		gotLock = time.Now()
		if row, err = j.attach(t, known); err != nil {
			return err
		}
		applies := row.position == b.from && (b.generation == "" || b.generation == t.server.generation)
		if applies {
			if applies, err = t.restoreLeaseChanges(b); err != nil {
				return err
			}
		}
		if applies {
			if err := t.applyFenced(j.file.id, b, items); err != nil {
				return err
			}
			row.position = b.to
		}
		row.generation = t.server.generation
		server = t.serverPosition()
		committed = t
		// Save the journal's new position. Also clear the "forgotten" mark that `assay cluster forget` sets, or the
		// heartbeat would keep ignoring this node's row.
		return t.updateHot("journals", []Column{
			{"position", row.position},
			{"node", j.store.cfg.Node},
			{"starts", j.file.starts},
			{"process", j.process},
			{"forgotten", ""},
		}, Column{"id", j.file.id})
	})
	if err != nil {
		return err
	}
	j.batch.locked += time.Since(gotLock)
	j.store.changes.Notify()
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(committed.corrections) > 0 {
		j.unwritten = append(j.unwritten, j.newRecord(committed.corrections))
	}
	if !j.attached {
		signal(j.heartbeat)
	}
	if row.renewed < known.renewed {
		j.renewed = row.renewed
	}
	j.shipped = row.position
	j.generation = row.generation
	j.server = server
	j.attached = true
	return nil
}

// prepare validates the entries of a batch. It also widens their capture time ranges to allow for any clock jump that
// was detected after they were written.
func (j *Journal) prepare(ctx context.Context, b shipment) ([]preparedEntry, error) {
	// Resynchronise with the database's clock if the last reading is old, because that clock may have jumped since.
	if time.Since(j.writer.monotonic.Load().local) > j.cfg.Lease {
		if _, err := j.store.syncClock(ctx, ""); err != nil {
			return nil, err
		}
	}
	clock := j.writer.monotonic.Load()
	var entries []inspection.Entry
	for _, r := range b.records {
		for _, e := range r.Entries {
			e.At = clock.widenByBreaks(e.At, r.LastClockBreak)
			// For fault injection tests only: order frames by arrival instead of capture time.
			if omitted("bounds") {
				e.At = clock.captureTime(inspection.Capture{Received: time.Now()})
			}
			entries = append(entries, e)
		}
	}
	return prepare(entries)
}

// attach reads or creates this journal's row in the database, and checks for lost commits. The argument `known` is the
// row as this node last saw it. If the stored row is older, commits were lost, and attach reports the loss to all
// nodes.
func (j *Journal) attach(t *Tx, known journalRow) (journalRow, error) {
	row, err := selectJournal(j.file.id).First(t.ctx, t)
	switch {
	case err != nil:
		return row, err
	case row.starts >= j.file.starts && row.process != j.process:
		return row, fmt.Errorf("node %s runs with a copy of this node's journal: restart this node", row.node)
	case row.id == "":
		if err := t.Insert("journals", []Column{{"id", j.file.id}, {"node", j.store.cfg.Node}}); err != nil {
			return row, err
		}
	}
	if row.process == "" {
		if err := t.skipRevisionsOfAbsentNodes(); err != nil {
			return row, err
		}
	}
	if row.position >= known.position && row.renewed >= known.renewed {
		return row, nil
	}
	j.store.log.Warn("the shared database was failed over or restored, and lost commits: they are shipped again",
		"records", max(known.position-row.position, 0))
	// The database has lost commits, so invalidate all leases by starting a new generation. Skip this if a database
	// restart has already started one.
	if known.generation == t.server.generation || row.generation == t.server.generation {
		if err := t.beginGeneration(); err != nil {
			return row, err
		}
	}
	if err := j.restoreLastProcesses(t); err != nil {
		return row, err
	}
	return row, t.flagDataLoss()
}

func (t *Tx) prefetchShipment(b shipment, items []preparedEntry) {
	t.prefetchFrames(items)
	t.prefetchLeaseChanges(items)
	frames := map[inspection.ResultID]bool{}
	for _, it := range items {
		if frames[it.id] = true; it.Frame != nil && it.Frame.Capture.Order != 0 {
			t.prefetch(transactionScope{}, ordersAfterFrame(it.Frame).query().Statement)
		}
	}
	for _, r := range b.records {
		if r.Receipt != nil {
			t.prefetch(transactionScope{}, receiptQuery(r.Receipt).Statement)
		}
		for _, m := range r.Marks {
			// Do not prefetch a result that this same batch writes, because the prefetched row would be stale.
			if !frames[m.ID] {
				t.prefetch(m.ID, imageStateQuery(m.ID).Statement)
			}
		}
	}
}

func (t *Tx) applyShipment(b shipment, items []preparedEntry) error {
	now := t.w.wall()
	if b.trimmed {
		evidence := "the database is older than the journal of node " + t.imageNode + " reaches"
		if err := t.recordRestore(evidence, now); err != nil {
			return err
		}
		if err := t.auditDatabase(inspection.ActionRestore, "the store was restored: "+evidence); err != nil {
			return err
		}
	}
	if err := t.readGaps(items); err != nil {
		return err
	}
	if err := t.prefetchKnownSerials(items); err != nil {
		return err
	}
	t.group.saved = b.savedImages()
	if err := t.applyAll(items, now); err != nil {
		return err
	}
	errs := []error{t.checkOrders(items), t.insertLostRecords(b.refused...), t.shipImageStates(b)}
	for _, r := range b.records {
		errs = append(errs, t.insertJobOrders(r.Orders...), t.insertModes(r.Modes...), t.checkReceipt(r.Receipt))
		errs = append(errs, t.shipChallenges(r.Challenges))
	}
	return cmp.Or(errs...)
}

func (j *Journal) maintain(ctx context.Context) {
	for before := int64(-1); ; {
		j.mu.Lock()
		last, shipped := j.last, j.shipped
		j.mu.Unlock()
		err := j.file.trim(ctx, shipped, j.cfg.Size)
		if err == nil && last == before {
			last, err = j.append(ctx, journalRecord{})
		}
		if before = last; err != nil && ctx.Err() == nil {
			j.store.log.Error("the journal cannot be maintained: check the data disk", "error", err)
		}
		if !syncutil.Sleep(ctx, maintainEvery) {
			return
		}
		j.countStationsInDoubt(ctx)
	}
}

// yieldToBacklog waits while this node ships the backlog of an outage, but no longer than maxYield. The node's
// stations pass no part until then, so a write that can wait should not take turns at the write lock from the backlog.
// A write that stops a part must not call yieldToBacklog.
func (j *Journal) yieldToBacklog(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxYield)
	defer cancel()
	// After the timeout, the caller goes ahead.
	_ = j.await(ctx, func() bool { return j.store.w.unreachable.Load() || !j.isBehind() })
}
