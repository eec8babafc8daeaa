package ingest

import (
	"testing"

	"github.com/assay-vision/assay/internal/server/quota"
)

func TestBudgetBlocksOnlyOwnersOverTheirShare(t *testing.T) {
	b := NewBudget(100, nil)
	greedy := quota.Key{Name: "greedy"}
	modest := quota.Key{Name: "modest"}
	b.add(greedy, 100)
	if b.waitChannel(greedy) != nil {
		t.Error("a credential that is alone cannot use the whole budget")
	}
	b.add(modest, 10)
	freed := b.waitChannel(greedy)
	if freed == nil || b.waitChannel(modest) != nil {
		t.Fatal("over the limit, want only the credential above its share to wait")
	}
	b.release(modest, 10)
	<-freed
	if b.waitChannel(greedy) != nil {
		t.Error("it still waits at the limit")
	}
}
