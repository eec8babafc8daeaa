package images

import (
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// QueueForTest exposes the queue of images that are waiting to be written. Nothing drains this queue.
type QueueForTest struct {
	q queue
}

// NewQueueForTest returns an empty queue whose capacity is `limit` bytes.
func NewQueueForTest(limit int64) *QueueForTest { return &QueueForTest{queue{limit: limit}} }

// Add queues an image, as Store.Keep does.
func (q *QueueForTest) Add(p Pending) { q.q.add(p, time.Time{}) }

// Waiting returns the sequence numbers of the queued images, in the order in which they will be written.
func (q *QueueForTest) Waiting() []uint64 { return seqs(slices.Concat(q.q.ready[:]...)) }

// Evicted returns the sequence numbers of the images that the queue has discarded since the last call.
func (q *QueueForTest) Evicted() []uint64 {
	out := seqs(q.q.evicted)
	q.q.evicted = nil
	return out
}

// Bytes returns the total size of the queued images.
func (q *QueueForTest) Bytes() int64 { return q.q.bytes }

func seqs(ps []Pending) []uint64 {
	var out []uint64
	for _, p := range ps {
		out = append(out, p.Key.Seq)
	}
	return out
}

// BetweenRetentionsForTest calls fn while blocking Retain, so that fn can safely change the fake clocks.
func (im *Store) BetweenRetentionsForTest(fn func()) {
	im.retaining <- struct{}{}
	defer func() { <-im.retaining }()
	fn()
}

// SyncBucketForTest performs all pending uploads to the S3 bucket and deletions from it, and returns when they are
// done.
func (im *Store) SyncBucketForTest(ctx context.Context) error { return im.syncBucket(ctx) }

// ExpireResultsForTest runs one round of deleting expired results and maintaining the database's partitions.
func (im *Store) ExpireResultsForTest(ctx context.Context) error { return im.expireResults(ctx) }

// EvictForTest deletes the given images, as if the store had exceeded its size limit.
func (im *Store) EvictForTest(ctx context.Context, files []File) error {
	return im.evict(ctx, files, causeBudget)
}

// OpenKeptForTest is like Open, but uses `info` instead of reading the image's row from the database.
func (im *Store) OpenKeptForTest(
	ctx context.Context,
	id inspection.ResultID,
	info inspection.ImageInfo,
) (inspection.ImageInfo, error) {
	_, info, err := im.openKept(ctx, id, info)
	return info, err
}

// KeepAndReleaseForTest is like Keep, but releases the caller's reference to p.Data before a writer can take the image.
func (im *Store) KeepAndReleaseForTest(p Pending) {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.unmarked[p.ID] = make(chan struct{})
	im.queue.add(p, time.Now())
	p.Data.Release()
	wake(im.work)
	wake(im.extraWork)
}

// HashersForTest returns how many images may be hashed at once.
func (im *Store) HashersForTest() int { return cap(im.hashing) }
