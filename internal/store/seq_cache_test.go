package store

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
)

func sessionKey(session int, seq uint64) inspection.FrameKey {
	return inspection.FrameKey{
		Line:    "l",
		Station: "s",
		Camera:  "c",
		Session: fmt.Sprint(session),
		Seq:     seq,
	}
}

func passEntry(key inspection.FrameKey) inspection.Entry {
	return inspection.Entry{
		Key:   key,
		Frame: &inspection.Frame{Key: key},
		Judgement: &inspection.Judgement{
			Verdict: inspection.Pass,
			Source:  inspection.SourceModel,
			Model:   inspection.ModelRef{Digest: "d"},
		},
	}
}

// A frame must not pass if the camera has already reported it as lost. Commit relies on an in-memory cache to spot such
// frames, so the test is repeated after a restart.
func TestFrameInAGapNeverPasses(t *testing.T) {
	dir := t.TempDir()
	for start := range uint64(2) {
		s, err := Open(t.Context(), Config{Dir: dir}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		key := sessionKey(1, 3+3*start)
		s.isNew(t.Context(), key) // Load the camera session's highest sequence numbers into the cache.
		if start == 0 {
			gap := &inspection.Gap{Key: sessionKey(1, 1), First: 1, Last: 9, Reason: "lost"}
			err = s.Commit(t.Context(), []inspection.Entry{{Key: gap.Key, Gap: gap}})
		}
		err = errors.Join(err, s.Commit(t.Context(), []inspection.Entry{passEntry(key)}))
		r, errGet := s.Get(t.Context(), key.ID())
		if err = errors.Join(err, errGet, s.Close()); err != nil || r.Effective.Verdict == inspection.Pass {
			t.Errorf("frame %d of the gap: got %v, %v; want no PASS", key.Seq, r.Effective.Verdict, err)
		}
	}
}

// After any sequence of commits, failures, evictions and restarts, Lookup must agree with the database, and the cache
// must never report a recorded frame as new.
func TestSeqCacheAgreesWithTheDatabase(t *testing.T) {
	if testing.Short() {
		t.Skip("plays many scenarios")
	}
	migrated := t.TempDir()
	empty, err := Open(t.Context(), Config{Dir: migrated}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	if err := empty.Close(); err != nil {
		t.Fatal(err)
	}
	answered := 0
	rapid.Check(t, func(rt *rapid.T) {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(migrated)); err != nil {
			rt.Fatal(err)
		}
		open := func() *Store {
			s, err := Open(t.Context(), Config{Dir: dir}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
			if err != nil {
				rt.Fatal(err)
			}
			s.seqs = newSeqCache(2)
			return s
		}
		s := open()
		defer func() { _ = s.Close() }()
		for range rapid.IntRange(1, 12).Draw(rt, "steps") {
			key := sessionKey(rapid.IntRange(1, 3).Draw(rt, "session"), rapid.Uint64Range(1, 5).Draw(rt, "seq"))
			var err error
			switch rapid.IntRange(0, 8).Draw(rt, "what") {
			case 0, 1:
				err = s.Commit(t.Context(), []inspection.Entry{passEntry(key), passEntry(sessionKey(1, 3))})
			case 2:
				err = s.Commit(t.Context(), []inspection.Entry{
					{
						Key: key,
						Announcement: &inspection.Announcement{
							Verdict: inspection.Review,
							Source:  inspection.SourceCamera,
						},
					},
				})
			case 3:
				err = s.Commit(t.Context(),
					[]inspection.Entry{{Gap: &inspection.Gap{Key: key, First: key.Seq, Last: key.Seq + 2}}})
			case 4: // Make the whole commit fail, by including a judgement for a frame that does not exist.
				err = s.Commit(t.Context(),
					[]inspection.Entry{passEntry(key), {Key: sessionKey(9, 1), Judgement: passEntry(key).Judgement}})
				if errors.Is(err, inspection.ErrNotFound) {
					err = nil
				}
			case 5:
				if err = s.Close(); err == nil {
					s = open()
				}
			default:
				_, _ = s.Lookup(t.Context(), key)
			}
			if err != nil {
				rt.Fatal(err)
			}
			for session := range 3 {
				for seq := uint64(1); seq <= 8; seq++ {
					key := sessionKey(session+1, seq)
					r, want := s.get(t.Context(), s.queryPool, key.ID())
					above := false
					if k := s.seqs.sessions[sessionKey(session+1, 0)]; k != nil && k.state == seqKnown {
						above = seq > k.last
					}
					if above && want == nil {
						rt.Fatalf("%s has a row and is called new", key)
					}
					if above {
						answered++
					}
					if rapid.IntRange(0, 7).Draw(rt, "ask") > 0 {
						continue
					}
					found := want == nil && !r.stub
					_, err := s.Lookup(t.Context(), key)
					if (err == nil) != found || err != nil && !errors.Is(err, inspection.ErrNotFound) {
						rt.Fatalf("look %s up: %v, the database has it: %v", key, err, found)
					}
				}
			}
		}
	})
	if answered == 0 {
		t.Error("nothing was ever answered from memory")
	}
}

// A frame must be found as soon as its commit returns, even with concurrent lookups and more sessions than fit in the
// cache.
func TestSeqCacheWhileRecording(t *testing.T) {
	s, err := Open(t.Context(), Config{Dir: t.TempDir()}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	s.seqs = newSeqCache(3)
	const sessions, frames = 6, 40
	var done [sessions]atomic.Uint64
	var all, writers sync.WaitGroup
	stop := make(chan struct{})
	for session := range sessions {
		writers.Go(func() {
			for seq := uint64(1); seq <= frames; seq++ {
				if _, err := s.Lookup(t.Context(), sessionKey(session, seq)); !errors.Is(err, inspection.ErrNotFound) {
					t.Errorf("session %d: frame %d is not recorded yet: %v", session, seq, err)
				}
				if err := s.Commit(t.Context(), []inspection.Entry{passEntry(sessionKey(session, seq))}); err != nil {
					t.Error(err)
					return
				}
				done[session].Store(seq)
			}
		})
	}
	for worker := range 4 {
		all.Go(func() {
			for session := worker % sessions; ; session = (session + 1) % sessions {
				select {
				case <-stop:
					return
				default:
				}
				seq := done[session].Load()
				if seq == 0 {
					continue
				}
				if _, err := s.Lookup(t.Context(), sessionKey(session, seq)); err != nil {
					t.Errorf("session %d: frame %d was recorded: %v", session, seq, err)
					return
				}
			}
		})
	}
	writers.Wait()
	close(stop)
	all.Wait()
}

// While a camera session's frames are being written, the database's highest sequence number for that session is about
// to change. The cache must not load it until the write has ended.
func TestSeqCacheLoadsBetweenTransactions(t *testing.T) {
	s := newSeqCache(3)
	e := passEntry(sessionKey(1, 5))
	done := s.beginWrite([]preparedEntry{{Entry: &e}, {Entry: &e}})
	if above, learn := s.isAbove(sessionKey(1, 9)); above || learn {
		t.Errorf("during a transaction: above %v, learn %v; want neither", above, learn)
	}
	done()
	if above, learn := s.isAbove(sessionKey(1, 9)); above || !learn {
		t.Errorf("after it: above %v, learn %v; want it to be learnt", above, learn)
	}
	written := s.beginWrite(
		[]preparedEntry{{Entry: &inspection.Entry{Gap: &inspection.Gap{Key: sessionKey(1, 0), First: 6, Last: 8}}}},
	)
	defer written()
	if above, learn := s.isAbove(sessionKey(1, 9)); above || learn {
		t.Errorf("while it is learnt: above %v, learn %v; want neither", above, learn)
	}
	s.finishLoad(sessionKey(1, 9), 5, seqKnown)
	for seq, want := range map[uint64]bool{5: false, 8: false, 9: true} {
		if above, learn := s.isAbove(sessionKey(1, seq)); above != want || learn {
			t.Errorf("frame %d of a session that is written up to 8: above %v, learn %v; want %v",
				seq, above, learn, want)
		}
	}
}
