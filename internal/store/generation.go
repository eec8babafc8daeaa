package store

import (
	"crypto/rand"
	"database/sql"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// incarnation is an SQL expression whose value changes when the server is restarted or replaced, or a dump is restored
// into it.
const incarnation = "extract(epoch FROM pg_postmaster_start_time())::text || '/' || server.tableoid::text"

// ServerGeneration is an SQL expression whose value changes whenever the shared database may have lost commits.
const ServerGeneration = "(SELECT " + incarnation + " || '/' || generation FROM server WHERE one = 1)"

// serverRow is the state of the shared database as a whole.
type serverRow struct {
	// oldest is the oldest schema version that is still compatible. Nodes built for an earlier schema cannot use this
	// database.
	oldest int64
	// generation is a random ID that changes whenever the database may have lost commits. A change ends all nodes'
	// leases. The ID ends in Tx.generationSuffix.
	generation string
	// current is false if the server has been restarted or replaced since the generation ID was last changed.
	current  bool
	since    inspection.Instant
	dataLoss inspection.Instant // dataLoss is when a node last discovered that the database had lost commits.
	clock    time.Time
	// offset is added to the server's wall clock to get the cluster's monotonic time. It is in microseconds.
	offset int64
	// modes is a version stamp of the table station_modes. A commit can skip rereading that table if the stamp is
	// unchanged.
	modes string
}

func (r serverRow) now() inspection.Instant {
	return inspection.Instant(r.clock.UnixMicro() + r.offset)
}

// serverQuery reads the serverRow. It fails with ErrRefused if the schema requires a newer version of Assay.
var serverQuery = NewQuery(scanServer, "SELECT "+selectList(new(serverRow).columns())+" FROM server WHERE one = 1")

func (r *serverRow) columns() []Column {
	return []Column{
		{"oldest_version", &r.oldest},
		{"generation", &r.generation},
		{"incarnation = " + incarnation, &r.current},
		{"since", &r.since},
		{"data_loss", &r.dataLoss},
		{ServerMicros, TimeColumn{&r.clock}},
		{"clock_offset", &r.offset},
		{"modes", &r.modes},
	}
}

func scanServer(rows *sql.Rows) (r serverRow, err error) {
	if err := ScanColumns(rows, r.columns()); err != nil {
		return r, err
	}
	return r, r.check()
}

func (r *serverRow) check() error {
	return checkCompatible(r.oldest, sharedSchemaVersion)
}

// checkServer runs at the start of each write transaction, and loads t.server. If the database server has restarted, it
// calls beginGeneration to invalidate all leases.
func (t *Tx) checkServer() (err error) {
	if t.server, err = serverQuery.One(t.ctx, t); err != nil || t.server.current {
		return err
	}
	return t.beginGeneration()
}

// beginGeneration gives the database a new generation ID, which invalidates all leases. It is called when commits may
// have been lost, for example after a database restart. A client's cursor could point at such a lost commit, so it also
// calls beginHistory, which makes that detectable.
func (t *Tx) beginGeneration() error {
	first := t.server.generation == ""
	if err := t.doubtCallsAfterFailover(t.server.generation); err != nil {
		return err
	}
	t.server.generation = rand.Text() + t.generationSuffix()
	t.server.current = true
	t.server.since = t.w.monotonic.now()
	if first { // A new database has no nodes that need time to reconnect, so skip startGrace.
		t.server.since = 0
	}
	err := t.Update("server", []Column{
		{"generation", t.server.generation},
		{"since", int64(t.server.since)},
		{"incarnation", Compute(incarnation)},
	}, Column{"one", 1})
	if err == nil && !first {
		err = t.auditDatabase(inspection.ActionDatabaseStart, "it was restarted, failed over, restored or imported")
	}
	if err != nil {
		return err
	}
	return t.beginHistory()
}

// flagDataLoss records that the database has lost commits. As a result, parts are refused until the affected nodes have
// shipped their journals, and every station is due to be challenged.
func (t *Tx) flagDataLoss() error {
	now := int64(t.w.monotonic.now())
	// Several nodes may report the same loss. Do the following only for the first report.
	if t.server.dataLoss <= t.server.since {
		if err := t.skipLostRevisions(); err != nil {
			return err
		}
		if _, err := t.Exec("UPDATE server SET first_loss = $1", now); err != nil {
			return err
		}
	}
	_, err := t.Exec("UPDATE journals SET data_loss = $2 WHERE generation <> $1", t.server.generation, now)
	if err != nil {
		return err
	}
	_, err = t.Exec("UPDATE server SET data_loss = $1", now)
	return err
}
