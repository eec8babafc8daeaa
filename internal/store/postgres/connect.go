package postgres

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// fallbackDelay is how long a host may take to connect before the next one is tried beside it.
	fallbackDelay = 100 * time.Millisecond
	// ackTimeout ends a connection whose machine acknowledges nothing. A slow query does not count as silence.
	ackTimeout = 3 * time.Second
)

// dial opens a socket that notices a dead machine, also while it is idle in a pool.
func dial(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{
		KeepAliveConfig: net.KeepAliveConfig{
			Enable:   true,
			Idle:     time.Second,
			Interval: time.Second,
			Count:    2,
		},
		Control: setAckTimeout,
	}
	return d.DialContext(ctx, network, addr)
}

// connect returns a connection to the first host that is writable. pgx would try one after the other, and a host that
// is switched off would use up all of the caller's time.
func connect(ctx context.Context, cfg *pgx.ConnConfig) (conn *pgx.Conn, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type attempt struct {
		conn *pgx.Conn
		err  error
	}
	hosts := byHost(cfg)
	attempts := make(chan attempt)
	for i, host := range hosts {
		go func() {
			syncutil.Sleep(ctx, time.Duration(i)*fallbackDelay)
			c, err := pgx.ConnectConfig(ctx, host)
			attempts <- attempt{c, err}
		}()
	}
	for range hosts {
		switch a := <-attempts; {
		case a.err != nil:
			err = errors.Join(err, a.err)
		case conn == nil:
			conn = a.conn
			cancel()
		default:
			_ = a.conn.Close(ctx) // the socket is closed in any case
		}
	}
	if conn == nil {
		return nil, err
	}
	return conn, nil
}

// byHost splits a configuration. The attempts at one host, with and without TLS, stay in their order.
func byHost(cfg *pgx.ConnConfig) (hosts []*pgx.ConnConfig) {
	var last *pgx.ConnConfig
	for _, a := range append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}}, cfg.Fallbacks...) {
		if last != nil && last.Host == a.Host && last.Port == a.Port {
			last.Fallbacks = append(last.Fallbacks, a)
			continue
		}
		last = cfg.Copy()
		last.Host = a.Host
		last.Port = a.Port
		last.TLSConfig = a.TLSConfig
		last.Fallbacks = nil
		hosts = append(hosts, last)
	}
	return hosts
}
