package routing

import (
	"cmp"
	"time"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
)

const (
	// quoteTTL is how long a peer's forecast of its processing time stays valid. After that, the router asks for a new
	// forecast, and relies on the load reported by gossip in the meantime.
	quoteTTL = 100 * time.Millisecond
	// overdueGrace is the minimum extra time to wait for a peer whose answer is overdue.
	overdueGrace = 20 * time.Millisecond
	// maxQuotes limits how many forecasts are cached per peer. Without a limit, the cache would grow with each new
	// recipe revision.
	maxQuotes = 256
)

// workloadKey contains the digests of a recipe and a model, and a line's name. Frames with the same key are assumed to
// take about the same time to inspect. The line matters because its share decides how long its frames wait.
type workloadKey struct{ recipe, model, line string }

func workloadOf(job inspection.Job) workloadKey {
	return workloadKey{job.Recipe.Digest, job.Model.Digest, job.Frame.Key.Line}
}

// backlog tracks the unfinished frames that the router has assigned to one node, local or remote. It measures them by
// how long they will delay later frames.
type backlog struct {
	pending   map[string]time.Duration // pending is the total cost of each line's unanswered frames.
	busyUntil time.Time                // when the node would finish the backlog if it had no other work
}

func (t *backlog) add(line string, cost time.Duration, now time.Time) {
	if t.busyUntil.Before(now) {
		t.busyUntil = now
	}
	if t.pending == nil {
		t.pending = map[string]time.Duration{}
	}
	t.pending[line] += cost
	t.busyUntil = t.busyUntil.Add(cost)
}

func (t *backlog) remove(line string, cost time.Duration) {
	if t.pending[line] > cost {
		t.pending[line] -= cost
		return
	}
	delete(t.pending, line)
	if len(t.pending) == 0 {
		t.busyUntil = time.Time{}
	}
}

// finishTime returns a lower bound on the time that the node needs to finish one more frame of a line. Lines share a
// node equally, so another line's backlog delays the frame at most as much as the line's own backlog does.
func (t *backlog) finishTime(line string, f inspection.Forecast, now time.Time) time.Duration {
	var ahead, overtaken time.Duration
	for _, cost := range t.pending {
		counted := min(cost, t.pending[line]+f.Each)
		ahead += counted
		overtaken += cost - counted
	}
	afterBacklog := t.busyUntil.Sub(now) - overtaken + f.Each
	// Subtract half of one frame's processing time, because the frame being inspected is half done on average.
	afterPending := ahead - f.Takes/2 + f.Each
	return max(f.Done(), afterBacklog, afterPending)
}

// peerState is the router's view of one other node. Router.mu guards it.
type peerState struct {
	member    cluster.Member
	conn      peer      // conn is nil until the router first calls the peer.
	lastReply time.Time // time of the last reply
	// suspended is set after a timeout or a failed call. The peer then gets no frames until it replies again.
	suspended bool
	backlog   backlog
	link      link
	// totalSent is the sum of the estimated processing times of all frames ever forwarded to the peer.
	totalSent time.Duration
	quotes    map[workloadKey]*quote
}

// quote is a peer's latest forecast of how soon it could finish a frame with a given recipe and model.
type quote struct {
	forecast inspection.Forecast
	// best has the shortest times of all forecasts that the peer has made on its present devices.
	best       inspection.Forecast
	replied    bool              // replied is true once the peer has replied, even if it had no forecast.
	devices    cluster.DeviceSet // the peer's devices at the time of the forecast
	receivedAt time.Time
	// totalSentThen is the value of peerState.totalSent when the forecast arrived. It is used to work out how much work
	// the peer has been given since.
	totalSentThen time.Duration
	// decoding is the part of `forecast` that a reduced image saves the peer. It is measured if hasDecoded is true.
	decoding   time.Duration
	hasDecoded bool
	wholeUntil time.Time // The peer gets no reduced image before wholeUntil.
	// readyAtRefusal is the ReadySet that the peer was advertising when it answered "model not ready". The router does
	// not try the peer again until that set changes.
	readyAtRefusal cluster.ReadySet
	refused        bool
	// probes limits how often the peer is asked for a new forecast. Each recipe has its own limit, so that a busy
	// recipe cannot starve the others.
	probes probeLimit
}

