package node_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/node/nodetest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// From a camera's client to the record: a frame is judged under the job order of the moment at which it was taken.
func TestALateImageKeepsItsJobOrder(t *testing.T) {
	n := nodetest.Prepare(t, nil)
	series := nodetest.Series(t)
	n.WriteTemplates(series)
	for _, name := range []string{"a", "b"} {
		n.WriteRecipe(name+".yaml", nodetest.BoardRecipe(name)+"views: [top]\n")
	}
	n.Start()
	n.WaitReady()
	order := func(recipe string) {
		t.Helper()
		job := &assayv1.SetJobRequest{
			Line:    "l",
			Station: "s",
			Recipe:  recipe,
			Lot:     "lot-" + recipe,
			By:      "mes",
		}
		if _, err := assayv1.NewJobServiceClient(n.Conn()).SetJob(t.Context(), job); err != nil {
			t.Fatal(err)
		}
	}
	pictures := 0
	send := func(date func(*inspection.Frame)) *assayv1.Result {
		t.Helper()
		pictures++
		f := nodetest.Picture(t, series, pictures, inspection.FormatJPEG)
		f.View = ""
		f.Recipe = ""
		f.Lot = ""
		f.Budget = time.Minute
		date(&f)
		return recordFrame(t, n, f)
	}
	order("a")
	underA := time.Now()
	if f := send(func(f *inspection.Frame) { f.CapturedAt = time.Now() }).GetFrame(); f.GetView() != "top" {
		t.Errorf("got view %q, want the recipe's only one", f.GetView())
	}
	order("b")
	// A minute more, so that no slow machine puts the image after the changeover.
	if r := send(
		func(f *inspection.Frame) { f.Age = time.Since(underA) + time.Minute },
	); r.GetFrame().
		GetRecipe() !=
		"a" {
		t.Errorf("an image that states its age: got %v, want recipe a", r.GetFrame())
	}
	r := send(func(f *inspection.Frame) { f.CapturedAt = underA.Add(-time.Minute) })
	if e := r.GetEffective(); e.GetReason() != string(inspection.ReasonChangeover) ||
		e.GetVerdict() != assayv1.Verdict_VERDICT_UNDETERMINED {
		t.Errorf("an image with an old captured_at: got %v, want UNDETERMINED for the changeover", e)
	}
	if r := send(
		func(*inspection.Frame) {},
	); r.GetFrame().GetLot() != "lot-b" ||
		r.GetEffective().GetSource() != assayv1.Source_SOURCE_MODEL {
		t.Errorf("a new image: got %v and %v, want it judged for lot-b", r.GetFrame(), r.GetEffective())
	}
	nodetest.Until(t, "status names the cameras of one view", func() error {
		if status, _, body := n.Get(
			"/readyz",
			nil,
		); status != http.StatusOK ||
			!strings.Contains(string(body), "parts.shared_stations") {
			return errors.New(string(body))
		}
		return nil
	})
}

// recordFrame sends a frame by a new client of camera l/s/c, which stays connected, and returns its result.
func recordFrame(t *testing.T, n *nodetest.Node, f inspection.Frame) *assayv1.Result {
	t.Helper()
	cfg := camera.DefaultStream()
	cfg.Addrs = []string{n.GRPCAddr()}
	cfg.Line = "l"
	cfg.Station = "s"
	cfg.Camera = "c"
	stream, err := camera.NewStream(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = stream.Close(t.Context()) })
	ticket, err := stream.Send(t.Context(), f)
	if err != nil {
		t.Fatal(err)
	}
	o, err := ticket.Settled(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r, err := assayv1.NewResultServiceClient(n.Conn()).
		GetResult(t.Context(), &assayv1.GetResultRequest{Id: string(o.Frame.Key.ID())})
	if err != nil {
		t.Fatal(err)
	}
	return r.GetResult()
}
