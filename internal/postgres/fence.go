package postgres

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// FencingToken tells the current primary from a former one. Of two servers with copies of the same database, the server
// with the higher FencingToken is the current primary. See ADR 0064.
type FencingToken struct {
	System     int64  `json:"system"` // PostgreSQL's system identifier, which replicas and base backups share
	TimelineID uint32 `json:"id"`     // PostgreSQL's timeline ID, which each promotion raises
	// Accepted is when an admin last declared this copy of the database authoritative, in Unix microseconds. It is 0 if
	// that never happened.
	Accepted int64 `json:"accepted"`
}

func (t FencingToken) supersedes(other FencingToken) bool {
	return t.Accepted > other.Accepted ||
		t.Accepted == other.Accepted && t.System == other.System && t.TimelineID > other.TimelineID
}

// Position is the ID of the database on a PostgreSQL server, plus the server's fencing token. It is zero for an empty
// database.
type Position struct {
	Database     string `json:"database"` // the database's ID, shared by its replicas and backups
	FencingToken `json:"timeline"`
}

func (p Position) supersedes(other Position) bool {
	return p.Database == other.Database && p.FencingToken.supersedes(other.FencingToken)
}

// ErrFenced means that a server is no longer the primary. Either there was a failover, or an admin declared another
// copy of the database authoritative.
var ErrFenced = errors.New("the server is outdated")

// quietAfter is the longest silence from the database that counts as normal. After a longer silence, the node assumes
// that it may have missed a failover. The value must exceed the heartbeat interval.
const quietAfter = time.Second

// Fence keeps a node from using a former primary. It remembers the highest fencing tokens seen, and refuses servers
// with a lower token. It is safe for concurrent use.
type Fence struct {
	file, query string
	log         *slog.Logger
	// answered is the time of the last successful round trip, or nil if there was none.
	answered atomic.Pointer[time.Time]

	saving sync.Mutex // held while the file is written

	mu sync.Mutex
	// highest contains the newest fencing tokens, in the order seen. There can be several, because some tokens cannot
	// be compared with each other.
	highest []Position
	unsaved bool
	sockets map[net.Conn]Position
	changed syncutil.Broadcast
}

// OpenFence loads a Fence from a file, which need not exist. The argument `query` is the SQL that reads
// Position.Database and FencingToken.Accepted from a server.
func OpenFence(file, query string, log *slog.Logger) (*Fence, error) {
	f := &Fence{
		file:    file,
		query:   query,
		log:     log,
		sockets: map[net.Conn]Position{},
	}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &f.highest)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w: check that only the current primary runs, and remove the file", file, err)
	}
	return f, nil
}

// Raise records the fencing token in p, and closes the connections to servers with an older token. It ignores a token
// that is already known or outdated.
func (f *Fence) Raise(p Position) {
	defer f.save()
	f.mu.Lock()
	defer f.mu.Unlock()
	// Ignore p if it is invalid. A huge p.Accepted, for example, would fence off every real server for ever.
	valid := p.Database != "" && p.TimelineID != 0 && p.Accepted >= 0 && p.Accepted < math.MaxInt64/2
	if !valid || slices.Contains(f.highest, p) || f.check(p) != nil {
		return
	}
	f.highest = append(slices.DeleteFunc(f.highest, p.supersedes), p)
	f.unsaved = true
	for socket, at := range f.sockets {
		if p.supersedes(at) {
			delete(f.sockets, socket)
			if secure, ok := socket.(*tls.Conn); ok {
				// Close the underlying socket, because closing the TLS layer would wait for the server.
				socket = secure.NetConn()
			}
			_ = socket.Close()
		}
	}
	f.changed.Notify()
}

// save writes the fence to its file. It only logs errors, because a full disk must not stop a node from using the new
// primary. The next Raise tries again.
func (f *Fence) save() {
	f.saving.Lock()
	defer f.saving.Unlock()
	f.mu.Lock()
	highest := slices.Clone(f.highest)
	unsaved := f.unsaved
	f.unsaved = false
	f.mu.Unlock()
	if !unsaved {
		return
	}
	text, err := json.Marshal(highest)
	if err == nil {
		err = atomicfile.Write(f.file, text, 0o640)
	}
	if err != nil {
		f.log.Error("the database's timeline is not saved, so a restart forgets it: check the data disk", "error", err)
		f.mu.Lock()
		f.unsaved = true
		f.mu.Unlock()
	}
}

// Latest returns the last fencing token recorded for a database, or the zero value. The returned channel is closed when
// the Fence records another token.
func (f *Fence) Latest(database string) (FencingToken, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range slices.Backward(f.highest) {
		if p.Database == database {
			return p.FencingToken, f.changed.Next()
		}
	}
	return FencingToken{}, f.changed.Next()
}

// Check returns an error that wraps ErrFenced if p's fencing token is older than one that f has seen. A nil Fence
// accepts every token.
func (f *Fence) Check(p Position) error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.check(p)
}

func (f *Fence) check(p Position) error {
	const remedy = "if it is an old primary, switch it off; if you restored it, run 'assayd record accept'"
	for _, known := range f.highest {
		switch {
		case !known.supersedes(p):
		case known.Accepted == p.Accepted:
			return fmt.Errorf("%w: it is on timeline %d, and a failover has begun timeline %d: %s",
				ErrFenced, p.TimelineID, known.TimelineID, remedy)
		default:
			return fmt.Errorf("%w: it lacks the database that an admin accepted at %s: %s",
				ErrFenced, time.UnixMicro(known.Accepted).UTC().Format(time.RFC3339), remedy)
		}
	}
	return nil
}

// admit returns an error if the session's server has an outdated fencing token. Otherwise it registers the session's
// socket, so that Raise can close the socket after a later failover. Closing the session unregisters the socket.
func (f *Fence) admit(s *session) error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.check(s.position); err != nil {
		return fmt.Errorf("%s: %w", s.host, err)
	}
	f.sockets[s.socket] = s.position
	return nil
}

func (f *Fence) forget(s *session) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.sockets, s.socket)
}

func (f *Fence) noteAnswer() {
	if f != nil {
		f.answered.Store(new(time.Now()))
	}
}

// mayBeBehind reports whether the node may have missed a failover, because it has just started or has not heard from
// the database recently.
func (f *Fence) mayBeBehind() bool {
	if f == nil {
		return false
	}
	at := f.answered.Load()
	return at == nil || time.Since(*at) > quietAfter
}
