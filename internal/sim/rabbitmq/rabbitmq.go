// Package rabbitmq runs a throw-away AMQP 1.0 broker on loopback, for demos and tests.
package rabbitmq

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/Azure/go-amqp"

	"github.com/assay-vision/assay/internal/localport"
)

// ErrNotInstalled means that the RabbitMQ server program was not found.
var ErrNotInstalled = errors.New(
	"there is no RabbitMQ: run scripts/setup.sh brokers, and name its conda environment in ASSAY_RABBITMQ",
)

// supervisor is a shell script that runs RabbitMQ. When standard input closes, the script kills its process group, so
// that nothing outlives the caller. The script also starts Erlang's port mapper, epmd. Otherwise RabbitMQ would start
// epmd as a daemon outside that group.
const supervisor = `epmd & (rabbitmq-server; kill -KILL 0) & read _; kill -KILL 0`

// Broker is a RabbitMQ process.
type Broker struct {
	input  io.Closer
	exited chan struct{}
	output bytes.Buffer // safe to read only after exited is closed
}

// Start runs a broker with its files in dir. The argument definitions declares users and queues in RabbitMQ's JSON
// format. The argument conf contains lines for rabbitmq.conf, and must configure the listeners. The caller must call
// Stop.
func Start(dir, definitions string, conf ...string) (*Broker, error) {
	bin := filepath.Join(os.Getenv("ASSAY_RABBITMQ"), "bin")
	if _, err := os.Stat(filepath.Join(bin, "rabbitmq-server")); err != nil || !filepath.IsAbs(bin) {
		return nil, ErrNotInstalled
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	text := strings.Join(conf, "\n") + "\n"
	text += "distribution.listener.interface = 127.0.0.1\n"
	text += "load_definitions = " + dir + "/definitions.json\n"

	epmd, err1 := localport.Reserve()
	dist, err2 := localport.Reserve()
	err = errors.Join(err1, err2, os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/rabbitmq.conf", []byte(text), 0o600),
		os.WriteFile(dir+"/definitions.json", []byte(definitions), 0o600))
	if err != nil {
		return nil, err
	}
	b := &Broker{exited: make(chan struct{})}
	cmd := exec.Command("setsid", "--wait", "sh", "-c", supervisor)
	cmd.Dir = dir
	cmd.Stdout = &b.output
	cmd.Stderr = &b.output
	cmd.WaitDelay = 5 * time.Second
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "HOME="+dir, "ERL_EPMD_ADDRESS=127.0.0.1",
		"ERL_EPMD_PORT="+strconv.Itoa(epmd.Number),
		"RABBITMQ_CONFIG_FILE="+dir+"/rabbitmq.conf", "RABBITMQ_MNESIA_BASE="+dir,
		"RABBITMQ_LOG_BASE="+dir, "RABBITMQ_ENABLED_PLUGINS_FILE="+dir+"/plugins", "RABBITMQ_NODENAME=assay@localhost",
		"RABBITMQ_DIST_PORT="+strconv.Itoa(dist.Number))
	if b.input, err = cmd.StdinPipe(); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start RabbitMQ: %w", err)
	}
	go func() {
		_ = cmd.Wait() // Ignore the exit status, because the captured output explains any failure.
		close(b.exited)
	}()
	return b, nil
}

// Dial connects to the broker. It retries until the broker has started, which takes several seconds.
func (b *Broker) Dial(ctx context.Context, url string, options *amqp.ConnOptions) (*amqp.Conn, error) {
	for {
		conn, err := amqp.Dial(ctx, url, options)
		if err == nil {
			return conn, nil
		}
		select {
		case <-b.exited:
			return nil, fmt.Errorf("start RabbitMQ: %s", &b.output)
		case <-ctx.Done():
			return nil, fmt.Errorf("connect to RabbitMQ: %w", errors.Join(err, ctx.Err()))
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// Stop kills the broker. Calling Stop more than once is safe.
func (b *Broker) Stop() {
	// Closing standard input makes the supervisor script kill the broker. An error only means that the script has
	// already exited.
	_ = b.input.Close()
	<-b.exited
}
