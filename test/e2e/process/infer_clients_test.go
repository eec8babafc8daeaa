//go:build gocv_specific_modules && acceptance

package process_test

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
)

// servingSite serves the shipped board model. scripts/test-clients.sh installs the clients.
func servingSite(t *testing.T) *site {
	s := newSite(t, "", generous)
	s.models = t.TempDir()
	s.set = []string{"models.serve=pcb-pair", "limits.frame_bytes=16MiB", "inference.measure=3s"}
	s.start().ready()
	s.until("the model is served", func() bool {
		code, _ := s.get("/v2/health/ready")
		return code == http.StatusOK
	})
	return s
}

func perfAnalyzer(args ...string) []string {
	libraries := os.Getenv("ASSAY_PERF_LIBRARIES")
	return append([]string{
		filepath.Join(
			libraries,
			"ld-linux-x86-64.so.2",
		),
		"--library-path",
		libraries,
		os.Getenv("ASSAY_PERF_ANALYZER"),
		"-m",
		"pcb-pair",
	}, args...)
}

func TestClientsGetTheScoresOfONNXRuntime(t *testing.T) {
	s := servingSite(t)
	reference := filepath.Join(t.TempDir(), "reference.npz")
	t.Log(succeed(t, os.Getenv("ASSAY_TRITON_PYTHON"), "testdata/ask_triton.py", s.grpc, s.http, reference))
	t.Log(succeed(t, os.Getenv("ASSAY_KSERVE_PYTHON"), "testdata/ask_kserve.py", s.grpc, s.http, reference))
	for protocol, address := range map[string]string{"grpc": s.grpc, "http": s.http} {
		argv := perfAnalyzer("-i", protocol, "-u", address, "-b", "2", "--request-count", "10")
		out := succeed(t, argv[0], argv[1:]...)
		summary := regexp.MustCompile(`Concurrency: 1, throughput: .*`).FindString(out)
		if t.Logf("perf_analyzer, %s: %s", protocol, summary); summary == "" {
			t.Error(out)
		}
	}
}

// Rounds without and with perf_analyzer alternate, on the same Poisson arrivals.
func TestClientsLeaveALineItsTime(t *testing.T) {
	const rounds, length, budgetInFrames = 5, 10 * time.Second, 5
	s := servingSite(t)
	line := must(loadgen.Dial(t.Context(), loadgen.Config{
		Addr:    s.grpc,
		Recipe:  recipeName,
		Line:    "l1",
		Station: "s1",
		Camera:  "c",
		Streams: 2,
	}))
	defer line.Close()
	options := loadgen.Options{Margin: time.Millisecond}
	for _, shot := range newParts(t, 0).shots {
		options.Frames = append(options.Frames, shot.Frame)
	}
	capacity := loadgen.Throughput(must(line.RunClosedLoop(t.Context(), length/2, options)), time.Second, length/2)
	options.Budget = time.Duration(budgetInFrames * float64(runtime.GOMAXPROCS(0)) / capacity * float64(time.Second))
	t.Logf("capacity %.1f frames/s, budget %v", capacity, options.Budget.Round(time.Millisecond))
	samples := func() int {
		_, metrics := s.get("/metrics")
		return must(strconv.Atoi(regexp.MustCompile(`assay_batch_size_sum (\d+)`).FindStringSubmatch(metrics)[1]))
	}
	var ratios []float64
	for round := range uint64(rounds) {
		arrivals := must(loadgen.Poisson(0.6*capacity, length, round+1))
		alone := loadgen.NewReport(must(line.RunOpenLoop(t.Context(), arrivals, options)))
		argv := perfAnalyzer(
			"-i",
			"grpc",
			"-u",
			s.grpc,
			"--concurrency-range",
			"16",
			"--measurement-interval",
			"600000",
		)
		perf := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
		before := samples()
		if err := perf.Start(); err != nil {
			t.Fatal(err)
		}
		s.until("perf_analyzer sends", func() bool { return samples() > before+4 })
		before = samples()
		beside := loadgen.NewReport(must(line.RunOpenLoop(t.Context(), arrivals, options)))
		tensors := samples() - before - beside.Judged
		_ = perf.Process.Kill()
		_ = perf.Wait()
		t.Logf(
			"of %d frames in time: %d alone, %d beside %d tensor requests",
			alone.Frames,
			alone.Good,
			beside.Good,
			tensors,
		)
		if tensors < 1 || alone.Good < alone.Frames/2 {
			t.Fatal("the round shows nothing: run it on an idle machine")
		}
		ratios = append(ratios, float64(beside.Good)/float64(alone.Good))
	}
	slices.Sort(ratios)
	if t.Logf("ratios %.3f; the median must reach 0.98", ratios); ratios[rounds/2] < 0.98 {
		t.Fail()
	}
}
