package testutil

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/addressfile"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/testutil/programtest"
	"github.com/assay-vision/assay/models/modeltest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const defaultLine = "line-1"

// Node is an Assay server under test, with its data, recipes and addresses. It runs in the test's process or as a child
// process, and can be restarted. Each Node has its own loopback IP address, and gets free ports from the kernel at its
// first start.
type Node struct {
	T testing.TB
	// Config may be changed while the node is stopped. Starting the node replaces each port 0 in Config with the actual
	// port.
	Config config.Config
	// Line names the production line that the test's cameras belong to. It is "line-1", except that SharedNode gives
	// each test a different name.
	Line string
	// Series generates the synthetic boards that the node's cameras send.
	Series *synthetic.Series
	// Process is the most recently started child process. It is nil for an in-process node.
	Process *Process
	// Wrapper is an optional command prefix for the child process, such as strace and its arguments.
	Wrapper []string
	// Env is added to the environment of the child.
	Env []string

	dir     string
	isChild bool
	log     *Buffer // the log of an in-process node
	stop    func()  // nil while the node is stopped
	conns   map[string]*grpc.ClientConn
}

// NewNode returns an unstarted node that will run in the test's process. The node has the default test model and
// template images, but no recipe. BoardRecipe returns a recipe that uses them.
func NewNode(t testing.TB, changes ...func(*config.Config)) *Node {
	t.Helper()
	n := newNode(t, synthetic.SetTest)
	n.Config.Log.Level = "debug"
	for _, change := range changes {
		change(&n.Config)
	}
	n.WriteTemplates()
	return n
}

// StartNode starts a node in the test's process with BoardRecipe(Boards), and waits until it is ready.
func StartNode(t testing.TB, changes ...func(*config.Config)) *Node {
	t.Helper()
	n := NewNode(t, changes...)
	n.WriteRecipe(Boards+".yaml", BoardRecipe(Boards))
	return n.Start().WaitReady()
}

// WithBoardModel makes a node use Assay's real circuit-board model instead of the tiny test model.
func WithBoardModel(t testing.TB) func(*config.Config) {
	return func(c *config.Config) { c.Models.Dir = modeltest.Dir(t) }
}

// NewChildNode returns an unstarted node that will run as a child process. The node has a generated recipe named
// Boards, which includes limits on image quality. Settings are key=value pairs, as for --set.
func NewChildNode(t testing.TB, settings ...string) *Node {
	t.Helper()
	return newChildNode(t, synthetic.SetTest, Boards, settings)
}

// NewEmptyChildNode is NewChildNode without a recipe.
func NewEmptyChildNode(t testing.TB, settings ...string) *Node {
	t.Helper()
	n := newNode(t, synthetic.SetTest)
	n.isChild = true
	n.Set(settings...)
	return n
}

// StartChildNode creates a node with NewChildNode, starts it, and waits until it is ready.
func StartChildNode(t testing.TB, settings ...string) *Node {
	t.Helper()
	return NewChildNode(t, settings...).Start().WaitReady()
}

// NewDemoNode is like NewChildNode, but the node has the recipe demo-board. That recipe inspects the synthetic boards
// that `assay stream --boards` sends.
func NewDemoNode(t testing.TB, settings ...string) *Node {
	t.Helper()
	return newChildNode(t, synthetic.SetDemo, "demo-board", settings)
}

// StartDemoNode creates a node with NewDemoNode, starts it, and waits until it is ready.
func StartDemoNode(t testing.TB, settings ...string) *Node {
	t.Helper()
	return NewDemoNode(t, settings...).Start().WaitReady()
}

func newChildNode(t testing.TB, set synthetic.Set, recipe string, settings []string) *Node {
	t.Helper()
	n := newNode(t, set)
	n.isChild = true
	n.writeGeneratedRecipe(recipe)
	n.Set(settings...)
	return n
}

