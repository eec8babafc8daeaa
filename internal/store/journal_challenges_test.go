package store_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// challengedNode is a node whose recipe requires a challenge. It communicates with other nodes only through the
// database.
type challengedNode struct {
	*journalNode
	recipe inspection.RecipeRef
}

// challengedNodes returns two nodes that share db. Node a serves station A, which has already passed its challenge. The
// argument keys contains the challenge's YAML settings.
func challengedNodes(t *testing.T, db postgres.Config, keys string) (a, b challengedNode) {
	a.journalNode = startNode(t, db, "a")
	c := &challengedStation{t: t, s: a.store}
	c.release(keys)
	a.recipe = c.recipe
	b = challengedNode{startNode(t, db, "b"), c.recipe}
	a.refresh()
	a.connect("A")
	a.challenge(bad)
	a.refresh()
	return a, b
}

func (n challengedNode) refresh() {
	n.t.Helper()
	n.eventually("the copy is read", func() error { return n.store.RefreshChallenges(background) })
}

func (n challengedNode) entry(serial string, v inspection.Verdict) inspection.Entry {
	e := storetest.TakenNow(entryAt("A", serial, v), n.store)
	e.Judgement.Recipe = n.recipe
	return e
}

func (n challengedNode) inspect(serial string) { n.commit(n.entry(serial, good)) }

// challenge runs a challenge in which the known good part gets PASS and the known bad part gets v.
func (n challengedNode) challenge(v inspection.Verdict) {
	n.inspect("OK")
	n.commit(n.entry("BAD", v))
}

func (n challengedNode) wantStopped(want bool) {
	n.t.Helper()
	if why := n.store.Stopped(n.entry("next", good).Frame); (why != "") != want {
		n.t.Fatalf("the camera hears of the stop %q, want stopped = %v", why, want)
	}
}

func (n challengedNode) await(what string, ok func(trace.ChallengeStatus) bool) trace.ChallengeStatus {
	n.t.Helper()
	var all []trace.ChallengeStatus
	n.eventually(what, func() (err error) {
		if all, err = n.store.Challenges(background, trace.ChallengeQuery{}); len(all) != 1 || !ok(all[0]) {
			return errors.Join(err, fmt.Errorf("got %+v", all))
		}
		return nil
	})
	return all[0]
}

func hasSuspects(s trace.ChallengeStatus) bool { return len(s.Suspects) > 0 }

func isDueByRestore(s trace.ChallengeStatus) bool { return s.Cause == trace.DueRestore }

func TestIntegrationANodeJudgesChallengesWithoutTheDatabase(t *testing.T) {
	t.Parallel()
	a, b := challengedNodes(t, pgtest.Database(t), "every: 8h")
	a.link.Cut(true)
	a.challenge(good)
	a.wantStopped(true)
	a.inspect("during")
	a.challenge(bad)
	a.wantStopped(false)
	for _, view := range [][2]string{{"top", "BAD"}, {"bottom", ""}} {
		a.wantStopped(false)
		e := a.entry(view[1], good)
		e.Frame.View = view[0]
		e.SerialRead = view[1] != ""
		e.Frame.RunID = "two views"
		e.Part.Views = []string{"top", "bottom"}
		a.commit(e)
	}
	a.wantStopped(true)
	a.link.Cut(false)
	a.refresh()
	a.wantStopped(true)
	a.challenge(bad)
	a.inspect("after")
	b.answers("A", "after", yes)
	b.answers("A", "during", "was stopped")
}

func TestIntegrationAFailureInAJournalOutlastsItsChallengePart(t *testing.T) {
	t.Parallel()
	a, b := challengedNodes(t, pgtest.Database(t), "every: 8h")
	a.inspect("before")
	a.link.Cut(true)
	a.challenge(good)
	(&challengedStation{t: t, s: b.store, recipe: b.recipe}).release("")
	a.link.Cut(false)
	b.await("the failure arrives", func(s trace.ChallengeStatus) bool { return s.Stopped && hasSuspects(s) })
}

func TestIntegrationAStationThatLeavesANodeInDoubtStops(t *testing.T) {
	for _, forget := range []bool{false, true} {
		t.Run(fmt.Sprint("forget=", forget), func(t *testing.T) {
			t.Parallel()
			a, b := challengedNodes(t, pgtest.Database(t), "every: 8h")
			a.inspect("before")
			a.link.Cut(true)
			a.challenge(good)
			a.kill()
			if forget {
				b.eventually("a is forgotten", func() error { return b.store.Forget(background, "a", "ana") })
				b.refresh()
			}
			b.connect("A")
			b.wantStopped(true)
			b.inspect("unchecked")
			b.answers("A", "unchecked", "has left a node")
			b.challenge(bad)
			b.inspect("after")
			b.answers("A", "after", yes)

			a.start()
			b.await("the failure arrives", hasSuspects)
			b.answers("A", "before", "suspect")
			b.answers("A", "unchecked", "was stopped")
			b.answers("A", "after", yes)
		})
	}
}

