//go:build assay_failpoint

package node

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/backend"
	outputs "github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// gpuSpec is the prefix of the failpoint that gives a node a simulated GPU.
const gpuSpec = "gpu:"

const simulatedDevice = "simulated:0"

// withSimulatedGPU replaces the node's devices with a simulated GPU that runs one batch at a time. With
// ASSAY_FAILPOINT=gpu:50ms+5ms, a batch takes 50 ms plus 5 ms per sample. The results are really computed on the CPU.
// A third duration, as in gpu:40ms+5ms+10ms, is the time to copy one sample into a batch.
func withSimulatedGPU(r backend.Runtime, config *inference.DeviceConfig) backend.Runtime {
	text, ok := strings.CutPrefix(os.Getenv("ASSAY_FAILPOINT"), gpuSpec)
	if !ok {
		return r
	}
	first, second, _ := strings.Cut(text, "+")
	second, third, _ := strings.Cut(second, "+")
	overhead, err1 := time.ParseDuration(first)
	perSample, err2 := time.ParseDuration(second)
	perCopy, err3 := time.ParseDuration(cmp.Or(third, "0"))
	if cmp.Or(err1, err2, err3) != nil {
		panic(fmt.Sprintf("ASSAY_FAILPOINT=%s%s: write two or three durations, such as gpu:50ms+5ms", gpuSpec, text))
	}
	config.Auto = false
	config.List = []inspection.Device{{
		ID:       simulatedDevice,
		Provider: "simulated",
		Name:     "simulated GPU",
	}}
	return &simulatedGPU{
		Runtime:   r,
		overhead:  overhead,
		perSample: perSample,
		perCopy:   perCopy,
	}
}

type simulatedGPU struct {
	backend.Runtime
	overhead, perSample, perCopy time.Duration
	running                      sync.Mutex
}

func (g *simulatedGPU) Open(ctx context.Context, m *models.Model, o backend.OpenOptions) (backend.Session, error) {
	if o.Device != simulatedDevice {
		return g.Runtime.Open(ctx, m, o)
	}
	o.Device = backend.CPU
	session, err := g.Runtime.Open(ctx, m, o)
	if err != nil {
		return nil, err
	}
	return simulatedSession{session, g}, nil
}

type simulatedSession struct {
	backend.Session
	gpu *simulatedGPU
}

func (simulatedSession) Device() string { return simulatedDevice }

func (s simulatedSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	return simulatedBatch{b, s.gpu, size}, nil
}

type simulatedBatch struct {
	backend.Batch
	gpu  *simulatedGPU
	size int
}

// Inputs simulates a slow copy. The batcher calls it once for each slot that it writes.
func (b simulatedBatch) Inputs() [][]byte {
	time.Sleep(b.gpu.perCopy)
	return b.Batch.Inputs()
}

func (b simulatedBatch) Run() ([]outputs.Output, error) {
	b.gpu.running.Lock()
	defer b.gpu.running.Unlock()
	end := time.Now().Add(b.gpu.overhead + time.Duration(b.size)*b.gpu.perSample)
	out, err := b.Batch.Run()
	time.Sleep(time.Until(end))
	return out, err
}
