package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// StationName identifies a station by its production line and name.
type StationName struct{ Line, Station string }

// modeView is an immutable snapshot of each station's history of mode changes (setup or production). A station whose
// mode never changed has no entry.
type modeView struct {
	// stamp is the version that the station_modes table had when it was read. See serverRow.modes.
	stamp     string
	byStation map[StationName]inspection.ModeHistory
}

// modeCache keeps each station's mode in memory. It never forgets a mode change, so a station keeps its mode even if a
// database restore temporarily loses the change.
type modeCache struct {
	atomic.Pointer[modeView]
	adding sync.Mutex
}

func newModeCache() *modeCache {
	c := &modeCache{}
	c.Store(&modeView{})
	return c
}

func (c *modeCache) of(line, station string) inspection.ModeHistory {
	return c.Load().byStation[StationName{line, station}]
}

// add merges committed mode changes into the cache. After reading the whole table, pass the table's version as stamp.
// When adding only some changes, pass staleStamp to force a later reload.
func (c *modeCache) add(stamp string, changes ...inspection.ModeChange) {
	c.adding.Lock()
	defer c.adding.Unlock()
	next := &modeView{stamp: stamp, byStation: map[StationName]inspection.ModeHistory{}}
	maps.Copy(next.byStation, c.Load().byStation)
	for _, change := range changes {
		at := StationName{change.Line, change.Station}
		known := next.byStation[at]
		i, found := slices.BinarySearchFunc(known, change, func(a, b inspection.ModeChange) int {
			return cmp.Compare(b.Since, a.Since)
		})
		if !found {
			next.byStation[at] = slices.Insert(slices.Clone(known), i, change)
		}
	}
	c.Store(next)
}

// staleStamp is a version that never matches the database, so it forces the cache of modes to be reloaded.
const staleStamp = "stale"

func modeColumns(c *inspection.ModeChange) []Column {
	return []Column{
		{"line", &c.Line},
		{"station", &c.Station},
		{"since", &c.Since},
		{"mode", &c.Mode},
		{"created", &c.Created},
		{"at", TimeColumn{&c.At}},
		{"author", &c.By},
		{"reason", &c.Reason},
	}
}

var allModesQuery = SelectRows(modeColumns, "station_modes ORDER BY since")

// lastModesQuery selects each station's last change of mode.
var lastModesQuery = SelectRows(modeColumns,
	"station_modes WHERE (line, station, since) IN "+
		"(SELECT line, station, max(since) FROM station_modes GROUP BY line, station)")

func lastModeQuery(line, station string) Query[inspection.ModeChange] {
	return SelectRows(modeColumns, "station_modes WHERE line = $1 AND station = $2 ORDER BY since DESC LIMIT 1",
		line, station)
}

// refreshModes reloads every station's mode into the cache, and labels the cache with the version stamp. The caller
// must read stamp first, so that the cache is never older than its label.
func (s *Store) refreshModes(ctx context.Context, stamp string) error {
	all, err := ReadAll(ctx, s.nodePool, allModesQuery)
	if err != nil {
		return fmt.Errorf("store: read the modes of stations: %w", err)
	}
	s.w.modes.add(stamp, all...)
	return nil
}

