package testset_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// own names both the recipe that storetest.Entry uses and the test set that is collected automatically for it.
const own = "board"

// plant is a test fixture around a testset.Service with small limits. It keeps at most three images of each kind per
// recipe, and at most `budget` bytes of images.
type plant struct {
	*testset.Service
	t      *testing.T
	store  testset.SQLStore
	images *images.Store
	ahead  atomic.Int64 // ahead is how far the test has advanced the clock, in nanoseconds.
}

const budget = 1 << 20

func onBothDatabases(t *testing.T, test func(*plant)) {
	for _, shared := range []bool{false, true} {
		t.Run(map[bool]string{false: "SQLite", true: "PostgreSQL"}[shared], func(t *testing.T) {
			t.Parallel()
			p := &plant{t: t}
			p.store.Keeper = &testset.Keeper{OwnLimit: testset.Limit{Items: 3, Bytes: budget}}
			cfg := store.Config{Dir: t.TempDir(), Node: "a", OnDecisions: p.store.Follow}
			cfg.Now = func() time.Time { return time.Now().Add(time.Duration(p.ahead.Load())) }
			if shared {
				cfg.Shared = pgtest.Database(t)
			}
			var err error
			p.store.Store, err = store.Open(t.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
			p.check(err)
			t.Cleanup(func() { p.check(p.store.Close()) })
			p.images = storetest.OpenImages(t, p.store.Store, images.Config{
				Budget: budget,
				BeforeEviction: func(ctx context.Context, from *images.Store, ids []inspection.ResultID) {
					if err := testset.New(p.store, from).CopyImagesOf(ctx, ids); err != nil && ctx.Err() == nil {
						t.Error(err)
					}
				},
			})
			p.Service = testset.New(p.store, p.images)
			test(p)
		})
	}
}

func (p *plant) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func id(seq uint64) inspection.ResultID { return storetest.Key(seq).ID() }

// inspect records a frame, and waits until its image is on disk or evicted.
func (p *plant) inspect(seq uint64, v inspection.Verdict, size int, change func(*inspection.Entry)) {
	p.t.Helper()
	p.images.Keep(storetest.CommitWithImage(p.t, p.store.Store, seq, v, size, change))
	storetest.WaitUntil(p.t, "the image is stored", func() bool {
		return storetest.ImageState(p.t, p.store.Store, seq) != inspection.ImagePending
	})
}

func (p *plant) decide(seq uint64, kind inspection.DispositionKind) (dispositionID string) {
	p.t.Helper()
	d := inspection.Disposition{ID: rand.Text(), Kind: kind, Operator: "anna"}
	_, err := p.store.Dispose(p.t.Context(), id(seq), d)
	p.check(err)
	return d.ID
}

func (p *plant) withdraw(seq uint64, of string) {
	p.t.Helper()
	d := inspection.Disposition{ID: rand.Text(), Kind: inspection.Withdrawn, Of: of, Operator: "anna"}
	_, err := p.store.Dispose(p.t.Context(), id(seq), d)
	p.check(err)
}

// want checks the contents of the named test set. Write each expected item as KIND:SERIAL or KIND:FILE, and append "!"
// if its image is missing.
func (p *plant) want(name, want string) testset.Set {
	p.t.Helper()
	set, items, err := p.Items(p.t.Context(), name)
	p.check(err)
	var got []string
	for _, it := range items {
		text := string(it.Kind) + ":" + strings.TrimLeft(it.Frame.Serial, "SN0") + it.File
		if it.Image.State != inspection.ImageKept {
			text += "!"
		}
		got = append(got, text)
	}
	if strings.Join(got, " ") != want {
		p.t.Errorf("set %s: got %q, want %q", name, got, want)
	}
	return set
}

func (p *plant) audited(action string) (entries []inspection.AuditEntry) {
	p.t.Helper()
	entries, err := p.store.AuditEntries(p.t.Context(), inspection.AuditQuery{Action: action, Limit: 100})
	p.check(err)
	return entries
}

func TestOwnSetFollowsTheDecisions(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		for seq, v := range []inspection.Verdict{
			1: inspection.Pass, inspection.Fail, inspection.Fail, inspection.Pass, inspection.Undetermined, inspection.Fail,
		}[1:] {
			p.inspect(uint64(seq+1), v, 100, nil)
		}
		p.inspect(7, inspection.Fail, 100, func(e *inspection.Entry) { e.Frame.Simulated = true })
		p.want(own, "")
		escape := p.decide(1, inspection.Escape)
		p.decide(2, inspection.JudgedBad)
		p.decide(3, inspection.JudgedGood)
		// This frame must not be added to the set, because no model has judged it.
		p.decide(5, inspection.JudgedGood)
		p.decide(7, inspection.JudgedBad)
		inBulk := inspection.Disposition{ID: "b", Kind: inspection.JudgedBad, Operator: "anna", Bulk: "b"}
		_, err := p.store.Dispose(p.t.Context(), id(6), inBulk)
		p.check(err)
		before := p.want(own, "escape:1 defect:2 false_call:3")
		p.decide(4, inspection.JudgedGood)
		if after := p.want(own, "escape:1 defect:2 false_call:3 good:4"); after.Digest == before.Digest ||
			after.DefectDigest != before.DefectDigest {
			p.t.Errorf("a good part changed the set from %+v to %+v, want only another Digest", before, after)
		}

		added, err := p.AddMatching(
			p.t.Context(),
			testset.Change{Set: "board:all", By: "eve"},
			inspection.Query{},
		)
		if p.check(err); added.Added != 4 || added.NoTruth != 2 {
			p.t.Errorf("got %+v, want 4 added, and 2 without truth", added)
		}
		p.withdraw(1, escape)
		p.want(own, "defect:2 false_call:3 good:4")
		p.want("board:all", "defect:2 false_call:3 good:4 undecided:1")
		if got := p.audited("testset.relabel"); len(got) != 2 || got[0].Actor.Name != "anna" {
			p.t.Errorf("got %+v, want an entry of anna for each set that lost the escape", got)
		}
	})
}

