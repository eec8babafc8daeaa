//go:build gocv_specific_modules

package node_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node/nodetest"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestAnActivationHoldsAtAllNodes(t *testing.T) {
	nodes := together(t, "a", "b")
	a, b := nodes[0], nodes[1]
	judgesBy := func(h *testNode, version string) {
		t.Helper()
		nodetest.Until(t, "the node judges by version "+version, func() error {
			if r := h.recipe(boards); r.GetModel().GetVersion() != version || r.GetReady() != (version != "") {
				return fmt.Errorf("%v", r)
			}
			return nil
		})
	}
	a.mustPush("2", "two")
	if _, err := a.activate("2"); !holds(fmt.Sprint(err), "not on node b", "push it there") {
		t.Fatalf("b lacks the version: got %v, want a refusal", err)
	}
	b.Stop()
	a.mustActivate("2")
	b.Start()
	nodetest.Until(t, "b says that it lacks the version", func() error {
		if reasons := b.status().GetReasons(); !mentions(reasons, "no such version") {
			return fmt.Errorf("%q", reasons)
		}
		return nil
	})
	rollBack := func() {
		_, err := a.models().RollbackModel(a.ctx(), &assayv1.RollbackModelRequest{Name: "pcb-pair", By: "ann"})
		noError(t, err)
	}
	rollBack()
	judgesBy(b, "1")
	rollBack() // to 2 again, while b runs
	judgesBy(b, "")
	if reasons := b.status().GetReasons(); !mentions(reasons, "pcb-pair@2", "push it here") {
		t.Errorf("got %q, want the version and the remedy", reasons)
	}
	b.mustPush("2", "two")
	judgesBy(b, "2")
	b.mustActivate("1")
	judgesBy(a, "1")
	if got := b.history(); len(got) != 4 {
		t.Errorf("b has the history %v, want all four activations", got)
	}
}

func TestARevocationOutlivesTheDatabase(t *testing.T) {
	server, db := pgtest.Server(t)
	start := func(name string) (*nodetest.Node, assayv1.AccessServiceClient) {
		n := nodetest.Start(t, func(c *config.Config) {
			c.Node.Name = name
			c.Record = recordIn(db)
		})
		conn, err := proto.Connect("unix:" + filepath.Join(n.Config.Node.DataDir, "control.sock"))
		noError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		return n, assayv1.NewAccessServiceClient(conn)
	}
	knows := func(at assayv1.AccessServiceClient, revoked bool) {
		t.Helper()
		nodetest.Until(t, fmt.Sprint("the key is known, revoked: ", revoked), func() error {
			resp, err := at.ListKeys(t.Context(), &assayv1.ListKeysRequest{})
			if keys := resp.GetKeys(); len(keys) != 1 || keys[0].GetRevoked() != revoked {
				return errors.Join(err, fmt.Errorf("%v", keys))
			}
			return nil
		})
	}
	a, atA := start("a")
	b, atB := start("b")
	_, err := atA.CreateKey(t.Context(), &assayv1.CreateKeyRequest{Key: &assayv1.Key{Name: "anna", Role: "viewer"}})
	noError(t, err)
	knows(atB, false)
	noError(t, server.Exec(t.Context(), "postgres", "CREATE TABLE backup AS TABLE shared_records"))
	b.Stop()
	_, err = atA.RevokeKey(t.Context(), &assayv1.RevokeKeyRequest{Name: "anna"})
	noError(t, errors.Join(err, server.Kill()))
	knows(atA, true)
	a.Stop()
	noError(t, server.Restart(t.Context()))
	noError(
		t,
		server.Exec(t.Context(), "postgres", "DELETE FROM shared_records; INSERT INTO shared_records TABLE backup"),
	)
	b.Start()
	knows(atB, false)
	a.Start()
	knows(atB, true)
}
