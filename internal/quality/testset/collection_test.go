package testset_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/proto"
)

var (
	byEve   = testset.Change{Set: own, By: "eve"}
	confirm = testset.Update{Truth: inspection.TruthGood, Use: inspection.UseTeaching}
)

func (p *plant) update(c testset.Change, u testset.Update, seqs ...uint64) error {
	_, err := p.Update(p.t.Context(), c, proto.MapSlice(seqs, func(seq uint64) string { return string(id(seq)) }), u)
	return err
}

// wantItems checks the kind and the use of the results 1, 2 and so on, each written as KIND/USE.
func (p *plant) wantItems(set string, want ...string) {
	p.t.Helper()
	_, items, err := p.Items(p.t.Context(), set)
	p.check(err)
	slices.SortFunc(items, func(a, b inspection.TestItem) int { return strings.Compare(a.ID, b.ID) })
	got := proto.MapSlice(items, func(it inspection.TestItem) string { return fmt.Sprintf("%s/%s", it.Kind, it.Use) })
	if !slices.Equal(got, want) {
		p.t.Errorf("got %q, want %q", got, want)
	}
}

// collect records a passed frame for each serial, and adds the frames without a label.
func (p *plant) collect(serials ...string) {
	for i, serial := range serials {
		seq := uint64(i + 1)
		p.inspect(seq, inspection.Pass, 100+i, func(e *inspection.Entry) {
			e.Frame.Serial = serial
			e.Frame.View = fmt.Sprint("view-", i)
			e.Frame.RunID = fmt.Sprint("run-", i%2)
		})
		p.check(p.CollectResults(p.t.Context(), byEve, []inspection.ResultID{id(seq)}))
	}
}

func TestConfirmingLabelsOnlyTheCopy(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		p.collect("A", "B", "C")
		p.decide(3, inspection.JudgedBad)
		if err := p.update(byEve, confirm, 1, 2, 3); !errors.Is(err, inspection.ErrRefused) {
			p.t.Errorf("confirming an operator's defect: got %v", err)
		}
		p.wantItems(own, "undecided/", "undecided/", "escape/")
		// Confirming takes no evidence away, so a release rule does not prevent it.
		p.store.SetReleaseRules(successor{})
		p.check(p.update(byEve, confirm, 1, 2))
		if r, err := p.store.Get(p.t.Context(), id(1)); err != nil || len(r.Dispositions) > 0 {
			p.t.Errorf("got %v, %v; want a result without a disposition", r.Dispositions, err)
		}
		p.decide(2, inspection.JudgedBad)
		p.wantItems(own, "good/teaching", "escape/teaching", "escape/")
		p.wantItems("next", "good/", "escape/", "escape/")
	})
}

func TestImagesOfOnePartHaveOneUse(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		p.store.SetSharedSerials(func(_ inspection.FrameKey, serial string) bool { return serial == "TRAY" })
		p.collect("A", "A", "TRAY", "TRAY")
		p.check(p.update(byEve, testset.Update{Truth: inspection.TruthGood, Use: inspection.UseTesting}, 1, 3))
		p.check(p.update(byEve, confirm, 2, 4))
		p.wantItems(own, "good/testing", "good/testing", "good/testing", "good/teaching")
		p.check(p.update(byEve, testset.Update{Use: inspection.UseTeaching}, 2))
		p.wantItems(own, "good/teaching", "good/teaching", "good/testing", "good/teaching")
		// An image that arrives later gets the use of its part too.
		p.inspect(5, inspection.Pass, 200, func(e *inspection.Entry) { e.Frame.Serial = "A" })
		p.check(p.CollectResults(p.t.Context(), byEve, []inspection.ResultID{id(5)}))
		p.wantItems(own, "good/teaching", "good/teaching", "good/testing", "good/teaching", "undecided/teaching")
	})
}

