package storetest

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// staleDispositions checks that a disposition is refused if the result has changed since the operator saw it. The same
// disposition must be accepted when it names the current revision.
func staleDispositions(t *testing.T, s Store) {
	// The stale disposition comes first from another person, and then from the same engineer, who may be using two PCs.
	for i, author := range []string{"Li", "engineer"} {
		key := Key(uint64(i + 1))
		commit(t, s, Entry(key.Seq, inspection.Fail))
		seen := get(t, s, key).Revision
		// Commit an unrelated result, which must not make the revision in `seen` stale.
		commit(t, s, Entry(key.Seq+10, inspection.Pass))
		bad := inspection.Disposition{
			ID:       "bad",
			Kind:     inspection.JudgedBad,
			Operator: "engineer",
			Revision: seen,
		}
		if _, err := s.Dispose(t.Context(), key.ID(), bad); err != nil {
			t.Fatal(err)
		}
		current := get(t, s, key).Revision
		good := inspection.Disposition{
			ID:       "good",
			Kind:     inspection.JudgedGood,
			Operator: author,
		}
		// Try an old revision and a future one. A client can have a future revision after the database is restored.
		for _, good.Revision = range []uint64{seen, current + 100} {
			_, err := s.Dispose(t.Context(), key.ID(), good)
			if !errors.Is(err, inspection.ErrStale) || !strings.Contains(err.Error(), "judged_bad by engineer") {
				t.Errorf("%s on revision %d of %d: got %v, want ErrStale that names the engineer",
					author, good.Revision, current, err)
			}
		}
		good.Revision = current
		// With the current revision, `good` is accepted. Resending `good` or the earlier `bad` must then succeed
		// without changing the verdict.
		for _, d := range []inspection.Disposition{good, good, bad} {
			if r, err := s.Dispose(t.Context(), key.ID(), d); err != nil || r.Effective.Verdict != inspection.Pass {
				t.Errorf("%s: got %s, %v; want PASS", d.ID, r.Effective.Verdict, err)
			}
		}
		if ds := get(t, s, key).Dispositions; len(ds) != 2 || ds[0].Revision != seen || ds[1].Revision != current {
			t.Errorf("got %+v, want two dispositions, made on revisions %d and %d", ds, seen, current)
		}
	}
}

// staleStops checks that a disposition that stops a part is recorded although a colleague has decided meanwhile, unless
// it would relax the colleague's disposition.
func staleStops(t *testing.T, s Store) {
	for i, c := range []struct {
		theirs, mine inspection.DispositionKind
		want         error
	}{
		{inspection.JudgedGood, inspection.JudgedBad, nil},
		{inspection.JudgedGood, inspection.RealDefect, nil},
		{inspection.JudgedGood, inspection.Escape, nil},
		{inspection.JudgedGood, inspection.Inconclusive, nil},
		{inspection.JudgedBad, inspection.Inconclusive, inspection.ErrStale},
	} {
		key := Key(uint64(i + 101))
		commit(t, s, Entry(key.Seq, inspection.Fail))
		mine := inspection.Disposition{ID: "mine", Kind: c.mine, Operator: "Li", Revision: get(t, s, key).Revision}
		if c.mine == inspection.RealDefect {
			mine.DefectID = 1
		}
		theirs := inspection.Disposition{ID: "theirs", Kind: c.theirs, Operator: "Wang"}
		if _, err := s.Dispose(t.Context(), key.ID(), theirs); err != nil {
			t.Fatal(err)
		}
		_, err := s.Dispose(t.Context(), key.ID(), mine)
		if got := get(t, s, key).Effective.Verdict; !errors.Is(err, c.want) || got == inspection.Pass {
			t.Errorf("%s after %s: got %s, %v; want a stopped part and %v", c.mine, c.theirs, got, err, c.want)
		}
	}
}

