package device

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

const (
	// largestBatch is the size up to which an accelerator may exceed the manifest's batch sizes.
	largestBatch = 32
	// assumedMemory stands in for the memory of a device whose driver does not state it.
	assumedMemory = 2 << 30
	// Further lanes and batch sizes are opened only while one model takes at most modelShare of a device's memory, and
	// all models at most nodeShare. The rest is left for the first lanes of further models, and for other programs.
	modelShare = 0.25
	nodeShare  = 0.75
	// timedRuns is how many batches each lane runs in a row while it is timed. Only the middle one counts, because the
	// other lanes are still starting during the first, and already stopping during the last.
	timedRuns = 3
)

// laneBuilder opens, verifies and times the lanes of one variant on one accelerator.
type laneBuilder struct {
	*laneReplica
	space  plan.LaneSpace
	cases  verification
	graphs backend.GraphCache
	// earlier is the record of the device's earlier service.
	earlier trust
}

var _ plan.LaneRunner = (*laneBuilder)(nil)

// newLaneBuilder returns a builder without lanes. The caller must call either finish or closeLanes.
func (p *Pool) newLaneBuilder(ctx context.Context, m *Model, d *accelerator, variant string) (*laneBuilder, error) {
	cases, err := p.verificationOf(ctx, m, variant)
	if err != nil {
		return nil, err
	}
	r := &laneReplica{
		replicaState: replicaState{device: &d.device, graph: variant, specs: m.byteSpecs},
		model:        m,
		accelerator:  d,
	}
	r.live, r.cancel = context.WithCancelCause(d.context())
	r.proven.Store(cases.showDefect())
	b := &laneBuilder{laneReplica: r, cases: cases}
	b.earlier, _ = p.readTrust(m, d)
	sizes := b.sizes()
	b.space = plan.LaneSpace{
		Variant: variant,
		Sizes:   sizes,
		Vouched: min(len(sizes), len(m.Source.Manifest.BatchSizes)),
	}
	return b, nil
}

// sizes returns the batch sizes to try. The manifest's author has not vouched for sizes that it does not list, so those
// need a defect on which each slot can be checked. A graph with suppression inside never gets them, because it may
// limit the detections of the whole batch, and no single defect would show that.
func (b *laneBuilder) sizes() []int {
	sizes := slices.Clone(b.model.Source.Manifest.BatchSizes)
	if cpu := b.model.cpu; cpu != nil && cpu.session.BatchSizes()[0] < sizes[0] {
		return cpu.session.BatchSizes()[:1] // The graph takes no batches, whatever its manifest says.
	}
	if b.proven.Load() && !b.model.forTensors && !b.model.traitsOf(b.graph).suppresses {
		for size := 2 * sizes[len(sizes)-1]; size <= largestBatch; size *= 2 {
			sizes = append(sizes, size)
		}
	}
	return sizes
}

// Add implements plan.LaneRunner.
func (b *laneBuilder) Add(ctx context.Context, size int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if len(b.all) > 0 {
		last := b.all[len(b.all)-1]
		if !b.hasRoomFor(last.memory) {
			return plan.ErrNoMemory
		}
	}
	l, err := b.open(ctx, size)
	if err == nil {
		if err = b.verify(l, b.cases); err == nil && len(b.all) > 0 && !b.hasRoomFor(0, l) {
			err = plan.ErrNoMemory
		}
		if err == nil {
			b.all = append(b.all, l)
			return nil
		}
		b.closeLane(l)
	}
	isNewSize := len(b.all) > 0 && !slices.ContainsFunc(b.all, func(l *lane) bool { return l.Size() == size })
	switch {
	case errors.Is(err, inspection.ErrGolden) && slices.Contains(b.earlier.Sizes, size) && b.earlier.isOpenToDoubt():
		return err // Leaving this size out would not undo the frames that it has judged.
	case len(b.all) == 0, ctx.Err() != nil, b.live.Err() != nil, errors.Is(err, plan.ErrNoMemory):
		return err
	case errors.Is(err, inspection.ErrGolden) && !isNewSize:
		return err // One lane is right, and its twin is wrong, so the device is unreliable.
	case isNewSize && slices.Contains(b.model.Source.Manifest.BatchSizes, size):
		b.fallbacks = append(b.fallbacks, fmt.Sprintf("%s: no batches of %d: %s", b.device.ID, size, firstLine(err)))
	}
	return fmt.Errorf("%w: %w", plan.ErrNoLane, err)
}

// hasRoomFor reports whether the memory limits allow `more` bytes beside the kept lanes and the given open ones.
func (b *laneBuilder) hasRoomFor(more int64, open ...*lane) bool {
	own := more
	for _, l := range slices.Concat(b.all, open) {
		own += l.memory
	}
	total := float64(cmp.Or(b.accelerator.Memory, assumedMemory))
	return float64(own) <= modelShare*total && float64(b.accelerator.memory.Load()+more) <= nodeShare*total
}

// open opens a lane. Its warm-up runs on the lane's own thread and beside the frames of other models, because a first
// run can spend seconds in the driver while the device itself is idle.
func (b *laneBuilder) open(ctx context.Context, size int) (*lane, error) {
	d := b.accelerator
	o := backend.OpenOptions{
		Device:    d.ID,
		Variant:   b.graph,
		LaneSize:  size,
		Bytes:     !b.model.forTensors,
		Graphs:    &b.graphs,
		MaxLeases: batch.LaneLeases,
		Warm:      func(_ context.Context, _ int, run func() error) error { return d.watch(compileTimeout, run) },
	}
	l := &lane{}
	var err error
	l.Lane, err = batch.OpenLane(func() (backend.Session, error) {
		watched := &watchedSession{device: d, usable: d.context()}
		err := d.watch(openTimeout, func() (err error) {
			watched.Session, err = b.model.pool.runtime.Open(ctx, b.model.Source, o)
			return err
		})
		if s, ok := watched.Session.(backend.Offloaded); ok {
			l.memory = s.DeviceMemory()
			b.cpuOperators = s.CPUOperators()
		}
		return watched, err
	})
	if err != nil {
		return nil, err
	}
	d.memory.Add(l.memory)
	return l, nil
}

// Keep implements plan.LaneRunner.
func (b *laneBuilder) Keep(size, n int) {
	b.all = slices.DeleteFunc(b.all, func(l *lane) bool {
		if l.Size() != size {
			return false
		}
		if n--; n < 0 {
			b.closeLane(l)
		}
		return n < 0
	})
}

// Time implements plan.LaneRunner. A run includes the copy into the batch, as it does in production. The lanes stop as
// soon as a frame is on the device, so that measuring takes little from a running line.
func (b *laneBuilder) Time(size int) (times []time.Duration, err error) {
	queue := b.accelerator.queue
	started := queue.Started()
	samples := samplesOf(b.cases.all()[:1])
	var mu sync.Mutex
	var group errgroup.Group
	for _, l := range b.all {
		if l.Size() != size {
			continue
		}
		group.Go(func() error {
			return l.Do(func(tensors backend.Batch) error {
				var took time.Duration
				for i := 0; i < timedRuns && (i == 0 || queue.Started() == started); i++ {
					start := time.Now()
					fillInTurn(tensors, size, samples)
					if _, err := tensors.Run(); err != nil {
						return err
					}
					if i <= timedRuns/2 {
						took = max(time.Since(start), time.Microsecond)
					}
				}
				mu.Lock()
				defer mu.Unlock()
				times = append(times, took)
				return nil
			})
		})
	}
	if err = group.Wait(); err == nil && queue.Started() != started {
		err = plan.ErrBusy
	}
	return times, err
}
