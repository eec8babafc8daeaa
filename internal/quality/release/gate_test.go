package release

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// outcome describes a set of labelled test images, and how a draft performs on them.
type outcome struct {
	defects, escapes, lost, missing, unjudged int
	good, falseCalls                          int
	// compared has two letters for each further good image, which are the verdicts of the active recipe and of the
	// draft: P for PASS, F for FAIL, U for UNDETERMINED, and - for none.
	compared []string
	// `refused` counts the images that are UNDETERMINED only with the edited recipe. `blurred` counts those that are
	// UNDETERMINED with the current recipe too.
	refused, blurred int
	// dropped counts the images in which the edited recipe misses the known defect, but reports one elsewhere.
	dropped int
	// masked counts the images in which the edited recipe misses the known defect, but reports a barcode error in the
	// same place.
	masked int
	// These are the median inspection times of the draft and of the active recipe.
	draftMs, activeMs int
}

var (
	confirmed = inspection.Box{X2: 9, Y2: 9}
	elsewhere = inspection.Box{X1: 20, X2: 29, Y2: 9}
)

func calling(boxes ...inspection.Box) *inspection.Judgement {
	j := &inspection.Judgement{Verdict: inspection.Fail}
	for _, b := range boxes {
		j.Defects = append(j.Defects, inspection.Defect{Box: b, Called: true})
	}
	return j
}

// plant is a fake source of test sets and replay results for the recipe "cups".
type plant struct {
	sets    map[string]outcome
	replays []replay.Replay
	kept    []string
	fails   bool
	// These problems are what Labels says about every effect.
	mislabelled, warnings, forgotten, stale []inspection.Problem
	// seen has the result of SeenPercents for each recipe's digest.
	seen map[string]map[string]int
}

func (p *plant) gate() *Gate { return New(p, p, nil, nil, nil, p, p) }

func (p *plant) Forgotten(context.Context, draft.Effect) ([]inspection.Problem, error) {
	return p.forgotten, nil
}

func (p *plant) StaleThresholds(draft.Effect) []inspection.Problem { return p.stale }

func (p *plant) SeenPercents(v draft.ResolvedRecipe) map[string]int { return p.seen[v.Recipe.Digest] }

func (*plant) LostParts(context.Context, draft.Effect) (none []inspection.Problem, _ error) {
	return none, nil
}

func (p *plant) CountedRows(
	_ draft.ResolvedRecipe,
	_ []inspection.TestItem,
	judged map[string]*inspection.Judgement,
) (rows []tally.Row) {
	for _, j := range judged {
		rows = append(rows, tally.Row{Truth: inspection.TruthGood, Verdict: j.Verdict})
	}
	return rows
}

func (p *plant) Mislabelled(context.Context, draft.Effect) ([]inspection.Problem, error) {
	return p.mislabelled, nil
}

func (p *plant) UnacceptedWarnings(draft.Effect) []inspection.Problem { return p.warnings }

func (p *plant) Exclusions(context.Context, string, ...string) ([]testset.Exclusion, error) {
	return nil, nil
}

func (p *plant) MarkNamed(context.Context, string, uint64) error { return nil }

func (p *plant) Items(_ context.Context, name string, _ ...string) (testset.Set, []inspection.TestItem, error) {
	o, ok := p.sets[name]
	if !ok && name != "cups" {
		return testset.Set{}, nil, inspection.ErrNotFound
	}
	var items []inspection.TestItem
	for i := range o.defects + 1 {
		items = append(items, inspection.TestItem{ID: fmt.Sprint("item-", i), Boxes: []inspection.Box{confirmed}})
	}
	return testset.Set{
		Name:   name,
		Recipe: "cups",
		Counts: map[inspection.TestKind]int{
			inspection.TestDefect: o.defects,
			inspection.TestGood:   len(o.compared),
		},
		Digest:       fmt.Sprint(o.defects, o.good),
		DefectDigest: fmt.Sprint(o.defects),
	}, items, nil
}

func (p *plant) List(context.Context, replay.Query) ([]replay.Replay, error) {
	return append([]replay.Replay(nil), p.replays...), nil
}

