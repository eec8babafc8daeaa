package store

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

// reviewFixture wraps a Store for tests of the review queue. The frames that it adds are one minute apart.
type reviewFixture struct {
	*Store
	t   *testing.T
	seq uint64
}

func reviewOnSQLite(t *testing.T, test func(f *reviewFixture)) {
	test(&reviewFixture{Store: openOn(t, postgres.Config{}), t: t})
}

func reviewOnPostgres(t *testing.T, test func(f *reviewFixture)) {
	test(&reviewFixture{Store: openOn(t, pgtest.Database(t)), t: t})
}

func (f *reviewFixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *reviewFixture) add(
	serial string,
	v inspection.Verdict,
	kinds ...inspection.DispositionKind,
) inspection.Result {
	f.seq++
	key := inspection.FrameKey{Line: "L", Station: "S", Camera: "C", Session: "s", Seq: f.seq}
	f.must(f.Commit(f.t.Context(), []inspection.Entry{
		{
			Key:      key,
			Frame:    &inspection.Frame{Key: key, Serial: serial, Recipe: "r"},
			Received: time.Now().Add(time.Duration(f.seq)*time.Minute - time.Hour),
			Image:    inspection.ImageInfo{Size: 1, XXH128: fmt.Sprintf("%032x", f.seq)},
			Judgement: &inspection.Judgement{
				Verdict: v,
				Source:  inspection.SourceModel,
				Model:   inspection.ModelRef{Name: "m", Version: "1", Digest: "d"},
			},
		},
	}))
	var ds []inspection.Disposition
	for i, kind := range kinds {
		ds = append(ds, inspection.Disposition{ID: fmt.Sprint(i), Kind: kind, Operator: "Li"})
		if kind == inspection.Withdrawn {
			ds[i].Of = ds[i-1].ID
		}
	}
	r, err := f.Dispose(f.t.Context(), key.ID(), ds...)
	f.must(err)
	return r
}

func TestQueueKeepsAllPartsOfASerialInDoubt(t *testing.T) {
	reviewOnSQLite(t, testQueueKeepsAllPartsOfASerialInDoubt)
}

func TestIntegrationQueueKeepsAllPartsOfASerialInDoubt(t *testing.T) {
	reviewOnPostgres(t, testQueueKeepsAllPartsOfASerialInDoubt)
}

func testQueueKeepsAllPartsOfASerialInDoubt(f *reviewFixture) {
	f.SetPartRules(PartRules{MaxRuns: 3})
	for i, want := range []int{1, 2, 3, 4, 5} {
		f.add("E-17", inspection.Review)
		if page, err := f.List(f.t.Context(), inspection.Query{Open: true}); err != nil || page.Left != want {
			f.t.Fatalf("after %d parts: got %d waiting, %v; want %d", i+1, page.Left, err, want)
		}
	}
}

func TestQueueBulkGoodYieldsToALateFail(t *testing.T) {
	reviewOnSQLite(t, testQueueBulkGoodYieldsToALateFail)
}

func TestIntegrationQueueBulkGoodYieldsToALateFail(t *testing.T) {
	reviewOnPostgres(t, testQueueBulkGoodYieldsToALateFail)
}

func testQueueBulkGoodYieldsToALateFail(f *reviewFixture) {
	ctx := f.t.Context()
	r := f.add("a", inspection.Review)
	passInBulk := func() {
		_, err := f.DisposeBulk(ctx, inspection.Disposition{Bulk: "x", Kind: inspection.JudgedGood, Operator: "Li"},
			[]inspection.BulkTarget{{ID: r.ID, Revision: r.Revision}}, false)
		f.must(err)
	}
	passInBulk()
	for waiting, v := range []inspection.Verdict{inspection.Pass, inspection.Fail} {
		late := r.Primary()
		late.Kind = inspection.JudgementLate
		late.Verdict = v
		late.Node = v.String()
		f.must(f.Append(ctx, r.Frame.Key, late))
		passInBulk() // Repeating the bulk disposition must not override the late verdict.
		run, err := f.GetRun(ctx, r.ID)
		f.must(err)
		page, err := f.List(ctx, inspection.Query{Open: true})
		if err != nil || run.Verdict != v || page.Left != waiting {
			f.t.Fatalf("after a late %v: got %v, %d waiting, %v", v, run.Verdict, page.Left, err)
		}
	}
	_, err := f.WithdrawBulk(ctx, "x", "Li", nil)
	f.must(err)
}

