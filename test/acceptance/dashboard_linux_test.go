//go:build acceptance

package acceptance_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// alertTimeout is how long to wait for an alert to fire. It is long because a node needs ten minutes of data to predict
// when its disk will be full.
const alertTimeout = 15 * time.Minute

// monitored configures n to require credentials, so that Prometheus has to authenticate. The test's own calls use the
// control socket, which needs none.
func monitored(n *testutil.Node, settings ...string) *testutil.Node {
	n.Set(append(settings, "access.require=always", "inference.threads=1")...)
	return n
}

// feed keeps sending circuit board images to n until the test ends. After each answer, it sleeps for the duration
// `pause`.
func feed(n *testutil.Node, camera string, pause time.Duration, change func(*assayv1.FrameHeader)) {
	stream := must(assayv1.NewInspectionServiceClient(n.Conn()).Inspect(n.T.Context(), grpc.WaitForReady(true)))
	hello := &assayv1.Hello{
		Line:    "l1",
		Station: camera,
		Camera:  camera,
		Recipe:  testutil.Boards,
		Session: ulid.Make().String(),
	}
	boards := testutil.NewPartSource(n.T, testutil.DistinctBoards)
	go func() {
		err := stream.Send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}})
		for i := 1; err == nil; i++ {
			shot := boards.Frame(i)
			frame := &assayv1.Frame{
				Image: boards.Image(i),
				Header: &assayv1.FrameHeader{
					Seq:       uint64(i),
					Attempt:   1,
					Serial:    fmt.Sprint(camera, i),
					View:      shot.View,
					Reference: shot.Reference,
					Format:    assayv1.ImageFormat_IMAGE_FORMAT_JPEG,
				},
			}
			if change != nil {
				change(frame.Header)
			}
			err = stream.Send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: frame}})
			for reply := new(assayv1.InspectResponse); err == nil && reply.GetAnswer() == nil; {
				reply, err = stream.Recv()
			}
			select {
			case <-time.After(pause):
			case <-n.T.Context().Done():
			}
		}
	}()
}

type promSample struct {
	Metric map[string]string
	Value  [2]any
}

// startPrometheus runs Prometheus with the configuration and alert rules in deploy/prometheus. It scrapes each node
// with an API key that has the monitor role. The returned function evaluates a PromQL query.
func startPrometheus(t *testing.T, nodes ...*testutil.Node) func(string) []promSample {
	dir := t.TempDir()
	config, job, _ := strings.Cut(string(must(os.ReadFile(testutil.RepoPath("deploy/prometheus/prometheus.yaml")))),
		"scrape_configs:\n")
	config += "scrape_configs:\n"
	for i, n := range nodes {
		key := n.CreateKey(&assayv1.Key{Name: "prometheus", Role: "monitor"})
		name := fmt.Sprint("assay", i)
		testutil.WriteFile(t, filepath.Join(dir, name+".key"), key.Key)
		testutil.WriteFile(t, filepath.Join(dir, name+"-ca.crt"), key.CA)
		config += strings.NewReplacer("assay", name, "node1:7071", n.HTTPAddr()).Replace(job)
	}
	testutil.WriteFile(t, filepath.Join(dir, "prometheus.yaml"), config)
	testutil.WriteFile(t, filepath.Join(dir, "alerts.yaml"),
		string(must(os.ReadFile(testutil.RepoPath("deploy/prometheus/alerts.yaml")))))
	server := testutil.StartProcess(t, exec.Command("prometheus", "--config.file", filepath.Join(dir,
		"prometheus.yaml"),
		"--storage.tsdb.path", dir, "--web.listen-address", "127.0.0.1:0"))
	api := "http://" + server.WaitOutput(`msg="Listening on".* address=(\S+)`)[1]
	server.WaitOutput("Server is ready to receive web requests")

	return func(query string) []promSample {
		resp, err := testutil.Request(t.Context(), http.MethodGet, api+"/api/v1/query?query="+url.QueryEscape(query),
			nil, "")
		var answer struct{ Data struct{ Result []promSample } }
		if err != nil || resp.Status != http.StatusOK || json.Unmarshal([]byte(resp.Body), &answer) != nil {
			t.Fatalf("%s: %v, %d %s", query, err, resp.Status, resp.Body)
		}
		return answer.Data.Result
	}
}

