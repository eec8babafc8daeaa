//go:build assay_failpoint

package node

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/pipeline"
)

// withFailpoint wraps s to inject the fault that the environment variable ASSAY_FAILPOINT names (see docs/adr/0001):
//   - after-commit:N kills the process with SIGKILL after the N-th new result is committed, but before the reply is
//     sent. N counts from 1.
//   - no-record discards all results, as a baseline for benchmarks.
func withFailpoint(s pipeline.Store) pipeline.Store {
	spec := os.Getenv("ASSAY_FAILPOINT")
	if spec == "" {
		return s
	}
	if spec == "no-record" {
		return unrecorded{}
	}
	if strings.HasPrefix(spec, sleepSpec) || strings.HasPrefix(spec, gpuSpec) {
		return s
	}
	count, ok := strings.CutPrefix(spec, "after-commit:")
	n, err := strconv.ParseInt(count, 10, 64)
	if !ok || err != nil || n < 1 {
		panic(fmt.Sprintf("ASSAY_FAILPOINT=%q: write after-commit:N, no-record, sleep:40ms or gpu:50ms+5ms", spec))
	}
	f := &failpoint{Store: s}
	f.left.Store(n)
	return f
}

// unrecorded discards every result and reports success.
type unrecorded struct{}

func (unrecorded) Commit(context.Context, []inspection.Entry) error { return nil }

func (unrecorded) Lookup(_ context.Context, key inspection.FrameKey) (inspection.Result, error) {
	return inspection.Result{}, fmt.Errorf("look up %s: %w", key, inspection.ErrNotFound)
}

func (unrecorded) ImageBefore(context.Context, inspection.FrameKey) (inspection.RecordedImage, error) {
	return inspection.RecordedImage{}, nil
}

func (unrecorded) IdentifiesPart(*inspection.Frame) bool { return false }

func (unrecorded) Veto(context.Context, inspection.FrameKey, bool) (interlock.Veto, error) {
	return interlock.Veto{}, nil
}

func (unrecorded) Resend(context.Context, *inspection.Frame, string) inspection.Resend {
	return inspection.NotResent
}

type failpoint struct {
	pipeline.Store
	left atomic.Int64
}

func (f *failpoint) Commit(ctx context.Context, entries []inspection.Entry) error {
	err := f.Store.Commit(ctx, entries)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Frame != nil && f.left.Add(-1) == 0 {
			fmt.Fprintf(os.Stderr, "failpoint: %s is committed and not answered\n", e.Key)
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // Block until the signal kills the process, so that no reply is sent.
		}
	}
	return nil
}
