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