func (p *plant) Run(ctx context.Context, req replay.Request) (replay.Replay, error) {
	set, _, _ := p.Items(ctx, req.TestSet)
	r := replay.Replay{
		ID:           fmt.Sprint("r", len(p.replays)),
		Request:      req,
		SetDigest:    set.Digest,
		DefectDigest: set.DefectDigest,
		State:        replay.Failed,
	}
	if p.fails {
		return r, r.Err()
	}
	o := p.sets[req.TestSet]
	all := replay.Comparison{Defective: o.defects - o.missing - o.unjudged, Good: o.good}
	all.Draft.Missed = o.escapes
	all.Draft.Refused = o.refused + o.blurred
	all.Draft.FalseCalls = inspection.Rate{Count: o.falseCalls, Of: o.good}
	r.State = replay.Done
	r.Report = &replay.Report{Lost: o.lost, Unjudged: o.unjudged, All: all, Unseen: all}
	r.Report.DraftLatency.P50 = time.Duration(o.draftMs) * time.Millisecond
	r.Report.BaselineLatency.P50 = time.Duration(o.activeMs) * time.Millisecond
	p.replays = append(p.replays, r)
	return r, nil
}

func (p *plant) Images(
	context.Context,
	string,
	...replay.ImageState,
) iter.Seq2[replay.ReplayImage, error] {
	return func(yield func(replay.ReplayImage, error) bool) {
		o := p.sets["cups"]
		var all []replay.ReplayImage
		add := func(n int, im replay.ReplayImage) {
			for range n {
				im.Item = fmt.Sprint("item-", len(all))
				im.Serial = fmt.Sprint("S-", len(all))
				all = append(all, im)
			}
		}
		refusal := &inspection.Judgement{Verdict: inspection.Undetermined}
		add(o.lost, replay.ReplayImage{Draft: &inspection.Judgement{Verdict: inspection.Pass}})
		add(o.unjudged, replay.ReplayImage{State: replay.ImageUnjudged})
		add(o.missing, replay.ReplayImage{State: replay.ImageMissing})
		add(o.refused, replay.ReplayImage{Baseline: calling(confirmed), Draft: refusal})
		add(o.blurred, replay.ReplayImage{Baseline: refusal, Draft: refusal})
		add(o.dropped, replay.ReplayImage{Baseline: calling(elsewhere, confirmed), Draft: calling(elsewhere)})
		unread := calling(confirmed, elsewhere)
		unread.Defects[0].Class = inspection.ClassCodeUnread
		add(o.masked, replay.ReplayImage{Baseline: calling(confirmed), Draft: unread})
		add(1, replay.ReplayImage{Baseline: calling(elsewhere, confirmed), Draft: calling(confirmed)})
		for _, im := range all {
			if im.Truth = inspection.TruthDefective; !yield(im, nil) {
				return
			}
		}
		verdicts := map[byte]*inspection.Judgement{
			'P': {Verdict: inspection.Pass},
			'F': calling(confirmed),
			'U': refusal,
		}
		for i, pair := range o.compared {
			im := replay.ReplayImage{Item: fmt.Sprint("good-", i), Truth: inspection.TruthGood}
			im.Baseline = verdicts[pair[0]]
			if im.Draft = verdicts[pair[1]]; !yield(im, nil) {
				return
			}
		}
	}
}

func (p *plant) Keep(_ context.Context, id string) error {
	p.kept = append(p.kept, id)
	return nil
}

func effectWith(rule *inspection.ReleaseRule) draft.Effect {
	return draft.Effect{
		Draft:  draft.ResolvedRecipe{Recipe: &inspection.Recipe{Name: "cups", Digest: "new", Budget: time.Second}},
		Active: draft.ResolvedRecipe{Recipe: &inspection.Recipe{Name: "cups", Digest: "old"}},
		Rule:   rule,
	}
}

// replay runs the draft recipe on the named test sets, as a user would before activating the draft.
func (p *plant) replay(t *testing.T, sets ...string) {
	for _, name := range sets {
		req := replay.RequestFor("d", effectWith(nil))
		req.TestSet = name
		_, _ = p.Run(t.Context(), req)
	}
}

func (p *plant) check(
	t *testing.T,
	rule *inspection.ReleaseRule,
	who access.Principal,
	a draft.ReleaseRequest,
) (draft.GateResult, error) {
	d := draft.Draft{ID: "d", Author: "ann", Authenticated: true}
	return p.gate().Check(access.WithCaller(t.Context(), who), d, []draft.Effect{effectWith(rule)}, a)
}

var (
	strict = &inspection.ReleaseRule{MaxFalseCalls: 0.05}
	bob    = access.Principal{Name: "bob", Role: access.Engineer}
	clean  = outcome{defects: 3, good: 20, falseCalls: 1}
)

