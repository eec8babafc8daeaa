package store

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// maxCachedSessions bounds seqCache. The least recently used session is evicted.
const maxCachedSessions = 1024

// seqCache recognises new frames without a database query. For each recent camera session, it keeps an upper bound on
// the stored sequence numbers. Any frame with a higher number is new.
//
// The bound must never be too low. It is therefore raised before each write, and loading it from the database never
// starts during one of the session's writes.
//
// Unary calls bypass the cache. Each call is a session of its own, so calls would only evict the streams' sessions.
type seqCache struct {
	limit int // limit is the maximum number of cached sessions.

	mu sync.Mutex
	// sessions has one entry per camera session. The key is a FrameKey with Seq set to 0.
	sessions map[inspection.FrameKey]*sessionSeq
	tick     uint64
}

// sessionSeq caches the highest sequence numbers of one camera session.
type sessionSeq struct {
	state seqState
	// writes counts the running transactions that write this session's frames. The session is not evicted while the
	// count is positive.
	writes int
	used   uint64 // used is the value of seqCache.tick when this entry was last used.
	last   uint64 // last is an upper bound on the recorded sequence numbers. It is valid only in state seqKnown.
	// gapsEnd is an upper bound on the sequence numbers of lost frames. It is valid only in state seqKnown.
	gapsEnd uint64
}

type seqState uint8

const (
	seqUnknown seqState = iota
	seqLoading
	seqKnown
)

func newSeqCache(limit int) *seqCache {
	return &seqCache{limit: limit, sessions: map[inspection.FrameKey]*sessionSeq{}}
}

// session returns the entry of a key's session, and creates it if needed. The caller holds mu.
func (s *seqCache) session(key inspection.FrameKey) *sessionSeq {
	key.Seq = 0
	s.tick++
	k := s.sessions[key]
	if k == nil {
		if len(s.sessions) >= s.limit {
			s.evictOldest()
		}
		k = &sessionSeq{}
		s.sessions[key] = k
	}
	k.used = s.tick
	return k
}

// evictOldest evicts the least recently used idle session, if any. The caller holds mu.
func (s *seqCache) evictOldest() {
	var oldest inspection.FrameKey
	found := false
	for key, k := range s.sessions {
		if k.writes == 0 && k.state != seqLoading && (!found || k.used < s.sessions[oldest].used) {
			oldest, found = key, true
		}
	}
	if found {
		delete(s.sessions, oldest)
	}
}

// beginWrite raises the cached sequence numbers to cover items. Call it before the transaction that writes the items.
// Call done when that transaction ends, even if it fails.
func (s *seqCache) beginWrite(items []preparedEntry) (done func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	touched := make([]*sessionSeq, 0, 4)
	for i := range items {
		key := items[i].Key
		last := items[i].Key.Seq
		if g := items[i].Gap; g != nil {
			key, last = g.Key, g.Last
		}
		if key.IsCall() {
			continue
		}
		k := s.session(key)
		k.last = max(k.last, last)
		if items[i].Gap != nil {
			k.gapsEnd = max(k.gapsEnd, last)
		}
		if !slices.Contains(touched, k) {
			k.writes++
			touched = append(touched, k)
		}
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, k := range touched {
			k.writes--
		}
	}
}

// isAbove reports whether key.Seq is higher than any sequence number stored for its camera session. On a cache miss it
// may return load == true. The caller must then read the session's highest number from the database and call
// finishLoad.
func (s *seqCache) isAbove(key inspection.FrameKey) (above, load bool) {
	if key.IsCall() {
		return false, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.session(key)
	switch {
	case k.state == seqKnown:
		return key.Seq > k.last, false
	case k.state == seqUnknown && k.writes == 0:
		k.state = seqLoading
		return false, true
	}
	return false, false
}

// mayBeInGap reports whether any of the items might fall in a gap, a range of frames reported lost. It errs towards
// true. With a shared database the cache stays empty, so it can never rule an item out.
func (s *seqCache) mayBeInGap(items []preparedEntry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(items, func(it preparedEntry) bool {
		if it.Gap != nil {
			return true
		}
		if it.Key.IsCall() {
			return false // Only streams report gaps.
		}
		k := s.session(it.Key)
		return k.state != seqKnown || it.Key.Seq <= k.gapsEnd
	})
}

// finishLoad caches a session's highest recorded sequence number. Call it after isAbove has returned load == true.
func (s *seqCache) finishLoad(key inspection.FrameKey, last uint64, state seqState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.session(key) // The entry still exists, because sessions are not evicted while they are loading.
	k.last = max(k.last, last)
	// `last` is also an upper bound for gaps, because the final frame of every gap is recorded.
	k.gapsEnd = max(k.gapsEnd, last)
	k.state = state
}

// isNew reports whether a frame is certainly not in the database yet. False means that it may or may not be.
func (s *Store) isNew(ctx context.Context, key inspection.FrameKey) bool {
	if s.cfg.shared() {
		return false // The local cache cannot tell, because another node may have recorded the frame.
	}
	above, load := s.seqs.isAbove(key)
	if !load {
		return above
	}
	last, err := s.lastSeq(ctx, key)
	if err != nil {
		s.seqs.finishLoad(key, 0, seqUnknown)
		return false
	}
	s.seqs.finishLoad(key, last, seqKnown)
	above, _ = s.seqs.isAbove(key)
	return above
}

// idPrefix is the length of the prefix shared by all result ids of a session. The rest of an id is the sequence number.
const idPrefix = 16

// lastSeq reads the highest recorded sequence number of key's camera session. It returns 0 if nothing is recorded.
func (s *Store) lastSeq(ctx context.Context, key inspection.FrameKey) (last uint64, err error) {
	prefix := string(key.ID()[:idPrefix])
	const query = "SELECT id FROM results WHERE id > $1 AND id < $1 || 'g' ORDER BY id DESC LIMIT 1"
	id, err := SelectValues[string](query, prefix).First(ctx, s.nodePool.db)
	if err != nil || id == "" {
		return 0, err
	}
	return strconv.ParseUint(id[idPrefix:], 16, 64)
}
