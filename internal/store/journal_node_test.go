package store_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// journalNode is a test node that consists only of a store and its journal. The test can cut its connection to
// PostgreSQL.
type journalNode struct {
	t         *testing.T
	name, dir string
	link      *pgtest.Link
	store     *store.Store
	journal   *store.Journal
	cameras   *cameras.Registry
}

func startNode(t *testing.T, db postgres.Config, name string) *journalNode {
	t.Helper()
	return startNodeIn(t, db, name, t.TempDir())
}

func startNodeIn(t *testing.T, db postgres.Config, name, dir string) *journalNode {
	t.Helper()
	n := &journalNode{t: t, name: name, dir: dir, link: pgtest.NewLink(t, db)}
	n.start()
	t.Cleanup(n.kill)
	return n
}

func (n *journalNode) start() {
	n.t.Helper()
	n.link.Cut(false)
	var err error
	n.store, err = store.Open(background, store.Config{Dir: n.dir, Node: n.name, Shared: n.link.Database},
		slog.New(slog.NewTextHandler(n.t.Output(), nil)).With("node", n.name), prometheus.NewRegistry())
	noError(n.t, err)
	n.cameras = cameras.NewRegistry(nil, time.Now)
	n.journal, err = store.OpenJournal(n.t.Context(), store.JournalConfig{Cameras: n.cameras}, n.store,
		prometheus.NewRegistry())
	noError(n.t, err)
}

func (n *journalNode) stop() { noError(n.t, errors.Join(n.journal.Close(background), n.store.Close())) }

// kill simulates a crash. It cuts the connection first, so that the node cannot tell the database that it is stopping.
func (n *journalNode) kill() {
	n.link.Cut(true)
	n.stop()
}

func cameraOf(station string) inspection.FrameKey {
	return inspection.FrameKey{Line: "L1", Station: station, Camera: "cam", Session: "one"}
}

// connect connects the station's camera to the node, and waits until the camera is registered in the database.
func (n *journalNode) connect(station string) {
	n.t.Helper()
	n.cameras.Connect(cameraOf(station), "", nil).ClaimView("top")
	n.eventually("the camera is registered", func() error { return n.journal.RegisteredForTest(cameraOf(station)) })
}

var journalSeq atomic.Uint64

// entryAt returns the entry for a frame that was just captured at the station. Its part needs no other frames.
func entryAt(station, serial string, v inspection.Verdict) inspection.Entry {
	seq := journalSeq.Add(1)
	e := storetest.Entry(seq, v)
	e.Key = cameraOf(station)
	e.Key.Seq = seq
	e.Frame.Key = e.Key
	e.Frame.Serial = serial
	e.Frame.RunID = fmt.Sprint(seq)
	e.Image.XXH128 = fmt.Sprintf("%032x", seq)
	e.Received = time.Now()
	e.Frame.Capture.Received = time.Now()
	return e
}

func (n *journalNode) commit(entries ...inspection.Entry) {
	n.t.Helper()
	// Retry, as a camera would.
	n.eventually("the frame is recorded", func() error { return n.journal.Commit(n.t.Context(), entries) })
}

func (n *journalNode) measure(station, serial string, v inspection.Verdict) inspection.ResultID {
	n.t.Helper()
	e := entryAt(station, serial, v)
	n.commit(e)
	return e.Key.ID()
}

func (n *journalNode) eventually(what string, try func() error) {
	n.t.Helper()
	poll.Until(n.t, what, try)
}

const yes = "the part is PASS"

// ask asks the interlock whether a part may pass, and returns the explanation or error message.
func (n *journalNode) ask(station, serial string) string {
	got, err := askEverywhere(n.store, station, serial)
	if err != nil {
		return err.Error()
	}
	return got.Why()
}

// answers polls the interlock about a part until the answer contains want. An unexpected yes fails the test at once.
func (n *journalNode) answers(station, serial, want string) {
	n.t.Helper()
	n.eventually("part "+serial+" gets "+want, func() error {
		got := n.ask(station, serial)
		if got == yes && want != yes {
			n.t.Fatalf("part %s gets a false yes, want %q", serial, want)
		}
		if !strings.Contains(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

// passesWhenMeasured repairs the part and inspects it as good, until the interlock allows it. This can take several
// attempts, because a run counts only if it is certainly later than the failure, and clocks are imprecise.
func (n *journalNode) passesWhenMeasured(station, serial string) {
	n.t.Helper()
	n.eventually("a new measurement passes", func() error {
		_, err := n.store.Repair(background, trace.Repair{ID: rand.Text(), Serial: serial, Station: station, By: "Li"})
		if err != nil && !errors.Is(err, inspection.ErrNotFound) {
			return err
		}
		if n.measure(station, serial, good); n.ask(station, serial) != yes {
			return errors.New(n.ask(station, serial))
		}
		return nil
	})
}

// backUp copies the server's data, and returns a function that restores the copy.
func backUp(t *testing.T, server *pgserver.Server) (restore func()) {
	t.Helper()
	data := server.DataDir()
	noError(t, server.Kill())
	noError(t, exec.CommandContext(t.Context(), "cp", "-a", data, data+".old").Run())
	noError(t, server.Restart(t.Context()))
	return func() {
		copyBack := exec.CommandContext(t.Context(), "cp", "-a", data+".old", data)
		noError(t, errors.Join(server.Kill(), os.RemoveAll(data), copyBack.Run(), server.Restart(t.Context())))
	}
}
