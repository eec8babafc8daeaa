package node_test

import (
	"net/http"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func listStations(n *testutil.Node, query string) (names string) {
	list := &assayv1.ListStationsResponse{}
	n.MustCall(http.MethodGet, "/v1/stations?"+query, "", list)
	for _, s := range list.GetStations() {
		names += s.GetStation() + ";"
	}
	return names
}

func TestFindingsOfARetiredStationStandUntilAPersonEndsThem(t *testing.T) {
	t.Parallel()
	n := startLabelled(t)
	inspectAt := func(station, serial, label string) *assayv1.InspectImageResponse {
		got, err := inspectImage(n, labelledCall(t, station, serial, label))
		testutil.NoError(t, err)
		return got
	}
	wantLists := func(active, retired string) {
		t.Helper()
		if got := [2]string{listStations(n, ""), listStations(n, "retired=true")}; got != [2]string{active, retired} {
			t.Errorf("got the active and retired stations %q, want %q and %q", got, active, retired)
		}
	}
	for _, station := range []string{"old", "aoi"} {
		n.MustCall(http.MethodPut, "/v1/job?line=line-1&station="+station, `{"recipe": "labelled", "by": "mes"}`, nil)
	}
	dismissed := inspectAt("old", "DISMISSED", "NG").GetResultId()
	inspectAt("old", "REPAIRED", "NG")
	n.MustCall(http.MethodPost, "/v1/stations", `{"line": "line-1", "station": "typo", "by": "eve"}`, nil)
	const unseen = `{"line": "line-1", "station": "typo", "by": "eve", "base": 0}`
	if got := n.Call(http.MethodPost, "/v1/stations/remove", unseen, nil); got != http.StatusPreconditionFailed {
		t.Errorf("a request that has not seen the station's mode: got status %d", got)
	}
	for _, station := range []string{"old", "typo"} {
		n.MustCall(
			http.MethodPost,
			"/v1/stations/remove",
			`{"line": "line-1", "station": "`+station+`", "by": "eve"}`,
			nil,
		)
	}
	n.Restart().WaitReady()
	wantLists("aoi;", "old;")

	for _, serial := range []string{"DISMISSED", "REPAIRED"} {
		inspectAt("aoi", serial, "OK")
		testutil.NoError(t, checkInterlock(n, serial, http.StatusConflict, "line-1/old"))
	}
	n.MustCall(
		http.MethodPost,
		"/v1/results/"+dismissed+"/dispositions",
		`{"operator": "Li", "dispositions": [{"id": "a", "kind": "DISPOSITION_KIND_JUDGED_GOOD", "comment": "dust"}]}`,
		nil,
	)
	n.MustCall(http.MethodPost, "/v1/repairs", `{"serial": "REPAIRED", "by": "Li"}`, nil)
	inspectAt("aoi", "REPAIRED", "OK again")
	testutil.NoError(t,
		checkInterlock(n, "DISMISSED", http.StatusOK, ""), checkInterlock(n, "REPAIRED", http.StatusOK, ""))
	wantLists("aoi;", "old;")

	inspectAt("old", "NEW", "OK")
	wantLists("aoi;old;", "")
}

func TestStationWithoutARecipeSaysSo(t *testing.T) {
	t.Parallel()
	n := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	calls := newRingCalls(t)
	cam := n.ConnectCamera("top", func(c *camera.StreamConfig) { c.Recipe = "" })
	judge := func(recipe string) inspection.Judgement {
		frame := calls.rings.frame(goodRing)
		frame.Recipe = recipe
		o := n.Judge(cam, frame)
		if o.Answer == nil {
			t.Fatalf("got no answer: %v", o.Err)
		}
		return n.Result(o.Answer.ID).Judgements[0]
	}
	problem := func() string {
		list := &assayv1.ListStationsResponse{}
		n.MustCall(http.MethodGet, "/v1/stations?line=line-1&station=aoi", "", list)
		return list.GetStations()[0].GetProblem().GetCode()
	}
	if j := judge(
		"",
	); j.Verdict != inspection.Undetermined || j.CauseCode() != "NO_RECIPE" ||
		problem() != "NO_RECIPE" {
		t.Errorf("got %+v, and the station's problem %q", j, problem())
	}
	if j := judge("ring"); j.Verdict != inspection.Pass || problem() != "" {
		t.Errorf("a frame that names its recipe: got %+v, and the station's problem %q", j, problem())
	}
}
