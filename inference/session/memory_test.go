package session_test

import (
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/session/sessiontest"
)

func TestMemoryCountsOnlyTensorsThatWereUsed(t *testing.T) {
	s := open(t, newRuntime(t), sessiontest.Shipped(t)) // The pool has two batches of each size.
	tensorBytes := func() int64 { return s.Memory().Own - s.Weights() }
	if got := tensorBytes(); got != 0 {
		t.Errorf("untouched pools count as %d bytes, want 0", got)
	}
	first := sessiontest.Lease(t, s, 1)
	one := tensorBytes()
	if input := int64(len(first.Inputs()[0])); one < input {
		t.Errorf("a batch counts as %d bytes, want at least its input's %d", one, input)
	}
	first.Release()
	batches := []backend.Batch{sessiontest.Lease(t, s, 1), sessiontest.Lease(t, s, 1), sessiontest.Lease(t, s, 1)}
	leased := tensorBytes()
	for _, b := range batches {
		b.Release()
	}
	if kept := tensorBytes(); leased != 3*one || kept != 2*one {
		t.Errorf("three batches count as %d bytes, and as %d after their release, want %d and %d",
			leased, kept, 3*one, 2*one)
	}
}
