package benchmarks

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// peer is a server that a user could pick instead of a node. Its program is in benchmarks/peers, its packages in an
// environment of its own.
type peer struct {
	name, version string
	pypiName      string   // its name on PyPI
	command       []string // in its environment's bin
	path          string   // where images are posted
	settings      []string // that are tried, each some of WORKERS, BATCH and WAIT_MS
	triton        bool     // it speaks KServe's protocol: its requests say what the bytes are
}

// peers are those that `make bench-peers` installs, with the settings that its sweep tries.
func peers() []peer {
	return []peer{
		{
			name:     "mosec",
			version:  "0.9.8",
			pypiName: "mosec",
			command:  []string{"python", "mosec_server.py"},
			path:     "/inference",
			settings: []string{"WORKERS=2", "WORKERS=3", "WORKERS=2 BATCH=8 WAIT_MS=1"},
		},
		{
			name:     "pytriton",
			version:  "0.7.0",
			pypiName: "nvidia-pytriton",
			command:  []string{"python", "pytriton_server.py"},
			path:     "/v2/models/steel/infer",
			triton:   true,
			settings: []string{"WORKERS=2", "WORKERS=2 BATCH=8"},
		},
		{
			name:     "LitServe",
			version:  "0.2.19",
			pypiName: "litserve",
			command:  []string{"python", "litserve_server.py"},
			path:     "/predict",
			settings: []string{"WORKERS=2", "WORKERS=2 BATCH=8"},
		},
		{
			name:     "BentoML",
			version:  "1.4.40",
			pypiName: "bentoml",
			command:  []string{"bentoml", "serve", "bentoml_server:Steel"},
			path:     "/classify",
			settings: []string{"WORKERS=2", "WORKERS=3"},
		},
	}
}

// PeerPackages lists for each peer the folder of its environment, and what to install there.
func PeerPackages(installed string) (lines []string) {
	for _, p := range peers() {
		lines = append(lines, fmt.Sprintf("%s %s==%s", p.environment(installed), p.pypiName, p.version))
	}
	return lines
}

// environment is the folder that the peer's packages are installed in.
func (p peer) environment(installed string) string {
	return filepath.Join(installed, strings.ToLower(p.name)+"-"+p.version)
}

// missing says why a peer cannot run, or "".
func (p peer) missing(installed string) string {
	dir := p.environment(installed)
	if _, err := os.Stat(filepath.Join(dir, "installed")); err == nil {
		return ""
	}
	return fmt.Sprintf("it is not in %s: %s", dir, lastError(dir+".log"))
}

// lastError returns the last line of a log that speaks of an error.
func lastError(log string) string {
	said, err := os.ReadFile(log)
	if err != nil {
		return "run make bench-peers, which installs it"
	}
	for _, line := range slices.Backward(strings.Split(string(said), "\n")) {
		if strings.Contains(strings.ToLower(line), "error") {
			return line
		}
	}
	return "its log names no error"
}

// body is a request that carries an image.
func (p peer) body(jpeg []byte) []byte {
	if !p.triton {
		return jpeg
	}
	head := p.head(len(jpeg))
	return append(
		binary.LittleEndian.AppendUint32([]byte(head), uint32(len(jpeg))),
		jpeg...) //nolint:gosec // an image of some kB
}

// head is what KServe's protocol puts before the bytes of an image: a batch of one.
func (p peer) head(size int) string {
	return fmt.Sprintf(
		`{"inputs":[{"name":"image","datatype":"BYTES","shape":[1,1],"parameters":{"binary_data_size":%8d}}]}`,
		4+size,
	)
}

// header are a request's headers.
func (p peer) header() http.Header {
	if p.triton {
		return http.Header{"Inference-Header-Content-Length": {strconv.Itoa(len(p.head(0)))}}
	}
	return http.Header{"Content-Type": {"image/jpeg"}}
}

// classOf reads the number in a server's answer: {"class":4}, 4, or KServe's "data":[4].
func classOf(answer []byte) (int, error) {
	if at := bytes.LastIndexAny(answer, ":["); at >= 0 {
		answer = answer[at+1:]
	}
	class, err := strconv.Atoi(string(bytes.Trim(answer, " \r\n]}")))
	if err != nil {
		return 0, fmt.Errorf("an answer without the number of a class: %.200s", answer)
	}
	return class, nil
}

// peerProcess is a peer at work, with all the processes that it started.
type peerProcess struct {
	peer
	setting string
	cmd     *exec.Cmd
	log     string
	port    int
	done    chan struct{}
}

// maxPeerStarts is how often a peer may try to start: pytriton's processes sometimes miss each other.
const maxPeerStarts = 3

