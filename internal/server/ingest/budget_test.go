package ingest

import (
	"testing"

	"github.com/assay-vision/assay/internal/server/quota"
)

func TestImageBytesOfOneCredentialStopNoOther(t *testing.T) {
	b := NewBudget(100, nil)
	greedy := quota.Key{Name: "greedy"}
	modest := quota.Key{Name: "modest"}
	b.add(greedy, 100)
	if b.blocked(greedy) != nil {
		t.Error("a credential that is alone cannot use the whole budget")
	}
	b.add(modest, 10)
	freed := b.blocked(greedy)
	if freed == nil || b.blocked(modest) != nil {
		t.Fatal("over the limit, want only the credential above its share to wait")
	}
	b.sub(modest, 10)
	<-freed
	if b.blocked(greedy) != nil {
		t.Error("it still waits at the limit")
	}
}
