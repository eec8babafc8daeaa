package node_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// setJobOrder sets the job order of station line-1/aoi.
func setJobOrder(n *testutil.Node, r *assayv1.SetJobRequest) (*assayv1.JobOrder, error) {
	r.Line = "line-1"
	r.Station = "aoi"
	r.By = "mes"
	resp, err := assayv1.NewJobServiceClient(n.Conn()).SetJob(n.Context(), r)
	return resp.GetJob(), err
}

// waitStation waits until the node's only station reports the given reason for not being ready. A substring is enough.
// Pass "" to wait until the station is ready.
func waitStation(n *testutil.Node, reason string) {
	n.T.Helper()
	testutil.Eventually(n.T, "the station's reason is "+reason, func() error {
		all := n.Status().GetStations()
		if len(all) != 1 || all[0].GetReady() != (reason == "") || !strings.Contains(all[0].GetReason(), reason) {
			return fmt.Errorf("got %v", all)
		}
		return nil
	})
}

func TestJobOrdersBindCameras(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	for _, name := range []string{"a", "b"} {
		n.WriteRecipe(name+".yaml", testutil.BoardRecipe(name))
	}
	n.Start().WaitReady()
	connect := func(name, recipe string) *camera.Stream {
		s := n.NewCamera(name, func(c *camera.StreamConfig) { c.Recipe = recipe })
		testutil.NoError(t, s.Connect(n.Context()))
		return s
	}
	judge := func(s *camera.Stream, recipe string, simulated bool) inspection.Judgement {
		f := n.GoodBoard(inspection.FormatJPEG)
		f.Recipe = recipe
		f.Simulated = simulated
		return n.Judge(s, f).Answer.Judgement
	}

	fixed := connect("fixed", "a")
	_, err := setJobOrder(n, &assayv1.SetJobRequest{Recipe: "b"})
	if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), "camera fixed") {
		t.Fatalf("an order that a camera will not follow: got %v, want it refused with the camera's name", err)
	}
	testutil.NoError(t, fixed.Close(n.Context()))
	following := connect("following", "")
	if _, err := setJobOrder(n, &assayv1.SetJobRequest{Lot: "1", Product: "B", Recipe: "b"}); err != nil {
		t.Fatal(err)
	}

	fixed = connect("fixed", "a")
	waitStation(n, `camera fixed names recipe "a"`)
	for what, j := range map[string]inspection.Judgement{
		"camera": judge(fixed, "", false),
		"frame":  judge(following, "a", false),
	} {
		if j.Verdict != inspection.Undetermined || j.Reason != inspection.ReasonChangeover {
			t.Errorf("a %s that names another recipe: got %v %s, want UNDETERMINED", what, j.Verdict, j.Reason)
		}
	}
	if j := judge(fixed, "", true); j.Verdict != inspection.Pass {
		t.Errorf("a simulated frame: got %v %s, want PASS", j.Verdict, j.Detail)
	}

	job, err := setJobOrder(n, &assayv1.SetJobRequest{Lot: "2"})
	if err != nil || job.GetRecipe() != "b" || !job.GetRecipeKept() {
		t.Fatalf("a lot alone: got %v, %v; want recipe b kept", job, err)
	}
	for recipe, j := range map[string]inspection.Judgement{
		"a": judge(fixed, "", false),
		"b": judge(following, "", false),
	} {
		if j.Verdict != inspection.Pass || j.Recipe.Name != recipe {
			t.Errorf("under a lot alone: got %v by %q (%s), want PASS by %s",
				j.Verdict, j.Recipe.Name, j.Detail, recipe)
		}
	}
	if warnings := n.Status().GetWarnings(); !testutil.AnyContains(warnings, "aoi/fixed", `said "b"`) {
		t.Errorf("got %q, want a warning of the camera that differs", warnings)
	}

	_, err = setJobOrder(n, &assayv1.SetJobRequest{Lot: "3", Product: "C"})
	if status.Code(err) != codes.FailedPrecondition {
		t.Errorf("another product without a recipe: got %v, want it refused", err)
	}
	for _, r := range []*assayv1.SetJobRequest{{}, {Lot: "3", Product: "C"}} {
		if job, err := setJobOrder(n, r); err != nil || job.GetRecipe() != "" {
			t.Errorf("from an empty order on: got %v, %v; want no recipe", job, err)
		}
	}
}

func TestCameraStateIsKnownToEveryNode(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	var fault atomic.Value
	fault.Store("")
	s := a.NewCamera("cam-1", func(c *camera.StreamConfig) {
		c.Recipe = "its-own"
		c.Fault = func() string { return fmt.Sprint(fault.Load()) }
	})
	f := a.Board(0, inspection.FormatJPEG)
	f.Recipe = ""
	a.Judge(s, f)
	fault.Store("away: unplugged")
	waitStation(b, "camera cam-1: away: unplugged")
	_, err := setJobOrder(b, &assayv1.SetJobRequest{Recipe: testutil.Boards})
	if status.Code(err) != codes.FailedPrecondition {
		t.Errorf("an order that a camera at another node will not follow: got %v, want it refused", err)
	}
	testutil.NoError(t, s.Close(a.Context()))
	testutil.Eventually(t, "the order is taken once the camera has left", func() error {
		_, err := setJobOrder(b, &assayv1.SetJobRequest{Recipe: testutil.Boards})
		return err
	})
}
