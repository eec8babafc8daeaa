package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/postgres"
)

// The defaults of JournalConfig.
const (
	DefaultLease       = 2 * time.Second
	DefaultLinger      = 100 * time.Millisecond
	DefaultJournalSize = 4 << 30
)

// JournalConfig says how a node records into a shared database.
type JournalConfig struct {
	// Lease is the TTL of the node's lease in the shared database. Zero means DefaultLease. While the lease is valid,
	// the node acknowledges a frame only after PostgreSQL has committed the frame.
	Lease time.Duration
	// Size limits the journal's size in bytes. Zero means DefaultJournalSize. While there is room, the journal keeps
	// records even after they reach the database, so that it can ship them again after a database restore.
	Size int64
	// Linger is how long the states of saved images wait for a frame whose transaction they can share. Zero means
	// DefaultLinger. It must be well below half of Lease, because a node that lags by that much loses its lease.
	Linger time.Duration
	// Cameras provides the node's camera connections. If it is nil, no frame is acknowledged while the database is
	// unreachable.
	Cameras Cameras
}

// Cameras gives the journal access to the node's camera connections.
type Cameras interface {
	// Connections returns this node's open and recently closed camera connections.
	Connections() []inspection.CameraConn
	// ConnectionID returns the ID of the newest open connection for the camera and session in key, or 0. A connection
	// counts only after it has sent a real (not simulated) frame.
	ConnectionID(key inspection.FrameKey) uint64
	// SetRemote is called with the camera connections that are open on other nodes.
	SetRemote(conns []inspection.CameraConn)
}

// Journal is a node's local write-ahead log for the shared database. A background goroutine, the shipper, copies the
// journal's records to the database. The journal lets inspection continue while the database is unreachable, and is
// shipped again if the database loses commits. A Journal also renews the node's lease. It is safe for concurrent use.
// See ADR 0028.
type Journal struct {
	cfg   JournalConfig
	store *Store
	file  *journalFile
	// writer is used only to copy journal records to the database, so that other writes cannot delay the copying.
	writer *writer
	// process is a random ID for this process. It reveals when another process is using a copy of the same journal
	// file.
	process string

	// connected caches when each camera connection was opened, keyed by connection ID.
	connected map[uint64]inspection.Instant
	// cluster caches the state of all nodes. Only the heartbeat goroutine may use it.
	cluster clusterCache
	// batch controls how much is copied to the database per transaction. Only shipLoop may use it.
	batch shipmentSize

	holders StationLeases
	// moving contains the connection IDs of cameras that have failed over to this node, until the failover is
	// committed.
	moving       sync.Map
	challengeLog journalChallenges

	// relayFailed is true if the last attempt to write through another node failed. It keeps the failure from being
	// logged repeatedly.
	relayFailed atomic.Bool

	appending sync.Mutex // appending is locked while a record is written to the file.

	mu      sync.Mutex
	changed syncutil.Broadcast
	last    int64 // position of the last record in the file
	shipped int64 // shipped is the position up to which the database has all records.
	// urgent is the position up to which records must be shipped at once. Later records only have image states, which
	// may wait for the next frame. See linger.
	urgent int64
	// confirmed is the position up to which records may have been acknowledged to callers.
	confirmed int64
	// caughtUp measures the backlog: every record written before this time has reached the database.
	caughtUp time.Time
	outage   outage
	// generation is the database's generation ID at the time when journal records were last copied to it. The ID
	// changes whenever the database restarts or loses commits.
	generation string
	// attached is true if the journal's last write to the database succeeded, and nothing has failed since.
	attached bool
	renewed  inspection.Instant // renewed is the time of the last lease renewal that the database confirmed.
	// leaseEnd is an upper bound on when the lease expires. It includes renewals that got no reply, because they may
	// have succeeded.
	leaseEnd time.Time
	// registered contains the IDs of the camera connections that were written to the database with the last lease
	// renewal.
	registered map[uint64]bool
	// relay sends database writes through a node that is nearer to the database. It may be nil.
	relay Relay
	// failure is the error from the last attempt to copy records to the database, or nil.
	failure error
	// server identifies the PostgreSQL database and timeline to which records were last copied.
	server   postgres.Position
	stations stationLog
	// unwritten contains changes that are already in the database but still have to be added to the journal.
	unwritten []journalRecord
	// seen is a read-only copy of the journals table, refreshed at each heartbeat. The refresh is skipped if the
	// database has lost commits.
	seen []journalRow
	// inDoubt is the value of the stations_in_doubt metric: the number of stations that are blocked because a node is
	// unreachable.
	inDoubt int

	// offlineAnswers counts the times that the node went ahead without the database, either to acknowledge frames or to
	// answer without checking a part's earlier defects.
	offlineAnswers int

	ship, heartbeat chan struct{} // The channels ship and heartbeat wake shipLoop and heartbeatLoop respectively.
	stop            context.CancelFunc
	work            sync.WaitGroup
	closing         sync.Once
}

