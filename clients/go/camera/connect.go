package camera

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// run keeps the stream connected until it is closed.
func (s *Stream) run() {
	defer close(s.done)
	defer s.retiringLinks.Wait()
	backoff := s.cfg.BackoffMin
	for s.hasWork() {
		gotAnswer := false
		for l := s.connect(); l != nil; {
			l, gotAnswer = s.serve(l)
		}
		if gotAnswer { // The last connection worked, so reconnect without delay.
			backoff = s.cfg.BackoffMin
			continue
		}
		// Back off exponentially. The jitter stops all cameras from reconnecting at once after their node fails.
		if !syncutil.Sleep(s.ctx, backoff/2+rand.N(backoff/2+1)) {
			return
		}
		backoff = min(2*backoff, s.cfg.BackoffMax)
		if _, b := s.Belt(""); b != nil {
			backoff = min(backoff, maxBeltBackoff)
		}
	}
}

// hasWork reports whether the stream is still open or has anything left to send.
func (s *Stream) hasWork() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ctx.Err() == nil && !(s.closed && s.drained())
}

// connect tries every address once, in order, and returns the first link to a node that is ready, or nil. If no node is
// ready and the stream has waited ReadyWait, it returns a link to the first node that is still loading the recipe.
func (s *Stream) connect() *link {
	var errs []error
	var loading []string
	permanentRefusals := 0
	addrs := s.addresses()
	for _, addr := range addrs {
		l, err := s.dial(s.ctx, addr)
		if err == nil {
			l = s.preferHolder(l)
		}
		if err == nil && !s.acceptLink(l) {
			err = fmt.Errorf("connect to %s: recipe %s: %w", addr, s.cfg.Recipe, inspection.ErrNotReady)
			l.close(err)
			loading = append(loading, addr)
		}
		if err == nil {
			return l
		}
		if s.ctx.Err() != nil {
			return nil
		}
		errs = append(errs, err)
		if isPermanentRefusal(err) {
			permanentRefusals++
		}
	}
	if len(loading) > 0 && s.readyWaitOver() {
		l, err := s.dial(s.ctx, loading[0])
		if err == nil {
			return s.preferHolder(l)
		}
		errs = append(errs, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastErr = errors.Join(errs...)
	s.refused = permanentRefusals == len(addrs)
	// A camera over a belt tries several times a second, which must not flood the log.
	if s.limitsFor(s.cfg.Recipe).belt == nil || time.Since(s.belt.warnedAt) >= s.cfg.BackoffMax {
		s.belt.warnedAt = time.Now()
		s.log.Warn("no node can be reached; frames are kept and answered by the camera's own fallback",
			"error", s.lastErr, "kept", len(s.frames))
	}
	s.broadcast()
	return nil
}

// ownRecipe looks up the stream's recipe in a node's Welcome message. It returns nil if the node does not have the
// recipe.
func (s *Stream) ownRecipe(w *assayv1.Welcome) *assayv1.RecipeSummary {
	if s.cfg.Recipe == "" {
		return w.GetAssigned().GetRecipe()
	}
	for _, r := range w.GetRecipes() {
		if r.GetName() == s.cfg.Recipe {
			return r
		}
	}
	return nil
}

// canJudge reports whether a node's Welcome shows the stream's recipe as ready. It also returns true if the stream has
// no recipe, since each frame then names its own.
func (s *Stream) canJudge(w *assayv1.Welcome) bool {
	r := s.ownRecipe(w)
	return r.GetReady() || r == nil && s.cfg.Recipe == ""
}

// acceptLink reports whether to use a newly opened connection. It refuses a node that is still loading the recipe.
//
// It accepts a node that does not know the recipe, because waiting would not help. That node will record the error.
func (s *Stream) acceptLink(l *link) bool {
	if r := s.ownRecipe(l.welcome); r == nil || r.GetReady() {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peers = l.welcome.GetPeers() // Remember the other nodes, because one of them may have the recipe ready.
	if s.notReadySince.IsZero() {
		s.notReadySince = time.Now()
	}
	return false
}

// readyWaitOver reports whether ReadyWait has passed since acceptLink first refused a node.
func (s *Stream) readyWaitOver() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.notReadySince) >= s.cfg.ReadyWait
}

// addresses returns the node addresses to try, in order: the configured addresses, then those learned from a node. A
// node that has stopped responding goes last, because dialling it takes the whole ConnectTimeout.
func (s *Stream) addresses() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	addrs := slices.Clone(s.cfg.Addrs)
	for _, p := range s.peers {
		if p != "" && !slices.Contains(addrs, p) {
			addrs = append(addrs, p)
		}
	}
	if i := slices.Index(addrs, s.unresponsiveAddr); i >= 0 {
		addrs = append(slices.Delete(addrs, i, i+1), s.unresponsiveAddr)
	}
	return addrs
}

