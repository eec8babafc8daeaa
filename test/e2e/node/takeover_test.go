package node_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// plantDevice stands for any device to which a node connects. It logs each connection and each HTTP request.
type plantDevice struct {
	address string
	mu      sync.Mutex
	log     string
}

func newPlantDevice(t *testing.T) *plantDevice {
	return &plantDevice{address: testutil.PrivateAddr(t)}
}

func (d *plantDevice) record(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.log += text + "\n"
}

func (d *plantDevice) received() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.log
}

func (d *plantDevice) listen(t *testing.T) {
	listener, err := net.Listen("tcp", d.address)
	testutil.NoError(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{
		ReadTimeout: time.Second, // hang up on a client that does not speak HTTP
		ConnState:   func(net.Conn, http.ConnState) { d.record("connection") },
		Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			d.record(r.URL.Path + " " + string(body))
		}),
	}}
	server.Start()
	t.Cleanup(server.Close)
}

// withOwnAgent makes a child node run its own camera agent, and returns the agent's folder.
func withOwnAgent(t *testing.T, n *testutil.Node) string {
	dir := t.TempDir()
	n.Wrapper = []string{"sh", "-c", `exec "$@" --cameras "$0"`, dir}
	n.Env = []string{"PATH=" + filepath.Dir(testutil.Program(t, "assay")) + ":" + os.Getenv("PATH")}
	return dir
}

func listAgents(n *testutil.Node) []*assayv1.Agent {
	var resp assayv1.ListAgentsResponse
	n.MustCall(http.MethodGet, "/v1/agents", "", &resp)
	return resp.GetAgents()
}