// journalRecord is one record of the journal. It is stored as JSON and read by later versions, so its JSON keys
// must never change. TestJSONEncodingIsStable pins them.
type journalRecord struct {
	// LastClockBreak is the start of the latest clock break that was known when the record was written. It shows which
	// jumps the record's times must still be corrected for.
	LastClockBreak inspection.Instant       `json:"epoch,omitempty"`
	Entries        []inspection.Entry       `json:"entries,omitempty"`
	Marks          []journalImageState      `json:"marks,omitempty"`
	Orders         []inspection.JobOrder    `json:"orders,omitempty"`
	Modes          []inspection.ModeChange  `json:"modes,omitempty"`
	Challenges     challengeRecord          `json:"checks,omitzero"`
	LeaseChanges   []inspection.LeaseChange `json:"terms,omitempty"`
	Receipt        *receipt                 `json:"receipt,omitempty"`
}

// OpenJournal opens the journal in the store's data directory. The store must use a shared database. OpenJournal blocks
// until all existing records have reached the database and the node has its lease, or until ctx ends. The caller must
// close the journal before closing the store.
func OpenJournal(ctx context.Context, cfg JournalConfig, s *Store, reg prometheus.Registerer) (_ *Journal, err error) {
	if !s.cfg.shared() {
		return nil, fmt.Errorf("%w: a journal needs a shared database: set record.url", inspection.ErrInvalid)
	}
	cfg.Lease = cmp.Or(cfg.Lease, DefaultLease)
	cfg.Linger = cmp.Or(cfg.Linger, DefaultLinger)
	cfg.Size = cmp.Or(cfg.Size, DefaultJournalSize)
	j := &Journal{
		cfg:       cfg,
		store:     s,
		process:   rand.Text(),
		ship:      make(chan struct{}, 1),
		heartbeat: make(chan struct{}, 1),
	}
	if j.file, j.last, j.shipped, err = openJournalFile(ctx, s.cfg); err != nil {
		return nil, fmt.Errorf("store: open the journal: %w", err)
	}
	j.confirmed = j.last
	j.urgent = j.last
	j.stations = newStationLog(j.last)
	j.holders.init(j)
	j.challengeLog.recent = map[challengeStation][]inspection.Entry{}
	j.connected = map[uint64]inspection.Instant{}
	if err := j.renameIfCopy(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("store: open the journal: %w", err), j.file.db.Close())
	}
	j.writer = newWriter(s.sessions.Open(s.cfg.Shared, 1, max(shortTimeout, 2*cfg.Lease)), s.cfg)
	j.writer.monotonic = s.w.monotonic
	j.writer.deadlines = s.w.deadlines
	j.writer.lockQueue = s.w.lockQueue
	j.writer.challenges = s.w.challenges
	j.writer.seenRevision = s.w.seenRevision
	j.writer.modes = s.w.modes
	j.writer.vetoes = s.w.vetoes
	j.writer.duplicates = s.w.duplicates
	j.writer.metrics = s.w.metrics
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	j.stop = stop
	j.work.Go(func() { j.shipLoop(background) })
	j.work.Go(func() { j.heartbeatLoop(background) })
	j.work.Go(func() { j.maintain(background) })
	if err := j.await(ctx, func() bool { return j.renewed != 0 }); err != nil {
		return nil, errors.Join(fmt.Errorf("store: ship the journal: %w", err), j.Close(ctx))
	}
	s.w.journal.Store(j)
	// Refresh the cached station state, because the shipped records may include a failed challenge.
	s.DB().FollowOwnChange(ctx)
	j.registerMetrics(reg)
	return j, nil
}

