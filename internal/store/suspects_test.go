package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/quality/containment"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func waiverOf(r trace.SuspectRange) trace.SuspectWaiver {
	w := trace.ChallengeWaiver{Line: r.Line, Station: r.Station, By: "ana", Reason: "dust"}
	return trace.SuspectWaiver{ChallengeWaiver: w, ID: r.ID}
}

func (c *challengedStation) free(r trace.SuspectRange) {
	c.t.Helper()
	noError(c.t, c.s.FreeSuspects(c.t.Context(), waiverOf(r)))
}

func (c *challengedStation) wantSuspects(ranges int) []trace.SuspectRange {
	c.t.Helper()
	got := c.want(trace.PhaseGood, false).Suspects
	if len(got) != ranges {
		c.t.Fatalf("got the suspect ranges %+v, want %d", got, ranges)
	}
	return got
}

// contain records a decision to put all parts in scope on hold (a containment). It does not run the background work
// that updates the individual parts.
func (c *challengedStation) contain(id string, scope inspection.ContainmentScope) {
	c.t.Helper()
	ctx := c.t.Context()
	step := containment.Step{By: "ana", Reason: "lamp", At: time.Now()}
	plan := containment.Containment{ID: id, Scope: scope, HoldsUnjudged: true, Created: step}
	noError(c.t, containments(c.s).CreateContainment(ctx, plan))
	page, err := containments(c.s).NextInScope(ctx, id)
	noError(c.t, err)
	var listed []containment.Listing
	for i := range page.Results {
		listed = append(listed, containment.Listing{Result: &page.Results[i]})
	}
	noError(c.t, containments(c.s).ListInScope(ctx, page, listed))
	noError(c.t, containments(c.s).ApplyContainment(ctx, id, true, step))
}

var suspectTests = map[string]func(*challengedStation){
	"OnlyAFreeLetsThemPass":     onlyAFreeLetsSuspectsPass,
	"AHoldTakesOverWithoutAGap": aHoldTakesOverWithoutAGap,
	"EveryStationRefusesThem":   everyStationRefusesSuspects,
}

func TestSuspects(t *testing.T) {
	for name, test := range suspectTests {
		t.Run(name, func(t *testing.T) { test(newChallengedStation(t, "every: 8h")) })
	}
}

func TestIntegrationSuspectsOnAllNodes(t *testing.T) {
	for name, test := range suspectTests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, db := pgtest.Server(t)
			c := &challengedStation{
				t:         t,
				s:         storetest.OpenShared(t, db, "a"),
				interlock: storetest.OpenShared(t, db, "b"),
			}
			c.release("every: 8h")
			test(c)
		})
	}
}

