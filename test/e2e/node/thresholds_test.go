//go:build gocv_specific_modules

package node_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node/nodetest"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/models/modeltest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestThresholdsAreSavedOnAllNodes(t *testing.T) {
	db := pgtest.Database(t)
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	seed := lis.Addr().String()
	_ = lis.Close()
	join := func(name, listen string) *nodetest.Node {
		n := nodetest.Start(t, func(c *config.Config) {
			c.Record = config.Record{URL: db.URL, PasswordFile: db.PasswordFile}
			c.Node.Name = name
			c.Listen.Cluster = listen
			c.Cluster.Join = []string{seed}
			c.Models.Dir = modeltest.Dir(t)
		})
		n.WriteTemplates(nodetest.Series(t))
		n.WriteRecipe(name+".yaml", nodetest.BoardRecipe("board"))
		n.WaitReady()
		return n
	}
	a := join("a", seed)
	b := join("b", "127.0.0.1:0")
	digestOf := func(n *nodetest.Node, revision int32) (digest string) {
		nodetest.Until(t, "the revision is in force", func() error {
			r, err := assayv1.NewThresholdServiceClient(n.Conn()).
				GetScores(t.Context(), &assayv1.GetScoresRequest{Recipe: "board"})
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
		nodetest.Until(t, "the dry run", func() error {
			got, err := client.SaveThresholds(t.Context(), req)
			if said, _, _ := strings.Cut(strings.Join(got.GetProblems(), ""), " now"); err == nil && said != problem {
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
