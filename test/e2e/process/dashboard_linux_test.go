//go:build gocv_specific_modules && acceptance

package process_test

import (
	"encoding/json"
	"fmt"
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
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// watchedSite requires credentials on HTTP. The test itself calls through the control socket.
func watchedSite(s *site, set ...string) *site {
	s.set = append(set, "access.require=always", "listen.grpc="+s.grpc, "inference.threads=1")
	s.grpc = "unix:" + filepath.Join(s.data, "control.sock")
	return s
}

// feed sends boards until the test ends, each a pause after the answer to the one before.
func (s *site) feed(camera string, pause time.Duration, change func(*assayv1.FrameHeader)) {
	stream := must(assayv1.NewInspectionServiceClient(s.dial()).Inspect(s.t.Context(), grpc.WaitForReady(true)))
	hello := &assayv1.Hello{
		Line:    "l1",
		Station: camera,
		Camera:  camera,
		Recipe:  recipeName,
		Session: ulid.Make().String(),
	}
	boards := newParts(s.t, 0)
	go func() {
		err := stream.Send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}})
		for i := 1; err == nil; i++ {
			shot := boards.shots[i%distinct].Frame
			frame := &assayv1.Frame{
				Image: boards.picture(i),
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
			case <-s.t.Context().Done():
			}
		}
	}()
}

type promSample struct {
	Metric map[string]string
	Value  [2]any
}

// startPrometheus runs the shipped scrape example and alert rules, with a monitor key of each node. It returns a
// function that evaluates a query.
func startPrometheus(t *testing.T, nodes ...*site) func(string) []promSample {
	dir := t.TempDir()
	config, job, _ := strings.Cut(
		string(must(os.ReadFile(testutil.RepoPath("deploy/prometheus/prometheus.yaml")))),
		"scrape_configs:\n",
	)
	config += "scrape_configs:\n"
	for i, s := range nodes {
		key := must(assayv1.NewAccessServiceClient(s.dial()).CreateKey(t.Context(),
			&assayv1.CreateKeyRequest{Key: &assayv1.Key{Name: "prometheus", Role: "monitor"}}))
		name := fmt.Sprint("assay", i)
		writeText(t, filepath.Join(dir, name+".key"), key.GetKey())
		writeText(t, filepath.Join(dir, name+"-ca.crt"), key.GetCa())
		config += strings.NewReplacer("assay", name, "node1:7071", s.http).Replace(job)
	}
	writeText(t, filepath.Join(dir, "prometheus.yaml"), config)
	writeText(
		t,
		filepath.Join(dir, "alerts.yaml"),
		string(must(os.ReadFile(testutil.RepoPath("deploy/prometheus/alerts.yaml")))),
	)
	api := &site{t: t, http: freeAddr(t)}
	server := exec.CommandContext(t.Context(), "prometheus", "--config.file", filepath.Join(dir, "prometheus.yaml"),
		"--storage.tsdb.path", dir, "--web.listen-address", api.http, "--log.level=warn")
	server.Stderr = t.Output()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	api.until("Prometheus is up", func() bool {
		code, _ := api.get("/-/ready")
		return code == 200
	})
	return func(query string) []promSample {
		time.Sleep(time.Second)
		var answer struct{ Data struct{ Result []promSample } }
		if code, body := api.get(
			"/api/v1/query?query=" + url.QueryEscape(query),
		); code != 200 ||
			json.Unmarshal([]byte(body), &answer) != nil {
			t.Fatalf("%s: %d %s", query, code, body)
		}
		return answer.Data.Result
	}
}

