package store_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// onOneNode runs a two-node test on SQLite, by passing the same store as both nodes.
func onOneNode(t *testing.T, test func(t *testing.T, a, b *store.Store)) {
	s := storetest.Open(t, t.TempDir())
	test(t, s, s)
}

// onTwoNodes runs a test on two stores that share a database.
func onTwoNodes(t *testing.T, test func(t *testing.T, a, b *store.Store)) {
	db := pgtest.Database(t)
	test(t, storetest.OpenShared(t, db, "a"), storetest.OpenShared(t, db, "b"))
}

// frameOfRun returns a frame with the given serial and run ID, and with a unique image checksum.
func frameOfRun(seq uint64, serial, run string, v inspection.Verdict) inspection.Entry {
	e := storetest.Entry(seq, v)
	e.Frame.Serial = serial
	e.Frame.RunID = run
	e.Image.XXH128 = fmt.Sprintf("%032x", seq)
	return e
}

func wantListed(t *testing.T, s *store.Store, q inspection.Query, want ...uint64) []inspection.Result {
	t.Helper()
	q.Ascending = true
	page, err := s.List(t.Context(), q)
	noError(t, err)
	var got []uint64
	for _, r := range page.Results {
		got = append(got, r.Frame.Key.Seq)
	}
	if !slices.Equal(got, want) || (q.Open || q.Held) && page.Left != len(want) {
		t.Fatalf("got frames %v, %d left; want %v", got, page.Left, want)
	}
	return page.Results
}

// decideFrame records a disposition about frame seq. For simplicity, the disposition's kind also serves as its ID.
func decideFrame(
	t *testing.T,
	s *store.Store,
	seq uint64,
	kind inspection.DispositionKind,
	of string,
) inspection.Result {
	t.Helper()
	r, err := s.Dispose(
		t.Context(),
		storetest.Key(seq).ID(),
		inspection.Disposition{ID: string(kind), Kind: kind, Of: of, Operator: "Wang"},
	)
	noError(t, err)
	return r
}

func TestQueueGivesAPartToOnePerson(t *testing.T) { onOneNode(t, testQueueGivesAPartToOnePerson) }

func TestIntegrationQueueGivesAPartToOnePerson(t *testing.T) {
	onTwoNodes(t, testQueueGivesAPartToOnePerson)
}

func testQueueGivesAPartToOnePerson(t *testing.T, a, b *store.Store) {
	record(t, a, frameOfRun(1, "A", "1", inspection.Fail), frameOfRun(2, "A", "1", inspection.Fail))
	var holders [8]inspection.Claim
	var g errgroup.Group
	// Let eight clients of one account race to claim the part. They use both nodes and both of the part's frames.
	for i := range holders {
		g.Go(func() (err error) {
			c := inspection.Claim{
				Result:   storetest.Key(uint64(1 + i/4)).ID(),
				Operator: "shift",
				Client:   fmt.Sprint(i),
			}
			holders[i], _, err = []*store.Store{a, b}[i%2].Claim(t.Context(), c)
			return err
		})
	}
	noError(t, g.Wait())
	winner := holders[0]
	if slices.ContainsFunc(holders[:], func(c inspection.Claim) bool { return c.Client != winner.Client }) {
		t.Fatalf("got %v, want one holder", holders)
	}
	count := func(want int, lines ...string) {
		t.Helper()
		if got, err := b.Claims(t.Context(), lines); err != nil || len(got) != want {
			t.Fatalf("lines %v: got %v, %v; want %d claims", lines, got, err, want)
		}
	}
	noError(t,
		a.RemoveClaim(t.Context(), inspection.Claim{Result: winner.Result, Operator: "Li", Client: winner.Client}))
	count(1, "L1")
	count(0, "L2")
	// Other reviewers may still decide on a part that somebody has claimed.
	decideFrame(t, b, 1, inspection.JudgedBad, "")
	noError(t, a.RemoveClaim(t.Context(), winner))
	count(0)
}

func TestQueueClaimsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.Open(t, t.TempDir())
		record(t, s, storetest.Entry(1, inspection.Fail))
		for i, step := range []struct {
			seconds   int
			who, want string
		}{{0, "Li", "Li"}, {40, "Li", "Li"}, {59, "Anna", "Li"}, {2, "Anna", "Anna"}} {
			time.Sleep(time.Duration(step.seconds) * time.Second)
			got, _, err := s.Claim(t.Context(), inspection.Claim{Result: storetest.Key(1).ID(), Operator: step.who})
			if err != nil || got.Operator != step.want {
				t.Fatalf("step %d: got %v, %v; want %s", i, got, err, step.want)
			}
		}
	})
}

func TestQueueHeldResults(t *testing.T) { onOneNode(t, testQueueHeldResults) }

func TestIntegrationQueueHeldResults(t *testing.T) { onTwoNodes(t, testQueueHeldResults) }

func testQueueHeldResults(t *testing.T, a, b *store.Store) {
	record(t, a, storetest.Entry(1, inspection.Fail), storetest.Entry(2, inspection.Review),
		storetest.Entry(3, inspection.Pass))
	decideFrame(t, a, 1, inspection.Inconclusive, "")
	wantListed(t, b, inspection.Query{Held: true}, 1)
	wantListed(t, b, inspection.Query{Held: true, Open: true})
	decideFrame(t, a, 1, inspection.JudgedGood, "")
	wantListed(t, b, inspection.Query{Held: true})
	wantListed(t, b, inspection.Query{Decided: true}, 1)
	wantListed(t, b, inspection.Query{Flagged: true}, 1, 2)
	decideFrame(t, a, 1, inspection.Withdrawn, "judged_good")
	wantListed(t, b, inspection.Query{Held: true}, 1)
}

