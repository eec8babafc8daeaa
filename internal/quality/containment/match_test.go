package containment

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
)

func countsEachExaminedPartOnce(t *testing.T, p *plant) {
	side := func(view string) func(*inspection.Entry) {
		return func(e *inspection.Entry) {
			e.Frame.View = view
			e.Frame.RunID = "both"
			e.Part.Views = []string{"top", "bottom"}
		}
	}
	// The two frames of one part lie on different pages of the search.
	p.measure("TWO-SIDED", defects(), defects(), side("top"))
	for i := range scopePage {
		p.measure(fmt.Sprint("CLEAN-", i), defects(), defects())
	}
	p.measure("TWO-SIDED", defects(), defects(0), side("bottom"))
	p.measure("OTHER", defects(), defects(), func(e *inspection.Entry) { e.Frame.Recipe = "lid" })
	c := p.dryRun()
	if *c.Examined != scopePage+1 || c.Affected.Parts != 1 {
		t.Errorf("got %d examined and %d affected parts, want %d and 1", *c.Examined, c.Affected.Parts, scopePage+1)
	}
	if c = p.apply(c.ID, false); *c.Examined != scopePage+1 {
		t.Errorf("got %d examined parts after the hold, want %d", *c.Examined, scopePage+1)
	}
}

func namesThatMatchNothingAreRefused(t *testing.T, p *plant) {
	ctx := t.Context()
	p.measure("A", defects(), defects(0))
	future := time.Now().Add(time.Hour)
	type scope = inspection.ContainmentScope
	for want, s := range map[string]scope{
		`lot " lot-1", so nothing would be examined: did you mean "lot-1"?`: {Lot: " lot-1"},
		`lot "week 7", so nothing would be examined: check the name`:        {Lot: "week 7"},
		`station "s1", so nothing would be examined: did you mean "S1"?`:    {Line: "L1", Station: "s1", From: p.start},
		`line "L-1", so nothing would be examined: did you mean "L1"?`:      {Line: "L-1", From: p.start},
		`recipe "bord", so nothing would be examined: did you mean "board"`: {Recipes: []string{"bord"}, From: p.start},
		"widen the time range": {Lot: "lot-1", To: p.start},
	} {
		_, err := p.PlanHold(ctx, s, "eva")
		if !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a refusal with %s", err, want)
		}
	}
	mistyped := p.replay(replay.Done, inspection.Query{Lot: "LOT-1"})
	if _, err := p.Plan(ctx, []string{mistyped}, nil, "eva"); !strings.Contains(fmt.Sprint(err), `mean "lot-1"`) {
		t.Errorf("a replay of a mistyped lot: got %v", err)
	}
	if _, err := p.Plan(ctx, []string{p.replay(replay.Done, inspection.Query{Lot: "LOT-1", Line: "L2"})},
		[]string{"L2"}, "eva"); err == nil || strings.Contains(err.Error(), "did you mean") {
		t.Errorf("got %v, want a refusal that offers no name of another line", err)
	}

	// A suspect range may have no part, and a node that is away may have the only parts of a lot.
	c, err := p.PlanHold(ctx, scope{Line: "L1", Station: "S1", From: p.start.Add(-time.Hour), To: p.start}, "eva")
	p.must(err)
	if c = p.settle(c.ID); *c.Examined != 0 {
		t.Errorf("got %d examined parts in an empty range", *c.Examined)
	}
	p.awayNodes = func(context.Context) (map[string]time.Time, error) { return map[string]time.Time{"c": p.start}, nil }
	_, err = p.PlanHold(ctx, scope{Lot: "lot-2", To: future}, "eva")
	p.must(err)
}