// isPermanentRefusal reports whether a node refused the stream with a status that a retry cannot change.
func isPermanentRefusal(err error) bool {
	var s interface{ GRPCStatus() *status.Status }
	if !errors.As(err, &s) {
		return false
	}
	switch s.GRPCStatus().Code() {
	case codes.InvalidArgument,
		codes.FailedPrecondition,
		codes.Unimplemented,
		codes.PermissionDenied,
		codes.Unauthenticated:
		return true
	default:
		return false
	}
}

// serve sends frames over l until l ends or a better node is found. In the second case it returns the connection to
// that node, and lets the frames in flight on l finish in the background. gotAnswer is false if l ended without ever
// answering.
func (s *Stream) serve(l *link) (next *link, gotAnswer bool) {
	s.attachLink(l)
	l.work.Go(func() { s.write(l) })
	if s.cfg.Fault != nil || s.cfg.Settings != nil {
		l.work.Go(func() { s.reportState(l) })
	}
	l.ended = make(chan error, 1)
	l.work.Go(func() { l.ended <- s.read(l) })

	home := s.startFailback(l)
	next = s.monitor(l, home.found)
	home.stop()
	if next != nil {
		s.retire(l)
		s.retiringLinks.Go(func() { s.monitor(l, nil) })
		return next, true
	}
	return home.takePending(), l.answered
}

// monitor watches link l for timeouts, until l ends or a link to a better node arrives on `found`. If l ends, it cleans
// up and returns nil. Otherwise it returns the new link and leaves l open.
func (s *Stream) monitor(l *link, found <-chan *link) (home *link) {
	interval := min(s.cfg.Stall/4, time.Second)
	if heartbeat := proto.ToDuration(l.welcome.GetHeartbeatInterval()); heartbeat > 0 {
		interval = min(interval, heartbeat/2)
	}
	interval = max(interval, time.Millisecond)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case err := <-l.ended:
			l.close(err)
			l.work.Wait()
			s.detachLink(l, err)
			return nil
		case <-ticker.C:
			s.checkLiveness(l, interval)
		case home = <-found:
			return home
		}
	}
}

// attachLink makes l the connection over which the stream sends frames.
func (s *Stream) attachLink(l *link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.link = l
	s.refused = false
	s.lastErr = nil
	s.notReadySince = time.Time{}
	s.unresponsiveAddr = ""
	s.stats.Connects++
	s.applyWelcome(l.welcome)
	if s.stats.Connects == 1 {
		s.withdrawWholeFrames()
	}
	s.log.Info("connected", "node", l.welcome.GetNode(), "addr", l.addr, "credits", l.credits)
	s.broadcast()
}

// detachLink cleans up after a connection has closed. Frames and reports that the node had not yet answered are queued
// to be sent again.
func (s *Stream) detachLink(l *link, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.failBoxRequests()
	n := 0
	for _, pending := range s.frames {
		if pending.link == l {
			s.requeue(pending)
			n++
		}
	}
	if s.link == l {
		s.link = nil
		s.reports.requeueOlderThan(0)
	}
	if errors.Is(err, errSilent) || errors.Is(err, errStalled) {
		s.unresponsiveAddr = l.addr
	}
	if !(s.closed && s.drained()) && !errors.Is(err, errFailback) {
		s.lastErr = fmt.Errorf("connection to %s: %w", l.addr, err)
		s.log.Warn("connection lost",
			"node", l.welcome.GetNode(), "addr", l.addr, "error", err, "frames_without_answer", n)
	}
	s.broadcast()
}

var (
	errStalled  = errors.New("a frame had no answer long after its deadline")
	errSilent   = errors.New("the node sent no heartbeat")
	errFailback = errors.New("going home")
)

// maxMissedHeartbeats is how many heartbeat intervals a node may stay silent before the stream disconnects.
const maxMissedHeartbeats = 4

// checkLiveness runs once per interval, and closes the connection if the node has stopped responding. It also resends
// any reports, such as of lost frames, that the node has not acknowledged within reportRetry.
func (s *Stream) checkLiveness(l *link, interval time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reports.requeueOlderThan(reportRetry)
	if len(s.reports.waiting) > 0 {
		s.broadcast()
	}
	// Measure the node's silence in ticks rather than by the clock. Time that this process spends suspended then does
	// not count against the node.
	l.silentChecks++
	heartbeat := proto.ToDuration(l.welcome.GetHeartbeatInterval())
	if heartbeat > 0 && time.Duration(l.silentChecks)*interval > maxMissedHeartbeats*heartbeat {
		l.cancel(errSilent)
		return
	}
	now := time.Now()
	for _, overdue := range l.inFlight {
		if now.After(overdue) {
			l.cancel(errStalled)
			return
		}
	}
}

