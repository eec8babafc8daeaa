package store

import (
	"context"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// CheckFilesForTest runs the check that follows a start, on all files, and waits for it.
func (im *Images) CheckFilesForTest(ctx context.Context) {
	im.checkFiles(ctx, time.Now().Add(time.Hour))
}

// QueueForTest is the images' queue without its writer.
type QueueForTest struct {
	q     queue
	limit int64
}

// NewQueueForTest returns an empty queue for limit bytes.
func NewQueueForTest(limit int64) *QueueForTest { return &QueueForTest{limit: limit} }

// Add is Keep.
func (q *QueueForTest) Add(p PendingImage) { q.q.add(p, q.limit) }

// Waiting returns the seqs in the order in which they will be written.
func (q *QueueForTest) Waiting() []uint64 { return append(seqs(q.q.high), seqs(q.q.low)...) }

// Shed returns the seqs that were shed since the last call.
func (q *QueueForTest) Shed() []uint64 {
	out := seqs(q.q.shed)
	q.q.shed = nil
	return out
}

// Bytes returns the bytes on the account.
func (q *QueueForTest) Bytes() int64 { return q.q.bytes }

func seqs(ps []PendingImage) []uint64 {
	var out []uint64
	for _, p := range ps {
		out = append(out, p.Key.Seq)
	}
	return out
}

// BetweenRetentionsForTest runs fn while retention does not look at the clocks.
func (im *Images) BetweenRetentionsForTest(fn func()) {
	im.retaining <- struct{}{}
	defer func() { <-im.retaining }()
	fn()
}

// SyncBucketForTest uploads and deletes what is due, and waits for it.
func (im *Images) SyncBucketForTest(ctx context.Context) error { return im.syncBucket(ctx) }

// ExpireResultsForTest maintains the partitions, and waits for it.
func (im *Images) ExpireResultsForTest(ctx context.Context) error { return im.expireResults(ctx) }

// NumberForTest runs a query for one integer.
func (s *Store) NumberForTest(ctx context.Context, query string) (int64, error) {
	return s.queryInt(ctx, query)
}

// RegisteredForTest returns nil where the journal alone may confirm a camera's frames.
func (j *Journal) RegisteredForTest(camera inspection.FrameKey) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.checkRegistered([]inspection.Entry{{Key: camera}})
}

// TrimForTest deletes all records that are shipped.
func (j *Journal) TrimForTest(ctx context.Context) error {
	j.mu.Lock()
	shipped := j.shipped
	j.mu.Unlock()
	return j.file.trim(ctx, shipped, 1)
}

// RenewedForTest returns the time of the lease's last renewal.
func (j *Journal) RenewedForTest() inspection.Instant {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.renewed
}
