//go:build gocv_specific_modules && acceptance

package learn_test

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/camera/synthetic/parts"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/node"
	"github.com/assay-vision/assay/node/nodetest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/store/pgtest"
)

func TestAClusterLearnsAutomatically(t *testing.T) {
	db, lis := pgtest.Database(t), must(net.Listen("tcp", "127.0.0.1:0"))
	seed := lis.Addr().String()
	check(lis.Close())
	member := func(name, listen string) line {
		return startLine(t, func(c *node.Config) {
			c.Record = node.RecordConfig{URL: db.URL, PasswordFile: db.PasswordFile}
			c.Node.Name, c.Listen.Cluster, c.Cluster.Join, c.Recipes.LearnEvery = name, listen, []string{seed}, time.Second
		})
	}
	a := member("a", seed)
	recipe := a.teach("learn: auto\n")
	b := member("b", "127.0.0.1:0") // it was off when version 1 was activated
	check(os.WriteFile(b.recipeFile(), recipe, 0o600))
	b.WaitReady()

	for i := range 10 {
		b.inspect(100+i, parts.Good)
		b.decide(200+i, parts.Stamped, "judged_good")
	}
	a.until("Version 2 waits for an engineer") // no defect has been confirmed
	for i := range 10 {
		b.decide(300+i, parts.MissingPlate, "judged_bad")
	}
	b.until(`"name":"cover","version":"3"`)
	nodetest.Until(t, "b passes stamped covers", func() error {
		if got := b.inspect(400, parts.Stamped); got.Verdict != inspection.Pass {
			return fmt.Errorf("%+v", got.Judgement)
		}
		return nil
	})
	if by := b.training("3").By; by != "learn: auto" || strings.Contains(b.Log(), "learning from decisions") {
		t.Errorf("version 3 is by %q, want it made automatically by node a alone", by)
	}

	must(assayv1.NewModelServiceClient(b.Conn()).RollbackModel(t.Context(), &assayv1.RollbackModelRequest{Name: "cover", By: "eve"}))
	a.until("paused after a rollback")
	b.Stop()
	_, err := a.client().Learn(t.Context(), learnCover)
	wantError(t, err, "the image is on node b")
}
