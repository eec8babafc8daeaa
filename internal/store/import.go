package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/scratch"
)

const (
	// importScratchDir is the name prefix of the temporary folder into which the source database is copied.
	importScratchDir = "import.tmp"
	// importBatchRows and importBatchBytes limit how much an import sends to PostgreSQL in one round trip.
	importBatchRows  = 500
	importBatchBytes = 8 << 20
	// importedGeneration is written to the column server.generation after an import, to show that the database is no
	// longer empty. The first node to start replaces this placeholder.
	importedGeneration = "import"
)

// notImported lists the tables that Import skips, because they are valid only for the SQLite file.
var notImported = []string{versionTable, "database_file", "sessions"}

// nodeColumns maps each table to the column that contains a node's name. SQLite databases leave that column empty, so
// the import fills in this node's name.
var nodeColumns = map[string]string{
	"results":           "image_node",
	"containment_items": "node",
	"result_counts":     "image_node",
	"age_checkpoints":   "node",
	"stats_parts":       "node",
	"stats_defects":     "node",
	"stats_locations":   "node",
	"stats_losses":      "node",
	"stats_classes":     "node",
	"stats_lighting":    "node",
	"stats_answers":     "node",
}

// ImportReport says what an import copied.
type ImportReport struct {
	Rows map[string]int // the number of rows copied from each table
	// RestoreEvidence explains why the source may lack recent results, for example because it is a backup. If it is
	// set, the imported parts are not allowed to pass. It is empty if the source is complete.
	RestoreEvidence string
}

// String returns the report as lines for the user.
func (r ImportReport) String() string {
	text := fmt.Sprintf("Imported %d results, %d parts and %d revisions of the configuration.\n",
		r.Rows["results"], r.Rows["parts"], r.Rows["config_revisions"])
	if r.RestoreEvidence != "" {
		text += fmt.Sprintf("Later results may be missing (%s), so the interlock refuses the imported parts: "+
			"measure them again, or see 'assay free --help'\n", r.RestoreEvidence)
	}
	return text
}

// importer copies a single node's SQLite database into a cluster's PostgreSQL database.
type importer struct {
	cfg    Config
	dir    string // the source's data directory
	source *sql.DB
	target pipeline
	report ImportReport
}

// Import moves a single node's data into a cluster. It copies the SQLite database in dir to the PostgreSQL database in
// cfg, and copies the images to cfg.Dir. The two directories may be the same, and no node may be running on either. The
// source data is not modified.
// All tables are copied in one transaction, so Import can be repeated after an error. It returns ErrRefused if a node
// or an earlier import has already used the PostgreSQL database.
func Import(ctx context.Context, cfg Config, dir string) (ImportReport, error) {
	if err := errors.Join(cfg.Validate(), datadir.CheckDatabase(dir)); err != nil {
		return ImportReport{}, err
	}
	lock, err := datadir.Lock(cfg.Dir)
	if err != nil {
		return ImportReport{}, err
	}
	defer lock.Close()
	unlock, err := datadir.LockSource(dir, cfg.Dir)
	if err != nil {
		return ImportReport{}, err
	}
	defer unlock()

	im := importer{cfg: cfg.withDefaults(), dir: dir}
	im.report.Rows = map[string]int{}
	if err := im.run(ctx); err != nil {
		return ImportReport{}, fmt.Errorf("import %s: %w", dir, err)
	}
	// Mark the data directory as belonging to a cluster. Otherwise a node started without record.url would record into
	// SQLite, and those results would never reach PostgreSQL.
	if _, err := datadir.MarkShared(cfg.Dir, cfg.Node); err != nil {
		return im.report, fmt.Errorf("the import is complete, but %s is not marked as shared: %w", cfg.Dir, err)
	}
	return im.report, nil
}

// makeScratchDir returns a folder with room for a copy of the source database. It prefers the data directory, because
// the system's temporary directory may be in memory.
func (im *importer) makeScratchDir() (*scratch.Dir, error) {
	leftovers, _ := fs.Glob(os.DirFS(im.cfg.Dir), importScratchDir+"*")
	for _, name := range leftovers {
		_ = os.RemoveAll(filepath.Join(im.cfg.Dir, name))
	}
	size := datadir.DatabaseBytes(im.dir)
	dir, err := scratch.NewDir(im.cfg.Dir, importScratchDir, size)
	if errors.Is(err, scratch.ErrNoRoom) {
		return scratch.NewDir(os.TempDir(), "assay-import-", size)
	}
	return dir, err
}

