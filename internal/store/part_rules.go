package store

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// PartRules control how frames are grouped into parts. They come from the "parts" section of the plant's settings.
type PartRules struct {
	Revision int // the revision of the "parts" settings
	// NoRead lists the texts that scanners send for an unreadable code. A frame with such a text is treated as having
	// no serial.
	NoRead []string
	// MaxRuns is how many times one serial number may be inspected within trace.RepeatWindow. Any more suggests that
	// several parts share the serial, so it is no longer trusted. Zero means no limit.
	MaxRuns int
	// Findings determines at which stations a defect counts against a part, and what is needed to clear the defect.
	Findings trace.FindingPolicy
	// Carriers lists the stations at which a serial number identifies a reusable carrier rather than the part on it.
	// Each entry has the form LINE/STATION.
	Carriers []string
	// RepeatsCoverNewFailures makes an identical repair or waiver count as a new one, even within trace.RetryWindow.
	RepeatsCoverNewFailures bool
}

func (r *PartRules) isNoRead(serial string) bool {
	return inspection.IsNoRead(serial, r.NoRead)
}

// hasCarriers reports whether serial numbers at the frame's station identify reusable carriers rather than parts.
func (r *PartRules) hasCarriers(k inspection.FrameKey) bool {
	return len(r.Carriers) > 0 && slices.Contains(r.Carriers, k.Line+"/"+k.Station)
}

// SetPartRules makes the store use r from now on, both to record frames and to check whether parts may pass. It does
// nothing if the store already has a newer revision of the rules.
func (s *Store) SetPartRules(r PartRules) { s.w.rules.adopt(&r) }

// latestRules holds the rules with the highest revision that the store has seen.
type latestRules struct {
	atomic.Pointer[PartRules]
	// parse converts a settings revision to rules. It comes from Config.ParsePartRules, and may be nil.
	parse func(inspection.ConfigRevision) (PartRules, error)
}

func (l *latestRules) adopt(r *PartRules) {
	for {
		old := l.Load()
		if r.Revision < old.Revision || l.CompareAndSwap(old, r) {
			return
		}
	}
}

// prefetch queues a query for newer PartRules on p, where it costs no extra round trip. The returned function adopts
// any rules that the query finds. This catches changes that the node missed while it was cut off from the database.
func (l *latestRules) prefetch(p pipeline) (apply func(context.Context) error) {
	if l.parse == nil {
		return func(context.Context) error { return nil }
	}
	const later = "WHERE kind = 'settings' AND name = 'parts' AND revision > $1 ORDER BY revision DESC LIMIT 1"
	q := selectRevisions(later, l.Load().Revision)
	p.prefetch(transactionScope{}, q.Statement)
	return func(ctx context.Context) error {
		revision, err := q.First(ctx, p)
		if err != nil || revision.Number == 0 {
			return err
		}
		// A parse error can be ignored here, because the node's status already reports it.
		if rules, err := l.parse(revision); err == nil {
			l.adopt(&rules)
		}
		return nil
	}
}
