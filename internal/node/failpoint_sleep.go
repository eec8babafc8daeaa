//go:build assay_failpoint

package node

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	outputs "github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/models"
)

// sleepSpec is the prefix of a failpoint that simulates a slow model by sleeping. Sleeping uses no CPU, so a test can
// run more nodes than the machine has cores.
const sleepSpec = "sleep:"

// throttleFactor multiplies the artificial inference delay after the process receives SIGUSR1. This simulates thermal
// throttling.
const throttleFactor = 4

// withSleep adds a delay to each run: ASSAY_FAILPOINT=sleep:40ms adds 40 ms per sample. SIGUSR1 quadruples the delay,
// SIGUSR2 restores it.
func withSleep(r backend.Runtime) backend.Runtime {
	text, ok := strings.CutPrefix(os.Getenv("ASSAY_FAILPOINT"), sleepSpec)
	if !ok {
		return r
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		panic(fmt.Sprintf("ASSAY_FAILPOINT=%s%s: write a duration, such as sleep:40ms", sleepSpec, text))
	}
	s := &slowRuntime{Runtime: r}
	s.perSample.Store(int64(d))
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)
	go func() {
		for got := range signals {
			s.perSample.Store(int64(d))
			if got == syscall.SIGUSR1 {
				s.perSample.Store(int64(throttleFactor * d))
			}
		}
	}()
	return s
}

type slowRuntime struct {
	backend.Runtime
	perSample atomic.Int64 // perSample is the delay added for each sample of a batch, in nanoseconds.
}

func (s *slowRuntime) Open(ctx context.Context, m *models.Model, o backend.OpenOptions) (backend.Session, error) {
	session, err := s.Runtime.Open(ctx, m, o)
	if err != nil {
		return nil, err
	}
	return slowSession{session, s}, nil
}

type slowSession struct {
	backend.Session
	runtime *slowRuntime
}

func (s slowSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	return slowBatch{b, s.runtime, size}, nil
}

type slowBatch struct {
	backend.Batch
	runtime *slowRuntime
	size    int
}

func (b slowBatch) Run() ([]outputs.Output, error) {
	out, err := b.Batch.Run()
	time.Sleep(time.Duration(int64(b.size) * b.runtime.perSample.Load()))
	return out, err
}
