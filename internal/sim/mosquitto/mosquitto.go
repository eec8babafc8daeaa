// Package mosquitto runs a throw-away MQTT broker on loopback, and subscribes to it, for demos and tests.
package mosquitto

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/paho"

	"github.com/assay-vision/assay/internal/localport"
)

// ErrNotInstalled says that the program was not found.
var ErrNotInstalled = errors.New(
	"mosquitto is not installed: run scripts/setup.sh mqtt, or name the program in ASSAY_MOSQUITTO",
)

// Broker is a mosquitto process with persistence. It is not safe for concurrent use.
type Broker struct {
	program, dir, addr string
	process            *os.Process
	exited             chan struct{}
}

// Start runs a broker with its files in dir, and waits until it listens. conf contains extra lines for mosquitto.conf.
// Anonymous clients are allowed unless conf forbids them. The caller must call Stop.
func Start(ctx context.Context, dir string, conf ...string) (*Broker, error) {
	b := &Broker{dir: dir}
	for _, name := range []string{"/usr/sbin/mosquitto", "mosquitto", os.Getenv("ASSAY_MOSQUITTO")} {
		if path, err := exec.LookPath(name); err == nil {
			b.program = path
		}
	}
	if b.program == "" {
		return nil, ErrNotInstalled
	}
	port, err := localport.Reserve()
	if err != nil {
		return nil, err
	}
	b.addr = port.Addr()
	lines := append([]string{
		// Stay root if started as root. Otherwise mosquitto would switch to a user that cannot write to dir.
		"user root",
		"persistence true", "set_tcp_nodelay true",
		"listener " + strconv.Itoa(port.Number) + " 127.0.0.1", "allow_anonymous true",
	}, conf...)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	err = os.WriteFile(filepath.Join(dir, "mosquitto.conf"), []byte(strings.Join(lines, "\n")+"\n"), 0o600)
	if err != nil {
		return nil, err
	}
	return b, b.Restart(ctx)
}

// URL returns mqtt://HOST:PORT.
func (b *Broker) URL() string { return "mqtt://" + b.addr }

// Restart starts a stopped broker again, on the same port.
func (b *Broker) Restart(ctx context.Context) error {
	var output bytes.Buffer
	cmd := exec.Command(b.program, "-c", "mosquitto.conf")
	cmd.Dir = b.dir
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	b.process = cmd.Process
	b.exited = exited
	go func() {
		_ = cmd.Wait() // Ignore the exit status, because the captured output explains any failure.
		close(exited)
	}()
	for {
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", b.addr); err == nil {
			return conn.Close()
		}
		select {
		case <-exited:
			return fmt.Errorf("mosquitto did not start: %s", &output)
		case <-ctx.Done():
			b.Kill()
			return ctx.Err()
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// Stop ends the broker with SIGTERM, which lets the broker save its sessions. Stop is idempotent.
func (b *Broker) Stop() {
	// Repeat the signal until the broker exits, because a broker that has only just started may miss it.
	for b.process.Signal(syscall.SIGTERM) == nil {
		select {
		case <-b.exited:
		case <-time.After(time.Second):
		}
	}
	b.Kill()
}

// Kill ends the broker with SIGKILL. Any unsaved state is lost.
func (b *Broker) Kill() {
	_ = b.process.Kill() // Ignore the error, because the process may already have exited.
	<-b.exited
}

// Subscribe subscribes to an MQTT topic filter, and returns once the subscription is active. It passes messages to
// onMessage one at a time, until stop is called or ctx is done. The client uses QoS 1 and a persistent session, and
// reconnects automatically.
func Subscribe(
	ctx context.Context,
	broker, filter string,
	onMessage func(topic string, payload []byte),
) (stop func(), err error) {
	u, err := url.Parse(broker)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	subscribed := make(chan error, 1)
	var subscribing sync.WaitGroup
	cfg := autopaho.ClientConfig{
		ServerUrls:            []*url.URL{u},
		SessionExpiryInterval: 3600,
		ReconnectBackoff:      autopaho.NewConstantBackoff(50 * time.Millisecond),
		AttemptConnection: func(ctx context.Context, _ autopaho.ClientConfig, u *url.URL) (net.Conn, error) {
			// Dial directly, ignoring any proxy that is set in the environment.
			return new(net.Dialer).DialContext(ctx, "tcp", u.Host)
		},
		ConnectPacketBuilder: func(c *paho.Connect, _ *url.URL) (*paho.Connect, error) {
			// Allow only five unacknowledged messages, so that a slow subscriber's backlog stays in the broker.
			c.Properties.ReceiveMaximum = new(uint16(5))
			return c, nil
		},
		OnConnectionUp: func(m *autopaho.ConnectionManager, _ *paho.Connack) {
			subscribing.Go(func() {
				_, err := m.Subscribe(ctx,
					&paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: filter, QoS: 1}}})
				select {
				case subscribed <- err:
				default:
				}
			})
		},
	}
	cfg.ClientID = fmt.Sprint("subscriber-", rand.Uint32())
	cfg.PacketTimeout = time.Minute
	cfg.OnPublishReceived = append(cfg.OnPublishReceived, func(r paho.PublishReceived) (bool, error) {
		onMessage(r.Packet.Topic, r.Packet.Payload)
		return true, nil
	})
	m, err := autopaho.NewConnection(ctx, cfg)
	if err != nil {
		cancel()
		return nil, err
	}
	stop = func() {
		cancel()
		<-m.Done()
		subscribing.Wait()
	}
	select {
	case err = <-subscribed:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		stop()
		return nil, fmt.Errorf("subscribe to %s: %w", filter, err)
	}
	return stop, nil
}
