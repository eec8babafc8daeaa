package store_test

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// factory is a test store with four stations. AOI and TWIN use the same recipe, and PASTE and FINAL each have their own.
type factory struct {
	t   rapid.TB
	s   *store.Store
	seq uint64
}

var factoryRecipes = map[string]string{"PASTE": "paste", "AOI": "board", "TWIN": "board", "FINAL": "final"}

type entryOption func(*inspection.Entry)

func withRecipe(name string) entryOption {
	return func(e *inspection.Entry) {
		e.Frame.Recipe = name
		e.Judgement.Recipe.Name = name
	}
}

// asView makes the frame one view of a run that needs the two views "top" and "bottom". The argument `run` is the run's
// ID.
func asView(run, view string) entryOption {
	return func(e *inspection.Entry) {
		e.Frame.RunID = run
		e.Frame.View = view
		e.Part.Views = []string{"top", "bottom"}
	}
}

func withoutRunID(e *inspection.Entry) { e.Frame.RunID = "" }

func onL2(e *inspection.Entry) {
	e.Key.Line = "L2"
	e.Frame.Key = e.Key
}

func withGTIN(gtin string) entryOption {
	return func(e *inspection.Entry) {
		code := inspection.CodeReading{Serial: e.Frame.Serial, Product: inspection.ProductID{"GTIN": gtin}}
		e.Judgement.Codes = append(e.Judgement.Codes, code)
	}
}

const mismatchID = 9

// showing makes an entry fail with a code mismatch, as if its image showed the barcode of another part. The argument is
// that other part's serial.
func showing(serial string) entryOption {
	return func(e *inspection.Entry) {
		mismatch := inspection.Defect{ID: mismatchID, Class: inspection.ClassCodeMismatch, Called: true, Verdict: bad}
		j := e.Judgement
		j.Verdict = bad
		j.Codes = append(j.Codes, inspection.CodeReading{Serial: serial, Fault: mismatch.Class})
		j.Defects = append([]inspection.Defect{mismatch}, j.Defects...)
	}
}

func (f *factory) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatalf("%v", err)
	}
}

// take returns the entries for a new single-frame run at the station. It does not store them.
func (f *factory) take(station, serial string, v inspection.Verdict, options ...entryOption) []inspection.Entry {
	f.seq++
	e := storetest.RunEntry(f.seq, serial, fmt.Sprint(f.seq), v)
	e.Key.Station = station
	e.Frame.Key = e.Key
	withRecipe(factoryRecipes[station])(&e)
	for _, option := range options {
		option(&e)
	}
	// A frame taken right at a switch to or from setup mode (CapturedAtSwitch) counts as production. Retry with a later
	// capture time, so that the frame gets the station's current mode.
	for {
		entries := sortedBy(f.s, storetest.TakenNow(e, f.s))
		if entries[0].Frame.Capture.ModeAtCapture != inspection.CapturedAtSwitch {
			return entries
		}
		e.Frame.Capture.Received = time.Now()
	}
}

func (f *factory) inspect(station, serial string, v inspection.Verdict, options ...entryOption) inspection.FrameKey {
	f.t.Helper()
	entries := f.take(station, serial, v, options...)
	f.must(f.s.Commit(background, entries))
	return entries[0].Key
}

func (f *factory) decide(key inspection.FrameKey, kind inspection.DispositionKind, defect int) error {
	r, err := f.s.Get(background, key.ID())
	f.must(err)
	d := inspection.Disposition{Kind: kind, DefectID: defect, Operator: "op", Revision: r.Revision}
	d.ID = fmt.Sprint(r.Revision)
	_, err = f.s.Dispose(background, key.ID(), d)
	return err
}

// goLive switches a station to production, and waits until the interlock no longer refuses its parts for setup mode.
// The interlock refuses while the switch lies within the uncertainty of the store's clock. On a busy machine, that
// uncertainty can exceed the margin for which ChangeMode waits.
func (f *factory) goLive(station string) {
	f.t.Helper()
	f.must(f.s.ChangeMode(background, modeChange(station, inspection.ModeProduction)))
	for began := time.Now(); f.s.InSetup("L1", station); time.Sleep(time.Millisecond) {
		if time.Since(began) > poll.Timeout {
			f.t.Fatalf("%s stays in setup mode", station)
		}
	}
}