// serve starts a peer with a setting and waits until it answers an image.
func (p peer) serve(
	ctx context.Context,
	c PeersConfig,
	setting string,
	scaled bool,
	img []byte,
) (s *peerProcess, err error) {
	for range maxPeerStarts {
		if s, err = p.try(ctx, c, setting, scaled, img); err == nil || ctx.Err() != nil {
			return s, err
		}
	}
	return nil, err
}

func (p peer) try(ctx context.Context, c PeersConfig, setting string, scaled bool, img []byte) (*peerProcess, error) {
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	s := &peerProcess{
		peer:    p,
		setting: setting,
		port:    port,
		log:     filepath.Join(c.Dir, fmt.Sprintf("%s-%d.log", p.name, port)),
		done:    make(chan struct{}),
	}
	bin, err := filepath.Abs(filepath.Join(p.environment(c.Installed), "bin"))
	if err != nil {
		return nil, err
	}
	s.cmd = exec.Command(filepath.Join(bin, p.command[0]), p.command[1:]...) //nolint:gosec // a peer of the list above
	s.cmd.Dir = c.Servers
	s.cmd.Env = append(
		os.Environ(),
		"PATH="+bin+":"+os.Getenv("PATH"),
		"PYTHONDONTWRITEBYTECODE=1",
		"MODEL="+c.graph(),
		"PORT="+strconv.Itoa(port),
		"MOSEC_PORT="+strconv.Itoa(
			port,
		),
		"MOSEC_ADDRESS=127.0.0.1",
		"BENTOML_PORT="+strconv.Itoa(port),
		"BENTOML_HOST=127.0.0.1",
		"BENTOML_HOME="+filepath.Join(
			c.Dir,
			"bentoml",
		),
		"BENTOML_DO_NOT_TRACK=True",
		"PYTRITON_HOME="+filepath.Join(c.Dir, "pytriton"),
	)
	s.cmd.Env = append(s.cmd.Env, strings.Fields(setting)...)
	if scaled {
		s.cmd.Env = append(s.cmd.Env, "SCALED=1")
	}
	out, err := os.Create(s.log)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	s.cmd.Stdout = out
	s.cmd.Stderr = out
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // what it starts is told by its session
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", p.name, err)
	}
	go func() {
		_ = s.cmd.Wait()
		close(s.done)
	}()
	if err := s.await(ctx, img); err != nil {
		s.stop()
		return nil, fmt.Errorf("it does not start with %s: %w: %s", setting, err, lastError(s.log))
	}
	return s, nil
}

// peerStartTimeout is how long a peer may take until it answers.
const peerStartTimeout = 2 * time.Minute

func (s *peerProcess) await(ctx context.Context, img []byte) error {
	ctx, cancel := context.WithTimeout(ctx, peerStartTimeout)
	defer cancel()
	post := s.newLoadClient([][]byte{img}, []int{0}, 1)
	defer post.client.CloseIdleConnections()
	for {
		_, _, err := post.post(ctx, 0)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-s.done:
			return errors.New("it ended")
		case <-ctx.Done():
			return fmt.Errorf("it does not answer: %w", err)
		}
	}
}

// newLoadClient returns a client that loads the server.
func (s *peerProcess) newLoadClient(images [][]byte, right []int, window int) *httpLoadClient {
	p := &httpLoadClient{
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: window, DisableCompression: true}},
		url:    fmt.Sprintf("http://127.0.0.1:%d%s", s.port, s.path),
		header: s.header(),
		right:  right,
		read:   classOf,
		window: window,
	}
	for _, jpeg := range images {
		p.bodies = append(p.bodies, s.body(jpeg))
	}
	return p
}

// signal sends a signal to processes. One that has ended needs none.
func signal(pids []int, sig syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, sig)
	}
}

// stop ends the server with all that it started, also what does not end by itself.
func (s *peerProcess) stop() {
	family := processTree(s.cmd.Process.Pid)
	signal(family, syscall.SIGCONT)
	_ = s.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-s.done:
	case <-time.After(10 * time.Second):
	}
	signal(family, syscall.SIGKILL)
	<-s.done
}

// freePort returns the first of three ports that nobody listens on: pytriton takes three.
func freePort() (int, error) {
	for range 20 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return 0, err
		}
		port := l.Addr().(*net.TCPAddr).Port
		free := port+2 < 1<<16
		for next := port + 1; free && next <= port+2; next++ {
			other, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", next))
			if free = err == nil; free {
				_ = other.Close()
			}
		}
		_ = l.Close()
		if free {
			return port, nil
		}
	}
	return 0, errors.New("no three ports in a row are free on 127.0.0.1")
}
