package inspection_test

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestSharedRecordSupersedes(t *testing.T) {
	first := inspection.SharedRecord{
		Kind:  "key",
		Name:  "top",
		Count: 1,
		By:    "anna",
		At:    time.Unix(10, 0),
		Body:  []byte("a"),
	}
	later := map[string]func(*inspection.SharedRecord){
		"a higher count, whatever the clock says": func(a *inspection.SharedRecord) {
			a.Count = 2
			a.At = time.Unix(1, 0)
		},
		"a later time":     func(a *inspection.SharedRecord) { a.At = time.Unix(11, 0) },
		"another person":   func(a *inspection.SharedRecord) { a.By = "ben" },
		"another decision": func(a *inspection.SharedRecord) { a.Body = []byte("b") },
	}
	for name, change := range later {
		second := first
		change(&second)
		if !second.Supersedes(first) || first.Supersedes(second) {
			t.Errorf("%s: want the second act, and only it, to supersede the first", name)
		}
	}
	if first.Supersedes(first) {
		t.Error("an act supersedes itself")
	}
}
