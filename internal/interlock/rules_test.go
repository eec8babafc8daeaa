package interlock

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

var (
	inspected = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	twoViews  = inspection.PartSpec{Views: []string{"top", "bottom"}}
)

// runOf returns a run of a part that needs two images, "top" and "bottom". The arguments are those images' verdicts, in
// that order. With fewer than two verdicts, the run is incomplete.
func runOf(verdicts ...inspection.Verdict) *trace.Run {
	run := &trace.Run{ID: "this", Serial: "SN-1", Ordinal: 1, Recipe: "board", First: inspected}
	for i, v := range verdicts {
		run.Add(twoViews, twoViews.Views[i], v)
	}
	return run
}

// factsOf returns pointers to all Fact fields of f, by field name. It uses reflection, so that the tests cover new
// fields automatically.
func factsOf(f *Facts) map[string]*Fact {
	all := map[string]*Fact{}
	for field, value := range reflect.ValueOf(f).Elem().Fields() {
		if fact, ok := value.Addr().Interface().(*Fact); ok {
			all[field.Name] = fact
		}
	}
	return all
}

// goodPart returns the evidence for a part that may pass.
func goodPart() evidence {
	e := evidence{pendingFrame: Clear(), pendingRequest: Clear()}
	e.Run = runOf(inspection.Pass, inspection.Pass)
	for _, fact := range factsOf(&e.Facts) {
		*fact = Clear()
	}
	return e
}

// inherit adds an unresolved FAIL from another run of the same part to e. It returns the new entry, so that the test
// can modify it.
func inherit(e *evidence, kind inspection.Finding) *trace.UnresolvedFinding {
	finding := trace.UnresolvedFinding{FoundIn: "other", Ordinal: 1, Kind: kind, Verdict: inspection.Fail}
	e.Run.Inherited = append(e.Run.Inherited, finding)
	return &e.Run.Inherited[len(e.Run.Inherited)-1]
}

// ruleCase is a test case for an interlock rule. It starts from a part that may pass, and modifies what is known about
// that part.
type ruleCase struct {
	name   string
	change func(*evidence)
	want   string // want is a substring of the expected refusal message. It is empty if the part must be allowed.
	// veto is the expected Veto, which overrides PASS in the answer to the camera. Its Detail is not compared.
	veto Veto
}

// testRule runs the test cases for one interlock rule. It evaluates the complete list of rules, so the test also fails
// if the rule is missing from that list.
func testRule(t *testing.T, code Refusal, cases []ruleCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			e := goodPart()
			c.change(&e)
			d := decide(e)
			if c.want == "" && !d.Allowed() {
				t.Errorf("got %s (%s), want a yes", d.Refusal(), d.Why())
			}
			if c.want != "" && (d.Allowed() || d.Refusal() != code || !strings.Contains(d.Why(), c.want)) {
				t.Errorf("got %q (%s), want %s with %q", d.Refusal(), d.Why(), code, c.want)
			}
			if p := d.Problem(); p.IsZero() != d.Allowed() || p.Code == problemUnchecked {
				t.Errorf("got the problem %q for %q, want the rule's own code exactly for a refusal", p.Code, d.Why())
			}
			if got := CameraVeto(e.Facts); got.Verdict != c.veto.Verdict || got.Reason != c.veto.Reason {
				t.Errorf("the camera got the veto %+v, want %+v", got, c.veto)
			}
		})
	}
}

func TestCameraAppliesTheMarkedRules(t *testing.T) {
	for _, r := range rules {
		if marked := r.veto != nil; marked != slices.Contains(cameraRules, r) {
			t.Errorf("a rule must have a veto exactly if it is in cameraRules: %s", r.when)
		}
	}
}

func TestCameraVetoOfAGoodPartAllocatesNothing(t *testing.T) {
	facts := Facts{Run: goodPart().Run}
	if n := testing.AllocsPerRun(10, func() { CameraVeto(facts) }); n > 0 {
		t.Errorf("got %v allocations in the path of every frame, want none", n)
	}
}

func TestEachRemedyHasItsOwnProblem(t *testing.T) {
	for want, change := range map[inspection.ProblemCode]func(*evidence){
		"PART_DEFECTIVE":  func(e *evidence) { inherit(e, inspection.FindingCalled) },
		"PART_JUDGED_BAD": func(e *evidence) { inherit(e, inspection.FindingBad) },
		"PART_HELD":       func(e *evidence) { inherit(e, inspection.FindingHeld) },
		"PART_REPAIRED":   func(e *evidence) { inherit(e, inspection.FindingBad).Repaired = true },
		"PART_INCOMPLETE": func(e *evidence) { e.Run = runOf(inspection.Pass) },
		"PART_UNCHECKED":  func(e *evidence) { e.Suspect = Fact{} },
	} {
		e := goodPart()
		change(&e)
		got := decide(e).Problem()
		if got.Code != want || got.Params["serial"] != "SN-1" || (got.Params["views"] == "bottom") == e.Run.Complete {
			t.Errorf("got %#v, want %s with the serial and the missing views", got, want)
		}
	}
}
