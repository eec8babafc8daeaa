package testutil

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// SharedNode returns a running node that is shared by the tests of a package. Each test gets its own Node.Line. A test
// must not stop or reconfigure the node, or rely on node-wide state such as metrics.
//
// The package's TestMain must run the tests through WithSharedNodes.
func SharedNode(t *testing.T) *Node {
	t.Helper()
	return share(t, Boards, func(owner testing.TB) *Node { return StartNode(owner) })
}

// SharedDemoNode is like SharedNode, but shares a node from StartDemoNode.
func SharedDemoNode(t *testing.T) *Node {
	t.Helper()
	testenv.DisableCache(t)
	return share(t, "demo", func(owner testing.TB) *Node { return StartDemoNode(owner) })
}

var shared struct {
	sync.Mutex
	nodes    map[string]*Node // nil outside WithSharedNodes
	lines    int
	cleanups []func()
	failed   bool // a cleanup has reported an error
}

// WithSharedNodes wraps m so that Run stops the shared nodes after the last test.
func WithSharedNodes(m *testing.M) interface{ Run() int } { return sharingTests{m} }

type sharingTests struct{ m *testing.M }

func (s sharingTests) Run() int {
	shared.nodes = map[string]*Node{}
	status := s.m.Run()
	for _, cleanup := range slices.Backward(shared.cleanups) {
		cleanup()
	}
	if shared.failed {
		return 1
	}
	return status
}

func share(t *testing.T, kind string, start func(owner testing.TB) *Node) *Node {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.nodes == nil {
		t.Fatal("nobody would stop a shared node: run this package's tests through testutil.WithSharedNodes")
	}
	if shared.nodes[kind] == nil {
		shared.nodes[kind] = start(packageScope{t})
	}
	shared.lines++

	n := *shared.nodes[kind]
	n.T = t
	n.Line = fmt.Sprint("own-line-", shared.lines)
	n.conns = map[string]*grpc.ClientConn{}
	n.stop = func() { t.Fatal("other tests use this node too: call StartNode for a node that the test may stop") }
	t.Cleanup(func() {
		n.disconnect()
		if t.Failed() {
			t.Logf("this test had the line %s of a shared node, which has logged:\n%s", n.Line, n.Log())
		}
	})
	return &n
}

// packageScope wraps a testing.TB so that its cleanups run only after all of the package's tests.
type packageScope struct{ testing.TB }

func (packageScope) Cleanup(f func()) { shared.cleanups = append(shared.cleanups, f) }

func (packageScope) Context() context.Context { return context.Background() }

// Errorf fails the package, because the test that started the node has ended by the time that the cleanups run.
func (packageScope) Errorf(format string, args ...any) {
	fmt.Printf(format+"\n", args...)
	shared.failed = true
}

func (packageScope) Failed() bool { return false }

func (p packageScope) TempDir() string {
	dir, err := os.MkdirTemp("", "assay")
	NoError(p, err)
	p.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
