package batch

import (
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/assay-vision/assay/inference/imaging"
)

// Inference threads must have a lower priority than the threads that handle network and database I/O.
func TestWorkersRunAtLowerPriority(t *testing.T) {
	nice := func() int { // the system call returns 20 minus the nice value
		value, err := syscall.Getpriority(syscall.PRIO_PROCESS, syscall.Gettid())
		if err != nil {
			t.Fatal(err)
		}
		return 20 - value
	}
	before := make(chan int)
	after := make(chan int)
	go func() {
		before <- nice()
		if err := imaging.LowerThreadPriority(); err != nil {
			t.Errorf("LowerThreadPriority: %v", err)
		}
		after <- nice()
	}()
	if was, is := <-before, <-after; is != was+imaging.NiceIncrement && is != 19 {
		t.Errorf("the thread's nice value went from %d to %d, want %d more", was, is, imaging.NiceIncrement)
	}
	checkTimeSlice(t)
	b, err := startBatcher(CPUConfig{Workers: 1, Queue: 1, Yield: true})
	mustSucceed(t, err)
	defer b.Close()
	got := make(chan int, 1)
	mustSucceed(t, b.Do(t.Context(), &fakeSession{sizes: []int{1}}, Options{}, &niceTask{got: got, nice: nice}))
	if is := <-got; is < imaging.NiceIncrement {
		t.Errorf("a worker runs at nice %d, want at least %d", is, imaging.NiceIncrement)
	}
}

// checkTimeSlice checks that the kernel gives a low-priority inference thread longer time slices than other threads.
// Linux before 6.12 reports every time slice as 0.
func checkTimeSlice(t *testing.T) {
	t.Helper()
	slice := func() uint64 {
		attr, err := unix.SchedGetAttr(0, 0)
		if err != nil {
			return 0
		}
		return attr.Runtime
	}
	slices := make(chan uint64)
	go func() {
		slices <- slice()
		if err := imaging.LowerThreadPriority(); err != nil {
			t.Errorf("LowerThreadPriority: %v", err)
		}
		slices <- slice()
	}()
	if others, its := <-slices, <-slices; others > 0 && its <= others {
		t.Errorf("a thread that computes has slices of %d ns, want more than the %d of others", its, others)
	}
}

// niceTask reports the nice value of the thread that calls its Fill.
type niceTask struct {
	fakeTask
	got  chan int
	nice func() int
}

func (t *niceTask) Fill(worker int, slots [][]byte) error {
	t.got <- t.nice()
	return t.fakeTask.Fill(worker, slots)
}