// FollowModes keeps the cache of station modes up to date until ctx ends. When another node switches a station's mode,
// the cache is updated before the new mode takes effect. During a database outage, the cache keeps its last values.
func (s *Store) FollowModes(ctx context.Context) {
	for {
		next := s.NextPoll()
		if p := s.lastPoll.Load(); p != nil && p.server.modes != s.w.modes.Load().stamp {
			_ = s.refreshModes(ctx, p.server.modes) // Ignore an error, because the next iteration tries again.
		}
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}

// Modes returns the latest mode change of each station, unsorted. Stations that have never changed mode are left out.
// It does no I/O.
func (s *Store) Modes() (latest []inspection.ModeChange) {
	for _, history := range s.w.modes.Load().byStation {
		latest = append(latest, history.Latest())
	}
	return latest
}

// Mode returns a station's latest switch between setup and production, even if it has not taken effect yet. A station
// that has never switched is in production. Mode does no I/O.
func (s *Store) Mode(line, station string) inspection.ModeChange {
	return s.w.modes.of(line, station).Latest()
}

// ModeAt reports whether a station was in setup mode or in production when an image was captured (see
// inspection.ModeHistory.At). It is called for every frame, and does no I/O.
func (s *Store) ModeAt(line, station string, c inspection.Capture) (inspection.ModeAtCapture, inspection.Instant) {
	history := s.w.modes.of(line, station)
	if len(history) == 0 {
		return inspection.CapturedInProduction, 0
	}
	return history.At(c.AtStation(s.CaptureTime(c)))
}

// InSetup reports whether a station is in setup mode, or in the middle of a mode change. It does no I/O.
func (s *Store) InSetup(line, station string) bool {
	if len(s.w.modes.of(line, station)) == 0 {
		return false
	}
	mode, _ := s.ModeAt(line, station, inspection.Capture{Received: time.Now()})
	return mode != inspection.CapturedInProduction
}

// ChangeMode changes a station's mode, and blocks until the change is in effect. It does nothing if the station is
// already in that mode.
// The errors are:
//   - ErrInvalid for an invalid change
//   - ErrExists when creating a station that already has a mode or a result
//   - ErrStale if a newer change has already been recorded, or if the mode has changed since c.Base
func (s *Store) ChangeMode(ctx context.Context, c inspection.ModeChange) error {
	if err := c.Validate(); err != nil {
		return err
	}
	err := s.w.transact(ctx, func(t *Tx) (err error) {
		c, err = t.changeMode(c)
		return err
	})
	if err != nil {
		return fmt.Errorf("store: station %s/%s: %w", c.Line, c.Station, err)
	}
	if c.Since == 0 {
		return nil
	}
	s.w.modes.add(staleStamp, c)
	s.changes.Notify() // Wake the watchers, because retiring a station clears its alarms.
	s.DB().FollowOwnChange(ctx)
	if !s.cfg.shared() {
		return nil
	}
	// Wait until the change takes effect, plus a margin for clock differences between nodes.
	if wait := min(c.Since.Sub(s.Now()), JobOrderDelay) + JobOrderDelay/10; !syncutil.Sleep(ctx, max(wait, 0)) {
		return context.Cause(ctx)
	}
	return nil
}

// changeMode records c unless the station is already in that mode, and returns the station's latest mode change.
func (t *Tx) changeMode(c inspection.ModeChange) (inspection.ModeChange, error) {
	subject := "the mode of " + stationSubject(c.Line, c.Station)
	if err := t.checkLatestCommand(subject); err != nil {
		return c, err
	}
	last, err := lastModeQuery(c.Line, c.Station).First(t.ctx, t)
	if err == nil {
		err = cmp.Or(t.checkUnused(c, last), t.recordCommand(subject))
	}
	if err != nil {
		return c, err
	}
	// Skip the change if the station is already in this mode. Check the cache as well, because the database may have
	// lost a more recent mode change.
	known := t.w.modes.of(c.Line, c.Station).Latest()
	if cmp.Or(last.Mode, inspection.ModeProduction) == c.Mode && known.Since <= last.Since {
		return last, nil
	}
	if err := c.CheckBase(last); err != nil {
		return c, err
	}
	c.Base = nil
	c.At = t.w.wall().UTC().Truncate(time.Microsecond)
	c.Since = t.w.monotonic.now()
	if t.w.shared {
		c.Since = c.Since.Add(JobOrderDelay)
	}
	c.Since = max(c.Since, last.Since+1, known.Since+1)
	// The revision number is not needed. Calling nextRevision makes the commit save the store's clock.
	if _, err := t.nextRevision(); err != nil {
		return c, err
	}
	// The lens, light or exposure may have changed during setup, so the station should be challenged. Recording a
	// changeover makes that test due.
	// A retired station returns in production mode, so the same holds for it.
	if c.Mode != inspection.ModeSetup {
		err = t.recordChangeover(inspection.JobOrder{Line: c.Line, Station: c.Station})
	}
	if err == nil && c.Mode == inspection.ModeRemoved {
		err = t.clearAlarmsOf(c.Line, c.Station)
	}
	if err != nil {
		return c, err
	}
	_, err = t.Exec("DELETE FROM setup_failures WHERE taken < $1", int64(c.Since.Add(-setupFailureAge)))
	if err != nil {
		return c, err
	}
	t.modes = append(t.modes, c)
	return c, cmp.Or(t.insertModes(c), t.Audit(c.AuditEntry()))
}

// checkUnused refuses to create a station that already exists.
func (t *Tx) checkUnused(c, last inspection.ModeChange) error {
	if !c.Created {
		return nil
	}
	results, err := anyResultQuery(t.Dialect(), c.Line, c.Station).All(t.ctx, t)
	if err == nil && (len(results) > 0 || last.Since != 0 && last.Mode != inspection.ModeRemoved) {
		return fmt.Errorf("%w: choose another name, or switch that station's mode", inspection.ErrExists)
	}
	return err
}

func anyResultQuery(d Dialect, line, station string) Query[int] {
	return SelectValues[int]("SELECT 1 FROM "+d.Indexed("results r", "results_camera")+
		" WHERE r.line = $1 AND r.station = $2 AND "+rowByRow("r.simulated = 0")+" LIMIT 1", line, station)
}

// insertModes inserts mode changes, skipping any that already exist.
func (t *Tx) insertModes(changes ...inspection.ModeChange) error {
	for _, c := range changes {
		err := t.InsertIfNew("station_modes", []Column{
			{"line", c.Line},
			{"station", c.Station},
			{"since", int64(c.Since)},
			{"mode", string(c.Mode)},
			{"created", c.Created},
			{"at", c.At.UnixMicro()},
			{"author", c.By},
			{"reason", c.Reason},
		})
		if err != nil {
			return err
		}
	}
	if !t.w.shared || len(changes) == 0 {
		return nil
	}
	return t.Update("server", []Column{{"modes", rand.Text()}}, Column{"one", 1})
}

// readSetup prepares a query that sets *setup to true if the station is in setup mode. It asks the database, because
// this node's cache may be out of date.
func (s *Store) readSetup(line, station string, setup *bool) batchedRead {
	return lastModeQuery(line, station).then(func(last []inspection.ModeChange) {
		*setup = *setup || s.leavesInSetup(firstOrZero(last))
	})
}

// leavesInSetup reports whether a station whose last change of mode is c is in setup mode now. It still is if a switch
// to production has not taken effect yet.
func (s *Store) leavesInSetup(c inspection.ModeChange) bool {
	return c.Mode == inspection.ModeSetup || c.Since > s.Now()
}

// HasProduced reports whether a station has a result that is not simulated.
func (s *Store) HasProduced(ctx context.Context, line, station string) (bool, error) {
	results, err := ReadAll(ctx, s.queryPool, anyResultQuery(s.dialect(), line, station))
	if err != nil {
		return false, fmt.Errorf("store: look for results of %s/%s: %w", line, station, err)
	}
	return len(results) > 0, nil
}

// RecentStations returns the stations that have inspected parts since the given time, according to the statistics. The
// list is unsorted.
func (s *Store) RecentStations(ctx context.Context, since time.Time) ([]StationName, error) {
	all, err := ReadAll(ctx, s.queryPool, SelectRows(func(n *StationName) []Column {
		return []Column{{"line", &n.Line}, {"station", &n.Station}}
	}, "stats_parts WHERE step >= $1 GROUP BY line, station", stepOf(since)))
	if err != nil {
		return nil, fmt.Errorf("store: list the stations that had parts: %w", err)
	}
	return all, nil
}

// CutOffNodes returns the nodes that serve one of the station's cameras but whose lease has expired. Such a node has
// lost contact with the database, so it may not know the station's current mode.
func (s *Store) CutOffNodes(ctx context.Context, line, station string) (names []string, err error) {
	if !s.cfg.shared() {
		return nil, nil
	}
	var nodes clusterState
	err = s.nodePool.Snapshot(ctx, func(q Querier) error {
		return nodes.reads(s.w.monotonic, "WHERE line = $1 AND station = $2", line, station).run(ctx, q)
	})
	if err != nil {
		return nil, fmt.Errorf("store: read the nodes of %s/%s: %w", line, station, err)
	}
	for _, r := range nodes.registrations {
		j := nodes.journal(r.journal)
		if r.doubtUntil(j) == unboundedDoubt && !nodes.hasLease(j) && !slices.Contains(names, j.node) {
			names = append(names, j.node)
		}
	}
	return names, nil
}