// Commit durably records entries on a cluster node, like Store.Commit. It writes them to the local journal, and then
// waits for the shared database:
//   - Normally it waits until the database has the entries, and has registered their cameras as connected to this node.
//   - Once this node's lease has expired, the journal alone is enough. This is safe because all nodes then refuse any
//     part that this node's registered cameras may have seen.
//
// Commit returns ErrNotReady if the database is unreachable, and an entry came in a unary call or its camera's current
// connection is not registered. It returns ErrDiskFull if the journal cannot be written. If the entries were written to
// the journal before Commit failed, the error also wraps ErrJournaled.
func (j *Journal) Commit(ctx context.Context, entries []inspection.Entry) (err error) {
	began := time.Now()
	defer func() { j.store.m.observeCommit(len(entries), began, err) }()
	if _, err := prepare(entries); err != nil {
		return fmt.Errorf("store: %w", err)
	}
	j.mu.Lock()
	// Fail early if this node cannot acknowledge the frames. The camera will resend them, and writing every attempt
	// could fill the journal.
	if j.isLeaseOver() && j.isBehind() {
		err = j.checkRegistered(entries)
	}
	if j.anyAwaitsRegistration(entries) {
		signal(j.heartbeat)
	}
	j.mu.Unlock()
	if err != nil {
		return err
	}
	record := j.newRecord(entries)
	position, err := j.append(ctx, record)
	if err != nil {
		return err
	}
	j.store.w.diskFull.Store(false)
	challengeParts := j.noteWrongChallengeParts(position, record.Entries)
	aborted := j.await(ctx, func() bool {
		if err = nil; j.shipped < position {
			if !j.isLeaseOver() {
				return false
			}
			if hasCall(entries) {
				// The record may show a defect, so the lease must not return, and end the doubts, before it is shipped.
				j.confirmed = max(j.confirmed, position)
				err = errCallNotShipped
				return true
			}
			if err = j.checkRegistered(entries); err != nil {
				return j.isBehind()
			}
			j.offlineAnswers++
		} else if j.anyAwaitsRegistration(entries) {
			err = errNotRegistered
			return time.Since(began) > j.cfg.Lease
		}
		j.confirmed = max(j.confirmed, position)
		return true
	})
	if err = cmp.Or(aborted, err, j.adoptChallengeRuns(ctx, position, challengeParts)); err != nil {
		return fmt.Errorf("%w; %w", err, inspection.ErrJournaled)
	}
	return nil
}

// newRecord builds a journal record for entries. Their capture times are based on this process's monotonic clock, which
// means nothing after a restart, so newRecord converts them to cluster time.
func (j *Journal) newRecord(entries []inspection.Entry) journalRecord {
	clock := j.store.w.monotonic.Load()
	r := journalRecord{LastClockBreak: clock.lastBreak(), Entries: slices.Clone(entries)}
	for i := range r.Entries {
		e := &r.Entries[i]
		e.At = clock.entryCaptureTime(e)
		e.Received = cmp.Or(e.Received, j.store.cfg.Now())
		if omitted("age") {
			e.At = clock.captureTime(inspection.Capture{Received: time.Now()})
		}
	}
	return r
}

