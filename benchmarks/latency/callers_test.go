//go:build acceptance

package latency_test

import (
	"os"
	"os/exec"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/routetest"
)

// BenchmarkLineBesideLargestRequests checks that large API requests do not hold up inspection. It sends the largest
// request to each API route, and fails if a camera frame takes more than 1 s meanwhile.
func BenchmarkLineBesideLargestRequests(b *testing.B) {
	for b.Loop() {
		routetest.Walk(b, time.Second)
	}
}

// BenchmarkLineBesidePerfAnalyzer checks that inference requests from other clients do not hold up inspection. It sends
// the same sequence of camera frames alternately with and without load from NVIDIA's perf_analyzer. The load may reduce
// the number of frames answered on time by at most 2 %.
// scripts/test-clients.sh installs perf_analyzer.
func BenchmarkLineBesidePerfAnalyzer(b *testing.B) {
	const (
		rounds         = 5
		budgetInFrames = 5
		bar            = 0.98
	)
	n := testutil.StartChildNode(b, "models.dir="+b.TempDir(), "models.serve=pcb-pair", "limits.frame_bytes=16MiB",
		"inference.measure=3s")
	n.WaitHTTPOK("/v2/health/ready")
	line, err := loadgen.Dial(b.Context(), loadgen.Config{
		Addr:    n.GRPCAddr(),
		Recipe:  testutil.Boards,
		Line:    "l1",
		Station: "s1",
		Camera:  "c",
		Streams: 2,
	})
	testutil.NoError(b, err)
	defer line.Close()
	options := loadgen.Options{Margin: time.Millisecond}
	for i := range testutil.DistinctBoards {
		options.Frames = append(options.Frames, n.Board(i, inspection.FormatJPEG))
	}
	outcomes, err := line.RunClosedLoop(b.Context(), roundLength/2, options)
	testutil.NoError(b, err)
	capacity := loadgen.Throughput(outcomes, time.Second, roundLength/2)
	options.Budget = time.Duration(budgetInFrames * float64(runtime.GOMAXPROCS(0)) / capacity * float64(time.Second))
	b.Logf("capacity %.1f frames/s, budget %v", capacity, options.Budget.Round(time.Millisecond))

	for b.Loop() {
		var ratios []float64
		for round := range uint64(rounds) {
			arrivals, err := loadgen.Poisson(0.6*capacity, roundLength, round+1)
			testutil.NoError(b, err)
			ratios = append(ratios, ratioBesidePerfAnalyzer(b, n, func() loadgen.Report {
				outcomes, err := line.RunOpenLoop(b.Context(), arrivals, options)
				testutil.NoError(b, err)
				return loadgen.NewReport(outcomes)
			}))
		}
		slices.Sort(ratios)
		median := ratios[rounds/2]
		b.ReportMetric(median, "in-time-ratio")
		if median < bar {
			b.Errorf("the ratios are %.3f; want a median of %v or more", ratios, bar)
		}
	}
}

const roundLength = 10 * time.Second

// ratioBesidePerfAnalyzer measures how much load from perf_analyzer disturbs a production line. For example, 0.9 means
// that 90% as many frames were answered on time as without that load.
func ratioBesidePerfAnalyzer(b *testing.B, n *testutil.Node, runLine func() loadgen.Report) float64 {
	samples := func() int { return n.MetricSum("assay_batch_size_sum") }
	alone := runLine()
	before := samples()
	perf := testutil.StartProcess(b, exec.Command(os.Getenv("ASSAY_PERF_ANALYZER"), "-m", "pcb-pair",
		"-i", "grpc", "-u", n.GRPCAddr(), "--concurrency-range", "16", "--measurement-interval", "600000"))
	defer perf.Kill()
	testutil.WaitFor(b, "perf_analyzer sends", func() bool { return samples() > before+4 })
	before = samples()
	beside := runLine()
	tensors := samples() - before - beside.Judged
	b.Logf("of %d frames in time: %d alone, %d beside %d tensor requests",
		alone.Frames, alone.Good, beside.Good, tensors)
	if tensors < 1 || alone.Good < alone.Frames/2 {
		b.Fatal("the round shows nothing: run it on an idle machine")
	}
	return float64(beside.Good) / float64(alone.Good)
}
