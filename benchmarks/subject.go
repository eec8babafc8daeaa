package benchmarks

import (
	"context"
	"syscall"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// subject is a server that is compared: a node or a peer.
type subject interface {
	// closed keeps inFlight images with the server for length.
	closed(ctx context.Context, length time.Duration) ([]loadgen.Outcome, error)
	// open sends images by a timetable, each with a deadline.
	open(ctx context.Context, table loadgen.Schedule, budget time.Duration) ([]loadgen.Outcome, error)
	pids() []int
	// rest stops the server while others are measured, and wake lets it go on.
	rest()
	wake()
	stop()
}

// inFlight is how many images a server has at once.
const inFlight = 16

// ours is a node with the images that it is sent.
type ours struct {
	*child
	cameras *loadgen.Client
	options loadgen.Options
}

// newOurs connects cameras to a node, by loopback TCP as the peers' clients are.
func newOurs(ctx context.Context, n *child, w *steelWork) (*ours, error) {
	cameras, err := n.dialTCP(ctx, steelModel, camerasAtOnce)
	if err != nil {
		return nil, err
	}
	return &ours{n, cameras, loadgen.Options{
		Frames: w.frames,
		Margin: time.Millisecond,
		Window: inFlight,
		Check: func(picture int, a *assayv1.Answer) bool {
			defects := a.GetJudgement().GetDefects()
			return len(defects) > 0 && defects[0].GetClass() == w.classes[w.right[picture]]
		},
	}}, nil
}

func (o *ours) closed(ctx context.Context, length time.Duration) ([]loadgen.Outcome, error) {
	return o.cameras.RunClosedLoop(ctx, length, o.options)
}

func (o *ours) open(ctx context.Context, table loadgen.Schedule, budget time.Duration) ([]loadgen.Outcome, error) {
	with := o.options
	with.Budget = budget
	return o.cameras.RunOpenLoop(ctx, table, with)
}

func (o *ours) pids() []int { return []int{o.cmd.Process.Pid} }

// A node that nobody sends anything does next to nothing, and one that was stopped says so in its log.
func (o *ours) rest() {}
func (o *ours) wake() {}

func (o *ours) stop() {
	_ = o.cameras.Close()
	o.child.stop()
}

// theirs is a peer with the images that it is sent.
type theirs struct {
	*server
	*poster
}

func (t *theirs) pids() []int { return familyOf(t.cmd.Process.Pid) }

// Some peers look for work thousands of times a second while there is none. Connections do not last: when it goes on, a
// server closes those that were idle for too long, just as the first images come.
func (t *theirs) rest() {
	t.client.CloseIdleConnections()
	signal(t.pids(), syscall.SIGSTOP)
}
func (t *theirs) wake() { signal(t.pids(), syscall.SIGCONT) }

func (t *theirs) stop() {
	t.client.CloseIdleConnections()
	t.server.stop()
}

// look is what one run of a subject showed.
type look struct {
	rate   float64       // right answers a second
	cpu    time.Duration // of the server's processes, for each answer
	memory int64         // bytes, at the end of the run
	report loadgen.Report
}

// observe runs f between two looks at the CPU clocks of a subject's processes.
func observe(s subject, length time.Duration, f func() ([]loadgen.Outcome, error)) (look, error) {
	pids := s.pids()
	before := cpuOf(pids)
	out, err := f()
	l := look{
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
