package ingest

import (
	"context"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/quota"
)

// Budget limits the total size of the images in flight across all streams and unary calls. A streamed image is counted
// only once it has fully arrived, so each stream can overshoot the limit by one message. A call's image is counted
// before it is read.
//
// The budget is shared by max-min fairness, first among the credentials and then among each credential's cameras. A
// lone camera may use all of it. When it runs out, only the largest users have to pause, so a camera that floods the
// node does not hold up another camera.
type Budget struct {
	limit int64

	mu   sync.Mutex
	used int64
	// byCredential contains the bytes in use by each camera of each credential. Empty entries are deleted.
	byCredential map[quota.Key]map[inspection.CameraName]int64
	// freed is closed the next time that bytes are released. It is nil if no stream is waiting.
	freed chan struct{}
}

// budgetOwner identifies the camera to which an image is charged.
type budgetOwner struct {
	credential quota.Key
	camera     inspection.CameraName
}

// ownerOf returns the owner of a frame that arrives in the call with the context ctx.
func ownerOf(ctx context.Context, key inspection.FrameKey) budgetOwner {
	return budgetOwner{quota.KeyFromContext(ctx), key.CameraName()}
}

// NewBudget returns a Budget with the given limit in bytes. It registers a gauge of the bytes in use with reg.
func NewBudget(limit int64, reg prometheus.Registerer) *Budget {
	b := &Budget{limit: limit, byCredential: map[quota.Key]map[inspection.CameraName]int64{}}
	promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "assay_server_image_bytes_in_flight",
		Help: "Bytes of images in memory. At limits.in_flight_bytes, streams wait and single calls are refused.",
	}, func() float64 { return float64(b.inUse()) })
	return b
}

// track charges an image's size to owner's memory budget until the returned buffer is released, which may be after the
// stream has ended.
func (b *Budget) track(owner budgetOwner, image *inspection.Buffer) *inspection.Buffer {
	if image.Len() == 0 {
		return image
	}
	n := int64(image.Len())
	b.add(owner, n)
	return inspection.NewBuffer(func() {
		image.Release()
		b.release(owner, n)
	}, image.Bytes())
}

func (b *Budget) add(owner budgetOwner, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addLocked(owner, n)
}

// tryAdd charges n bytes to the owner before they are read. It charges nothing and returns false if the budget would
// run out with the owner above its share.
func (b *Budget) tryAdd(owner budgetOwner, n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addLocked(owner, n)
	if b.used <= b.limit || b.isWithinShare(owner) {
		return true
	}
	b.releaseLocked(owner, n)
	return false
}

func (b *Budget) addLocked(owner budgetOwner, n int64) {
	b.used += n
	if b.byCredential[owner.credential] == nil {
		b.byCredential[owner.credential] = map[inspection.CameraName]int64{}
	}
	b.byCredential[owner.credential][owner.camera] += n
}

func (b *Budget) release(owner budgetOwner, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.releaseLocked(owner, n)
}

func (b *Budget) releaseLocked(owner budgetOwner, n int64) {
	b.used -= n
	cameras := b.byCredential[owner.credential]
	if cameras[owner.camera] > n {
		cameras[owner.camera] -= n
	} else {
		delete(cameras, owner.camera)
	}
	if len(cameras) == 0 {
		delete(b.byCredential, owner.credential)
	}
	if b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
}

// inUse returns the bytes that are counted now.
func (b *Budget) inUse() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// exceeded reports whether the budget has run out, and the owner uses more than its share.
func (b *Budget) exceeded(owner budgetOwner) bool { return b.waitChannel(owner) != nil }

// wait blocks until the owner may receive another message, or until ctx ends.
func (b *Budget) wait(ctx context.Context, owner budgetOwner) error {
	for {
		freed := b.waitChannel(owner)
		if freed == nil {
			return nil
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// waitChannel returns nil if the owner may proceed. Otherwise it returns a channel that is closed when bytes are next
// released.
func (b *Budget) waitChannel(owner budgetOwner) <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used <= b.limit || b.isWithinShare(owner) {
		return nil
	}
	if b.freed == nil {
		b.freed = make(chan struct{})
	}
	return b.freed
}

// isWithinShare reports whether the budget would suffice if nobody used more than the owner does. For example, if three
// cameras use 5, 40 and 70 of 100 bytes, the second camera is within its share, because 5 + 40 + 40 bytes would fit.
// The caller must hold b.mu.
func (b *Budget) isWithinShare(owner budgetOwner) bool {
	cameras := b.byCredential[owner.credential]
	// A client chooses its camera names freely, so new names must not give it memory without end.
	if cappedSum(cameras, b.used)/2 > b.limit {
		return false
	}
	ofCredential := cappedSum(cameras, cameras[owner.camera])
	var total int64
	for _, others := range b.byCredential {
		total += min(cappedSum(others, b.used), ofCredential)
	}
	return total <= b.limit
}

// cappedSum adds up the cameras' bytes, but counts at most `most` bytes for each camera.
func cappedSum(cameras map[inspection.CameraName]int64, most int64) (sum int64) {
	for _, n := range cameras {
		sum += min(n, most)
	}
	return sum
}
