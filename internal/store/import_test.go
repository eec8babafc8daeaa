package store_test

import (
	"bytes"
	"database/sql"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/pressly/goose/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/postgres"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func oldNode(t *testing.T) *agingNode {
	return newAgingNode(t, postgres.Config{}, "", store.ImagesConfig{})
}

func importAll(t *testing.T, s *store.Store, dirs ...string) (last store.ImportReport) {
	t.Helper()
	for _, dir := range dirs {
		var err error
		last, err = s.Import(t.Context(), dir)
		noError(t, err)
	}
	return last
}

// importTwice checks that the second import changes nothing.
func importTwice(t *testing.T, s *store.Store, dirs ...string) store.ImportReport {
	t.Helper()
	report := importAll(t, s, dirs...)
	revision, err := s.NumberForTest(t.Context(), "SELECT revision FROM changes")
	noError(t, err)
	if r := importAll(t, s, dirs...); r.Results+r.Images+r.Recipes+r.JobOrders+r.Acts != 0 {
		t.Errorf("the second import added %+v", r)
	}
	wantNumber(t, s, revision, "revision FROM changes")
	wantNumber(t, s, 0, "CAST(sum(results) AS BIGINT) - (SELECT count(*) FROM results) FROM tallies")
	wantRecount(t.Context(), t, s, "")
	return report
}

func decide(t *testing.T, s *store.Store, seq uint64, kind inspection.DispositionKind) {
	t.Helper()
	_, err := s.Dispose(
		t.Context(),
		storetest.Key(seq).ID(),
		inspection.Disposition{ID: "d", Kind: kind, Operator: "ann"},
	)
	noError(t, err)
}

func TestImportBringsEverything(t *testing.T) {
	old := oldNode(t)
	s := openShared(t, pgtest.Database(t), "a")
	ctx := t.Context()
	for _, digest := range []string{"1", "2", "1"} {
		_, err := old.s.ImportRecipe(ctx, "board", digest, []byte(digest), nil)
		noError(t, err)
	}
	old.keep(1, "FALSE-CALL", inspection.Fail)
	old.keep(2, "BAD", inspection.Fail)
	noError(t, os.WriteFile(filepath.Join(old.dir, "images", old.ref(2)), []byte("damaged"), 0o600))
	decide(t, old.s, 1, inspection.JudgedGood)
	record(
		t,
		old.s,
		inspection.Entry{
			Key:  storetest.Key(3),
			Drop: &inspection.Drop{Key: storetest.Key(3), First: 3, Last: 3, Reason: "buffer_full"},
		},
		inspection.Entry{
			Key: storetest.Key(2),
			Announcement: &inspection.Announcement{
				Verdict: inspection.Fail,
				Source:  inspection.SourceModel,
				At:      trueDate,
			},
		},
	)
	for i, at := range []*store.Store{old.s, s} {
		day := trueDate.AddDate(0, 0, i)
		_, err := at.SaveSharedRecords(
			ctx,
			inspection.SharedRecord{
				Kind:  "key",
				Name:  "both",
				Count: 5 - i,
				At:    day,
				Body:  []byte{byte(i)},
			},
			inspection.SharedRecord{
				Kind:  "key",
				Name:  day.String(),
				Count: 1,
				At:    day,
				Body:  []byte("1"),
			},
		)
		noError(t, err)
		noError(t, at.RecordJobOrders(ctx, inspection.JobOrder{Line: "L1", Station: "both", Count: 5 - i, At: day},
			inspection.JobOrder{Line: "L1", Station: day.Weekday().String(), Count: 1, At: day}))
	}
	r := importTwice(t, s, old.dir)
	if want := (store.ImportReport{
		Results:   3,
		Images:    1,
		Recipes:   3,
		JobOrders: 1,
		Acts:      1,
		Warnings:  r.Warnings,
	}); !cmp.Equal(r, want) || len(r.Warnings) != 3 {
		t.Errorf("got %+v, want %+v with warnings of an image, a key and a job order", r, want)
	}
	for seq := uint64(1); seq <= 3; seq++ {
		want, err := old.s.Get(ctx, storetest.Key(seq).ID())
		noError(t, err)
		if want.Image.Node = "a"; seq == 2 {
			want.Image.State = inspection.ImageLost
			want.Image.Ref = ""
		}
		got, err := s.Get(ctx, want.ID)
		if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(got, "Number", "Revision")); err != nil || diff != "" {
			t.Errorf("result %d: %v (-source +imported):\n%s", seq, err, diff)
		}
	}
	wantPassage(t, s, true, "FALSE-CALL")
	wantPassage(t, s, false, "BAD")
	(&agingNode{agingPC: agingPC{t: t, im: openImages(t, s, store.ImagesConfig{})}}).serves(1, true)
	old.serves(1, true)
}

