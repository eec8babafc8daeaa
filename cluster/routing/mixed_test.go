package routing

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

// mixedScenario describes a cluster of camera nodes, which have four threads of 200 ms, and of fast nodes, which have
// one thread and no cameras.
type mixedScenario struct {
	name          string
	cameras, fast int
	takes, budget time.Duration // takes is the processing time of a fast node.
	rate          float64       // frames a second at each camera node
	// Each change happens to the last fast node, and begins a phase whose frames are counted separately.
	changes []func(*mixedCluster)
}

const (
	settling    = 2 * time.Second // the beginning of a phase, whose frames do not count
	phaseLength = 6 * time.Second
)

// mixedCluster runs a router on each camera node. For comparison, a central scheduler that knows every queue gives the
// same frames to twins of the nodes.
type mixedCluster struct {
	mixedScenario
	nodes, twins []*fakeNode
	routers      []*fakeCluster

	mu      sync.Mutex
	members []cluster.Member
	views   [][]cluster.Member // the member list of each camera node, as of the latest gossip
}

func newMixedCluster(s mixedScenario) *mixedCluster {
	c := &mixedCluster{mixedScenario: s, views: make([][]cluster.Member, s.cameras)}
	for i := range s.cameras + s.fast {
		threads, takes := 4, 200*ms
		if i >= s.cameras {
			threads, takes = 1, s.takes
		}
		n := newFake(fmt.Sprint("node-", i), threads, takes)
		n.probeLatency = ms
		n.dropsLate = true
		c.nodes = append(c.nodes, n)
		c.twins = append(c.twins, newFake(n.name, threads, takes))
	}
	for i, n := range c.nodes[:s.cameras] {
		f := newFakeCluster(n, c.nodes...)
		f.Router.members = func() []cluster.Member {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.views[i]
		}
		c.routers = append(c.routers, f)
	}
	c.members = c.routers[0].members
	return c
}

// gossip tells all routers the present members and their load.
func (c *mixedCluster) gossip() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.members {
		c.members[i].Load.Wait = c.nodes[i].Forecast(job(0)).Wait
		c.members[i].LoadReceivedAt = time.Now()
	}
	for i := range c.views {
		c.views[i] = slices.Delete(slices.Clone(c.members), i, i+1)
	}
}

// setSpeed sets the processing time of the last fast node and of its twin.
func (c *mixedCluster) setSpeed(takes time.Duration) {
	for _, n := range []*fakeNode{c.nodes[len(c.nodes)-1], c.twins[len(c.nodes)-1]} {
		n.set(func() { n.takes = takes })
	}
}

func (c *mixedCluster) runs()      { c.setSpeed(c.takes) }
func (c *mixedCluster) slowsDown() { c.setSpeed(400 * ms) }

func (c *mixedCluster) isAbsent() {
	c.setSpeed(time.Hour)
	c.members = c.members[:len(c.nodes)-1]
}

// dies silences the node, which remains a member, as it does until gossip has noticed.
func (c *mixedCluster) dies() {
	c.setSpeed(time.Hour)
	n := c.nodes[len(c.nodes)-1]
	n.set(func() { n.hangs = true })
}

func (c *mixedCluster) joins() {
	c.runs()
	n := c.nodes[len(c.nodes)-1]
	n.set(func() { n.hangs = false })
	c.members = c.members[:len(c.nodes)]
	c.members[len(c.nodes)-1].ID += "-restarted"
}

func (c *mixedCluster) losesGPU() {
	c.slowsDown()
	c.members[len(c.nodes)-1].Devices = cluster.NewDeviceSet(cpuAndCard(inspection.DeviceLost))
}

// scheduleCentrally gives a frame to the twin that finishes it first, and reports whether the frame is in time.
func (c *mixedCluster) scheduleCentrally() bool {
	var best *fakeNode
	bestTime := time.Duration(math.MaxInt64)
	for _, n := range c.twins {
		if done := n.Forecast(inspection.Job{}).Done(); done < bestTime {
			best = n
			bestTime = done
		}
	}
	_, inTime := best.enqueue(time.Now().Add(c.budget - best.latency))
	return inTime
}

// phaseResult counts the frames of one phase after its settling time.
type phaseResult struct {
	frames, central int
	routed          atomic.Int64
}

