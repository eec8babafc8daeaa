// Package slowlink simulates a network cable of a limited rate, as a TCP proxy that needs no privileges.
//
// To put a node behind such a link, give it a second loopback address in cluster.advertise and listen.cluster, and start
// a Link at that address. Other nodes then call the node through the Link.
package slowlink

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
)

// Link is a running proxy. Like a full-duplex cable, it has the same rate in each direction, and all connections share
// that rate.
type Link struct {
	stop  context.CancelFunc
	wg    sync.WaitGroup
	bytes atomic.Int64
}

// Start accepts connections at `host` and at the port of `target`, and passes them on to target, which is a host:port.
// The caller must close the Link.
func Start(ctx context.Context, host, target string, megabitsPerSecond float64) (*Link, error) {
	_, port, err := net.SplitHostPort(target)
	if err != nil {
		return nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	l := &Link{stop: stop}
	out := &direction{nanosPerByte: 8000 / megabitsPerSecond}
	back := &direction{nanosPerByte: out.nanosPerByte}
	l.wg.Go(func() {
		for {
			caller, err := listener.Accept()
			if err != nil {
				return
			}
			callee, err := new(net.Dialer).DialContext(ctx, "tcp", target)
			if err != nil {
				_ = caller.Close()
				continue
			}
			open, hangUp := context.WithCancel(ctx)
			context.AfterFunc(open, func() {
				_ = caller.Close()
				_ = callee.Close()
			})
			l.wg.Go(func() { l.carry(open, out, callee, caller, hangUp) })
			l.wg.Go(func() { l.carry(open, back, caller, callee, hangUp) })
		}
	})
	return l, nil
}

// Bytes returns how many bytes the link has carried in both directions together, without the headers of TCP and IP.
func (l *Link) Bytes() int64 { return l.bytes.Load() }

// Close ends all connections, and waits for the proxy to stop.
func (l *Link) Close() {
	l.stop()
	l.wg.Wait()
}

func (l *Link) carry(ctx context.Context, d *direction, to io.Writer, from io.Reader, hangUp func()) {
	defer hangUp()
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if wait := d.book(n); wait > 0 && !syncutil.Sleep(ctx, wait) {
			return
		}
		l.bytes.Add(int64(n))
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// direction is one direction of a link.
type direction struct {
	nanosPerByte float64

	mu     sync.Mutex
	freeAt time.Time
}

// book reserves the time for some bytes, and returns how long it takes until they have arrived.
func (d *direction) book(bytes int) time.Duration {
	// A sleep ends a little late. The link may make up for that, because it would otherwise stay below its rate.
	const catchUp = time.Millisecond
	d.mu.Lock()
	defer d.mu.Unlock()
	if earliest := time.Now().Add(-catchUp); d.freeAt.Before(earliest) {
		d.freeAt = earliest
	}
	d.freeAt = d.freeAt.Add(time.Duration(float64(bytes) * d.nanosPerByte))
	return time.Until(d.freeAt)
}
