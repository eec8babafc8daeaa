package cli_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// The release gate must block a recipe change that would let a confirmed defect pass. If the recipe has a "release"
// section, the gate also requires a test report and a second person's approval, even for changes made by editing the
// file.
func TestChangesPassTheGate(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	text := testutil.BoardRecipe(testutil.Boards)
	n.WriteRecipe("boards.yaml", text)
	n.Start().WaitReady()
	bad := n.BadBoard(inspection.FormatPNG)
	bad.Serial = "BAD-1"
	n.Judge(n.NewCamera("cam"), bad)
	id := n.ListResults(inspection.Query{})[0].ID
	n.WaitImageKept(id)
	n.MustCall("POST", "/v1/results/"+string(id)+"/dispositions",
		`{"operator": "Li", "dispositions": [{"id": "1", "kind": "DISPOSITION_KIND_JUDGED_BAD"}]}`, nil)

	keys := map[string][]string{"local": {"--addr", n.Addr()}, "admin": {"--addr", n.ControlAddr()}}
	run := func(who string, status int, args ...string) string {
		t.Helper()
		out, errs, got := testutil.Assay(t, append(args, keys[who]...)...)
		t.Logf("%s: assay %s\n%s%s", who, strings.Join(args, " "), out, errs)
		if got != status {
			t.Fatalf("got status %d, want %d", got, status)
		}
		return out + errs
	}
	for _, name := range []string{"ann", "bob"} {
		key := testutil.MustAssay(t, "--addr", n.ControlAddr(), "keys", "create", name, "--role", "engineer")
		keys[name] = []string{"--addr", n.Addr(), "--as", testutil.TempFile(t, name+".assay", key)}
	}
	// The scores from which a threshold is chosen show only the parts of the caller's lines.
	key := testutil.MustAssay(
		t,
		"--addr",
		n.ControlAddr(),
		"keys",
		"create",
		"other",
		"--role",
		"viewer",
		"--line",
		"another",
	)
	keys["other"] = []string{"--addr", n.Addr(), "--as", testutil.TempFile(t, "other.assay", key)}
	testutil.WantText(t, run("ann", 0, "thresholds", "boards"), "the last 1 parts")
	testutil.WantText(t, run("other", 0, "thresholds", "boards"), "the last 0 parts")
	testutil.WantText(t, run("ann", 1, "thresholds", "boards", "--class", "dent"), `name one of ["*"]`)

	draftIn := func(out string) string { return regexp.MustCompile(`raft ([0-9a-f]{12})`).FindStringSubmatch(out)[1] }
	checkout := t.TempDir()
	edit := func(from, to string) string {
		n.MustAssay("recipes", "export", "--dir", checkout)
		path := filepath.Join(checkout, "boards.yaml")
		return testutil.WriteFile(t, path, strings.Replace(string(testutil.ReadFile(t, path)), from, to, 1))
	}

	out := run("ann", 1, "recipes", "apply",
		edit("review_at: 0.3, reject_at: 0.49", "ignore: true}\n  open: {review_at: 1"), "--reason", "fewer calls")
	testutil.WantText(t, out, "would pass 1 confirmed defect (BAD-1)", "--accept IMAGE")
	loose := draftIn(out)
	testutil.WantText(t, run("bob", 0, "drafts", "show", loose), "by ann", `-  "*": {review_at: 0.3`)
	accept := []string{"recipes", "release", loose, "--reason", "the customer accepts them", "--accept"}
	testutil.WantText(t, run("ann", 1, append(accept, "BAD-2")...), "Missed 0 → 1 of 1", "to accept BAD-1: --accept")
	run("ann", 0, append(accept, "BAD-1")...)
	testutil.WantText(t, run("admin", 0, "audit", "--overrides", "--json"), "ann", "recipe boards may miss BAD-1")
	testutil.WantText(t, run("ann", 0, "collection", "boards"), "Missed 1 of 1")
	run("ann", 0, "recipes", "restore", "boards", "--reason", "the customer does not")

	run("ann", 0, "recipes", "apply", edit("report_at", "release: {approver: other}\nreport_at"), "--reason", "a rule")
	draft := draftIn(run("ann", 0, "recipes", "apply", edit("0.49", "0.48"), "--draft"))
	release := []string{"recipes", "release", draft, "--reason", "stricter", "--by", "bob"}
	testutil.WantText(t, run("bob", 1, release...), "has no report", "assay replay "+draft)
	testutil.WantText(t, run("bob", 1, append(release, "--override")...), "only an admin")
	out = run("ann", 0, "replay", draft)
	testutil.WantText(t, out, "a release by you would be blocked", "another approver than the draft's author, ann")
	show := []string{"replay", "show", regexp.MustCompile(`r-[0-9a-f]+`).FindString(out)}
	testutil.WantText(t, run("bob", 0, show...), "Gate: passed")
	testutil.WantText(t, run("ann", 1, release...), "another approver than the draft's author, ann")
	testutil.WantText(t, run("local", 1, release...), "you have used none")
	testutil.WantText(t, run("bob", 0, release...), "revision 5 is active")
	testutil.WantText(t, run("bob", 0, show...), "Gate: none", "is released")
	testutil.WantText(t, run("admin", 0, "audit", "--action", "draft.release", "--json"), "report r-")
	testutil.WantText(t, run("bob", 0, "audit", "--action", "draft.refuse"), "ann", "bob")
	testutil.WantText(t, run("bob", 0, "audit", "verify"), "The audit log is intact")
	testutil.WantText(t, run("ann", 0, "collection", "list"), "boards")

	n.WriteRecipe("boards.yaml", "# based on revision 5\n"+text+"# without the rule\n")
	testutil.WaitFor(t, "status names the file's draft", func() bool {
		out, _, _ := n.Assay("status")
		return strings.Contains(strings.Join(strings.Fields(out), " "), "its edit is kept as draft")
	})
	run("local", 0, "status")
	testutil.WantText(t, run("local", 0, "drafts"), "blocked", "read from boards.yaml")
	if got := n.Recipe(testutil.Boards); got.GetRef().GetRevision() != 5 || !got.GetReady() {
		t.Errorf("got %v, want revision 5, ready", got)
	}
}