func newNode(t testing.TB, set synthetic.Set) *Node {
	t.Helper()
	dir := ShortTempDir(t)
	anyPort := net.JoinHostPort(LoopbackHost(t), "0")

	cfg := config.Default()
	cfg.Node.Name = "node-under-test"
	cfg.Node.DataDir = filepath.Join(dir, "data")
	cfg.Listen.GRPC = anyPort
	cfg.Listen.HTTP = anyPort
	cfg.Models.Dir = defaultModels(t)
	cfg.Models.Providers = []string{"cpu"} // ignore any GPU in the machine
	cfg.Recipes.Dir = filepath.Join(dir, "recipes")
	cfg.Recipes.ScanEvery = 100 * time.Millisecond
	cfg.Images.MinFree = 0    // do not depend on the machine's free disk space
	cfg.Inference.Measure = 0 // profiling would add seconds to each start
	// Make all nodes of a test share one certificate authority. Its file goes in the common parent of the test's
	// temporary directories.
	cfg.Cluster.LocalCAFile = filepath.Join(filepath.Dir(t.TempDir()), "local-ca.pem")
	NoError(t, os.Mkdir(cfg.Recipes.Dir, 0o750))

	n := &Node{
		T:      t,
		Config: cfg,
		Line:   defaultLine,
		Series: Series(t, set),
		log:    &Buffer{},
		dir:    dir,
		conns:  map[string]*grpc.ClientConn{},
	}
	t.Cleanup(func() {
		n.disconnect()
		if n.isChild {
			return // StartProcess has registered its own cleanup for the child process.
		}
		defer func() { failOnCrash(t, "node "+n.Config.Node.Name, n.Log()) }()
		n.Stop()
		if t.Failed() {
			t.Logf("log of node %s:\n%s", n.Config.Node.Name, n.Log())
		}
	})
	return n
}

// Set applies key=value settings to n.Config, as the --set flag does. The test fails if the resulting configuration is
// invalid.
func (n *Node) Set(settings ...string) {
	n.T.Helper()
	cfg, err := config.Load(n.ConfigFile(), nil, settings)
	NoError(n.T, err)
	n.Config = cfg
}

// ConfigFile writes the configuration, and returns the path for --config.
func (n *Node) ConfigFile() string {
	n.T.Helper()
	var text bytes.Buffer
	NoError(n.T, n.Config.Print(&text))
	return WriteFile(n.T, filepath.Join(n.dir, "assayd.yaml"), text.Bytes())
}

// Start starts the node and waits until it is listening. A restarted node reuses its previous ports.
func (n *Node) Start() *Node {
	n.T.Helper()
	if n.isChild {
		n.StartProgram(Program(n.T, "assayd"))
	} else {
		n.startInProcess()
	}
	return n
}

// StartWithFailpoint starts the node as a child process with an injected fault, such as "after-commit:40".
func (n *Node) StartWithFailpoint(failpoint string) *Node {
	n.T.Helper()
	n.StartProgram(programtest.Program(n.T, "cmd/assayd", programtest.Failpoints), "ASSAY_FAILPOINT="+failpoint)
	return n
}

// StartProgram starts the node as a child process from the given assayd binary, and adds env to its environment.
func (n *Node) StartProgram(program string, env ...string) {
	n.T.Helper()
	n.disconnect()
	argv := slices.Concat(n.Wrapper, []string{program, "--config", n.ConfigFile()})
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = slices.Concat(os.Environ(), n.Env, env)
	NoError(n.T, addressfile.Remove(n.DataPath()))
	n.Process = StartProcess(n.T, cmd)
	n.stop = n.Process.Terminate

	configured := addressfile.Addresses{GRPC: n.GRPCAddr(), HTTP: n.HTTPAddr(), Cluster: n.ClusterAddr()}
	bound, err := n.Process.WaitListening(n.Context(), n.DataPath(), configured)
	NoError(n.T, err)
	n.keepPorts(bound.GRPC, bound.HTTP, bound.Cluster)
}

func (n *Node) startInProcess() {
	n.T.Helper()
	if n.stop != nil {
		n.T.Fatal("the node is already running")
	}
	running, err := node.New(n.T.Context(), n.Config, "test", n.Config.Log.Logger(n.log))
	NoError(n.T, err)
	n.keepPorts(running.GRPCAddr(), running.HTTPAddr(), running.ClusterAddr())

	ctx, cancel := context.WithCancel(context.Background())
	closed := make(chan error, 1)
	go func() {
		closed <- errors.Join(running.Run(ctx), running.Close(context.WithoutCancel(ctx)))
	}()
	n.stop = func() {
		cancel()
		if err := Receive(n.T, "the node has stopped", closed); err != nil {
			n.T.Errorf("the node stopped with: %v", err)
		}
	}
}

