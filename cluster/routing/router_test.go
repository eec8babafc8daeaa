package routing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

const ms = time.Millisecond

// fakeNode simulates a node in virtual time. It serves as the local engine or as a peer.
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
	if probeOnly {
		time.Sleep(n.probeLatency)
	} else {
		time.Sleep(n.latency)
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

func TestRouterPicksEarliestFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("home", 1, 20*ms), newFake("a", 1, 20*ms), newFake("b", 1, 20*ms))
		defer f.shutdown(t)
		if node, _ := f.inspect(t, job(0)); node != "home" {
			t.Errorf("all are idle: got %s, want home", node)
		}
		f.occupyLocal(100 * ms)
		if node, took := f.inspect(t, job(0)); node == "home" || took != 21*ms {
			t.Errorf("home is busy: got %s after %v, want another one after 21 ms", node, took)
		}
		// Six concurrent frames are spread evenly, two per node, whichever peers are sampled.
		time.Sleep(time.Second)
		var all sync.WaitGroup
		for range 6 {
			all.Go(func() {
				if node, took := f.inspect(t, job(0)); took > 41*ms {
					t.Errorf("six at once: %s took %v, want at most 41 ms", node, took)
				}
			})
		}
		all.Wait()
	})
}

func TestRouterSamplesTwoEligiblePeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		probed := map[string]int{}
		for range 200 {
			var nodes []*fakeNode
			for i := range 9 {
				nodes = append(nodes, newFake(fmt.Sprint(i), 1, 20*ms))
			}
			f := newFakeCluster(newFake("home", 1, 20*ms), nodes...)
			f.members[0].Draining = true
			f.members[1].Ready = cluster.ReadySet{}
			f.members[2].Protocol++
			nodes[3].takes = 60 * ms // This peer is too slow for the frame's time budget of 50 ms.
			// The first frame makes the router ask all peers for their speed. Count only the second frame's probes.
			f.inspect(t, job(50*ms))
			time.Sleep(quoteTTL)
			for _, node := range nodes[3:] {
				node.set(func() { node.probes = 0 })
			}
			f.occupyLocal(10 * ms)
			f.inspect(t, job(50*ms))
			n := 0
			for _, node := range nodes {
				if _, questions := node.counts(); questions > 0 {
					n++
					probed[node.name]++
				}
			}
			if n != 2 {
				t.Fatalf("%d members were probed, want 2", n)
			}
			f.shutdown(t)
		}
		if len(probed) != 5 || probed["0"]+probed["1"]+probed["2"]+probed["3"] > 0 {
			t.Errorf("probed were %v, want all from 4 to 8 and no other", probed)
		}
	})
}

// When a peer's last time estimate is too old, the router relies on the load reported by gossip. It also probes the
// peer for a new estimate.
func TestRouterUsesGossipWhenQuoteIsStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("home", 1, 20*ms), newFake("a", 1, 20*ms))
		defer f.shutdown(t)
		f.members[0].Load.Wait = 500 * ms
		f.occupyLocal(100 * ms)
		if node, _ := f.inspect(t, job(0)); node != "home" {
			t.Errorf("gossip says that a is busy: got %s, want home", node)
		}
		f.occupyLocal(100 * ms)
		f.nodes[0].set(func() { f.nodes[0].latency = 2 * ms })
		if node, _ := f.inspect(t, job(0)); node != "home" {
			t.Errorf("a's word is old by now: got %s, want home", node)
		}
		f.occupyLocal(100 * ms)
		go f.inspect(t, job(0)) // This frame makes the router probe node a for a new time estimate.
		time.Sleep(ms)
		if node, _ := f.inspect(t, job(0)); node != "a" {
			t.Errorf("a said that it is idle: got %s, want a", node)
		}
		synctest.Wait()
		time.Sleep(time.Second)
	})
}

func TestRouterHedgesWhenPeerIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("home", 1, 20*ms), newFake("a", 1, 20*ms))
		defer f.shutdown(t)
		a := f.nodes[0]
		f.occupyLocal(30 * ms)
		a.set(func() { a.hangs = true })
		// The total is 71.5 ms: 21 ms until the peer's answer is due, a margin of 30.5 ms before the router hedges, and
		// 20 ms to judge the frame locally.
		if node, took := f.inspect(t, job(0)); node != "home" || took < 71*ms || took > 72*ms {
			t.Errorf("got %s after %v, want home after 71.5 ms", node, took)
		}
		f.occupyLocal(100 * ms)
		if node, _ := f.inspect(t, job(0)); node != "home" {
			t.Errorf("a silent member got a frame")
		}
		a.set(func() { a.hangs = false })
		f.occupyLocal(time.Hour)
		time.Sleep(probeTimeout) // the unanswered probe times out
		go f.inspect(t, job(time.Minute))
		time.Sleep(ms)
		if node, _ := f.inspect(t, job(0)); node != "a" {
			t.Errorf("a spoke again: got %s, want a", node)
		}
		var m dto.Metric
		if err := f.hedged.Write(&m); err != nil || m.GetCounter().GetValue() != 1 {
			t.Errorf("got %v silences counted, want 1", &m)
		}
	})
}

// A peer that still answers probes is slow, not dead. The router must wait for its verdict instead of judging the frame
// a second time, however near the deadline is.
func TestRouterDoesNotHedgeSlowPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("home", 1, 20*ms), newFake("a", 1, 20*ms))
		defer f.shutdown(t)
		a := f.nodes[0]
		a.set(func() { a.takes = 300 * ms }) // Slow the peer down without updating the load that it advertises.
		f.occupyLocal(30 * ms)
		var late sync.WaitGroup
		late.Go(func() {
			if node, took := f.inspect(t, job(60*ms)); node != "a" || took != 301*ms {
				t.Errorf("got %s after %v, want a's answer after 301 ms: it is evidence", node, took)
			}
		})
		for range 15 { // Send more frames, so that the router keeps probing node a and sees that it is alive.
			time.Sleep(20 * ms)
			f.inspect(t, job(0))
		}
		late.Wait()
		if frames, _ := f.localNode.counts(); frames != 15 {
			t.Errorf("home judged %d frames, want its own 15", frames)
		}
	})
}

func TestRouterFallsBackToLocalEngine(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(a *fakeNode)
		budget time.Duration
		want   string
		again  int // `again` is how many of the next three frames should be sent to the peer.
	}{
		{"the call breaks", func(a *fakeNode) { a.breaks = true }, time.Second, "home", 0},
		{"the call breaks, and there is no time", func(a *fakeNode) { a.breaks = true }, 45 * ms, inspection.ErrDeadline.Error(), 0},
		{"it is full", func(a *fakeNode) { a.refuses = inspection.ReasonOverloaded }, time.Second, "home", 3},
		{"it lacks the recipe", func(a *fakeNode) { a.refuses = inspection.ReasonModelNotReady }, time.Second, "home", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(newFake("home", 1, 20*ms), newFake("a", 1, 20*ms))
			defer f.shutdown(t)
			a := f.nodes[0]
			a.set(func() { c.change(a) })
			f.occupyLocal(30 * ms)
			if node, _ := f.inspect(t, job(c.budget)); node != c.want {
				t.Errorf("%s: got %s, want %s", c.name, node, c.want)
			}
			before, _ := a.counts()
			for range 3 {
				f.occupyLocal(30 * ms)
				f.inspect(t, job(0))
				time.Sleep(200 * ms)
			}
			if after, _ := a.counts(); after-before != c.again {
				t.Errorf("%s: got %d of three more frames, want %d", c.name, after-before, c.again)
			}
			a.set(func() {
				a.refuses = ""
				a.breaks = false
			})
			f.members[0].Ready.Add("another", "one")
			f.occupyLocal(time.Hour)
			go f.inspect(t, job(time.Minute))
			time.Sleep(ms)
			if node, _ := f.inspect(t, job(0)); node != "a" {
				t.Errorf("%s, but not any more: got %s, want a", c.name, node)
			}
		})
	}
}

