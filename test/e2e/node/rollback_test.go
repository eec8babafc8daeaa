package node_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// releaseRing releases the recipe "ring" with a tolerance, on top of the given revision.
func releaseRing(n *testutil.Node, base int, tolerance float64) {
	text := ringRecipe(tolerance)
	if base > 0 {
		text = string(inspection.WithBase(base, []byte(text)))
	}
	n.MustAssay("recipes", "apply", testutil.TempFile(n.T, "ring.yaml", text), "--reason", "tolerance")
	n.WaitRecipeReady("ring")
}

func confirmFirstDefect(n *testutil.Node, id inspection.ResultID) {
	n.WaitImageKept(id)
	const format = `{"operator": "Li", "dispositions": [
		{"id": "real", "kind": "DISPOSITION_KIND_REAL", "defectId": 1, "revision": %d}]}`
	n.MustCall("POST", "/v1/results/"+string(id)+"/dispositions", fmt.Sprintf(format, n.Result(id).Revision), nil)
}

func rollbackAlarms(n *testutil.Node) (all []*assayv1.Alarm) {
	var resp assayv1.ListAlarmsResponse
	n.MustCall("GET", "/v1/alarms", "", &resp)
	for _, a := range resp.GetAlarms() {
		if a.GetKind() == "rollback_passes_defects" {
			all = append(all, a)
		}
	}
	return all
}

// rollbackReplays returns the finished replays that have tested a rollback.
func rollbackReplays(n *testutil.Node) (count int) {
	var resp assayv1.ListReplaysResponse
	n.MustCall("GET", "/v1/replays", "", &resp)
	for _, r := range resp.GetReplays() {
		if r.GetPurpose() == "rollback" && r.GetReport() != nil {
			count++
		}
	}
	return count
}

func TestARollbackThatPassesAConfirmedDefectRaisesOneAlarm(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	releaseRing(a, 0, 0.5)
	releaseRing(a, 1, 0.1)
	cam := a.NewCamera("top")
	confirmFirstDefect(a, a.Judge(cam, ringFrame("OVERSIZE", 24.3, 0, 220)).Answer.ID)

	// This rollback is harmless, because the restored version stops the defect too.
	releaseRing(a, 2, 0.05)
	a.MustAssay("recipes", "restore", "ring", "--reason", "false calls")
	testutil.WaitFor(t, "the rollback is tested", func() bool { return rollbackReplays(b) == 1 })

	a.MustAssay("recipes", "restore", "ring", "--to", "1", "--override", "--reason", "false calls")
	escape := a.Judge(cam, ringFrame("ESCAPE", 24.3, 0, 221)).Answer
	if a.WaitImageKept(escape.ID); escape.Verdict != inspection.Pass {
		t.Fatalf("got %v, want the restored version to pass the oversize ring", escape.Verdict)
	}
	testutil.WaitFor(t, "the other node shows the alarm", func() bool { return len(rollbackAlarms(b)) > 0 })
	alarms := rollbackAlarms(b)
	if len(alarms) != 1 || alarms[0].GetStation() != "aoi" || rollbackReplays(b) != 2 {
		t.Fatalf("got %v after %d replays, want one alarm at the station, and two replays", alarms, rollbackReplays(b))
	}
	testutil.WantText(t, alarms[0].GetMessage(), "passes 1 of its confirmed defects")

	// The command in the alarm finds the part that has passed meanwhile.
	a.MustAssay("recipes", "restore", "ring", "--reason", "escapes", "--to", "2")
	offered := regexp.MustCompile(`'assay (replay ring --contain [^']*)'`).FindStringSubmatch(alarms[0].GetMessage())
	testutil.WantText(t, a.MustAssay(strings.Fields(offered[1])...), "Examined: 1 part", "Affected: 1 part", "ESCAPE")
	a.MustAssay("alarms", "ack", "--all")
	testutil.WaitFor(t, "acknowledging ends the alarm", func() bool { return len(rollbackAlarms(b)) == 0 })
}

// The defect is confirmed at one node, and the rollback is made at the other.
func TestARollbackThatPassesADefectConfirmedSinceNeedsAConsent(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	releaseRing(a, 0, 0.5)
	releaseRing(a, 1, 0.1)
	cam := a.NewCamera("top")
	confirmFirstDefect(a, a.Judge(cam, ringFrame("OVERSIZE", 24.3, 0, 220)).Answer.ID)

	const finding = "would pass 1 confirmed defect (OVERSIZE)"
	_, refusal, _ := b.Assay("recipes", "restore", "ring", "--reason", "false calls")
	testutil.WantText(t, refusal, finding, "nothing was changed", "--override")
	if got := a.Judge(cam, ringFrame("NEXT", 24.3, 0, 221)).Answer.Verdict; got != inspection.Fail {
		t.Fatalf("got %v after the refusal, want the newer version to fail the ring", got)
	}

	testutil.WantText(t, b.MustAssay("recipes", "restore", "ring", "--override", "--reason", "false calls"),
		"release 1 are active", finding)
	testutil.WantText(t, b.MustAssay("audit", "--overrides", "--json"), "recipe.rollback", finding)
	testutil.WaitFor(t, "the alarm is raised as well", func() bool { return len(rollbackAlarms(a)) == 1 })
}

// The defect is still in the review queue at the rollback, and the node restarts before it has seen the decision.
func TestARollbackIsTestedAfterARestart(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t).Start()
	releaseRing(n, 0, 0.5)
	releaseRing(n, 1, 0.1)
	oversize := n.Judge(n.NewCamera("top"), ringFrame("OVERSIZE", 24.3, 0, 220)).Answer.ID
	n.MustAssay("recipes", "restore", "ring", "--reason", "false calls")
	confirmFirstDefect(n, oversize)
	n.Restart().WaitRecipeReady("ring")
	testutil.WaitFor(t, "the alarm is raised", func() bool { return len(rollbackAlarms(n)) == 1 })

	_, stderr, _ := n.Assay("replay", "ring", "--contain", "--since", "1h", "--station", "aoj")
	testutil.WantText(t, stderr, `no part has the station "aoj"`, `did you mean "aoi"?`)
	testutil.WantText(
		t,
		n.MustAssay("replay", "ring", "--contain", "--since", "1h", "--station", "aoi "),
		"Examined: 1",
	)
	if status := n.Call(
		"POST",
		"/v1/containments",
		`{"scope": {"lot": "7"}, "by": "eva"}`,
		nil,
	); status != http.StatusConflict {
		t.Errorf("a lot without parts: got the status %d", status)
	}
}
