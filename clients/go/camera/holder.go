package camera

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// After quickSearches rounds, the search for a holder slows down: the shared database is probably away.
const (
	quickSearches   = 15
	slowSearchRetry = 5 * time.Second
)

var errNotHolder = errors.New("the node does not hold the station")

// holderNews is what one Welcome says of the holder of an armed station.
type holderNews struct {
	*assayv1.StationHolder                 // nil: the camera may use any node
	current                context.Context // ends with the next Welcome
	outdate                context.CancelFunc
}

// inDoubt reports whether another node than that of the Welcome holds the station, or may do so.
func (n *holderNews) inDoubt() bool {
	return n.StationHolder != nil && !n.GetConfirmed()
}

// noteWelcome stores what decides whether the camera stays at the link's node.
func (l *link) noteWelcome(w *assayv1.Welcome) {
	l.cannotRecord.Store(w.GetCannotRecord())
	news := &holderNews{StationHolder: w.GetHolder()}
	news.current, news.outdate = context.WithCancel(context.Background())
	if old := l.holder.Swap(news); old != nil {
		old.outdate()
	}
}

// preferHolder returns a link to the holder that a new link's node has named, so that no frame goes to the wrong node.
// If that fails it returns l.
func (s *Stream) preferHolder(l *link) *link {
	addr := l.welcome.GetHolder().GetAddress()
	s.mu.Lock()
	silent := addr == s.unresponsiveAddr
	s.mu.Unlock()
	if addr == "" || silent {
		return l
	}
	holder := s.firstHealthy(s.ctx, []string{addr}, l)
	if holder == nil {
		return l
	}
	l.close(errNotHolder)
	return holder
}

// findHolder asks other nodes until one confirms that it holds the station. It returns nil when the news is outdated.
// A node that is asked becomes a candidate, so the first round asks only the holder that was named.
func (s *Stream) findHolder(ctx context.Context, l *link, news *holderNews) *link {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(news.current, cancel) //nolint:contextcheck // it only ends ctx
	defer stop()
	var named []string
	if addr := news.GetAddress(); addr != "" {
		named = []string{addr}
	}
	addrs := named
	for round, pause := 0, failoverRetry; ; round++ {
		if holder := s.firstHealthy(ctx, addrs, l); holder != nil {
			return holder
		}
		if round == quickSearches {
			pause = slowSearchRetry
		}
		if !syncutil.Sleep(ctx, pause) {
			return nil
		}
		addrs = slices.Concat(named, slices.DeleteFunc(s.addresses(), func(addr string) bool {
			return addr == l.addr || addr == news.GetAddress() || slices.Contains(l.aliases, addr)
		}))
	}
}
