package containment

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/store/storetest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/prototest"
)

const (
	pass   = inspection.Pass
	review = inspection.Review
	fail   = inspection.Fail
)

var good = inspection.Disposition{Kind: inspection.JudgedGood}

var suite = map[string]func(*testing.T, *plant){
	"HoldsWhatNobodyHasSeenAndUndoesIt":      holdsWhatNobodyHasSeenAndUndoesIt,
	"OnlyADecisionMadeAfterTheHoldEndsIt":    onlyADecisionMadeAfterTheHoldEndsIt,
	"UndoLeavesTheHoldsAndDecisionsOfOthers": undoLeavesTheHoldsAndDecisionsOfOthers,
	"LateFramesAreListedAndHeld":             lateFramesAreListedAndHeld,
	"RefusesBeforeAnyHoldIsRecorded":         refusesBeforeAnyHoldIsRecorded,
	"LateFramesAreRefusedUntilJudged":        lateFramesAreRefusedUntilJudged,
	"ALostFrameThatArrivesIsLate":            aLostFrameThatArrivesIsLate,
	"AnAbsentNodeDelaysOnlyItsOwnParts":      anAbsentNodeDelaysOnlyItsOwnParts,
	"ALotCoversAllViewsOfItsParts":           aLotCoversAllViewsOfItsParts,
	"NodesShareTheWorkAndRepeatNothing":      nodesShareTheWorkAndRepeatNothing,
	"NoHoldThatNobodyCouldEnd":               noHoldThatNobodyCouldEnd,
	"DryRunsThatCannotBeApplied":             dryRunsThatCannotBeApplied,
	"CountsEachExaminedPartOnce":             countsEachExaminedPartOnce,
	"NamesThatMatchNothingAreRefused":        namesThatMatchNothingAreRefused,
	"ACorrectedExpiryHoldsWhatPassedWithIt":  aCorrectedExpiryHoldsWhatPassedWithIt,
	"AnExpiryIsHeldUntilAnOrderReturnsToIt":  anExpiryIsHeldUntilAnOrderReturnsToIt,
	"ADisagreementHoldsWhatItsDevicePassed":  aDisagreementHoldsWhatItsDevicePassed,
	"ADisagreementWarnsUntilPartsAreDecided": aDisagreementWarnsUntilPartsAreDecided,
}

func onDefect(kind inspection.DispositionKind, judgement, id int) inspection.Disposition {
	return inspection.Disposition{Kind: kind, Judgement: judgement, DefectID: id}
}