func TestIntegrationAMoveNeedsNoCheckAfterAShutdownOrWithoutChallengeParts(t *testing.T) {
	t.Parallel()
	a, b := challengedNodes(t, pgtest.Database(t), "every: 8h")
	a.stop()
	b.connect("A")
	b.inspect("SN")
	b.answers("A", "SN", yes)
	plain := func(n challengedNode, serial string) {
		e := n.entry(serial, good)
		e.Frame.Recipe = "plain"
		e.Judgement.Recipe.Name = "plain"
		n.commit(e)
		n.answers("A", serial, yes)
	}
	plain(b, "first")
	b.kill()
	a.start()
	a.connect("A")
	a.eventually("the move is marked", func() error {
		return a.hasNumber("SELECT count(*) FROM registrations WHERE moved <> 0", 1)
	})
	plain(a, "second")
}

func (n challengedNode) hasNumber(query string, want int64) error {
	got, err := n.store.NumberForTest(background, query)
	if got != want {
		return errors.Join(err, fmt.Errorf("%s: got %d, want %d", query, got, want))
	}
	return err
}

func TestIntegrationAnOverdueStopSurvivesARestore(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a, b := challengedNodes(t, db, "after: [changeover], overdue: stop, grace: 0s")
	a.inspect("before")
	restore := backUp(t, server)
	b.eventually("the changeover", func() error {
		_, err := b.store.AddJobOrder(background, inspection.JobOrder{Line: "L1", Station: "A", Lot: "2"})
		return err
	})
	a.awaitHeartbeat()
	a.inspect("overdue")
	a.answers("A", "overdue", "is overdue")
	a.refresh()
	restore()
	a.refresh()
	a.wantStopped(true)
	b.await("the stop is back", func(s trace.ChallengeStatus) bool { return s.Stopped && isDueByRestore(s) })
	a.awaitHeartbeat()
	a.challenge(bad)
	b.answers("A", "before", yes)
	b.answers("A", "overdue", "was stopped")
}

func TestIntegrationAWaiverSurvivesARestoreWhicheverNodeShipsFirst(t *testing.T) {
	for late := range 2 {
		t.Run(fmt.Sprint(late), func(t *testing.T) {
			t.Parallel()
			server, db := pgtest.Server(t)
			a, b := challengedNodes(t, db, "every: 8h")
			restore := backUp(t, server)
			a.inspect("freed")
			a.challenge(good)
			a.inspect("stopped")
			w := waiverOf(b.await("the failure", hasSuspects).Suspects[0])
			b.eventually("the free", func() error { return b.store.FreeSuspects(background, w) })
			b.eventually("the waiver", func() error { return b.store.WaiveChallenges(background, w.ChallengeWaiver) })
			a.awaitHeartbeat()
			a.refresh()
			a.inspect("waived")
			a.answers("A", "waived", yes)
			audited, err := b.store.AuditEntries(background, inspection.AuditQuery{Action: "station"})
			noError(t, err)

			nodes := []challengedNode{a, b}
			nodes[late].link.Cut(true)
			restore()
			nodes[1-late].awaitHeartbeat()
			nodes[late].link.Cut(false)
			b.await("a check is due", isDueByRestore)
			b.answers("A", "waived", yes)
			b.answers("A", "freed", yes)
			b.answers("A", "stopped", "was stopped")
			const entries = "SELECT count(*) FROM audit_log WHERE action LIKE 'station.%'"
			noError(t, b.hasNumber(entries, 3))
			// Append the same entries again, as a node does from its local copy of the audit log. They must not be
			// duplicated.
			noError(t, b.store.AppendAudit(background, audited...))
			noError(t, b.hasNumber(entries, 3))
			noError(t, b.hasNumber("SELECT count(*) FROM alarms", 1))
			noError(t, b.hasNumber("SELECT count(*) FROM alarms WHERE cleared = 0", 0))
			noError(t, b.hasNumber("SELECT count(*) FROM check_marks WHERE until <> 0", 1))
			noError(t, b.hasNumber("SELECT count(*) FROM challenge_events WHERE kind = 'resumed'", 1))
		})
	}
}
