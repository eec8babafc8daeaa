package storetest

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
)

// drawEntry generates a random entry for one of the first six frames of a session.
func drawEntry(t *rapid.T, session string) inspection.Entry {
	seq := rapid.Uint64Range(1, 6).Draw(t, "seq")
	v := rapid.SampledFrom([]inspection.Verdict{
		inspection.Pass,
		inspection.Review,
		inspection.Fail,
		inspection.Undetermined,
	}).
		Draw(t, "verdict")
	e := Entry(seq, v)
	e.Key.Session = session
	e.Frame.Key.Session = session
	e.Judgement.Node = rapid.SampledFrom([]string{"node-a", "node-b"}).Draw(t, "node")
	e.Judgement.Kind = rapid.SampledFrom([]inspection.JudgementKind{inspection.JudgementPrimary, inspection.JudgementLate, inspection.JudgementRejudge}).
		Draw(t, "role")
	// Use different serials in each iteration of the property test, so that its frames are not taken for duplicates of
	// earlier ones.
	e.Frame.Serial += session
	e.Frame.Simulated = seq == 6
	at := epoch.Add(time.Duration(rapid.IntRange(0, 2).Draw(t, "at")) * time.Second)
	switch rapid.IntRange(0, 5).Draw(t, "kind") {
	case 0, 1:
		if rapid.Bool().Draw(t, "another image") {
			e.Image.XXH128 = fmt.Sprintf("%032d", 1)
		}
		return e
	case 2, 3:
		source := rapid.SampledFrom([]inspection.Source{inspection.SourceModel, inspection.SourceCamera, inspection.SourceFallback}).
			Draw(t, "source")
		return inspection.Entry{
			Key:          e.Key,
			Simulated:    seq == 6,
			Received:     e.Received,
			Announcement: &inspection.Announcement{Verdict: v, Source: source, At: at},
		}
	case 4:
		g := &inspection.Gap{
			Key:    e.Key,
			First:  seq,
			Last:   min(seq+rapid.Uint64Range(0, 3).Draw(t, "more"), 5),
			At:     at,
			Reason: "test",
		}
		if seq == 6 {
			g.Last = 6
			g.Simulated = true
		}
		return inspection.Entry{Gap: g, Received: e.Received}
	default:
		return inspection.Entry{Key: e.Key, Judgement: e.Judgement}
	}
}

// commitDrawn commits entries in groups of random size, and returns all affected frame keys.
func commitDrawn(t *rapid.T, s Store, entries []inspection.Entry) map[inspection.FrameKey]bool {
	keys := map[inspection.FrameKey]bool{}
	for len(entries) > 0 {
		n := rapid.IntRange(1, len(entries)).Draw(t, "group")
		var group []inspection.Entry
		for _, e := range entries[:n] {
			if e.Frame == nil && e.Judgement != nil && !keys[e.Key] {
				// Skip an extra judgement for a frame that is not recorded yet, because Commit would refuse it.
				continue
			}
			group = append(group, e)
			if e.Gap == nil {
				keys[e.Key] = true
				continue
			}
			for seq := e.Gap.First; seq <= e.Gap.Last; seq++ {
				k := e.Gap.Key
				k.Seq = seq
				keys[k] = true
			}
		}
		if err := s.Commit(t.Context(), group); err != nil {
			t.Fatalf("commit: %v", err)
		}
		entries = entries[n:]
	}
	return keys
}

// anyOrder commits random entries in any order and grouping, with repeats. It checks that every frame has exactly one
// result or lies in a range of lost frames. It also checks each stored verdict against inspection.Effective.
func anyOrder(t *testing.T, s Store) {
	round := 0
	rapid.Check(t, func(rt *rapid.T) {
		round++
		draw := func(order string) []inspection.Result {
			session := fmt.Sprintf("%s-%d", order, round)
			n := rapid.IntRange(1, 12).Draw(rt, "entries")
			var entries []inspection.Entry
			for range n {
				entries = append(entries, drawEntry(rt, session))
			}
			entries = append(entries, entries[rapid.IntRange(0, n-1).Draw(rt, "again")])
			entries = rapid.Permutation(entries).Draw(rt, "order")
			keys := commitDrawn(rt, s, entries)
			got := all(t, s, inspection.Query{
				Session:   session,
				Simulated: inspection.SimulatedInclude,
				Limit:     3,
			})
			seen := map[inspection.FrameKey]bool{}
			for _, r := range got {
				if seen[r.Frame.Key] {
					rt.Fatalf("frame %s has two results", r.Frame.Key)
				}
				seen[r.Frame.Key] = true
				if r.ID != r.Frame.Key.ID() {
					rt.Fatalf("frame %s has id %s, want %s", r.Frame.Key, r.ID, r.Frame.Key.ID())
				}
			}
			for key := range seen {
				if !keys[key] {
					rt.Fatalf("frame %s has a result and was not committed", key)
				}
			}
			for key := range keys {
				if !seen[key] {
					checkInGap(rt, s, key)
				}
			}
			return got
		}
		for _, r := range draw("s") {
			if e := inspection.Effective(r.Judgements, r.Announced, r.Dispositions); e != r.Effective {
				rt.Fatalf("frame %s: recorded %+v, its evidence gives %+v", r.Frame.Key, r.Effective, e)
			}
		}
	})
}

