package cli_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

func TestErrorsNameTheRemedyAndTheExitStatus(t *testing.T) {
	t.Parallel()
	unused := testutil.PrivateAddr(t)
	for _, c := range []struct {
		args   []string
		status int
		wants  []string
	}{
		{[]string{"--addr", unused, "status"}, 1, []string{"no node answers at " + unused, "assayd"}},
		{[]string{"--addr", unused, "results"}, 1, []string{"no node answers", "--addr"}},
		{[]string{"results", "--simulated", "perhaps"}, 2, []string{"exclude, only or include"}},
		{[]string{"results", "--verdict", "OK"}, 2, []string{"PASS"}},
		{[]string{"results", "--from", "yesterday"}, 2, []string{"RFC 3339"}},
		{[]string{"results", "--limit", "0"}, 2, []string{"--limit 0", "--all"}},
		{[]string{"models", "profile"}, 2, []string{"one model"}},
		{[]string{"stream"}, 2, []string{"name one source"}},
		{[]string{"stream", "a", "--boards", "3"}, 2, []string{"name one source"}},
		{[]string{"stream", "/no/such/folder"}, 1, []string{"/no/such/folder"}},
		{[]string{"stream", "--boards", "1", "--policy", "hope"}, 2, []string{"drop-oldest"}},
		{[]string{"eval", "x.json"}, 2, []string{"--recipe"}},
		{[]string{"eval", "-r", "x"}, 2, []string{"JSON file"}},
		{[]string{"eval", "-r", "x", "/no/such.json"}, 1, []string{"/no/such.json"}},
		{[]string{"eval", "-r", "x", "--iou", "0.5,1", "x.json"}, 2, []string{"--iou 1"}},
		{[]string{"eval", "-r", "x", "--task", "guess", "x.json"}, 2, []string{"--task", "classify"}},
		{[]string{"eval", "-r", "x", "--plot", "x.html", "x.json"}, 2, []string{"--plot", ".png"}},
		{[]string{"eval", "-r", "x", t.TempDir()}, 1, []string{"no folder with images"}},
		{[]string{"render", "x", "--boards", "0"}, 2, []string{"--boards"}},
		{[]string{"render", "x", "--task", "segment"}, 2, []string{"--task"}},
		{[]string{"render", "x", "--set", "spare"}, 2, []string{"--set", "demo, test or training"}},
		{[]string{"render", t.TempDir(), "--products", "0"}, 2, []string{"Products is 0"}},
		{[]string{"render", "testdata"}, 1, []string{"is not empty"}},
		{[]string{"bench", "--boards", "2", "--seconds", "0"}, 2, []string{"--seconds"}},
		{[]string{"bench", "--boards", "2", "--plot", "x.html"}, 2, []string{"--sweep"}},
		{[]string{"bench", "--boards", "2", "--sweep", "0"}, 2, []string{"--sweep", "above 0"}},
		{[]string{"bench", "--boards", "2", "--sweep", "1", "--rate", "5"}, 2, []string{"--rate"}},
		{
			[]string{"bench", "--boards", "2", "--rate", "5", "--pattern", "waves"},
			2,
			[]string{"--pattern", "bursts, cameras, periodic, poisson, together"},
		},
		{[]string{"bench", "--boards", "2", "--pattern", "cameras"}, 2, []string{"--pattern", "--rate or --sweep"}},
		{
			[]string{"bench", "--boards", "2", "--rate", "5", "--streams", "1", "--pattern", "together"},
			2,
			[]string{"--pattern together", "--streams"},
		},
		{[]string{"status", "--frobnicate"}, 2, []string{"frobnicate"}},
		{[]string{"frobnicate"}, 2, []string{"frobnicate"}},
		{[]string{"strem", "--recipe", "x"}, 2, []string{`"strem"`, `mean "stream"`}},
		{[]string{"models", "activat", "x@2"}, 2, []string{`mean "activate"`, "assay models --help"}},
		{[]string{"models", "push", t.TempDir()}, 1, []string{"not a model version folder", "my-models/scratch-net/2"}},
	} {
		_, errs, status := testutil.Assay(t, c.args...)
		if status != c.status {
			t.Errorf("assay %v: exit status %d, want %d", c.args, status, c.status)
		}
		testutil.WantText(t, errs, c.wants...)
	}
}

func TestHelpHasExamplesAndUsageIsCheckedFirst(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"", "stream", "eval", "bench", "demo", "results", "models", "recipes", "status"} {
		args := []string{"--help"}
		if command != "" {
			args = []string{command, "--help"}
		}
		out, _, status := testutil.Assay(t, args...)
		if status != 0 {
			t.Errorf("%v: exit status %d, want 0", args, status)
		}
		testutil.WantText(t, out, "Examples:", "assay "+command, "Exit status:")
	}
	if out, _, status := testutil.Assay(t, "version"); status != 0 || !strings.HasPrefix(out, "assay ") {
		t.Errorf("version: exit status %d, got %q", status, out)
	}
	for _, c := range []struct{ args, want []string }{
		{[]string{"eval", "-r", "x", "--iou", "2", "no.json"}, []string{"--iou 2"}},
		{[]string{"eval", "-r", "x", "--report-at", "7", "no.json"}, []string{"--report-at 7"}},
		{[]string{"eval", "-r", "x", "--wait", "0s", "no.json"}, []string{"--wait"}},
		{[]string{"demo", "--json"}, []string{"--json", "assay stream"}},
	} {
		_, errs, status := testutil.Assay(t, c.args...)
		if status != 2 {
			t.Errorf("%v: exit status %d, want 2", c.args, status)
		}
		testutil.WantText(t, errs, c.want...)
	}
}

func TestHeatmapNeedsAResult(t *testing.T) {
	t.Parallel()
	_, errs, status := testutil.Assay(t, "results", "--heatmap", "seen.png")
	if status != 2 {
		t.Errorf("exit status %d, want 2", status)
	}
	testutil.WantText(t, errs, "--heatmap", "need the id")
}
