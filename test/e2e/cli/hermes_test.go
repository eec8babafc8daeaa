package cli_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/line/hermes"
	"github.com/assay-vision/assay/internal/sim/hermessim"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/models/modeltest"
)

func TestDemoLineDivertsTheBadBoards(t *testing.T) {
	out, errs, status := runProgram(
		t,
		"assay-lab",
		[]string{"DEMO_SECONDS=0", "ASSAYD_MODELS__DIR=" + modeltest.Dir(t)},
		"hermes",
	)
	if status != 0 {
		t.Fatalf("exit status %d\n%s%s", status, out, errs)
	}
	contains(
		t,
		out,
		"WAITING: board SN-3",
		"Good magazine:   SN-1, SN-3, SN-5, SN-2\n",
		"Reject magazine: SN-4, SN-6\n",
	)
}

// A panel of two boards passes, comes again with a defect, blocks the line, and outlasts a kill of the machine.
func TestHermesMachineWithARealNode(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	ok := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	until := func(is func() bool) {
		t.Helper()
		for !is() {
			<-time.After(100 * time.Millisecond)
			ok(ctx.Err())
		}
	}
	dir := t.TempDir()
	recipes := t.TempDir()
	boards := synthetic.DefaultSeries(synthetic.SetDemo)
	boards.Products = 1
	boards.Schedule = []synthetic.Flaws{3: {Defects: 3}, 4: {Defects: 3}, 7: {}}
	series, err := synthetic.NewSeries(boards)
	ok(err)
	state := filepath.Join(dir, "state")
	belt := filepath.Join(dir, "belt")
	ok(
		series.WriteTemplates(filepath.Join(recipes, "templates")),
		os.WriteFile(belt, []byte("#!/bin/sh\necho $1 >>\"$0.log\"\n"), 0o700),
		os.WriteFile(
			filepath.Join(recipes, "panel.yaml"),
			[]byte(`{name: panel, model: pcb-pair, budget: 10m, fallback: REVIEW,
  reference: {folder: templates, align: translation, max_shift_px: 6}, classes: {"*": {review_at: 0.49, reject_at: 0.49}},
  report_at: 0.05, views: [left, right], view_units: {left: 1, right: 2}}`),
			0o600,
		),
	)
	n := node(t, "recipes.dir="+recipes, "arming.stations=l/s")

	var client cli.App
	client.UseLocalNode(n.GRPC)
	stream, err := client.OpenStream(ctx, cli.CameraFlags{
		Line:           "l",
		Station:        "s",
		Camera:         "c",
		Recipe:         "panel",
		ConnectTimeout: patience,
	}, nil)
	ok(err)
	defer cli.CloseStream(ctx, stream, 0)
	triggers := make(chan struct{}, 16)
	agent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { triggers <- struct{}{} }))
	defer agent.Close()
	up, err := hermessim.Listen(ctx, "127.0.0.1:0")
	ok(err)
	defer up.Close()
	images := 0
	feed := func(panel hermes.Message) {
		ok(up.Deliver(ctx, panel))
		until(func() bool { return len(triggers) > 0 })
		<-triggers
		for _, view := range []string{"left", "right"} {
			b, err := series.Board(images)
			ok(err)
			data, err := b.JPEG(95)
			ok(err)
			image := inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data)}
			_, err = stream.Send(ctx, inspection.Frame{View: view, Reference: b.Reference, Image: image})
			ok(err)
			images++
		}
	}

	addr, err := childnode.FreeAddrs(1)
	ok(err)
	down := hermessim.NewDownstream(addr[0])
	start := func() (kill func()) {
		cmd := exec.Command(
			filepath.Join(bin, "assay"),
			"--addr",
			n.GRPC,
			"hermes",
			"machine",
			"--line",
			"l",
			"--station",
			"s",
			"--upstream",
			up.Addr(),
			"--listen",
			addr[0],
			"--allow",
			"127.0.0.1",
			"--state",
			state,
			"--conveyor",
			belt,
			"--trigger",
			agent.URL,
			"--resume",
			"1h",
		)
		cmd.Stdout = t.Output()
		cmd.Stderr = t.Output()
		ok(cmd.Start())
		kill = func() {
			cmd.Process.Kill()
			cmd.Wait()
			down.Close()
		}
		t.Cleanup(kill)
		until(func() bool {
			down.Close()
			return down.Ready(ctx, hermes.Good) == nil
		})
		return kill
	}
	take := func(serial string, q hermes.Quality, left, right int) {
		t.Helper()
		got, err := down.Take(ctx, hermes.Any)
		ok(err, down.Ready(ctx, hermes.Good))
		contains(t, got.String(), serial, fmt.Sprintf(`FailedBoard="%d"`, q), `Length="160.000"`,
			fmt.Sprintf(`<SubBoards><SB Pos="1" St="%d"/><SB Pos="2" St="%d"/></SubBoards>`, left, right))
	}
	blocks := func(serial string) {
		until(func() bool {
			out, _, _ := assay(t, nil, "--addr", n.GRPC, "status")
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
	out, errs, _ := assay(t, nil, "hermes", "remove", state)
	contains(t, out+errs, unlabelled.BoardID()+" is removed")

	if _, errs, status := assay(t, nil, "--addr", n.GRPC, "parts", "repair", "P-1", "--by", "Li"); status != 0 {
		t.Fatal(errs)
	}
	feed(panel)
	take("P-1", hermes.Good, 1, 1)
	moves, _ := os.ReadFile(belt + ".log")
	contains(t, strings.Join(strings.Fields(string(moves)), " "), "in out in out in in out")
}