func TestAddedImageThatBecomesADefectHasTheTimeOfThatDecision(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		p.inspect(1, inspection.Pass, 100, nil)
		good := p.decide(1, inspection.JudgedGood)
		_, err := p.AddMatching(p.t.Context(), testset.Change{Set: "board:all", By: "eve"}, inspection.Query{})
		p.check(err)
		p.withdraw(1, good)
		released := time.Now().Add(time.Hour)
		p.ahead.Store(int64(2 * time.Hour))
		p.decide(1, inspection.Escape)
		p.want("board:all", "escape:1")
		_, items, err := p.Items(p.t.Context(), "board:all")
		if p.check(err); items[0].By != "anna" || items[0].At.Before(released) {
			p.t.Errorf("the defect is by %s at %v, want by anna after %v", items[0].By, items[0].At, released)
		}
	})
}

func TestViewThatPassedIsNoEscapeWhereAnotherShowsTheDefect(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		for seq, view := range map[uint64]string{1: "top", 2: "bottom"} {
			p.inspect(seq, inspection.Pass, 100, func(e *inspection.Entry) {
				e.Frame.Serial = "A"
				e.Frame.View = view
				e.Part.Views = []string{"top", "bottom"}
			})
		}
		_, err := p.store.DisposePart(p.t.Context(), id(1),
			inspection.Disposition{ID: "part", Kind: inspection.JudgedBad, Operator: "anna"})
		p.check(err)
		// Both frames of the part are added, because the defect could be in either one.
		p.want(own, "escape:A escape:A")
		p.decide(2, inspection.Escape)
		p.want(own, "escape:A")
		_, err = p.Item(p.t.Context(), own, string(id(2)))
		p.check(err)
	})
}

func TestImagesOutliveEviction(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		// At this size, an image is copied in several chunks, and the disk has room for only one image.
		const size = budget * 3 / 5
		evicted := func(seq uint64) {
			storetest.WaitUntil(p.t, "eviction", func() bool {
				p.check(p.images.Retain(p.t.Context()))
				return storetest.ImageState(p.t, p.store.Store, seq) == inspection.ImageEvicted
			})
		}
		p.inspect(1, inspection.Pass, size, nil)
		p.inspect(2, inspection.Pass, size, nil)
		evicted(1)
		p.decide(1, inspection.JudgedBad)
		p.decide(2, inspection.JudgedBad)
		third := storetest.CommitWithImage(p.t, p.store.Store, 3, inspection.Fail, size, nil)
		// Review frame 3 before its image is stored, so that eviction chooses the older image.
		p.decide(3, inspection.JudgedGood)
		p.images.Keep(third)
		evicted(2) // The test set still needs image 2, so the image must be copied there before it is evicted.
		if set := p.want(own, "escape:2 escape:1! false_call:3"); set.Missing != 1 {
			p.t.Errorf("got %+v, want one image missing", set)
		}
		it, err := p.Item(p.t.Context(), own, string(id(2)))
		p.check(err)
		p.ahead.Store(int64(2 * time.Hour))
		p.check(p.store.SweepTestImages(p.t.Context()))
		im, err := p.Image(p.t.Context(), it.Image)
		if p.check(err); !bytes.Equal(im.Data.Bytes(), storetest.ImageBytes(2, size)) {
			p.t.Error("the copy differs from the image")
		}

		_, err = p.Delete(p.t.Context(), testset.Change{Set: own, By: "eve", Reason: "new fixture"})
		p.check(err)
		p.check(p.store.SweepTestImages(p.t.Context()))
		if _, err := p.Image(p.t.Context(), it.Image); !errors.Is(err, inspection.ErrNotFound) {
			p.t.Errorf("after the set is deleted: got %v, want its image gone", err)
		}
	})
}

