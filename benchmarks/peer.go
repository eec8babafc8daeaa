package benchmarks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/assay-vision/assay/internal/cli/childnode"
)

// These two settings choose OpenVINO instead of ONNX Runtime, and the float graph instead of the workload's peerGraph.
const (
	openVINOSetting = " RUNTIME=openvino"
	floatSetting    = " GRAPH=float"
)

// mosecSettings returns the mosec configurations to try. Each is a list of environment variables for peers/model.py.
// They cover both runtimes, each in its default precision. `quick` tries each only with one worker process per core.
func mosecSettings(w *peerWorkload, quick bool) []string {
	perCore := fmt.Sprint("WORKERS=", cores())
	allThreads := fmt.Sprint("WORKERS=1 THREADS=", cores())
	settings := []string{perCore, perCore + openVINOSetting}
	if w.peerGraph != "" { // OpenVINO cannot read every int8 graph, and may be faster in bfloat16.
		settings = append(settings, perCore+openVINOSetting+floatSetting)
	}
	if quick {
		return settings
	}
	oneMore := fmt.Sprint("WORKERS=", cores()+1)
	settings = append(settings, oneMore, oneMore+openVINOSetting)
	if slices.Max(w.manifest.BatchSizes) > 1 {
		settings = append(settings, perCore+" BATCH=4", perCore+" BATCH=8")
	}
	return append(settings, allThreads, allThreads+openVINOSetting)
}

// lastError returns the last line in the log file that contains the word "error".
func lastError(log string) string {
	said, err := os.ReadFile(log)
	if err != nil {
		return err.Error()
	}
	for _, line := range slices.Backward(strings.Split(string(said), "\n")) {
		if strings.Contains(strings.ToLower(line), "error") {
			return line
		}
	}
	return "its log names no error"
}

// peerProcess is a running mosec server, including its child processes.
type peerProcess struct {
	cmd  *exec.Cmd
	log  string
	addr string
	done chan struct{}
}

// startMosec starts a mosec server, warms it up, and leaves it suspended. The argument variant selects the model's ONNX
// file, and setting lists environment variables. The returned target keeps at most `window` requests in flight.
func startMosec(ctx context.Context, w *peerWorkload, variant, setting string, window int) (target, error) {
	if strings.Contains(setting, floatSetting) {
		variant = ""
	}
	s, err := launchMosec(ctx, w, "mosec_server.py", variant, setting)
	if err != nil {
		return nil, err
	}
	t := &peerTarget{s, s.newLoadClient(w, window)}
	if _, err := closedLoop(ctx, t, warmUp/2); err != nil {
		t.stop()
		return nil, err
	}
	return t, nil
}

// launchMosec starts a script of the folder peers, and waits until a test request succeeds.
func launchMosec(ctx context.Context, w *peerWorkload, script, variant, setting string) (*peerProcess, error) {
	spec, err := w.peerSpec()
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(spec)
	if err != nil {
		return nil, err
	}
	env := append(strings.Fields(setting), "SPEC="+string(text), "MODEL="+w.graphFile(variant))
	addrs, err := childnode.FreeAddrs(1)
	if err != nil {
		return nil, err
	}
	host, port, _ := strings.Cut(addrs[0], ":")
	s := &peerProcess{
		cmd:  exec.Command(w.config.Python, script),
		addr: addrs[0],
		log:  filepath.Join(w.dir, "mosec-"+port+".log"),
		done: make(chan struct{}),
	}
	s.cmd.Dir = filepath.Join(w.config.Source, "benchmarks", "peers")
	s.cmd.Env = append(
		slices.Concat(os.Environ(), env),
		"PATH="+filepath.Dir(w.config.Python)+":"+os.Getenv("PATH"),
		"PYTHONDONTWRITEBYTECODE=1",
		"MOSEC_PORT="+port,
		"MOSEC_ADDRESS="+host,
		"MOSEC_TIMEOUT=60000", // in ms; long enough that queued frames do not time out
		"MOSEC_PATH="+filepath.Join(w.dir, "mosec"+port),
	)
	out, err := os.Create(s.log)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	s.cmd.Stdout = out
	s.cmd.Stderr = out
	// A new session lets processTree find all of mosec's descendants.
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start mosec: %w", err)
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

// peerStartTimeout is how long to wait for a newly started mosec server to answer its first request.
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

// newLoadClient returns a load generator that sends the workload's frames to the server and checks the answers.
func (s *peerProcess) newLoadClient(w *peerWorkload, window int) *httpLoadClient {
	p := &httpLoadClient{
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: window, DisableCompression: true}},
		url:    "http://" + s.addr + "/inference",
		check: func(img int, answer []byte) (bool, error) {
			found, err := parseCandidates(answer, w.manifest.Labels)
			return err == nil && w.reference.accepts(img, found), err
		},
		window: window,
	}
	for _, f := range w.frames {
		p.bodies = append(p.bodies, f.Image.Data.Bytes())
	}
	return p
}

// signal sends sig to the processes, ignoring any that have exited.
func signal(pids []int, sig syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, sig)
	}
}

// stop terminates the server and its descendants, and kills any that do not exit.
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