// retire stops sending frames over l. The connection closes once all frames in flight have been answered.
func (s *Stream) retire(l *link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.retiring = true
	l.closeIfDrained()
	s.broadcast()
}

// closeIfDrained ends the connection if it has been replaced and has no more frames in flight. The caller must hold
// Stream.mu.
func (l *link) closeIfDrained() {
	if l.retiring && len(l.inFlight)+len(l.boxRequests) == 0 {
		l.cancel(errFailback)
	}
}

// failback is a background search for a better node than the current one. If the search succeeds, the new connection is
// sent on the channel `found`.
type failback struct {
	found chan *link
	stop  func()        // cancels the search and any dial in progress
	done  chan struct{} // closed when the search has ended
}

// nodeCheck is how often a stream checks that its node can still inspect and record frames. If the check fails, the
// stream tries the other nodes at intervals of failoverRetry.
const (
	nodeCheck     = 100 * time.Millisecond
	failoverRetry = time.Second
)

// startFailback starts a background search for a better node than the one that l is connected to:
//   - If that node cannot inspect or record frames, it tries all the others.
//   - If the station is leased to a node, it looks for the lease holder.
//   - Otherwise it tries Addrs[0] about every HomeRetry.
func (s *Stream) startFailback(l *link) failback {
	h := failback{found: make(chan *link, 1), done: make(chan struct{})}
	ctx, stop := context.WithCancel(s.ctx)
	h.stop = stop
	homeDue := func() <-chan time.Time {
		if s.cfg.HomeRetry == 0 || l.addr == s.cfg.Addrs[0] {
			return nil
		}
		return time.After(s.cfg.HomeRetry/2 + rand.N(s.cfg.HomeRetry/2+1))
	}
	go func() {
		defer close(h.done)
		var next *link
		for home, check := homeDue(), time.After(0); next == nil; {
			select {
			case <-ctx.Done():
				return
			case <-home:
				if l.holder.Load().StationHolder == nil {
					next = s.firstHealthy(ctx, s.cfg.Addrs[:1], nil)
				}
				home = homeDue()
			case <-check:
				if check = time.After(nodeCheck); l.cannotRecord.Load() || l.cannotJudge.Load() {
					others := slices.DeleteFunc(s.addresses(), func(addr string) bool {
						return addr == l.addr
					})
					next = s.firstHealthy(ctx, others, nil)
					check = time.After(failoverRetry)
				} else if news := l.holder.Load(); news.inDoubt() {
					next = s.findHolder(ctx, l, news)
				}
			}
		}
		h.found <- next
	}()
	return h
}

// firstHealthy dials addrs in order, and returns a connection to the first node that can both inspect and record
// frames, or nil if there is none.
//
// To search for the station's lease holder, pass the current connection as holderFor. A node is then accepted only if
// it confirms that it has the lease, and redirects to other nodes are followed.
//
// Redirects to the current node are not followed. During a database outage, a node accepts frames only on a camera's
// newest connection, so a second connection could disable the current one.
func (s *Stream) firstHealthy(ctx context.Context, addrs []string, holderFor *link) *link {
	needsLease := holderFor != nil
	for i := 0; i < len(addrs); i++ {
		l, err := s.dial(ctx, addrs[i])
		if err != nil {
			continue
		}
		holder := l.welcome.GetHolder()
		records := !l.welcome.GetCannotRecord() && !l.welcome.GetDatabaseUnreachable()
		if !l.cannotJudge.Load() && records && (!needsLease || holder.GetConfirmed()) {
			return l
		}
		if needsLease && l.welcome.GetNode() == holderFor.welcome.GetNode() {
			holderFor.aliases = append(holderFor.aliases, l.addr)
		}
		named := holder.GetAddress()
		otherHolder := needsLease && named != "" && holder.GetNode() != holderFor.welcome.GetNode()
		if otherHolder && !slices.Contains(addrs, named) {
			addrs = append(slices.Clip(addrs), named)
		}
		l.close(inspection.ErrNotReady)
	}
	return nil
}

// takePending waits for the search for a better node to stop. It returns any link that the search opened just before
// stopping, or nil.
func (h failback) takePending() *link {
	<-h.done
	select {
	case l := <-h.found:
		return l
	default:
		return nil
	}
}