func TestImportedPassHidesNoFail(t *testing.T) {
	const pass, fail = inspection.Pass, inspection.Fail
	a, b := oldNode(t), oldNode(t)
	ahead := func(e inspection.Entry) inspection.Entry { // by a wrong clock
		e.Received = time.Now().Add(aDay)
		return e
	}
	from := func(session string, e inspection.Entry) inspection.Entry {
		e.Key.Session = session
		e.Frame.Key.Session = session
		return e
	}
	view := func(name string, e inspection.Entry) inspection.Entry {
		e.Frame.View = name
		e.Part.Views = []string{"top", "bottom"}
		return from(name, e)
	}
	late := shot(21, "LATE", "2", pass)
	record(
		t,
		a.s,
		shot(1, "GOOD", "1", pass),
		shot(2, "REPAIRED", "1", fail),
		shot(3, "OVERLAP", "1", pass),
		shot(4, "CLOCK", "1", fail),
		shot(
			5,
			"MOVED",
			"1",
			fail,
		),
		shot(6, "DISPUTED", "1", fail),
		shot(7, "DOUBLE", "", fail),
		ahead(shot(9, "FAILED-HERE", "1", pass)),
		view(
			"top",
			shot(1, "SPLIT", "1", pass),
		),
		view("top", shot(2, "SPLIT-BAD", "1", pass)),
		view("top", shot(3, "HALF", "1", pass)),
		ahead(shot(10, "FAILED-THERE", "1", fail)),
		shot(11, "NAMED", "n", pass),
		shot(20, "LATE", "1", fail),
		late,
		inspection.Entry{
			Key:          storetest.Key(13),
			Announcement: &inspection.Announcement{Verdict: pass, Source: inspection.SourceModel},
		},
	)
	repair(t, a.s, "REPAIRED")
	record(t, a.s, storetest.TakenNow(from("next", shot(1, "REPAIRED", "2", pass)), a.s))
	record(
		t,
		b.s,
		shot(1, "GOOD", "1", pass),
		shot(2, "REPAIRED", "1", fail),
		shot(3, "OVERLAP", "1", fail),
		ahead(
			from("other", shot(99, "CLOCK", "2", pass)),
		),
		shot(50, "MOVED", "2", pass),
		shot(6, "DISPUTED", "1", fail),
		ahead(
			shot(8, "DOUBLE", "", pass),
		),
		view("bottom", shot(1, "SPLIT", "1", pass)),
		view("bottom", shot(2, "SPLIT-BAD", "1", fail)),
		shot(11, "", "n", pass),
		shot(12, "", "n", fail),
		shot(13, "ANNOUNCED", "1", pass),
	)
	gap := inspection.Drop{
		Key:    storetest.Key(14),
		First:  14,
		Last:   14,
		Serial: "UNSEEN",
		Reason: "buffer_full",
	}
	record(t, a.s, inspection.Entry{Key: gap.Key, Drop: &gap})
	decide(t, a.s, 14, inspection.JudgedGood)
	record(t, b.s, shot(14, "UNSEEN", "", fail))
	decide(t, a.s, 6, inspection.JudgedBad)
	decide(t, b.s, 6, inspection.JudgedGood)
	for _, dirs := range [][]string{{a.dir, b.dir}, {b.dir, a.dir}} {
		s := openShared(t, pgtest.Database(t), "a")
		record(t, s, from("here", shot(1, "FAILED-HERE", "7", fail)), from("here", shot(2, "FAILED-THERE", "7", pass)))
		importTwice(t, s, dirs...)
		wantPassage(t, s, true, "GOOD", "REPAIRED", "SPLIT", "ANNOUNCED")
		wantPassage(
			t,
			s,
			false,
			"MOVED",
			"OVERLAP",
			"CLOCK",
			"DISPUTED",
			"DOUBLE",
			"SPLIT-BAD",
			"HALF",
			"FAILED-HERE",
			"FAILED-THERE",
			"LATE",
			"NAMED",
			"UNSEEN",
		)
		repair(t, s, "FAILED-THERE", "CLOCK")
		record(t, s, storetest.TakenNow(shot(100, "FAILED-THERE", "8", pass), s),
			storetest.TakenNow(shot(101, "CLOCK", "", pass), s), shot(102, "GOOD", "8", fail))
		importAll(t, s, dirs...)
		wantPassage(t, s, true, "FAILED-THERE", "CLOCK")
		wantPassage(t, s, false, "GOOD")
	}
}

// formerMember returns the empty directory of a cluster node of schema 17, which knew the given other nodes.
func formerMember(t *testing.T, name string, others ...string) string {
	dir := t.TempDir()
	db, err := sql.Open("sqlite", filepath.Join(dir, "assay.db")+"?_synchronous=OFF")
	noError(t, err)
	defer db.Close()
	p, err := goose.NewProvider(goose.DialectSQLite3, db, os.DirFS("migrations/sqlite"))
	noError(t, err)
	_, err = p.UpTo(t.Context(), 17)
	noError(t, err)
	for _, other := range others {
		_, err = db.ExecContext(t.Context(), "INSERT INTO stores (node, id) VALUES (?1, 'id-' || ?1)", other)
		noError(t, err)
	}
	noError(t, os.WriteFile(filepath.Join(dir, "ID"), []byte("id-"+name+"\n"), 0o600))
	noError(t, os.WriteFile(filepath.Join(dir, "FORMAT"), []byte("assay-data 1\n"), 0o600))
	return dir
}

func TestImportedPartsWaitForWhatMayBeMissing(t *testing.T) {
	old := oldNode(t)
	s := openShared(t, pgtest.Database(t), "a")
	ctx := t.Context()
	record(t, old.s, shot(1, "IMPORTED", "1", inspection.Pass))
	record(t, s, shot(2, "NEW", "1", inspection.Pass))
	backup := t.TempDir()
	a := formerMember(t, "a", "b", "c")
	noError(t, store.Copy(ctx, old.dir, backup))
	before, err := os.ReadFile(filepath.Join(a, "assay.db"))
	noError(t, err)
	for _, step := range []struct {
		dir    string
		passes bool
	}{{backup, false}, {old.dir, true}, {a, false}, {formerMember(t, "b", "a", "c"), false}} {
		importAll(t, s, step.dir)
		wantPassage(t, s, step.passes, "IMPORTED")
		wantPassage(t, s, true, "NEW")
	}
	noError(t, s.WaiveImport(ctx, "c"))
	wantPassage(t, s, true, "IMPORTED")
	if after, _ := os.ReadFile(filepath.Join(a, "assay.db")); !bytes.Equal(before, after) {
		t.Error("the import changed its source")
	}
}