func (f *factory) repair(serial, station string) {
	f.t.Helper()
	_, err := f.s.Repair(background, trace.Repair{ID: rand.Text(), Serial: serial, Station: station, By: "Li"})
	f.must(err)
}

// repairOnL1 records a repair on line L1, as a caller who may access only the given lines.
func (f *factory) repairOnL1(serial string, lines ...string) {
	f.t.Helper()
	_, err := f.s.Repair(background, trace.Repair{ID: rand.Text(), Serial: serial, Line: "L1", By: "Li", Lines: lines})
	f.must(err)
}

// passesAt checks that a part passes at exactly the stations in the space-separated list `stations`. It checks both the
// interlock's decision and the part's verdict.
func (f *factory) passesAt(serial, stations string) {
	f.t.Helper()
	for station := range factoryRecipes {
		got, err := askEverywhere(f.s, station, serial)
		if !errors.Is(err, inspection.ErrNotFound) {
			f.must(err)
		}
		want := strings.Contains(stations, station)
		run := cmp.Or(got.Run(), &trace.Run{})
		if got.Allowed() != want || (run.Verdict == good) != want {
			f.t.Fatalf("%s at %s: got %s and %+v, want yes: %v", serial, station, run.Verdict, got, want)
		}
	}
}

// vetoed checks that Store.Veto gives the reason `want` for a frame, both when the frame has just been committed and
// when it is resent.
func (f *factory) vetoed(key inspection.FrameKey, want inspection.Reason) {
	f.t.Helper()
	for _, committed := range []bool{true, false} {
		if got, err := f.s.Veto(background, key, committed); err != nil || got.Reason != want {
			f.t.Fatalf("frame %d: got the veto %+v (%v), want %q", key.Seq, got, err, want)
		}
	}
}

func (f *factory) countSerialsPerProduct() {
	f.s.SetPartRules(store.PartRules{Findings: trace.FindingPolicy{SerialsPerProduct: true}})
}

func (f *factory) makeIndependent(stations ...string) {
	f.s.SetPartRules(store.PartRules{Findings: trace.FindingPolicy{Independent: stations}})
}

