package teach_test

import (
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
)

func TestClusterSharesALearnedVersion(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	member := func(name string, join ...string) line {
		l := newLine(t, func(c *config.Config) { c.Node.Name = name })
		l.UseDatabase(db)
		l.ListenCluster(join...)
		return l.start()
	}
	a := member("a")
	a.teach()
	b := member("b", a.ClusterAddr()) // Node b starts only after model version 1 has been activated.
	b.WaitReady()

	for i := range 3 {
		b.decide(100+i, parts.Stamped, "judged_good")
	}
	check(a.releaseDraft(b.learn().GetDraft()))
	number := 200
	testutil.Eventually(t, "b judges by version 2", func() error {
		number++
		got := b.inspect(number, parts.Stamped)
		if got.Judgement.Model.Version != "2" || got.Judgement.Source != inspection.SourceModel {
			return fmt.Errorf("%+v", got.Judgement)
		}
		return nil
	})

	// The collection has copied the decided image. Only node b has the images of the undecided frames.
	b.decide(300, parts.MissingPlate, "judged_bad")
	b.WaitImageKept(b.inspect(301, parts.MissingBolt).ID)
	b.images("")
	b.Stop()
	if good, bad := a.decidedCrops(a.learn()); good != 3 || bad != 1 {
		t.Errorf("without node b: got %d good and %d bad decisions, want 3 and 1", good, bad)
	}
}
