package postgres

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// fallbackDelay is how long a host may take to connect before the next one is tried beside it.
	fallbackDelay = 100 * time.Millisecond
	// compareTimeout is how long the other hosts may take after the first has answered, when their timelines are
	// compared.
	compareTimeout = 500 * time.Millisecond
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

// connect returns a session at the first host that is writable and not superseded.
func (t *target) connect(ctx context.Context) (chosen *session, err error) {
	sessions, err := t.openHosts(ctx)
	for _, s := range sessions {
		if s == nil {
			continue
		}
		if chosen == nil {
			refusal := t.fence.admit(s)
			if refusal == nil {
				chosen = s
				continue
			}
			err = errors.Join(refusal, err)
		}
		s.close(ctx)
	}
	if chosen == nil {
		return nil, err
	}
	return chosen, nil
}

// openHosts returns a session or nil for each host, and raises the fence to their positions. pgx would try one host
// after the other, and one that is switched off would use up all of the caller's time.
//
// It returns with the first usable session. But a node that may have missed a failover also waits for the other hosts:
// the first may be the old primary.
func (t *target) openHosts(ctx context.Context) (sessions []*session, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tryAll := make(chan struct{})
	hurry := sync.OnceFunc(func() { close(tryAll) })
	patience := time.Duration(0)
	if t.fence.mayBeBehind() {
		patience = compareTimeout
		hurry()
	}
	sessions = make([]*session, len(t.hosts))
	errs := make([]error, len(t.hosts))
	var attempts sync.WaitGroup
	for i, host := range t.hosts {
		attempts.Go(func() {
			select {
			case <-time.After(time.Duration(i) * fallbackDelay):
			case <-tryAll:
			case <-ctx.Done():
			}
			s, err := t.open(ctx, host)
			if err == nil && t.fence != nil {
				t.fence.Raise(s.position)
			}
			sessions[i] = s
			errs[i] = err
			if err == nil && t.fence.Check(s.position) == nil {
				time.AfterFunc(patience, cancel)
			} else {
				hurry()
			}
		})
	}
	attempts.Wait()
	return sessions, errors.Join(errs...)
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
