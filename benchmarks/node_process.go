package benchmarks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/loadgen"
)

// nodeProcess is an assayd in a process of its own.
type nodeProcess struct {
	*childnode.Node
	config   nodeConfig
	profiled map[string]int // number of profiles taken for each benchmark
}

// nodeConfig says how an assayd is started.
type nodeConfig struct {
	program   string
	dir       string // directory for the node's data and socket
	recipes   string
	models    string
	env       []string
	overrides []string // settings, key=value
	// startTimeout is how long the node may take to become ready. Zero means five minutes.
	startTimeout time.Duration

	profiles    string        // profiles is the directory for CPU profiles. If it is empty, profiling is off.
	benchmarkID func() string // returns the ID of the running benchmark
}

// socket returns the path of the Unix socket on which the node accepts local cameras.
func (c nodeConfig) socket() string { return filepath.Join(c.dir, "cameras.sock") }

// settings returns the settings in which a benchmark's node differs from the defaults.
func (c nodeConfig) settings() []string {
	list := []string{
		"node.name=benchmark",
		"node.data_dir=" + filepath.Join(c.dir, "data"),
		"recipes.dir=" + c.recipes,
		"models.dir=" + c.models,
		"listen.socket=" + c.socket(),
		"images.budget=1GiB",
		"log.format=json",
	}
	if c.profiles != "" {
		list = append(list, "listen.pprof=true")
	}
	return append(list, c.overrides...)
}

// startNodeProcess starts an assayd and waits until it is ready.
func startNodeProcess(ctx context.Context, c nodeConfig) (*nodeProcess, error) {
	child, err := childnode.Spawn(childnode.Config{Program: c.program, Settings: c.settings(), Env: c.env})
	if err != nil {
		return nil, err
	}
	n := &nodeProcess{Node: child, config: c, profiled: map[string]int{}}
	if err := n.awaitReady(ctx); err != nil {
		n.Stop()
		return nil, fmt.Errorf("%w; the end of its log:\n%s", err, n.logTail())
	}
	return n, nil
}

// logTail returns the last 20 lines of the node's log.
func (n *nodeProcess) logTail() string {
	lines := strings.Split(strings.TrimSpace(n.Log.String()), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

func (n *nodeProcess) awaitReady(ctx context.Context) error {
	if err := n.WaitListening(ctx); err != nil {
		return err
	}
	// The timeout is long because a node times each of its models before it becomes ready.
	timeout := time.After(cmp.Or(n.config.startTimeout, 5*time.Minute))
	for {
		body, err := n.getQuickly(ctx, "/readyz")
		if err == nil {
			return nil
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-n.Exited():
			return childnode.ErrEnded
		case <-timeout:
			return fmt.Errorf("the node is not ready: %w: %s", err, body)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// getQuickly fetches a path from the node's HTTP server, with a timeout of 5 s.
func (n *nodeProcess) getQuickly(ctx context.Context, path string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return n.get(ctx, path)
}

func (n *nodeProcess) get(ctx context.Context, path string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTP+path, nil)
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s", path, resp.Status)
	}
	return string(body), err
}

// metric returns the value of the node's named metric, summed over all labels.
func (n *nodeProcess) metric(ctx context.Context, name string) (float64, error) {
	text, err := n.getQuickly(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	return metricOf(text, name)
}

func metricOf(text, name string) (sum float64, err error) {
	found := false
	for line := range strings.Lines(text) {
		rest, ok := strings.CutPrefix(line, name)
		if !ok || rest == "" || rest[0] != ' ' && rest[0] != '{' {
			continue
		}
		v, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' '):]), 64)
		if err != nil {
			return 0, fmt.Errorf("metric %s: %w", name, err)
		}
		sum += v
		found = true
	}
	if !found {
		return 0, fmt.Errorf("the node has no metric %s", name)
	}
	return sum, nil
}

// cpu returns the total CPU time of the node's process.
func (n *nodeProcess) cpu() (time.Duration, error) {
	return processCPU(n.PID())
}

// startProfile starts a CPU profile of the given length, if profiling is enabled. The returned function saves the
// node's metrics and waits for the profile.
func (n *nodeProcess) startProfile(ctx context.Context, length time.Duration) (done func() error) {
	if n.config.profiles == "" {
		return func() error { return nil }
	}
	name := n.config.benchmarkID()
	n.profiled[name]++
	path := filepath.Join(n.config.profiles, fmt.Sprintf("%s-%d", name, n.profiled[name]))
	end := make(chan error, 1)
	go func() { end <- n.saveProfile(ctx, path+".pb.gz", length) }()
	return func() error {
		metrics, err := n.getQuickly(ctx, "/metrics")
		if err == nil {
			err = os.WriteFile(path+".metrics", []byte(metrics), 0o644) //nolint:gosec // for everyone to read
		}
		return errors.Join(err, <-end)
	}
}

// saveProfile records a CPU profile of the given length in a file.
func (n *nodeProcess) saveProfile(ctx context.Context, file string, length time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, length+30*time.Second)
	defer cancel()
	profile, err := n.get(ctx, fmt.Sprintf("/debug/pprof/profile?seconds=%d", max(1, int(length.Seconds()))))
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(profile), 0o644) //nolint:gosec // for everyone to read
}

// wakeUps is the number of context switches of the node's threads so far.
func (n *nodeProcess) wakeUps() int { return contextSwitches(n.PID()) }

// dial connects simulated cameras to the node through its Unix socket.
func (n *nodeProcess) dial(ctx context.Context, recipe string, streams int) (*loadgen.Client, error) {
	return loadgen.Dial(ctx, cameraConfig("unix://"+n.config.socket(), recipe, streams))
}

// dialTCP connects simulated cameras to the node over loopback TCP.
func (n *nodeProcess) dialTCP(ctx context.Context, recipe string, streams int) (*loadgen.Client, error) {
	return loadgen.Dial(ctx, cameraConfig(n.GRPC, recipe, streams))
}

func cameraConfig(addr, recipe string, streams int) loadgen.Config {
	return loadgen.Config{
		Addr:          addr,
		Recipe:        recipe,
		Line:          "benchmark",
		Station:       "load",
		Camera:        "camera",
		Streams:       streams,
		SeparateConns: true,
	}
}