func holdsWhatNobodyHasSeenAndUndoesIt(t *testing.T, p *plant) {
	refused := inspection.Judgement{Source: inspection.SourceRule, Reason: inspection.ReasonImageLimits}
	p.measure("CLEAN", defects(), defects())
	escaped := p.measure("ESCAPED", defects(), defects(0))
	p.decide(p.measure("CHECKED", defects(), defects(0)), good)
	p.decide(p.measure("DISMISSED", defects(0), defects(1)), onDefect(inspection.FalseCall, 0, 1))
	p.decide(p.measure("SEEN", defects(0), defects(1)), good)
	p.decide(p.measure("SECOND", defects(0), defects(0, 50)), good)
	inBulk := p.result(p.measure("BULK", defects(0), defects(0)))
	p.measure("STOPPED", defects(0), defects(0))
	p.decide(p.measure("REJECTED", defects(), defects(0)), inspection.Disposition{Kind: inspection.JudgedBad})
	p.measure("OLDER", defects(), defects(0))
	p.measure("OLDER", defects(), defects())
	p.measure("", defects(), defects(0))
	p.measure("SHED", defects(), nil)
	p.measure("BLURRED", defects(), &refused)
	bulk := inspection.Disposition{Kind: inspection.JudgedGood, Bulk: "b", Operator: "li"}
	_, err := p.store.DisposeBulk(t.Context(), bulk,
		[]inspection.BulkTarget{{ID: inBulk.ID, Revision: inBulk.Revision}}, false)
	p.must(err)
	_, cursor := p.events(0)

	c := p.dryRun()
	affected := []string{"ESCAPED", "CHECKED", "SECOND", "BULK", "REJECTED", "OLDER", ""}
	p.wantListed(c.ID, Affected, affected...)
	p.wantListed(c.ID, Unjudged, "SHED", "BLURRED")
	if want := (Count{Frames: 7, Parts: 7, NoSerial: 1}); c.Affected != want {
		t.Errorf("got %+v, want %+v", c.Affected, want)
	}
	p.wantQueue("STOPPED")

	p.apply(c.ID, false)
	p.wantVerdicts(review, "ESCAPED", "CHECKED", "SECOND", "BULK", "OLDER")
	p.wantVerdicts(fail, "STOPPED", "REJECTED")
	p.wantVerdicts(pass, "CLEAN", "DISMISSED", "SEEN", "SHED", "BLURRED")
	p.wantQueue("ESCAPED", "CHECKED", "SECOND", "BULK", "STOPPED", "REJECTED", "OLDER", "")
	told, cursor := p.events(cursor)
	if len(told) != len(affected) || told["OLDER"] != review || told["REJECTED"] != fail {
		t.Errorf("consumers got %v, want a message for each of %q", told, affected)
	}
	if r := p.result(escaped); truth.Of(r).Truth != inspection.TruthUndecided || len(stats.Defects(&r)) > 0 {
		t.Errorf("a hold gives the truth %+v", truth.Of(r))
	}

	storetest.Repair(t, p.store.Store, "ESCAPED")
	p.measure("ESCAPED", defects(), nil)
	p.apply(c.ID, true)
	p.wantVerdicts(review, "ESCAPED", "SHED", "BLURRED")

	if c = p.undo(c.ID); c.State != Undone || c.Affected.Held+c.Unjudged.Held > 0 {
		t.Errorf("after undoing: %+v", c)
	}
	p.wantVerdicts(pass, "ESCAPED", "CHECKED", "SECOND", "BULK", "OLDER", "SHED", "BLURRED")
	p.wantVerdicts(fail, "STOPPED", "REJECTED")
	p.wantQueue("STOPPED")
	if told, _ := p.events(cursor); told["OLDER"] != pass || told["ESCAPED"] != pass {
		t.Errorf("after undoing, consumers got %v", told)
	}
	if _, err := p.Apply(t.Context(), c.ID, true, "eva", "again"); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("applying it again: got %v, want ErrRefused", err)
	}
}

func noHoldThatNobodyCouldEnd(t *testing.T, p *plant) {
	first := p.result(p.measure("A", defects(), nil))
	p.must(p.store.Append(t.Context(), first.Frame.Key, inspection.StoppedJudgement(first.Primary(), "overdue")))
	again := p.measure("A", defects(), nil)
	p.apply(p.dryRun().ID, true)
	p.wantVerdicts(review, "A")
	p.decide(again, good)
	p.wantVerdicts(pass, "A")
}

