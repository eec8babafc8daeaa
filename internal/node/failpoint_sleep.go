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

	"github.com/assay-vision/assay/inference"
	outputs "github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/models"
)

// sleepSpec begins a failpoint that makes models slow without any work, so that a machine holds more nodes than it has
// cores.
const sleepSpec = "sleep:"

// slowBy is the slowdown factor of SIGUSR1, which simulates thermal throttling.
const slowBy = 4

// withSleep adds a delay to each run: ASSAY_FAILPOINT=sleep:40ms adds 40 ms per sample. SIGUSR1 quadruples the delay,
// SIGUSR2 restores it.
func withSleep(r inference.Runtime) inference.Runtime {
	text, ok := strings.CutPrefix(os.Getenv("ASSAY_FAILPOINT"), sleepSpec)
	if !ok {
		return r
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		panic(fmt.Sprintf("ASSAY_FAILPOINT=%s%s: write a duration, such as sleep:40ms", sleepSpec, text))
	}
	s := &sleeping{Runtime: r}
	s.each.Store(int64(d))
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)
	go func() {
		for got := range signals {
			s.each.Store(int64(d))
			if got == syscall.SIGUSR1 {
				s.each.Store(int64(slowBy * d))
			}
		}
	}()
	return s
}

type sleeping struct {
	inference.Runtime
	each atomic.Int64 // nanoseconds for a sample
}

func (s *sleeping) Open(ctx context.Context, m *models.Model, o inference.OpenOptions) (inference.Session, error) {
	session, err := s.Runtime.Open(ctx, m, o)
	if err != nil {
		return nil, err
	}
	return sleepySession{session, s}, nil
}

type sleepySession struct {
	inference.Session
	by *sleeping
}

func (s sleepySession) Lease(size int) (inference.Batch, error) {
	b, err := s.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	return sleepyBatch{b, s.by, size}, nil
}

type sleepyBatch struct {
	inference.Batch
	by   *sleeping
	size int
}

func (b sleepyBatch) Run() ([]outputs.Output, error) {
	out, err := b.Batch.Run()
	time.Sleep(time.Duration(int64(b.size) * b.by.each.Load()))
	return out, err
}
