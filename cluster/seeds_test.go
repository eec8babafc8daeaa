package cluster

import (
	"context"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestSetNodesAddsAndRemovesSeeds(t *testing.T) {
	a := startNode(t, testConfig("a", "1"))
	b := startNode(t, testConfig("b", "2"))
	a.SetNodes(map[string]string{a.Addr(): "a", b.Addr(): "b"})
	waitFor(t, b, "a has joined b", hasNames("a"))

	_ = b.Close(context.Background())
	waitFor(t, a, "a names the node that is off", func([]Member) bool {
		return strings.Contains(strings.Join(inspection.ProblemTexts(a.Warnings()), "\n"), "assay cluster forget b")
	})
	a.SetNodes(map[string]string{a.Addr(): "a"})
	if got := a.Warnings(); len(got) != 0 {
		t.Errorf("got %q, want no warning of a forgotten node", got)
	}
}
