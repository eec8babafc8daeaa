package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/line/hermes"
	"github.com/assay-vision/assay/internal/sim/hermessim"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/testutil"
)

// This test inspects a panel of two circuit boards, first without and then with a defect. The defective panel has to
// wait, because the next machine accepts only good boards. It must still be waiting after `assay hermes machine` is
// killed and restarted.
func TestHermesMachineRoutesPanelsByVerdict(t *testing.T) {
	t.Parallel()
	ctx := testutil.Context(t)
	dir := t.TempDir()
	recipes := t.TempDir()
	boards := synthetic.DefaultSeries(synthetic.SetDemo)
	boards.Products = 1
	boards.Schedule = []synthetic.Flaws{3: {Defects: 3}, 4: {Defects: 3}, 7: {}}
	series, err := synthetic.NewSeries(boards)
	testutil.NoError(t, err)
	state := filepath.Join(dir, "state")
	belt := filepath.Join(dir, "belt")
	testutil.NoError(
		t,
		series.WriteTemplates(filepath.Join(recipes, "templates")),
		os.WriteFile(belt, []byte("#!/bin/sh\necho $1 >>\"$0.log\"\n"), 0o700),
		os.WriteFile(
			filepath.Join(recipes, "panel.yaml"),
			[]byte(`{name: panel, model: pcb-pair, budget: 10m, fallback: REVIEW,
  reference: {folder: templates, align: translation, max_shift_px: 6, unseen_margin_px: 6},
  classes: {"*": {review_at: 0.49, reject_at: 0.49}},
  report_at: 0.05, views: [left, right], view_units: {left: 1, right: 2}}`),
			0o600,
		),
	)
	n := testutil.StartDemoNode(t, "recipes.dir="+recipes, "arming.stations=l/s")

	var client cli.App
	client.UseLocalNode(n.GRPCAddr())
	stream, err := client.OpenStream(ctx, cli.CameraFlags{
		Line:           "l",
		Station:        "s",
		Camera:         "c",
		Recipe:         "panel",
		ConnectTimeout: testutil.Timeout,
	}, nil)
	testutil.NoError(t, err)
	defer cli.CloseStream(ctx, stream, 0)
	triggers := make(chan struct{}, 16)
	agent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { triggers <- struct{}{} }))
	defer agent.Close()
	up, err := hermessim.Listen(ctx, "127.0.0.1:0")
	testutil.NoError(t, err)
	defer up.Close()
	images := 0
	feed := func(panel hermes.Message) {
		testutil.NoError(t, up.Deliver(ctx, panel))
		testutil.Receive(t, "the camera is triggered", triggers)
		for _, view := range []string{"left", "right"} {
			b, err := series.Board(images)
			testutil.NoError(t, err)
			data, err := b.JPEG(95)
			testutil.NoError(t, err)
			image := inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data)}
			_, err = stream.Send(ctx, inspection.Frame{View: view, Reference: b.Reference, Image: image})
			testutil.NoError(t, err)
			images++
		}
	}

	addr := testutil.PrivateAddr(t) // Use a fixed address, because the Hermes machine will restart.
	down := hermessim.NewDownstream(addr)
	start := func() (kill func()) {
		cmd := n.AssayCommand("hermes", "machine", "--line", "l", "--station", "s", "--upstream", up.Addr(), "--listen",
			addr, "--allow", "127.0.0.1", "--state", state, "--conveyor", belt, "--trigger", agent.URL, "--resume",
			"1h")
		machine := testutil.StartProcess(t, cmd)
		kill = func() {
			machine.Kill()
			down.Close()
		}
		t.Cleanup(kill)
		testutil.WaitFor(t, "the machine accepts the downstream connection", func() bool {
			down.Close()
			return down.Ready(ctx, hermes.Good) == nil
		})
		return kill
	}
	take := func(serial string, q hermes.Quality, left, right int) {
		t.Helper()
		got, err := down.Take(ctx, hermes.Any)
		testutil.NoError(t, err, down.Ready(ctx, hermes.Good))
		testutil.WantText(t, got.String(), serial, fmt.Sprintf(`FailedBoard="%d"`, q), `Length="160.000"`,
			fmt.Sprintf(`<SubBoards><SB Pos="1" St="%d"/><SB Pos="2" St="%d"/></SubBoards>`, left, right))
	}
	blocks := func(serial string) {
		testutil.WaitFor(t, "board "+serial+" blocks the line", func() bool {
			out, _, _ := n.Assay("status")
			return strings.Contains(out, "WAITING: board "+serial) && strings.Contains(out, "good boards only")
		})
	}

	kill := start()
	panel := hermessim.Board("P-1")
	feed(panel)
	take("P-1", hermes.Good, 1, 1)
	feed(panel)
	blocks("P-1")
	kill()
	start()
	take("P-1", hermes.Failed, 1, 2)

	unlabelled := hermessim.Board("")
	feed(unlabelled)
	blocks(unlabelled.BoardID())
	_, errs, _ := testutil.Assay(t, "hermes", "remove", state, "P-1")
	testutil.WantText(t, errs, `not "P-1"`)
	out, errs, _ := testutil.Assay(t, "hermes", "remove", state, unlabelled.BoardID())
	testutil.WantText(t, out+errs, unlabelled.BoardID()+" is removed")

	n.MustAssay("parts", "repair", "P-1", "--by", "Li")
	feed(panel)
	take("P-1", hermes.Good, 1, 1)
	moves, _ := os.ReadFile(belt + ".log")
	testutil.WantText(t, strings.Join(strings.Fields(string(moves)), " "), "in out in out in in out")
}