func onlyAFreeLetsSuspectsPass(c *challengedStation) {
	t := c.t
	c.inspect("first", inspection.Pass)
	c.inspect("again", inspection.Pass)
	unnamed := c.inspect("", inspection.Pass)
	c.inspect("BAD", inspection.Pass)
	// The bad challenge part wrongly passes again. The station has already stopped, so this must not add another range
	// of suspect parts.
	c.inspect("BAD", inspection.Pass)
	c.passChallenge()
	c.inspect("proven", inspection.Pass)
	c.passChallenge()
	c.inspect("second", inspection.Pass, func(e *inspection.Entry) { e.Frame.Recipe = "plain" })
	c.inspect("OK", inspection.Fail)
	w := waiverOf(c.want(trace.PhaseFailed, true).Suspects[0])
	noError(t, c.s.WaiveChallenges(t.Context(), w.ChallengeWaiver))
	c.release("")
	ranges := c.wantSuspects(2)
	c.wantRefusal("proven", "")
	for _, serial := range []string{"first", "again", "second"} {
		c.wantRefusal(serial, interlock.RefusalSuspect)
	}
	again := c.inspect("again", inspection.Pass, func(e *inspection.Entry) { e.Frame.RunID = "2" })
	c.wantRefusal("again", interlock.RefusalSuspect)
	if veto, err := c.s.Veto(t.Context(), again.Frame.Key, true); veto.Reason != inspection.ReasonSuspect {
		t.Errorf("a suspect that is measured again: got the veto %+v (%v), want SUSPECT", veto, err)
	}
	if veto, err := c.s.Veto(t.Context(), unnamed.Frame.Key, false); veto.Reason != inspection.ReasonSuspect {
		t.Errorf("a suspect without a serial that is sent again: got the veto %+v (%v), want SUSPECT", veto, err)
	}
	c.inspect("new", inspection.Pass)
	c.wantRefusal("new", "")

	w.Line = "other"
	if err := c.s.FreeSuspects(t.Context(), w); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("the range of another line: got %v, want ErrNotFound", err)
	}
	w.Reason = " "
	if err := c.s.FreeSuspects(t.Context(), w); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("without a reason: got %v, want ErrInvalid", err)
	}
	c.free(ranges[1])
	c.free(ranges[1])
	c.wantSuspects(1)
	c.wantRefusal("second", "")
	c.wantRefusal("first", interlock.RefusalSuspect)
	const frees = "SELECT count(*) FROM audit_log WHERE action = 'station.free' AND override = 1 AND reason = 'dust'"
	if n, err := c.s.NumberForTest(t.Context(), frees); n != 1 || err != nil {
		t.Errorf("got %d audited overrides (%v), want 1", n, err)
	}
	c.free(ranges[0])
	c.wantRefusal("again", "")
}

func aHoldTakesOverWithoutAGap(c *challengedStation) {
	t := c.t
	c.passChallenge()
	part := c.inspect("part", inspection.Pass)
	c.inspect("BAD", inspection.Pass)
	c.passChallenge()
	r := c.wantSuspects(1)[0]
	for id, partial := range map[string]inspection.ContainmentScope{
		"later":   {From: part.Received},
		"lot":     {From: r.From, Lot: "other"},
		"recipe":  {From: r.From, Recipes: []string{"board"}},
		"station": {From: r.From, Station: "other"},
	} {
		partial.To = r.To
		c.contain(id, partial)
		c.wantSuspects(1)
		step := containment.Step{By: "ana", Reason: "too narrow"}
		noError(t, containments(c.s).UndoContainment(t.Context(), id, step))
	}

	c.contain("all", inspection.ContainmentScope{Line: r.Line, Station: r.Station, From: r.From, To: r.To})
	c.wantSuspects(0)
	c.wantRefusal("part", interlock.RefusalSuspect)
	_, err := containments(c.s).WorkOnContainment(t.Context(), "all")
	noError(t, err)
	c.wantRefusal("part", interlock.RefusalVerdict)
	c.inspect("spooled", inspection.Pass, takenAt(r.Taken.Until-1))
	c.wantRefusal("spooled", interlock.RefusalSuspect)

	part, err = c.s.Get(t.Context(), part.ID)
	noError(t, err)
	cleared := inspection.Disposition{ID: "1", Kind: inspection.JudgedGood, Operator: "li", Revision: part.Revision}
	_, err = c.s.Dispose(t.Context(), part.ID, cleared)
	noError(t, err)
	c.wantRefusal("part", "")

	noError(t, containments(c.s).UndoContainment(t.Context(), "all", containment.Step{By: "ana", Reason: "a mistake"}))
	c.wantSuspects(1)
	c.wantRefusal("part", interlock.RefusalSuspect)
}

