package routing

import (
	"context"
	"errors"
	"math"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

// fiveMegapixels is a raw grey frame. It takes 200 ms on a link of 200 Mbit/s.
var fiveMegapixels = inspection.Image{Format: inspection.FormatRaw, Data: inspection.NewBuffer(nil, make([]byte, 5e6))}

func largeJob(budget time.Duration) inspection.Job {
	j := job(budget)
	j.Received = time.Now()
	j.Frame.Image = fiveMegapixels
	return j
}

// behind returns a node with one thread behind a link of the given rate.
func behind(megabits int, name string, takes time.Duration) *fakeNode {
	n := newFake(name, 1, takes)
	n.megabits = megabits
	return n
}

// reducingPC returns a node that is too slow for any test's budget, and reduces a frame to 150 kB in 10 ms.
func reducingPC() *fakeNode {
	pc := newFake("pc", 1, 2*time.Second)
	pc.reducedBytes = 150_000
	pc.reducing = 10 * ms
	return pc
}

// stream sends large frames at a fixed interval, and returns how many were judged within the budget.
func (f *fakeCluster) stream(frames int, interval, budget time.Duration) int {
	var inTime atomic.Int64
	var all sync.WaitGroup
	for range frames {
		all.Go(func() {
			j := largeJob(budget)
			if _, err := f.Inspect(context.Background(), j); err == nil && !time.Now().After(j.Deadline) {
				inTime.Add(1)
			}
		})
		time.Sleep(interval)
	}
	all.Wait()
	return int(inTime.Load())
}

func TestRouterRemembersASlowLinkAndNoticesItsRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far := behind(50, "far", 20*ms)
		f := newFakeCluster(newFake("pc", 1, time.Second), behind(1000, "near", 150*ms), far)
		defer f.shutdown(t)
		f.stream(2, time.Second, 700*ms)
		far.takeFormats()
		inTime := f.stream(100, 1500*ms, 700*ms)
		if sent := len(far.takeFormats()); inTime != 100 || sent != 0 {
			t.Errorf("got %d of 100 in time and %d sent over the slow link, want all and none", inTime, sent)
		}
		var padding int
		far.set(func() { padding = far.padding })
		if share := float64(padding) * 8 / 50e6 / 150; share > 0.02 {
			t.Errorf("the tests took %.1f %% of the slow link, want at most 2 %%", 100*share)
		}
		far.set(func() { far.megabits = 1000 })
		f.stream(12, time.Second, 700*ms)
		if node, _ := f.inspect(t, largeJob(700*ms)); node != "far" {
			t.Errorf("after the link's repair: got %s, want far", node)
		}
	})
}

func TestRouterLeavesALinkThatBecomesSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far := behind(1000, "far", 20*ms)
		f := newFakeCluster(newFake("pc", 1, time.Second), behind(1000, "near", 150*ms), far)
		defer f.shutdown(t)
		f.stream(10, time.Second, 700*ms)
		far.set(func() { far.megabits = 20 })
		far.takeFormats()
		inTime := f.stream(50, time.Second, 700*ms)
		if sent := len(far.takeFormats()); inTime != 50 || sent != 1 {
			t.Errorf("got %d of 50 in time and %d sent over the slow link, want all and one", inTime, sent)
		}
	})
}

func TestRouterCountsTheBytesOnTheirWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("pc", 1, 2*time.Second), behind(200, "fast", 10*ms), behind(1000, "slow", 220*ms))
		defer f.shutdown(t)
		f.stream(5, time.Second, 500*ms)
		// Each peer can take only two frames of a burst: one because of its link, and the other because of its model.
		if got := f.stream(4, 0, 500*ms); got != 4 {
			t.Errorf("got %d of a burst of 4 in time", got)
		}
	})
}

func TestOverloadedLinkStillDeliversFramesInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(newFake("pc", 1, 2*time.Second), behind(200, "server", 10*ms))
		defer f.shutdown(t)
		f.stream(5, time.Second, 500*ms)
		if got := f.stream(200, 100*ms, 500*ms); got < 95 {
			t.Errorf("got %d of 200 in time, want the 100 that the link can carry", got)
		}
	})
}

