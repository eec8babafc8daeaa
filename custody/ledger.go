package custody

import (
	"container/list"
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// ledger remembers what left for the line without a record, until the camera sends the frame again and it is recorded
// with the judgement. It is bounded: the oldest key is forgotten first, which costs nothing but the announcement, for
// the camera reports what it acted on by itself.
type ledger struct {
	mu    sync.Mutex
	limit int
	order *list.List // of *debt, the oldest first
	byKey map[inspection.FrameKey]*list.Element
}

// ledgerEntry is what was announced of one key and is not recorded yet.
type ledgerEntry struct {
	key          inspection.FrameKey
	announcement inspection.Announcement
}

func newLedger(limit int) *ledger {
	return &ledger{limit: limit, order: list.New(), byKey: map[inspection.FrameKey]*list.Element{}}
}

// add remembers announcements, of which the most careful stands for all, and returns how many keys were forgotten.
func (l *ledger) add(key inspection.FrameKey, as ...inspection.Announcement) (forgotten int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range as {
		if e, ok := l.byKey[key]; !ok {
			l.byKey[key] = l.order.PushBack(&ledgerEntry{key: key, announcement: a})
		} else if d := e.Value.(*ledgerEntry); a.Verdict.MoreCareful(d.announcement.Verdict) {
			d.announcement = a
		}
	}
	for ; l.order.Len() > l.limit; forgotten++ {
		delete(l.byKey, l.order.Remove(l.order.Front()).(*ledgerEntry).key)
	}
	return forgotten
}

// take returns what was announced of a key and forgets it.
func (l *ledger) take(key inspection.FrameKey) []inspection.Announcement {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.byKey[key]
	if !ok {
		return nil
	}
	delete(l.byKey, key)
	return []inspection.Announcement{l.order.Remove(e).(*ledgerEntry).announcement}
}
