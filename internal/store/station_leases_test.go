package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

// seesHolder waits until n sees the named node as the lease holder of station A, and returns the lease. If `take` is
// true, n keeps trying to acquire the lease meanwhile.
func (n *journalNode) seesHolder(node string, take bool) (change inspection.LeaseChange) {
	n.t.Helper()
	n.eventually(fmt.Sprintf("%s sees the holder %q", n.name, node), func() (err error) {
		if take {
			err = n.journal.Stations().Take(n.t.Context(), "L1", "A")
		}
		changes, readErr := n.journal.Stations().LastChanges(n.t.Context())
		if len(changes) != 1 || changes[0].Node != node {
			return errors.Join(fmt.Errorf("it has %+v", changes), err, readErr)
		}
		change = changes[0]
		return nil
	})
	return change
}

// request stores a PLC's request to inspect a part at station A, and returns the same RunID.
func (n *journalNode) request(serial string) string {
	r := inspection.OpenRequest{
		ArmRequest: inspection.ArmRequest{Line: "L1", Station: "A", Serial: serial},
		RunID:      inspection.ArmedRunPrefix + serial,
		Lifetime:   time.Hour,
	}
	at := n.store.CaptureTime(inspection.Capture{Received: time.Now()})
	n.commit(inspection.Entry{Key: r.Key(), Request: &r, At: at})
	return r.RunID
}

func (n *journalNode) answerRequest(serial string, v inspection.Verdict) inspection.ResultID {
	e := entryAt("A", serial, v)
	e.Frame.RunID = inspection.ArmedRunPrefix + serial
	n.commit(e)
	return e.Key.ID()
}

func (n *journalNode) hasVerdict(serial string, want inspection.Verdict) {
	n.t.Helper()
	n.eventually(fmt.Sprintf("part %s is %v", serial, want), func() error {
		run, err := interlocktest.DecidingRun(background, n.store, "L1", "A", serial)
		if err == nil && run.Verdict != want {
			n.t.Fatalf("part %s is %v, want %v", serial, run.Verdict, want)
		}
		return err
	})
}

func TestIntegrationFormerHolderIsFenced(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	b := startNode(t, db, "b")
	a := startNode(t, db, "a")
	a.connect("A")
	if change := a.seesHolder("a", true); !change.Own || change.Abrupt {
		t.Errorf("got %+v, want an own term that follows none", change)
	}
	a.request("OPEN")
	a.link.Cut(true)
	a.request("BEFORE")
	a.answerRequest("BEFORE", good)
	if a.journal.Stations().Valid() {
		t.Error("the terms of a node without a lease are certain")
	}
	// Leave half a second between the last frame and node b's takeover, so that clock uncertainty cannot blur their
	// order.
	answered := a.store.Now()
	b.eventually("time passes", func() error {
		if b.store.Now() < answered.Add(time.Second/2) {
			return inspection.ErrNotReady
		}
		return nil
	})

	if change := b.seesHolder("b", true); !change.Abrupt {
		t.Errorf("got %+v, want an abrupt term", change)
	}
	b.hasVerdict("OPEN", inspection.Undetermined)
	// Node a does not know that it has lost the lease, so it assigns the next image to its request OPEN. But node b now
	// takes the requests, and the image may show a later part.
	a.answerRequest("OPEN", bad)
	a.request("STALE")
	stale := a.answerRequest("STALE", good)
	a.link.Cut(false)
	a.seesHolder("b", false)
	b.eventually("the journal is shipped", func() error {
		_, err := b.store.Get(t.Context(), stale)
		return err
	})
	b.hasVerdict("BEFORE", good)
	b.hasVerdict("OPEN", inspection.Undetermined)
	b.hasVerdict("STALE", inspection.Undetermined)
	b.request("OWN")
	b.answerRequest("OWN", good)
	b.hasVerdict("OWN", good)
}

func TestIntegrationTermsSurviveARestore(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a := startNode(t, db, "a")
	b := startNode(t, db, "b")
	a.seesHolder("a", true)
	restore := backUp(t, server)
	a.eventually("a gives the station up", func() error {
		return a.journal.Stations().Release(t.Context(), "L1", "A")
	})
	if change := b.seesHolder("b", true); change.Abrupt {
		t.Errorf("got %+v, want a term after a release", change)
	}
	b.request("SN")
	b.answerRequest("SN", good)
	restore()
	b.hasVerdict("SN", good)
	a.seesHolder("b", false)
}

func TestIntegrationFormerHolderStaysFencedThroughARestore(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"ab", "ba"} { // Try both orders in which the nodes can ship their journals.
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			server, db := pgtest.Server(t)
			a := startNode(t, db, "a")
			b := startNode(t, db, "b")
			a.seesHolder("a", true)
			restore := backUp(t, server)
			a.connect("A")
			a.answerRequest("BEFORE", good)
			a.link.Cut(true)
			b.seesHolder("b", true)
			last := map[*journalNode]inspection.ResultID{}
			const stale = 25 // Use more runs than one transaction can invalidate (fenceBatch).
			for i := range stale {
				last[a] = a.answerRequest(fmt.Sprint("STALE", i), good)
			}
			last[b] = b.answerRequest("OWN", good)
			b.link.Cut(true)
			restore()
			for _, name := range order {
				n := map[rune]*journalNode{'a': a, 'b': b}[name]
				n.link.Cut(false)
				n.eventually("the journal is shipped", func() error {
					_, err := n.store.Get(t.Context(), last[n])
					return err
				})
			}
			a.hasVerdict("BEFORE", good)
			a.hasVerdict("OWN", good)
			for i := range stale {
				a.hasVerdict(fmt.Sprint("STALE", i), inspection.Undetermined)
			}
		})
	}
}

// A run that node a made without the station's lease must remain UNDETERMINED after a database restore. This is hard
// because node a later regains the lease. After a restore with all nodes off, the run's time is so uncertain that it
// could fall within that later lease.
func TestIntegrationFormerHolderFencesItselfAfterARestore(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a := startNode(t, db, "a")
	b := startNode(t, db, "b")
	a.seesHolder("a", true)
	restore := backUp(t, server)
	a.connect("A")
	a.link.Cut(true)
	b.seesHolder("b", true)
	a.answerRequest("STALE", good)
	a.link.Cut(false)
	a.seesHolder("b", false)
	b.kill() // Node b never comes back.
	a.seesHolder("a", true)
	a.kill()
	restore()
	a.start()
	a.hasVerdict("STALE", inspection.Undetermined)
}
