package camera

import (
	"cmp"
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
)

// run keeps the stream connected until it is closed.
func (s *Stream) run() {
	defer close(s.done)
	defer s.retiringLinks.Wait()
	backoff := s.cfg.BackoffMin
	for s.hasWork() {
		useful := false
		for l := s.connect(); l != nil; {
			l, useful = s.serve(l)
		}
		if useful { // it worked until now: try at once
			backoff = s.cfg.BackoffMin
			continue
		}
		// The upper half at random: cameras that lost one node do not come back as one.
		if !syncutil.Sleep(s.ctx, backoff/2+rand.N(backoff/2+1)) {
			return
		}
		backoff = min(2*backoff, s.cfg.BackoffMax)
	}
}

// hasWork reports whether there is, or may come, anything to do.
func (s *Stream) hasWork() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ctx.Err() == nil && !(s.closed && s.drained())
}

// connect tries every address once, home first, and returns the first link, or nil.
func (s *Stream) connect() *link {
	var errs []error
	lasting := 0
	addrs := s.addresses()
	for _, addr := range addrs {
		l, err := s.dial(s.ctx, addr)
		if err == nil && !s.acceptLink(l) {
			err = fmt.Errorf("connect to %s: recipe %s: %w", addr, s.cfg.Recipe, inspection.ErrNotReady)
			l.close(err)
		}
		if err == nil {
			return l
		}
		if s.ctx.Err() != nil {
			return nil
		}
		errs = append(errs, err)
		if isPermanentRefusal(err) {
			lasting++
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastErr = errors.Join(errs...)
	s.refused = lasting == len(addrs)
	s.log.Warn(
		"no node can be reached; frames are kept and answered by the camera's own fallback",
		"error",
		s.lastErr,
		"kept",
		len(s.frames),
	)
	s.broadcast()
	return nil
}

// modelReady reports whether a node says that it will judge the stream's frames. A recipe that it does not know will
// not become ready: the node records that.
func (s *Stream) modelReady(l *link) bool {
	recipe := cmp.Or(s.cfg.Recipe, l.welcome.GetAssigned().GetRecipe().GetName())
	for _, r := range l.welcome.GetRecipes() {
		if r.GetName() == recipe && !r.GetReady() {
			return false
		}
	}
	return true
}

// acceptLink reports whether a node is warm, or nodes that are not were passed over for long enough.
func (s *Stream) acceptLink(l *link) bool {
	warm := s.modelReady(l)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case warm:
		return true
	case s.notReadySince.IsZero():
		s.notReadySince = time.Now()
	}
	return time.Since(s.notReadySince) >= s.cfg.ReadyWait
}

// addresses returns the configured nodes, then the peers that a node named. One that hangs comes last: it takes the
// connection, and no more, for as long as ConnectTimeout allows.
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

// isPermanentRefusal reports whether a node said no in a way that waiting does not fix.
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

// serve works on one link until it ends, or until there is a link to home that takes its place; the old one then brings
// its last answers beside the new one. useful says that it has brought an answer.
func (s *Stream) serve(l *link) (next *link, useful bool) {
	s.attachLink(l)
	l.work.Go(func() { s.write(l) })
	if s.cfg.Fault != nil {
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

// monitor looks after a link until it ends, and puts it away then, or until the way home is found.
func (s *Stream) monitor(l *link, found <-chan *link) (home *link) {
	every := min(s.cfg.Stall/4, time.Second)
	if promised := proto.ToDuration(l.welcome.GetHeartbeatInterval()); promised > 0 {
		every = min(every, promised/2)
	}
	every = max(every, time.Millisecond)
	look := time.NewTicker(every)
	defer look.Stop()
	for {
		select {
		case err := <-l.ended:
			l.close(err)
			l.work.Wait()
			s.detachLink(l, err)
			return nil
		case <-look.C:
			s.checkLiveness(l, every)
		case home = <-found:
			return home
		}
	}
}

// attachLink makes l the stream's link.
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
	s.log.Info("connected", "node", l.welcome.GetNode(), "addr", l.addr, "credits", l.credits)
	s.broadcast()
}

// detachLink takes back what is without an answer.
func (s *Stream) detachLink(l *link, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for _, k := range s.frames {
		if k.link == l {
			s.requeue(k)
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
		s.log.Warn(
			"connection lost",
			"node",
			l.welcome.GetNode(),
			"addr",
			l.addr,
			"error",
			err,
			"frames_without_answer",
			n,
		)
	}
	s.broadcast()
}

var (
	errStalled  = errors.New("a frame had no answer long after its deadline")
	errSilent   = errors.New("the node sent no heartbeat")
	errFailback = errors.New("going home")
)

// maxMissedHeartbeats is how many of the times within which a node promised to say something it may be silent.
const maxMissedHeartbeats = 4

// checkLiveness ends a link that does not answer, and sends notes again that were not acknowledged. It is called every
// so often.
func (s *Stream) checkLiveness(l *link, every time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reports.requeueOlderThan(reportRetry)
	if len(s.reports.waiting) > 0 {
		s.broadcast()
	}
	// Looks are counted, and no time is measured: a camera that stood still itself heard nothing for that reason.
	l.silentChecks++
	if promised := proto.ToDuration(
		l.welcome.GetHeartbeatInterval(),
	); promised > 0 &&
		time.Duration(l.silentChecks)*every > maxMissedHeartbeats*promised {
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

// retire lets a link bring its last answers and sends no more on it.
func (s *Stream) retire(l *link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.retiring = true
	l.closeIfDrained()
	s.broadcast()
}

// closeIfDrained ends a retiring link once nothing is without an answer on it. The caller holds the stream's mu.
func (l *link) closeIfDrained() {
	if l.retiring && len(l.inFlight) == 0 {
		l.cancel(errFailback)
	}
}

// failback is the way home while another node serves: found brings the link.
type failback struct {
	found chan *link
	stop  func()        // ends the looking, and a dial that is on its way
	done  chan struct{} // closed when it has ended
}

// How often a stream looks whether its node still records, and how often it then tries the others.
const (
	recordingCheck = 100 * time.Millisecond
	failoverRetry  = time.Second
)

// startFailback tries home every HomeRetry while l leads elsewhere, and all other nodes while l's cannot record.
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
				next, home = s.firstHealthy(ctx, s.cfg.Addrs[:1]), homeDue()
			case <-check:
				if check = time.After(recordingCheck); l.cannotRecord.Load() {
					others := slices.DeleteFunc(s.addresses(), func(addr string) bool {
						return addr == l.addr
					})
					next = s.firstHealthy(ctx, others)
					check = time.After(failoverRetry)
				}
			}
		}
		h.found <- next
	}()
	return h
}

// firstHealthy returns a link to a node that will judge and record, or nil: no node is left for one that would fall
// back.
func (s *Stream) firstHealthy(ctx context.Context, addrs []string) *link {
	for _, addr := range addrs {
		l, err := s.dial(ctx, addr)
		if err != nil {
			continue
		}
		if s.modelReady(l) && !l.welcome.GetCannotRecord() && !l.welcome.GetDatabaseUnreachable() {
			return l
		}
		l.close(inspection.ErrNotReady)
	}
	return nil
}

// takePending returns a link that was found in the moment in which the old one ended.
func (h failback) takePending() *link {
	<-h.done
	select {
	case l := <-h.found:
		return l
	default:
		return nil
	}
}
