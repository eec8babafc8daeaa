package routing

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const ms = time.Millisecond

// fakeNode simulates a node in virtual time. It serves as the local engine or as a peer.
//
// After the first frame, a test must hold mu to read or change the node, for example through set. The router's probes,
// link tests and abandoned attempts outlive Router.Inspect, and a sleep does not synchronize with them.
type fakeNode struct {
	name         string
	takes        time.Duration // processing time per frame
	latency      time.Duration // network time per frame
	probeLatency time.Duration
	devices      []inspection.DeviceStatus
	untimed      bool // untimed keeps the node from making forecasts before its first frame.
	// dropsLate makes a peer refuse a frame that cannot be in time. Like the real scheduler, the peer refuses only at
	// the last moment, when the sender can no longer help. Without dropsLate, a peer ignores deadlines.
	dropsLate bool
	// reducedBytes, if it is not 0, is the size to which the node reduces a frame in the time `reducing`.
	reducedBytes int
	reducing     time.Duration
	// reduces, if it is set, replaces the result of reducing.
	reduces func() (inspection.Reduction, error)

	// guestLimit, if it is set, is how many frames with inspection.OriginGuest the node has in flight at most.
	guestLimit *int

	mu     sync.Mutex
	guests int
	free   []time.Time // when each thread becomes free
	// outdated, if set, is the processing time that the node forecasts until it runs its next frame.
	outdated time.Duration
	frames   int
	probes   int
	hangs    bool              // hangs stops the node from answering frames and probes.
	breaks   bool              // breaks makes calls to the node fail without an answer.
	refuses  inspection.Reason // if set, all frames are refused for this reason
	stuck    int               // stuck is the number of frames that will hang while the node still answers probes.

	megabits       int       // megabits is the rate of the link to the node, per second. 0 means no limit.
	linkFree       time.Time // linkFree is when the link has delivered all bytes.
	reducerFree    time.Time // reducerFree is when the node has reduced all frames so far.
	formats        []inspection.ImageFormat
	padding        int  // padding counts the bytes of link tests.
	unreachable    bool // unreachable makes calls fail before anything is sent.
	refusesReduced bool
}

func (n *fakeNode) ForecastReduction(inspection.Job) (int, inspection.Forecast) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.reducedBytes, inspection.Forecast{Takes: n.reducing, Each: n.reducing}
}

func (n *fakeNode) Reduce(_ context.Context, job inspection.Job) (inspection.Reduction, error) {
	n.mu.Lock()
	wait := max(time.Until(n.reducerFree), 0) + n.reducing
	inTime := job.Deadline.IsZero() || wait <= time.Until(job.Deadline)
	if inTime {
		n.reducerFree = time.Now().Add(wait)
	}
	n.mu.Unlock()
	if !inTime {
		return inspection.Reduction{}, inspection.ErrDeadline
	}
	time.Sleep(wait)
	if n.reduces != nil {
		return n.reduces()
	}
	return inspection.Reduction{
		Image:   make([]byte, n.reducedBytes),
		Timings: inspection.Timings{Decode: n.reducing},
	}, nil
}

// receive waits until the node's link has delivered the given number of bytes.
func (n *fakeNode) receive(ctx context.Context, bytes int) error {
	n.mu.Lock()
	if n.megabits == 0 {
		n.mu.Unlock()
		return nil
	}
	wait := max(time.Until(n.linkFree), 0) + time.Duration(bytes*8000/n.megabits)
	n.linkFree = time.Now().Add(wait)
	n.mu.Unlock()
	syncutil.Sleep(ctx, wait)
	return ctx.Err()
}

func (n *fakeNode) sendPadding(ctx context.Context, bytes int) error {
	n.set(func() { n.padding += bytes })
	return n.receive(ctx, bytes)
}

func newFake(name string, threads int, takes time.Duration) *fakeNode {
	return &fakeNode{name: name, takes: takes, latency: ms, free: make([]time.Time, threads)}
}

func (n *fakeNode) set(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
}

// counts returns the numbers of frames and probes received.
func (n *fakeNode) counts() (frames, questions int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.frames, n.probes
}

// takeFormats returns the image format of each frame that was sent to the node since the previous call.
func (n *fakeNode) takeFormats() (formats []inspection.ImageFormat) {
	n.set(func() { formats, n.formats = n.formats, nil })
	return formats
}

func (n *fakeNode) earliestThread() int {
	return slices.Index(n.free, slices.MinFunc(n.free, time.Time.Compare))
}

func (n *fakeNode) Forecast(inspection.Job) inspection.Forecast {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.untimed && n.frames == 0 {
		return inspection.Forecast{}
	}
	f := inspection.Forecast{
		Wait:  max(time.Until(n.free[n.earliestThread()]), 0),
		Takes: cmp.Or(n.outdated, n.takes),
		Each:  n.takes / time.Duration(len(n.free)),
	}
	if n.guestLimit != nil {
		f.LimitsGuests = true
		f.GuestRoom = max(*n.guestLimit-n.guests, 0)
	}
	return f
}

// enqueue books a thread for one frame, unless the frame would end after the deadline.
func (n *fakeNode) enqueue(deadline time.Time) (end time.Time, inTime bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.frames++
	n.outdated = 0
	i := n.earliestThread()
	end = n.free[i]
	if end.Before(time.Now()) {
		end = time.Now()
	}
	end = end.Add(n.takes)
	if !deadline.IsZero() && end.After(deadline) {
		return end, false
	}
	n.free[i] = end
	return end, true
}

