package benchmarks

import (
	"context"
	"encoding/binary"
	"encoding/json"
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
	pypiName      string        // its name on PyPI
	command       []string      // in its environment's bin
	path          string        // where images are posted
	settings      []peerSetting // that are tried
	triton        bool          // it speaks KServe's protocol: its requests say what the bytes are
}

// peerSetting is how a peer is set up. The zero value is a process for each core, with one thread and no batches.
type peerSetting struct {
	spare bool // one more process than there are cores
	wide  bool // one process, with a thread for each core
	batch int
}

// settingsFor returns the settings that a workload's graph allows, as variables for peers/model.py.
func (p peer) settingsFor(w *peerWorkload) (settings []string) {
	for _, s := range p.settings {
		workers := cores()
		switch {
		case s.wide:
			settings = append(settings, fmt.Sprintf("WORKERS=1 THREADS=%d", workers))
		case s.spare:
			settings = append(settings, fmt.Sprintf("WORKERS=%d", workers+1))
		case s.batch == 0:
			settings = append(settings, fmt.Sprintf("WORKERS=%d", workers))
		case slices.Max(w.manifest.BatchSizes) > 1:
			settings = append(settings, fmt.Sprintf("WORKERS=%d BATCH=%d", workers, s.batch))
		}
	}
	return settings
}

// peers are those that `make bench BENCH=peers` can install.
func peers() []peer {
	return []peer{
		{
			name:     mosecColumn,
			version:  "0.9.8",
			pypiName: "mosec",
			command:  []string{"python", "mosec_server.py"},
			path:     "/inference",
			settings: []peerSetting{{}, {spare: true}, {batch: 4}, {batch: 8}, {wide: true}},
		},
		{
			name:     "pytriton",
			version:  "0.7.0",
			pypiName: "nvidia-pytriton",
			command:  []string{"python", "pytriton_server.py"},
			path:     "/v2/models/steel/infer",
			triton:   true,
			settings: []peerSetting{{}, {batch: 8}},
		},
		{
			name:     "LitServe",
			version:  "0.2.19",
			pypiName: "litserve",
			command:  []string{"python", "litserve_server.py"},
			path:     "/predict",
			settings: []peerSetting{{}, {batch: 8}},
		},
		{
			name:     "BentoML",
			version:  "1.4.40",
			pypiName: "bentoml",
			command:  []string{"bentoml", "serve", "bentoml_server:Inspector"},
			path:     "/classify",
			settings: []peerSetting{{}, {spare: true}},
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
		return "run make bench BENCH=peers, which installs it"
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
		`{"inputs":[{"name":"image","datatype":"BYTES","shape":[1,1],"parameters":{"binary_data_size":%8d}}]}`, 4+size,
	)
}

// header are a request's headers.
func (p peer) header() http.Header {
	if p.triton {
		return http.Header{"Inference-Header-Content-Length": {strconv.Itoa(len(p.head(0)))}}
	}
	return http.Header{"Content-Type": {"image/jpeg"}}
}

// peerProcess is a peer at work, with all the processes that it started.
type peerProcess struct {
	peer
	cmd  *exec.Cmd
	log  string
	port int
	done chan struct{}
}

// maxPeerStarts is how often a peer may try to start: pytriton's processes sometimes miss each other.
const maxPeerStarts = 3

// start starts a peer with a variant of the workload's graph and a setting, warms it up, and suspends it.
func (p peer) start(ctx context.Context, w *peerWorkload, variant, setting string) (target, error) {
	spec, err := w.peerSpec()
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(spec)
	if err != nil {
		return nil, err
	}
	env := append(strings.Fields(setting), "SPEC="+string(text), "MODEL="+w.graphFile(variant))
	s, err := p.try(ctx, w, env)
	for tries := 1; err != nil && ctx.Err() == nil && tries < maxPeerStarts; tries++ {
		s, err = p.try(ctx, w, env)
	}
	if err != nil {
		return nil, err
	}
	t := &peerTarget{s, s.newLoadClient(w, inFlight)}
	if _, err := closedLoop(ctx, t, warmUp/2); err != nil {
		t.stop()
		return nil, err
	}
	return t, nil
}

// try starts a peer and waits until it answers an image.
func (p peer) try(ctx context.Context, w *peerWorkload, env []string) (*peerProcess, error) {
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	s := &peerProcess{
		peer: p,
		port: port,
		log:  filepath.Join(w.dir, fmt.Sprintf("%s-%d.log", p.name, port)),
		done: make(chan struct{}),
	}
	bin := filepath.Join(p.environment(w.config.Installed), "bin")
	s.cmd = exec.Command(filepath.Join(bin, p.command[0]), p.command[1:]...) //nolint:gosec // a peer of the list above
	s.cmd.Dir = filepath.Join(w.config.Source, "benchmarks", "peers")
	s.cmd.Env = append(
		slices.Concat(os.Environ(), env),
		"PATH="+bin+":"+os.Getenv("PATH"),
		"PYTHONDONTWRITEBYTECODE=1",
		"PORT="+strconv.Itoa(port),
		"MOSEC_PORT="+strconv.Itoa(port),
		"MOSEC_ADDRESS=127.0.0.1",
		"MOSEC_TIMEOUT=60000", // ms; it must not refuse frames that only wait
		"MOSEC_PATH="+filepath.Join(w.dir, fmt.Sprint("mosec", port)),
		"BENTOML_PORT="+strconv.Itoa(port),
		"BENTOML_HOST=127.0.0.1",
		"BENTOML_HOME="+filepath.Join(w.dir, "bentoml"),
		"BENTOML_DO_NOT_TRACK=True",
		"PYTRITON_HOME="+filepath.Join(w.dir, "pytriton"),
	)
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
	if err := s.await(ctx, w); err != nil {
		s.stop()
		return nil, fmt.Errorf("it does not start: %w: %s", err, lastError(s.log))
	}
	return s, nil
}

// peerStartTimeout is how long a peer may take until it answers.
const peerStartTimeout = 2 * time.Minute

func (s *peerProcess) await(ctx context.Context, w *peerWorkload) error {
	ctx, cancel := context.WithTimeout(ctx, peerStartTimeout)
	defer cancel()
	post := s.newLoadClient(w, 1)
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
func (s *peerProcess) newLoadClient(w *peerWorkload, window int) *httpLoadClient {
	p := &httpLoadClient{
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: window, DisableCompression: true}},
		url:    fmt.Sprintf("http://127.0.0.1:%d%s", s.port, s.path),
		header: s.header(),
		check: func(img int, answer []byte) (bool, error) {
			found, err := parseCandidates(answer, w.manifest.Labels)
			return err == nil && w.reference.accepts(img, found), err
		},
		window: window,
	}
	for _, f := range w.frames {
		p.bodies = append(p.bodies, s.body(f.Image.Data.Bytes()))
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