var findingScenarios = map[string]func(f *factory){
	"a defect counts at every station until a run verifies its repair": func(f *factory) {
		f.inspect("AOI", "A", bad)
		f.vetoed(f.inspect("TWIN", "A", good), inspection.ReasonFinding)
		f.vetoed(f.inspect("FINAL", "A", good), inspection.ReasonFinding)
		f.passesAt("A", "")
		f.repair("A", "")
		f.vetoed(f.inspect("FINAL", "A", good), inspection.ReasonFinding)
		f.passesAt("A", "")
		f.vetoed(f.inspect("TWIN", "A", good), "")
		f.passesAt("A", "TWIN FINAL")
	},
	"an undecided REVIEW counts at every station until it is a false call": func(f *factory) {
		f.inspect("PASTE", "A", good)
		called := f.inspect("AOI", "A", inspection.Review)
		f.vetoed(f.inspect("FINAL", "A", good), inspection.ReasonFinding)
		f.passesAt("A", "")
		f.must(f.decide(called, inspection.JudgedGood, 0))
		f.passesAt("A", "PASTE AOI FINAL")
	},
	"a repaired part returns through the stations that it had passed": func(f *factory) {
		f.inspect("PASTE", "A", good)
		f.inspect("AOI", "A", bad)
		f.vetoed(f.inspect("PASTE", "A", good), inspection.ReasonFinding)
		f.inspect("FINAL", "A", good)
		for range 2 {
			f.passesAt("A", "")
			f.repair("A", "")
			f.passesAt("A", "PASTE")
			f.vetoed(f.inspect("PASTE", "A", good), "")
			f.passesAt("A", "PASTE")
			f.inspect("AOI", "A", bad)
		}
		f.repair("A", "")
		f.vetoed(f.inspect("AOI", "A", good), "")
		f.passesAt("A", "PASTE AOI FINAL")
	},
	"a failed second trip opens no later station": func(f *factory) {
		for _, station := range []string{"PASTE", "AOI", "FINAL", "PASTE"} {
			f.inspect(station, "A", good)
		}
		f.inspect("AOI", "A", bad)
		f.repair("A", "")
		f.passesAt("A", "PASTE")
		f.vetoed(f.inspect("FINAL", "A", good), inspection.ReasonFinding)
		f.inspect("AOI", "A", good)
		f.passesAt("A", "PASTE AOI FINAL")
	},
	"the first visit of the part counts, and not that of the part under whose serial it failed": func(f *factory) {
		f.inspect("AOI", "OTHER", good)
		for _, station := range []string{"PASTE", "AOI", "FINAL"} {
			f.inspect(station, "A", good)
		}
		f.inspect("AOI", "OTHER", bad, showing("A"))
		f.repair("A", "")
		f.passesAt("A", "PASTE")
	},
	"the way back is open although another product had the serial first": func(f *factory) {
		f.countSerialsPerProduct()
		f.inspect("AOI", "1", good, withGTIN("valve"))
		f.inspect("PASTE", "1", good, withGTIN("pump"))
		f.inspect("AOI", "1", bad, withGTIN("pump"))
		f.repair("1", "AOI")
		f.vetoed(f.inspect("PASTE", "1", good, withGTIN("pump")), "")
		f.passesAt("1", "PASTE")
	},
	"a station that could not judge the part is no way back": func(f *factory) {
		f.inspect("PASTE", "A", notJudged)
		f.inspect("AOI", "A", bad)
		f.repair("A", "")
		f.vetoed(f.inspect("PASTE", "A", good), inspection.ReasonFinding)
		f.passesAt("A", "")
	},
	"a late rejection opens no later station": func(f *factory) {
		f.inspect("PASTE", "A", good)
		missed := f.inspect("AOI", "A", good)
		f.inspect("FINAL", "A", good)
		f.must(f.decide(missed, inspection.JudgedBad, 0))
		f.repair("A", "")
		f.passesAt("A", "PASTE")
	},
	"a repair opens no way back for a hold, or for a later defect of the same run": func(f *factory) {
		f.inspect("PASTE", "HELD", good)
		f.must(f.decide(f.inspect("AOI", "HELD", bad), inspection.Inconclusive, 0))
		f.repair("HELD", "")
		f.passesAt("HELD", "")

		f.inspect("PASTE", "LATE", good)
		rejected := f.inspect("AOI", "LATE", bad, asView("x", "top"))
		late := f.take("AOI", "LATE", bad, asView("x", "top"))
		f.must(f.decide(rejected, inspection.JudgedBad, 0))
		f.repair("LATE", "")
		f.passesAt("LATE", "PASTE")
		f.must(f.s.Commit(background, late))
		f.passesAt("LATE", "")
	},
	"a view of the same name at another station verifies no repair": func(f *factory) {
		f.inspect("AOI", "A", bad, asView("x", "bottom"))
		f.repair("A", "")
		f.vetoed(f.inspect("FINAL", "A", good, asView("y", "top")), inspection.ReasonFinding)
	},
	"an independent station minds only its own findings, and holds": func(f *factory) {
		f.makeIndependent("L1/FINAL")
		failed := f.inspect("AOI", "A", bad)
		f.vetoed(f.inspect("FINAL", "A", good), "")
		f.must(f.decide(failed, inspection.JudgedBad, 0))
		f.passesAt("A", "FINAL")
		f.must(f.decide(failed, inspection.Inconclusive, 0))
		f.passesAt("A", "")

		f.inspect("PASTE", "B", good)
		f.inspect("FINAL", "B", bad)
		f.vetoed(f.inspect("FINAL", "B", good), inspection.ReasonFinding)
		f.passesAt("B", "")
	},
	"runs that were written under another rule get the present one": func(f *factory) {
		f.makeIndependent("L1/FINAL")
		f.inspect("AOI", "A", bad, showing("B"))
		f.inspect("FINAL", "B", good)
		passed := f.inspect("FINAL", "A", good)
		f.vetoed(passed, "")
		f.makeIndependent()
		f.vetoed(passed, inspection.ReasonFinding)
		f.passesAt("A", "")
		f.passesAt("B", "")
		f.inspect("FINAL", "A", good)
		f.makeIndependent("L1/FINAL")
		f.passesAt("A", "FINAL")
		f.makeIndependent()
		f.repair("B", "FINAL")
		f.inspect("AOI", "B", good)
		f.passesAt("B", "AOI FINAL")
	},
	"with serials for each product, another product hides no stored finding": func(f *factory) {
		f.s.SetPartRules(store.PartRules{
			Findings: trace.FindingPolicy{SerialsPerProduct: true, Independent: []string{"L1/FINAL"}},
		})
		f.inspect("AOI", "1", bad, withGTIN("pump"))
		f.inspect("AOI", "1", good, withGTIN("valve"))
		f.inspect("FINAL", "1", good, withGTIN("pump"))
		f.countSerialsPerProduct()
		f.passesAt("1", "AOI")
	},
	"a repair at one station is none at another": func(f *factory) {
		f.must(f.decide(f.inspect("AOI", "A", bad), inspection.JudgedBad, 0))
		f.inspect("FINAL", "A", bad)
		f.repair("A", "FINAL")
		f.inspect("FINAL", "A", good)
		f.inspect("AOI", "A", good)
		f.passesAt("A", "")
	},
	"a repair covers only the lines of its caller": func(f *factory) {
		f.inspect("AOI", "A", bad, onL2)
		f.inspect("AOI", "A", bad)
		f.repairOnL1("A", "L1")
		f.inspect("AOI", "A", good)
		f.vetoed(f.inspect("AOI", "A", good, onL2), inspection.ReasonFinding)
		f.passesAt("A", "")
		f.repairOnL1("A", "L1", "L2")
		f.vetoed(f.inspect("AOI", "A", good, onL2), "")
		f.passesAt("A", "AOI")
	},
	"many defects elsewhere hide no rejection": func(f *factory) {
		f.must(f.decide(f.inspect("AOI", "A", good), inspection.JudgedBad, 0))
		for range trace.MaxUnresolvedFindings + 2 {
			f.inspect("AOI", "A", bad)
		}
		f.inspect("FINAL", "A", good)
		f.passesAt("A", "")
	},
	"the first view of a repaired part is not ejected": func(f *factory) {
		f.inspect("AOI", "A", bad, asView("x", "bottom"))
		f.vetoed(f.inspect("AOI", "A", good, asView("y", "top")), inspection.ReasonFinding)
		f.repair("A", "")
		f.vetoed(f.inspect("AOI", "A", good, asView("z", "top")), "")
		f.passesAt("A", "")
		f.vetoed(f.inspect("AOI", "A", good, asView("z", "bottom")), "")
		f.passesAt("A", "AOI")
	},
	"only a new run ends a mismatch": func(f *factory) {
		f.inspect("AOI", "B", good)
		mixed := f.inspect("AOI", "A", good, showing("B"))
		for kind, defect := range map[inspection.DispositionKind]int{inspection.FalseCall: mismatchID, inspection.JudgedGood: 0} {
			if err := f.decide(mixed, kind, defect); !errors.Is(err, inspection.ErrRefused) {
				f.t.Fatalf("%s: got %v, want it refused", kind, err)
			}
		}
		f.must(f.decide(mixed, inspection.RealDefect, mismatchID))
		f.passesAt("A", "")
		f.passesAt("B", "AOI")
		f.inspect("AOI", "A", good)
		f.passesAt("A", "AOI")
	},
	"good ends the hold of a mismatch, and passes nothing": func(f *factory) {
		f.inspect("AOI", "B", good)
		mixed := f.inspect("AOI", "A", good, showing("B"))
		f.must(f.decide(mixed, inspection.Inconclusive, 0))
		f.passesAt("B", "")
		f.must(f.decide(mixed, inspection.JudgedGood, 0))
		f.passesAt("B", "AOI")
		f.passesAt("A", "")
	},
	"a repaired part is not ejected where the recipe lists no views": func(f *factory) {
		unlisted := func(e *inspection.Entry) { e.Part.Views = nil }
		f.inspect("AOI", "A", good, asView("x", "top"), unlisted)
		f.inspect("AOI", "A", bad, asView("x", "bottom"), unlisted)
		f.repair("A", "")
		f.vetoed(f.inspect("AOI", "A", good, asView("y", "top"), unlisted), "")
		f.passesAt("A", "")
	},
	"a late mismatch outweighs an earlier decision": func(f *factory) {
		key := f.inspect("AOI", "A", notJudged)
		f.must(f.decide(key, inspection.JudgedGood, 0))
		f.must(f.s.Append(background, key, *f.take("AOI", "A", good, showing("B"))[0].Judgement))
		f.passesAt("A", "")
	},
	"a defect in another view counts against the serial that was read": func(f *factory) {
		f.inspect("AOI", "B", good)
		scratched := f.inspect("AOI", "A", bad, asView("x", "bottom"))
		f.inspect("AOI", "A", good, asView("x", "top"), showing("B"))
		f.passesAt("B", "")
		f.must(f.decide(scratched, inspection.FalseCall, 1))
		f.passesAt("B", "AOI")
		f.passesAt("A", "")
	},
	"a defect in setup mode withdraws earlier runs, also one that arrives late": func(f *factory) {
		f.inspect("AOI", "A", good, withoutRunID)
		f.inspect("TWIN", "A", good)
		f.inspect("AOI", "GOOD", good)
		f.inspect("AOI", "CODED", good)
		late := f.take("AOI", "LATE", good)
		f.must(f.s.ChangeMode(background, modeChange("AOI", inspection.ModeSetup)))
		f.inspect("AOI", "A", bad)
		f.inspect("AOI", "LATE", bad)
		f.inspect("AOI", "", bad, asView("x", "bottom"))
		f.inspect("AOI", "CODED", good, asView("x", "top"))
		f.inspect("AOI", "GOOD", good)
		f.goLive("AOI")
		f.must(f.s.Commit(background, late))
		f.passesAt("A", "TWIN")
		f.passesAt("LATE", "")
		f.passesAt("CODED", "")
		f.passesAt("GOOD", "AOI")
		f.vetoed(f.inspect("AOI", "A", good, withoutRunID), "")
		f.passesAt("A", "AOI TWIN")
	},
	"the successor of a retired recipe ends a repaired defect": func(f *factory) {
		_, err := f.s.AddRevisions(background, storetest.RecipeChange(0, "first"))
		f.must(err)
		f.inspect("AOI", "A", bad)
		f.inspect("AOI", "UNREPAIRED", bad)
		f.repair("A", "")
		f.inspect("AOI", "A", good, withRecipe("next"))
		_, err = f.s.AddRevisions(background, storetest.RecipeChange(1, inspection.RetiredDigest))
		f.must(err)
		f.inspect("FINAL", "A", good)
		f.passesAt("A", "")
		f.inspect("AOI", "A", good, withRecipe("next"))
		f.passesAt("A", "AOI FINAL")
		f.inspect("AOI", "UNREPAIRED", good, withRecipe("next"))
		f.passesAt("UNREPAIRED", "")
	},
	"a repair ends a defect in a view that the recipe did not ask for, unless that is an optional one": func(f *factory) {
		revision := 0
		digest := ""
		require := func(view string) {
			text := []byte("name: board" + plainBoard + "views: [" + view + "]\n")
			r, err := recipe.Parse("board", text, nil)
			f.must(err)
			change := recipe.Change(r, text)
			change.Base = revision
			change.Author = "ana"
			change.Reason = "test"
			_, err = f.s.AddRevisions(background, change)
			f.must(err)
			revision++
			digest = change.Digest
		}
		as := func(view, required string) entryOption {
			return func(e *inspection.Entry) {
				e.Frame.View = view
				e.Part.Views = []string{required}
				e.Frame.RunID = fmt.Sprint(e.Frame.Serial, revision)
				e.Judgement.Recipe.Revision = revision
				// Use the active recipe's digest, or the store would treat the verdict as outdated once
				// store.ChangeGrace has passed.
				e.Judgement.Recipe.Digest = digest
			}
		}
		failsBeside := func(serial, view, required string) {
			f.inspect("AOI", serial, good, as(required, required))
			f.inspect("AOI", serial, bad, as(view, required))
		}
		require("top")
		failsBeside("EARLY", "front", "top")
		failsBeside("OPTIONAL", "side", "top")
		f.inspect("AOI", "MISNAMED", bad, as("side", "top"))
		require("front")
		failsBeside("LATE", "top", "front")
		require("face")
		passes := map[string]string{"EARLY": "AOI", "LATE": "AOI", "MISNAMED": "AOI", "OPTIONAL": ""}
		for serial, stations := range passes {
			f.repair(serial, "")
			f.inspect("AOI", serial, good, as("face", "face"))
			f.passesAt(serial, stations)
		}
	},
	"a second GTIN under a serial is refused": func(f *factory) {
		f.inspect("AOI", "1", good, withGTIN("pump"))
		f.inspect("AOI", "1", good)
		for _, station := range []string{"AOI", "AOI", "FINAL"} {
			f.vetoed(f.inspect(station, "1", good, withGTIN("valve")), inspection.ReasonSerialConflict)
			f.passesAt("1", "")
		}
		f.vetoed(f.inspect("AOI", "1", good, withGTIN("pump")), "")
		f.passesAt("1", "AOI")
	},
	"with serials for each product, the GTIN tells parts apart": func(f *factory) {
		f.countSerialsPerProduct()
		f.must(f.decide(f.inspect("AOI", "1", bad, withGTIN("pump"), withoutRunID), inspection.Inconclusive, 0))
		f.vetoed(f.inspect("AOI", "1", good, withGTIN("valve"), withoutRunID), "")
		f.vetoed(f.inspect("FINAL", "1", good, withGTIN("pump")), inspection.ReasonFinding)
		f.passesAt("1", "AOI")
	},
	"with serials for each product, else the recipe does": func(f *factory) {
		f.countSerialsPerProduct()
		f.must(f.decide(f.inspect("AOI", "1", bad, withoutRunID), inspection.JudgedBad, 0))
		f.inspect("AOI", "1", good, withRecipe("valve"), withoutRunID)
		f.inspect("FINAL", "1", good)
		f.passesAt("1", "AOI FINAL")
		f.repair("1", "AOI") // This repair applies only to the product with the recipe "valve".
		f.inspect("AOI", "1", good, withoutRunID)
		f.passesAt("1", "FINAL")
	},
	"carriers neither give nor inherit findings": func(f *factory) {
		f.s.SetPartRules(store.PartRules{Carriers: []string{"L1/AOI"}})
		f.inspect("AOI", "A", bad)
		f.inspect("TWIN", "A", good)
		f.passesAt("A", "TWIN")
		f.inspect("TWIN", "A", bad)
		f.vetoed(f.inspect("AOI", "A", good), "")
		f.passesAt("A", "AOI")
	},
}

