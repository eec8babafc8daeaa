package raw

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"
	"unsafe"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
)

func bytesOf(f []float32) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(f))), 4*len(f))
}

// Setting is a combination of concurrency, threads and batch size with which to call ONNX Runtime.
type Setting struct {
	Callers int  `json:"callers"`
	Threads int  `json:"threads"` // threads per call
	Batch   int  `json:"batch"`
	Spin    bool `json:"spin"`
}

// String formats the setting as callers x threads and batch size, for example "2x1 b4".
func (s Setting) String() string {
	spin := ""
	if s.Spin {
		spin = " spinning"
	}
	return fmt.Sprintf("%dx%d b%d%s", s.Callers, s.Threads, s.Batch, spin)
}

// Figures contains the throughput, latency and CPU time measured by one call of Loop.Run.
type Figures struct {
	Setting Setting       `json:"setting"`
	Rate    float64       `json:"frames_per_second"`
	P50     time.Duration `json:"p50_ns"` // median duration of one call
	P99     time.Duration `json:"p99_ns"`
	CPU     time.Duration `json:"cpu_ns_per_frame"`
	Frames  int           `json:"frames"`
}

// Loop measures a model's speed by running it repeatedly with one Setting.
type Loop struct {
	setting  Setting
	session  *onnx.DynamicAdvancedSession
	bindings []*binding
}

// Loop returns a Loop that runs the model with setting s. The input tensors are filled from samples, which are reused
// if there are too few. Each sample must be m.SampleBytes() long.
func (m *Model) Loop(s Setting, samples [][]byte) (*Loop, error) {
	if s.Callers < 1 || s.Threads < 1 || s.Batch < 1 || len(samples) == 0 {
		return nil, fmt.Errorf("%w: raw loop %+v on %d samples: give at least 1 of each",
			inspection.ErrInvalid, s, len(samples))
	}
	session, err := m.session(s.Threads, s.Spin)
	if err != nil {
		return nil, fmt.Errorf("raw session of %s: %w", m.Name, err)
	}
	l := &Loop{setting: s, session: session}
	for c := range s.Callers {
		lane, err := m.newBinding(session, s.Batch)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("raw tensors of %s: %w", m.Name, err), l.Close())
		}
		l.bindings = append(l.bindings, lane)
		for i := range s.Batch {
			n := len(lane.inputBytes) / s.Batch
			copy(lane.inputBytes[i*n:(i+1)*n], samples[(c*s.Batch+i)%len(samples)])
		}
	}
	return l, nil
}

// Run runs the model repeatedly for the given time, on Setting.Callers goroutines, and returns the measurements.
func (l *Loop) Run(ctx context.Context, length time.Duration) (Figures, error) {
	times := make([][]time.Duration, len(l.bindings))
	errs := make([]error, len(l.bindings))
	cpu, start := ownCPU(), time.Now()
	var work sync.WaitGroup
	for i, lane := range l.bindings {
		work.Go(func() {
			for from := start; from.Sub(start) < length && ctx.Err() == nil; {
				if errs[i] = lane.run(); errs[i] != nil {
					return
				}
				to := time.Now()
				times[i] = append(times[i], to.Sub(from))
				from = to
			}
		})
	}
	work.Wait()
	took := time.Since(start)
	spent := ownCPU() - cpu
	all := slices.Concat(times...)
	if err := errors.Join(append(errs, ctx.Err())...); err != nil {
		return Figures{}, err
	}
	n := len(all) * l.setting.Batch
	slices.Sort(all)
	return Figures{
		Setting: l.setting,
		Rate:    float64(n) / took.Seconds(),
		Frames:  n,
		P50:     stats.Quantile(all, 0.5),
		P99:     stats.Quantile(all, 0.99),
		CPU:     spent / time.Duration(n),
	}, nil
}

// Close frees the loop.
func (l *Loop) Close() error {
	for _, lane := range l.bindings {
		lane.close()
	}
	l.bindings = nil
	return l.session.Destroy()
}

// ownCPU returns the total CPU time of this process.
func ownCPU() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Settings returns the configurations that Sweep tries:
//   - one single-threaded caller
//   - one single-threaded caller per core, with and without batching
//   - one caller that uses all cores, with and without batching
func Settings() []Setting {
	cores := runtime.NumCPU()
	out := []Setting{{Callers: 1, Threads: 1, Batch: 1}}
	if cores == 1 {
		return append(out, Setting{Callers: 1, Threads: 1, Batch: 4})
	}
	return append(out,
		Setting{Callers: cores, Threads: 1, Batch: 1}, Setting{Callers: cores, Threads: 1, Batch: 4},
		Setting{Callers: 1, Threads: cores, Batch: 1, Spin: true}, Setting{Callers: 1, Threads: cores, Batch: 1},
		Setting{Callers: 1, Threads: cores, Batch: 8, Spin: true},
	)
}

// Sweep benchmarks the model with each entry of Settings(), for the duration `each`. It makes two passes and keeps the
// faster result, to filter out noise.
func (m *Model) Sweep(ctx context.Context, samples [][]byte, each time.Duration) ([]Figures, error) {
	var best []Figures
	for round := range 2 {
		for i, s := range Settings() {
			f, err := m.measure(ctx, s, samples, each)
			switch {
			case err != nil:
				return nil, err
			case round == 0:
				best = append(best, f)
			case f.Rate > best[i].Rate:
				best[i] = f
			}
		}
	}
	return best, nil
}

// measure warms the model up with setting s, and then measures its speed for the given time.
func (m *Model) measure(ctx context.Context, s Setting, samples [][]byte, length time.Duration) (f Figures, err error) {
	l, err := m.Loop(s, samples)
	if err != nil {
		return Figures{}, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if _, err := l.Run(ctx, length/4); err != nil { // warm-up
		return Figures{}, err
	}
	return l.Run(ctx, length)
}

// HighestThroughput returns the setting that processed the most frames per second.
func HighestThroughput(all []Figures) Setting {
	return slices.MaxFunc(all, func(a, b Figures) int {
		return cmp.Compare(a.Rate, b.Rate)
	}).Setting
}