func TestOwnSetIsBoundedAndCountsWhatItDrops(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		for seq := range uint64(5) {
			p.inspect(seq+1, inspection.Pass, 100, nil)
			p.decide(seq+1, inspection.Escape)
			if seq == 0 {
				_, err := p.AddResults(p.t.Context(), testset.Change{Set: own, By: "eve"},
					[]inspection.ResultID{id(1)})
				p.check(err)
			}
		}
		if set := p.want(own, "escape:5 escape:4 escape:3 escape:1"); set.Dropped[inspection.TestEscape] != 1 {
			p.t.Errorf("got %+v, want one escape dropped", set)
		}
		if got := p.audited("testset.drop"); len(got) != 1 || !strings.Contains(got[0].Before, string(id(2))) {
			p.t.Errorf("got %+v, want an entry that names the dropped escape", got)
		}
	})
}

func TestDefectLeavesASetOnlyWithAReason(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		ctx := p.t.Context()
		file := func(name, data string) inspection.LabelledFile {
			im := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte(data))}
			return inspection.LabelledFile{
				Name:      name,
				Defective: name[0] == 'd',
				Read:      func() (inspection.Image, error) { return im, im.Validate() },
			}
		}
		c := testset.Change{Set: "board:golden", By: "eve"}
		added, err := p.AddFiles(ctx, c, "", "", []inspection.LabelledFile{
			file("g1", "crack"), file("g2", "fine"), file("d1", "crack"), file("g3", ""),
		})
		if p.check(err); added.Added != 2 || len(added.Rejected) != 2 {
			p.t.Errorf("got %+v, want the empty file and the good copy of a defect left out", added)
		}
		p.want(c.Set, "defect:d1 good:g2")
		defect := []string{storetest.SHA256([]byte("crack"))[:32]}
		_, errRemove := p.Remove(ctx, c, defect)
		_, err = p.Delete(ctx, c)
		if !errors.Is(err, inspection.ErrInvalid) || !errors.Is(errRemove, inspection.ErrInvalid) {
			p.t.Errorf("without a reason: got %v and %v, want both refused", errRemove, err)
		}
		c.Reason = "it is dust"
		_, err = p.Remove(ctx, c, defect)
		p.check(err)
		p.want(c.Set, "good:g2")
		isOverride := func(e inspection.AuditEntry) bool {
			return e.Override && e.Reason == c.Reason && strings.Contains(e.Before, "d1")
		}
		if !slices.ContainsFunc(p.audited("testset.remove"), isOverride) {
			p.t.Errorf("got %+v, want the removal marked, with its reason", p.audited("testset.remove"))
		}
	})
}

// successor is a fake ReleaseRules. It says that every test set is protected, and that the recipe "next" replaces the
// recipe "board".
type successor struct{ rule inspection.ReleaseRule }

func (s successor) ProtectingRule(string) *inspection.ReleaseRule { return &s.rule }

func (successor) Predecessors(recipe string) []string {
	return map[string][]string{"next": {own}}[recipe]
}

func TestOnlyAnAdminTakesEvidenceFromARule(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		ctx := p.t.Context()
		p.store.SetReleaseRules(successor{})
		for seq := range uint64(3) {
			p.inspect(seq+1, inspection.Fail, 100, nil)
		}
		p.withdraw(1, p.decide(1, inspection.JudgedBad))
		p.decide(1, inspection.JudgedGood)
		p.withdraw(2, p.decide(2, inspection.JudgedGood))
		p.withdraw(3, p.decide(3, inspection.JudgedGood))
		bad := p.decide(3, inspection.JudgedBad)
		c := testset.Change{Set: own, By: "eve", Reason: "tidy up"}
		_, errRemove := p.Remove(ctx, c, []string{string(id(2))})
		_, errDelete := p.Delete(ctx, c)
		if !errors.Is(errRemove, inspection.ErrForbidden) || !errors.Is(errDelete, inspection.ErrForbidden) {
			p.t.Errorf("got %v and %v, want both forbidden", errRemove, errDelete)
		}
		p.want(own, "defect:3 defect:1 false_call:2")
		if got := p.audited("testset.keep"); len(got) != 4 {
			p.t.Errorf("got %+v, want an entry for each decision that the set did not follow", got)
		}

		admin := inspection.WithActor(ctx, inspection.Actor{Name: "anna", Role: inspection.RoleAdmin})
		undo := inspection.Disposition{ID: "undo", Kind: inspection.Withdrawn, Of: bad, Operator: "anna"}
		_, err := p.store.Dispose(admin, id(3), undo)
		p.check(err)
		_, err = p.Remove(admin, c, []string{string(id(2))})
		p.check(err)
		p.want("next", "defect:1")
		_, err = p.Item(ctx, "next", string(id(1)))
		p.check(err)
		if sets, err := p.List(ctx, "next", nil); err != nil || len(sets) != 1 || sets[0].Name != "next" {
			p.t.Errorf("got %+v, %v; want the inherited set", sets, err)
		}
	})
}
