package release

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
)

func times(n int, pair string) []string { return slices.Repeat([]string{pair}, n) }

// objectionsTo returns the texts of the gate's objections to e, as a release meets them.
func (p *plant) objectionsTo(t *testing.T, e draft.Effect) string {
	t.Helper()
	if applies, err := p.gate().Applies(t.Context(), []draft.Effect{e}); !applies || err != nil {
		return ""
	}
	ctx := access.WithCaller(t.Context(), bob)
	_, err := p.gate().Check(ctx, draft.Draft{ID: "d"}, []draft.Effect{e}, draft.ReleaseRequest{})
	if refusal, isRefused := errors.AsType[*draft.GateError](err); isRefused {
		return strings.Join(refusal.Objections, "; ")
	} else if err != nil {
		t.Fatal(err)
	}
	return ""
}

func TestGateObjectsToRisingFalseCalls(t *testing.T) {
	for name, c := range map[string]struct {
		compared []string
		want     string
	}{
		"a fifth":                   {slices.Concat(times(4, "PF"), times(16, "PP")), ""},
		"more than a fifth":         {slices.Concat(times(5, "PF"), times(15, "PP")), "from 0 to 5 of the same 20"},
		"only two":                  {slices.Concat(times(2, "PF"), times(1, "PP")), ""},
		"three":                     {times(3, "PF"), "from 0 to 3 of the same 3"},
		"refused images":            {times(3, "PU"), "from 0 to 3 of the same 3"},
		"as many as before":         {slices.Concat(times(5, "PF"), times(5, "FP"), times(5, "FF")), ""},
		"beside earlier ones":       {slices.Concat(times(3, "PF"), times(5, "FF")), "from 5 to 8 of the same 8"},
		"judged by one version":     {slices.Concat(times(3, "PF"), times(20, "P-")), "of the same 3"},
		"the active one cannot run": {times(9, "-F"), ""},
	} {
		p := &plant{sets: map[string]outcome{"cups": {compared: c.compared}}}
		got := p.objectionsTo(t, effectWith(nil))
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestGoodImagesAloneAreNoReportOnDefects(t *testing.T) {
	for defects, wantReports := range map[int]int{0: 0, 3: 1} {
		p := &plant{sets: map[string]outcome{"cups": {defects: defects, compared: times(3, "PP")}}}
		result, err := p.check(t, nil, bob, draft.ReleaseRequest{})
		if err != nil || len(result.Reports) != wantReports || len(p.replays) != 1 {
			t.Errorf("%d defects: got %+v, %v after %d replays, want one replay", defects, result, err, len(p.replays))
		}
	}
}

func TestEngineerAcceptsEachObjectionOnItsOwn(t *testing.T) {
	texts := map[string]string{
		"false-calls":      "would raise the false calls",
		"forgotten-images": "has forgotten",
		"thresholds":       "is stale",
		"S-0":              "S-0",
	}
	p := &plant{sets: map[string]outcome{"cups": {defects: 3, lost: 1, compared: times(3, "PF")}}}
	p.forgotten = []inspection.Problem{inspection.Problemf("GATE_FORGETS_IMAGES", "has forgotten")}
	p.stale = []inspection.Problem{inspection.Problemf("GATE_THRESHOLDS_STALE", "is stale")}
	var all []string
	for word := range texts {
		all = append(all, word)
		_, err := p.check(t, nil, bob, draft.ReleaseRequest{Accept: []string{word}})
		for other, text := range texts {
			if err == nil || strings.Contains(err.Error(), text) == (other == word) {
				t.Errorf("with %s accepted, the objection %q is wrong in %v", word, text, err)
			}
		}
	}
	_, err := p.check(t, nil, bob, draft.ReleaseRequest{})
	const remedy = "--accept IMAGE --accept false-calls --accept forgotten-images --accept thresholds'"
	if err == nil || !strings.HasSuffix(err.Error(), remedy) {
		t.Errorf("got %v, want the remedy %s", err, remedy)
	}
	result, err := p.check(t, nil, bob, draft.ReleaseRequest{Accept: all})
	for _, text := range texts {
		if err != nil || len(result.Objections) > 0 || !strings.Contains(result.AuditDetail(), text) {
			t.Errorf("got %q, %v; want a release that records %q", result.AuditDetail(), err, text)
		}
	}
}

func TestConsentToFalseCallsLiftsNoReleaseRule(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": {defects: 3, good: 9, falseCalls: 3, compared: times(3, "PF")}}}
	p.replay(t, "cups")
	_, err := p.check(t, strict, bob, draft.ReleaseRequest{Accept: []string{"false-calls"}})
	if err == nil || !strings.Contains(err.Error(), "allows 5% false calls") {
		t.Errorf("got %v, want a refusal by the rule", err)
	}
}

func TestGateObjectsOnlyToARegionThatLosesSight(t *testing.T) {
	for name, c := range map[string]struct {
		before, now map[string]int
		objects     bool
	}{
		"seen whole":        {nil, nil, false},
		"newly cut":         {nil, map[string]int{"left": 50, "right": 50}, true},
		"as before":         {map[string]int{"left": 50}, map[string]int{"left": 50}, false},
		"less than before":  {map[string]int{"left": 77}, map[string]int{"left": 50}, true},
		"one more, as well": {map[string]int{"left": 50}, map[string]int{"left": 50, "right": 50}, true},
	} {
		e := effectWith(nil)
		e.Draft.Recipe.Regions = []inspection.Region{{Name: "left", Tool: "t"}, {Name: "right", Tool: "t"}}
		p := &plant{seen: map[string]map[string]int{"old": c.before, "new": c.now}}
		if got := p.objectionsTo(t, e); (strings.Count(got, "sees only the middle 50 %") == 1) != c.objects {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestChangeThatTheLineNeedsMeetsNoneOfTheseObjections(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": {compared: times(3, "PF")}}}
	p.stale = []inspection.Problem{inspection.Problemf("GATE_THRESHOLDS_STALE", "is stale")}
	p.seen = map[string]map[string]int{"new": {"left": 50}}
	e := effectWith(nil)
	e.Draft.Recipe.Regions = []inspection.Region{{Name: "left", Tool: "t"}}
	e.Needed = true
	if got := p.objectionsTo(t, e); got != "" || len(p.replays) > 0 {
		t.Errorf("got %q after %d replays, want an immediate release", got, len(p.replays))
	}
}
