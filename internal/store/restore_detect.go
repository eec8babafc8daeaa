package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// Empty marker files in the data directory, used to detect a restored database.
const (
	restoredFile = "RESTORED" // the database is a backup and has not recorded the restore yet
	// startPrefix is followed by the start count. The file survives when a backup is copied over the directory.
	startPrefix = "START-"
)

// formerMember is the file id that a migration gives to the database of a former cluster node.
const formerMember = "cluster"

// markVacuumCopy notices a database that VACUUM INTO wrote: unlike a node's, it is not in WAL mode. Opening it erases
// that sign, so it is kept in a file first.
func markVacuumCopy(dir string) error {
	f, err := os.Open(filepath.Join(dir, databaseFile))
	if err != nil {
		return err
	}
	defer f.Close()
	const writeVersionAt, rollbackJournal = 18, 1 // sqlite.org/fileformat.html
	var version [1]byte
	if _, err := f.ReadAt(version[:], writeVersionAt); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if version[0] != rollbackJournal {
		return nil
	}
	return atomicfile.Write(filepath.Join(dir, restoredFile), nil, 0o640)
}

// fileState is what the data directory, or the database, knows of the last start.
type fileState struct {
	id       string
	starts   int64
	restored bool
	markers  []string // paths
}

func readFileState(dir string) (fileState, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fileState{}, err
	}
	f := fileState{id: fileID(filepath.Join(dir, databaseFile))}
	for _, e := range entries {
		number, isStart := strings.CutPrefix(e.Name(), startPrefix)
		switch n, err := strconv.ParseInt(number, 10, 64); {
		case isStart && err == nil:
			f.starts = max(f.starts, n)
		case e.Name() == restoredFile:
			f.restored = true
		default:
			continue
		}
		f.markers = append(f.markers, filepath.Join(dir, e.Name()))
	}
	return f, nil
}

// evidence says why the database is taken for a copy; empty: it is not.
func (f fileState) evidence(recorded fileState) string {
	switch {
	case recorded.id == formerMember:
		return "the node was in a cluster, and lacks what the other nodes recorded"
	case f.restored:
		return "the database is a backup"
	case f.starts > recorded.starts:
		return "the database is older than its directory"
	case f.id != "" && recorded.id != "" && f.id != recorded.id:
		return "the database file is a copy"
	}
	return ""
}

// recordStart begins a history, and holds earlier parts where the database is a copy. Every start begins a history, so
// that cursors also notice a restore that leaves no sign, such as that of a disk image.
func (s *Store) recordStart(ctx context.Context) error {
	if s.cfg.shared() { // the data directory says nothing of that database
		return s.w.transact(ctx, (*tx).beginHistory)
	}
	found, err := readFileState(s.cfg.Dir)
	if err != nil {
		return err
	}
	var recorded fileState
	var revision uint64
	if err := s.snapshot(ctx, s.nodePool, func(q querier) error {
		rows, err := q.QueryContext(ctx, "SELECT file_id, starts, revision FROM database_file, changes")
		if err != nil {
			return err
		}
		return one(rows, &recorded.id, &recorded.starts, &revision)
	}); err != nil {
		return err
	}
	evidence := found.evidence(recorded)
	starts := max(found.starts, recorded.starts) + 1
	restored := evidence != "" && revision > 0
	err = s.w.transact(ctx, func(t *tx) error {
		if err := t.beginHistory(); err != nil {
			return err
		}
		if _, err := t.exec(
			"UPDATE database_file SET file_id = ?1, starts = ?2",
			found.id,
			starts,
		); err != nil ||
			!restored {
			return err
		}
		return t.recordRestore(evidence, s.cfg.Now())
	})
	if err == nil {
		err = classify(replaceMarkers(s.cfg.Dir, found.markers, starts))
	}
	switch {
	case err == nil && restored:
		s.log.Warn(
			"the store was restored: earlier parts need a new measurement or 'assay release'",
			"evidence",
			evidence,
		)
	case errors.Is(err, inspection.ErrDiskFull) && !restored: // the node must start to make space
		s.log.Warn("this start is not recorded", "error", err)
		return nil
	}
	return err
}

func replaceMarkers(dir string, old []string, starts int64) error {
	for _, path := range old {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return atomicfile.Write(filepath.Join(dir, fmt.Sprint(startPrefix, starts)), nil, 0o640)
}