// checkInGap checks that the frame `key` is reported as lost. Consecutive lost frames share one database row, stored
// under the last frame, so the check continues up to that frame.
func checkInGap(t *rapid.T, s Store, key inspection.FrameKey) {
	for ; ; key.Seq++ {
		r, err := s.Lookup(t.Context(), key)
		isGap := func(j inspection.Judgement) bool {
			return j.Reason == inspection.ReasonSourceGap
		}
		if err == nil || !slices.ContainsFunc(r.Judgements, isGap) {
			t.Fatalf("frame %s: got %+v, %v; want a gap", key, r.Judgements, err)
		}
		if r.Revision != 0 {
			return
		}
	}
}

// opened checks that setting q.Open makes List return, and count, exactly the results that need review.
func opened(t *testing.T, rt *rapid.T, s Store, q inspection.Query) {
	var want []inspection.FrameKey
	for _, r := range all(t, s, q) {
		if inspection.NeedsReview(r.Judgements, r.Announced, r.Dispositions) && !r.Superseded {
			want = append(want, r.Frame.Key)
		}
	}
	q.Open = true
	q.Limit = 3
	page, err := s.List(t.Context(), q)
	if err != nil || page.Left != len(want) {
		rt.Fatalf("got %d left, %v; want %d", page.Left, err, len(want))
	}
	var got []inspection.FrameKey
	for _, r := range all(t, s, q) {
		got = append(got, r.Frame.Key)
	}
	if !slices.Equal(got, want) {
		rt.Fatalf("open: got %v, want %v", got, want)
	}
}

// effectiveMatchesEvidence makes random changes, and checks after each one that the stored verdict equals a freshly
// computed verdict. It also checks that no records disappear, and that only a disposition makes a verdict less strict.
func effectiveMatchesEvidence(t *testing.T, s Store) {
	round := 0
	rapid.Check(t, func(rt *rapid.T) {
		round++
		session := fmt.Sprintf("fold-%d", round)
		before := map[inspection.FrameKey]inspection.Result{}
		for range rapid.IntRange(1, 10).Draw(rt, "steps") {
			disposed := false
			if len(before) > 0 && rapid.IntRange(0, 3).Draw(rt, "person") == 0 {
				disposed = disposeDrawn(rt, s, before)
			}
			if !disposed {
				commitDrawn(rt, s, []inspection.Entry{drawEntry(rt, session)})
			}
			opened(t, rt, s, inspection.Query{Session: session, Simulated: inspection.SimulatedInclude})
			for _, r := range all(t, s, inspection.Query{Session: session, Simulated: inspection.SimulatedInclude}) {
				if e := inspection.Effective(r.Judgements, r.Announced, r.Dispositions); e != r.Effective {
					rt.Fatalf("frame %s: recorded %+v, its evidence gives %+v", r.Frame.Key, r.Effective, e)
				}
				was, known := before[r.Frame.Key]
				before[r.Frame.Key] = r
				if !known {
					continue
				}
				if len(r.Judgements) < len(was.Judgements) || len(r.Announced) < len(was.Announced) ||
					len(r.Dispositions) < len(was.Dispositions) {
					rt.Fatalf("frame %s lost evidence", r.Frame.Key)
				}
				if counted(was) && len(r.Dispositions) == 0 && was.Effective.Verdict.StricterThan(r.Effective.Verdict) {
					rt.Fatalf("frame %s went from %s to the milder %s",
						r.Frame.Key, was.Effective.Verdict, r.Effective.Verdict)
				}
				if r.Revision < was.Revision {
					rt.Fatalf("frame %s went back from revision %d to %d", r.Frame.Key, was.Revision, r.Revision)
				}
			}
		}
	})
}

// counted reports whether r's verdict can only get stricter from now on. The verdict may still improve in two cases:
//   - r has no judgement that counts yet, only re-inspections of the stored image.
//   - PASS was announced to the line. The verdict is then UNDETERMINED until the model's judgement arrives.
func counted(r inspection.Result) bool {
	isPass := func(a inspection.Announcement) bool { return a.Verdict == inspection.Pass }
	if slices.ContainsFunc(r.Announced, isPass) {
		return false
	}
	return len(r.Announced) > 0 ||
		slices.ContainsFunc(r.Judgements, func(j inspection.Judgement) bool {
			return j.Kind.Counts()
		})
}

