package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// A node reads only what changed. One statement, the pulse, tells it what that is. See ADR 0065.

const (
	// pollEvery is how soon watchers learn of other nodes' commits. Unlike NOTIFY, polling adds nothing to a commit
	// and misses nothing over a reconnect.
	pollEvery = 50 * time.Millisecond
	// idlePollEvery replaces pollEvery while nobody watches. The heartbeat's pulse usually comes first.
	idlePollEvery = heartbeatEvery + 2*pollEvery
	// wakeWatchersEvery is how often watchers are woken without a commit. That shows whether any is left.
	wakeWatchersEvery = 10 * time.Second
	// maxPulseAge is how long Version relies on a pulse.
	maxPulseAge = time.Second
	// contactBreak is the gap between two pulses that ends a period of contact.
	contactBreak = 1500 * time.Millisecond
)

// Topic names tables of the shared database that nodes keep a copy of. Each has a trigger that calls stamp_change.
type Topic string

// The topics.
const (
	TopicAlarms        Topic = "alarms"     // with their checkpoints
	TopicChallenges    Topic = "challenges" // their states; their rules are in TopicConfig
	TopicAudit         Topic = "audit"
	TopicClockOffsets  Topic = "camera_clocks"
	TopicConfig        Topic = "config"
	TopicContainments  Topic = "containments"
	TopicJobOrders     Topic = "job_orders"
	TopicReplays       Topic = "replays" // that one has begun or ended
	TopicSharedRecords Topic = "shared_records"

	topicEpochs  Topic = "epochs"
	topicTerms   Topic = "terms"   // the holders of armed stations
	topicCluster Topic = "cluster" // all that clusterState.reads selects, except renewals and positions
)

// pulse is the state of the shared database in one row, whose size does not depend on the plant's.
type pulse struct {
	server   serverRow
	revision uint64
	accepted int64  // see RestoreMarks
	stamps   string // TOPIC=STAMP, separated by spaces; a topic may have several

	// Of the journal that was asked for.
	position         int64
	renewed, expires inspection.Instant

	received time.Time
}

func (p *pulse) columns() []Column {
	return slices.Concat(p.server.columns(), []Column{
		{"(" + lastRevisionSQL(postgresDialect{}) + ")", &p.revision},
		{"(SELECT coalesce(string_agg(topic || '=' || stamp, ' ' ORDER BY stamp), '') FROM change_stamps)", &p.stamps},
		{"accepted", &p.accepted},
		{"coalesce(own_position, 0)", &p.position},
		{"coalesce(own_renewed, 0)", &p.renewed},
		{"coalesce(own_expires, 0)", &p.expires},
	})
}

var pulseSQL = "SELECT " + selectList(new(pulse).columns()) + ` FROM server
	LEFT JOIN (SELECT position, renewed, expires FROM journals WHERE ` + postgresDialect{}.LiveRow("journals", "id = $1") +
	") own (own_position, own_renewed, own_expires) ON true WHERE one = 1"

// pulseQuery selects the pulse with the row of a journal, or of none for "". It fails as serverQuery does.
func pulseQuery(journal string) Query[pulse] {
	return NewQuery(func(rows *sql.Rows) (p pulse, err error) {
		if err := ScanColumns(rows, p.columns()); err != nil {
			return p, err
		}
		p.received = time.Now()
		return p, p.server.check()
	}, pulseSQL, journal)
}

// version is Store.Version as of this pulse. It changes with the generation and the acceptance too, because a restore
// may take back a change that no pulse has seen.
func (p *pulse) version(topic Topic) string {
	version := fmt.Sprint(p.server.generation, " ", p.server.current, " ", p.accepted)
	for stamp := range strings.FieldsSeq(p.stamps) {
		if rest, ok := strings.CutPrefix(stamp, string(topic)+"="); ok {
			version += " " + rest
		}
	}
	return version
}

// readPulse reads the pulse, and wakes those who wait for what it shows.
func (s *Store) readPulse(ctx context.Context, from RowSource, journal string) (pulse, error) {
	p, err := pulseQuery(journal).One(ctx, from)
	if err != nil {
		if ctx.Err() == nil {
			s.lastPulse.Store(nil)
		}
		return p, err
	}
	s.w.seenRevision.raise(p.revision)
	contact := inspection.DatabaseContact{Last: p.received}
	if before := s.Contact(); p.received.Sub(before.Last) < contactBreak {
		contact.Length = before.Length + p.received.Sub(before.Last)
	}
	s.contact.Store(&contact)
	if last := s.lastPulse.Swap(&p); last == nil || last.revision != p.revision {
		s.changes.Notify()
	}
	s.pulsed.Notify()
	return p, nil
}

// Version returns a text that changes within about 250 ms after any node has changed a topic. It does no I/O. A caller
// that took it before its last read need not read again while it stays the same. It is empty where that is not known:
// on SQLite, and while the shared database does not answer.
func (s *Store) Version(topic Topic) string {
	p := s.lastPulse.Load()
	if p == nil || time.Since(p.received) > maxPulseAge {
		return ""
	}
	return p.version(topic)
}

// NextPulse returns a channel that is closed when a Version may have changed. Take it before calling Version.
func (s *Store) NextPulse() <-chan struct{} { return s.pulsed.Next() }

// AnsweredWithin reports whether the shared database answered the last pulse, at most so long ago.
func (s *Store) AnsweredWithin(age time.Duration) bool {
	p := s.lastPulse.Load()
	return p != nil && time.Since(p.received) <= age
}

// Contact returns the last period in which the shared database answered, or the zero value. It does no I/O.
func (s *Store) Contact() inspection.DatabaseContact {
	if c := s.contact.Load(); c != nil {
		return *c
	}
	return inspection.DatabaseContact{}
}

// poll reads the pulse between two heartbeats while watchers wait, and in their place while there are none.
func (s *Store) poll(ctx context.Context) {
	woken := time.Now()
	for failing, wait := false, pollEvery; syncutil.Sleep(ctx, wait); {
		if !failing && !s.changes.Awaited() && s.AnsweredWithin(idlePollEvery) {
			continue
		}
		_, err := s.readPulse(ctx, s.nodePool.db, "")
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && !failing:
			s.log.Error("the shared database does not answer", "error", err)
			failing, wait = true, 10*pollEvery
		case err == nil && failing:
			s.log.Info("the shared database answers again")
			failing, wait = false, pollEvery
		}
		if err == nil && time.Since(woken) > wakeWatchersEvery {
			woken = time.Now()
			s.changes.Notify()
		}
	}
}
