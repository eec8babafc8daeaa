//go:build assay_failpoint

package node

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	outputs "github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// gpuSpec is the prefix of the failpoint that gives a node a simulated GPU.
const gpuSpec = "gpu:"

const simulatedDevice = "simulated:0"

// blindAbove is the largest output that a blind GPU computes correctly.
const blindAbove = 0.95

// withSimulatedGPU replaces the node's devices with a simulated GPU, whose results are really computed on the CPU.
//
// With ASSAY_FAILPOINT=gpu:50ms+5ms, the GPU computes one batch at a time, for 50 ms plus 5 ms per sample. A third
// duration, as in gpu:4ms+0s+8ms, is the time that a run also spends on copies and launches, during which the GPU can
// compute other runs.
//
// With gpu:instant, a run takes no time and no CPU, because it returns the outputs of the first run of that batch size.
// This mode therefore suits only networks whose output is constant.
//
// With gpu:blind, every output above blindAbove becomes 0. The GPU then agrees with the CPU on good parts, and misses
// a classifier's clear defects.
func withSimulatedGPU(r backend.Runtime, config *device.Selection) backend.Runtime {
	text, ok := strings.CutPrefix(os.Getenv("ASSAY_FAILPOINT"), gpuSpec)
	if !ok {
		return r
	}
	gpu := &simulatedGPU{Runtime: r, isInstant: text == "instant", isBlind: text == "blind"}
	if !gpu.isInstant && !gpu.isBlind && gpu.parseDurations(text) != nil {
		panic(fmt.Sprintf("ASSAY_FAILPOINT=%s%s: write gpu:instant, gpu:blind, or two or three durations, "+
			"such as gpu:50ms+5ms", gpuSpec, text))
	}
	config.Auto = false
	config.List = []inspection.Device{{
		ID:       simulatedDevice,
		Provider: "simulated",
		Name:     "simulated GPU",
	}}
	return gpu
}

type simulatedGPU struct {
	backend.Runtime
	isInstant, isBlind               bool
	perBatch, perSample, overlapping time.Duration

	mu     sync.Mutex
	freeAt time.Time // freeAt is when the GPU will have computed all batches that it has accepted.
}

func (g *simulatedGPU) parseDurations(text string) error {
	first, rest, _ := strings.Cut(text, "+")
	second, third, _ := strings.Cut(rest, "+")
	var errs [3]error
	g.perBatch, errs[0] = time.ParseDuration(first)
	g.perSample, errs[1] = time.ParseDuration(second)
	g.overlapping, errs[2] = time.ParseDuration(cmp.Or(third, "0"))
	return cmp.Or(errs[:]...)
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
	return &simulatedSession{Session: session, gpu: g}, nil
}

// run computes a batch, and returns when the GPU would have finished it. The GPU's time is booked ahead, so that a
// thread that wakes up late does not delay the next batch, just as it would not on a real card.
func (g *simulatedGPU) run(b backend.Batch, size int) ([]outputs.Output, error) {
	arrives := time.Now().Add(g.overlapping)
	g.mu.Lock()
	if g.freeAt.Before(arrives) {
		g.freeAt = arrives
	}
	g.freeAt = g.freeAt.Add(g.perBatch + time.Duration(size)*g.perSample)
	end := g.freeAt
	out, err := b.Run()
	g.mu.Unlock()
	if g.isBlind {
		eraseHighScores(out)
	}
	time.Sleep(time.Until(end))
	return out, err
}

func eraseHighScores(outs []outputs.Output) {
	for _, out := range outs {
		for i, score := range out.Data {
			if score > blindAbove {
				out.Data[i] = 0
			}
		}
	}
}

type simulatedSession struct {
	backend.Session
	gpu *simulatedGPU
	// firstOutputs maps each batch size to the []outputs.Output of its first run, if the GPU is instant.
	firstOutputs sync.Map
}

var _ backend.Offloaded = (*simulatedSession)(nil)

func (*simulatedSession) Device() string { return simulatedDevice }

func (*simulatedSession) DeviceMemory() int64 { return 0 }

func (*simulatedSession) CPUOperators() []string { return nil }

func (s *simulatedSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	return simulatedBatch{b, s, size}, nil
}

type simulatedBatch struct {
	backend.Batch
	session *simulatedSession
	size    int
}

func (b simulatedBatch) Run() ([]outputs.Output, error) {
	if !b.session.gpu.isInstant {
		return b.session.gpu.run(b.Batch, b.size)
	}
	if first, ok := b.session.firstOutputs.Load(b.size); ok {
		return first.([]outputs.Output), nil //nolint:forcetypeassert // The map has one type of value.
	}
	out, err := b.Batch.Run()
	if err != nil {
		return nil, err
	}
	// The outputs are copied, because they belong to this batch only until its next run.
	out = slices.Clone(out)
	for i, o := range out {
		out[i].Shape = slices.Clone(o.Shape)
		out[i].Data = slices.Clone(o.Data)
	}
	b.session.firstOutputs.Store(b.size, out)
	return out, nil
}