// askedAt returns when the peer last sent a forecast or was asked for one.
func (q *quote) askedAt() time.Time {
	if q.receivedAt.After(q.probes.last) {
		return q.receivedAt
	}
	return q.probes.last
}

// probeLimit limits the rate of probes, which ask a peer for a new forecast. Only one probe may be in flight, and
// probes are due at most once per quoteTTL.
type probeLimit struct {
	last     time.Time
	inFlight bool
}

func (l *probeLimit) due(now time.Time) bool { return now.Sub(l.last) >= quoteTTL }

// quoteFor returns the peer's quote (its cached forecast) for a recipe and model, creating it if needed. A new quote
// lists this node's devices, because an unknown peer is assumed to be as fast as this node.
func (p *peerState) quoteFor(k workloadKey, local Engine) *quote {
	q := p.quotes[k]
	if q == nil {
		if len(p.quotes) >= maxQuotes {
			clear(p.quotes)
		}
		q = &quote{devices: cluster.NewDeviceSet(local.Devices())}
		p.quotes[k] = q
	}
	return q
}

// accepts reports whether the peer is expected to accept the job, based on its metadata and its last refusal.
func (p *peerState) accepts(job inspection.Job, q *quote) bool {
	m := &p.member
	return m.Protocol == inspection.Protocol && m.GRPC != "" && !m.Draining && m.Ready.Has(job) &&
		!(q.refused && q.readyAtRefusal == m.Ready)
}

// declines reports whether the peer's forecast says that it would decline a frame of the given origin.
func (q *quote) declines(origin inspection.Origin) bool {
	return origin == inspection.OriginGuest && q.forecast.LimitsGuests && q.forecast.GuestRoom <= 0
}

// hasOtherDevices reports whether the peer's devices have changed since the forecast in q, for example because a GPU
// failed. The forecast is then useless, because a GPU may be many times faster than the CPU.
func (p *peerState) hasOtherDevices(q *quote) bool {
	return p.member.Devices != "" && p.member.Devices != q.devices
}

// forecast estimates when the peer would finish one more frame. The argument `local` is this node's own forecast. A
// peer that has not sent a forecast yet is assumed to be as fast as this node.
func (p *peerState) forecast(q *quote, local inspection.Forecast, now time.Time) inspection.Forecast {
	f := q.forecast
	age := now.Sub(q.receivedAt)
	switch {
	case age >= quoteTTL:
		if !f.Known() {
			f = local
		}
		f.Wait = p.member.Load.Wait
	// The peer had a queue when it made the forecast. Bring the waiting time up to date: add the work that we have sent
	// it since, and subtract the time elapsed.
	case f.Wait > 0:
		f.Wait = max(f.Wait+p.totalSent-q.totalSentThen-age, 0)
	}
	return f
}

// recordForecast caches the forecast from a peer's reply in q. The reply proves that the peer is alive, so a suspended
// peer may receive frames again. The result is true if the peer's place in the ranking may have changed.
func (p *peerState) recordForecast(q *quote, f inspection.Forecast, now time.Time) (rankChanged bool) {
	p.lastReply = now
	p.suspended = false
	wasNew := !q.replied
	previous := q.best
	q.replied = true
	if p.hasOtherDevices(q) {
		q.devices = p.member.Devices
		q.forecast = inspection.Forecast{}
		q.best = inspection.Forecast{}
		q.receivedAt = time.Time{}
	}
	if f.Known() {
		best := cmp.Or(q.best, f)
		q.best = inspection.Forecast{Takes: min(best.Takes, f.Takes), Each: min(best.Each, f.Each)}
		q.forecast = f
		q.receivedAt = now
		q.totalSentThen = p.totalSent
	}
	return wasNew || q.best != previous
}

// recordRefusal notes that a peer answered "model not ready" while advertising the recipes in `ready`. The router then
// skips the peer until that set changes. Other reasons are ignored.
func (q *quote) recordRefusal(reason inspection.Reason, ready cluster.ReadySet) {
	if reason == inspection.ReasonModelNotReady {
		q.readyAtRefusal = ready
		q.refused = true
	}
}
