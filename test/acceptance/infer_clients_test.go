//go:build acceptance

package acceptance_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/testutil"
)

// startServingNode serves the shipped board model. scripts/test-clients.sh installs the clients.
func startServingNode(t *testing.T) *testutil.Node {
	n := testutil.StartChildNode(t, "models.dir="+t.TempDir(), "models.serve=pcb-pair", "limits.frame_bytes=16MiB",
		"inference.measure=3s")
	n.WaitHTTPOK("/v2/health/ready")
	return n
}

func perfAnalyzer(args ...string) []string {
	libraries := os.Getenv("ASSAY_PERF_LIBRARIES")
	return append([]string{
		filepath.Join(libraries, "ld-linux-x86-64.so.2"),
		"--library-path",
		libraries,
		os.Getenv("ASSAY_PERF_ANALYZER"),
		"-m",
		"pcb-pair",
	}, args...)
}

func TestClientsGetTheScoresOfONNXRuntime(t *testing.T) {
	n := startServingNode(t)
	reference := filepath.Join(t.TempDir(), "reference.npz")
	t.Log(succeed(t, os.Getenv("ASSAY_TRITON_PYTHON"), "testdata/ask_triton.py", n.GRPCAddr(), n.HTTPAddr(), reference))
	t.Log(succeed(t, os.Getenv("ASSAY_KSERVE_PYTHON"), "testdata/ask_kserve.py", n.GRPCAddr(), n.HTTPAddr(), reference))
	for protocol, address := range map[string]string{"grpc": n.GRPCAddr(), "http": n.HTTPAddr()} {
		argv := perfAnalyzer("-i", protocol, "-u", address, "-b", "2", "--request-count", "10")
		out := succeed(t, argv[0], argv[1:]...)
		summary := regexp.MustCompile(`Concurrency: 1, throughput: .*`).FindString(out)
		if t.Logf("perf_analyzer, %s: %s", protocol, summary); summary == "" {
			t.Error(out)
		}
	}
}

// Rounds without and with perf_analyzer alternate, on the same Poisson arrivals.
func TestClientsDoNotDelayALine(t *testing.T) {
	const rounds, length, budgetInFrames = 5, 10 * time.Second, 5
	n := startServingNode(t)
	line := must(loadgen.Dial(t.Context(), loadgen.Config{
		Addr:    n.GRPCAddr(),
		Recipe:  testutil.Boards,
		Line:    "l1",
		Station: "s1",
		Camera:  "c",
		Streams: 2,
	}))
	defer line.Close()
	options := loadgen.Options{Margin: time.Millisecond}
	for i := range testutil.DistinctBoards {
		options.Frames = append(options.Frames, n.Board(i, inspection.FormatJPEG))
	}
	capacity := loadgen.Throughput(must(line.RunClosedLoop(t.Context(), length/2, options)), time.Second, length/2)
	options.Budget = time.Duration(budgetInFrames * float64(runtime.GOMAXPROCS(0)) / capacity * float64(time.Second))
	t.Logf("capacity %.1f frames/s, budget %v", capacity, options.Budget.Round(time.Millisecond))
	samples := func() int { return n.Metric("assay_batch_size_sum") }
	var ratios []float64
	for round := range uint64(rounds) {
		arrivals := must(loadgen.Poisson(0.6*capacity, length, round+1))
		alone := loadgen.NewReport(must(line.RunOpenLoop(t.Context(), arrivals, options)))
		argv := perfAnalyzer("-i", "grpc", "-u", n.GRPCAddr(), "--concurrency-range", "16", "--measurement-interval",
			"600000")
		before := samples()
		perf := testutil.StartProcess(t, exec.Command(argv[0], argv[1:]...))
		testutil.WaitFor(t, "perf_analyzer sends", func() bool { return samples() > before+4 })
		before = samples()
		beside := loadgen.NewReport(must(line.RunOpenLoop(t.Context(), arrivals, options)))
		tensors := samples() - before - beside.Judged
		perf.Kill()
		t.Logf("of %d frames in time: %d alone, %d beside %d tensor requests",
			alone.Frames, alone.Good, beside.Good, tensors)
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
