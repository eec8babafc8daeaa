package cli_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// settingsCommand runs "assay settings" as the node's admin, and returns the output. The test fails unless the command
// exits with the given status.
func settingsCommand(n *testutil.Node, status int, args ...string) string {
	n.T.Helper()
	out, errs, got := testutil.Assay(n.T, append([]string{"--addr", n.ControlAddr(), "settings"}, args...)...)
	if got != status {
		n.T.Fatalf("assay settings %q: got exit status %d, want %d: %s%s", args, got, status, out, errs)
	}
	return out + errs
}

func replaceInFile(t *testing.T, path, old, with string) {
	t.Helper()
	text := string(testutil.ReadFile(t, path))
	testutil.WantText(t, text, old)
	testutil.WriteFile(t, path, strings.Replace(text, old, with, 1))
}

func TestTheNamedCommandConfirmsAShorterRetention(t *testing.T) {
	t.Parallel()
	n := testutil.NewChildNode(t).UseTinyModel(testutil.Boards).Start()
	n.Config.Retention.ImageDays = 9
	n.Restart().WaitReady()
	const command = `assay settings set retention.image_days=9 --delete-history --reason "shorter retention"`
	testutil.WantText(t, strings.Join(n.Status().GetWarnings(), "\n"), command)
	testutil.WantText(t, settingsCommand(n, 0, "export", "retention"), " image_days: 90\n")

	set := func(status int, args ...string) string {
		return settingsCommand(n, status, append([]string{"set", "--reason", "shorter retention"}, args...)...)
	}
	testutil.WantText(t, set(1, "retention.image_days=9"), "from 90 to 9", "0 results and 0 images", "--delete-history")
	testutil.WantText(t, set(1, "retention.image_day=9"), "image_days")
	testutil.WantText(t, set(2, "retention.image_days"), "SECTION.KEY=VALUE")
	testutil.WantText(t, set(2, "retention.image_days=9", "parts.max_runs=3"), "one section at a time")
	testutil.WantText(t, set(0, "retention.image_days=9", "--delete-history"), "revision 2 is active")
	testutil.WaitFor(t, "the warning to end", func() bool {
		return !testutil.AnyContains(n.Status().GetWarnings(), "retention")
	})
	set(0, "retention.pass_image_days=8")
	testutil.WantText(t, settingsCommand(n, 0, "export", "retention"), " image_days: 9\n", " pass_image_days: 8\n")
	testutil.WantText(t, set(0, "stats.shifts=['06:00', '18:00']"), "revision 2 is active")
}

func TestSettingsAreKeptInFiles(t *testing.T) {
	t.Parallel()
	n := testutil.NewChildNode(t).UseTinyModel(testutil.Boards).Start()
	dir := t.TempDir()
	settingsCommand(n, 0, "export", "--dir", dir)
	files, _ := filepath.Glob(filepath.Join(dir, "*.yaml"))
	applyAll := append([]string{"apply", "--reason", "from git"}, files...)
	if out := settingsCommand(n, 0, applyAll...); strings.Count(out, "unchanged, revision 1") != 7 {
		t.Errorf("got %q, want seven unchanged sections", out)
	}

	retention := filepath.Join(dir, "retention.yaml")
	replaceInFile(t, retention, " image_days: 90", " image_days: 9")
	testutil.WantText(t, settingsCommand(n, 1, applyAll...), "image_days goes from 90 to 9", "--delete-history")
	testutil.WantText(t, settingsCommand(n, 0, append(applyAll, "--delete-history")...),
		"retention: revision 2 is active")
	testutil.WantText(t, string(testutil.ReadFile(t, retention)), "# based on revision 2\n")
	testutil.WantText(t, settingsCommand(n, 0, "rollback", "retention", "--reason", "a typo"), "revision 3 is active")
	testutil.WantText(t, settingsCommand(n, 1, applyAll...), "based on revision 2", "a typo")
	testutil.WantText(t, settingsCommand(n, 0, "export", "retention"), "# based on revision 3\n", " image_days: 90")
	testutil.WantText(t, settingsCommand(n, 0, "export", "retention", "--revision", "2"), " image_days: 9\n")
	testutil.WantText(t, settingsCommand(n, 0, "history"), "from git", "a typo", "the first node")
	testutil.WantText(t, settingsCommand(n, 1, "history", "listen"), "parts, arming")

	const change = `{"reason": "r", "changes": [{"base": 1, "yaml": "stats: {time_zone: Asia/Kolkata}"}]}`
	for _, c := range []struct {
		role   string
		status int
	}{{"engineer", http.StatusForbidden}, {"admin", http.StatusOK}} {
		key := n.CreateKey(&assayv1.Key{Name: "the-" + c.role, Role: c.role}).Key
		header := http.Header{"Authorization": {"Bearer " + key}}
		for method, body := range map[string]string{http.MethodPost: change, http.MethodGet: ""} {
			resp, err := testutil.Request(n.Context(), method, "http://"+n.HTTPAddr()+"/v1/settings", header, body)
			if testutil.NoError(t, err); resp.Status != c.status {
				t.Errorf("%s by an %s: got %+v, want %d", method, c.role, resp, c.status)
			}
		}
	}
	testutil.WantText(t, settingsCommand(n, 0, "history", "stats"), "the-admin")
}

// The shared settings are edited in the configuration file of node "a". Node "b" must then apply every changed section
// without a restart.
func TestSettingsReachAnotherNodeWhileItRuns(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := testutil.NewChildNode(t, "node.name=a").UseTinyModel(testutil.Boards)
	b := testutil.NewNode(t)
	b.Config.Retention.Days = 1
	for _, n := range []*testutil.Node{a, b} {
		n.UseDatabase(db)
		n.Start()
	}
	warns := func(n *testutil.Node, words ...string) {
		t.Helper()
		testutil.WaitFor(t, fmt.Sprint("the warning ", words), func() bool {
			return testutil.AnyContains(n.Status().GetWarnings(), words...)
		})
	}
	warns(b, "section retention", "is not used")

	folder := t.TempDir()
	secret := filepath.Join(t.TempDir(), "secret")
	a.Set("stats.time_zone=Asia/Kolkata", "arming.stations=l/armed", "alarms.rules={kind: consumer_failing, for: 1ms}",
		fmt.Sprintf("delivery.files={name: drop, folder: %q, alarms: true}", folder),
		fmt.Sprintf("delivery.webhooks={name: mes, url: 'http://127.0.0.1:1', secret_file: %q}", secret),
		"log.level=debug")
	a.ConfigFile()
	warns(a, "log.level", "restart")
	warns(b, "consumer mes", "does not serve it", secret)
	a.Stop()

	testutil.WaitFor(t, "the folder has the alarm about the webhook", func() bool {
		entries, _ := os.ReadDir(filepath.Join(folder, "alarms"))
		return len(entries) > 0
	})
	testutil.WaitFor(t, "the statistics are in the new zone", func() bool {
		_, body := b.Get("/v1/stats")
		return strings.Contains(body, "+05:30")
	})
	testutil.WaitFor(t, "the station is armed", func() bool {
		return strings.Contains(fmt.Sprint(b.Status().GetStations()), `"armed"`)
	})
	testutil.WriteFile(t, secret, strings.Repeat("c2Vj", 11))
	testutil.WaitFor(t, "the node has found the secret", func() bool {
		return !testutil.AnyContains(b.Status().GetWarnings(), "does not serve it")
	})
}