func TestFindingsBelongToThePart(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	testFindings(t, func(t *testing.T) *store.Store { return storetest.Open(t, t.TempDir()) })
}

func TestIntegrationFindingsBelongToThePart(t *testing.T) {
	t.Parallel()
	testFindings(t, func(t *testing.T) *store.Store { return storetest.OpenShared(t, pgtest.Database(t), "a") })
}

func TestIntegrationOneLinesRepairLeavesALostRecordOfAnother(t *testing.T) {
	t.Parallel()
	f := &factory{t: t, s: storetest.OpenShared(t, pgtest.Database(t), "a")}
	f.inspect("AOI", "A", good)
	f.inspect("AOI", "A", good, onL2)
	const lose = "INSERT INTO holds (serial, since, reason, entry) VALUES ('A', %d, 'a decision is lost', '')"
	f.must(f.s.ExecForTest(t.Context(), fmt.Sprintf(lose, int64(f.s.Now()))))
	for i, want := range []interlock.Refusal{interlock.RefusalInDoubt, ""} {
		f.repairOnL1("A", []string{"L1", "L2"}[:i+1]...)
		f.inspect("AOI", "A", good)
		f.inspect("AOI", "A", good, onL2)
		if got, err := interlocktest.Ask(t.Context(), f.s, "L2", "AOI", "A"); err != nil || got.Refusal() != want {
			t.Errorf("after a repair with a key for %d lines: got %q (%v), want %q", i+1, got.Why(), err, want)
		}
	}
}

