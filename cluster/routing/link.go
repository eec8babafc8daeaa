package routing

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// A link that has not been measured is assumed to be gigabit Ethernet, which needs about 10 ns for a byte.
	assumedNanosPerByte = 10.0
	minLatency          = time.Millisecond
	// A link counts as slow, and is tested again now and then, if it needs more than slowNanosPerByte.
	slowNanosPerByte = 1.5 * assumedNanosPerByte
	// largeTransfer is the number of bytes from which a transfer's time says more about the link than about the two
	// nodes' schedulers.
	largeTransfer = 128 << 10
	// rateMemory sets the weight of one transfer in the moving average of a link's rate. A transfer of this many bytes
	// has the same weight as all earlier ones together.
	rateMemory = 1 << 20
	// linkTestBytes is the size of the padding that a link test sends. It takes 4 ms at 1 Gbit/s, and 84 ms at 50 Mbit/s.
	linkTestBytes = 512 << 10
	// A link that has just become slow is tested after firstRetest, because the cause may have been a short stall. The
	// pause doubles with each test, up to lastRetest.
	firstRetest = 250 * time.Millisecond
	lastRetest  = 10 * time.Second
)

// link is the router's model of the network connection to one peer: a first-in, first-out queue with a measured rate.
// See ADR 0029. Router.mu guards it.
type link struct {
	roundTrip    time.Duration // roundTrip is the network time of a request without an image.
	nanosPerByte float64
	measuredAt   time.Time // measuredAt is the end of the last large transfer, or zero.
	retestAfter  time.Duration
	// doubted is true if the peer fell silent during a large transfer. A link that has become slow looks just like that,
	// so the peer gets no large frame until a test has measured the link.
	doubted bool
	testing bool

	unanswered int // unanswered is the total size of the requests in flight.
	// queued is the estimated number of bytes that were still on their way at the time queuedAt.
	queued   float64
	queuedAt time.Time
}

func newLink() link {
	return link{roundTrip: minLatency, nanosPerByte: assumedNanosPerByte, retestAfter: firstRetest}
}

// transfer is one request's use of a link.
type transfer struct {
	bytes int
	ahead float64 // ahead is the estimated number of bytes that the request had to wait for.
}

// onTheWay estimates how many of the bytes that were sent have not reached the peer yet.
func (l *link) onTheWay(now time.Time) float64 {
	left := l.queued - float64(now.Sub(l.queuedAt))/l.nanosPerByte
	return min(max(left, 0), float64(l.unanswered))
}

// timeFor returns how long the link is occupied by the given number of bytes.
func (l *link) timeFor(bytes float64) time.Duration { return time.Duration(bytes * l.nanosPerByte) }

// latency returns the expected network time of a request that is sent now, including the way back.
func (l *link) latency(bytes int, now time.Time) time.Duration {
	return max(minLatency, l.roundTrip+l.timeFor(l.onTheWay(now)+float64(bytes)))
}

func (l *link) megabitsPerSecond() float64 { return 8000 / l.nanosPerByte }

// begin adds a request to the link's queue. Call end when the request has been answered or has failed.
func (l *link) begin(bytes int, now time.Time) transfer {
	t := transfer{bytes: bytes, ahead: l.onTheWay(now)}
	l.queued = t.ahead + float64(bytes)
	l.queuedAt = now
	l.unanswered += bytes
	return t
}

func (l *link) end(t transfer) { l.unanswered -= t.bytes }

// observeRoundTrip records the network time of a request without an image. It follows the minimum, and rises only
// slowly, because most long round trips have waited for something else, such as a TLS handshake or a frame.
func (l *link) observeRoundTrip(took time.Duration) {
	l.roundTrip = min(max(took, 0), l.roundTrip*9/8+10*time.Microsecond)
}

// observe records the network time of a frame.
func (l *link) observe(t transfer, took time.Duration, now time.Time) {
	sample := l.nanosPerByteOf(t, took)
	if t.bytes < largeTransfer {
		const outlierFactor = 4
		sample = min(sample, outlierFactor*l.nanosPerByte)
	} else {
		l.measuredAt = now
	}
	if sample > 2*l.nanosPerByte && t.bytes >= largeTransfer {
		l.retestAfter = firstRetest
	}
	l.nanosPerByte += (sample - l.nanosPerByte) * float64(t.bytes) / float64(t.bytes+rateMemory)
}

// observeTest replaces the link's rate by the result of a test.
func (l *link) observeTest(t transfer, took time.Duration, now time.Time) {
	sample := l.nanosPerByteOf(t, took)
	l.retestAfter = min(2*l.retestAfter, lastRetest)
	if sample > 2*l.nanosPerByte {
		l.retestAfter = firstRetest
	}
	l.nanosPerByte = sample
	l.measuredAt = now
	l.doubted = false
}

func (l *link) nanosPerByteOf(t transfer, took time.Duration) float64 {
	const fastest = 0.08 // 100 Gbit/s
	return max(float64(took-l.roundTrip)/max(float64(t.bytes)+t.ahead, 1), fastest)
}

// needsTest reports whether the link should be measured for frames of the given size. A slow link gets no frames, so
// only a test can show that it has recovered.
func (l *link) needsTest(bytes int, now time.Time) bool {
	isNew := l.measuredAt.IsZero() && bytes >= largeTransfer
	isSlow := l.nanosPerByte > slowNanosPerByte && l.timeFor(float64(bytes)) > 2*minLatency
	return l.doubted || l.unanswered == 0 && (isNew || isSlow && now.Sub(l.measuredAt) >= l.retestAfter)
}

// testLink measures the link to p in the background, if that is due. It sends padding, so no part depends on the result.
// Routine tests run one at a time, because they would share this node's own cable. The caller must hold r.mu.
func (r *Router) testLink(k *ranking, p *peerState, bytes int, now time.Time) {
	l := &p.link
	if r.closed || l.testing || !l.needsTest(bytes, now) || !l.doubted && (r.linkTests > 0 || p.suspended) {
		return
	}
	l.testing = true
	r.linkTests++
	k.probes++
	conn := p.conn
	r.wg.Go(func() {
		r.runLinkTest(conn, l)
		r.mu.Lock()
		defer r.mu.Unlock()
		l.testing = false
		r.linkTests--
		k.probes--
		k.probeEnds.Notify()
	})
}

func (r *Router) runLinkTest(conn peer, l *link) {
	send := func(bytes int) (took time.Duration, timedOut bool, err error) {
		ctx, cancel := context.WithTimeout(r.ctx, probeTimeout)
		defer cancel()
		start := time.Now()
		err = inspection.CatchPanic(func() error { return conn.sendPadding(ctx, bytes) })
		return time.Since(start), time.Since(start) >= probeTimeout, err
	}
	// The first request has no padding. It opens the connection, and shows that the peer is alive.
	roundTrip, _, err := send(0)
	if err != nil {
		return
	}
	r.mu.Lock()
	l.observeRoundTrip(roundTrip)
	if l.unanswered >= linkTestBytes && !l.doubted { // A frame has been sent meanwhile, and will measure the link.
		r.mu.Unlock()
		return
	}
	t := l.begin(linkTestBytes, time.Now())
	r.mu.Unlock()
	took, timedOut, err := send(linkTestBytes)
	r.mu.Lock()
	defer r.mu.Unlock()
	l.end(t)
	if err == nil || timedOut {
		l.observeTest(t, took, time.Now())
	}
}
