// Package childnode runs assayd as a child process, for the demos, for trying an imported model, and for tests
// of the command line.
package childnode

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"

	wire "github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/internal/cli"
)

const (
	// readyTimeout is how long a node may take until it judges. Loading and measuring the model takes seconds on a
	// quiet machine.
	readyTimeout = 15 * time.Minute
	// drainTimeout is what docs/how-to/operations.md gives a node after SIGTERM.
	drainTimeout = time.Minute
	// reportInterval is how often the same reason for waiting is reported.
	reportInterval = 15 * time.Second
)

// errEnded comes with the node's log.
var errEnded = errors.New("the node ended")

// Node is an assayd that this program started. It ends with this program, however that ends.
type Node struct {
	cmd        *exec.Cmd
	log        *nodeLog
	done       chan struct{}
	GRPC, HTTP string
}

// Program returns the path of the assayd beside this program.
func Program() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find assayd: %w", err)
	}
	return filepath.Join(filepath.Dir(self), "assayd"), nil
}

// Start launches an assayd and waits until it judges; progress receives status messages.
func Start(ctx context.Context, program, dir string, progress func(string), settings ...string) (*Node, error) {
	n, err := Launch(ctx, program, dir, settings...)
	if err != nil {
		return nil, err
	}
	if err := n.WaitReady(ctx, progress); err != nil {
		n.Stop()
		if !errors.Is(err, errEnded) {
			err = fmt.Errorf("%w\n%s", err, n.log)
		}
		return nil, err
	}
	return n, nil
}

// Launch starts an assayd, and returns when it listens. It binds port 0 unless settings, which are key=value pairs, say
// otherwise.
func Launch(ctx context.Context, program, dir string, settings ...string) (*Node, error) {
	if _, err := os.Stat(program); err != nil {
		return nil, fmt.Errorf("there is no assayd: run 'make build' first: %w", err)
	}
	n := &Node{
		cmd:  exec.Command(program),
		log:  newNodeLog(),
		done: make(chan struct{}),
	}
	defaults := []string{
		"node.name=demo",
		"node.data_dir=" + filepath.Join(dir, "data"),
		"recipes.dir=" + filepath.Join(dir, "recipes"),
		"listen.grpc=127.0.0.1:0",
		"listen.http=127.0.0.1:0",
		// The addresses are read from the log, whatever the environment says about it.
		"log.level=info",
		"log.format=text",
	}
	for _, s := range slices.Concat(defaults, settings) {
		n.cmd.Args = append(n.cmd.Args, "--set", s)
	}
	n.cmd.Stderr = n.log
	n.cmd.SysProcAttr = childAttributes()
	if err := n.start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	select {
	case bound := <-n.log.bound:
		n.GRPC = bound.grpc
		n.HTTP = bound.http
		return n, nil
	case <-n.done:
		return nil, n.endedError()
	case <-time.After(readyTimeout):
		n.Kill()
		return nil, fmt.Errorf("the node does not listen after %v:\n%s", readyTimeout, n.log)
	case <-ctx.Done():
		n.Stop()
		return nil, ctx.Err()
	}
}

func (n *Node) endedError() error {
	return fmt.Errorf("%w with %v:\n%s", errEnded, n.cmd.ProcessState, n.log)
}

// start runs the program from a locked thread, because Pdeathsig fires when the starting thread exits.
func (n *Node) start() error {
	started := make(chan error, 1)
	cmd := n.cmd
	done := n.done
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
			close(done)
		}
	}()
	return <-started
}

// Dial connects to the node, which runs on this machine and needs no credential.
func (n *Node) Dial() (*grpc.ClientConn, error) {
	return wire.Connect(n.GRPC, grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))
}