func testFindings(t *testing.T, open func(*testing.T) *store.Store) {
	for name, scenario := range findingScenarios {
		t.Run(name, func(t *testing.T) { scenario(&factory{t: t, s: open(t)}) })
	}
}

func TestFindingsAgreeWithAnOracle(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	f := &factory{s: storetest.Open(t, t.TempDir())}
	rapid.Check(t, func(t *rapid.T) {
		f.t = t
		f.seq++
		playFindings(t, f, []string{fmt.Sprint("A", f.seq), fmt.Sprint("B", f.seq)})
	})
}

// findingOracle is a test oracle that tracks one part's defects, and predicts which of them still block the part.
type findingOracle struct {
	// lastGood records, for each station, whether the part's latest run there was good.
	lastGood map[string]bool
	// passed contains the stations at which any run of the part was good.
	passed map[string]bool
	// wayTo contains, for each station that has inspected the part, the stations that it had passed before its first run
	// there.
	wayTo    map[string]map[string]bool
	findings []*oracleFinding
}

func newFindingOracle() *findingOracle {
	return &findingOracle{lastGood: map[string]bool{}, passed: map[string]bool{}, wayTo: map[string]map[string]bool{}}
}

type oracleFinding struct {
	station           string
	passedBefore      map[string]bool
	repaired, cleared bool
}