func TestQueueKeepsTheImagesOfPartsHeldInBulk(t *testing.T) {
	reviewOnSQLite(t, testQueueKeepsTheImagesOfPartsHeldInBulk)
}

func TestIntegrationQueueKeepsTheImagesOfPartsHeldInBulk(t *testing.T) {
	reviewOnPostgres(t, testQueueKeepsTheImagesOfPartsHeldInBulk)
}

func testQueueKeepsTheImagesOfPartsHeldInBulk(f *reviewFixture) {
	for _, kind := range []inspection.DispositionKind{inspection.Inconclusive, inspection.JudgedBad} {
		r := f.add(string(kind), inspection.Review)
		_, err := f.DisposeBulk(f.t.Context(), inspection.Disposition{Bulk: string(kind), Kind: kind, Operator: "Li"},
			[]inspection.BulkTarget{{ID: r.ID, Revision: r.Revision}}, false)
		f.must(err)
	}
	f.add("waiting", inspection.Review)
	got := queryStrings(f.t, f.queryPool.db, "SELECT serial FROM results ORDER BY "+evictionRank+", n")
	if want := []string{"judged_bad", "inconclusive", "waiting"}; !slices.Equal(got, want) {
		f.t.Errorf("evicted in the order %v, want %v", got, want)
	}
}

func TestQueueBulkGoodSkipsFramesWithoutAnImage(t *testing.T) {
	reviewOnSQLite(t, testQueueBulkGoodSkipsFramesWithoutAnImage)
}

func TestIntegrationQueueBulkGoodSkipsFramesWithoutAnImage(t *testing.T) {
	reviewOnPostgres(t, testQueueBulkGoodSkipsFramesWithoutAnImage)
}

func testQueueBulkGoodSkipsFramesWithoutAnImage(f *reviewFixture) {
	ctx := f.t.Context()
	evicted := f.add("shed", inspection.Review)
	f.must(f.ImageIndex().ChangeStates(ctx, []images.StateChange{{ID: evicted.ID, To: inspection.ImageEvicted}}))
	key := evicted.Frame.Key
	key.Seq++
	f.must(
		f.Commit(ctx, []inspection.Entry{
			{
				Key:      key,
				Received: time.Now(),
				Gap:      &inspection.Gap{Key: key, First: key.Seq, Last: key.Seq, Reason: "lost"},
			},
		}),
	)
	gap, err := f.Get(ctx, key.ID())
	f.must(err)
	targets := []inspection.BulkTarget{
		{ID: gap.ID, Revision: gap.Revision},
		{ID: evicted.ID, Revision: evicted.Revision},
	}
	good := inspection.Disposition{Bulk: "x", Kind: inspection.JudgedGood, Operator: "Li", Comment: "sorted by hand"}
	out, err := f.DisposeBulk(ctx, good, targets, true)
	if err != nil || !slices.Equal(out.Skipped, []inspection.ResultID{gap.ID}) {
		f.t.Errorf("Good: got %+v, %v; want only the gap skipped", out, err)
	}
	out, err = f.DisposeBulk(ctx, inspection.Disposition{Bulk: "y", Kind: inspection.JudgedBad, Operator: "Li"},
		targets[:1], false)
	if err != nil || out.Recorded != 1 {
		f.t.Errorf("Bad: got %+v, %v; want it recorded", out, err)
	}
}
