package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

// shippedVersion copies the built-in model to a temporary folder as version 2, and returns that folder.
func shippedVersion(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "pcb-pair", "2")
	testutil.NoError(t, os.CopyFS(dir, os.DirFS(testutil.RepoPath("models/pcb-pair/1"))))
	return dir
}

// Using only the command line, the test adds self-test images (a golden set) to a model version. It then uploads the
// version, activates it and rolls it back.
func TestModelsPushesActivatesAndRollsBack(t *testing.T) {
	t.Parallel()
	dir := shippedVersion(t)
	testutil.MustRun(t, testutil.Command(t, "assayd", "golden", dir, "--rendered", "1", "--write"))
	manifest := testutil.ReadFile(t, filepath.Join(dir, "model.yaml"))
	text := string(manifest)
	if strings.Count(text, "golden:") != 1 || strings.Count(text, "- image: golden/board-1.png") != 1 ||
		strings.Contains(text, "board-2") || !strings.Contains(text, "golden/good-reference.png\n      expect: []") ||
		!strings.Contains(text, "{class:") {
		t.Errorf("the manifest has this golden set:\n%s", text)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "golden", "*")); err != nil || len(left) != 4 {
		t.Errorf("golden/ holds %q, want two images and their templates", left)
	}
	n := testutil.StartDemoNode(t)
	shipped := testutil.RepoPath("models/pcb-pair/1")
	for _, step := range []struct {
		args   string
		status int
		says   []string
	}{
		{"models activate pcb-pair@2", 1, []string{`no version "2"`}},
		{"models push " + dir, 0, []string{"pcb-pair@2 pushed: digest ", "assay recipes release pcb-pair@2"}},
		{"models push " + dir, 0, []string{"pcb-pair@2 was there already"}},
		{"models push " + shipped + " --name pcb-pair@2", 1, []string{"exists already", "a number of its own"}},
		{"models push " + testutil.RepoPath("models"), 1, []string{"not a model version folder"}},
		{"recipes restore demo-board --reason none", 1, []string{"only one release"}},
		{"models activate pcb-pair@2", 1, []string{"recipe demo-board uses this model", "assay recipes release"}},
		{"recipes release pcb-pair@2 --by ann --reason new-lot", 0, []string{"is released", "pcb-pair@2 is active"}},
		{"recipes release pcb-pair@2 --reason again", 0, []string{"is active already"}},
		{"models rm pcb-pair@2", 1, []string{"is the active version"}},
		{"recipes restore demo-board --by bob --reason worse", 0, []string{"release 1 are active"}},
		{"recipes restore demo-board --reason worse", 1, []string{"bob has gone back already"}},
		{"recipes versions demo-board", 0, []string{"bob", "back to release 1: worse", "pcb-pair@2", "ann", "new-lot"}},
		{"models activate pcb-pair", 2, []string{"write name@version"}},
		// No recipe uses this model, so it needs no release of a product.
		{"models push " + dir + " --name served@1", 0, nil},
		{"models activate served@1", 0, []string{"served@1 is active"}},
		{"models served", 0, []string{"served@1  yes"}},
	} {
		out, errs, status := n.Assay(strings.Fields(step.args)...)
		if status != step.status {
			t.Errorf("%v: exit status %d, want %d\n%s%s", step.args, status, step.status, out, errs)
		}
		testutil.WantText(t, out+errs, step.says...)
	}
}

func TestModelsRecipesAndStatusDescribeTheNode(t *testing.T) {
	t.Parallel()
	n := testutil.NewDemoNode(t).ProfileAtStart().Start().WaitReady()

	for _, c := range []struct {
		args  []string
		wants []string
	}{
		{[]string{"models"}, []string{"pcb-pair@1", "ready", "cpu"}},
		{[]string{"models", "pcb-pair"}, []string{"decoder: peak-grid"}},
		{
			[]string{"models", "profile", "pcb-pair@1", "--measure"},
			[]string{"IMAGES/S", "default", "throughput", "pcb-pair@1 on cpu", "measured now"},
		},
		{
			[]string{"models", "profile", "pcb-pair", "--json"},
			[]string{`"points":[{`, `"throughput":{`, `"variant":"default"`},
		},
		{[]string{"recipes"}, []string{"demo-board", "pcb-pair -> 1"}},
		{[]string{"recipes", "demo-board"}, []string{"report_at: 0.05"}},
		{[]string{"status"}, []string{"ready", "yes", "onnxruntime 1.", "days left"}},
	} {
		testutil.WantText(t, n.MustAssay(c.args...), c.wants...)
	}
}