// keepPorts replaces each port 0 in the configuration with the port that the node bound, so that a restart uses the
// same ports.
func (n *Node) keepPorts(grpcAddr, httpAddr, clusterAddr string) {
	listen := &n.Config.Listen
	for configured, bound := range map[*string]string{
		&listen.GRPC:    grpcAddr,
		&listen.HTTP:    httpAddr,
		&listen.Cluster: clusterAddr,
	} {
		if host, anyPort := strings.CutSuffix(*configured, ":0"); anyPort {
			*configured = host + bound[strings.LastIndex(bound, ":"):]
		}
	}
}

// Stop shuts the node down gracefully, as SIGTERM does, and fails the test if the shutdown fails. Stop does nothing if
// the node is already stopped.
func (n *Node) Stop() {
	n.T.Helper()
	n.disconnect()
	if stop := n.stop; stop != nil {
		n.stop = nil
		stop()
	}
}

// Kill stops the node's child process with SIGKILL.
func (n *Node) Kill() {
	n.Process.Kill()
	n.stop = nil
}

// Restart stops the node, and starts it again with the same data and ports. The given functions run while the node is
// stopped, and may change its files or configuration.
func (n *Node) Restart(between ...func(*config.Config)) *Node {
	n.T.Helper()
	n.Stop()
	for _, change := range between {
		change(&n.Config)
	}
	return n.Start()
}

// Log returns the node's log. It covers all starts of an in-process node, but only the latest start of a child.
func (n *Node) Log() string {
	if n.isChild {
		return n.Process.Stderr.String()
	}
	return n.log.String()
}

// WaitReady waits until the node and all its recipes are ready.
func (n *Node) WaitReady() *Node {
	n.T.Helper()
	const what = "the node is ready"
	if n.isChild {
		n.Process.Eventually(what, n.checkReady)
	} else {
		Eventually(n.T, what, n.checkReady)
	}
	return n
}

func (n *Node) checkReady() error {
	ctx, cancel := context.WithTimeout(n.T.Context(), Timeout)
	defer cancel()
	state, err := assayv1.NewNodeServiceClient(n.Conn()).GetStatus(ctx, &assayv1.GetStatusRequest{})
	if err != nil {
		return err
	}
	if !state.GetReady() {
		return fmt.Errorf("not ready: %q", state.GetReasons())
	}
	list, err := assayv1.NewRecipeServiceClient(n.Conn()).ListRecipes(ctx, &assayv1.ListRecipesRequest{})
	for _, r := range list.GetRecipes() {
		if !r.GetReady() {
			return fmt.Errorf("recipe %s: %s", r.GetRef().GetName(), r.GetMessage())
		}
	}
	return err
}

// WriteRecipe atomically writes a file into the recipe directory.
func (n *Node) WriteRecipe(file, text string) {
	n.T.Helper()
	path := filepath.Join(n.Config.Recipes.Dir, file)
	NoError(n.T, os.Rename(WriteFile(n.T, path+".new", text), path))
}

// ListenCluster configures the node for a cluster. The node will listen for gossip on its own IP address, and contact
// other nodes at the join addresses.
func (n *Node) ListenCluster(join ...string) {
	host, _, _ := net.SplitHostPort(n.Config.Listen.HTTP)
	n.Config.Listen.Cluster = net.JoinHostPort(host, "0")
	n.Config.Cluster.Join = join
}

// UseDatabase makes the node store its results in PostgreSQL. The node's lease gets a long TTL, so that it does not
// expire when a busy test machine stalls.
func (n *Node) UseDatabase(db postgres.Config) {
	n.Config.Record.URL = db.URL
	n.Config.Record.PasswordFile = db.PasswordFile
	n.Config.Record.Lease = 30 * time.Second
}
