package store

import (
	"slices"
	"sync/atomic"
	"time"
)

// Consumers keep the state of a part that has the highest revision, so the revisions after a restore must be higher than
// all that were ever given out. The restored counter cannot say how high those were: an earlier restore may have made
// the counter jump after the backup was taken. So the counter jumps to a number that is derived from the time, which
// a backup does not take back. See ADR 0112.

const (
	// revisionsPerSecond must exceed the average rate at which a plant uses revisions between two restores.
	revisionsPerSecond = 4000
	// maxClockAge ends the period, from numberEpoch on, in which a clock is believed. It keeps revisions below 2^43,
	// because the key of a judgement is a revision that is shifted left by judgementBits.
	maxClockAge = 60 * 365 * 24 * time.Hour
	// maxLeadOverClock is how far the counter may be ahead of the clock, as it is after a burst just after a jump.
	maxLeadOverClock = 60 * revisionsPerSecond
	// restoreGap is how many revisions a restore skips if the clock is of no use.
	restoreGap = 1_000_000_000
)

// numberEpoch is the origin of the numbers that are derived from the time.
var numberEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// clockAge returns the time since numberEpoch, or 0 for a clock that is obviously wrong.
func clockAge(now time.Time) time.Duration {
	if age := now.Sub(numberEpoch); age > 0 && age < maxClockAge {
		return age
	}
	return 0
}

// revisionAfterRestore returns the revision to continue from. known is the highest one that is known to have been used.
//
// A usable clock gets no gap on top, because a gap would put the counter ahead of the clock, and the next restore could
// then fall short of the counter.
func revisionAfterRestore(known uint64, now time.Time) uint64 {
	byClock := uint64(clockAge(now) / (time.Second / revisionsPerSecond))
	if byClock == 0 || byClock+maxLeadOverClock < known {
		return known + restoreGap
	}
	return max(byClock, known)
}

// skipLostRevisions makes the counter jump over all revisions that the database may have lost.
func (t *Tx) skipLostRevisions() error {
	if _, err := t.nextRevision(); err != nil {
		return err
	}
	now := t.w.wall()
	if t.w.shared {
		now = t.server.clock // the same for all nodes
	}
	t.revision = revisionAfterRestore(max(t.revision, t.w.seenRevision.Load()), now)
	return nil
}

// skipRevisionsOfAbsentNodes is called when a journal first meets the database. If none of the other nodes has been back
// since the database started, then the whole cluster may have been rebuilt from a backup, and no node can notice the loss.
func (t *Tx) skipRevisionsOfAbsentNodes() error {
	former, err := selectJournals("generation <> ''").All(t.ctx, t)
	isBack := func(j journalRow) bool { return j.generation == t.server.generation }
	if err != nil || len(former) == 0 || slices.ContainsFunc(former, isBack) {
		return err
	}
	return t.skipLostRevisions()
}

// highWaterMark is the highest revision that this process has seen in the shared database.
type highWaterMark struct{ atomic.Uint64 }

func (m *highWaterMark) raise(revision uint64) {
	for {
		seen := m.Load()
		if revision <= seen || m.CompareAndSwap(seen, revision) {
			return
		}
	}
}
