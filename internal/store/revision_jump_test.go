package store_test

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir/datadirtest"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// risingRevisions simulates an external system that ignores an update unless its revision is higher than any seen
// before.
type risingRevisions struct{ highest uint64 }

func (m *risingRevisions) receive(t *testing.T, s *store.Store, id inspection.ResultID, when string) {
	t.Helper()
	var revision uint64
	poll.Until(t, "the part is in the database", func() error {
		run, err := s.GetRun(t.Context(), id)
		revision = run.Revision
		return err
	})
	if revision <= m.highest || revision >= 1<<53 {
		t.Errorf("%s: got revision %d, want one above %d and below 2^53", when, revision, m.highest)
	}
	m.highest = revision
}

func TestRevisionsRiseWhicheverBackupIsRestored(t *testing.T) {
	var mes risingRevisions
	var hours atomic.Int64
	now := func() time.Time { return time.Date(2027, 1, 1, int(hours.Load()), 0, 0, 0, time.UTC) }
	produce := func(dir, when string) {
		seq := uint64(hours.Add(1))
		s, err := store.Open(t.Context(), store.Config{Dir: dir, Now: now}, slog.New(slog.DiscardHandler), nil)
		noError(t, err)
		e := storetest.RunEntry(seq, fmt.Sprint("SN-", seq), "", inspection.Pass)
		noError(t, s.Commit(t.Context(), []inspection.Entry{e}))
		mes.receive(t, s, e.Key.ID(), when)
		noError(t, s.Close())
	}
	restore := func(backup, when string) (dir string) {
		dir = t.TempDir()
		noError(t, datadirtest.Copy(t.Context(), backup, dir))
		produce(dir, when)
		return dir
	}

	first := t.TempDir()
	produce(first, "before any restore")
	second := restore(first, "after a restore")
	restore(first, "after the same backup was restored again")
	restore(second, "after a backup from after a jump was restored")
	restore(second, "after that backup was restored again")
	restore(first, "after the oldest backup was restored once more")
}

func TestIntegrationRevisionsRiseWhenASharedDatabaseIsRestoredAgain(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	var mes risingRevisions
	n := startNode(t, db, "a")
	n.connect("A")
	mes.receive(t, n.store, n.measure("A", "BEFORE", good), "before the backup")
	restore := backUp(t, server)
	mes.receive(t, n.store, n.measure("A", "LOST", good), "after the backup")

	id := n.measure("A", "REPLAYED", good)
	mes.receive(t, n.store, id, "before the restore")
	for _, when := range []string{"after the first restore", "after the second restore"} {
		restore()
		mes.receive(t, n.store, id, when)
	}

	n.kill()
	restore()
	n = startNode(t, db, "new")
	n.connect("B")
	mes.receive(t, n.store, n.measure("B", "REBUILT", good), "in a cluster of new nodes")
}
