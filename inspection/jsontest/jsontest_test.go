package jsontest

import (
	"fmt"
	"strings"
	"testing"
)

type errorRecorder struct {
	testing.TB
	errors string
}

func (r *errorRecorder) Errorf(format string, args ...any) { r.errors += fmt.Sprintf(format, args...) }

func TestPinAcceptsOnlyTheSameEncoding(t *testing.T) {
	type original struct {
		Drop []int `json:"Drop,omitempty"`
	}
	type renamedField struct {
		Gap []int `json:"Drop"`
	}
	type renamedKey struct {
		Gap []int `json:"Gap"`
	}
	type otherType struct {
		Drop []string `json:"Drop"`
	}
	type extended struct {
		original
		Lot string `json:"lot"`
	}
	t.Chdir(t.TempDir())
	for i, step := range []struct {
		pin                     func(testing.TB, string)
		pinNewFields, wantError string
	}{
		{Pin[original], "", "lacks"},
		{Pin[original], "1", ""},
		{Pin[renamedField], "", ""},
		{Pin[renamedKey], "1", "no longer written"},
		{Pin[otherType], "1", "no longer written"},
		{Pin[struct{ Drop []int }], "", "has no JSON name"},
		{Pin[extended], "", "lacks"},
		{Pin[extended], "1", ""},
		{Pin[original], "", "no longer written"},
	} {
		t.Setenv("PIN_NEW_FIELDS", step.pinNewFields)
		got := errorRecorder{TB: t}
		step.pin(&got, "entry")
		if !strings.Contains(got.errors, step.wantError) || step.wantError == "" && got.errors != "" {
			t.Errorf("step %d: got the errors %q, want %q", i, got.errors, step.wantError)
		}
	}
}
