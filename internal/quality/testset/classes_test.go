package testset_test

import (
	"errors"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/server/apierror"
)

const (
	screw = iota + 1
	plug
	hole
)

// seats returns a recipe in which screws and plugs pass on the left, and the right region demands a screw.
func seats() *inspection.Recipe {
	return &inspection.Recipe{
		Name: own,
		Regions: []inspection.Region{
			{Name: "left", Tool: "kind", Polygon: inspection.Box{X2: 9, Y2: 9}.Polygon()},
			{Name: "right", Tool: "kind", Polygon: inspection.Box{X1: 10, X2: 19, Y2: 9}.Polygon(), Demand: "screw"},
		},
		Tools: map[string]inspection.Tool{
			"kind": {Classifier: &inspection.ClassifierRules{Classes: []inspection.SortClass{
				{Name: "screw", Number: screw, Pass: true},
				{Name: "plug", Number: plug, Pass: true},
				{Name: "hole", Number: hole},
			}}},
		},
	}
}

func classes(left, right int) testset.Update {
	return testset.Update{Recipe: seats(), Classes: map[string]int{"left": left, "right": right}}
}

func TestLabelFollowsFromTheClassesWhenTheyAreGiven(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		p.collect("A", "B", "C", "D", "E")
		p.check(p.update(byEve, testset.Update{Truth: inspection.TruthDefective}, 5))
		p.check(p.update(byEve, classes(plug, screw), 1, 5))
		p.check(p.update(byEve, classes(plug, plug), 2))
		p.check(p.update(byEve, classes(hole, 0), 3))
		p.check(p.update(byEve, classes(screw, 0), 4))
		p.wantItems(own, "good/", "defect/", "defect/", "undecided/", "defect/")

		edited := seats()
		edited.Regions[0].Name = "renamed"
		edited.Tools["kind"].Classifier.Classes[2] = inspection.SortClass{Name: "bore", Number: hole, Pass: true}
		edited.Regions = append(edited.Regions, inspection.Region{Name: "face", Tool: "surface"})
		p.check(p.update(byEve, testset.Update{Recipe: edited, Classes: map[string]int{"right": screw}}, 3, 4))
		p.wantItems(own, "good/", "defect/", "defect/", "undecided/", "defect/")
		p.decide(3, inspection.JudgedBad)
		it, err := p.Item(p.t.Context(), own, string(id(3)))
		if got := testset.ClassesOf(it, edited); err != nil || got["renamed"].Name != "bore" || len(got) != 2 {
			p.t.Errorf("got %v, %v; want the classes to outlast new names and a decision", got, err)
		}
	})
}

func TestChangingAClassFollowsTheRulesForLabels(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		want := func(what string, got, want error) {
			if !errors.Is(got, want) {
				p.t.Errorf("%s: got %v, want %v", what, got, want)
			}
		}
		withReason := testset.Change{Set: own, By: "eve", Reason: "a slip"}
		p.collect("A", "B", "C")
		p.check(p.update(byEve, testset.Update{Truth: inspection.TruthDefective}, 3))
		p.check(p.update(byEve, classes(hole, screw), 1, 2, 3))
		p.decide(2, inspection.JudgedBad)
		want("an unknown class", p.update(byEve, classes(9, screw), 1), inspection.ErrInvalid)
		want("a bad image that stays bad", p.update(byEve, classes(hole, hole), 1), apierror.ErrNeedsReason)
		p.decide(1, inspection.JudgedGood)
		p.wantItems(own, "defect/", "escape/", "defect/")
		p.check(p.update(withReason, classes(screw, screw), 1, 2, 3))
		p.wantItems(own, "false_call/", "escape/", "defect/")

		p.store.SetReleaseRules(successor{inspection.ReleaseRule{MaxFalseCalls: 1}})
		want("an engineer under a rule", p.update(withReason, classes(plug, screw), 1), inspection.ErrForbidden)
		admin := inspection.WithActor(p.t.Context(), inspection.Actor{Name: "anna", Role: inspection.RoleAdmin})
		_, err := p.Update(admin, byEve, []string{string(id(1))}, classes(plug, screw))
		want("an admin without a reason", err, apierror.ErrNeedsReason)
	})
}
