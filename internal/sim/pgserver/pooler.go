package pgserver

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/localport"
)

// Pooler is a PgBouncer in front of a Server.
type Pooler struct {
	addr   string
	cmd    *exec.Cmd
	exited chan struct{}
}

// poolerConfig is the format string for PgBouncer's configuration. Its arguments are the server's port, the pooler's
// port, the auth file and the pool mode.
const poolerConfig = `[databases]
* = host=127.0.0.1 port=%d
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = scram-sha-256
auth_file = %s
pool_mode = %s
default_pool_size = 90
server_login_retry = 1
`

// StartPooler starts PgBouncer with the given pool_mode, such as "session", and waits until PgBouncer listens. The
// pgbouncer program must be on PATH or named by ASSAY_PGBOUNCER. The caller must close the Pooler before closing s.
func (s *Server) StartPooler(ctx context.Context, mode string) (*Pooler, error) {
	port, err := localport.Reserve()
	if err != nil {
		return nil, err
	}
	base := filepath.Join(s.dir, "pgbouncer-"+strconv.Itoa(port.Number))
	config := fmt.Sprintf(poolerConfig, s.port.Number, port.Number, base+".users", mode)
	if os.Geteuid() == 0 { // PgBouncer refuses to run as root
		config += "user = nobody\n"
	}
	err = errors.Join(os.WriteFile(base+".ini", []byte(config), 0o600),
		os.WriteFile(base+".users", fmt.Appendf(nil, "\"assay\" %q\n", s.password), 0o600))
	if err != nil {
		return nil, err
	}
	installed, _ := exec.LookPath("pgbouncer")
	p := &Pooler{
		addr:   port.Addr(),
		cmd:    exec.Command(cmp.Or(installed, os.Getenv("ASSAY_PGBOUNCER")), base+".ini"),
		exited: make(chan struct{}),
	}
	var log bytes.Buffer
	p.cmd.Stderr = &log
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start PgBouncer: %w: run `scripts/setup.sh check`", err)
	}
	go func() {
		defer close(p.exited)
		_ = p.cmd.Wait() // Ignore the exit status, because the captured log explains any failure.
	}()
	for syncutil.Sleep(ctx, 10*time.Millisecond) {
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", p.addr); err == nil {
			return p, conn.Close()
		}
		select {
		case <-p.exited:
			return nil, fmt.Errorf("PgBouncer exited:\n%s", &log)
		default:
		}
	}
	p.Close()
	return nil, context.Cause(ctx)
}

// Addr returns the pooler's host:port, for use in a URL instead of the server's address.
func (p *Pooler) Addr() string { return p.addr }

// Close kills PgBouncer and waits for the process to exit. Close is idempotent.
func (p *Pooler) Close() {
	_ = p.cmd.Process.Kill() // Ignore the error, because the process may already have exited.
	<-p.exited
}
