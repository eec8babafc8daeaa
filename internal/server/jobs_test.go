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

// orders are the job orders of one station, the latest last.
type orders struct {
	mu      sync.Mutex
	all     []inspection.JobOrder
	changed chan struct{}
}

func (o *orders) Order(line, station string) inspection.JobOrder {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.all); n > 0 && o.all[n-1].Line == line && o.all[n-1].Station == station {
		return o.all[n-1]
	}
	return inspection.JobOrder{}
}

func (o *orders) Changed() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.changed
}

func (o *orders) SetOrder(_ context.Context, order inspection.JobOrder) (inspection.JobOrder, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	order.Count = len(o.all) + 1
	o.all = append(o.all, order)
	close(o.changed)
	o.changed = make(chan struct{})
	return order, nil
}

func (o *orders) OrdersOf(_ context.Context, _, _ string, limit int) ([]inspection.JobOrder, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := slices.Clone(o.all)
	slices.Reverse(all)
	return all[:min(limit, len(all))], nil
}

func TestJobOrdersOverHTTP(t *testing.T) {
	d := open(t, nil)
	const path = "/v1/job?line=l1&station=s1"
	if _, text := d.get(t, path); !strings.Contains(strings.ReplaceAll(text, " ", ""), `"job":null`) {
		t.Errorf("got %s, want that there is none", text)
	}
	good := `{"lot":"L8 ","work_order":"W1","product":"pump","recipe":"pcb","expected":500,"by":"mes"}`
	for _, c := range []struct {
		what, path, body string
		headers          []string
		want             int
		says             string
	}{
		{"an order", path, good, nil, 200, `"lot":"L8"`},
		{"no station", "/v1/job?line=l1", good, nil, 400, "name both"},
		{"the station in the body", path, `{"station":"s2","by":"mes"}`, nil, 400, "query parameters"},
		{"nobody asks", path, `{"lot":"L8"}`, nil, 400, "by is empty"},
		{"a recipe that is not there", path, `{"recipe":"pbc","by":"mes"}`, nil, 404, "pbc"},
		{"a misspelt field", path, `{"Lot":"L8","by":"mes"}`, nil, 400, "not a JSON object with lot"},
		{"fewer than none", path, `{"expected":-1,"by":"mes"}`, nil, 400, "expected is -1"},
		{"a page of somebody else", path, good, []string{"Sec-Fetch-Site", "cross-site"}, 403, ""},
	} {
		if code, text := d.do(
			t,
			"PUT",
			c.path,
			c.body,
			c.headers...); code != c.want ||
			!strings.Contains(strings.ReplaceAll(text, `": `, `":`), c.says) {
			t.Errorf("%s: got %d %s, want %d that says %q", c.what, code, text, c.want, c.says)
		}
	}
	if len(d.orders.all) != 1 || d.orders.all[0].Lot != "L8" || d.orders.all[0].Expected != 500 ||
		d.orders.all[0].Peer == "" {
		t.Fatalf("the record has %+v, want the one good order with its peer", d.orders.all)
	}
	client := assayv1.NewJobServiceClient(d.conn)
	if _, err := client.SetJob(
		testContext(t),
		&assayv1.SetJobRequest{Line: "l1", Station: "s1", Lot: "L9", By: "mes"},
	); err != nil {
		t.Fatal(err)
	}
	resp, err := client.GetJob(testContext(t), &assayv1.GetJobRequest{Line: "l1", Station: "s1"})
	if err != nil || resp.GetJob().GetLot() != "L9" || len(resp.GetEarlier()) != 1 ||
		resp.GetEarlier()[0].GetLot() != "L8" {
		t.Errorf("got %v, %v; want L9, and L8 before it", resp, err)
	}
	if _, err := client.GetJob(
		testContext(t),
		&assayv1.GetJobRequest{Line: "l1"},
	); status.Code(
		err,
	) != codes.InvalidArgument {
		t.Errorf("no station: got %v, want INVALID_ARGUMENT", err)
	}
}

// TestFramesFollowTheJobOrder: it fills in what camera and frame leave empty, from the next frame on, and a camera that
// names no recipe is sent the terms.
func TestFramesFollowTheJobOrder(t *testing.T) {
	d := open(t, nil)
	set := func(o inspection.JobOrder) {
		t.Helper()
		o.Line = "l1"
		o.Station = "s1"
		if _, err := d.orders.SetOrder(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	set(inspection.JobOrder{Lot: "L1", Recipe: "pcb"})
	h := hello("cam")
	h.Recipe = ""
	c := d.greet(t, h)
	if a := c.welcome.GetAssigned(); a.GetRecipe().GetName() != "pcb" || a.GetRecipe().GetBudget().GetSeconds() != 2 ||
		a.GetRecipe().GetFallback() != assayv1.Verdict_VERDICT_REVIEW {
		t.Fatalf("got %v, want the terms of pcb", a)
	}
	c.frame(1, []byte("x"))
	if a := c.answer(); a.GetVerdict() != assayv1.Verdict_VERDICT_PASS {
		t.Errorf("got %v, want it judged by the order's recipe", a)
	}
	set(inspection.JobOrder{Lot: "L2", WorkOrder: "W2", Recipe: "cold"})
	if a := c.recv().GetAssigned(); a.GetRecipe().GetName() != "cold" {
		t.Errorf("got %v, want the terms of the new recipe", a)
	}
	c.frame(2, []byte("x"), func(h *assayv1.FrameHeader) { h.Recipe = "pcb" })
	c.answer()
	c.frame(3, []byte("x"), func(h *assayv1.FrameHeader) {
		h.Lot = "own"
		h.Recipe = "pcb"
	})
	c.answer()
	set(inspection.JobOrder{})
	if a := c.recv().GetAssigned(); a == nil || a.GetRecipe() != nil {
		t.Errorf("got %v, want that there is none", a)
	}
	c.frame(4, []byte("x"))
	if a := c.answer(); a.GetRecorded() || a.GetVerdict() != assayv1.Verdict_VERDICT_UNDETERMINED ||
		!strings.Contains(a.GetJudgement().GetDetail(), "job order") {
		t.Errorf("got %v, want a frame without any recipe refused", a)
	}
	var got []string
	for _, job := range d.desk.seen() {
		got = append(got, job.Frame.Lot+"/"+job.Frame.WorkOrder+"/"+job.Frame.Recipe)
	}
	if want := []string{"L1//pcb", "L2/W2/pcb", "own/W2/pcb"}; !slices.Equal(got, want) {
		t.Errorf("got frames of %q, want %q", got, want)
	}
	// A camera that names its recipe is sent none.
	set(inspection.JobOrder{Recipe: "pcb"})
	other := d.dial(t, "other")
	if a := other.welcome.GetAssigned(); a != nil {
		t.Errorf("got %v, want nothing assigned to a camera with a recipe of its own", a)
	}
	other.frame(1, []byte("x"))
	other.answer()
}

func (o *orders) OrderAt(line, station string, _ inspection.Capture, _ string) (inspection.JobOrder, string) {
	return o.Order(line, station), ""
}
