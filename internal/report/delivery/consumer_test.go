package delivery

import "testing"

// leasingStore makes a consumer save nothing.
type leasingStore struct{ Store }

func (leasingStore) LeasesConsumers() bool { return true }

// A cancelled read returns no parts. A folder would take that for the end of a lot, and split the lot's file.
func TestAppliedRewindCancelsNoLaterRead(t *testing.T) {
	c := &consumer{store: leasingStore{}, wake: make(chan struct{}, 1)}
	if err := c.rewind(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	if len(c.wake) != 1 {
		t.Fatal("a rewind does not cancel the read that waits")
	}
	if !c.applyRewind() || len(c.wake) != 0 {
		t.Error("the signal of a rewind outlasts it")
	}
}
