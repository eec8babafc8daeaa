package storetest

import (
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// plantFields checks that frames and their parts keep the plant's fields, and that a filter matches only whole values.
func plantFields(t *testing.T, s Store) {
	const awkward = "<b>=1+1\n\"cavity\":\"3\" 100%_穴"
	recorded := func(seq uint64, serial string, pairs ...string) inspection.Entry {
		fields, err := inspection.ParseFields(pairs...)
		check(t, err)
		e := Entry(seq, inspection.Pass)
		e.Frame.Serial = serial
		e.Frame.RunID = serial
		e.Frame.Fields = fields
		e.Image.XXH128 = fmt.Sprintf("%032x", seq) // The same image again would be a duplicate.
		check(t, s.Commit(t.Context(), []inspection.Entry{e}))
		return e
	}
	first := recorded(1, "A", "cavity=3")
	recorded(2, "A", "cavity=4", "mould=M7")
	other := recorded(3, "B", "cavity=31", "note="+awkward)
	recorded(4, "C")

	result, err := s.Get(t.Context(), other.Key.ID())
	check(t, err)
	run, err := s.GetRun(t.Context(), first.Key.ID())
	check(t, err)
	if result.Frame.Fields.Map()["note"] != awkward || run.Fields.String() != "cavity=3, mould=M7" {
		t.Errorf("got a frame with %s, and a part with %s", result.Frame.Fields, run.Fields)
	}
	for text, want := range map[string][2]int{
		"cavity=3": {1, 1}, "cavity=4": {1, 0}, "mould=M7": {1, 1}, "mould=m7": {}, "cavity=%": {}, "note=" + awkward: {1, 1},
	} {
		filter, err := inspection.ParseFieldFilter(text)
		check(t, err)
		page, err := s.ListRuns(t.Context(), trace.RunQuery{Field: filter})
		check(t, err)
		if got := [2]int{len(all(t, s, inspection.Query{Field: filter})), len(page.Runs)}; got != want {
			t.Errorf("%q: got %v frames and parts, want %v", text, got, want)
		}
	}
}