// dispositionsWithoutRevision checks when a disposition may omit the revision of the result. In each case, only the
// last disposition omits it.
//
// In the table, "a judged_bad" means that operator a judges the frame bad, and "b withdrawn 0" means that operator b
// withdraws the first disposition.
func dispositionsWithoutRevision(t *testing.T, s Store) {
	seq := uint64(0)
	for steps, refused := range map[string]bool{
		"a judged_good":                false,
		"a judged_bad, a judged_good":  false,
		"a judged_good, b judged_bad":  false,
		"a false_call, b real":         false,
		"a false_call, b judged_good":  false,
		"a judged_bad, b false_call":   false,
		"a judged_bad, b judged_good":  true,
		"a judged_bad, b inconclusive": true,
		"a judged_bad, b withdrawn 0":  true,
		"a real, b false_call":         true,
		"a real, b judged_good":        true,
		"a escape, b judged_good":      true,

		"a inconclusive, b judged_good":                             true,
		"a judged_bad, a withdrawn 0, b judged_good":                false,
		"a judged_bad, b judged_bad, b judged_good":                 true,
		"a judged_bad, b judged_good, b withdrawn 1, b withdrawn 2": true,
	} {
		seq++
		commit(t, s, Entry(seq, inspection.Fail))
		all := strings.Split(steps, ", ")
		for i, step := range all {
			f := strings.Fields(step)
			last := i == len(all)-1
			d := inspection.Disposition{
				ID:       strconv.Itoa(i),
				Operator: f[0],
				Kind:     inspection.DispositionKind(f[1]),
				Of:       strings.Join(f[2:], ""),
			}
			if d.Kind == inspection.RealDefect || d.Kind == inspection.FalseCall {
				d.DefectID = 1
			}
			var want error
			if !last {
				d.Revision = get(t, s, Key(seq)).Revision
			} else if refused {
				want = inspection.ErrStale
			}
			if _, err := s.Dispose(t.Context(), Key(seq).ID(), d); !errors.Is(err, want) {
				t.Errorf("%s, step %d: got %v, want %v", steps, i, err, want)
			}
		}
	}
}

// stalePartDispositions checks that a disposition on a part is refused if someone has meanwhile decided on one of its
// frames. This applies even if the part's verdict did not change.
func stalePartDispositions(t *testing.T, s Store) {
	commit(t, s, Entry(1, inspection.Fail))
	id := Key(1).ID()
	revision := func() uint64 {
		run, err := s.GetRun(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		return run.Revision
	}
	seen := revision()
	_, err := s.Dispose(t.Context(), id, inspection.Disposition{
		ID:       "bad",
		Kind:     inspection.JudgedBad,
		Operator: "engineer",
	})
	if err != nil {
		t.Fatal(err)
	}
	good := inspection.Disposition{
		ID:       "good",
		Kind:     inspection.JudgedGood,
		Operator: "Li",
	}
	for _, good.Revision = range []uint64{seen, 0} {
		if _, err := s.DisposePart(t.Context(), id, good); !errors.Is(err, inspection.ErrStale) {
			t.Errorf("on revision %d: got %v, want ErrStale", good.Revision, err)
		}
	}
	good.Revision = revision()
	for range 2 {
		if run, err := s.DisposePart(t.Context(), id, good); err != nil || run.Verdict != inspection.Pass {
			t.Errorf("on the current revision: got %s, %v; want PASS", run.Verdict, err)
		}
	}
}

// unseenImages checks that an operator's "good" disposition does not apply to a failing image that arrives afterwards.
func unseenImages(t *testing.T, s Store) {
	gap := func(seq uint64) inspection.Entry {
		return inspection.Entry{
			Key: Key(seq),
			Gap: &inspection.Gap{
				Key:    Key(seq),
				First:  seq,
				Last:   seq,
				Reason: "QUEUE_FULL",
			},
		}
	}
	one := Entry(4, inspection.Fail)
	another := Entry(4, inspection.Fail)
	one.Image.XXH128, another.Image.XXH128 = strings.Repeat("a", 32), strings.Repeat("b", 32)
	for name, c := range map[string]struct {
		first, later inspection.Entry
		want         inspection.Verdict
	}{
		"a lost frame comes, and is bad":  {gap(1), Entry(1, inspection.Fail), inspection.Fail},
		"a lost frame comes, and is good": {gap(2), Entry(2, inspection.Pass), inspection.Pass},
		"the same image again":            {Entry(3, inspection.Fail), Entry(3, inspection.Fail), inspection.Pass},
		"another image under the key":     {one, another, inspection.Fail},
	} {
		commit(t, s, c.first)
		// Judge the frame good twice. The first disposition comes before c.later, which may overrule it. The second
		// comes after c.later, so it must always give PASS.
		for i, want := range []inspection.Verdict{c.want, inspection.Pass} {
			good := inspection.Disposition{
				ID:       strconv.Itoa(i),
				Kind:     inspection.JudgedGood,
				Operator: "Li",
			}
			if _, err := s.Dispose(t.Context(), c.first.Key.ID(), good); err != nil {
				t.Fatal(err)
			}
			commit(t, s, c.later)
			if got := get(t, s, c.first.Key).Effective.Verdict; got != want {
				t.Errorf("%s, round %d: got %s, want %s", name, i, got, want)
			}
		}
	}
}
