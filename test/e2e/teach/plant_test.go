package teach_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// labelGreenCaps gives the green caps of addCaps the class with the given number.
func (l line) labelGreenCaps(text string, number int32) {
	req := &assayv1.UpdateTestItemsRequest{Name: "caps", Yaml: text, By: "eve", Reason: "green caps"}
	req.Classes = map[string]int32{"left": number}
	for n := range 4 {
		f, _ := renderCaps(n, 3, 2)
		req.Items = append(req.Items, models.Checksums(f.data).SHA256[:32])
	}
	must(assayv1.NewTestSetServiceClient(l.Conn()).UpdateTestItems(l.Context(), req))
}

func TestWronglySortedPartsAreFound(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	// The first version takes green caps for red ones. Both pass, so no verdict changes later.
	withGreen := strings.Replace(capsRecipe, "sort: [", "sort: [{name: green, number: 3, pass: true}, ", 1)
	l.addCaps(capsRecipe, 1, 2)
	l.addCaps(withGreen, 3, 2)
	l.labelGreenCaps(capsRecipe, 1)
	l.teachCaps(capsRecipe)
	check(l.releaseCaps(capsRecipe+"keep: {pass: all}\n", 0, "caps@1"))
	l.WaitRecipeReady("caps")
	cam := l.NewCamera("cam")
	inspect := func(serial string, class int32) inspection.ResultID {
		file, _ := renderCaps(1, class, 2)
		image := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, file.data)}
		answer := l.Judge(cam, inspection.Frame{Recipe: "caps", Serial: serial, Image: image}).Answer
		if answer.Verdict != inspection.Pass {
			t.Fatalf("%s: got %+v, want PASS", serial, answer)
		}
		l.WaitImageKept(answer.ID)
		return answer.ID
	}
	green := inspect("GREEN-1", 3)
	red := inspect("RED-1", 1)
	report := &assayv1.StatsReport{}
	l.MustCall("GET", "/v1/stats?by=part_class&period=day", "", report)
	if g := report.GetGroups(); len(g) != 2 || g[1].GetClass() != "red" || g[1].GetSorted().GetRegions() != 2 {
		t.Errorf("got %v, want two blue caps and two red ones", g)
	}

	l.labelGreenCaps(withGreen, 3)
	l.teachCaps(withGreen)
	saved := &assayv1.SaveDraftResponse{}
	check(l.postForm("/v1/drafts", &assayv1.SaveDraftRequest{
		Recipes: []*assayv1.ApplyRecipeRequest{{Yaml: withGreen + "keep: {pass: all}\n", Base: 1}},
		Models:  []string{"caps@2"},
		By:      "eve",
		Reason:  "green caps",
	}, saved))
	draft := saved.GetDraft().GetId()
	changed := []string{"Changed verdicts: 0.", "get another class: 1.", "GREEN-1", "PASS as 1 red", "PASS as 1 green"}
	testutil.WantText(t, l.MustAssay("replay", draft, "--since", "1h"), changed...)

	live := &assayv1.StartReplayResponse{}
	l.MustCall("POST", "/v1/replays", fmt.Sprintf(`{"draft": %q, "live": {}, "by": "eve"}`, draft), live)
	shadow := live.GetReplays()[0].GetId()
	shown := 0
	testutil.WaitFor(t, "shadow mode reports another class", func() bool {
		shown++
		inspect(fmt.Sprint("GREEN-LIVE-", shown), 3)
		return strings.Contains(l.MustAssay("replay", "show", shadow), "PASS as 1 green")
	})
	l.MustAssay("replay", "stop", shadow)

	l.MustAssay("recipes", "release", draft, "--reason", "green caps")
	contained := l.MustAssay("replay", "caps", "--contain", "--since", "1h")
	testutil.WantText(t, contained, fmt.Sprint("Affected: ", 1+shown, " parts"), "GREEN-1", "red → green")
	all := &assayv1.ListContainmentsResponse{}
	l.MustCall("GET", "/v1/containments", "", all)
	l.MustAssay("containments", "apply", all.GetContainments()[0].GetId(), "--reason", "boxed as red")
	testutil.WaitFor(t, "the green cap is held", func() bool {
		return l.Result(green).Effective.Reason == inspection.ReasonContained
	})
	if got := l.Result(red).Effective; got.Verdict != inspection.Pass {
		t.Errorf("got %+v for the red cap, want PASS", got)
	}
}

func TestEjectedPartsAreNotConfirmedInBulk(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	check(l.apply(must(l.create(goodCovers(6), "size=128")).GetYaml() + "eject_only: true\n"))
	l.MustAssay("collection", "threshold", "cover", "--review-at", "0.6", "--reject-at", "0.6", "--reason", "no review")
	ejected := l.inspect(20, parts.MissingPlate)
	if !l.Result(ejected.ID).Primary().EjectOnly {
		t.Fatalf("got %+v, want an ejected part", ejected)
	}
	l.WaitImageKept(ejected.ID)
	l.MustAssay("collection", "collect", "cover", string(ejected.ID), string(l.inspect(0, parts.Good).ID))
	// The second time, the ejected part is the only image without a label.
	for _, changed := range []string{"Changed images: 1.", "Changed images: 0."} {
		out := l.MustAssay("collection", "label", "cover", "--unlabelled", "--label", "good", "--use", "teaching")
		testutil.WantText(t, out, parts.Serial(20), "did not pass", changed)
	}
	l.MustAssay("teach", "--name", "cover", "--release", "--reason", "more good parts")
	if got := l.inspect(20, parts.MissingPlate); got.Verdict == inspection.Pass {
		t.Errorf("got %+v after teaching again, want the bad part stopped", got)
	}
	testutil.WantText(t, l.MustAssay("collection", "label", "cover", string(ejected.ID), "--label", "good"),
		"Changed images: 1.")
}
