package childnode

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/assay-vision/assay/internal/addressfile"
)

// ErrEnded means that a node exited while somebody was waiting for it.
var ErrEnded = errors.New("the node ended")

// Process is a child process whose exit can be awaited by several goroutines.
type Process struct {
	cmd    *exec.Cmd
	exited chan struct{}
}

// StartProcess starts a command from an OS thread that lives as long as the child. This matters because Linux sends the
// parent-death signal (Pdeathsig) as soon as that thread exits, even if the parent process is still running.
func StartProcess(cmd *exec.Cmd) (*Process, error) {
	p := &Process{cmd: cmd, exited: make(chan struct{})}
	started := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(p.exited)
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait() // the State method reports the exit status
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", cmd.Path, err)
	}
	return p, nil
}

// String returns the command line.
func (p *Process) String() string { return p.cmd.String() }

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Exited returns a channel that is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// State waits for the exit, and returns how the process ended.
func (p *Process) State() *os.ProcessState {
	<-p.exited
	return p.cmd.ProcessState
}

// Signal sends a signal. It fails if the process has exited.
func (p *Process) Signal(signal os.Signal) error { return p.cmd.Process.Signal(signal) }

// Kill sends SIGKILL and waits for the exit. It does nothing to a process that has exited.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill()
	<-p.exited
}

// Stop sends SIGTERM for a graceful shutdown, and waits for the process to exit. After a minute, it kills the process.
func (p *Process) Stop() {
	_ = p.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
	case <-time.After(drainTimeout):
		p.Kill()
	}
}

// WaitListening waits until the assayd process is listening, and returns its addresses. The error wraps ErrEnded if the
// process exits first.
//
// The addresses normally come from a file that assayd writes in dataDir. The caller must remove any old copy before
// starting the process.
//
// That file is not written if the disk is full. As a fallback, if all ports in `configured` are non-zero,
// WaitListening returns `configured` once its HTTP port answers.
func (p *Process) WaitListening(
	ctx context.Context,
	dataDir string,
	configured addressfile.Addresses,
) (addressfile.Addresses, error) {
	for {
		bound, err := addressfile.Read(dataDir)
		if !errors.Is(err, fs.ErrNotExist) {
			return bound, err
		}
		if hasFixedPorts(configured) && answersHTTP(ctx, configured.HTTP) {
			return configured, nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-p.exited:
			return bound, fmt.Errorf("%w with %v", ErrEnded, p.State())
		case <-ctx.Done():
			return bound, fmt.Errorf("the node does not listen: %w", ctx.Err())
		}
	}
}

func hasFixedPorts(a addressfile.Addresses) bool {
	for _, addr := range []string{a.GRPC, a.HTTP, a.Cluster} {
		if strings.HasSuffix(addr, ":0") {
			return false
		}
	}
	return true
}

// answersHTTP reports whether an HTTP server is listening at addr. Any status counts, because a TLS port answers a
// plain request with 400.
func answersHTTP(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/healthz", nil)
	if err != nil {
		return false
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return false
	}
	_ = response.Body.Close()
	return true
}

// Output collects a process's output. It is safe to read while the process is writing. The zero value is ready to use.
type Output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}