func TestQueueDropsClearedRuns(t *testing.T) { onOneNode(t, testQueueDropsClearedRuns) }

func TestIntegrationQueueDropsClearedRuns(t *testing.T) { onTwoNodes(t, testQueueDropsClearedRuns) }

func testQueueDropsClearedRuns(t *testing.T, a, b *store.Store) {
	queue := inspection.Query{Open: true}
	record(t, a, frameOfRun(1, "A", "1", inspection.Fail), frameOfRun(2, "A", "1", inspection.Fail))
	cursor, _, err := b.Changes(t.Context(), "", queue, nil)
	noError(t, err)
	_, err = b.Repair(t.Context(), trace.Repair{Serial: "A", By: "Li"})
	noError(t, err)
	wantListed(t, b, queue, 1, 2)
	record(t, a, storetest.TakenNow(frameOfRun(100, "A", "2", inspection.Pass), a, b))
	wantListed(t, b, queue)
	var changed []inspection.Result
	_, _, err = b.Changes(
		t.Context(),
		cursor,
		inspection.Query{Flagged: true},
		func(r inspection.Result, _ string) error {
			changed = append(changed, r)
			return nil
		},
	)
	if err != nil || len(changed) != 2 || changed[0].Revision == changed[1].Revision || !changed[0].Superseded ||
		changed[0].Effective.Verdict != inspection.Fail {
		t.Fatalf("got %+v, %v; want the first run, superseded and still FAIL", changed, err)
	}
	decideFrame(t, a, 1, inspection.JudgedBad, "")
	if !decideFrame(t, a, 1, inspection.Withdrawn, "judged_bad").Superseded {
		t.Error("an undo made the run wait again")
	}
	wantListed(t, b, queue)

	// Run "1" was superseded by run "2". A late FAIL frame for run "1" makes it count again, so all of its frames
	// return to the review queue.
	late := frameOfRun(200, "A", "1", inspection.Fail)
	late.Frame.View = "bottom"
	record(t, a, late)
	wantListed(t, b, queue, 1, 2, 200)
}

func TestQueueBulkDecisionStopsAChangedResult(t *testing.T) {
	onOneNode(t, func(t *testing.T, a, b *store.Store) {
		record(t, a, storetest.Entry(1, inspection.Review))
		seen := wantListed(t, a, inspection.Query{Open: true}, 1)[0]
		decideFrame(t, b, 1, inspection.JudgedGood, "")
		bad := inspection.Disposition{Bulk: "x", Kind: inspection.JudgedBad, Operator: "Li"}
		targets := []inspection.BulkTarget{{ID: seen.ID, Revision: seen.Revision}}
		if _, err := a.DisposeBulk(t.Context(), bad, targets, false); err != nil {
			t.Fatal(err)
		}
		wantListed(t, b, inspection.Query{Verdicts: []inspection.Verdict{inspection.Fail}}, 1)
	})
}

func TestQueueBulkDecisions(t *testing.T) { onOneNode(t, testQueueBulkDecisions) }

func TestIntegrationQueueBulkDecisions(t *testing.T) { onTwoNodes(t, testQueueBulkDecisions) }

func testQueueBulkDecisions(t *testing.T, a, b *store.Store) {
	var seqs []uint64
	for seq := range uint64(20) {
		record(t, a, storetest.Entry(seq+1, inspection.Review))
		seqs = append(seqs, seq+1)
	}
	decideFrame(t, a, 1, inspection.Escape, "")
	targets := []inspection.BulkTarget{{ID: storetest.Key(99).ID(), Revision: 1}}
	for _, r := range wantListed(t, a, inspection.Query{Open: true}, seqs...) {
		targets = append(targets, inspection.BulkTarget{ID: r.ID, Revision: r.Revision})
	}
	// Change one result after it has been selected for the bulk disposition.
	decideFrame(t, b, 2, inspection.Inconclusive, "")
	for range 2 {
		out, err := a.DisposeBulk(t.Context(),
			inspection.Disposition{Bulk: "x", Kind: inspection.JudgedGood, Operator: "Li"}, targets, false)
		if err != nil || out.Recorded != 18 || len(out.Skipped) != 3 {
			t.Fatalf("got %+v, %v; want the unknown, the defective and the changed one skipped", out, err)
		}
	}
	passed := wantListed(t, b, inspection.Query{Verdicts: []inspection.Verdict{inspection.Pass}}, seqs[2:]...)
	if ds := passed[0].Dispositions; len(ds) != 1 || ds[0].Bulk != "x" {
		t.Errorf("got %+v, want one disposition of bulk decision x", ds)
	}
	if rs, err := a.DecidedResults(t.Context(), "board", inspection.Pass, 0); err != nil || len(rs) != 0 {
		t.Errorf("got %d results to learn from, %v; want none", len(rs), err)
	}
	decideFrame(t, b, 3, inspection.JudgedBad, "")
	for who, line := range map[string]string{"Wang": "L1", "Li": "L2"} {
		_, err := b.WithdrawBulk(t.Context(), "x", who, []string{line})
		if !errors.Is(err, inspection.ErrNotFound) {
			t.Errorf("undo by %s of %s: got %v, want ErrNotFound", who, line, err)
		}
	}
	for range 2 {
		if out, err := b.WithdrawBulk(t.Context(), "x", "Li", nil); err != nil || out.Recorded != 18 {
			t.Fatalf("got %+v, %v; want 18 withdrawn", out, err)
		}
	}
	wantListed(t, a, inspection.Query{Open: true}, slices.Delete(seqs, 1, 3)...)
}