// isBehind reports whether copying records to the database is failing or lagging. The caller must hold j.mu.
func (j *Journal) isBehind() bool {
	return j.failure != nil || j.shipped < j.last && time.Since(j.caughtUp) > j.cfg.Lease
}

// isLeaseOver reports whether the lease has expired. The caller must hold j.mu.
func (j *Journal) isLeaseOver() bool {
	return !time.Now().Before(j.leaseEnd) || omitted("lease")
}

// checkRegistered returns an error unless each entry's camera is registered in the database as connected to this node.
// Only such entries may be acknowledged during a database outage.
//
// The registration must be for the current connection, because the camera may have used another node between
// connections. The caller must hold j.mu.
func (j *Journal) checkRegistered(entries []inspection.Entry) error {
	// After a database failover, treat every camera as unregistered, because the new primary may have lost recent
	// registrations.
	if j.store.Fence().Check(j.server) != nil && !omitted("generation") {
		return fmt.Errorf("%w: the shared database has failed over, and this node has not reached the new primary: "+
			"frames are recorded when it does", inspection.ErrNotReady)
	}
	newest := map[inspection.FrameKey]uint64{}
	for _, c := range j.connections() {
		if !c.Closed {
			newest[c.Key] = max(newest[c.Key], c.ID)
		}
	}
	covered := func(key inspection.FrameKey) bool {
		if key.Camera != inspection.ArmingCamera {
			return j.registered[newest[key]]
		}
		// This entry comes from a PLC, not from a camera. Accept it if any camera of its station is registered, because
		// other nodes then know that this journal may contain results for the station.
		for camera, id := range newest {
			if camera.Line == key.Line && camera.Station == key.Station && j.registered[id] {
				return true
			}
		}
		return false
	}
	for _, e := range entries {
		// Simulated frames need no registered camera. Setup-mode frames do, although they also have Simulated set: the
		// station may have returned to production without this node knowing.
		simulated := e.Simulated && (e.Frame == nil || !e.Frame.IsSetup()) && (e.Gap == nil || e.Gap.Setup == 0)
		if !covered(e.Key.ConnectionKey()) && !simulated && !omitted("registration") {
			return fmt.Errorf(
				"%w: the shared database is unreachable, and camera %s connected after this node last reached it: "+
					"its frames are recorded when the database is back",
				inspection.ErrNotReady,
				e.Key.CameraName(),
			)
		}
	}
	return nil
}

func (j *Journal) connections() []inspection.CameraConn {
	if j.cfg.Cameras == nil {
		return nil
	}
	return j.cfg.Cameras.Connections()
}