// This test provokes the Prometheus alerts with real nodes, and checks that the dashboard's panels have data. It runs
// the alert rules unmodified and in real time, so it takes more than ten minutes.
func TestDashboardHasDataAndAlertsFire(t *testing.T) {
	disk := testutil.MountSmallDisk(t, "64m")
	healthy := monitored(testutil.NewChildNode(t), "images.budget=20MiB")
	slow := monitored(testutil.NewChildNode(t).UseTinyModel(testutil.Boards), "inference.measure=30s")
	full := monitored(testutil.NewChildNode(t).UseTinyModel(testutil.Boards),
		"node.data_dir="+filepath.Join(disk.Dir, "data"))
	losing := monitored(testutil.NewChildNode(t).UseTinyModel(testutil.Boards))
	manifest := filepath.Join(slow.Config.Models.Dir, "tiny/1/model.yaml")
	testutil.WriteFile(
		t,
		manifest,
		strings.NewReplacer("stretch", "stretch\n    interpolation: linear", "[1, 2, 4, 8]", "[1]").
			Replace(string(must(os.ReadFile(manifest)))),
	)
	feed(healthy.Start().WaitReady(), "top", 3*time.Second, nil)
	full.Start().WaitReady()
	slow.StartWithFailpoint("sleep:200ms").WaitReady()
	losing.Start().WaitReady()
	query := startPrometheus(t, healthy, slow, full, losing)
	testutil.WaitFor(t, "all are scraped",
		func() bool { return len(query("count_over_time(assay_ready[5m]) > 2")) == 4 })
	if alerts := query("ALERTS"); len(alerts) > 0 {
		t.Fatalf("alerts without a cause: %v", alerts)
	}
	// Count these alerts as tested, because TestDashboardAlertsOnWrittenSeries covers them.
	fired := []string{"AssayDeviceFlapping", "AssayJournalBacklog", "AssayStationsInDoubt"}
	fires := func(n *testutil.Node, alerts ...string) {
		for _, alert := range alerts {
			firing := fmt.Sprintf(`ALERTS{alertstate="firing", alertname=%q, instance=%q}`, alert, n.HTTPAddr())
			poll.Within(t, alertTimeout, alert+" fires", func() error {
				if len(query(firing)) == 0 {
					return fmt.Errorf("the alerts are %v", query("ALERTS"))
				}
				return nil
			})
			t.Log(alert, "fires")
			fired = append(fired, alert)
		}
	}

	slow.Process.Signal(syscall.SIGUSR1)
	feed(slow, "top", 0, nil)
	feed(slow, "hurried", 5*time.Second, func(h *assayv1.FrameHeader) { h.Budget = durationpb.New(time.Microsecond) })
	feed(slow, "retried", time.Hour, func(h *assayv1.FrameHeader) { h.Attempt = 3 })
	testutil.WriteFile(t, filepath.Join(slow.Config.Recipes.Dir, "draft.yaml"),
		"name: draft\nmodel: mistyped\nbudget: 1s\nfallback: REVIEW\nclasses:\n  \"*\": {review_at: 1}\n")
	disk.Fill()
	feed(full, "top", time.Second, func(*assayv1.FrameHeader) { disk.Fill() })
	feed(losing, "top", time.Hour, nil)
	testutil.WaitFor(t, "an image is kept",
		func() bool { return len(query(`assay_images_kept_total{job="assay3"} > 0`)) > 0 })
	losing.Kill()
	fires(losing, "AssayNodeDown")
	for _, image := range must(filepath.Glob(filepath.Join(losing.DataPath(), "images/2*/*/*/*"))) {
		_ = os.Remove(image)
	}
	losing.Set("models.providers=[cuda:63]") // Ask for a GPU that does not exist.
	losing.Start()
	fires(losing, "AssayImagesLost", "AssayDeviceDown", "AssayModelOffDevice")
	fires(full, "AssayCommitErrors", "AssayNodeNotReady")
	fires(slow, "AssayPoisonFrames", "AssayDeadlineMisses", "AssayPixelsSkipped", "AssayRecipeNotReady",
		"AssayFallbacks", "AssayModelSlow")
	fires(healthy, "AssayDiskFillingUp")
	if alerts := query(`last_over_time(ALERTS{job="assay0", alertname!="AssayDiskFillingUp"}[1h])`); len(alerts) > 0 {
		t.Errorf("alerts on the healthy node: %v", alerts)
	}
	rules := testutil.ReadFile(t, testutil.RepoPath("deploy/prometheus/alerts.yaml"))
	for _, rule := range regexp.MustCompile(`alert: (\w+)`).FindAllSubmatch(rules, -1) {
		if !slices.Contains(fired, string(rule[1])) {
			t.Errorf("no cause was made for %s", rule[1])
		}
	}
	checkPanels(t, query)
}

// Some alerts need a GPU or a shared database to fire. This test checks their Prometheus rules against hand-written
// metric values instead.
func TestDashboardAlertsOnWrittenSeries(t *testing.T) {
	promtool := exec.CommandContext(t.Context(), "promtool", "test", "rules", "testdata/alerts_test.yaml")
	if out, err := promtool.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

func checkPanels(t *testing.T, query func(string) []promSample) {
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	err := json.Unmarshal(must(os.ReadFile(testutil.RepoPath("deploy/grafana/assay.json"))), &dashboard)
	if err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("no panels: %v", err)
	}
	variables := strings.NewReplacer("$instance", ".*", "$line", ".*", "$__rate_interval", "1m", "$__range", "1h")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			series := slices.DeleteFunc(query(variables.Replace(target.Expr)),
				func(s promSample) bool { return s.Value[1] == "NaN" })
			if t.Logf("panel %q: %d series", panel.Title, len(series)); len(series) == 0 {
				t.Errorf("no data: %s", target.Expr)
			}
		}
	}
}