// run sends frames with Poisson arrivals through all phases, and closes the routers.
func (c *mixedCluster) run(t *testing.T) []phaseResult {
	random := rand.New(rand.NewPCG(1, 2))
	results := make([]phaseResult, len(c.changes))
	var frames sync.WaitGroup
	var gossipedAt time.Time
	for phase, change := range c.changes {
		change(c)
		for start := time.Now(); time.Since(start) < phaseLength; {
			if time.Since(gossipedAt) >= time.Second {
				c.gossip()
				gossipedAt = time.Now()
			}
			time.Sleep(time.Duration(random.ExpFloat64() / c.rate / float64(c.cameras) * float64(time.Second)))
			result := &results[phase]
			if time.Since(start) < settling {
				result = &phaseResult{}
			}
			result.frames++
			if c.scheduleCentrally() {
				result.central++
			}
			router := c.routers[random.IntN(c.cameras)]
			frames.Go(func() {
				j := job(c.budget)
				ctx, cancel := context.WithTimeout(context.Background(), c.budget+time.Second)
				defer cancel()
				if _, err := router.Inspect(ctx, j); err == nil && !time.Now().After(j.Deadline) {
					result.routed.Add(1)
				}
			})
		}
		time.Sleep(c.budget) // The next change must not hit this phase's frames.
	}
	frames.Wait()
	for _, f := range c.routers {
		f.shutdown(t)
	}
	return results
}

func phases(changes ...func(*mixedCluster)) []func(*mixedCluster) { return changes }

func TestMixedClusterKeepsUpWithACentralScheduler(t *testing.T) {
	type m = *mixedCluster
	for _, s := range []mixedScenario{
		{"one fast node at load 0.3", 16, 1, 2 * ms, 100 * ms, 10, phases(m.runs)},
		{"one fast node at load 0.8", 16, 1, 2 * ms, 100 * ms, 25, phases(m.runs)},
		{"three fast nodes at load 0.8", 12, 3, 10 * ms, 100 * ms, 20, phases(m.runs)},
		{"all nodes needed at load 0.85", 16, 1, 4 * ms, 500 * ms, 30.3, phases(m.runs)},
		{"equal nodes at load 0.85", 16, 0, 0, 500 * ms, 17, phases(func(m) {})},
		{"64 nodes with four fast ones", 60, 4, 5 * ms, 100 * ms, 10, phases(m.runs)},
		{"64 nodes that are all needed", 63, 1, 4 * ms, 500 * ms, 20, phases(m.runs)},
		{"64 nodes with a small fast one", 63, 1, 40 * ms, 500 * ms, 15, phases(m.runs)},
		{"a fast node joins 63 slow lines", 63, 1, 2 * ms, 100 * ms, 0.5, phases(m.isAbsent, m.joins)},
		{"a fast node dies and restarts", 16, 2, 4 * ms, 100 * ms, 12, phases(m.runs, m.dies, m.joins)},
		{"the only fast node dies", 16, 1, 4 * ms, 500 * ms, 15, phases(m.runs, m.dies)},
		{"a fast node becomes slow", 16, 2, 4 * ms, 100 * ms, 12, phases(m.runs, m.slowsDown)},
		{"the only fast node recovers", 16, 1, 4 * ms, 100 * ms, 5, phases(m.runs, m.slowsDown, m.runs)},
		{"a fast node loses its GPU", 16, 1, 4 * ms, 500 * ms, 15, phases(m.runs, m.losesGPU)},
	} {
		t.Run(s.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				results := newMixedCluster(s).run(t)
				for phase := range results {
					r := &results[phase]
					t.Logf("phase %d: %d of %d frames in time, and %d with a central scheduler",
						phase+1, r.routed.Load(), r.frames, r.central)
					if float64(r.routed.Load()) < 0.97*float64(r.central) {
						t.Errorf("phase %d: want at least 0.97 of the central scheduler's frames", phase+1)
					}
				}
			})
		})
	}
}

// slowNodesAndGPU returns a slow node's router. Its last peer is a hundred times as fast as all other nodes.
func slowNodesAndGPU(peers int) (f *fakeCluster, gpu *fakeNode) {
	var nodes []*fakeNode
	for i := range peers - 1 {
		nodes = append(nodes, newFake(fmt.Sprint(i), 4, 200*ms))
	}
	gpu = newFake("gpu", 1, 2*ms)
	gpu.probeLatency = 5 * ms
	return newFakeCluster(newFake("home", 4, 200*ms), append(nodes, gpu)...), gpu
}