// The rules run unchanged, in real time. A node needs ten minutes before it estimates its disk's days.
func TestDashboardHasDataAndAlertsFire(t *testing.T) {
	disk := smallDisk(t, "64m")
	healthy := watchedSite(newSite(t, "", generous), "images.budget=20MiB")
	slow := watchedSite(tinySite(t, "", recipeName), "inference.measure=30s")
	full := watchedSite(tinySite(t, filepath.Join(disk, "data"), recipeName))
	robbed := watchedSite(tinySite(t, "", recipeName))
	manifest := filepath.Join(slow.models, "tiny/1/model.yaml")
	writeText(
		t,
		manifest,
		strings.NewReplacer("stretch", "stretch\n    interpolation: linear", "[1, 2, 4, 8]", "[1]").
			Replace(string(must(os.ReadFile(manifest)))),
	)
	healthy.start().ready().feed("top", 3*time.Second, nil)
	full.start().ready()
	throttled := slow.start("ASSAY_FAILPOINT=sleep:200ms").ready()
	victim := robbed.start().ready()
	query := startPrometheus(t, healthy, slow, full, robbed)
	healthy.until("all are scraped", func() bool { return len(query("count_over_time(assay_ready[5m]) > 2")) == 4 })
	if alerts := query("ALERTS"); len(alerts) > 0 {
		t.Fatalf("alerts without a cause: %v", alerts)
	}
	var fired []string
	fires := func(s *site, alerts ...string) {
		for _, alert := range alerts {
			s.until(alert+" fires", func() bool {
				return len(
					query(fmt.Sprintf(`ALERTS{alertstate="firing", alertname=%q, instance=%q}`, alert, s.http)),
				) > 0
			})
			t.Log(alert, "fires")
			fired = append(fired, alert)
		}
	}

	_ = throttled.cmd.Process.Signal(syscall.SIGUSR1)
	slow.feed("top", 0, nil)
	slow.feed("hurried", 5*time.Second, func(h *assayv1.FrameHeader) { h.Budget = durationpb.New(time.Microsecond) })
	slow.feed("retried", time.Hour, func(h *assayv1.FrameHeader) { h.Attempt = 3 })
	writeText(
		t,
		filepath.Join(slow.recipes, "draft.yaml"),
		"name: draft\nmodel: mistyped\nbudget: 1s\nfallback: REVIEW\nclasses:\n  \"*\": {ignore: true}\n",
	)
	filler := newFiller(t, disk)
	filler.fill()
	full.feed("top", time.Second, func(*assayv1.FrameHeader) { _, _ = filler.f.Write(make([]byte, 1<<20)) })
	robbed.feed("top", time.Hour, nil)
	robbed.until("an image is kept", func() bool { return len(query(`assay_images_kept_total{job="assay3"} > 0`)) > 0 })
	victim.kill()
	fires(robbed, "AssayNodeDown")
	for _, image := range must(filepath.Glob(filepath.Join(robbed.data, "images/2*/*/*/*"))) {
		_ = os.Remove(image)
	}
	robbed.start()
	fires(robbed, "AssayImagesLost")
	fires(full, "AssayCommitErrors", "AssayNodeNotReady")
	fires(
		slow,
		"AssayPoisonFrames",
		"AssayDeadlineMisses",
		"AssayPixelsSkipped",
		"AssayRecipeNotReady",
		"AssayFallbacks",
		"AssayModelSlow",
	)
	fires(healthy, "AssayDiskFillingUp")
	if alerts := query(`last_over_time(ALERTS{job="assay0", alertname!="AssayDiskFillingUp"}[1h])`); len(alerts) > 0 {
		t.Errorf("alerts on the healthy node: %v", alerts)
	}
	for _, rule := range regexp.MustCompile(`alert: (\w+)`).FindAllSubmatch(must(os.ReadFile(testutil.RepoPath("deploy/prometheus/alerts.yaml"))), -1) {
		if !slices.Contains(fired, string(rule[1])) {
			t.Errorf("no cause was made for %s", rule[1])
		}
	}
	checkPanels(t, query)
}

func checkPanels(t *testing.T, query func(string) []promSample) {
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(
		must(os.ReadFile(testutil.RepoPath("deploy/grafana/assay.json"))),
		&dashboard,
	); err != nil ||
		len(dashboard.Panels) == 0 {
		t.Fatalf("no panels: %v", err)
	}
	variables := strings.NewReplacer("$instance", ".*", "$line", ".*", "$__rate_interval", "1m", "$__range", "1h")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			series := slices.DeleteFunc(
				query(variables.Replace(target.Expr)),
				func(s promSample) bool { return s.Value[1] == "NaN" },
			)
			if t.Logf("panel %q: %d series", panel.Title, len(series)); len(series) == 0 {
				t.Errorf("no data: %s", target.Expr)
			}
		}
	}
}
