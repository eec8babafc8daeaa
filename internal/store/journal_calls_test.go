package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// callEntry is like entryAt, but for a frame that has just come to node n in a unary call.
func (n *journalNode) callEntry(station, serial string, v inspection.Verdict) inspection.Entry {
	e := entryAt(station, serial, v)
	e.Key = e.Key.CameraName().CallKey(fmt.Sprint(e.Key.Seq))
	e.Frame.Key = e.Key
	n.cameras.NoteCall(e.Key, e.Frame.View)
	return e
}

// passesNewPart inspects new parts in unary calls until the interlock allows one, and returns that part's serial.
func (n *journalNode) passesNewPart(station string) (serial string) {
	n.t.Helper()
	n.eventually("a new part passes", func() error {
		serial = fmt.Sprint("new-", journalSeq.Add(1))
		if n.commit(n.callEntry(station, serial, good)); n.ask(station, serial) != yes {
			return errors.New(n.ask(station, serial))
		}
		return nil
	})
	return serial
}

func (n *journalNode) awaitDoubt(station, serial, want string) {
	n.t.Helper()
	storetest.WaitUntil(
		n.t,
		"the part is in doubt",
		func() bool { return strings.Contains(n.ask(station, serial), want) },
	)
}

func TestIntegrationCallsAtALostNodeLeaveOnlyEarlierRunsInDoubt(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := startNode(t, db, "a")
	b := startNode(t, db, "b")
	early := b.passesNewPart("A")
	beforeCut := time.Now()

	// The retest's defect reaches only node b's journal, so node b must not answer the call.
	b.link.Cut(true)
	err := b.journal.Commit(t.Context(), []inspection.Entry{b.callEntry("A", early, bad)})
	if !errors.Is(err, inspection.ErrNotReady) || !errors.Is(err, inspection.ErrJournaled) {
		t.Fatalf("a call without the database: got %v, want ErrNotReady and ErrJournaled", err)
	}
	if b.journal.AdmitCall(time.Now()) == nil {
		t.Error("node b admits a call without a lease")
	}
	a.answers("A", early, "node b may have later images")
	late := a.passesNewPart("A")
	a.answers("A", early, "node b may have later images")
	if nodes, err := a.store.CutOffNodes(background, "L1", "A"); err != nil || len(nodes) > 0 {
		t.Errorf("got %v and %v, want no node that may still judge the station's images", nodes, err)
	}

	b.link.Cut(false)
	a.answers("A", early, "FAIL")
	a.answers("A", late, yes)
	b.eventually("node b admits calls again", func() error { return b.journal.AdmitCall(time.Now()) })
	if b.journal.AdmitCall(beforeCut) == nil {
		t.Error("node b admits a call that has waited since before it lost its lease")
	}
}

func TestIntegrationCallsStayInDoubtAfterAFailoverButNotAfterARestart(t *testing.T) {
	t.Parallel()
	for name, isFailover := range map[string]bool{"restart": false, "failover": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := pgtest.Database(t)
			a := startNode(t, db, "a")
			gone, b := startNode(t, db, "gone"), startNode(t, db, "b")
			serial := gone.passesNewPart("B")
			gone.kill()
			a.awaitDoubt("B", serial, "node gone may have later images")
			a.awaitHeartbeat()
			b.passesNewPart("A")
			b.link.Cut(true)

			// Let the server look as it does after a restart or a promotion that has lost no commit. Node b's lease is
			// extended, so that it was still valid at that moment however slow this machine is.
			statements := []string{
				"UPDATE journals SET expires = (SELECT max(renewed) FROM journals) + 1000000 WHERE node = 'b'",
				"UPDATE server SET incarnation = ''",
			}
			if isFailover {
				statements = append(statements, "UPDATE server SET generation = generation || '0'")
			}
			noError(t, a.store.ExecForTest(background, statements...))

			a.passesNewPart("B")
			if isFailover {
				a.commit(a.callEntry("A", "SN", good))
				a.answers("A", "SN", "node b, which has camera L1/A/cam")
				b.link.Cut(false)
			}
			a.passesNewPart("A")
		})
	}
}
