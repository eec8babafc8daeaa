package access

import (
	"log/slog"
	"testing"
)

func TestAgentKeyOnlySendsFramesAndIsNotShared(t *testing.T) {
	reg := &Registry{log: slog.Default(), byDigest: map[string]*keyEntry{}}
	who, _, err := reg.IdentifyKey(reg.NewAgentKey())
	if err != nil || who.Check(Inspect) != nil {
		t.Fatalf("got %+v and %v, want a caller who may send frames", who, err)
	}
	for _, right := range []Right{Administer, Observe, Read, Decide, Dispatch, Manage} {
		if who.Check(right) == nil {
			t.Errorf("the agent has the right %d", right)
		}
	}
	if keys, records := reg.Keys(), reg.all(); len(keys)+len(records) > 0 {
		t.Errorf("got the keys %v and the records %v, want none", keys, records)
	}
}
