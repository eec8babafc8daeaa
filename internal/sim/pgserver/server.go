// Package pgserver runs a throw-away PostgreSQL server for demos, tests and fault injection. It uses the PostgreSQL
// programs installed on this machine, and does not depend on package store. The server listens on loopback and requires
// a random password.
// Do not use this package in production. When the calling process exits, the server stops and its data is deleted.
package pgserver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/localport"
)

// Server is a PostgreSQL server. Kill, Restart and Close must not be called concurrently.
type Server struct {
	bin, dir string
	port     *localport.Port
	password string
	settings []string
	attr     *syscall.SysProcAttr

	process  *os.Process // process is nil while the server is not running.
	watchdog *exec.Cmd
	pids     io.WriteCloser // pids is the watchdog's standard input, to which the server's current PID is written.
}

// watchdogScript cleans up after this process exits or is killed. When the script's standard input closes, it stops
// PostgreSQL and deletes the files. Each input line is the server's current PID, or empty if the server has stopped.
// Linux's parent-death signal is no substitute, because it is tied to a thread and would leave the files behind.
const watchdogScript = `pid=; while read -r line; do pid=$line; done
if [ -n "$pid" ]; then kill -QUIT "$pid"; kill -CONT "$pid"; sleep 2; fi
rm -rf "$1"`

// Start creates a server in a temporary directory and waits until the server answers. Each setting has the form
// name=value, as in postgresql.conf. If the caller is root, the server runs as the user "postgres", or else as the user
// "nobody".
func Start(ctx context.Context, settings ...string) (*Server, error) {
	s := &Server{password: rand.Text(), settings: settings}
	return s.start(ctx, nil)
}

// StartReplica starts an asynchronous streaming replica of s, with the same password and settings. The caller must
// close the replica separately.
func (s *Server) StartReplica(ctx context.Context) (*Server, error) {
	replica := &Server{password: s.password, settings: s.settings}
	return replica.start(ctx, s)
}

// Promote turns a replica into a primary. It waits until the promotion is complete or ctx ends. It fails if s is
// already a primary.
func (s *Server) Promote(ctx context.Context) error {
	// Start the promotion without waiting, and poll for completion. A waiting pg_promote keeps a snapshot open, which
	// can block the WAL replay that the promotion needs.
	if err := s.Exec(ctx, "postgres", "SELECT pg_promote(wait => false)"); err != nil {
		return err
	}
	for syncutil.Sleep(ctx, 10*time.Millisecond) {
		if recovering, err := s.Value(ctx, "postgres", "SELECT pg_is_in_recovery()"); err != nil || recovering == "f" {
			return err
		}
	}
	return ctx.Err()
}

// start creates and starts the server. If primary is nil, the server gets an empty database. Otherwise it becomes a
// replica of primary.
func (s *Server) start(ctx context.Context, primary *Server) (_ *Server, err error) {
	if s.bin, err = FindPrograms(); err != nil {
		return nil, err
	}
	if s.dir, err = os.MkdirTemp("", "assay-postgres-"); err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	if err = s.create(ctx, primary); err == nil {
		err = s.Restart(ctx)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start PostgreSQL: %w", err), s.Close())
	}
	return s, nil
}

// FindPrograms returns the folder of PostgreSQL's programs. If PostgreSQL is missing, the error says how to install it.
func FindPrograms() (string, error) {
	if found, _ := filepath.Glob("/usr/lib/postgresql/[1-9][0-9]/bin/initdb"); len(found) > 0 {
		return filepath.Dir(found[len(found)-1]), nil
	}
	path, err := exec.LookPath("initdb")
	if err != nil {
		return "", errors.New(
			"no PostgreSQL server is installed: run `scripts/setup.sh postgres`, or put initdb on PATH",
		)
	}
	return filepath.Dir(path), nil
}

