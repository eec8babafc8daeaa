package inference

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

// stagingBytes limits the memory of preprocessed samples that are waiting for an accelerator. The limit applies
// separately to each model and priority. Once it is reached, new frames wait without being decoded.
const stagingBytes = 256 << 20

// acceleratorBatches is how many batches a busy accelerator has in progress: one is being filled, one is running, and
// the results of one are being read.
const acceleratorBatches = 3

// replica is a running copy of a model: one variant, opened on one device.
type replica struct {
	device   *device
	session  backend.Session
	graph    string                       // graph is the name of the model variant, such as "int8".
	memory   func() inspection.MemoryCost // memory returns what the session uses now.
	rejected []plan.RejectedVariant       // variants that must not run on this device

	// standby runs the model in ONNX Runtime if this replica, which OpenVINO runs on the CPU, fails. Other replicas
	// have none.
	standby  *replica
	failures sampleFailures

	// live is cancelled when the device or OpenVINO fails, or the replica is closed.
	live      context.Context
	cancel    context.CancelCauseFunc
	closeOnce sync.Once

	// The remaining fields are used only on accelerators.
	inputBytes   []int // inputBytes is the size of one sample in each of the model's input tensors, in bytes.
	stagingSlots *prioritySemaphore
	buffers      sync.Pool // contains *[]byte buffers for one sample each
}

func newReplica(d *device, graph string, s backend.Session) *replica {
	r := &replica{device: d, session: s, graph: graph}
	r.memory = func() inspection.MemoryCost { return inspection.MemoryCost{} }
	if sized, ok := s.(interface{ Memory() inspection.MemoryCost }); ok {
		r.memory = sized.Memory
	}
	usable := context.Background()
	if watched, ok := s.(*watchedSession); ok {
		usable = watched.usable
	}
	r.live, r.cancel = context.WithCancelCause(usable)
	return r
}

// prepareStaging sets the size and number of the buffers in which preprocessed samples wait for an accelerator.
func (r *replica) prepareStaging(threads, queue int) error {
	sizes := r.session.BatchSizes()
	batch, err := r.session.Lease(sizes[0])
	if err != nil {
		return err
	}
	defer batch.Release()
	for _, slot := range slotsOf(batch, sizes[0], 0) {
		r.inputBytes = append(r.inputBytes, len(slot))
	}
	// Leave room for the batches in progress, and for the sample that each worker is filling.
	least := acceleratorBatches*slices.Max(sizes) + threads
	slots := max(least, min(stagingBytes/max(r.sampleBytes(), 1), queue))
	r.stagingSlots = newPrioritySemaphore(slots, queue, "for "+r.device.ID)
	return nil
}

// sampleBytes returns the size of one sample's tensors.
func (r *replica) sampleBytes() int {
	n := 0
	for _, size := range r.inputBytes {
		n += size
	}
	return n
}

// monitored returns the replica's monitoredSession. It returns nil if the replica was opened without profiled settings.
func (r *replica) monitored() *monitoredSession {
	s, _ := r.session.(*monitoredSession)
	return s
}

// close frees the session, and is idempotent. On an accelerator it returns without waiting, because the driver may
// hang.
func (r *replica) close() {
	r.closeOnce.Do(func() {
		r.cancel(fmt.Errorf("session on %s: %w", r.device.ID, inspection.ErrClosed))
		if r.standby != nil {
			r.standby.close()
		}
		r.device.batcher.Unregister(r.session)
		free := func() {
			if err := r.session.Close(); err != nil {
				r.device.log.Error("close a session", "graph", r.graph, "error", err)
			}
		}
		if r.device.isCPU() {
			free()
			return
		}
		r.device.goCall(free)
	})
}

// failureWarningPeriod is how long the model's status shows a warning after a sample has failed on a working device.
const failureWarningPeriod = 15 * time.Minute

// sampleFailures counts the samples that failed on a working device and succeeded on the CPU.
type sampleFailures struct {
	mu    sync.Mutex
	count int
	last  error
	at    time.Time
}

// add records a failure. It returns the number of failures since the last pause of failureWarningPeriod.
func (f *sampleFailures) add(err error) (count int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.last == nil || time.Since(f.at) > failureWarningPeriod {
		f.count = 0
	}
	f.count++
	f.last = err
	f.at = time.Now()
	return f.count
}

// recent returns the number of recent failures, and the last one.
func (f *sampleFailures) recent() (count int, last error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.last == nil || time.Since(f.at) > failureWarningPeriod {
		return 0, nil
	}
	return f.count, f.last
}

// warning describes the recent failures, or returns "".
func (f *sampleFailures) warning() string {
	count, last := f.recent()
	if count == 0 {
		return ""
	}
	return fmt.Sprintf(
		"some images fail there and are judged on the CPU (%d so far): %s: "+
			"add such an image to the golden set, and correct the graph or the driver",
		count,
		firstLine(last),
	)
}
