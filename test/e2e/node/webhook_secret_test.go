package node_test

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// addWebhook adds a webhook whose receiver accepts everything, and returns its secret.
func addWebhook(t *testing.T, n *testutil.Node, name string) string {
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	added, err := assayv1.NewWebhookServiceClient(n.AdminConn()).AddWebhook(n.Context(),
		&assayv1.AddWebhookRequest{Name: name, Url: receiver.URL, Reason: "a new MES", By: "eve"})
	testutil.NoError(t, err)
	return added.GetSecret()
}

func removeWebhook(t *testing.T, n *testutil.Node, name string) {
	_, err := assayv1.NewWebhookServiceClient(n.AdminConn()).RemoveWebhook(n.Context(),
		&assayv1.RemoveWebhookRequest{Name: name, Reason: "not needed", By: "eve"})
	testutil.NoError(t, err)
}

func undoDeliveryChange(n *testutil.Node) {
	n.MustAssay("--addr", n.ControlAddr(), "settings", "rollback", "delivery", "--reason", "a mistake")
}

func TestABackupHasOnlyTheSecretsOfPresentWebhooks(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t).Start()
	secrets := map[string]string{"kept": addWebhook(t, n, "kept"), "removed": addWebhook(t, n, "removed")}
	removeWebhook(t, n, "removed")
	secrets["undone"] = addWebhook(t, n, "undone")
	undoDeliveryChange(n)
	database := testutil.ReadFile(t, restoreOnSpare(t, n).DataPath(datadir.DatabaseFile))
	for name, secret := range secrets {
		if got := bytes.Contains(database, []byte(secret)); got != (name == "kept") {
			t.Errorf("the backup has the secret of the webhook %q: %v", name, got)
		}
	}
}

func TestAnUpgradeDeletesTheSecretsOfWebhooksThatWereRemovedEarlier(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t).Start()
	kept := addWebhook(t, n, "kept")
	removed := addWebhook(t, n, "removed")
	removeWebhook(t, n, "removed")
	n.Stop()

	db, err := sql.Open("sqlite", n.DataPath(datadir.DatabaseFile)+"?_busy_timeout=600000")
	testutil.NoError(t, err)
	defer db.Close()
	isStored := func(secret string) (found bool) {
		const query = "SELECT count(*) > 0 FROM shared_records WHERE instr(CAST(body AS TEXT), ?) > 0"
		testutil.NoError(t, db.QueryRowContext(t.Context(), query, secret).Scan(&found))
		return found
	}
	// Put the secret back, because version 0.7.0 kept it.
	_, err = db.ExecContext(t.Context(), `UPDATE shared_records SET version = 1, body = ?
		WHERE kind = 'webhook secret' AND CAST(body AS TEXT) = 'null'`, []byte(`"`+removed+`"`))
	testutil.NoError(t, err)
	if !isStored(removed) {
		t.Fatal("the secret was not put back")
	}

	n.Start()
	testutil.WaitFor(t, "the removed webhook's secret is deleted", func() bool { return !isStored(removed) })
	if !isStored(kept) {
		t.Error("the secret of a present webhook is deleted too")
	}
}

func TestAllNodesForgetTheSecretOfARemovedWebhook(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	secret := addWebhook(t, a, "mes")
	hasCopy := func(n *testutil.Node) bool {
		var records []inspection.SharedRecord
		file, _ := os.ReadFile(n.DataPath("shared-records.json"))
		_ = json.Unmarshal(file, &records) // The file may not exist yet.
		return slices.ContainsFunc(records, func(r inspection.SharedRecord) bool {
			return bytes.Contains(r.Body, []byte(secret))
		})
	}
	testutil.WaitFor(t, "both nodes have a copy", func() bool { return hasCopy(a) && hasCopy(b) })

	// Node b must not write its copy back to the database when it returns.
	b.Stop()
	removeWebhook(t, a, "mes")
	b.Start().WaitReady()
	testutil.WaitFor(t, "no node has a copy", func() bool { return !hasCopy(a) && !hasCopy(b) })

	undoDeliveryChange(a)
	for _, n := range []*testutil.Node{a, b} {
		testutil.WaitFor(t, "the node names the remedy", func() bool {
			return strings.Contains(strings.Join(n.Status().GetWarnings(), "\n"), "add it again")
		})
	}
}