func TestARestoredNodeLeavesThePlantAloneUntilTheTakeover(t *testing.T) {
	t.Parallel()
	module, webhook, broker, bucket := newPlantDevice(t), newPlantDevice(t), newPlantDevice(t), newPlantDevice(t)
	devices := map[string]*plantDevice{"module": module, "webhook": webhook, "broker": broker, "bucket": bucket}
	folder := t.TempDir()
	bucketSettings := []string{
		"images.bucket=http://" + bucket.address + "/images?region=plant",
		"images.bucket_credentials_file=" + testutil.TempFile(t, "s3", "key\nsecret\n"),
	}
	old := testutil.NewChildNode(t,
		fmt.Sprintf(`delivery.webhooks=[{name: mes, url: "http://%s/", secret_file: %q}]`,
			webhook.address, testutil.TempFile(t, "mes.secret", strings.Repeat("YWJj", 11))),
		fmt.Sprintf(`delivery.mqtt=[{name: plant, url: "mqtt://%s"}]`, broker.address),
		fmt.Sprintf("delivery.files=[{name: drop, folder: %q, quiet: 1s}]", folder))
	testutil.WriteFile(t, filepath.Join(withOwnAgent(t, old), "cameras.yaml"),
		"cameras: {top: {line: line-2, station: press, watch: {dir: samples}}}\n")
	old.Start().WaitReady()
	old.MustCall(
		http.MethodPost,
		"/v1/stations",
		`{"line": "line-3", "station": "jig", "by": "Li"}`,
		&assayv1.CreateStationResponse{},
	)
	_, err := assayv1.NewIoModuleServiceClient(old.AdminConn()).SetIoModule(old.Context(), &assayv1.SetIoModuleRequest{
		Line:    "line-3",
		Station: "jig",
		By:      "Li",
		Reason:  "new",
		Module: &assayv1.IoModule{
			Address:    module.address,
			OkOutput:   1,
			NgOutput:   2,
			PartChange: durationpb.New(time.Second),
		},
	})
	testutil.NoError(t, err)
	old.MustAssay("stations", "live", "line-3/jig", "--reason", "wired")
	old.Stop()
	for _, device := range devices {
		device.listen(t)
	}

	assayd := func(n *testutil.Node, args ...string) string {
		return testutil.MustRun(
			t,
			testutil.Command(t, "assayd", append(args, "--set", "node.data_dir="+n.DataPath())...),
		)
	}
	file := filepath.Join(t.TempDir(), "backup")
	assayd(old, "backup", file)
	spare := testutil.NewEmptyChildNode(t, bucketSettings...)
	spare.Config.Delivery = old.Config.Delivery // The test's file states every key, which hides the restored settings.
	said := strings.TrimSpace(assayd(spare, "restore", file))
	testutil.WantText(t, said, "contains the cameras of the node's own agent", "copy that file yourself")
	testutil.WantText(t, said[strings.LastIndex(said, "\n"):], "connects to no camera", "assay takeover")
	agentDir := withOwnAgent(t, spare)
	spare.Start().WaitReady()
	board := spare.BadBoard(inspection.FormatJPEG)
	board.Serial = "WAITED"
	board.Lot = "L1"
	camera := spare.NewCamera("top")
	id := spare.Judge(camera, board).Answer.ID
	spare.WaitImageKept(id)
	testutil.CloseCamera(t, camera)

	spare.Restart().WaitReady().WaitHTTPOK("/readyz")
	testutil.WantText(t, strings.Join(spare.Status().GetWarnings(), "\n"), "assay takeover")
	testutil.WantText(t, fmt.Sprint(spare.Status().GetStations()), "jig", "assay takeover")
	deliveries := spare.MustAssay("deliveries")
	testutil.WantText(t, deliveries, "waits for the takeover", "assay takeover")
	if slices.Contains(strings.Fields(deliveries), "ok") {
		t.Errorf("before the takeover, a consumer is ok:\n%s", deliveries)
	}
	spare.MustAssay("stations", "setup", "line-3/jig", "--reason", "a rehearsal")
	_, err = assayv1.NewIoModuleServiceClient(spare.Conn()).TestIoModule(spare.Context(), &assayv1.TestIoModuleRequest{
		Line: "line-3", Station: "jig", By: "Li", Step: assayv1.WiringStep_WIRING_STEP_OK,
	})
	testutil.WantText(t, fmt.Sprint(err), "assay takeover")
	_, refusal, _ := spare.Assay("takeover")
	testutil.WantText(t, refusal, "admin")
	for name, device := range devices {
		if got := device.received(); got != "" {
			t.Errorf("before the takeover, the %s has received %.200q", name, got)
		}
	}
	countFiles := func(dir string) int {
		entries, _ := os.ReadDir(dir)
		return len(entries)
	}
	if mes, cameras, agents := countFiles(
		folder,
	), countFiles(
		agentDir,
	), len(
		listAgents(spare),
	); mes+cameras+agents > 0 {
		t.Errorf(
			"before the takeover, there are %d files for the MES, %d for cameras, and %d agents",
			mes,
			cameras,
			agents,
		)
	}

	testutil.WantText(t, spare.MustAssay("--addr", spare.ControlAddr(), "takeover"), "has taken over")
	if deliveries = spare.MustAssay("deliveries"); strings.Contains(deliveries, "takeover") {
		t.Errorf("after the takeover, a consumer still waits for it:\n%s", deliveries)
	}
	for name, device := range devices {
		testutil.WaitFor(t, "a connection to the "+name, func() bool { return device.received() != "" })
	}
	testutil.WaitFor(t, "the message", func() bool { return strings.Contains(webhook.received(), "WAITED") })
	testutil.WaitFor(t, "the image's upload", func() bool { return strings.Contains(bucket.received(), string(id)) })
	testutil.WaitFor(t, "the MES's file", func() bool { return countFiles(folder) > 0 })
	testutil.WaitFor(
		t,
		"the camera",
		func() bool { return strings.Contains(fmt.Sprint(listAgents(spare)), `"streaming"`) },
	)
	testutil.WantText(t, spare.MustAssay("--addr", spare.ControlAddr(), "audit"), "node.takeover")
	spare.Restart().WaitReady()
	testutil.WantText(t, spare.MustAssay("--addr", spare.ControlAddr(), "takeover"), "Nothing has changed")
	spare.Stop()

	withoutAgent := testutil.NewEmptyChildNode(t)
	testutil.WantText(t, assayd(withoutAgent, "restore", "--takeover", file), "The takeover is confirmed")
	warnings := withoutAgent.Start().WaitReady().Status().GetWarnings()
	if testutil.AnyContains(warnings, "assay takeover") || !testutil.AnyContains(warnings, "--cameras") {
		t.Errorf("got the warnings %q, want one about the cameras and none about the takeover", warnings)
	}
}
