package ingest

import (
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/quota"
)

// ownerNamed returns the owner for a name of the form credential/camera.
func ownerNamed(name string) budgetOwner {
	credential, camera, _ := strings.Cut(name, "/")
	return budgetOwner{quota.Key{Name: credential}, inspection.CameraName{Camera: camera}}
}

func TestBudgetBlocksOnlyOwnersOverTheirShare(t *testing.T) {
	type usage = map[string]int64
	for name, c := range map[string]struct {
		used    usage
		waiting []string
	}{
		"a lone camera at the limit":             {usage{"a/1": 100}, nil},
		"two credentials":                        {usage{"a/1": 100, "b/1": 10}, []string{"a/1"}},
		"one credential":                         {usage{"a/1": 100, "a/2": 10}, []string{"a/1"}},
		"equal cameras":                          {usage{"a/1": 51, "a/2": 51}, []string{"a/1", "a/2"}},
		"unused shares go to others":             {usage{"a/1": 70, "a/2": 40, "a/3": 5, "b/1": 5}, []string{"a/1"}},
		"more cameras give a credential no more": {usage{"a/1": 30, "a/2": 30, "b/1": 45}, []string{"a/1", "a/2"}},
		"twice the limit":                        {usage{"a/1": 200, "a/2": 5, "b/1": 5}, []string{"a/1", "a/2"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := NewBudget(100, nil)
			for owner, n := range c.used {
				b.add(ownerNamed(owner), n)
			}
			for owner := range c.used {
				freed := b.waitChannel(ownerNamed(owner))
				if want := slices.Contains(c.waiting, owner); (freed != nil) != want {
					t.Errorf("%s waits: %v, want %v", owner, freed != nil, want)
				}
			}
			for owner, n := range c.used {
				b.release(ownerNamed(owner), n)
			}
			if b.used != 0 || len(b.byCredential) != 0 || b.freed != nil {
				t.Errorf("got %d bytes of %v at the end, want none, and nobody waiting", b.used, b.byCredential)
			}
		})
	}
}