// append writes a record to the journal file, and wakes the goroutine that copies records to the database.
func (j *Journal) append(ctx context.Context, r journalRecord) (position int64, err error) {
	body, err := json.Marshal(r)
	if err != nil {
		return 0, fmt.Errorf("%w: store: encode for the journal: %w", inspection.ErrInvalid, err)
	}
	j.appending.Lock()
	defer j.appending.Unlock()
	j.mu.Lock()
	position = j.last + 1
	shipped := j.shipped
	j.mu.Unlock()
	err = j.file.append(ctx, position, shipped, body)
	if j.store.w.trackDiskFull(err); err != nil {
		return 0, fmt.Errorf("store: write the journal: %w", err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.shipped == j.last {
		j.caughtUp = time.Now()
	}
	j.stations.add(position, r, time.Now())
	j.last = position
	if len(r.Marks) == 0 {
		j.urgent = position
	}
	isCommitted := r.Receipt != nil || len(r.Orders)+len(r.Modes)+len(r.LeaseChanges)+len(r.Challenges.Audit) > 0
	if isCommitted || len(r.Challenges.Failed) > 0 {
		j.confirmed = position
	}
	signal(j.ship)
	return position, nil
}

// flush ships the records that are in the journal now, and waits for that until the node's lease expires.
func (j *Journal) flush(ctx context.Context) error {
	j.mu.Lock()
	last := j.last
	j.urgent = last
	j.mu.Unlock()
	signal(j.ship)
	leased, cancel := j.whileLeased(ctx)
	defer cancel()
	return j.await(leased, func() bool { return j.shipped >= last })
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// notify wakes all goroutines that are blocked in j.await. The caller must hold j.mu.
func (j *Journal) notify() {
	j.changed.Notify()
}

// await blocks until the condition `done` returns true or ctx ends. The condition is evaluated with j.mu held. It is
// also polled periodically, so it may depend on the current time.
func (j *Journal) await(ctx context.Context, done func() bool) error {
	for {
		j.mu.Lock()
		ok := done()
		changed := j.changed.Next()
		j.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Lookup is like Store.Lookup, but returns ErrNotFound while the database is unreachable. This makes a resent frame
// look new, so it is inspected again. That is harmless, because both judgements end up in the same result.
func (j *Journal) Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error) {
	limited, cancel := j.whileLeased(ctx)
	defer cancel()
	j.registerSoon(key)
	r, err := j.store.Lookup(limited, key)
	// A successful lookup acknowledges the frame, just as Commit does. So first wait until the database shows that the
	// camera is connected to this node.
	if err == nil {
		err = j.awaitRegistration(limited, key)
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, inspection.ErrNotFound) {
		return inspection.Result{}, fmt.Errorf("store: frame: %w", inspection.ErrNotFound)
	}
	return r, err
}

// ImageBefore is like Store.ImageBefore, but finds no image while the database is unreachable.
func (j *Journal) ImageBefore(ctx context.Context, key inspection.FrameKey) (inspection.RecordedImage, error) {
	limited, cancel := j.whileLeased(ctx)
	defer cancel()
	last, _ := j.store.ImageBefore(limited, key)
	return last, ctx.Err()
}

// IdentifiesPart calls Store.IdentifiesPart.
func (j *Journal) IdentifiesPart(f *inspection.Frame) bool { return j.store.IdentifiesPart(f) }

// Resend reports whether an image was already recorded, like Store.Resend. If the database is unreachable, it gives up
// when the node's lease expires.
func (j *Journal) Resend(ctx context.Context, f *inspection.Frame, xxh128 string) inspection.Resend {
	limited, cancel := j.whileLeased(ctx)
	defer cancel()
	return j.store.Resend(limited, f, xxh128)
}

// whileLeased returns a context that ends when the node's lease expires. After that, the node handles frames without
// waiting for the database.
func (j *Journal) whileLeased(ctx context.Context) (context.Context, context.CancelFunc) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return context.WithDeadline(ctx, j.leaseEnd)
}

// Close copies the remaining records to the database and releases the node's lease, so that no station waits for this
// node. If the database is unreachable, Close logs a warning, and the records are copied at the next start.
// Commit must not be called during or after Close. Close is idempotent.
func (j *Journal) Close(ctx context.Context) (err error) {
	j.closing.Do(func() {
		j.store.w.journal.Store(nil)
		ctx, cancel := context.WithTimeout(ctx, max(shortTimeout, 2*j.cfg.Lease))
		defer cancel()
		_ = j.await(ctx, func() bool {
			return j.shipped == j.last || j.failure != nil
		}) // If records are left over, writeLease below fails.
		j.stop()
		j.work.Wait()
		last := lease{
			generation:  j.generation,
			position:    j.last,
			renewed:     j.renewed,
			register:    true,
			lastProcess: j.stations.stopped(j.file.starts).encode(),
		}
		if err := j.writeLease(ctx, last); err != nil {
			j.store.log.Warn("the lease was not released: parts of this node's stations wait until it is started again",
				"unshipped_records", j.last-j.shipped, "error", err)
		}
		err = errors.Join(j.writer.close(), j.file.db.Close())
	})
	return err
}