func TestRouterKeepsRepeatsAndRetriesLocal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("home", 1, 20*ms), newFake("a", 1, 20*ms))
		defer f.shutdown(t)
		for name, change := range map[string]func(j *inspection.Job){
			"a repeated image":  func(j *inspection.Job) { j.Repeated = true },
			"a second delivery": func(j *inspection.Job) { j.Frame.Attempt = 2 },
		} {
			f.occupyLocal(100 * ms)
			j := job(0)
			change(&j)
			if node, _ := f.inspect(t, j); node != "home" {
				t.Errorf("%s: got %s, want home", name, node)
			}
		}
	})
}

func TestRouterForwardsWithRefuseRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("home", 1, 20*ms), newFake("a", 1, 20*ms))
		defer f.shutdown(t)
		guarded := *recipe
		guarded.Image.RefuseRepeated = true
		f.occupyLocal(100 * ms)
		j := job(0)
		j.Recipe = &guarded
		if node, _ := f.inspect(t, j); node != "a" {
			t.Errorf("got %s, want the idle node a", node)
		}
	})
}

func TestPeerForecastAges(t *testing.T) {
	now := time.Now()
	quoted := inspection.Forecast{Wait: 40 * ms, Takes: 20 * ms, Each: 10 * ms}
	local := inspection.Forecast{Wait: 7 * ms, Takes: 30 * ms, Each: 15 * ms}
	for _, c := range []struct {
		name   string
		age    time.Duration
		sent   int // sent counts the frames sent to the peer since it gave its time estimate.
		quoted inspection.Forecast
		want   time.Duration
	}{
		{"just said", 0, 0, quoted, 60 * ms},
		{"30 ms ago", 30 * ms, 0, quoted, 30 * ms},
		{"30 ms ago, and two frames since", 30 * ms, 2, quoted, 50 * ms},
		{"idle, and two frames since: one thread each", 0, 2, inspection.Forecast{Takes: 20 * ms, Each: 10 * ms}, 30 * ms},
		// The peer's estimate has expired, so the router uses the load reported by gossip.
		{"long ago", 200 * ms, 0, quoted, 120 * ms},
		{"never said anything", time.Hour, 0, inspection.Forecast{}, 130 * ms},
	} {
		p := &peerState{member: cluster.Member{Load: inspection.Load{Wait: 100 * ms}}}
		q := &quote{forecast: c.quoted, receivedAt: now.Add(-c.age)}
		for range c.sent {
			p.backlog.add("", c.quoted.Each, now)
			p.totalSent += c.quoted.Each
		}
		f := p.forecast(q, local, now)
		if got := p.backlog.finishTime("", f, now); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestRouterSurvivesPanicInPeerCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("home", 1, 20*ms), newFake("a", 1, 20*ms))
		defer f.shutdown(t)
		// Return a nil peer, so that calling it panics.
		f.dial = func(cluster.Member) (peer, error) { return (*fakeNode)(nil), nil }
		f.occupyLocal(100 * ms)
		if node, _ := f.inspect(t, job(0)); node != "home" {
			t.Errorf("got %s, want home", node)
		}
	})
}

func TestSupplyCountsPeersThatCouldBeInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local := newFake("local", 2, 10*ms)
		f := newFakeCluster(local, newFake("half", 2, 20*ms), newFake("slow", 2, 200*ms), newFake("draining", 2, ms))
		defer f.shutdown(t)
		f.members[0].Load = inspection.Load{InFlight: 1, Threads: 2}
		f.members[2].Draining = true
		f.inspect(t, job(0)) // The first frame makes the router ask the peers for their time estimates.
		j := job(100 * ms)
		j.Received = time.Now()
		s := f.Supply(j, local.Forecast(j), inspection.Load{InFlight: 9, Threads: 2})
		if s.Nodes != 2 || s.Speed != 1.5 || s.Busy != 1.25 {
			t.Errorf("got %+v, want 2 nodes with a speed of 1.5, of which 1.25 is busy", s)
		}
	})
}
