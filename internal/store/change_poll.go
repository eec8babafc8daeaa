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

// Each node polls the shared database with one cheap query, called the change poll, which shows what has changed. The
// node then rereads only that data. See ADR 0065.

const (
	// pollEvery is how often the database is polled for other nodes' commits while someone is waiting for changes.
	// Unlike PostgreSQL's NOTIFY, polling does not slow down commits or miss changes during a reconnect.
	pollEvery = 50 * time.Millisecond
	// idlePollEvery is the poll interval while nobody is waiting for changes. Such polls are rarely needed, because the
	// node's heartbeat runs the same query more often.
	idlePollEvery = heartbeatEvery + 2*pollEvery
	// wakeWatchersEvery is how often all watchers are woken without a change, to find out whether anyone is still
	// watching.
	wakeWatchersEvery = 10 * time.Second
	// maxPollAge is how long Store.Version trusts the result of the last database poll.
	maxPollAge = time.Second
	// contactBreak is the time without a successful poll after which contact with the database counts as interrupted.
	contactBreak = 1500 * time.Millisecond
)

// Topic names a group of tables that nodes cache and watch for changes. A trigger on each table records changes by
// calling the SQL function stamp_change.
type Topic string

// These are the groups of tables whose changes a node can watch.
const (
	TopicAlarms Topic = "alarms" // TopicAlarms covers alarms and their checkpoints.
	// TopicChallenges covers the state of challenges. Their settings are in TopicConfig.
	TopicChallenges   Topic = "challenges"
	TopicAudit        Topic = "audit"
	TopicClockOffsets Topic = "camera_clocks"
	TopicConfig       Topic = "config"
	TopicContainments Topic = "containments"
	TopicJobOrders    Topic = "job_orders"
	// TopicCollectRequests covers the requests to add the next frames to a collection.
	TopicCollectRequests Topic = "collect_requests"
	// TopicReplays changes when a re-inspection of stored images begins or ends.
	TopicReplays       Topic = "replays"
	TopicSharedRecords Topic = "shared_records"

	topicClockBreaks  Topic = "epochs"
	topicLeaseChanges Topic = "terms" // topicLeaseChanges covers which node serves each PLC-triggered station.
	// topicCluster signals a change to the tables from which clusterState is read. It does not signal lease renewals or
	// journal progress.
	topicCluster Topic = "cluster"
)

// changePoll is a one-row summary of the shared database, which each node polls to detect changes. Its size does not
// depend on the size of the cluster.
type changePoll struct {
	server   serverRow
	revision uint64
	// accepted changes whenever an admin declares this database to be the valid copy, for example after a restore.
	accepted int64
	// stamps is a space-separated list of TOPIC=STAMP pairs, in which a new stamp means that the topic's tables have
	// changed. A topic may appear more than once.
	stamps string

	// position is how far this node's journal has been copied to the database. Like the lease times `renewed` and
	// `expires`, it is 0 unless changePollQuery was given a journal ID.
	position         int64
	renewed, expires inspection.Instant

	received time.Time
}

func (p *changePoll) columns() []Column {
	return slices.Concat(p.server.columns(), []Column{
		{"(" + lastRevisionSQL(postgresDialect{}) + ")", &p.revision},
		{"(SELECT coalesce(string_agg(topic || '=' || stamp, ' ' ORDER BY stamp), '') FROM change_stamps)", &p.stamps},
		{"accepted", &p.accepted},
		{"coalesce(own_position, 0)", &p.position},
		{"coalesce(own_renewed, 0)", &p.renewed},
		{"coalesce(own_expires, 0)", &p.expires},
	})
}

var changePollSQL = "SELECT " + selectList(new(changePoll).columns()) + ` FROM server
	LEFT JOIN (SELECT position, renewed, expires FROM journals WHERE ` + postgresDialect{}.LiveRow("journals", "id = $1") +
	") own (own_position, own_renewed, own_expires) ON true WHERE one = 1"

// changePollQuery returns the query that nodes poll to detect changes in the database. If a journal ID is given, the
// query also reads that journal's state. It fails if the database schema is too new for this program.
func changePollQuery(journal string) Query[changePoll] {
	return NewQuery(func(rows *sql.Rows) (p changePoll, err error) {
		if err := ScanColumns(rows, p.columns()); err != nil {
			return p, err
		}
		p.received = time.Now()
		return p, p.server.check()
	}, changePollSQL, journal)
}

// version returns a token that changes whenever the topic's tables change. It also changes after every database
// restore. Otherwise a write followed by a restore could bring back the old token, and a poller would notice neither.
func (p *changePoll) version(topic Topic) string {
	version := fmt.Sprint(p.server.generation, " ", p.server.current, " ", p.accepted)
	for stamp := range strings.FieldsSeq(p.stamps) {
		if rest, ok := strings.CutPrefix(stamp, string(topic)+"="); ok {
			version += " " + rest
		}
	}
	return version
}

// pollChanges polls the database once for changes, caches the result, and wakes the goroutines that wait for changes.
func (s *Store) pollChanges(ctx context.Context, from RowSource, journal string) (changePoll, error) {
	p, err := changePollQuery(journal).One(ctx, from)
	if err != nil {
		if ctx.Err() == nil {
			s.lastPoll.Store(nil)
		}
		return p, err
	}
	s.w.seenRevision.raise(p.revision)
	contact := inspection.DatabaseContact{Last: p.received}
	if before := s.Contact(); p.received.Sub(before.Last) < contactBreak {
		contact.Length = before.Length + p.received.Sub(before.Last)
	}
	s.contact.Store(&contact)
	if last := s.lastPoll.Swap(&p); last == nil || last.revision != p.revision {
		s.changes.Notify()
	}
	s.polled.Notify()
	return p, nil
}

// Version returns a token for validating a cache of the topic's tables. Get the token before reading the tables, and
// read them again when it changes. A write on any node changes the token within about 250 ms.
//
// Version does no I/O. It returns "" on SQLite and while the shared database is unreachable.
func (s *Store) Version(topic Topic) string {
	p := s.lastPoll.Load()
	if p == nil || time.Since(p.received) > maxPollAge {
		return ""
	}
	return p.version(topic)
}

// NextPoll returns a channel that is closed when the result of Version may have changed. Call NextPoll before Version,
// so that no change is missed.
func (s *Store) NextPoll() <-chan struct{} { return s.polled.Next() }

// AnsweredWithin reports whether the last poll of the database succeeded and is no older than age.
func (s *Store) AnsweredWithin(age time.Duration) bool {
	p := s.lastPoll.Load()
	return p != nil && time.Since(p.received) <= age
}

// Contact returns the latest unbroken period during which the shared database was reachable. It returns the zero value
// if the database has never answered. It does no I/O.
func (s *Store) Contact() inspection.DatabaseContact {
	if c := s.contact.Load(); c != nil {
		return *c
	}
	return inspection.DatabaseContact{}
}

// poll checks the database for changes until ctx ends. While nobody is waiting for changes, it skips the query if the
// node's heartbeat has recently run the same query.
func (s *Store) poll(ctx context.Context) {
	woken := time.Now()
	for failing, wait := false, pollEvery; syncutil.Sleep(ctx, wait); {
		if !failing && !s.changes.Awaited() && s.AnsweredWithin(idlePollEvery) {
			continue
		}
		_, err := s.pollChanges(ctx, s.nodePool.db, "")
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