func disposeDrawn(t *rapid.T, s Store, known map[inspection.FrameKey]inspection.Result) bool {
	keys := make([]inspection.FrameKey, 0, len(known))
	for k := range known {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b inspection.FrameKey) int {
		return int(a.Seq) - int(b.Seq)
	})
	r := known[rapid.SampledFrom(keys).Draw(t, "result")]
	d := inspection.Disposition{
		ID: strconv.Itoa(len(r.Dispositions)),
		Kind: rapid.SampledFrom([]inspection.DispositionKind{
			inspection.FalseCall,
			inspection.JudgedGood,
			inspection.JudgedBad,
			inspection.Inconclusive,
			inspection.Withdrawn,
		}).
			Draw(t, "kind"),
		Operator: "op",
		At:       epoch.Add(time.Hour),
		Revision: r.Revision,
	}
	if d.Kind == inspection.Withdrawn {
		if len(r.Dispositions) == 0 {
			return false
		}
		d.Of = rapid.SampledFrom(r.Dispositions).Draw(t, "of").ID
	}
	if d.Kind == inspection.FalseCall {
		i := slices.IndexFunc(r.Judgements, func(j inspection.Judgement) bool {
			return len(j.Called()) > 0
		})
		if i < 0 {
			return false
		}
		d.Judgement = i
		d.DefectID = 1
	}
	if _, err := s.Dispose(t.Context(), r.ID, d); err != nil {
		t.Fatalf("dispose: %v", err)
	}
	return true
}

// listsAgree checks that List with a random filter returns the same results as filtering all results in memory.
func listsAgree(t *testing.T, s Store) {
	assortedEntries(t, s)
	whole := all(t, s, inspection.Query{Simulated: inspection.SimulatedInclude, Ascending: true})
	rapid.Check(t, func(rt *rapid.T) {
		maybe := func(name string, values ...string) string {
			return rapid.SampledFrom(append([]string{"", "", ""}, values...)).Draw(rt, name)
		}
		q := inspection.Query{
			Serial:      maybe("serial", "SN1", "SN2"),
			Lot:         maybe("lot", "lot-0", "lot-1"),
			RunID:       maybe("run", "run-0"),
			Line:        maybe("line", "L0", "L1"),
			Station:     maybe("station", "S0"),
			Camera:      maybe("camera", "C0"),
			Session:     maybe("session", "session-1"),
			WorkOrder:   maybe("order", "wo-1"),
			Model:       maybe("model", "model-0"),
			DefectClass: maybe("class", "short", "open"),
			Recipe:      maybe("recipe", "recipe-1"),
			Verdicts: rapid.SliceOfN(rapid.SampledFrom([]inspection.Verdict{
				inspection.Pass,
				inspection.Fail,
				inspection.Review,
				inspection.Undetermined,
			}), 0, 2).
				Draw(rt, "verdicts"),
			Simulated: rapid.SampledFrom([]inspection.SimulatedFilter{0, 1, 2}).Draw(rt, "side"),
			Ascending: true,
			Limit:     rapid.IntRange(1, 5).Draw(rt, "limit"),
		}
		var want []uint64
		for _, r := range whole {
			if passes(r, q) {
				want = append(want, r.Frame.Key.Seq)
			}
		}
		if got := seqs(all(t, s, q)); !slices.Equal(got, want) {
			rt.Fatalf("%+v: got %v, want %v", q, got, want)
		}
	})
}

func passes(r inspection.Result, q inspection.Query) bool {
	for _, c := range [...][2]string{
		{q.Serial, r.Frame.Serial},
		{q.Lot, r.Frame.Lot},
		{q.RunID, r.Frame.RunID},
		{q.Line, r.Frame.Key.Line},
		{q.Station, r.Frame.Key.Station},
		{q.Camera, r.Frame.Key.Camera},
		{q.Session, r.Frame.Key.Session},
		{q.WorkOrder, r.Frame.WorkOrder},
		{q.Recipe, r.Frame.Recipe},
		{q.Model, r.Primary().Model.Name},
	} {
		if c[0] != "" && c[0] != c[1] {
			return false
		}
	}
	if len(q.Verdicts) > 0 && !slices.Contains(q.Verdicts, r.Effective.Verdict) {
		return false
	}
	hasClass := func(d inspection.Defect) bool { return d.Class == q.DefectClass }
	if q.DefectClass != "" && !slices.ContainsFunc(r.Primary().Called(), hasClass) {
		return false
	}
	return q.Simulated == inspection.SimulatedInclude || r.Frame.Simulated == (q.Simulated == inspection.SimulatedOnly)
}
