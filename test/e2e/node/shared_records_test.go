package node_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestActivationAppliesToAllNodes(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	waitVersion := func(n *testutil.Node, version string) {
		t.Helper()
		testutil.Eventually(t, "the node judges by version "+version, func() error {
			if r := n.Recipe(testutil.Boards); r.GetModel().GetVersion() != version || r.GetReady() != (version != "") {
				return fmt.Errorf("%v", r)
			}
			return nil
		})
	}
	mustPush(a, "2", "two")
	if _, err := activate(a, "2"); !testutil.ContainsAll(fmt.Sprint(err), "not on node b", "push it there") {
		t.Fatalf("b lacks the version: got %v, want a refusal", err)
	}
	b.Stop()
	mustActivate(a, "2")
	b.Start()
	testutil.Eventually(t, "b says that it lacks the version", func() error {
		if reasons := b.Status().GetReasons(); !testutil.AnyContains(reasons, "no such version") {
			return fmt.Errorf("%q", reasons)
		}
		return nil
	})
	rollBack := func() {
		_, err := a.Models().RollbackModel(a.Context(), &assayv1.RollbackModelRequest{Name: "pcb-pair", By: "ann"})
		testutil.NoError(t, err)
	}
	rollBack()
	waitVersion(b, "1")
	rollBack() // to 2 again, while b runs
	waitVersion(b, "")
	if reasons := b.Status().GetReasons(); !testutil.AnyContains(reasons, "pcb-pair@2", "push it here") {
		t.Errorf("got %q, want the version and the remedy", reasons)
	}
	mustPush(b, "2", "two")
	waitVersion(b, "2")
	mustActivate(b, "1")
	waitVersion(a, "1")
	if got := activations(b); len(got) != 4 {
		t.Errorf("b has the history %v, want all four activations", got)
	}
}

func TestRevocationSurvivesADatabaseRestore(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	start := func(name string) *testutil.Node {
		n := testutil.NewNode(t, func(c *config.Config) { c.Node.Name = name })
		n.UseDatabase(db)
		return n.Start()
	}
	waitKeyState := func(n *testutil.Node, revoked bool) {
		t.Helper()
		testutil.Eventually(t, fmt.Sprint("the key is known, revoked: ", revoked), func() error {
			resp, err := assayv1.NewAccessServiceClient(n.AdminConn()).ListKeys(n.Context(), &assayv1.ListKeysRequest{})
			if keys := resp.GetKeys(); len(keys) != 1 || keys[0].GetRevoked() != revoked {
				return errors.Join(err, fmt.Errorf("%v", keys))
			}
			return nil
		})
	}
	a := start("a")
	b := start("b")
	a.CreateKey(&assayv1.Key{Name: "anna", Role: "viewer"})
	waitKeyState(b, false)
	testutil.NoError(t, server.Exec(t.Context(), "postgres", "CREATE TABLE backup AS TABLE shared_records"))
	b.Stop()
	_, err := assayv1.NewAccessServiceClient(a.AdminConn()).RevokeKey(a.Context(),
		&assayv1.RevokeKeyRequest{Name: "anna"})
	testutil.NoError(t, errors.Join(err, server.Kill()))
	waitKeyState(a, true)
	a.Stop()
	testutil.NoError(t, server.Restart(t.Context()))
	testutil.NoError(t,
		server.Exec(t.Context(), "postgres", "DELETE FROM shared_records; INSERT INTO shared_records TABLE backup"))
	b.Start()
	waitKeyState(b, false)
	a.Start()
	waitKeyState(b, true)
}
