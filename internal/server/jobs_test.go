package server_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fakeJobOrders stores the job orders of one station in memory, from oldest to newest.
type fakeJobOrders struct {
	mu      sync.Mutex
	all     []inspection.JobOrder
	changed chan struct{}
}

func (o *fakeJobOrders) Order(line, station string) inspection.JobOrder {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.all); n > 0 && o.all[n-1].Line == line && o.all[n-1].Station == station {
		return o.all[n-1]
	}
	return inspection.JobOrder{}
}

func (o *fakeJobOrders) Changed() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.changed
}

func (o *fakeJobOrders) SetOrder(_ context.Context, order inspection.JobOrder) (inspection.JobOrder, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	order.Count = len(o.all) + 1
	o.all = append(o.all, order)
	close(o.changed)
	o.changed = make(chan struct{})
	return order, nil
}

func (o *fakeJobOrders) OrdersOf(_ context.Context, _, _ string, limit int) ([]inspection.JobOrder, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := slices.Clone(o.all)
	slices.Reverse(all)
	return all[:min(limit, len(all))], nil
}

func (*fakeJobOrders) ReportEarlierExpiries(context.Context, inspection.JobOrder) ([]inspection.EarlierExpiry, error) {
	return nil, nil
}

func TestJobOrdersOverHTTP(t *testing.T) {
	ts := startServer(t, nil)
	const path = "/v1/job?line=l1&station=s1"
	if _, text := ts.get(t, path); !strings.Contains(strings.ReplaceAll(text, " ", ""), `"job":null`) {
		t.Errorf("got %s, want that there is none", text)
	}
	good := `{"lot":"L8 ","work_order":"W1","product":"pump","recipe":"pcb","expected":500,"by":"mes"}`
	for _, c := range []struct {
		what, path, body string
		headers          []string
		want             int
		wantText         string
	}{
		{"an order", path, good, nil, 200, `"lot":"L8"`},
		{"no station", "/v1/job?line=l1", good, nil, 400, "name both"},
		{"the station in the body", path, `{"station":"s2","by":"mes"}`, nil, 400, "the URL has another station"},
		{"nobody asks", path, `{"lot":"L8"}`, nil, 400, "by is empty"},
		{"a recipe that is not there", path, `{"recipe":"pbc","by":"mes"}`, nil, 404, "pbc"},
		{"a misspelt field", path, `{"Lot":"L8","by":"mes"}`, nil, 400, "lot, workOrder"},
		{"fewer than none", path, `{"expected":-1,"by":"mes"}`, nil, 400, "expected is -1"},
		{"a page of somebody else", path, good, []string{"Sec-Fetch-Site", "cross-site"}, 403, ""},
	} {
		code, text := ts.do(t, "PUT", c.path, c.body, c.headers...)
		if code != c.want || !strings.Contains(strings.ReplaceAll(text, `": `, `":`), c.wantText) {
			t.Errorf("%s: got %d %s, want %d that says %q", c.what, code, text, c.want, c.wantText)
		}
	}
	if len(ts.orders.all) != 1 || ts.orders.all[0].Lot != "L8" || ts.orders.all[0].Expected != 500 ||
		ts.orders.all[0].Peer == "" {
		t.Fatalf("the record has %+v, want the one good order with its peer", ts.orders.all)
	}
	client := assayv1.NewJobServiceClient(ts.conn)
	_, err := client.SetJob(testContext(t), &assayv1.SetJobRequest{Line: "l1", Station: "s1", Lot: "L9", By: "mes"})
	if err != nil {
		t.Fatal(err)
	}
	resp, err := client.GetJob(testContext(t), &assayv1.GetJobRequest{Line: "l1", Station: "s1"})
	if err != nil || resp.GetJob().GetLot() != "L9" || len(resp.GetEarlier()) != 1 ||
		resp.GetEarlier()[0].GetLot() != "L8" {
		t.Errorf("got %v, %v; want L9, and L8 before it", resp, err)
	}
	_, err = client.GetJob(testContext(t), &assayv1.GetJobRequest{Line: "l1"})
	if status.Code(err) != codes.InvalidArgument {
		t.Errorf("no station: got %v, want INVALID_ARGUMENT", err)
	}
}

// A job order sets a station's current lot, work order and recipe. These values fill the empty fields of later frames.
// If a camera has named no recipe, the server tells it the job order's recipe.
func TestFramesFollowTheJobOrder(t *testing.T) {
	ts := startServer(t, nil)
	set := func(o inspection.JobOrder) {
		t.Helper()
		o.Line = "l1"
		o.Station = "s1"
		if _, err := ts.orders.SetOrder(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	set(inspection.JobOrder{Lot: "L1", Recipe: "pcb"})
	h := newHello("cam")
	h.Recipe = ""
	c := ts.dialWithHello(t, h)
	a := c.welcome.GetAssigned()
	if a.GetRecipe().GetName() != "pcb" || a.GetRecipe().GetBudget().GetSeconds() != 2 ||
		a.GetRecipe().GetFallback() != assayv1.Verdict_VERDICT_REVIEW {
		t.Fatalf("got %v, want the terms of pcb", a)
	}
	c.sendFrame(1, []byte("x"))
	if a := c.recvAnswer(); a.GetVerdict() != assayv1.Verdict_VERDICT_PASS {
		t.Errorf("got %v, want it judged by the order's recipe", a)
	}
	set(inspection.JobOrder{Lot: "L2", WorkOrder: "W2", Recipe: "cold"})
	if a := c.recv().GetAssigned(); a.GetRecipe().GetName() != "cold" {
		t.Errorf("got %v, want the terms of the new recipe", a)
	}
	c.sendFrame(2, []byte("x"), func(h *assayv1.FrameHeader) { h.Recipe = "pcb" })
	c.recvAnswer()
	c.sendFrame(3, []byte("x"), func(h *assayv1.FrameHeader) {
		h.Lot = "own"
		h.Recipe = "pcb"
	})
	c.recvAnswer()
	set(inspection.JobOrder{})
	if a := c.recv().GetAssigned(); a == nil || a.GetRecipe() != nil {
		t.Errorf("got %v, want that there is none", a)
	}
	c.sendFrame(4, []byte("x"))
	answer := c.recvAnswer()
	if !answer.GetRecorded() || answer.GetVerdict() != assayv1.Verdict_VERDICT_UNDETERMINED {
		t.Errorf("got %v, want a frame without any recipe recorded as not judged", answer)
	}
	var got []string
	for _, job := range ts.pipeline.receivedJobs() {
		got = append(got, job.Frame.Lot+"/"+job.Frame.WorkOrder+"/"+job.Frame.Recipe)
	}
	if want := []string{"L1//pcb", "L2/W2/pcb", "own/W2/pcb", "//" + inspection.NoRecipe}; !slices.Equal(got, want) {
		t.Errorf("got frames of %q, want %q", got, want)
	}
	// A camera that names its own recipe is not told the job order's recipe.
	set(inspection.JobOrder{Recipe: "pcb"})
	other := ts.dial(t, "other")
	if a := other.welcome.GetAssigned(); a != nil {
		t.Errorf("got %v, want nothing assigned to a camera with a recipe of its own", a)
	}
	other.sendFrame(1, []byte("x"))
	other.recvAnswer()
}

func (o *fakeJobOrders) OrderAt(line, station string, _ inspection.Capture, _ string) (inspection.JobOrder, string) {
	return o.Order(line, station), ""
}
