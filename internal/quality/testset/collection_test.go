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
