//go:build gocv_specific_modules

package node_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/simonvetter/modbus"

	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/line/plc"
	"github.com/assay-vision/assay/internal/node/nodetest"
)

// runAgent runs the camera of one view of line-1/aoi on a watched folder, until stop or the end of the test.
func (h *testNode) runAgent(view string) (folder string, stop func()) {
	h.t.Helper()
	dir := h.t.TempDir()
	folder = filepath.Join(dir, "share")
	if err := os.Mkdir(folder, 0o755); err != nil {
		h.t.Fatal(err)
	}
	text := fmt.Appendf(nil, "nodes: [%q]\nline: line-1\nstation: aoi\ncameras:\n"+
		"  %s: {view: %[2]s, recipe: %s, watch: {dir: share}}\n", h.GRPCAddr(), view, boards)
	file := filepath.Join(dir, "cameras.yaml")
	if err := os.WriteFile(file, text, 0o644); err != nil {
		h.t.Fatal(err)
	}
	cfg, err := agent.Load(file)
	if err != nil {
		h.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = agent.New(cfg, agent.Client{}, slog.New(slog.DiscardHandler)).Run(ctx)
	}()
	stop = func() {
		cancel()
		<-done
	}
	h.t.Cleanup(stop)
	return folder, stop
}

func TestTheReadyFlagFollowsTheAgentsCameras(t *testing.T) {
	address := freeAddress(t)
	h := prepare(t, func(c *config.Config) {
		c.PLC.Allow = []string{"127.0.0.1"}
		c.PLC.Modbus.Listen = address
		c.PLC.Modbus.Stations = []config.ModbusStation{{Unit: 1, Line: "line-1", Station: "aoi"}}
	})
	h.WriteRecipe("boards.yaml", nodetest.BoardRecipe(boards)+"views: [top, bottom]\n")
	h.Start()
	h.WaitReady()
	client, err := modbus.NewClient(&modbus.ClientConfiguration{URL: "tcp://" + address, Timeout: patience})
	if err == nil {
		err = client.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	expect := func(reason string) {
		t.Helper()
		h.awaitStation(reason)
		nodetest.Until(t, "the PLC and the page agree", func() error {
			ready, err := client.ReadRegister(plc.InputReady, modbus.INPUT_REGISTER)
			code, _, body := h.Get("/readyz", nil)
			if code != http.StatusOK {
				t.Fatalf("/readyz is %d: %s", code, body)
			}
			stopped := strings.Contains(string(body), "stoppedStations")
			if err != nil {
				return err
			}
			if (ready == 1) != (reason == "") || stopped == (reason == "") {
				return fmt.Errorf("the register is %d, and /readyz %s", ready, body)
			}
			return nil
		})
	}
	rename := func(from, to string) {
		t.Helper()
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}

	expect("no camera is connected")
	h.runAgent("top")
	expect(`requires view "bottom"`)
	folder, stop := h.runAgent("bottom")
	expect("")
	rename(folder, folder+".away")
	expect("camera bottom: away: folder")
	h.Restart(nil)
	h.WaitReady()
	_ = client.Close()
	if err := client.Open(); err != nil {
		t.Fatal(err)
	}
	expect("camera bottom: away: folder")
	rename(folder+".away", folder)
	expect("")
	stop()
	expect(`requires view "bottom"`)
}
