package store

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
)

// nodes are the stores of a cluster, by name.
type nodes map[string]*Store

func openNodes(t *testing.T, names ...string) nodes {
	t.Helper()
	all := nodes{}
	for _, name := range names {
		s, err := Open(t.Context(), Config{Dir: t.TempDir(), Node: name}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		all[name] = s
	}
	return all
}

// claim is one question of a node to another: who lists this frame? It reports whether there was one to ask.
func (all nodes) claim(t *testing.T, from, to string) bool {
	t.Helper()
	claims, err := all[from].Claims(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range claims {
		keeper, err := all[to].Claimed(t.Context(), c)
		if err == nil {
			err = all[from].Settle(t.Context(), to, keeper)
		}
		if err != nil {
			t.Fatalf("%s claims %s from %s: %v", from, c.Key, to, err)
		}
	}
	return len(claims) > 0
}

// handOver gives another node what it is owed. lost: the answer does not arrive.
func (all nodes) handOver(t *testing.T, from, to string, lost bool) bool {
	t.Helper()
	owed, err := all[from].Owed(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range owed {
		done := all[from].HandedOver
		err := all[to].Take(t.Context(), r)
		if errors.Is(err, inspection.ErrNotFound) {
			done, err = all[from].TakeBack, nil
		}
		if err == nil && !lost {
			err = done(t.Context(), r)
		}
		if err != nil {
			t.Fatalf("%s hands %s over to %s: %v", from, r.Frame.Key, to, err)
		}
	}
	return len(owed) > 0
}

// settle lets all nodes talk until nobody has anything to say.
func (all nodes) settle(t *testing.T) {
	t.Helper()
	for busy, rounds := true, 0; busy; rounds++ {
		if rounds > 50 {
			t.Fatal("the nodes never agree")
		}
		busy = false
		for from := range all {
			for to := range all {
				if from != to {
					busy = all.claim(t, from, to) || busy
					busy = all.handOver(t, from, to, false) || busy
				}
			}
		}
	}
}

// listed are the results of a session on all nodes, with the nodes that list them.
func (all nodes) listed(t *testing.T, session int) (by map[inspection.FrameKey][]string, results map[inspection.FrameKey]inspection.Result) {
	t.Helper()
	by, results = map[inspection.FrameKey][]string{}, map[inspection.FrameKey]inspection.Result{}
	for name, s := range all {
		page, err := s.List(t.Context(), inspection.Query{Line: "l", Station: "s", Camera: "c", Session: fmt.Sprint(session)})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range page.Results {
			whole, err := s.Get(t.Context(), r.ID)
			if err != nil {
				t.Fatal(err)
			}
			by[r.Frame.Key], results[r.Frame.Key] = append(by[r.Frame.Key], name), whole
		}
		if wrong, err := recount(t.Context(), s); err != nil || wrong != "" {
			t.Errorf("%s: sums and rows differ (%v):\n%s", name, err, wrong)
		}
	}
	return by, results
}

// TestAFrameStaysOneResult: however a frame, what was announced of it and what was dropped spread over three nodes, and in whatever
// order these talk, in the end one node lists it, with all that any of them knew.
func TestAFrameStaysOneResult(t *testing.T) {
	all := openNodes(t, "a", "b", "c")
	names := []string{"a", "b", "c"}
	session := 0
	rapid.Check(t, func(rt *rapid.T) {
		session++
		type known struct {
			tried    []string
			verdicts []inspection.Verdict
			gap      bool
		}
		frames := map[inspection.FrameKey]*known{}
		for step := range rapid.IntRange(2, 12).Draw(rt, "steps") {
			node := rapid.SampledFrom(names).Draw(rt, "node")
			other := rapid.SampledFrom(names).Draw(rt, "other")
			what := rapid.IntRange(0, 5).Draw(rt, "what")
			if what >= 4 {
				if node != other {
					all.claim(t, node, other)
					all.handOver(t, node, other, what == 5)
				}
				continue
			}
			key := seenKey(session, rapid.Uint64Range(1, 2).Draw(rt, "seq"))
			k := frames[key]
			if k == nil {
				k = &known{}
				frames[key] = k
			}
			e := inspection.Entry{Key: key, Tried: slices.DeleteFunc(slices.Clone(k.tried), func(n string) bool { return n == node })}
			v := rapid.SampledFrom([]inspection.Verdict{inspection.Pass, inspection.Fail, inspection.Review}).Draw(rt, "verdict")
			at := time.UnixMicro(int64(session*100 + step)).UTC()
			switch what {
			case 0, 1:
				e.Frame, e.Image = &inspection.Frame{Key: key}, inspection.ImageInfo{Size: 1, XXH128: fmt.Sprintf("%032d", 1)}
				e.Judgement = &inspection.Judgement{Verdict: v, Source: inspection.SourceModel, Model: inspection.ModelRef{Digest: "d"}, At: at}
			case 2:
				v = inspection.MostCareful(v, inspection.Review)
				e.Announcement = &inspection.Announcement{Verdict: v, Source: inspection.SourceCamera, At: at}
			case 3:
				e.Drop = &inspection.Drop{Key: key, First: key.Seq, Last: key.Seq, At: at}
				k.gap = true
			}
			if what != 3 {
				k.verdicts = append(k.verdicts, v)
			}
			if err := all[node].Commit(t.Context(), []inspection.Entry{e}); err != nil {
				rt.Fatal(err)
			}
			if !slices.Contains(k.tried, node) {
				k.tried = append(k.tried, node)
			}
		}
		all.settle(t)
		by, results := all.listed(t, session)
		for key, k := range frames {
			if len(by[key]) != 1 {
				rt.Fatalf("frame %s is listed by %q, want one node", key, by[key])
			}
			want := inspection.Pass
			for _, v := range k.verdicts {
				want = inspection.MostCareful(want, v)
			}
			if got := results[key]; got.Effective.Verdict != want && (!k.gap || got.Effective.Verdict != inspection.MostCareful(want, inspection.Undetermined)) {
				rt.Fatalf("frame %s: got %+v, want %s of %v", key, got, want, k.verdicts)
			}
		}
	})
}

// TestEvidenceGoesWithTheFrame: what a person said at the node that no longer lists a result still counts, and rules the defect that
// was meant; a result whose new node lost its disk is listed by the old one again.
func TestEvidenceGoesWithTheFrame(t *testing.T) {
	all := openNodes(t, "a", "b")
	a, b, key := all["a"], all["b"], seenKey(1, 1)
	fail := func(score float32) inspection.Entry {
		e := seenEntry(key)
		e.Judgement.Verdict = inspection.Fail
		e.Judgement.Defects = []inspection.Defect{{ID: 4, Class: "scratch", Score: float64(score), Verdict: inspection.Fail, Called: true}}
		return e
	}
	commit := func(s *Store, e inspection.Entry) {
		t.Helper()
		if err := s.Commit(t.Context(), []inspection.Entry{e}); err != nil {
			t.Fatal(err)
		}
	}
	commit(a, fail(0.9))
	if _, err := a.Dispose(t.Context(), key.ID(), inspection.Disposition{ID: "w1", Kind: inspection.FalseCall, Judgement: 0, DefectID: 4, Operator: "op", At: time.UnixMicro(5)}); err != nil {
		t.Fatal(err)
	}
	second := seenEntry(key) // PASS
	second.Tried = []string{"a"}
	commit(b, second)
	all.settle(t)
	got, err := b.Get(t.Context(), key.ID())
	if err != nil || len(got.Judgements) != 2 || got.Judgements[1].Role != inspection.RoleDuplicate || got.Effective.Verdict != inspection.Pass {
		t.Errorf("got %+v, %v; want both judgements, and PASS because the defect was a false call", got, err)
	}
	if there, err := a.Get(t.Context(), key.ID()); err != nil || there.Node != "b" {
		t.Errorf("a says %+v, %v; want that b lists it", there, err)
	}

	// More that comes to the old node reaches the new one.
	commit(a, inspection.Entry{Key: key, Announcement: &inspection.Announcement{Verdict: inspection.Review, Source: inspection.SourceCamera, At: time.UnixMicro(9)}})
	all.settle(t)
	if got, err := b.Get(t.Context(), key.ID()); err != nil || got.Effective.Verdict != inspection.Review {
		t.Errorf("got %+v, %v; want REVIEW, which a was told", got, err)
	}

	all["b"] = openNodes(t, "b")["b"] // an empty disk
	commit(a, inspection.Entry{Key: key, Announcement: &inspection.Announcement{Verdict: inspection.Fail, Source: inspection.SourceCamera, At: time.UnixMicro(10)}})
	all.settle(t)
	if by, _ := all.listed(t, 1); !slices.Equal(by[key], []string{"a"}) {
		t.Errorf("listed by %q, want a again", by[key])
	}
}

func TestAHandOverSoftensNoDisposition(t *testing.T) {
	all, key := openNodes(t, "a", "b"), seenKey(1, 1)
	for node, kind := range map[string]inspection.DispositionKind{"a": inspection.JudgedGood, "b": inspection.JudgedBad} {
		e := seenEntry(key)
		if node == "b" {
			e.Tried = []string{"a"}
		}
		if err := all[node].Commit(t.Context(), []inspection.Entry{e}); err != nil {
			t.Fatal(err)
		}
		if _, err := all[node].Dispose(t.Context(), key.ID(), inspection.Disposition{ID: node, Kind: kind, Operator: node}); err != nil {
			t.Fatal(err)
		}
	}
	all.settle(t)
	if got, err := all["b"].Get(t.Context(), key.ID()); err != nil || got.Effective.Verdict != inspection.Fail || len(got.Dispositions) != 3 {
		t.Errorf("got %+v, %v; want FAIL, with judged_good recorded and withdrawn", got, err)
	}
}