func (s *Server) create(ctx context.Context, primary *Server) (err error) {
	if err := os.WriteFile(s.PasswordFile(), []byte(s.password+"\n"), 0o600); err != nil {
		return err
	}
	if err := os.WriteFile(s.logFile(), nil, 0o600); err != nil {
		return err
	}
	if s.attr, err = unprivileged(s.PasswordFile(), s.logFile(), s.dir); err != nil {
		return err
	}
	watchdog := exec.Command("/bin/sh", "-c", watchdogScript, "assay-postgres-watchdog", s.dir)
	watchdog.SysProcAttr = s.attr
	watchdog.Dir = "/"
	if s.pids, err = watchdog.StdinPipe(); err != nil {
		return err
	}
	if err := watchdog.Start(); err != nil {
		return err
	}
	s.watchdog = watchdog
	if s.port, err = localport.Reserve(); err != nil {
		return err
	}
	cmd := s.Command(ctx, "initdb", "-D", s.DataDir(), "-U", "assay", "--pwfile", s.PasswordFile(),
		"--auth=scram-sha-256", "--encoding=UTF8", "--locale=C", "--no-sync")
	if primary != nil {
		cmd = primary.Command(ctx, "pg_basebackup", "-D", s.DataDir(), "--write-recovery-conf", "--checkpoint=fast",
			"--no-sync")
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: check that all users may enter %s\n%s",
			filepath.Base(cmd.Path), err, os.TempDir(), out)
	}
	return nil
}

// Addr is the server's host:port. It stays reserved until Close, also while the server is down.
func (s *Server) Addr() string { return s.port.Addr() }

// URL returns the connection URL of a database, for use in the setting record.url. A new server already has the
// database "postgres".
func (s *Server) URL(database string) string {
	return "postgres://assay@" + s.Addr() + "/" + database + "?sslmode=disable"
}

// PasswordFile returns the path of the file with the server's password, for use in the setting record.password_file.
func (s *Server) PasswordFile() string { return filepath.Join(s.dir, "password") }

// DataDir returns the server's data directory. Between Kill and Restart, a test may replace the directory with a copy
// that has the same owner. Such copies can be kept in the parent directory.
func (s *Server) DataDir() string { return filepath.Join(s.dir, "data") }

func (s *Server) logFile() string { return filepath.Join(s.dir, "log") }

// Command prepares to run one of PostgreSQL's programs, such as pg_basebackup. The command runs as the same Unix user
// as the server, and its environment points to this server.
func (s *Server) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(s.bin, program), args...)
	cmd.SysProcAttr = s.attr
	cmd.Dir = s.dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC",
		"PGHOST=127.0.0.1", "PGPORT=" + strconv.Itoa(s.port.Number), "PGUSER=assay", "PGPASSWORD=" + s.password,
	}
	return cmd
}

// Exec runs SQL in a database as the superuser.
func (s *Server) Exec(ctx context.Context, database, sql string) error {
	conn, err := s.connect(ctx, database)
	if err != nil {
		return err
	}
	return errors.Join(conn.Exec(ctx, sql).Close(), conn.Close(ctx))
}

// Restart starts the server again with the same data and port, killing any running instance first. It waits until the
// server answers or ctx ends.
func (s *Server) Restart(ctx context.Context) error {
	if err := s.Kill(); err != nil {
		return err
	}
	args := []string{"-D", s.DataDir(), "-h", "127.0.0.1", "-k", ""}
	for _, setting := range s.settings {
		args = append(args, "-c", setting)
	}
	log, err := os.OpenFile(s.logFile(), os.O_WRONLY|os.O_APPEND|noFollow, 0)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := s.Command(context.WithoutCancel(ctx), "postgres", args...)
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		return err
	}
	s.process = cmd.Process
	fmt.Fprintln(s.pids, s.process.Pid)
	for {
		err := s.Exec(ctx, "postgres", "SELECT 1")
		if err == nil {
			return nil
		}
		if reap(s.process) {
			s.markStopped()
			out, _ := os.ReadFile(s.logFile())
			return fmt.Errorf("the server exited:\n%s", out[max(0, len(out)-2000):])
		}
		if !syncutil.Sleep(ctx, 20*time.Millisecond) {
			return fmt.Errorf("%w: the server does not answer: %w", ctx.Err(), err)
		}
	}
}

// Kill aborts all processes of the server without a checkpoint, and waits for them. The next start runs crash recovery.
func (s *Server) Kill() error {
	if s.process == nil {
		return nil
	}
	defer s.markStopped()
	if err := s.process.Signal(syscall.SIGQUIT); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill PostgreSQL: %w", err)
	}
	_, err := s.process.Wait()
	return err
}

func (s *Server) markStopped() {
	s.process = nil
	fmt.Fprintln(s.pids)
}

// Close kills the server and removes its data. It may be called twice.
func (s *Server) Close() error {
	err := s.Kill()
	if s.watchdog != nil {
		err = errors.Join(err, s.pids.Close())
		// Ignore the watchdog's exit status, because RemoveAll below deletes anything that is left.
		_ = s.watchdog.Wait()
		s.watchdog = nil
	}
	if s.port != nil {
		s.port.Release()
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}
