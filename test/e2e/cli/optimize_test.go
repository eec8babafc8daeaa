package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/optimize/optimizetest"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// spotNode returns a node that is not started. Its recipes "fine" and "coarse" use the models of the same names.
func spotNode(t *testing.T, name, openVINO string) *testutil.Node {
	t.Helper()
	n := testutil.NewEmptyChildNode(t, "node.name="+name, "models.dir="+t.TempDir())
	n.Env = append(n.Env, "ASSAY_OPENVINO_LIB="+openVINO)
	for model, step := range map[string]float32{"fine": optimizetest.Fine, "coarse": optimizetest.Coarse} {
		testutil.NoError(
			t,
			train.WriteFiles(filepath.Join(n.Config.Models.Dir, model, "1"), optimizetest.Model(t, step)),
		)
		n.WriteRecipe(
			model+".yaml",
			fmt.Sprintf("{name: %s, model: %[1]s, budget: 1m, classes: {spot: {reject_at: 0.5}}}", model),
		)
	}
	return n
}

func TestOptimizedVersionIsProvenAndReplayedWhereItCanRun(t *testing.T) {
	t.Parallel()
	testenv.Need(t, testenv.LacksOpenVINO())
	db := pgtest.Database(t)
	with := spotNode(t, "with", testenv.OpenVINO())
	with.UseDatabase(db)
	with.ListenCluster()
	with.Start().WaitReady()
	without := spotNode(t, "without", os.DevNull)
	without.UseDatabase(db)
	without.ListenCluster(with.ClusterAddr())
	without.Start().WaitReady()
	images := optimizetest.Folder(t)
	wantOutput := func(n *testutil.Node, want string, args ...string) string {
		t.Helper()
		stdout, stderr, _ := n.Assay(args...)
		if !regexp.MustCompile(want).MatchString(stdout + stderr) {
			t.Fatalf("assay %s printed:\n%s%s\nwant %s", strings.Join(args, " "), stdout, stderr, want)
		}
		return stdout
	}

	wantOutput(without, "assayd runtime install openvino", "models", "optimize", "fine", images)
	wantOutput(with, "at least 10 bad and 20 good", "models", "optimize", "fine")
	wantOutput(with, `int8 is dropped: it loses a defect under recipe coarse \(.*faint.png.*\n.*wrong: .*faint.png`,
		"models", "optimize", "coarse", images)

	with.MustAssay("collection", "add", "fine", images)
	report := wantOutput(
		with,
		`(?s)kept as openvino-int8.*int8 lost none of \d+ bad parts, so up to \d+ in`,
		"models",
		"optimize",
		"fine",
	)
	wantOutput(without, `fine@1 +yes`, "models")
	draft := regexp.MustCompile(`release ([0-9a-f]{12})`).FindStringSubmatch(report)[1]
	without.MustAssay("recipes", "release", draft, "--reason", "faster")
	wantOutput(without, `with graph openvino-int8 of model fine@2`, "audit", "--action", "replay.start", "--json")
	wantOutput(without, `fine@2 +yes +ready`, "models")
	testutil.WantText(t, with.MustAssay("models", "optimize", "fine"), "version 2 already has its variant")
}
