package store_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// benchRows is the number of rows inserted before measuring, so that the indexes have a realistic size.
const benchRows = 50_000

// BenchmarkRecord measures the cost of storing a frame in a database that already has many rows. It reports the CPU
// time, the number of write calls, and the bytes written, including checkpoints.
// In the "load" case, frames have only a serial, as the load generator's frames do. In the "line" case, they also have
// a lot, a work order, a run ID and a stored image.
func BenchmarkRecord(b *testing.B) {
	for _, kind := range []string{"load", "line"} {
		var s *store.Store // The first sub-benchmark opens this store, and the others reuse it.
		dir := b.TempDir()
		seq := uint64(0)
		next := func(n int) []inspection.Entry {
			entries := make([]inspection.Entry, n)
			for i := range entries {
				seq++
				entries[i] = benchEntry(seq, kind == "line")
			}
			return entries
		}
		for _, group := range []int{1, 10, 32} {
			b.Run(fmt.Sprintf("%s/group=%d", kind, group), func(b *testing.B) {
				if s == nil {
					s = openDir(b, dir)
					for seq < benchRows {
						if err := s.Commit(b.Context(), next(250)); err != nil {
							b.Fatal(err)
						}
					}
				}
				var groups [][]inspection.Entry
				var sum, since resourceUsage
				// batches contains the CPU time per frame, in nanoseconds, for each batch of 100 commits.
				var batches []float64
				frames := 0
				b.ReportAllocs()
				b.ResetTimer()
				for b.Loop() {
					if len(groups) == 0 {
						b.StopTimer()
						now := readUsage(b)
						sum = sum.plus(since, now)
						if since != (resourceUsage{}) {
							batches = append(batches, float64((now.cpu-since.cpu).Nanoseconds())/float64(100*group))
						}
						for range 100 {
							groups = append(groups, next(group))
						}
						since = readUsage(b)
						b.StartTimer()
					}
					if err := s.Commit(b.Context(), groups[0]); err != nil {
						b.Fatal(err)
					}
					groups = groups[1:]
					frames += group
				}
				sum = sum.plus(since, readUsage(b))
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(frames), "ns/frame")
				b.ReportMetric(float64(sum.cpu.Nanoseconds())/float64(frames), "cpu-ns/frame")
				// Report the 10th percentile as an estimate of the cost on an idle machine.
				if slices.Sort(batches); len(batches) > 0 {
					b.ReportMetric(batches[len(batches)/10], "quiet-cpu-ns/frame")
				}
				b.ReportMetric(float64(sum.bytes)/1024/float64(frames), "KiB/frame")
				b.ReportMetric(float64(sum.calls)/float64(frames), "writes/frame")
			})
		}
		if s != nil {
			_ = s.Close()
		}
	}
}

// benchEntry returns a PASS entry of realistic size. It has image statistics, timings, and up to three detections below
// the threshold.
func benchEntry(seq uint64, line bool) inspection.Entry {
	e := storetest.Entry(seq, inspection.Pass)
	j := e.Judgement
	j.Timings = inspection.Timings{
		Receive:       180 * time.Microsecond,
		Queue:         21*time.Millisecond + time.Duration(seq),
		Decode:        400 * time.Microsecond,
		ComputeInput:  90 * time.Microsecond,
		ComputeInfer:  700 * time.Microsecond,
		ComputeOutput: 30 * time.Microsecond,
	}
	j.Facts = &inspection.ImageFacts{
		Width:     640,
		Height:    640,
		Mean:      117.4375 + float64(seq%7),
		Contrast:  48.21875,
		Sharpness: 512.59375,
	}
	for i := range int(seq % 4) {
		j.Defects = append(j.Defects, inspection.Defect{
			ID:      i + 1,
			Class:   "mousebite",
			Score:   0.1171875,
			Verdict: inspection.Pass,
			Box:     inspection.Box{X1: 101.5, Y1: 202.25, X2: 131.5, Y2: 240.75},
		})
	}
	e.Frame.Serial = "01JD0000000000000000000000-" + strconv.FormatUint(seq, 10)
	if !line {
		f := e.Frame
		f.RunID = ""
		f.Lot = ""
		f.WorkOrder = ""
		f.Product = ""
		f.Encoder = nil
		f.Simulated = true
		e.Image.State = inspection.ImageEvicted
		e.Simulated = true
	}
	return e
}

// resourceUsage contains a process's CPU and I/O counters.
type resourceUsage struct {
	cpu          time.Duration
	bytes, calls int64 // bytes counts the bytes written, and calls counts the write system calls.
}

func (s resourceUsage) plus(from, to resourceUsage) resourceUsage {
	if from == (resourceUsage{}) {
		return s
	}
	return resourceUsage{s.cpu + to.cpu - from.cpu, s.bytes + to.bytes - from.bytes, s.calls + to.calls - from.calls}
}

func readUsage(b *testing.B) (s resourceUsage) {
	b.Helper()
	var ru syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &ru); err != nil {
		b.Fatal(err)
	}
	s.cpu = time.Duration(ru.Utime.Nano() + ru.Stime.Nano())
	text, err := os.ReadFile("/proc/self/io")
	if err != nil {
		b.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			b.Fatal(err)
		}
		switch name {
		case "wchar":
			s.bytes = n
		case "syscw":
			s.calls = n
		}
	}
	return s
}
