//go:build gocv_specific_modules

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
	"github.com/assay-vision/assay/internal/node/nodetest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// order gives line-1/aoi a job order.
func (h *testNode) order(r *assayv1.SetJobRequest) (*assayv1.JobOrder, error) {
	r.Line = "line-1"
	r.Station = "aoi"
	r.By = "mes"
	resp, err := assayv1.NewJobServiceClient(h.Conn()).SetJob(h.ctx(), r)
	return resp.GetJob(), err
}

// awaitStation waits until the only station in use is ready, or is not for a reason with these words.
func (h *testNode) awaitStation(reason string) {
	h.t.Helper()
	nodetest.Until(h.t, "the station's reason is "+reason, func() error {
		all := h.status().GetStations()
		if len(all) != 1 || all[0].GetReady() != (reason == "") || !strings.Contains(all[0].GetReason(), reason) {
			return fmt.Errorf("got %v", all)
		}
		return nil
	})
}

func TestJobOrdersBindCameras(t *testing.T) {
	h := prepare(t, nil)
	for _, name := range []string{"a", "b"} {
		h.WriteRecipe(name+".yaml", nodetest.BoardRecipe(name))
	}
	h.Start()
	h.WaitReady()
	connect := func(name, recipe string) *camera.Stream {
		s := h.camera(name, func(c *camera.StreamConfig) { c.Recipe = recipe })
		if err := s.Connect(h.ctx()); err != nil {
			t.Fatal(err)
		}
		return s
	}
	judge := func(s *camera.Stream, recipe string, simulated bool) inspection.Judgement {
		f := h.board(h.good(), inspection.FormatJPEG)
		f.Recipe = recipe
		f.Simulated = simulated
		return h.judge(s, f).Answer.Judgement
	}

	fixed := connect("fixed", "a")
	_, err := h.order(&assayv1.SetJobRequest{Recipe: "b"})
	if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), "camera fixed") {
		t.Fatalf("an order that a camera will not follow: got %v, want it refused with the camera's name", err)
	}
	if err := fixed.Close(h.ctx()); err != nil {
		t.Fatal(err)
	}
	following := connect("following", "")
	if _, err := h.order(&assayv1.SetJobRequest{Lot: "1", Product: "B", Recipe: "b"}); err != nil {
		t.Fatal(err)
	}

	fixed = connect("fixed", "a")
	h.awaitStation(`camera fixed names recipe "a"`)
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

	job, err := h.order(&assayv1.SetJobRequest{Lot: "2"})
	if err != nil || job.GetRecipe() != "b" || !job.GetRecipeKept() {
		t.Fatalf("a lot alone: got %v, %v; want recipe b kept", job, err)
	}
	for recipe, j := range map[string]inspection.Judgement{
		"a": judge(fixed, "", false),
		"b": judge(following, "", false),
	} {
		if j.Verdict != inspection.Pass || j.Recipe.Name != recipe {
			t.Errorf(
				"under a lot alone: got %v by %q (%s), want PASS by %s",
				j.Verdict,
				j.Recipe.Name,
				j.Detail,
				recipe,
			)
		}
	}
	if warnings := h.status().GetWarnings(); !mentions(warnings, "aoi/fixed", `said "b"`) {
		t.Errorf("got %q, want a warning of the camera that differs", warnings)
	}

	if _, err := h.order(&assayv1.SetJobRequest{Lot: "3", Product: "C"}); status.Code(err) != codes.FailedPrecondition {
		t.Errorf("another product without a recipe: got %v, want it refused", err)
	}
	for _, r := range []*assayv1.SetJobRequest{{}, {Lot: "3", Product: "C"}} {
		if job, err := h.order(r); err != nil || job.GetRecipe() != "" {
			t.Errorf("from an empty order on: got %v, %v; want no recipe", job, err)
		}
	}
}

func TestACameraCountsAtEveryNode(t *testing.T) {
	nodes := together(t, "a", "b")
	a, b := nodes[0], nodes[1]
	var fault atomic.Value
	fault.Store("")
	s := a.camera("cam-1", func(c *camera.StreamConfig) {
		c.Recipe = "its-own"
		c.Fault = func() string { return fmt.Sprint(fault.Load()) }
	})
	f := a.board(0, inspection.FormatJPEG)
	f.Recipe = ""
	a.judge(s, f)
	fault.Store("away: unplugged")
	b.awaitStation("camera cam-1: away: unplugged")
	if _, err := b.order(&assayv1.SetJobRequest{Recipe: boards}); status.Code(err) != codes.FailedPrecondition {
		t.Errorf("an order that a camera at another node will not follow: got %v, want it refused", err)
	}
	if err := s.Close(a.ctx()); err != nil {
		t.Fatal(err)
	}
	nodetest.Until(t, "the order is taken once the camera has left", func() error {
		_, err := b.order(&assayv1.SetJobRequest{Recipe: boards})
		return err
	})
}
