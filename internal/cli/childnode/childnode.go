// Package childnode starts and stops assayd as a child process. The demos, model import, tests and benchmarks all use
// it.
package childnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/addressfile"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/localport"
	wire "github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// readyTimeout is how long a node may take to become ready. On an idle machine, it needs only seconds.
	readyTimeout = 15 * time.Minute
	// drainTimeout is how long a node may take to exit after SIGTERM, as documented in docs/how-to/operations.md.
	drainTimeout = time.Minute
	// reportInterval is how often WaitReady repeats an unchanged progress message.
	reportInterval = 15 * time.Second
)

// Config says how an assayd is started.
type Config struct {
	// Program is the path of assayd.
	Program string
	// Settings are key=value pairs, as for assayd's --set flag, and must include node.data_dir. If a key repeats, the
	// last value wins. By default, the node listens on free loopback ports that the system chooses.
	Settings []string
	// Env lists extra environment variables for the node, which also inherits this program's environment.
	Env []string
	// Log receives the node's standard error. If it is nil, Node.Log collects it.
	Log io.Writer
	// Attributes, if set, replaces the default process attributes. By default, the node shuts down when this program
	// exits.
	Attributes *syscall.SysProcAttr
}

func (c Config) allSettings() []string {
	return append([]string{"listen.grpc=127.0.0.1:0", "listen.http=127.0.0.1:0"}, c.Settings...)
}

// setting returns the value that the node gets for a key, or "" if the key is not set.
func (c Config) setting(key string) (value string) {
	for _, setting := range c.allSettings() {
		if rest, found := strings.CutPrefix(setting, key+"="); found {
			value = rest
		}
	}
	return value
}

// Node is an assayd that this program started.
type Node struct {
	*Process
	// Addresses starts out with the configured values, which may have port 0. WaitListening fills in the actual
	// addresses.
	addressfile.Addresses
	// Log collects the node's log across restarts, unless Config.Log is set.
	Log Output

	config Config
}

// Program returns the path of the assayd beside this program.
func Program() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find assayd: %w", err)
	}
	return filepath.Join(filepath.Dir(self), "assayd"), nil
}

// Start launches an assayd and waits until it is ready. The function `progress` receives status messages during the
// wait.
func Start(ctx context.Context, program, dir string, progress func(string), settings ...string) (*Node, error) {
	n, err := Launch(ctx, program, dir, settings...)
	if err != nil {
		return nil, err
	}
	if err := n.WaitReady(ctx, progress); err != nil {
		n.Stop()
		if !errors.Is(err, ErrEnded) { // ErrEnded already includes the log
			err = fmt.Errorf("%w\n%s", err, &n.Log)
		}
		return nil, err
	}
	return n, nil
}

// Launch starts an assayd that keeps its data and recipes in dir. It returns once the node is listening, which may be
// before the node is ready. Each setting is a key=value pair.
func Launch(ctx context.Context, program, dir string, settings ...string) (*Node, error) {
	if _, err := os.Stat(program); err != nil {
		return nil, fmt.Errorf("there is no assayd: run 'make build' first: %w", err)
	}
	defaults := []string{
		"node.name=demo",
		"node.data_dir=" + filepath.Join(dir, "data"),
		"recipes.dir=" + filepath.Join(dir, "recipes"),
	}
	n, err := Spawn(Config{Program: program, Settings: append(defaults, settings...)})
	if err != nil {
		return nil, err
	}
	if err := n.WaitListening(ctx); err != nil {
		n.Stop()
		return nil, fmt.Errorf("%w\n%s", err, &n.Log)
	}
	return n, nil
}

// Spawn starts an assayd, and does not wait for it.
func Spawn(config Config) (*Node, error) {
	n := &Node{config: config}
	n.GRPC = config.setting("listen.grpc")
	n.HTTP = config.setting("listen.http")
	n.Cluster = config.setting("listen.cluster")
	if err := n.Restart(); err != nil {
		return nil, err
	}
	return n, nil
}

// Restart starts an exited node with the same settings and data, without waiting for it. The node keeps its addresses
// only if it was started with FixedPorts.
func (n *Node) Restart() error {
	c := n.config
	if err := addressfile.Remove(c.setting("node.data_dir")); err != nil {
		return err
	}
	cmd := exec.Command(c.Program)
	for _, setting := range c.allSettings() {
		cmd.Args = append(cmd.Args, "--set", setting)
	}
	cmd.Env = append(os.Environ(), c.Env...)
	cmd.Stderr = cmp.Or[io.Writer](c.Log, &n.Log)
	cmd.SysProcAttr = cmp.Or(c.Attributes, childAttributes())
	process, err := StartProcess(cmd)
	if err == nil {
		n.Process = process
	}
	return err
}

// WaitListening waits until the node listens, and updates its addresses.
func (n *Node) WaitListening(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	bound, err := n.Process.WaitListening(ctx, n.config.setting("node.data_dir"), n.Addresses)
	if err == nil {
		n.Addresses = bound
	}
	return err
}

// Dial connects to the node, which runs on this machine and needs no credential.
func (n *Node) Dial() (*grpc.ClientConn, error) {
	return wire.Connect(n.GRPC, grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))
}

// WaitReady waits until the node is ready. It fails early if the node has a problem that waiting will not fix.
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
		case <-n.Exited():
			return fmt.Errorf("%w with %v:\n%s", ErrEnded, n.State(), &n.Log)
		case <-deadline:
			return fmt.Errorf("the node is not ready after %v: %s", readyTimeout, why)
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// readiness returns the reasons why a node is not ready, if any. The result `waits` is true if a recipe is still
// loading, in which case waiting may help.
func readiness(ctx context.Context, conn *grpc.ClientConn) (reasons []string, waits bool, err error) {
	ctx, cancel := cli.CallContext(ctx)
	defer cancel()
	conn.ResetConnectBackoff() // the node may have started listening since the last attempt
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

// FixedPorts returns settings that give a node fixed ports, so that clients can find the node again after a restart. A
// port chosen by the system could be reused for another socket while the node is down.
func FixedPorts() (settings []string, err error) {
	addrs, err := FreeAddrs(2)
	if err != nil {
		return nil, err
	}
	return []string{"listen.grpc=" + addrs[0], "listen.http=" + addrs[1]}, nil
}

// FreeAddrs returns n loopback addresses, whose ports stay reserved until this process exits. Use it only if an address
// must be known before the server starts. Otherwise, bind port 0.
func FreeAddrs(n int) (addrs []string, err error) {
	for range n {
		port, err := localport.Reserve()
		if err != nil {
			return nil, err
		}
		addrs = append(addrs, port.Addr())
	}
	return addrs, nil
}