func (im *importer) run(ctx context.Context) error {
	work, err := im.makeScratchDir()
	if err != nil {
		return err
	}
	defer work.Close()

	// Work on a copy of the source database, because its schema may have to be upgraded first.
	path, err := filepath.Abs(filepath.Join(work.Path, datadir.DatabaseFile))
	if err != nil {
		return err
	}
	if err := datadir.CopyDatabase(ctx, filepath.Join(im.dir, datadir.DatabaseFile), path); err != nil {
		return err
	}
	if im.source, err = openPool(path, im.cfg, 1, false); err != nil {
		return err
	}
	defer im.source.Close()
	files, err := sqliteMigrations()
	if err != nil {
		return err
	}
	quiet := slog.New(slog.DiscardHandler)
	if err := migrateSQLite(ctx, im.source, files, quiet); err != nil {
		return err
	}

	if files, err = sharedMigrations(); err != nil {
		return err
	}
	// Hold the migration lock throughout the import, so that any node that starts in the meantime waits.
	return postgres.Migrate(ctx, im.cfg.Shared, func(db *sql.DB) error {
		if err := migrateShared(ctx, db, files, quiet); err != nil {
			return err
		}
		return im.transact(ctx)
	})
}

// transact runs the steps of the import in one transaction of the shared database.
func (im *importer) transact(ctx context.Context) error {
	db := postgres.Open(im.cfg.Shared, 1, roundTripTimeout)
	defer db.Close()
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	im.target = pipeline{conn}
	defer im.target.reset(context.WithoutCancel(ctx))

	for _, step := range [...]func(context.Context) error{
		im.begin,
		im.copyImages,
		im.addPartitions,
		im.copyTables,
		im.continueClock,
		im.markIfRestored,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return im.exec(ctx,
		"SELECT setval(pg_get_serial_sequence('announced', 'n'), max(n)) FROM announced",
		"SELECT setval(pg_get_serial_sequence('dispositions', 'n'), max(n)) FROM dispositions",
		"UPDATE server SET generation = '"+importedGeneration+"'",
		"COMMIT",
	)
}

func (im *importer) exec(ctx context.Context, statements ...string) error {
	for _, s := range statements {
		if _, err := im.target.ExecContext(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// begin starts the import's transaction and takes the write lock. It fails if the target database has been used before,
// which a non-empty server.generation reveals.
func (im *importer) begin(ctx context.Context) error {
	err := im.exec(ctx, "BEGIN ISOLATION LEVEL READ COMMITTED",
		"SET LOCAL idle_in_transaction_session_timeout = 0", lockRevision.Text)
	if err != nil {
		return err
	}
	server, err := serverQuery.One(ctx, im.target)
	if err == nil && server.generation != "" {
		return fmt.Errorf("%w: the shared database is not empty, because a node or an import has used it: "+
			"name a new database in record.url, and import before any node starts", inspection.ErrRefused)
	}
	return err
}

// copyImages copies the image files. If a file is missing or truncated, the node marks that image as lost when it first
// starts.
func (im *importer) copyImages(ctx context.Context) error {
	return datadir.CopyImages(ctx, im.dir, im.cfg.Dir)
}

// addPartitions creates enough table partitions for all results in the source. Several may be needed, because row
// numbers jump ahead each time a database is restored.
func (im *importer) addPartitions(ctx context.Context) error {
	var last int64
	if err := im.source.QueryRowContext(ctx, "SELECT instant FROM revision_counter").Scan(&last); err != nil {
		return err
	}

	for {
		b, err := boundsQuery.One(ctx, im.target)
		if err != nil {
			return err
		}
		const firstBeyond = "SELECT min(n) FROM results WHERE n >= $1"
		beyond, err := SelectValues[sql.NullInt64](firstBeyond, int64(b.next)).One(ctx, im.source)
		if err != nil || !beyond.Valid {
			return err
		}
		if err := im.target.queue(addPartition, beyond.Int64, im.cfg.Now().UnixMicro(), last); err != nil {
			return err
		}
	}
}

// copyTables copies the source's tables. It follows the order in which they were created, so that foreign keys are
// satisfied.
func (im *importer) copyTables(ctx context.Context) error {
	const listTables = "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%' ORDER BY rowid"
	tables, err := SelectValues[string](listTables).All(ctx, im.source)
	if err != nil {
		return err
	}
	for _, table := range tables {
		if slices.Contains(notImported, table) {
			continue
		}
		if err := im.copyTable(ctx, table); err != nil {
			return fmt.Errorf("copy table %s: %w", table, err)
		}
	}
	return nil
}

func (im *importer) copyTable(ctx context.Context, table string) error {
	// pragma_table_info omits generated columns, which must not be copied.
	names, err := SelectValues[string]("SELECT name FROM pragma_table_info($1)", table).All(ctx, im.source)
	if err != nil {
		return err
	}
	// Delete the initial rows that the schema migration inserted.
	if err := im.exec(ctx, "DELETE FROM "+table); err != nil {
		return err
	}

	values := make([]any, len(names))
	into := make([]any, len(names))
	for i := range values {
		into[i] = &values[i]
	}
	insert := postgres.NewInsert(table, names, false)
	node := slices.Index(names, nodeColumns[table])
	queuedBytes := 0
	all := Statement{Text: "SELECT " + strings.Join(names, ", ") + " FROM " + table}
	err = forEachRow(ctx, im.source, all, func(rows *sql.Rows) error {
		if err := rows.Scan(into...); err != nil {
			return err
		}
		if node >= 0 && values[node] == "" {
			values[node] = im.cfg.Node
		}
		queuedBytes += normalizeBlobs(values)
		if err := im.target.queueInsert(insert, values); err != nil {
			return err
		}

		im.report.Rows[table]++
		if im.report.Rows[table]%importBatchRows != 0 && queuedBytes < importBatchBytes {
			return nil
		}
		queuedBytes = 0
		return im.flush(ctx)
	})
	if err != nil {
		return err
	}
	return im.flush(ctx)
}

// flush sends the queued statements to PostgreSQL by running a trivial query.
func (im *importer) flush(ctx context.Context) error { return im.exec(ctx, "SELECT 1") }

// normalizeBlobs replaces nil byte slices with empty ones, and returns the total size of all blobs. The SQLite driver
// reads an empty blob as nil, which PostgreSQL would store as NULL.
func normalizeBlobs(values []any) (size int) {
	for i, v := range values {
		if blob, ok := v.([]byte); ok {
			size += len(blob)
			if blob == nil {
				values[i] = []byte{}
			}
		}
	}
	return size
}

// continueClock keeps the store's clock from going backwards after an import. If PostgreSQL's time is behind the last
// imported instant, it adds the difference to clock_offset. It also records a clock break, as a restart does.
func (im *importer) continueClock(ctx context.Context) error {
	var last inspection.Instant
	err := im.source.QueryRowContext(ctx, "SELECT instant FROM revision_counter").Scan(&last)
	if err != nil || last == 0 {
		return err
	}
	server, err := serverQuery.One(ctx, im.target)
	if err != nil {
		return err
	}

	start := max(server.now(), last+1)
	return errors.Join(im.target.queue("UPDATE server SET clock_offset = clock_offset + $1", int64(start-server.now())),
		im.target.queue(insertClockBreak, int64(start), int64(start.Sub(last))))
}

// markIfRestored handles an import from a backup or a copied database, which may lack recent results. It records a
// restore in the target database, so that the imported parts are refused as after any other restore.
func (im *importer) markIfRestored(ctx context.Context) error {
	recorded, revision, err := readLastStart(ctx, im.source)
	if err != nil {
		return err
	}
	evidence, err := datadir.SourceEvidence(im.dir, recorded)
	if err != nil || evidence == "" || revision == 0 {
		return err
	}
	server, err := serverQuery.One(ctx, im.target)
	if err != nil {
		return err
	}

	im.report.RestoreEvidence = evidence
	revision++
	return errors.Join(
		im.target.queue(insertHistory, newHistoryID()),
		im.target.insert("restores", restoreColumns(revision, server.clock, server.now(), evidence)),
		im.target.queue(
			"UPDATE revision_counter SET revision = $1",
			int64(revisionAfterRestore(revision, server.clock)),
		),
	)
}
