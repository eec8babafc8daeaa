package cli_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/capture/livepage"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/synthetic"
)

// cameraAgent is `assay cameras run` with its folder.
type cameraAgent struct {
	t                        *testing.T
	dir, file, page, metrics string
	cmd                      *exec.Cmd
	log                      bytes.Buffer
}

func newCameraAgent(t *testing.T, config string) *cameraAgent {
	addrs, err := childnode.FreeAddrs(2)
	if err != nil {
		t.Fatal(err)
	}
	a := &cameraAgent{t: t, dir: t.TempDir(), page: addrs[0], metrics: addrs[1]}
	a.file = a.write(
		"cameras.yaml",
		fmt.Appendf(nil, "%s\nlisten: %s\nmetrics_listen: %s\n", config, a.page, a.metrics),
	)
	return a
}

func (a *cameraAgent) write(name string, data []byte) string {
	file := filepath.Join(a.dir, name)
	os.MkdirAll(filepath.Dir(file), 0o755)
	if err := os.WriteFile(file, data, 0o600); err != nil {
		a.t.Fatal(err)
	}
	return file
}

func (a *cameraAgent) start() {
	a.cmd = exec.Command(filepath.Join(bin, "assay"), "cameras", "run", "-c", a.file)
	a.cmd.Stderr = &a.log
	if err := a.cmd.Start(); err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(func() {
		a.cmd.Process.Signal(syscall.SIGTERM)
		if err := a.cmd.Wait(); err != nil {
			a.t.Errorf("the agent ended with %v", err)
		}
		a.t.Logf("the agent's log:\n%s", &a.log)
	})
}

// await returns the camera's status once it meets the condition.
func (a *cameraAgent) await(name string, done func(agent.CameraStatus) bool) agent.CameraStatus {
	a.t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		status, err := livepage.FetchStatus(a.t.Context(), a.page)
		for _, c := range status.Cameras {
			if c.Name == name && done(c) {
				return c
			}
		}
		if time.Now().After(deadline) {
			a.t.Fatalf("waited in vain for camera %s: %+v, %v", name, status, err)
		}
	}
}

func (a *cameraAgent) scrape(path string) string {
	response, err := http.Get("http://" + a.metrics + path)
	if err != nil {
		a.t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

// recipesWithoutSharpness returns a directory with the demo's recipe, which lets blurred images pass.
func recipesWithoutSharpness(t *testing.T, series *synthetic.Series) string {
	t.Helper()
	dir := t.TempDir()
	if err := series.WriteRecipe(dir, "demo-board", patience); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "demo-board.yaml")
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.Replace(string(text), "min_sharpness", "# min_sharpness", 1)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestCamerasCheckAndRun(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a node")
	}
	series, _ := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetDemo))
	n := node(t, "recipes.dir="+recipesWithoutSharpness(t, series))
	reference, board, _ := series.Template(0)
	data, _ := synthetic.PNG(board)
	a := newCameraAgent(t, fmt.Sprintf(`nodes: [%q]
line: line-3
cameras:
  good: {station: a, recipe: demo-board, reference: %s, watch: {dir: good}}
  template: {station: b, recipe: demo-board, reference: none, watch: {dir: template}}
  recipe: {station: c, recipe: bord, watch: {dir: recipe}}
  keyed: {station: d, recipe: demo-board, credential: keyed.assay, watch: {dir: keyed}}`, n.GRPC, reference))
	for _, name := range []string{"good", "template", "recipe", "keyed"} {
		a.write(name+"/SN-"+name+".png", data)
	}
	out, errs, status := assay(t, nil, "cameras", "check", "-c", a.file, "--wait", "5m")
	contains(
		t,
		out,
		"by recipe demo-board",
		"did not inspect the image (REFERENCE)",
		`no recipe "bord"`,
		"cameras.yaml:7",
	)
	contains(t, out, "a blurred copy of the image is PASS") // this recipe has no image.min_sharpness
	contains(t, errs, "would fail: template, recipe, keyed")
	if results, _, _ := assay(
		t,
		nil,
		"--addr",
		n.GRPC,
		"--json",
		"results",
	); status != 3 ||
		strings.Contains(results, "line-3") {
		t.Errorf("got exit status %d and these results of production: %s", status, results)
	}

	a.start()
	before := a.await("good", func(c agent.CameraStatus) bool { return c.Recorded == 1 })
	_, errs, _ = assay(t, nil, "cameras", "run", "-c", a.file)
	contains(t, errs, "whether an agent runs already")
	out, _, _ = assay(t, nil, "cameras", "-c", a.file, "--no-discovery")
	contains(t, out, "streaming", "failed", "keyed: cameras.yaml:7")
	contains(
		t,
		a.scrape("/metrics"),
		`assay_camera_frames_recorded_total{camera="good"} 1`,
		`assay_camera_up{camera="keyed"} 0`,
	)
	contains(t, a.scrape("/api/status"), "404")

	// The configuration file is unchanged, so only the signal has the credential read. The node refuses its key.
	a.write("keyed.assay", []byte(`{"key": "wrong", "addresses": ["127.0.0.1:1"], "plain": true}`))
	a.cmd.Process.Signal(syscall.SIGHUP)
	a.await("keyed", func(c agent.CameraStatus) bool { return strings.Contains(c.NodeProblem, "no valid credential") })
	a.write("good/SN-2.png", data)
	a.await("good", func(c agent.CameraStatus) bool { return c.Recorded == 2 && c.Session == before.Session })
}