func TestGateObjects(t *testing.T) {
	type sets = map[string]outcome
	for name, c := range map[string]struct {
		rule     *inspection.ReleaseRule
		sets     sets
		replayed string
		want     string // want is a substring of the expected error. It is empty if the draft may be activated.
	}{
		"no rule, all called":        {nil, sets{"cups": clean}, "", ""},
		"no rule, an old escape":     {nil, sets{"cups": {defects: 3, escapes: 1}}, "", ""},
		"no rule, new escapes":       {nil, sets{"cups": {defects: 3, lost: 2}}, "", "2 confirmed defects (S-0, S-1)"},
		"no rule, a defect unjudged": {nil, sets{"cups": {defects: 3, unjudged: 1}}, "", "could not judge 1"},
		"no rule, a refused image":   {nil, sets{"cups": {defects: 3, refused: 1}}, "", "no longer find 1"},
		"no rule, another place":     {nil, sets{"cups": {defects: 3, dropped: 1}}, "", "(S-0) on a part without"},
		"no rule, a code in place":   {nil, sets{"cups": {defects: 3, masked: 1}}, "", "(S-0) on a part without"},
		"a refused image":            {strict, sets{"cups": {defects: 3, good: 9, refused: 1}}, "cups", "allows 0 escapes"},
		"a blurred frame":            {strict, sets{"cups": {defects: 3, good: 9, blurred: 1}}, "cups", ""},
		"only blurred frames":        {strict, sets{"cups": {defects: 3, good: 9, blurred: 3}}, "cups", "with defects"},
		"no report":                  {strict, sets{"cups": clean}, "", "run 'assay replay d'"},
		"at the limit":               {strict, sets{"cups": clean}, "cups", ""},
		"false calls":                {strict, sets{"cups": {defects: 3, good: 19, falseCalls: 1}}, "cups", "5% false"},
		"an escape":                  {strict, sets{"cups": {defects: 3, good: 9, escapes: 1}}, "cups", "allows 0 escapes"},
		"a defect without image":     {strict, sets{"cups": {defects: 3, good: 9, missing: 1}}, "cups", "have no image"},
		"no defects":                 {strict, sets{"cups": {good: 9}}, "cups", "a report with defects"},
		"no good images":             {strict, sets{"cups": {defects: 3}}, "cups", "has a good image"},
		"an easy set beside a hard one": {
			strict, sets{"cups:easy": clean, "cups:hard": {defects: 3, escapes: 1}}, "cups:hard cups:easy", "cups:hard",
		},
		"an easy set instead of the own": {
			strict, sets{"cups:easy": clean, "cups": {defects: 3, escapes: 1}}, "cups:easy", "of test set cups:",
		},
		"allowed escapes are still stated": {
			&inspection.ReleaseRule{MaxEscapes: 1, MaxFalseCalls: 1},
			sets{"cups": {defects: 3, escapes: 1, lost: 1}},
			"cups", "1 confirmed defect (",
		},
	} {
		p := &plant{sets: c.sets}
		p.replay(t, strings.Fields(c.replayed)...)
		result, err := p.check(t, c.rule, bob, draft.ReleaseRequest{})
		refusal, refused := errors.AsType[*draft.GateError](err)
		switch {
		case refused && (strings.Contains(refusal.Why(), "S-0") || !strings.HasPrefix(refusal.Why(), "recipe cups")):
			t.Errorf("%s: got %q, want a reason without serials, which other lines may read", name, refusal.Why())
		case c.want != "" && (!refused || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: got %v, want a refusal with %q", name, err, c.want)
		case c.want == "" && (err != nil || len(result.Reports) != 1 || len(p.kept) != 1 || len(p.replays) != 1):
			t.Errorf("%s: got %+v, %v after %d replays; want one report, kept", name, result, err, len(p.replays))
		}
	}
}

func TestEscapeAfterTheReportCounts(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": clean}}
	p.replay(t, "cups")
	p.sets["cups"] = outcome{defects: 4, escapes: 1, good: 20}
	if _, err := p.check(t, strict, bob, draft.ReleaseRequest{}); err == nil || len(p.replays) != 2 {
		t.Errorf("got %v after %d replays, want a refusal by a new report", err, len(p.replays))
	}
}

func TestChangedCommentShakesOffNoSet(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": clean, "cups:hard": {defects: 3, escapes: 1}}}
	p.replay(t, "cups:hard", "cups")
	p.replays[0].Draft.Recipe.Digest = "with another comment"
	_, err := p.check(t, strict, bob, draft.ReleaseRequest{})
	if err == nil || !strings.Contains(err.Error(), "report r2 has 1 among the 3 defects of test set cups:hard") {
		t.Errorf("got %v, want a refusal by a new report on the hard set", err)
	}
}

func TestResultNamesDefectsWithoutImage(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": {defects: 3, missing: 1}}}
	result, err := p.check(t, nil, bob, draft.ReleaseRequest{})
	if err != nil || !strings.Contains(result.AuditDetail(), "has no image of 1 confirmed defect (S-0)") {
		t.Errorf("got %+v, %v; want a result that names the gap", result, err)
	}
}

func TestOverrideDoesNotWaitForAnAbsentImageAgain(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": {defects: 3, unjudged: 1}}}
	p.replay(t, "cups")
	result, err := p.check(t, nil, bob, draft.ReleaseRequest{Override: true})
	if err != nil || len(result.Objections) != 1 || len(p.replays) != 1 {
		t.Errorf("got %+v, %v after %d replays; want the first report, overridden", result, err, len(p.replays))
	}
}

func TestFailedReplayDoesNotPass(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": clean}, fails: true}
	if _, err := p.check(t, nil, bob, draft.ReleaseRequest{}); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestWhoMayRelease(t *testing.T) {
	other := &inspection.ReleaseRule{MaxFalseCalls: 1, OtherApprover: true}
	losing := outcome{defects: 3, escapes: 1, lost: 1}
	override := draft.ReleaseRequest{Override: true}
	asBob := draft.ReleaseRequest{By: "bob"}
	unattended := draft.ReleaseRequest{Unattended: true}
	local := access.Principal{Role: access.Local}
	ann := access.Principal{Name: "Ann", Role: access.Engineer}
	admin := access.Principal{Name: "ann", Role: access.Admin}
	for name, c := range map[string]struct {
		rule       *inspection.ReleaseRule
		set        outcome
		who        access.Principal
		release    draft.ReleaseRequest
		want       error
		overridden int
	}{
		"another engineer":      {other, clean, bob, draft.ReleaseRequest{}, nil, 0},
		"the author, as bob":    {other, clean, ann, asBob, inspection.ErrRefused, 0},
		"a local caller":        {other, clean, local, asBob, inspection.ErrRefused, 0},
		"a file":                {strict, clean, local, unattended, inspection.ErrRefused, 0},
		"an engineer, the rule": {other, losing, bob, override, inspection.ErrForbidden, 0},
		"an engineer, a defect": {nil, losing, bob, override, nil, 1},
		"an admin, the rule":    {other, losing, admin, override, nil, 2},
		"a needless override":   {other, clean, bob, override, nil, 0},
	} {
		p := &plant{sets: map[string]outcome{"cups": c.set}}
		p.replay(t, "cups")
		result, err := p.check(t, c.rule, c.who, c.release)
		if !errors.Is(err, c.want) || len(result.Objections) != c.overridden {
			t.Errorf("%s: got %+v, %v; want %v and %d overridden", name, result, err, c.want, c.overridden)
		}
	}
}

func TestAcceptLiftsOnlyTheObjectionToItsImages(t *testing.T) {
	twoLost := outcome{defects: 3, good: 9, escapes: 2, lost: 2}
	oneAllowed := &inspection.ReleaseRule{MaxEscapes: 1, MaxFalseCalls: 1}
	twoAllowed := &inspection.ReleaseRule{MaxEscapes: 2, MaxFalseCalls: 0.05}
	secondPerson := &inspection.ReleaseRule{MaxEscapes: 2, MaxFalseCalls: 1, OtherApprover: true}
	ann := access.Principal{Name: "ann", Role: access.Admin}
	for name, c := range map[string]struct {
		rule   *inspection.ReleaseRule
		set    outcome
		who    access.Principal
		accept string
		want   string // want is a substring of the expected refusal. It is empty if the draft may be released.
	}{
		"no image":               {nil, twoLost, bob, "", "--accept IMAGE"},
		"one of two":             {nil, twoLost, bob, "item-0", "would pass 1 confirmed defect (S-1)"},
		"other images":           {nil, twoLost, bob, "item-2 S-9", "would pass 2 confirmed defects"},
		"by id and by name":      {nil, twoLost, bob, "item-0 S-1", ""},
		"a defect elsewhere":     {nil, outcome{defects: 3, lost: 1, dropped: 1}, bob, "S-0 S-1", ""},
		"a refused image":        {nil, outcome{defects: 3, lost: 1, refused: 1}, bob, "S-0 S-1", "no longer find 1"},
		"an unjudged image":      {nil, outcome{defects: 3, lost: 1, unjudged: 1}, bob, "S-0 S-1", "could not judge 1"},
		"a slow draft":           {nil, outcome{defects: 3, lost: 2, draftMs: 3000}, bob, "S-0 S-1", "median time"},
		"within the rule":        {twoAllowed, twoLost, bob, "S-0 S-1", ""},
		"beyond the rule":        {oneAllowed, twoLost, ann, "S-0 S-1", "allows 1 escapes, and would pass 2"},
		"down to the rule":       {oneAllowed, twoLost, bob, "S-0", "allows 1 escapes, and would pass 2"},
		"beside an older escape": {twoAllowed, outcome{defects: 3, good: 9, escapes: 3, lost: 2}, bob, "S-0 S-1", "has 3"},
		"the rule's false calls": {
			twoAllowed, outcome{defects: 3, good: 9, falseCalls: 1, escapes: 2, lost: 2}, bob, "S-0 S-1", "5% false",
		},
		"the author":        {secondPerson, twoLost, ann, "S-0 S-1", "needs another approver"},
		"the second person": {secondPerson, twoLost, bob, "S-0 S-1", ""},
	} {
		p := &plant{sets: map[string]outcome{"cups": c.set}}
		p.replay(t, "cups")
		result, err := p.check(t, c.rule, c.who, draft.ReleaseRequest{Accept: strings.Fields(c.accept)})
		if c.want != "" {
			if !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got %v, want a refusal with %q", name, err, c.want)
			}
			continue
		}
		audited := result.AuditDetail()
		if err != nil || !strings.Contains(audited, "S-0 (item-0)") || !strings.Contains(audited, "S-1 (item-1)") {
			t.Errorf("%s: got %q, %v; want a release that records both images", name, audited, err)
		}
		if _, err := p.check(t, c.rule, c.who, draft.ReleaseRequest{}); !errors.Is(err, inspection.ErrRefused) {
			t.Errorf("%s: got %v for the next request, want a refusal, because a consent is not kept", name, err)
		}
	}
}

// A dry run must give the same answer as the real release gate. In particular, it must not pass a draft that has yet to
// be replayed on a required test set.
func TestDryRunAnswersAsTheGateDoes(t *testing.T) {
	type sets = map[string]outcome
	other := &inspection.ReleaseRule{MaxFalseCalls: 1, OtherApprover: true}
	escaping := outcome{defects: 3, good: 9, escapes: 1}
	for name, c := range map[string]struct {
		rule     *inspection.ReleaseRule
		sets     sets
		replayed string
		// want is the expected result, printed as "[objections] [test sets still to run]".
		want string
	}{
		"nothing to check":     {nil, nil, "", "[] []"},
		"met":                  {strict, sets{"cups": clean}, "cups", "[] []"},
		"defects not replayed": {nil, sets{"cups": clean}, "", "[] [cups]"},
		"no report":            {strict, sets{"cups": clean}, "", "[no_report 0] []"},
		"an escape":            {strict, sets{"cups": escaping}, "cups", "[escapes 1] []"},
		"false calls":          {strict, sets{"cups": {defects: 3, good: 9, falseCalls: 2}}, "cups", "[false_calls 2] []"},
		"lost defects":         {nil, sets{"cups": {defects: 3, lost: 2}}, "cups", "[passes_defects 2] []"},
		"an unjudged defect":   {nil, sets{"cups": {defects: 3, unjudged: 1}}, "cups", "[not_judged 1] []"},
		"the author":           {other, sets{"cups": clean}, "cups", "[no_second_person 0] []"},
		"only an easy set":     {strict, sets{"cups": clean, "cups:easy": clean}, "cups:easy", "[] [cups]"},
		"only a hard set":      {strict, sets{"cups": clean, "cups:hard": escaping}, "cups:hard", "[escapes 1] [cups]"},
	} {
		p := &plant{sets: c.sets}
		p.replay(t, strings.Fields(c.replayed)...)
		replays := len(p.replays)
		ann := access.Principal{Name: "ann", Role: access.Engineer}
		d := draft.Draft{ID: "d", Author: "ann", Authenticated: true}
		a, err := p.gate().DryRun(access.WithCaller(t.Context(), ann), d, []draft.Effect{effectWith(c.rule)})
		if err != nil || len(p.replays) != replays || len(p.kept) > 0 {
			t.Errorf("%s: got %v, %d new replays and %d kept; want none",
				name, err, len(p.replays)-replays, len(p.kept))
		}
		var causes []any
		for _, o := range a.Objections {
			causes = append(causes, o.Cause, o.Count)
			code := "GATE_" + strings.ToUpper(strings.Replace(string(o.Cause), "no_second_person", "is_author", 1))
			hasCount := o.Count == 0 || o.Params["count"] == fmt.Sprint(o.Count) && o.Params["test_set"] == o.TestSet
			if string(o.Code) != code || o.Params["recipe"] != "cups" || !hasCount {
				t.Errorf("%s: got %s with %v, want %s with its recipe and figures", name, o.Code, o.Params, code)
			}
		}
		if got := fmt.Sprint(causes, a.Pending); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		_, err = p.check(t, c.rule, ann, draft.ReleaseRequest{})
		if (err != nil) != (len(a.Objections) > 0) {
			t.Errorf("%s: the gate answers %v, and its dry run %+v", name, err, a)
		}
	}
}

func TestSlowDraftNeedsAnAdminUnlessTheNodeIsBusy(t *testing.T) {
	for _, c := range []struct{ draftMs, activeMs, objections int }{
		{1000, 10, 0}, {1001, 1000, 1}, {3000, 10, 1}, {3000, 0, 1}, {2400, 2000, 0}, {2401, 2000, 1},
	} {
		for _, rule := range []*inspection.ReleaseRule{nil, strict} {
			p := &plant{
				sets: map[string]outcome{"cups": {defects: 3, good: 9, draftMs: c.draftMs, activeMs: c.activeMs}},
			}
			p.replay(t, "cups")
			override := draft.ReleaseRequest{Override: true}
			_, err := p.check(t, rule, bob, override)
			if errors.Is(err, inspection.ErrForbidden) != (c.objections > 0) {
				t.Errorf("%+v: an engineer's override: got %v", c, err)
			}
			result, err := p.check(t, rule, access.Principal{Role: access.Admin}, override)
			if err != nil || len(result.Objections) != c.objections {
				t.Errorf("%+v: an admin's override: got %+v, %v", c, result, err)
			}
		}
	}
}

func TestEngineerCanOverrideAWarningOfTeaching(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": {}}}
	p.warnings = []inspection.Problem{inspection.Problemf("GATE_LEARNED_OUTLIERS", "has learned an empty fixture")}
	g := p.gate()
	effects := []draft.Effect{effectWith(nil)}
	if applies, err := g.Applies(t.Context(), effects); !applies {
		t.Errorf("the gate does not apply to a recipe without confirmed defects: %v", err)
	}
	ctx := access.WithCaller(t.Context(), access.Principal{Name: "bob", Role: access.Engineer})
	_, refusal := g.Check(ctx, draft.Draft{ID: "d"}, effects, draft.ReleaseRequest{})
	result, err := g.Check(ctx, draft.Draft{ID: "d"}, effects, draft.ReleaseRequest{Override: true})
	if !errors.Is(refusal, inspection.ErrRefused) || err != nil || len(result.Objections) != 1 {
		t.Errorf("got %v, and %+v, %v with an override", refusal, result, err)
	}
}

func TestOnlyAnAdminReleasesAModelWithMislabelledImages(t *testing.T) {
	p := &plant{sets: map[string]outcome{"cups": {}}}
	p.mislabelled = []inspection.Problem{inspection.Problemf("GATE_LABELS_CHANGED", "has learned a scrapped part")}
	g := p.gate()
	effects := []draft.Effect{effectWith(nil)}
	if applies, err := g.Applies(t.Context(), effects); !applies {
		t.Errorf("the gate does not apply to a recipe without confirmed defects: %v", err)
	}
	for role, want := range map[access.Role]error{access.Engineer: inspection.ErrForbidden, access.Admin: nil} {
		ctx := access.WithCaller(t.Context(), access.Principal{Name: "bob", Role: role})
		_, refusal := g.Check(ctx, draft.Draft{ID: "d"}, effects, draft.ReleaseRequest{})
		_, err := g.Check(ctx, draft.Draft{ID: "d"}, effects, draft.ReleaseRequest{Override: true})
		if !errors.Is(refusal, inspection.ErrRefused) || !errors.Is(err, want) {
			t.Errorf("%v: got %v, and %v with an override", role, refusal, err)
		}
	}
}
