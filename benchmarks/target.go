package benchmarks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// target is a server under test: either an Assay node or the rival inference server mosec.
type target interface {
	// runClosedLoop keeps inFlight requests outstanding for the given length of time.
	runClosedLoop(ctx context.Context, length time.Duration) ([]loadgen.Outcome, error)
	// runOpenLoop sends images at the scheduled times, without waiting for answers. The budget is the time allowed for
	// each answer.
	runOpenLoop(ctx context.Context, table loadgen.Schedule, budget time.Duration) ([]loadgen.Outcome, error)
	pids() []int
	// suspend stops the server from using the CPU until resume is called.
	suspend(ctx context.Context)
	resume()
	stop()
}

// inFlight is the number of concurrent requests while maximum throughput is measured.
const inFlight = 16

// nodeTarget is an Assay node under test, together with the load generator that sends it frames.
type nodeTarget struct {
	*nodeProcess
	cameras *loadgen.Client
	options loadgen.Options
}

// newNodeTarget connects a load generator to a node. It uses shared memory if w.sharedMemory is set, and otherwise
// loopback TCP, as the competing server (mosec) does.
func newNodeTarget(ctx context.Context, n *nodeProcess, w *peerWorkload) (*nodeTarget, error) {
	config := cameraConfig(n.GRPC, w.model, cmp.Or(w.streams, defaultStreams))
	if w.sharedMemory {
		config.Addr = "unix://" + n.config.socket()
		config.SharedMemory = true
	}
	cameras, err := loadgen.Dial(ctx, config)
	if err != nil {
		return nil, err
	}
	return &nodeTarget{n, cameras, loadgen.Options{
		Frames: w.frames,
		Margin: time.Millisecond,
		Window: cmp.Or(w.window, inFlight),
		Check: func(img int, a *assayv1.Answer) bool {
			j := proto.ToJudgement(a.GetJudgement())
			found := make([]inspection.Candidate, len(j.Defects))
			for i, d := range j.Defects {
				found[i] = inspection.Candidate{
					Class: d.Class,
					Score: d.Score,
					Box:   d.Box,
				}
			}
			return a.GetRecorded() && j.Verdict != inspection.Undetermined && w.reference.accepts(img, found)
		},
	}}, nil
}

// describe returns a note for the report. The note gives the model variant and batch size that the node chose, and the
// number of images that the node saved or dropped.
func (o *nodeTarget) describe(ctx context.Context, name string, w *peerWorkload) string {
	plan := "an unknown plan"
	if conn, err := proto.Connect(o.GRPC, proto.DialOptions()...); err == nil {
		defer conn.Close()
		profile, err := assayv1.NewModelServiceClient(conn).
			ProfileModel(ctx, &assayv1.ProfileModelRequest{Name: w.model})
		if p := profile.GetThroughput(); err == nil {
			plan = fmt.Sprintf("the graph %q in batches of up to %d", p.GetVariant(), p.GetBatch())
		}
	}
	// Ignore the errors, because a counter with labels is absent until its first increment.
	kept, _ := o.metric(ctx, "assay_images_kept_total")
	shed, _ := o.metric(ctx, `assay_images_given_up_total{cause="queue_full",state="shed"}`)
	return fmt.Sprintf(
		"%s ran %s. Its recipe keeps %s: %.0f were written, and %.0f shed because the disk fell behind",
		name, plan, w.keeps, kept, shed,
	)
}

// checkSharedMemory returns an error unless nearly all frames arrived through shared memory. The check is needed
// because the client silently falls back to gRPC.
func (o *nodeTarget) checkSharedMemory(ctx context.Context) error {
	shared, errShared := o.metric(ctx, "assay_server_image_bytes_shared_total")
	all, errAll := o.metric(ctx, "assay_server_image_bytes_received_total")
	if err := errors.Join(errShared, errAll); err != nil || shared >= 0.9*all {
		return err
	}
	return fmt.Errorf("only %.0f %% of the frames came through shared memory", 100*shared/all)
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

func (o *nodeTarget) pids() []int { return []int{o.PID()} }

// suspend waits up to five seconds for the node to write its images and go idle, so that it takes no CPU time from the
// server that is benchmarked next. It avoids SIGSTOP, because the node would log the pause.
func (o *nodeTarget) suspend(ctx context.Context) {
	const tick = 20 * time.Millisecond
	for range 5 * time.Second / tick {
		before := cpuOf(o.pids())
		select {
		case <-time.After(tick):
		case <-ctx.Done():
			return
		}
		if cpuOf(o.pids())-before > tick/20 {
			continue
		}
		if pending, _ := o.metric(ctx, `assay_images{state="pending"}`); pending == 0 {
			return
		}
	}
}

func (o *nodeTarget) resume() {}

func (o *nodeTarget) stop() {
	_ = o.cameras.Close()
	o.nodeProcess.Stop()
}

// peerTarget is a mosec server under test, together with the load generator that sends it frames.
type peerTarget struct {
	*peerProcess
	*httpLoadClient
}

func (t *peerTarget) pids() []int { return processTree(t.cmd.Process.Pid) }

// suspend pauses the server with SIGSTOP, because some servers use CPU time even while idle. It first closes the
// client's connections, which would otherwise time out just as the next measurement starts.
func (t *peerTarget) suspend(context.Context) {
	t.client.CloseIdleConnections()
	signal(t.pids(), syscall.SIGSTOP)
}
func (t *peerTarget) resume() { signal(t.pids(), syscall.SIGCONT) }

func (t *peerTarget) stop() {
	t.client.CloseIdleConnections()
	t.peerProcess.stop()
}

// observation contains the measurements from one load test of a server.
type observation struct {
	rate      float64       // correct answers per second
	cpu       time.Duration // the server's CPU time per answer
	clientCPU time.Duration // this process's CPU time per answer
	report    loadgen.Report
}

// observe resumes a server, calls f to send it frames, and suspends the server again. It returns the throughput and CPU
// use during that time.
func observe(
	ctx context.Context,
	s target,
	length time.Duration,
	f func() ([]loadgen.Outcome, error),
) (observation, error) {
	pids := s.pids()
	self := []int{os.Getpid()}
	s.resume()
	before := cpuOf(pids)
	clientBefore := cpuOf(self)
	out, err := f()
	client := cpuOf(self) - clientBefore
	s.suspend(ctx)
	report := loadgen.NewReport(out)
	answers := time.Duration(max(report.Answered, 1))
	return observation{
		rate:      loadgen.Throughput(out, length/10, length),
		cpu:       (cpuOf(pids) - before) / answers,
		clientCPU: client / answers,
		report:    report,
	}, err
}

// closedLoop measures a server's maximum throughput, by keeping inFlight requests outstanding for the given time.
func closedLoop(ctx context.Context, s target, length time.Duration) (observation, error) {
	return observe(ctx, s, length, func() ([]loadgen.Outcome, error) {
		return s.runClosedLoop(ctx, length)
	})
}

// cpuOf returns the total CPU time of the processes.
func cpuOf(pids []int) (sum time.Duration) {
	for _, pid := range pids {
		used, _ := processCPU(pid) // 0 for a process that has exited
		sum += used
	}
	return sum
}