func (n *fakeNode) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	end, inTime := n.enqueue(job.Deadline)
	if !inTime {
		return inspection.Judgement{}, inspection.ErrDeadline
	}
	select {
	case <-time.After(time.Until(end)):
		return inspection.Judgement{Verdict: inspection.Fail, Node: n.name}, nil
	case <-ctx.Done():
		return inspection.Judgement{}, ctx.Err()
	}
}

func (n *fakeNode) Devices() []inspection.DeviceStatus { return n.devices }

func (n *fakeNode) Close() error { return nil }

func (n *fakeNode) judge(
	ctx context.Context,
	job inspection.Job,
	_ time.Duration,
	probeOnly bool,
) (r reply, err error) {
	n.mu.Lock()
	unreachable, refusesReduced, latency := n.unreachable, n.refusesReduced, n.latency
	n.mu.Unlock()
	if unreachable {
		return r, errNotSent
	}
	if probeOnly {
		time.Sleep(n.probeLatency)
	} else {
		n.set(func() { n.formats = append(n.formats, job.Frame.Image.Format) })
		time.Sleep(latency)
	}
	if err := n.receive(ctx, job.Frame.Image.Data.Len()); err != nil {
		return r, err
	}
	if refusesReduced && job.Frame.Image.Format == inspection.FormatReduced {
		return reply{refusal: inspection.ReasonInternal}, nil
	}
	n.mu.Lock()
	hangs := n.hangs
	breaks := n.breaks
	refuses := n.refuses
	if probeOnly {
		n.probes++
	} else if n.stuck > 0 {
		n.stuck--
		hangs = true
	}
	n.mu.Unlock()
	switch {
	case hangs:
		<-ctx.Done()
		return r, ctx.Err()
	case breaks:
		return r, errors.New("connection reset")
	case refuses != "" && (!probeOnly || refuses == inspection.ReasonModelNotReady):
		if !probeOnly {
			n.set(func() { n.frames++ })
		}
		return reply{refusal: refuses, forecast: n.Forecast(job)}, nil
	case !probeOnly:
		start := time.Now()
		if !n.dropsLate {
			job.Deadline = time.Time{}
		}
		guest := 0
		if job.Origin == inspection.OriginGuest {
			guest = 1
		}
		n.set(func() { n.guests += guest })
		r.judgement, err = n.Inspect(ctx, job)
		n.set(func() { n.guests -= guest })
		if errors.Is(err, inspection.ErrDeadline) {
			time.Sleep(time.Until(job.Deadline) - n.Forecast(job).Takes)
			r.refusal = inspection.ReasonDeadline
			err = nil
		}
		r.took = time.Since(start)
	}
	r.forecast = n.Forecast(job)
	return r, err
}

// fakeCluster is a router with a fake local engine and fake peers.
type fakeCluster struct {
	*Router
	localNode *fakeNode
	nodes     []*fakeNode
	members   []cluster.Member
	reg       *prometheus.Registry
}

var (
	recipe = &inspection.Recipe{Name: "r", Revision: 7, Digest: "recipe"}
	model  = inspection.ModelRef{Name: "m", Version: "1", Digest: "model"}
)

func newFakeCluster(local *fakeNode, nodes ...*fakeNode) *fakeCluster {
	f := &fakeCluster{localNode: local, nodes: nodes, reg: prometheus.NewRegistry()}
	var ready cluster.ReadySet
	ready.Add(recipe.Digest, model.Digest)
	for _, n := range nodes {
		f.members = append(f.members, cluster.Member{
			Name:     n.name,
			ID:       n.name,
			GRPC:     n.name,
			Protocol: inspection.Protocol,
			Ready:    ready,
		})
	}
	f.Router = NewRouter(local, func() []cluster.Member { return f.members }, nil, slog.New(slog.DiscardHandler), f.reg)
	f.dial = func(to cluster.Member) (peer, error) {
		address := to.GRPC
		return f.nodes[slices.IndexFunc(f.nodes, func(n *fakeNode) bool { return n.name == address })], nil
	}
	return f
}

func job(budget time.Duration) inspection.Job {
	j := inspection.Job{
		Recipe: recipe,
		Model:  model,
		Frame:  inspection.Frame{Attempt: 1, Image: inspection.Image{Data: inspection.NewBuffer(nil, []byte("image"))}},
	}
	if budget > 0 {
		j.Deadline = time.Now().Add(budget)
	}
	return j
}

// inspect judges one frame, and returns the judging node and the latency.
func (f *fakeCluster) inspect(t *testing.T, j inspection.Job) (string, time.Duration) {
	t.Helper()
	start := time.Now()
	got, err := f.Inspect(context.Background(), j)
	if err != nil {
		return err.Error(), time.Since(start)
	}
	return got.Node, time.Since(start)
}

// occupyLocal keeps all threads of the local engine busy for a while.
func (f *fakeCluster) occupyLocal(long time.Duration) {
	f.localNode.set(func() {
		for i := range f.localNode.free {
			f.localNode.free[i] = time.Now().Add(long)
		}
	})
}

func (f *fakeCluster) shutdown(t *testing.T) {
	t.Helper()
	if err := f.Close(context.Background()); err != nil {
		t.Error(err)
	}
}
