package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
)

func TestNodesAboveTheirMemoryLimitKeepOnlyWhatTheirOwnStationsNeed(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	full := func(c *config.Config) { c.Models.MemoryLimit = 1 }
	a := testutil.NewNode(t, full)
	for _, name := range []string{"lamp", "named", "ordered"} {
		a.WriteRecipe(name+".yaml", strings.Replace(lampRecipe("brightness: {min: 100}"), "lamp", name, 1))
	}
	joinCluster(a, "a", db).Start().WaitReady()
	b := joinCluster(testutil.NewNode(t, full), "b", db, a).Start().WaitReady()
	waitUnloaded := func(n *testutil.Node, want ...string) {
		t.Helper()
		testutil.WaitFor(t, fmt.Sprint("node ", n.Config.Node.Name, " has unloaded ", want), func() bool {
			return slices.Equal(n.Status().GetMemory().GetUnloaded(), want)
		})
	}
	waitUnloaded(a, "lamp", "named", "ordered")
	waitUnloaded(b, "lamp", "named", "ordered")
	changed := testutil.TempFile(t, "lamp.yaml", lampRecipe("brightness: {min: 90}"))
	// Applying a recipe must not block, although the node is over its memory limit.
	a.MustAssay("recipes", "apply", changed, "--base=1", "--reason=darker")
	a.MustAssay("job", "--line=l", "--station=other", "--recipe=ordered")
	cam := a.ConnectCamera("top", func(c *camera.StreamConfig) { c.Recipe = "named" })
	b.ConnectCamera("top", func(c *camera.StreamConfig) {
		c.Line = "l"
		c.Station = "other"
		c.Recipe = ""
	})
	waitUnloaded(a, "lamp", "ordered")
	waitUnloaded(b, "lamp", "named")
	testutil.WaitFor(t, "the status names the recipes that only one node has", func() bool {
		return strings.Contains(
			b.MustAssay("status"),
			"no second node has loaded these running recipes: named, ordered.",
		)
	})
	testutil.WantText(t, b.MustAssay("status"), "ordered: about", "not loaded")
	if o := a.Judge(cam, lampFrame("L1", 150)); o.Verdict != inspection.Pass {
		t.Errorf("a frame of an unloaded recipe got %v (%s), want PASS", o.Verdict, o.Reason)
	}
}

func TestFullServerLoadsTheRecipeOfALineThatDependsOnIt(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	server := testutil.NewChildNode(t, "models.memory_limit=1")
	joinCluster(server, "server", db).Start().WaitReady()
	pc := joinCluster(testutil.NewEmptyChildNode(t), "pc", db, server).StartWithFailpoint("sleep:3s").WaitReady()
	testutil.WaitFor(t, "the server has unloaded the recipe", func() bool {
		return len(server.Status().GetMemory().GetUnloaded()) == 1
	})
	cam := pc.ConnectCamera("top")
	source := testutil.NewPartSource(t, 20)
	sent := 0
	testutil.WaitFor(t, "the server judges the line's frames", func() bool {
		f := source.Frame(sent % 20)
		sent++
		f.Budget = 2 * time.Second
		o := pc.Judge(cam, f)
		return o.Answer != nil && o.Answer.Judgement.Node == "server"
	})
}
