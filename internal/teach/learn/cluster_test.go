//go:build gocv_specific_modules

package learn_test

import (
	"fmt"
	"net"
	"os"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node/nodetest"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/synthetic/parts"
)

func TestAClusterSharesALearnedVersion(t *testing.T) {
	db := pgtest.Database(t)
	lis := must(net.Listen("tcp", "127.0.0.1:0"))
	seed := lis.Addr().String()
	check(lis.Close())
	member := func(name, listen string) line {
		return startLine(t, func(c *config.Config) {
			c.Record = config.Record{URL: db.URL, PasswordFile: db.PasswordFile}
			c.Node.Name = name
			c.Listen.Cluster = listen
			c.Cluster.Join = []string{seed}
		})
	}
	a := member("a", seed)
	recipe := a.teach()
	b := member("b", "127.0.0.1:0") // it was off when version 1 was activated
	check(os.WriteFile(b.recipeFile(), recipe, 0o600))
	b.WaitReady()

	for i := range 3 {
		b.decide(100+i, parts.Stamped, "judged_good")
	}
	a.learn("better")
	check(a.activate("2"))
	number := 200
	nodetest.Until(t, "b judges by version 2", func() error {
		number++
		if got := b.inspect(
			number,
			parts.Stamped,
		); got.Judgement.Model.Version != "2" ||
			got.Judgement.Source != inspection.SourceModel {
			return fmt.Errorf("%+v", got.Judgement)
		}
		return nil
	})

	b.decide(300, parts.MissingPlate, "judged_bad")
	b.decide(301, parts.Stamped, "judged_good")
	b.decide(302, parts.Stamped, "judged_good")
	b.Stop()
	_, err := a.client().Learn(t.Context(), learnCover)
	wantError(t, err, "the image is on node b")
}