func everyStationRefusesSuspects(c *challengedStation) {
	t := c.t
	atLast := func(e *inspection.Entry) {
		e.Key.Station = "last"
		e.Frame.Key = e.Key
		e.Frame.Recipe = "label"
		e.Judgement.Recipe = inspection.RecipeRef{Name: "label"}
	}
	wantAtLast := func(serial string, want interlock.Refusal) interlock.Decision {
		t.Helper()
		got, err := askEverywhere(c.interlock, "last", serial)
		if err != nil || got.Refusal() != want {
			t.Errorf("%s: got %q (%s), %v; want the refusal %q", serial, got.Refusal(), got.Why(), err, want)
		}
		return got
	}
	inspectAtLast := func(serial string, want inspection.Reason) {
		t.Helper()
		r := c.inspect(serial, inspection.Pass, atLast)
		if veto, err := c.s.Veto(t.Context(), r.Frame.Key, true); err != nil || veto.Reason != want {
			t.Errorf("%s: got the veto %+v (%v), want %q", serial, veto, err, want)
		}
	}
	c.inspect("proven", inspection.Pass)
	c.passChallenge()
	for _, serial := range []string{"left", "waiting", "again"} {
		c.inspect(serial, inspection.Pass)
	}
	inspectAtLast("left", "")
	c.inspect("misread", inspection.Pass, showing("another"))
	c.inspect("BAD", inspection.Pass)
	c.passChallenge()
	noError(t, c.s.RefreshChallenges(t.Context()))
	c.inspect("again", inspection.Pass, func(e *inspection.Entry) { e.Frame.RunID = "2" })
	c.inspect("new", inspection.Pass)

	for _, serial := range []string{"waiting", "again", "misread"} {
		inspectAtLast(serial, inspection.ReasonSuspect)
		wantAtLast(serial, interlock.RefusalSuspect)
	}
	for _, serial := range []string{"proven", "new", "only here"} {
		inspectAtLast(serial, "")
		wantAtLast(serial, "")
	}
	if got := wantAtLast("left", interlock.RefusalSuspect).Problem().Params; got["origin_station"] != "L1/S1" ||
		got["origin_recipe"] != "board" {
		t.Errorf("got the parameters %v, want the station and the recipe of the failed challenge", got)
	}
	for _, policy := range []trace.FindingPolicy{{Independent: []string{"L1/last"}}, {SerialsPerProduct: true}} {
		c.interlock.SetPartRules(store.PartRules{Findings: policy})
		wantAtLast("left", "")
		c.wantRefusal("left", interlock.RefusalSuspect)
	}
	c.interlock.SetPartRules(store.PartRules{})

	r := c.wantSuspects(1)[0]
	c.contain("all", inspection.ContainmentScope{Line: r.Line, Station: r.Station, From: r.From, To: r.To})
	wantAtLast("left", interlock.RefusalSuspect)
	_, err := containments(c.s).WorkOnContainment(t.Context(), "all")
	noError(t, err)
	wantAtLast("left", interlock.RefusalVerdict)
	wantAtLast("misread", "") // The containment cannot hold an image that shows another part.
	noError(t, containments(c.s).UndoContainment(t.Context(), "all", containment.Step{By: "ana", Reason: "a mistake"}))
	_, err = containments(c.s).WorkOnContainment(t.Context(), "all")
	noError(t, err)
	wantAtLast("left", interlock.RefusalSuspect)
	c.free(r)
	wantAtLast("left", "")
	wantAtLast("again", "")
}

func TestIntegrationSuspectsAndFreesSurviveARestore(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a, b := twoNodes(t, db)
	c := &challengedStation{t: t, s: a.store}
	c.release("every: 8h")
	restore := backUp(t, server)
	for _, station := range []string{"A", "C"} {
		for _, serial := range []string{"SN", "BAD"} {
			e := storetest.TakenNow(entryAt(station, serial, good), a.store)
			e.Judgement.Recipe = c.recipe
			a.commit(e)
		}
	}
	await := func(atA int) (all []trace.ChallengeStatus) {
		b.eventually("the suspect ranges", func() (err error) {
			all, err = b.store.Challenges(t.Context(), trace.ChallengeQuery{})
			if len(all) != 2 || len(all[0].Suspects) != atA || len(all[1].Suspects) != 1 {
				return errors.Join(err, fmt.Errorf("got %+v", all))
			}
			return nil
		})
		return all
	}
	w := waiverOf(await(1)[0].Suspects[0])
	b.eventually("the free", func() error { return b.store.FreeSuspects(t.Context(), w) })
	restore()
	await(0)
}

var containments = containment.NewSQLStore
