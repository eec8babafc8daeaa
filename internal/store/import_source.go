package store

import (
	"cmp"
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
)

// importDir, in the data directory, holds the copy of the database that is being imported.
const importDir = "import.tmp"

// source is a data directory that is being imported. Its database is read from a copy, which is migrated.
type source struct {
	*Store     // can only read
	dir, id    string
	scratch    string
	peers      []peer   // the other nodes of its cluster
	unfinished []string // serials that not all of them had learned
	isBackup   bool
}

// peer is a node of a former cluster.
type peer struct {
	name, id string
	lost     int64 // it lost its data after this revision; 0: never
}

// CheckSource returns an error unless dir is a data directory with a SQLite database.
func CheckSource(dir string) error {
	for _, name := range [...]string{formatFile, databaseFile} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf(
				"%s is not a data directory with a SQLite database: %w: name the old node.data_dir",
				dir,
				err,
			)
		}
	}
	return checkFormat(dir)
}

func (src *source) open(ctx context.Context, cfg Config) error {
	id, err := os.ReadFile(filepath.Join(src.dir, idFile)) // only members of a cluster have one
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	src.id = cmp.Or(strings.TrimSpace(string(id)), cfg.Node+":"+src.dir)
	_, err = os.Stat(filepath.Join(src.dir, restoredFile))
	src.isBackup = err == nil
	if err := errors.Join(CheckSource(src.dir), os.RemoveAll(src.scratch), os.Mkdir(src.scratch, 0o700)); err != nil {
		return err
	}
	path := filepath.Join(src.scratch, databaseFile)
	if err := copyDatabase(ctx, filepath.Join(src.dir, databaseFile), path); err != nil {
		return err
	}
	db, err := openPool(path, cfg, 2, false) // one scans the parts, the other reads their frames
	if err != nil {
		return err
	}
	src.Store = &Store{w: &writer{}, nodePool: &reader{db: db}}
	if err := src.readCluster(ctx); err != nil {
		return err
	}
	files, err := migrations()
	if err != nil {
		return err
	}
	if err := migrate(ctx, db, files, slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, `CREATE INDEX import_frames ON results (part);
		CREATE INDEX import_runs ON parts (`+importOrder+`)`)
	return err
}

// importOrder puts the runs of a serial together, and the one that decides first.
const importOrder = "serial, line, station, replaced, n"

// readCluster reads what a former cluster node knew of the others, which migrations drop.
func (src *source) readCluster(ctx context.Context) error {
	db := src.nodePool.db
	columns, err := src.queryInt(ctx, "SELECT count(*) FROM pragma_table_info('stores')")
	if err != nil || columns == 0 {
		return err
	}
	query := "SELECT node, id, lost FROM stores"
	if columns < 3 { // before schema 17
		query = "SELECT node, id, 0 FROM stores"
	}
	src.peers, err = readAll(ctx, db, func(rows *sql.Rows) (p peer, err error) {
		err = rows.Scan(&p.name, &p.id, &p.lost)
		return p, err
	}, query)
	if err != nil {
		return err
	}
	if src.unfinished, err = readAll(ctx, db, scanValue[string], "SELECT serial FROM unfinished_serials"); err != nil {
		return err
	}
	// A frame that another node listed was no gap. It counts here too, since that node may never be imported.
	_, err = db.ExecContext(ctx, `DELETE FROM judgements WHERE reason = 'SOURCE_GAP'
			AND result IN (SELECT n FROM results WHERE keeper <> '' AND stub = 1);
		UPDATE results SET keeper = '' WHERE keeper <> ''`)
	return err
}

func (src *source) close() (err error) {
	if src.Store != nil {
		err = src.nodePool.db.Close()
	}
	return errors.Join(err, os.RemoveAll(src.scratch))
}

// sourceRun is a run of the source with its frames, or some frames that belong to no run.
type sourceRun struct {
	part   *partRow // nil: none
	frames []*row
	order  inspection.Imported
}

func (src *source) frames(ctx context.Context, terms string, args ...any) ([]*row, error) {
	rs, err := readResults(ctx, src.nodePool.db, "SELECT "+resultColumns+" FROM results r WHERE "+terms, args...)
	if err != nil {
		return nil, err
	}
	return rs, loadEvidence(ctx, src.nodePool.db, rs, withHeatmapPNG)
}

// runs calls fn with everything that the source has recorded.
func (src *source) runs(ctx context.Context, fn func(sourceRun) error) error {
	rows, err := src.nodePool.db.QueryContext(ctx, "SELECT "+partColumns+" FROM parts p ORDER BY "+importOrder)
	if err != nil {
		return err
	}
	if err := each(rows, func() (err error) {
		var run sourceRun
		if run.part, err = scanPart(rows); err != nil {
			return err
		}
		if run.frames, err = src.frames(
			ctx,
			"r.part = ?1 ORDER BY r.n",
			run.part.n,
		); err != nil ||
			len(run.frames) == 0 {
			return err
		}
		if err := src.order(ctx, &run); err != nil {
			return err
		}
		return fn(run)
	}); err != nil {
		return err
	}
	for after := int64(0); ; {
		frames, err := src.frames(ctx, "r.part = 0 AND r.n > ?1 ORDER BY r.n LIMIT ?2", after, importBatch)
		if err != nil || len(frames) == 0 {
			return err
		}
		if err := fn(sourceRun{frames: frames}); err != nil {
			return err
		}
		after = frames[len(frames)-1].n
	}
}

// order reads what the source knew of a run's place among those of its serial.
func (src *source) order(ctx context.Context, run *sourceRun) error {
	p := run.part
	run.order.Captured = run.frames[0].Frame.CapturedAt
	run.order.Decided = !p.Replaced
	if p.Replaced || p.Serial == "" {
		return nil
	}
	held, err := heldAfterRestore(ctx, src.nodePool.db, &p.Part)
	if err != nil {
		return err
	}
	for _, peer := range src.peers {
		held = held || peer.lost >= p.n
	}
	if held || src.isBackup || slices.Contains(src.unfinished, p.Serial) {
		run.order.Held = "the part was imported from a backup, or after a loss of data, " +
			"and a later FAIL may be lost: measure it again in a new run"
	}
	run.order.Replaces, err = readAll(ctx, src.nodePool.db, func(rows *sql.Rows) (inspection.RunSource, error) {
		var f inspection.Frame
		var seq int64
		err := rows.Scan(&f.Key.Camera, &f.Key.Session, &seq)
		f.Key.Seq = uint64(seq)
		return importedSource(&f), err
	}, `SELECT r.camera, r.session, max(r.seq) FROM results r WHERE r.duplicate = 0
		AND r.part IN (SELECT p.n FROM parts p `+ofSerial+" AND p.superseded_by <> 0) GROUP BY 1, 2", p.Serial, p.Line, p.Station)
	return err
}

// importedSource describes a frame that may have been taken at any time. No frame that is recorded here has its host.
func importedSource(f *inspection.Frame) inspection.RunSource {
	return inspection.RunSource{
		View:    f.View,
		Recipe:  f.Recipe,
		Camera:  f.Key.Camera + "@(import)",
		Session: f.Key.Session,
		Seq:     f.Key.Seq,
	}
}
