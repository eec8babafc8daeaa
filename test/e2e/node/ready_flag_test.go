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
	"github.com/assay-vision/assay/internal/testutil"
)

// runAgent starts a camera agent for one view of station line-1/aoi. The agent sends the images that appear in the
// returned folder. It runs until stop is called or the test ends.
func runAgent(n *testutil.Node, view string) (folder string, stop func()) {
	n.T.Helper()
	dir := n.T.TempDir()
	folder = filepath.Join(dir, "share")
	testutil.NoError(n.T, os.Mkdir(folder, 0o755))
	text := fmt.Appendf(nil, "nodes: [%q]\nline: line-1\nstation: aoi\ncameras:\n"+
		"  %s: {view: %[2]s, recipe: %s, watch: {dir: share}}\n", n.GRPCAddr(), view, testutil.Boards)
	file := filepath.Join(dir, "cameras.yaml")
	testutil.WriteFile(n.T, file, text)
	cfg, err := agent.Load(file)
	testutil.NoError(n.T, err)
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
	n.T.Cleanup(stop)
	return folder, stop
}

func TestReadyFlagFollowsTheAgentsCameras(t *testing.T) {
	t.Parallel()
	address := testutil.PrivateAddr(t) // the Modbus server refuses port 0
	n := testutil.NewNode(t, func(c *config.Config) {
		c.PLC.Allow = []string{"127.0.0.1"}
		c.PLC.Modbus.Listen = address
		c.PLC.Modbus.Stations = []config.ModbusStation{{Unit: 1, Line: "line-1", Station: "aoi"}}
	})
	n.WriteRecipe("boards.yaml", testutil.BoardRecipe(testutil.Boards)+"views: [top, bottom]\n")
	n.Start().WaitReady()
	client, err := modbus.NewClient(&modbus.ClientConfiguration{URL: "tcp://" + address, Timeout: testutil.Timeout})
	if err == nil {
		err = client.Open()
	}
	testutil.NoError(t, err)
	defer client.Close()
	expect := func(reason string) {
		t.Helper()
		waitStation(n, reason)
		testutil.Eventually(t, "the PLC and the page agree", func() error {
			ready, err := client.ReadRegister(plc.InputReady, modbus.INPUT_REGISTER)
			code, body := n.Get("/readyz")
			if code != http.StatusOK {
				t.Fatalf("/readyz is %d: %s", code, body)
			}
			stopped := strings.Contains(body, "stoppedStations")
			if err != nil {
				return err
			}
			// A client that is generated from the OpenAPI description needs all fields of a problem, also empty ones.
			for _, field := range []string{`"code":`, `"subject":`, `"params":`, `"text":`} {
				if stopped && !strings.Contains(body, field) {
					t.Fatalf("/readyz lacks %s in %s", field, body)
				}
			}
			if (ready == 1) != (reason == "") || stopped == (reason == "") {
				return fmt.Errorf("the register is %d, and /readyz %s", ready, body)
			}
			return nil
		})
	}
	rename := func(from, to string) {
		t.Helper()
		testutil.NoError(t, os.Rename(from, to))
	}

	expect("no camera is connected")
	runAgent(n, "top")
	expect(`requires view "bottom"`)
	folder, stop := runAgent(n, "bottom")
	expect("")
	rename(folder, folder+".away")
	expect("camera bottom: away: folder")
	n.Restart().WaitReady()
	_ = client.Close()
	testutil.NoError(t, client.Open())
	expect("camera bottom: away: folder")
	rename(folder+".away", folder)
	expect("")
	stop()
	expect(`requires view "bottom"`)
}