func onlyADecisionMadeAfterTheHoldEndsIt(t *testing.T, p *plant) {
	id := p.measure("A", defects(), defects(0, 50))
	cracked := p.measure("B", defects(), defects(0))
	seen := p.result(id).Revision
	c := p.apply(p.dryRun().ID, false)

	for name, d := range map[string]inspection.Disposition{
		"a stale view": {Kind: inspection.JudgedGood, Revision: seen},
		"no revision":  {Kind: inspection.JudgedGood},
		"a withdrawal": {Kind: inspection.Withdrawn, Of: inspection.HoldID(c.ID), Revision: p.result(id).Revision},
	} {
		d.ID = "x"
		d.Operator = "eva"
		if _, err := p.store.Dispose(t.Context(), id, d); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
	bulk := inspection.Disposition{Kind: inspection.JudgedGood, Bulk: "b", Operator: "eva"}
	for revision, overrule := range map[uint64]bool{seen: true, p.result(id).Revision: false} {
		_, err := p.store.DisposeBulk(t.Context(), bulk, []inspection.BulkTarget{{ID: id, Revision: revision}},
			overrule)
		p.must(err)
	}
	p.decide(id, inspection.Disposition{Kind: inspection.JudgedGood, Blind: true})
	p.decide(id, onDefect(inspection.FalseCall, 1, 1))
	p.wantVerdicts(review, "A")

	p.decide(id, onDefect(inspection.FalseCall, 1, 2))
	p.decide(cracked, onDefect(inspection.RealDefect, 1, 1))
	p.wantVerdicts(pass, "A")
	p.wantVerdicts(fail, "B")
	p.wantQueue()
	r := p.result(cracked)
	found := stats.Defects(&r)
	if len(found) != 1 || found[0].Outcome != stats.Missed || stats.Overruled(&r) != -1 {
		t.Errorf("the confirmed defect counts as %+v, want an escape", found)
	}

	storetest.Repair(t, p.store.Store, "B")
	p.measure("B", defects(), defects())
	p.wantVerdicts(pass, "B")
	p.wantListed(p.dryRun().ID, "")
}

func undoLeavesTheHoldsAndDecisionsOfOthers(_ *testing.T, p *plant) {
	p.measure("TWICE", defects(), defects(0))
	other := p.dryRun()
	unsure := p.measure("UNSURE", defects(), defects(0))
	rejected := p.measure("REJECTED", defects(), defects(0))
	p.measure("OWN", defects(), defects(0))
	c := p.dryRun()
	p.apply(other.ID, false)
	p.apply(c.ID, false)
	p.decide(unsure, inspection.Disposition{Kind: inspection.Inconclusive})
	p.decide(rejected, onDefect(inspection.RealDefect, 1, 1))
	p.wantQueue("TWICE", "OWN")

	p.undo(c.ID)
	p.wantVerdicts(review, "TWICE", "UNSURE")
	p.wantVerdicts(fail, "REJECTED")
	p.wantVerdicts(pass, "OWN")
	p.wantQueue("TWICE")
}

func lateFramesAreListedAndHeld(t *testing.T, p *plant) {
	p.measure("EARLY", defects(), defects(), func(e *inspection.Entry) { e.Received = p.start.Add(-time.Second) })
	p.measure("CLEAN", defects(), defects())
	c := p.apply(p.dryRun().ID, false)

	p.measure("JOURNAL", defects(), nil, func(e *inspection.Entry) { e.Received = p.start.Add(time.Second) })
	p.measure("SPOOL", defects(), nil, func(e *inspection.Entry) { e.At.Taken = e.At.Taken.Add(-time.Minute) })
	p.measure("SLOW-CLOCK", defects(), nil, func(e *inspection.Entry) {
		e.Frame.CapturedAt = p.start.Add(time.Minute)
		e.Received = e.Received.Add(time.Minute)
	})
	// A disposition makes an old result look recently changed. The containment must not mistake it for a newly arrived
	// frame and put its part on hold.
	p.decide(storetest.Key(2).ID(), good)
	p.wantVerdicts(pass, "EARLY", "CLEAN", "SLOW-CLOCK")
	p.wantRefused("S1", "JOURNAL", "SPOOL")
	p.settle(c.ID)
	p.wantListed(c.ID, Unjudged, "JOURNAL", "SPOOL")
	p.wantVerdicts(review, "JOURNAL", "SPOOL")

	p.apply(c.ID, true)
	p.measure("LATER", defects(), nil, func(e *inspection.Entry) { e.Received = p.start.Add(time.Minute) })
	p.settle(c.ID)
	p.wantVerdicts(review, "JOURNAL", "SPOOL", "LATER")
	p.wantVerdicts(pass, "EARLY", "CLEAN", "SLOW-CLOCK")
}

func refusesBeforeAnyHoldIsRecorded(t *testing.T, p *plant) {
	ctx := t.Context()
	p.measure("BAD", defects(), defects(0))
	p.measure("CLEAN", defects(), defects())
	p.measure("SHED", defects(), nil)
	c := p.dryRun()
	p.wantVerdicts(pass, "BAD", "CLEAN", "SHED")

	_, err := p.Apply(ctx, c.ID, false, "eva", "cracks")
	p.must(err)
	p.wantRefused("S1", "BAD")
	p.wantVerdicts(pass, "CLEAN", "SHED")
	for serial, want := range map[string]bool{"BAD": true, "CLEAN": false, "NEW": false} {
		id := p.measure(serial, defects(), nil, func(e *inspection.Entry) {
			e.Key.Station = "S2"
			e.Frame.Key = e.Key
			e.Frame.Recipe = "other"
		})
		veto, err := p.store.Veto(ctx, p.result(id).Frame.Key, true)
		if p.must(err); (veto.Verdict == review) != want {
			t.Errorf("the next station's camera gets %+v for %s", veto, serial)
		}
	}
	p.wantRefused("S2", "BAD")

	_, err = p.Apply(ctx, c.ID, true, "eva", "cracks")
	p.must(err)
	p.wantRefused("S1", "SHED")
	_, err = p.Undo(ctx, c.ID, "eva", "wrong lot")
	p.must(err)
	p.wantVerdicts(pass, "BAD", "SHED")
	if p.store.HasOpenContainment() {
		t.Error("frames still pay for the containment")
	}
}

func lateFramesAreRefusedUntilJudged(t *testing.T, p *plant) {
	late := func(e *inspection.Entry) { e.Received = p.start.Add(time.Second) }
	c := p.apply(p.dryRun().ID, false)
	p.measure("BAD", defects(), defects(0), late)
	p.measure("SHED", defects(), nil, late)
	clean := p.measure("CLEAN", defects(), defects(), late)
	p.wantRefused("S1", "BAD", "SHED", "CLEAN")
	for more, err := true, error(nil); more; {
		_, more, err = p.round(t.Context())
		p.must(err)
		p.wantRefused("S1", "BAD", "SHED")
	}
	p.decide(clean, good)
	p.wantVerdicts(pass, "CLEAN")
	p.wantListed(c.ID, Affected, "BAD")

	p.broken = true
	p.measure("NO-MODEL", defects(), defects(), late)
	p.settle(c.ID)
	p.wantListed(c.ID, Unjudged, "SHED", "NO-MODEL")
	p.wantQueue("BAD", "SHED", "NO-MODEL")
}

func aLostFrameThatArrivesIsLate(t *testing.T, p *plant) {
	var frame inspection.Entry
	p.measure("BAD", defects(), nil, func(e *inspection.Entry) {
		frame = *e
		lost := inspection.Gap{Key: e.Key, First: e.Key.Seq, Last: e.Key.Seq, Reason: "spool full", At: e.Received}
		lost.Serial = e.Frame.Serial
		lost.RunID = e.Frame.RunID
		lost.Recipe = e.Frame.Recipe
		*e = inspection.Entry{Key: e.Key, Gap: &lost}
	})
	c := p.apply(p.dryRun().ID, false)
	p.must(p.store.Commit(t.Context(), []inspection.Entry{frame}))
	p.decide(frame.Key.ID(), good)
	p.wantRefused("S1", "BAD")
	p.images[0].Draft = defects(0)
	p.settle(c.ID)
	p.wantListed(c.ID, Affected, "BAD")
}

func anAbsentNodeDelaysOnlyItsOwnParts(t *testing.T, p *plant) {
	p.measure("BAD", defects(), defects(0))
	p.measure("CLEAN", defects(), defects())
	node := p.result(p.measure("FOUND", defects(), defects(0))).Image.Node
	away := map[string]time.Time{node: p.start}
	p.awayNodes = func(context.Context) (map[string]time.Time, error) { return away, nil }
	p.images[0].Away = true
	p.images[1].Away = true

	forOperators := p.apply(p.dryRun().ID, true)
	p.wantVerdicts(review, "BAD", "CLEAN", "FOUND")
	p.undo(forOperators.ID)

	c := p.apply(p.dryRun().ID, false)
	p.wantQueue("FOUND")
	p.wantListed(c.ID, Pending, "BAD", "CLEAN")
	p.wantRefused("S1", "BAD", "CLEAN")
	warnings, err := p.Warnings(t.Context())
	if p.must(err); !strings.Contains(fmt.Sprint(warnings), "(2) from node "+node) || isBusy(c.State) {
		t.Errorf("it is %s with the warnings %q, want it applied and the node named", c.State, warnings)
	}

	clear(away)
	p.images[0].Away = false
	p.images[1].Away = false
	p.settle(c.ID)
	p.wantVerdicts(review, "BAD", "FOUND")
	p.wantVerdicts(pass, "CLEAN")
	if warnings, err = p.Warnings(t.Context()); err != nil || len(warnings) > 0 {
		t.Errorf("when it is settled: got %q, %v", warnings, err)
	}
}

func aLotCoversAllViewsOfItsParts(t *testing.T, p *plant) {
	view := func(name, lot string) func(*inspection.Entry) {
		return func(e *inspection.Entry) {
			e.Frame.View = name
			e.Frame.Lot = lot
			e.Frame.RunID = "run"
			e.Part.Views = []string{"top", "side", "bottom"}
		}
	}
	p.measure("A", defects(), defects(), view("top", "lot-7"))
	p.measure("A", defects(), nil, view("side", "lot-7"))
	p.measure("A", defects(), nil, view("bottom", ""))
	p.measure("OTHER-LOT", defects(), defects(0))
	c, err := p.Plan(t.Context(), []string{p.replay(replay.Done, inspection.Query{Lot: "lot-7"})}, nil, "eva")
	p.must(err)
	p.settle(c.ID)
	c = p.apply(c.ID, true)
	if want := (Count{Frames: 2, Parts: 1, Held: 2}); c.Unjudged != want {
		t.Errorf("got %+v, want %+v", c.Unjudged, want)
	}
	p.wantVerdicts(review, "A")
	p.wantVerdicts(pass, "OTHER-LOT")
}

// nodesShareTheWorkAndRepeatNothing checks that each part is put on hold exactly once. One node starts the work and
// stops after its first transaction. Then two nodes continue concurrently.
func nodesShareTheWorkAndRepeatNothing(t *testing.T, p *plant) {
	ctx := t.Context()
	var ids []inspection.ResultID
	for i := range 110 { // Store enough parts that the search needs more than one page.
		ids = append(ids, p.measure(fmt.Sprint("SN", i), defects(), nil))
	}
	p.measure("ELSEWHERE", defects(), nil, func(e *inspection.Entry) {
		e.Key.Station = "S2"
		e.Frame.Key = e.Key
	})
	c, err := p.PlanHold(ctx, inspection.ContainmentScope{Line: "L1", Station: "S1", From: p.start}, "eva")
	p.must(err)
	finish := func(want State, dispositions int) {
		t.Helper()
		_, _, err := p.round(ctx)
		p.must(err)
		if c, _ = p.Get(ctx, c.ID); !isBusy(c.State) {
			t.Errorf("after one step it is %s", c.State)
		}
		var nodes sync.WaitGroup
		for _, s := range []*Service{p.Service, p.peer} {
			nodes.Go(func() {
				for more, err := true, error(nil); more; {
					if _, more, err = s.round(ctx); err != nil {
						t.Error(err)
					}
				}
			})
		}
		nodes.Wait()
		if c, _ = p.Get(ctx, c.ID); c.State != want || c.Unjudged.Frames != len(ids) {
			t.Fatalf("got %+v, want %d frames and the state %s", c, len(ids), want)
		}
		for _, id := range ids {
			if got := p.result(id).Dispositions; len(got) != dispositions {
				t.Fatalf("%s: got the dispositions %+v, want %d", want, got, dispositions)
			}
		}
	}
	finish(Planned, 0)
	_, err = p.Apply(ctx, c.ID, false, "eva", "the lens was dirty")
	p.must(err)
	finish(Applied, 1)
	p.wantVerdicts(review, "SN0", "SN109")
	_, err = p.Undo(ctx, c.ID, "eva", "it was clean")
	p.must(err)
	finish(Undone, 2)
	p.wantVerdicts(pass, "SN0", "SN109")
	if active, err := p.store.ActiveContainments(ctx); err != nil || len(active) > 0 {
		t.Errorf("still active: %+v, %v", active, err)
	}
}

func dryRunsThatCannotBeApplied(t *testing.T, p *plant) {
	ctx := t.Context()
	p.measure("A", defects(), defects(0))
	all := inspection.Query{From: p.start}
	_, err := p.Plan(ctx, []string{p.replay(replay.Done, all)}, []string{"L1"}, "eva")
	if !errors.Is(err, inspection.ErrForbidden) {
		t.Errorf("a replay of all lines, for a caller of one: got %v", err)
	}
	onlyPassed := inspection.Query{From: p.start, Verdicts: []inspection.Verdict{pass}}
	_, err = p.Plan(ctx, []string{p.replay(replay.Done, onlyPassed)}, nil, "eva")
	if !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("a replay of some verdicts: got %v", err)
	}

	c, err := p.Plan(ctx, []string{p.replay(replay.Cancelled, all)}, nil, "eva")
	p.must(err)
	_, err = p.Apply(ctx, p.settle(c.ID).ID, true, "eva", "why")
	if !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("after a cancelled replay: got %v", err)
	}

	old := Containment{ID: "c-old", Scope: c.Scope}
	old.Created = Step{By: "eva", At: time.Now().Add(-DryRunLifetime - time.Hour)}
	p.must(p.store.CreateContainment(ctx, old))
	p.settle(c.ID)
	for lines, want := range map[string][]string{"": {c.ID}, "L1": nil} {
		var got, own []string
		if lines != "" {
			own = []string{lines}
		}
		list, err := p.store.Containments(ctx, own, 0, 10)
		p.must(err)
		for _, c := range list {
			got = append(got, c.ID)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the list for line %q (-want +got):\n%s", lines, diff)
		}
	}
}

// Restoring a backup makes the store's revision counter jump far ahead. The search for affected parts must skip the
// unused revisions, because there are too many to scan.
func TestSearchCrossesARestore(t *testing.T) {
	dir, copied := t.TempDir(), t.TempDir()
	s := storetest.Open(t, dir)
	p := newPlant(t, s, s)
	p.measure("BEFORE", defects(), defects(0))
	p.must(s.Close())
	p.must(os.CopyFS(copied, os.DirFS(dir)))
	p.store.Store = storetest.Open(t, copied)
	p.measure("AFTER", defects(), defects(0))

	c, err := p.PlanHold(t.Context(), inspection.ContainmentScope{From: p.start}, "eva")
	p.must(err)
	for range 3 {
		_, _, err := p.round(t.Context())
		p.must(err)
	}
	p.wantListed(c.ID, Unjudged, "BEFORE", "AFTER")
}

func TestStatesMatchTheirEnum(t *testing.T) {
	prototest.CheckEnum(t, func(s State) assayv1.ContainmentState {
		return fromContainment(Containment{State: s}).GetState()
	}, Planning, Planned, Failed,
		Applying, Applied, Undoing,
		Undone)
}

func isBusy(s State) bool { return s == Planning || s == Applying || s == Undoing }
