package benchmarks

import (
	"context"
	"syscall"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// target is a server that is compared: a node or a peer.
type target interface {
	// runClosedLoop keeps inFlight images with the server for length.
	runClosedLoop(ctx context.Context, length time.Duration) ([]loadgen.Outcome, error)
	// runOpenLoop sends images by a schedule, each with a deadline.
	runOpenLoop(ctx context.Context, table loadgen.Schedule, budget time.Duration) ([]loadgen.Outcome, error)
	pids() []int
	// suspend stops the server while others are measured, and resume lets it go on.
	suspend()
	resume()
	stop()
}

// inFlight is how many images a server has at once.
const inFlight = 16

// nodeTarget is a node with the images that it is sent.
type nodeTarget struct {
	*nodeProcess
	cameras *loadgen.Client
	options loadgen.Options
}

// newNodeTarget connects cameras to a node, by loopback TCP as the peers' clients are.
func newNodeTarget(ctx context.Context, n *nodeProcess, w *steelWorkload) (*nodeTarget, error) {
	cameras, err := n.dialTCP(ctx, steelModel, defaultStreams)
	if err != nil {
		return nil, err
	}
	return &nodeTarget{n, cameras, loadgen.Options{
		Frames: w.frames,
		Margin: time.Millisecond,
		Window: inFlight,
		Check: func(img int, a *assayv1.Answer) bool {
			defects := a.GetJudgement().GetDefects()
			return len(defects) > 0 && defects[0].GetClass() == w.classes[w.right[img]]
		},
	}}, nil
}

func (o *nodeTarget) runClosedLoop(ctx context.Context, length time.Duration) ([]loadgen.Outcome, error) {
	return o.cameras.RunClosedLoop(ctx, length, o.options)
}

func (o *nodeTarget) runOpenLoop(
	ctx context.Context,
	table loadgen.Schedule,
	budget time.Duration,
) ([]loadgen.Outcome, error) {
	with := o.options
	with.Budget = budget
	return o.cameras.RunOpenLoop(ctx, table, with)
}

func (o *nodeTarget) pids() []int { return []int{o.cmd.Process.Pid} }

// An idle node uses almost no CPU, and a suspended one would log the pause.
func (o *nodeTarget) suspend() {}
func (o *nodeTarget) resume()  {}

func (o *nodeTarget) stop() {
	_ = o.cameras.Close()
	o.nodeProcess.stop()
}

// peerTarget is a peer with the images that it is sent.
type peerTarget struct {
	*peerProcess
	*httpLoadClient
}

func (t *peerTarget) pids() []int { return processTree(t.cmd.Process.Pid) }

// Some peers poll thousands of times a second while idle, so they get SIGSTOP. The connections are closed first: a
// resumed server would close the idle ones just as the first images arrive.
func (t *peerTarget) suspend() {
	t.client.CloseIdleConnections()
	signal(t.pids(), syscall.SIGSTOP)
}
func (t *peerTarget) resume() { signal(t.pids(), syscall.SIGCONT) }

func (t *peerTarget) stop() {
	t.client.CloseIdleConnections()
	t.peerProcess.stop()
}

// observation is what one run against a target measured.
type observation struct {
	rate   float64       // right answers a second
	cpu    time.Duration // of the server's processes, for each answer
	memory int64         // bytes, at the end of the run
	report loadgen.Report
}

// observe runs f between two readings of the CPU clocks of a target's processes.
func observe(s target, length time.Duration, f func() ([]loadgen.Outcome, error)) (observation, error) {
	pids := s.pids()
	before := cpuOf(pids)
	out, err := f()
	l := observation{
		cpu:    cpuOf(pids) - before,
		memory: memoryOf(pids),
		report: loadgen.NewReport(out),
	}
	l.rate = loadgen.Throughput(out, length/10, length)
	l.cpu /= time.Duration(max(l.report.Answered, 1))
	return l, err
}

// cpuOf is what processes have used of all cores.
func cpuOf(pids []int) (sum time.Duration) {
	for _, pid := range pids {
		used, _ := processCPU(pid) // one that has ended uses none
		sum += used
	}
	return sum
}