func TestWeakeningNeedsAReasonAndAnAdmin(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		p.collect("A", "B", "C")
		p.store.SetReleaseRules(successor{})
		marked := testset.Update{
			Truth:    inspection.TruthDefective,
			SetBoxes: true,
			Boxes:    []inspection.Box{{X2: 9, Y2: 9}},
		}
		p.check(p.update(byEve, marked, 1, 2, 3))
		admin := inspection.WithActor(p.t.Context(), inspection.Actor{Name: "anna", Role: inspection.RoleAdmin})
		withReason := testset.Change{Set: own, By: "eve", Reason: "dust"}
		for i, u := range []testset.Update{{Truth: inspection.TruthGood}, {SetBoxes: true}, {Use: inspection.UseTeaching}} {
			ids := []string{string(id(uint64(i + 1)))}
			if _, err := p.Update(p.t.Context(), withReason, ids, u); !errors.Is(err, inspection.ErrForbidden) {
				p.t.Errorf("%+v by an engineer: got %v", u, err)
			}
			if _, err := p.Update(admin, byEve, ids, u); !errors.Is(err, inspection.ErrInvalid) {
				p.t.Errorf("%+v without a reason: got %v", u, err)
			}
			_, err := p.Update(admin, withReason, ids, u)
			p.check(err)
		}
		p.wantItems(own, "false_call/", "defect/", "defect/teaching")
		overrides := slices.DeleteFunc(
			p.audited("testset.update"),
			func(e inspection.AuditEntry) bool { return !e.Override },
		)
		if len(overrides) != 3 || overrides[0].Reason != "dust" {
			p.t.Errorf("got the overrides %+v, want three with their reason", overrides)
		}
		for _, u := range []testset.Update{
			{},
			{Use: "both"},
			{Truth: inspection.TruthUndecided},
			{SetBoxes: true, Boxes: marked.Boxes},
			{Truth: inspection.TruthDefective, SetBoxes: true, Boxes: []inspection.Box{{X2: math.NaN(), Y2: 1}}},
		} {
			if err := p.update(byEve, u, 1); !errors.Is(err, inspection.ErrInvalid) {
				p.t.Errorf("%+v: got %v, want ErrInvalid", u, err)
			}
		}
	})
}

// scrap judges results bad in one bulk decision.
func (p *plant) scrap(bulk string, seqs ...uint64) {
	var targets []inspection.BulkTarget
	for _, seq := range seqs {
		r, err := p.store.Get(p.t.Context(), id(seq))
		p.check(err)
		targets = append(targets, inspection.BulkTarget{ID: r.ID, Revision: r.Revision})
	}
	d := inspection.Disposition{Bulk: bulk, Kind: inspection.JudgedBad, Operator: "anna", Comment: "scrap"}
	_, err := p.store.DisposeBulk(p.t.Context(), d, targets, false)
	p.check(err)
}

func TestScrappedPartsAreNotConfirmedAsGood(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		p.collect("A", "B", "A", "C") // The results 1 and 3 are two views of one part.
		p.scrap("first", 1)
		if err := p.update(byEve, confirm, 1); !errors.Is(err, inspection.ErrRefused) {
			p.t.Errorf("confirming a scrapped part: got %v", err)
		}
		all := []string{string(id(1)), string(id(2)), string(id(3)), string(id(4))}
		got, err := p.Update(p.t.Context(), byEve, all, confirm)
		if err != nil || !slices.Equal(got.LeftOut, []string{"A", "A"}) {
			p.t.Errorf("got %+v, %v; want both views of A left out", got, err)
		}
		p.wantItems(own, "undecided/", "good/teaching", "undecided/", "good/teaching")
		p.store.SetReleaseRules(successor{})
		p.scrap("after confirming", 2)
		_, err = p.store.WithdrawBulk(p.t.Context(), "first", "anna", nil)
		p.check(err)
		p.check(p.update(byEve, confirm, 1, 3))
		p.wantItems(own, "good/teaching", "undecided/teaching", "good/teaching", "good/teaching")
	})
}

func TestPartThatDidNotPassIsConfirmedOnlySingly(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		const pass, fail = inspection.Pass, inspection.Fail
		var all []string
		for i, f := range []struct {
			verdict inspection.Verdict
			serial  string
			change  func(*inspection.Entry)
		}{
			{pass, "good", func(*inspection.Entry) {}},
			{fail, "ejected", func(e *inspection.Entry) { e.Judgement.EjectOnly = true }},
			{pass, "ejected", func(e *inspection.Entry) { e.Frame.View = "bottom" }},
			{inspection.Review, "waiting", func(*inspection.Entry) {}},
			{fail, "new product", func(e *inspection.Entry) { e.Frame.Recipe = "predecessor" }},
		} {
			seq := uint64(i + 1)
			p.inspect(seq, f.verdict, 100+i, func(e *inspection.Entry) {
				e.Frame.Serial = f.serial
				f.change(e)
			})
			p.check(p.CollectResults(p.t.Context(), byEve, []inspection.ResultID{id(seq)}))
			all = append(all, string(id(seq)))
		}
		got, err := p.Update(p.t.Context(), byEve, all, confirm)
		if err != nil || got.Changed != 2 || len(got.LeftOut) != 3 || got.NotPassed[all[3]] != "waiting" {
			p.t.Errorf("got %+v, %v; want three images left out", got, err)
		}
		theRest := confirm
		theRest.InBulk = true
		p.check(p.update(byEve, theRest, 4))
		p.wantItems(own, "good/teaching", "undecided/", "undecided/", "undecided/", "good/teaching")
		p.check(p.update(byEve, confirm, 4))
		p.check(p.update(byEve, testset.Update{Truth: inspection.TruthDefective}, 2, 3))
		p.wantItems(own, "good/teaching", "defect/", "defect/", "good/teaching", "good/teaching")
	})
}