func (f *oracleFinding) stops(station string) bool {
	returns := f.repaired && f.passedBefore[station] && station != f.station
	return !f.cleared && !returns
}

func (o *findingOracle) noteRun(station string, isGood bool) {
	if o.wayTo[station] == nil {
		o.wayTo[station] = maps.Clone(o.passed)
	}
	o.lastGood[station] = isGood
	o.passed[station] = o.passed[station] || isGood
}

func (o *findingOracle) addFinding(station string) {
	way := o.wayTo[station]
	if way == nil { // The part was seen under another serial.
		way = maps.Clone(o.passed)
	}
	o.findings = append(o.findings, &oracleFinding{station: station, passedBefore: way})
}

func (o *findingOracle) repair() {
	for _, f := range o.findings {
		f.repaired = true
	}
}

func (o *findingOracle) passesAt() (stations string) {
	for station, passes := range o.lastGood {
		for _, f := range o.findings {
			passes = passes && !f.stops(station)
		}
		if passes {
			stations += station + " "
		}
	}
	return stations
}

// playFindings randomly inspects and repairs two parts, and compares the store's answers with a findingOracle.
// Sometimes one part is inspected under the other part's serial.
func playFindings(t *rapid.T, f *factory, serials []string) {
	oracles := []*findingOracle{newFindingOracle(), newFindingOracle()}
	for range 10 {
		i := rapid.IntRange(0, 1).Draw(t, "part")
		o := oracles[i]
		station := rapid.SampledFrom([]string{"AOI", "TWIN", "FINAL", "PASTE"}).Draw(t, "station")
		switch step := rapid.SampledFrom([]string{"good", "repair", "bad", "rejected", "good"}).Draw(t, "step"); step {
		case "repair":
			if len(o.lastGood) > 0 {
				f.repair(serials[i], "")
				o.repair()
			}
		case "good":
			f.inspect(station, serials[i], good)
			o.noteRun(station, true)
			for _, known := range o.findings {
				known.cleared = known.cleared ||
					known.repaired && factoryRecipes[known.station] == factoryRecipes[station]
			}
		default:
			var options []entryOption
			if rapid.Bool().Draw(t, "it shows the other part") {
				options = append(options, showing(serials[1-i]))
				oracles[1-i].addFinding(station)
			}
			if key := f.inspect(station, serials[i], bad, options...); step == "rejected" {
				f.must(f.decide(key, inspection.RealDefect, 1))
			}
			o.noteRun(station, false)
			o.addFinding(station)
		}
		for i, o := range oracles {
			f.passesAt(serials[i], o.passesAt())
		}
	}
}