func TestFrameGetsOneSecondTry(t *testing.T) {
	hangs := func(n *fakeNode) { n.hangs = true }
	declines := func(n *fakeNode) { n.refuses = inspection.ReasonOverloaded }
	late := inspection.ErrDeadline.Error()
	for _, c := range []struct {
		name    string
		fault   func(*fakeNode)
		faulty  int           // faulty is how many of the three peers have the fault, the fastest first.
		pcTakes time.Duration // The budget is 1 s.
		want    string
		sent    int
	}{
		{"a silent peer", hangs, 1, 2 * time.Second, "peer", 2},
		{"a peer that declines", declines, 1, 2 * time.Second, "peer", 2},
		{"a peer without a connection", func(n *fakeNode) { n.unreachable = true }, 1, 2 * time.Second, "peer", 1},
		{"there is no third try", declines, 3, 2 * time.Second, late, 2},
		{"the camera's node is fast enough", declines, 1, 500 * ms, "pc", 1},
		{"a call that broke off", func(n *fakeNode) { n.breaks = true }, 1, 2 * time.Second, late, 1},
		{"a frame that failed", func(n *fakeNode) { n.refuses = inspection.ReasonInternal }, 1, 2 * time.Second, late, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				peers := []*fakeNode{newFake("first", 1, 40*ms), newFake("b", 1, 100*ms), newFake("c", 1, 100*ms)}
				f := newFakeCluster(newFake("pc", 1, c.pcTakes), peers...)
				defer f.shutdown(t)
				f.inspect(t, job(time.Second))
				time.Sleep(time.Second)
				for i, n := range peers {
					n.takeFormats()
					if i < c.faulty {
						n.set(func() { c.fault(n) })
					}
				}
				node, _ := f.inspect(t, job(time.Second))
				if node == "b" || node == "c" {
					node = "peer"
				}
				synctest.Wait()
				sent := len(peers[0].takeFormats()) + len(peers[1].takeFormats()) + len(peers[2].takeFormats())
				if node != c.want || sent != c.sent {
					t.Errorf("got %q after %d calls, want %q after %d", node, sent, c.want, c.sent)
				}
			})
		})
	}
}

func TestFrameTravelsInTheFormThatIsJudgedSooner(t *testing.T) {
	whole := []inspection.ImageFormat{inspection.FormatRaw}
	reduced := []inspection.ImageFormat{inspection.FormatReduced}
	for _, c := range []struct {
		name   string
		change func(pc, server *fakeNode)
		want   []inspection.ImageFormat
		node   string
	}{
		{"a large frame", func(_, _ *fakeNode) {}, reduced, "server"},
		{"a frame that would not shrink to half", func(pc, _ *fakeNode) { pc.reducedBytes = 3e6 }, whole, "server"},
		{"reducing takes longer than the link", func(pc, _ *fakeNode) { pc.reducing = 300 * ms }, whole, "server"},
		{"a misshapen part", func(pc, _ *fakeNode) {
			pc.reduces = func() (inspection.Reduction, error) { return inspection.Reduction{}, errors.New("misshapen") }
		}, whole, "server"},
		{"a missing part", func(pc, _ *fakeNode) {
			pc.reduces = func() (inspection.Reduction, error) {
				return inspection.Reduction{Judgement: &inspection.Judgement{Node: "pc"}}, nil
			}
		}, nil, "pc"},
		{"a peer that cannot judge it", func(_, server *fakeNode) { server.refusesReduced = true }, slices.Concat(reduced, whole), "server"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pc, server := reducingPC(), behind(200, "server", 10*ms)
				f := newFakeCluster(pc, server)
				defer f.shutdown(t)
				pc.reducedBytes = 0
				f.stream(2, time.Second, 500*ms) // The router measures the link, and the server's time to decode.
				synctest.Wait()
				server.takeFormats()
				pc.set(func() {
					pc.reducedBytes = reducingPC().reducedBytes
					server.set(func() { c.change(pc, server) })
				})
				node, _ := f.inspect(t, largeJob(500*ms))
				if sent := server.takeFormats(); node != c.node || !slices.Equal(sent, c.want) {
					t.Errorf("got %q, and the server got %v; want %q and %v", node, sent, c.node, c.want)
				}
				time.Sleep(time.Second) // A link test may be running.
				synctest.Wait()
				if p := f.peers["server"]; len(p.backlog.pending) > 0 || p.link.unanswered != 0 ||
					len(f.reducing.pending) > 0 {
					t.Errorf("the frame is still counted: %+v, %+v, %+v", p.backlog, p.link, f.reducing)
				}
			})
		})
	}
}

func TestReducedImagesCarryTenTimesTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(reducingPC(), behind(200, "server", 10*ms))
		defer f.shutdown(t)
		if got := f.stream(500, 20*ms, 500*ms); got != 500 {
			t.Errorf("got %d of 500 in time at 50 frames a second", got)
		}
	})
}

func TestOverloadedPCStillReducesFramesInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pc := reducingPC()
		pc.reducing = 20 * ms
		f := newFakeCluster(pc, behind(200, "server", 10*ms))
		defer f.shutdown(t)
		if got := f.stream(2000, 10*ms, 500*ms); got < 900 {
			t.Errorf("got %d of 2000 in time, want nearly the 1000 that the PC can reduce", got)
		}
	})
}

func TestSupplyAllowsForLinksAndForReducing(t *testing.T) {
	for _, c := range []struct {
		name      string
		reduces   bool
		megabits  []int
		perSecond float64
		limiting  int
	}{
		{"whole frames fill the link", false, []int{200}, 5, 1},
		{"two peers may share this node's cable", false, []int{200, 200}, 5, 2},
		{"a link is too slow for the budget", false, []int{50}, 0.5, 1},
		{"reduced images fill the peer", true, []int{200}, 62.5, 0},
		{"reducing fills this node", true, []int{1000, 1000, 1000}, 100, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pc := reducingPC()
				if !c.reduces {
					pc.reducedBytes = 0
				}
				var peers []*fakeNode
				for i, rate := range c.megabits {
					peers = append(peers, behind(rate, string(rune('a'+i)), 16*ms))
				}
				f := newFakeCluster(pc, peers...)
				defer f.shutdown(t)
				f.stream(20, time.Second, 500*ms)
				j := largeJob(500 * ms)
				s := f.Supply(j, pc.Forecast(j), inspection.Load{})
				perSecond := s.Speed / pc.takes.Seconds()
				if math.Abs(perSecond/c.perSecond-1) > 0.05 || len(s.LimitingLinks) != c.limiting {
					t.Errorf("got %.1f frames a second and the links %v, want %v and %d links",
						perSecond, s.LimitingLinks, c.perSecond, c.limiting)
				}
			})
		})
	}
}

func TestLineDependsOnThePeersThatCanBeInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pc := newFake("pc", 1, time.Second)
		f := newFakeCluster(pc, newFake("fast", 1, 20*ms), newFake("slow", 1, time.Second))
		defer f.shutdown(t)
		ready := f.members[0].Ready
		want := func(when string, peers ...string) {
			t.Helper()
			synctest.Wait()
			byPeer := map[string][]string{}
			for _, p := range peers {
				byPeer[p] = []string{recipe.Name}
			}
			if got := f.Dependencies([]string{recipe.Name}); !reflect.DeepEqual(got, byPeer) {
				t.Errorf("%s: got %v, want %v", when, got, byPeer)
			}
		}
		send := func(frames int, budget time.Duration) {
			for range frames {
				f.inspect(t, job(budget))
				time.Sleep(time.Second)
			}
		}
		f.members[0].Ready = cluster.ReadySet{}
		f.members[1].Ready = cluster.ReadySet{}
		f.members[1].Load.Threads = 8
		send(1, 500*ms)
		want("no peer has the recipe", "slow")
		f.members[1].Ready = ready
		send(1, 500*ms)
		want("the best-equipped peer is too slow", "fast")
		f.members[0].Ready = ready
		send(1, 500*ms)
		want("a peer is in time", "fast")

		time.Sleep(time.Hour)
		f.members[0].ID += "-restarted"
		f.members[0].Ready = cluster.ReadySet{}
		want("that peer has restarted during a pause", "fast")
		if got := f.Dependencies([]string{"another"}); len(got) > 0 {
			t.Errorf("after a changeover: got %v, want none", got)
		}
		send(independentFrames, time.Minute)
		want("this node is fast enough")
	})
}

func TestLineDependsOnAPeerIfThisNodeIsTooSlowForItsRate(t *testing.T) {
	for interval, want := range map[time.Duration]int{250 * ms: 0, 100 * ms: 1} {
		for _, isLoaded := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(newFake("pc", 1, 200*ms), newFake("server", 1, 20*ms))
				defer f.shutdown(t)
				if !isLoaded {
					f.members[0].Ready = cluster.ReadySet{}
				}
				f.stream(100, interval, time.Second)
				if got := f.Dependencies([]string{recipe.Name}); len(got) != want {
					t.Errorf("a frame every %v, loaded %t: got %v, want %d peers", interval, isLoaded, got, want)
				}
			})
		}
	}
}