// WaitReady waits until the node is ready, or will not be without help.
func (n *Node) WaitReady(ctx context.Context, progress func(string)) error {
	conn, err := n.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	start := time.Now()
	deadline := time.After(readyTimeout)
	why := "it is starting"
	reportedAt := time.Time{}
	for {
		reasons, waits, err := readiness(ctx, conn)
		switch {
		case err == nil && len(reasons) == 0:
			return nil
		case err == nil && !waits:
			return fmt.Errorf("the node cannot judge: %s", strings.Join(reasons, "; "))
		case err == nil:
			if now := strings.Join(reasons, "; "); now != why {
				why = now
				reportedAt = time.Time{}
			}
		}
		if time.Since(reportedAt) >= reportInterval {
			progress(fmt.Sprintf("waiting for the node, %.0f s so far: %s", time.Since(start).Seconds(), why))
			reportedAt = time.Now()
		}
		select {
		case <-n.done:
			return n.endedError()
		case <-deadline:
			return fmt.Errorf("the node is not ready after %v: %s", readyTimeout, why)
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// readiness asks a node why it is not ready, and whether that will resolve by itself.
func readiness(ctx context.Context, conn *grpc.ClientConn) (reasons []string, waits bool, err error) {
	ctx, cancel := cli.CallContext(ctx)
	defer cancel()
	conn.ResetConnectBackoff() // the node may have begun to listen since
	list, err := assayv1.NewRecipeServiceClient(conn).ListRecipes(ctx, &assayv1.ListRecipesRequest{})
	if err != nil {
		return nil, false, err
	}
	status, err := assayv1.NewNodeServiceClient(conn).GetStatus(ctx, &assayv1.GetStatusRequest{})
	if err != nil {
		return nil, false, err
	}
	return status.GetReasons(), slices.ContainsFunc(list.GetRecipes(), (*assayv1.Recipe).GetLoading), nil
}

// Kill sends SIGKILL and waits for the node to exit.
func (n *Node) Kill() {
	_ = n.cmd.Process.Kill()
	<-n.done
}

// Restart starts a node that has ended with the same settings and data. It must have been launched with FixedPorts.
func (n *Node) Restart() error {
	old := n.cmd
	n.cmd = exec.Command(old.Path, old.Args[1:]...)
	n.done = make(chan struct{})
	n.cmd.Stderr = old.Stderr
	n.cmd.SysProcAttr = old.SysProcAttr
	if err := n.start(); err != nil {
		return fmt.Errorf("start %s again: %w", old.Path, err)
	}
	return nil
}

// Stop drains the node, and kills it if that takes more than a minute.
func (n *Node) Stop() {
	_ = n.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-n.done:
	case <-time.After(drainTimeout):
		n.Kill()
	}
}

// FixedPorts returns the settings for a node that will be restarted. Its clients must find it at the same addresses,
// and a port that the system chose could go to another socket while the node is down.
func FixedPorts() (settings []string, err error) {
	addrs, err := FreeAddrs(2)
	if err != nil {
		return nil, err
	}
	return []string{"listen.grpc=" + addrs[0], "listen.http=" + addrs[1]}, nil
}

// These ports are below the ephemeral ranges of Linux (from 32768) and of other systems (from 49152). An ephemeral port
// could go to any connection or listener on the machine before the child binds it.
const firstPort, endPort = 15000, 30000

// portsTaken holds the ports that FreeAddrs has returned: a child may not have bound its own yet.
var portsTaken sync.Map

// FreeAddrs returns loopback addresses whose TCP ports were free a moment ago. It returns none twice.
// Use it only where an address must be known before its server starts. Otherwise bind port 0.
func FreeAddrs(n int) (addrs []string, err error) {
	for _, offset := range rand.Perm(endPort - firstPort) {
		if len(addrs) == n {
			return addrs, nil
		}
		addr := fmt.Sprintf("127.0.0.1:%d", firstPort+offset)
		var l net.Listener
		if l, err = net.Listen("tcp", addr); err != nil {
			continue
		}
		_ = l.Close()
		if _, taken := portsTaken.LoadOrStore(addr, true); !taken {
			addrs = append(addrs, addr)
		}
	}
	return nil, errors.Join(fmt.Errorf("no free port from %d to %d", firstPort, endPort-1), err)
}
