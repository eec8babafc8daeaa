package node_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// restoreOnSpare returns a node that has the old node's backup, and has not started yet.
func restoreOnSpare(t *testing.T, old *testutil.Node) *testutil.Node {
	file := filepath.Join(t.TempDir(), "backup")
	spare := testutil.NewEmptyChildNode(t)
	testutil.MustRun(t, testutil.Command(t, "assayd", "backup", file, "--set", "node.data_dir="+old.DataPath()))
	testutil.MustRun(t, testutil.Command(t, "assayd", "restore", file, "--set", "node.data_dir="+spare.DataPath()))
	return spare
}

func TestRestoredKeysOnlyReadUntilTheTakeover(t *testing.T) {
	t.Parallel()
	old := startWithRing(testutil.NewNode(t), typedScaleRecipe)
	keys := map[string]string{}
	roles := map[string]string{"ada": "admin", "left": "engineer", "stays": "engineer", "earlier": "engineer"}
	for name, role := range roles {
		keys[name] = old.CreateKey(&assayv1.Key{Name: name, Role: role}).Key
	}
	old.MustAssay("--addr", old.ControlAddr(), "keys", "revoke", "earlier", "--reason", "has left")
	spare := restoreOnSpare(t, old).Start()
	spare.WaitRecipeReady("ring")

	want := func(status int, name, method, path, body string) string {
		t.Helper()
		header := http.Header{"Authorization": {"Bearer " + keys[name]}}
		resp, err := testutil.Request(t.Context(), method, "http://"+spare.HTTPAddr()+path, header, body)
		if err != nil || resp.Status != status {
			t.Errorf("%s %s as %s: got %v, %d %s, want %d", method, path, name, err, resp.Status, resp.Body, status)
		}
		return resp.Body
	}
	setJob := func(status int, name string) string {
		t.Helper()
		return want(status, name, "PUT", "/v1/job?line=line-1&station=aoi", `{"recipe": "ring", "lot": "7"}`)
	}
	testutil.WantText(t, setJob(http.StatusForbidden, "left"), "restored from a backup", "assay takeover")
	setJob(http.StatusForbidden, "ada")
	want(http.StatusOK, "left", "GET", "/v1/results", "")
	if body := want(http.StatusOK, "left", "GET", "/v1/takeover", ""); strings.Contains(body, "ada") {
		t.Errorf("an engineer sees the credentials: %s", body)
	}

	asAdmin := func(args ...string) string {
		return spare.MustAssay(append([]string{"--addr", spare.ControlAddr()}, args...)...)
	}
	listed := asAdmin("takeover", "--list")
	if testutil.WantText(t, listed, "ada", "left", "stays"); strings.Contains(listed, "earlier") {
		t.Errorf("a key that the backup has as revoked is listed:\n%s", listed)
	}
	_, refusal, _ := spare.Assay("takeover", "--list")
	testutil.WantText(t, refusal, "admin")
	// An admin who has no credential left needs control.sock, which therefore keeps all its rights.
	spare.CreateKey(&assayv1.Key{Name: "new", Role: "admin"})

	spare.Restart().WaitRecipeReady("ring")
	setJob(http.StatusForbidden, "stays")
	want(http.StatusOK, "ada", "POST", "/v1/keys/revoke", `{"name": "left", "reason": "has left"}`)
	listed = want(http.StatusOK, "ada", "POST", "/v1/takeover", "{}")
	if testutil.WantText(t, listed, `"stays"`); strings.Contains(listed, `"left"`) {
		t.Errorf("the takeover lists a revoked key: %s", listed)
	}
	setJob(http.StatusOK, "stays")
	setJob(http.StatusUnauthorized, "left")
}