func TestFirstFrameFindsTheFastPeer(t *testing.T) {
	for name, change := range map[string]func(*fakeCluster, *fakeNode){
		"all peers reply":             func(*fakeCluster, *fakeNode) {},
		"a slow peer hangs":           func(f *fakeCluster, _ *fakeNode) { f.nodes[0].hangs = true },
		"the GPU has never run":       func(_ *fakeCluster, gpu *fakeNode) { gpu.untimed = true },
		"gossip reports an old queue": func(f *fakeCluster, _ *fakeNode) { f.members[62].Load.Wait = time.Second },
	} {
		synctest.Test(t, func(t *testing.T) {
			f, gpu := slowNodesAndGPU(63)
			defer f.shutdown(t)
			change(f, gpu)
			if node, took := f.inspect(t, job(100*ms)); node != "gpu" || took != 8*ms {
				t.Errorf("%s: got %s after %v, want gpu after 8 ms", name, node, took)
			}
		})
	}
}

func TestFastPeerIsPreferredAlsoWithALongBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := slowNodesAndGPU(63)
		defer f.shutdown(t)
		f.inspect(t, job(time.Second))
		for range 50 {
			if node, _ := f.inspect(t, job(time.Second)); node != "gpu" {
				t.Fatalf("got %s, want gpu", node)
			}
		}
	})
}

// This peer is five times as quick as the others, but has only a fiftieth of the cluster's throughput. It would be
// overloaded if each of the 64 nodes preferred it.
func TestSmallFastPeerIsNotPreferredInALargeCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, small := slowNodesAndGPU(63)
		defer f.shutdown(t)
		small.takes = 40 * ms
		for range 100 {
			f.inspect(t, job(500*ms))
		}
		if frames, _ := small.counts(); frames > 30 {
			t.Errorf("the peer got %d of 100 frames, want about 4", frames)
		}
	})
}

func TestRouterNoticesAPeerThatWasSlowAtFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, gpu := slowNodesAndGPU(7)
		defer f.shutdown(t)
		gpu.takes = time.Second
		f.inspect(t, job(100*ms))
		gpu.set(func() { gpu.takes = 2 * ms })
		var node string
		for range 20 {
			time.Sleep(100 * ms)
			node, _ = f.inspect(t, job(100*ms))
		}
		if node != "gpu" {
			t.Errorf("got %s after 2 s, want gpu", node)
		}
	})
}

func TestFastPeerGetsFramesAgainAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, gpu := slowNodesAndGPU(7)
		defer f.shutdown(t)
		f.inspect(t, job(100*ms))
		gpu.set(func() { gpu.outdated = time.Second })
		f.mu.Lock()
		f.peers["gpu"].quotes[workloadOf(job(0))].forecast.Takes = time.Second
		f.mu.Unlock()
		if node, _ := f.inspect(t, job(100*ms)); node != "gpu" {
			t.Errorf("got %s, want gpu, which cannot correct its forecast without a frame", node)
		}
	})
}

// A router asks each peer once. After that, its probes depend only on the number of frames.
func TestProbesDoNotGrowWithTheCluster(t *testing.T) {
	for _, peers := range []int{16, 256} {
		synctest.Test(t, func(t *testing.T) {
			const frames = 100
			f, _ := slowNodesAndGPU(peers)
			for range frames {
				f.inspect(t, job(time.Second))
				time.Sleep(time.Second)
			}
			f.shutdown(t)
			total := 0
			for _, n := range f.nodes {
				_, probes := n.counts()
				total += probes
			}
			if limit := peers + 4*frames; total > limit {
				t.Errorf("got %d probes of %d peers, want at most %d", total, peers, limit)
			}
		})
	}
}

func TestSupplyAsksEveryPeerAndLeavesOutSlowNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := slowNodesAndGPU(15)
		defer f.shutdown(t)
		supply := func(budget time.Duration) Supply {
			j := job(budget)
			j.Received = time.Now()
			return f.Supply(j, f.localNode.Forecast(j), inspection.Load{})
		}
		if s := supply(time.Second); s.Nodes != 1 {
			t.Errorf("before any peer has replied: got %+v, want only this node", s)
		}
		time.Sleep(10 * ms)
		if s := supply(time.Second); s.Nodes != 16 || s.Speed != 15+25 {
			t.Errorf("with a long budget: got %+v, want 16 nodes with a speed of 40", s)
		}
		if s := supply(100 * ms); s.Nodes != 1 || s.Speed != 25 || !slices.Equal(s.Peers, []string{"gpu"}) {
			t.Errorf("with a short budget: got %+v, want only gpu, with a speed of 25", s)
		}
	})
}
