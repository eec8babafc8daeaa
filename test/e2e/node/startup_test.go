package node_test

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	reflectiongrpc "google.golang.org/grpc/reflection/grpc_reflection_v1"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
)

func TestMissingDirectoryIsReportedBeforeAnythingIsOpened(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		change func(*config.Config)
		says   []string
	}{
		{
			"models.dir",
			func(c *config.Config) { c.Models.Dir = "/no/such/models" },
			[]string{"models.dir", "/no/such/models", "does not exist", "leave the key out"},
		},
		{
			"recipes.dir",
			func(c *config.Config) { c.Recipes.Dir = "/no/such/recipes" },
			[]string{"recipes.dir", "/no/such/recipes", "does not exist", "make it"},
		},
		{
			"a file",
			func(c *config.Config) { c.Recipes.Dir = "main_test.go" },
			[]string{"recipes.dir", "main_test.go", "not a directory"},
		},
		{"both", func(c *config.Config) {
			c.Models.Dir = "/no/a"
			c.Recipes.Dir = "/no/b"
		}, []string{"models.dir", "recipes.dir"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := testutil.NewNode(t)
			cfg := n.Config
			c.change(&cfg)
			started, err := node.New(t.Context(), cfg, "test", cfg.Log.Logger(t.Output()))
			if err == nil {
				t.Fatal("the node started", started.Close(t.Context()))
			}
			if !testutil.ContainsAll(err.Error(), c.says...) {
				t.Errorf("error %q does not say %q", err, c.says)
			}
			wantAbsent(n, cfg.Node.DataDir)
		})
	}
}

// A rolling update waits for a node that is worse off than its peers, and for no other.
func TestStartedProbe(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := joinCluster(testutil.NewNode(t), "a", db).Start()
	a.WaitHTTPOK("/startedz")
	if a.Readiness().Ready {
		t.Fatal("a node without a recipe is ready, so this test shows nothing")
	}
	a.Stop()
	a.UseTinyModel(testutil.Boards).Start().WaitReady()

	// A file in the place of its folder keeps the model from this node.
	b := joinCluster(testutil.NewNode(t), "b", db, a).UseTinyModel(testutil.Boards)
	model := filepath.Join(b.Config.Models.Dir, "tiny")
	testutil.NoError(t, os.RemoveAll(model))
	testutil.WriteFile(t, model, "")
	b.Start()
	testutil.WaitFor(t, "b has given up the recipe", func() bool {
		return testutil.AnyContains(b.Readiness().Reasons, testutil.Boards, "tiny")
	})
	if status, _ := b.Get("/startedz"); status != http.StatusServiceUnavailable {
		t.Errorf("got %d from a node that cannot judge beside one that can, want 503", status)
	}
	a.Stop()
	b.WaitHTTPOK("/startedz")
	a.Start().WaitReady()
	waitMembers(t, b, "a")
	if status, _ := b.Get("/startedz"); status != http.StatusOK {
		t.Errorf("got %d from a node that had started, want 200", status)
	}
}

// A node that cannot start gives back what it opened: the directory's lock and the first of its ports.
func TestFailedStartReleasesLockAndPorts(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	cfg := n.Config
	other := testutil.NewNode(t)
	other.Start()
	cfg.Listen.HTTP = other.HTTPAddr()
	for range 2 { // the second fails for the same reason, not for the first one's lock
		started, err := node.New(t.Context(), cfg, "test", cfg.Log.Logger(t.Output()))
		if err == nil {
			t.Fatal("the node started", started.Close(t.Context()))
		}
		if !testutil.ContainsAll(err.Error(), "listen.http", "in use", other.HTTPAddr()) {
			t.Fatalf("error %q does not say that the port is in use and which key gives another", err)
		}
	}
	n.Start()
	n.Stop()
}

func TestNodeCloseIsIdempotent(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	started, err := node.New(t.Context(), n.Config, "test", n.Config.Log.Logger(t.Output()))
	testutil.NoError(t, err)
	for range 2 { // it never ran
		if err := started.Close(t.Context()); err != nil {
			t.Errorf("close: %v", err)
		}
	}
	n.Start() // the directory's lock is free
}

// wantAbsent checks that nothing was made at a path.
func wantAbsent(n *testutil.Node, path string) {
	n.T.Helper()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		n.T.Errorf("%s was made (%v)", path, err)
	}
}

func TestHTTPAcceptsOnlyConfiguredHosts(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t, func(c *config.Config) { c.Listen.Hosts = []string{"node1", "node1.plant"} }).Start()
	statuses := map[string]int{n.HTTPAddr(): 200, "node1": 200, "node1.plant:7071": 200, "evil.example": 421}
	for host, want := range statuses {
		if got := n.GetWithHeader("/healthz", http.Header{"Host": {host}}).Status; got != want {
			t.Errorf("Host %s: got %d, want %d", host, got, want)
		}
	}
}

func TestReflectionListsTheServices(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.Start()
	rpc, err := reflectiongrpc.NewServerReflectionClient(n.Conn()).ServerReflectionInfo(n.Context())
	testutil.NoError(t, err)
	testutil.NoError(
		t,
		rpc.Send(
			&reflectiongrpc.ServerReflectionRequest{
				MessageRequest: &reflectiongrpc.ServerReflectionRequest_ListServices{},
			},
		),
	)
	resp, err := rpc.Recv()
	testutil.NoError(t, err)
	var got []string
	for _, s := range resp.GetListServicesResponse().GetService() {
		got = append(got, s.GetName())
	}
	for _, want := range []string{
		"assay.v1.InspectionService", "assay.v1.ResultService", "assay.v1.ModelService",
		"assay.v1.RecipeService", "assay.v1.NodeService", "grpc.health.v1.Health",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("reflection lists %q, want %s among them", got, want)
		}
	}
	testutil.NoError(t, rpc.CloseSend())
}
