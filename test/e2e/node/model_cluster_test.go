package node_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func waitVersion(n *testutil.Node, version string) {
	n.T.Helper()
	testutil.Eventually(n.T, "the node judges by version "+version, func() error {
		if r := n.Recipe(testutil.Boards); r.GetModel().GetVersion() != version || !r.GetReady() {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
}

func TestModelVersionsReachAllNodes(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)

	// Remove node b's model folder, so that b cannot store version 2. Activation must be refused, because b could not
	// inspect parts without the active version.
	testutil.NoError(t, os.Rename(b.DataPath("models"), b.DataPath("elsewhere")))
	two := mustPush(a, "2", "two")
	_, err := activate(a, "2")
	if status.Code(err) != codes.FailedPrecondition ||
		!testutil.ContainsAll(err.Error(), "node b", "its lines would stop") {
		t.Errorf("got %v, want a refusal that names b", err)
	}
	testutil.NoError(t, os.Rename(b.DataPath("elsewhere"), b.DataPath("models")))

	resp, err := activate(a, "2")
	if err != nil || len(resp.GetWarnings()) > 0 {
		t.Fatalf("got %v, %v; want it activated without a warning", resp, err)
	}
	// Node b must have loaded the version before the activation was committed.
	m, err := b.Models().GetModel(b.Context(), &assayv1.GetModelRequest{Name: "pcb-pair", Version: "2"})
	if err != nil || m.GetModel().GetState() != assayv1.ModelState_MODEL_STATE_READY {
		t.Errorf("at b the version is %v (%v), want ready", m.GetModel().GetState(), err)
	}
	waitVersion(b, "2")
	if testutil.ContainsAll(b.Log(), "recipe waits for the model version") {
		t.Error("b held up its frames")
	}

	// Activate version 3 while node b is stopped. Then restart b while node a, which has the only copy of that version,
	// is down.
	b.Stop()
	mustPush(a, "3", "three")
	mustActivate(a, "3")
	a.Stop()
	b.Start()
	testutil.Eventually(t, "b says that it lacks the version", func() error {
		s := b.Status()
		if s.GetReady() || !testutil.AnyContains(s.GetWarnings(), "pcb-pair@3 is not on this node", "start a node") {
			return fmt.Errorf("%q, %q", s.GetReasons(), s.GetWarnings())
		}
		return nil
	})
	if r := b.Recipe(testutil.Boards); r.GetReady() {
		t.Errorf("b judges by %v, want no version", r.GetModel())
	}
	a.Start()
	waitVersion(b, "3")
	if o := b.Judge(b.NewCamera("cam-1"), b.BadBoard(inspection.FormatPNG)); o.Source != inspection.SourceModel {
		t.Errorf("a frame is %v by %v, want the model's verdict", o.Verdict, o.Source)
	}

	// Damage node b's copy of version 2, and roll back to that version. Node b must fetch an intact copy from node a.
	testutil.NoError(t, os.Truncate(b.DataPath("models", two.GetDigest(), "model.onnx"), 100))
	b.MustAssay("recipes", "restore", testutil.Boards, "--reason", "worse")
	waitVersion(a, "2")
	if got := activations(a); len(got) != 4 {
		t.Errorf("a has the history %v, want all four activations", got)
	}
}

func TestModelVersionOutlivesItsNodeInTheBucket(t *testing.T) {
	t.Parallel()
	objects := s3mem.New()
	testutil.NoError(t, objects.CreateBucket("plant"))
	s3 := httptest.NewServer(gofakes3.New(objects).Server())
	t.Cleanup(s3.Close)
	db := pgtest.Database(t)
	newNode := func(name string) *testutil.Node {
		n := testutil.NewNode(t, withoutModelsDir, func(c *config.Config) {
			c.Node.Name = name
			c.Images.Bucket = s3.URL + "/plant"
			c.Images.BucketCredentialsFile = testutil.WriteFile(t, filepath.Join(t.TempDir(), "keys"),
				"access\nsecret\n")
		})
		n.UseDatabase(db)
		return n
	}
	a := newNode("a")
	a.Config.Models.Dir = t.TempDir()
	a.UseTinyModel("tiny").Start().WaitReady()
	testutil.Eventually(t, "the version is in the bucket", func() error {
		_, err := objects.HeadObject("plant", "models/"+a.Recipe("tiny").GetModel().GetDigest()+"/.complete")
		return err
	})
	a.Stop()
	newNode("b").Start().WaitReady()
}