func TestFileOfAScrappedPartIsRecognisedWithoutAnItem(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		var scrapped, cleared string
		p.inspect(1, inspection.Pass, 100, func(e *inspection.Entry) { scrapped = e.Image.XXH128 })
		p.inspect(2, inspection.Pass, 101, func(e *inspection.Entry) { cleared = e.Image.XXH128 })
		p.scrap("bulk", 1)
		p.decide(2, inspection.JudgedGood)
		for _, c := range []struct {
			recipe, sum string
			want        bool
		}{{own, scrapped, true}, {own, cleared, false}, {"other", scrapped, false}} {
			file := inspection.TestItem{ID: "file"}
			file.Frame.Recipe = c.recipe
			file.Image.XXH128 = c.sum
			got, err := p.ShowBadParts(p.t.Context(), []inspection.TestItem{file})
			if err != nil || got[file.ID] != c.want {
				p.t.Errorf("%+v: got %v, %v", c, got, err)
			}
		}
	})
}

func TestExclusionsNeedAReasonAndAreNamedOnce(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		admin := inspection.WithActor(p.t.Context(), inspection.Actor{Name: "anna", Role: inspection.RoleAdmin})
		callBad := testset.Update{Truth: inspection.TruthDefective}
		add := func(c testset.Change, set string, use inspection.ImageUse, serial string) error {
			c.Set = set
			item := inspection.TestItem{Kind: inspection.TestGood, File: serial, Serial: serial, Use: use}
			_, err := p.AddItems(p.t.Context(), c, []inspection.TestItem{item}, func(int) (inspection.Image, error) {
				return inspection.Image{
					Format: inspection.FormatPNG,
					Data:   inspection.NewBuffer(nil, []byte(serial)),
				}, nil
			})
			return err
		}
		p.collect("A", "B", "C", "D", "E", "F", "G")
		p.store.SetReleaseRules(successor{})
		p.check(p.update(byEve, testset.Update{Truth: inspection.TruthGood}, 1, 2, 3, 4, 5, 6, 7))
		p.check(add(byEve, own+":night", "", "N"))
		for _, c := range []struct {
			name, image string
			edit        func(testset.Change) error
		}{
			{"calling a good image bad", "A", func(c testset.Change) error { return p.update(c, callBad, 1) }},
			{"removing a good image", "B", func(c testset.Change) error {
				_, err := p.Remove(admin, c, []string{string(id(2))})
				return err
			}},
			{"teaching a good image", "C", func(c testset.Change) error {
				_, err := p.Update(admin, c, []string{string(id(3))}, confirm)
				return err
			}},
			{"teaching a copy", "D", func(c testset.Change) error { return add(c, own, inspection.UseTeaching, "D") }},
			{"teaching a copy of an inherited image", "E", func(c testset.Change) error {
				return add(c, "next", inspection.UseTeaching, "E")
			}},
			{"teaching a copy from a named set", "N", func(c testset.Change) error {
				return add(c, own, inspection.UseTeaching, "N")
			}},
		} {
			if err := c.edit(byEve); !errors.Is(err, apierror.ErrNeedsReason) {
				p.t.Errorf("%s without a reason: got %v", c.name, err)
			}
			p.check(c.edit(testset.Change{Set: own, By: "eve", Reason: c.name}))
			got, err := p.Exclusions(admin, "next", own)
			if err != nil || len(got) != 1 || got[0].Reason != c.name ||
				!slices.Equal(got[0].Images, []string{c.image}) {
				p.t.Fatalf("%s: got %+v, %v; want one exclusion of %s", c.name, got, err, c.image)
			}
			p.check(p.MarkNamed(admin, "next", got[0].Entry))
		}
		// None of these is an exclusion: a new image, an operator's decision, and a count that the rule does not limit.
		p.check(add(byEve, own, inspection.UseTeaching, "new"))
		p.decide(6, inspection.JudgedBad)
		p.store.SetReleaseRules(successor{inspection.ReleaseRule{MaxFalseCalls: 1}})
		p.check(p.update(byEve, callBad, 7))
		if got, err := p.Exclusions(admin, "next", own); err != nil || len(got) > 0 {
			p.t.Errorf("got %+v, %v; want no further exclusion", got, err)
		}
	})
}
