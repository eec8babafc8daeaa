package node_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestThresholdsAreSavedOnAllNodes(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	start := func(name string, seeds ...*testutil.Node) *testutil.Node {
		n := joinCluster(testutil.NewNode(t), name, db, seeds...)
		n.WriteRecipe(name+".yaml", testutil.BoardRecipe("board"))
		return n.Start()
	}
	a := start("a")
	b := start("b", a)
	a.WaitReady()
	b.WaitReady()
	digestOf := func(n *testutil.Node, revision int32) (digest string) {
		testutil.Eventually(t, "the revision is active", func() error {
			r, err := assayv1.NewThresholdServiceClient(n.Conn()).GetScores(t.Context(),
				&assayv1.GetScoresRequest{Recipe: "board"})
			if digest = r.GetRecipe().GetDigest(); err == nil && r.GetRecipe().GetRevision() != revision {
				err = fmt.Errorf("got %v", r)
			}
			return err
		})
		return digest
	}
	// save waits by dry runs until node a knows whether b runs.
	save := func(revision int32, reject float64, problem, written string) {
		client := assayv1.NewThresholdServiceClient(a.Conn())
		req := &assayv1.SaveThresholdsRequest{
			Recipe:     "board",
			Digest:     digestOf(a, revision),
			Class:      "*",
			By:         "eve",
			Reason:     "trial",
			DryRun:     true,
			Thresholds: &assayv1.Thresholds{ReviewAt: 0.3, RejectAt: reject},
		}
		testutil.Eventually(t, "the dry run", func() error {
			got, err := client.SaveThresholds(t.Context(), req)
			if text, _, _ := strings.Cut(strings.Join(got.GetProblems(), ""), " now"); err == nil && text != problem {
				err = fmt.Errorf("got %v", got)
			}
			return err
		})
		req.DryRun = false
		if got, err := client.SaveThresholds(t.Context(), req); strings.Join(got.GetWritten(), "") != written {
			t.Fatalf("got %v, %v; want it written on %s", got, err, written)
		}
	}
	save(1, 0.6, "", "ab")
	if digestOf(a, 2) != digestOf(b, 2) {
		t.Error("the nodes have different recipes")
	}
	b.Stop()
	save(2, 0.7, "node b is not in the cluster", "a")
}
