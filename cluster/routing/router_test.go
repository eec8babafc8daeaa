package routing

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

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
