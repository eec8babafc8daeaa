package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// slowMonitor lets the kernel wake Go's monitor up to slack later than it asked for.
func slowMonitor(slack time.Duration) error {
	thread, err := monitor()
	if err != nil {
		return err
	}
	return os.WriteFile(fmt.Sprintf("/proc/%d/timerslack_ns", thread), strconv.AppendInt(nil, slack.Nanoseconds(), 10), 0)
}

const (
	// monitorSearch bounds how long monitor looks. Mostly it takes some milliseconds.
	monitorSearch = time.Second
	// monitorNaps is how often the monitor must be seen napping.
	monitorNaps = 20
)

// monitor finds the thread of Go's monitor: the oldest that naps by the system call nanosleep while a goroutine works,
// as this one does. Threads that run goroutines nap so too, now and then, and are younger. Threads of C libraries such
// as OpenBLAS may be older, and sleep by other calls.
func monitor() (int, error) {
	naps := map[int]int{}
	for until := time.Now().Add(monitorSearch); time.Now().Before(until); {
		if err := countNaps(naps); err != nil {
			return 0, err
		}
		if len(naps) == 0 {
			continue
		}
		oldest := slices.MinFunc(slices.Collect(maps.Keys(naps)), func(a, b int) int { return cmp.Compare(age(a), age(b)) })
		if naps[oldest] >= monitorNaps {
			return oldest, nil
		}
	}
	return 0, fmt.Errorf("no thread was seen napping %d times within %v", monitorNaps, monitorSearch)
}

// age orders threads by when they were started. Their numbers begin anew at some point: a difference below 0 comes
// after all others.
func age(thread int) uint32 { return uint32(thread - os.Getpid()) } //nolint:gosec // wraps as meant

// countNaps adds one for each thread that naps now, besides the first one of the process, which runs goroutines.
func countNaps(naps map[int]int) error {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return err
	}
	for _, t := range threads {
		id, err := strconv.Atoi(t.Name())
		if err != nil || id == os.Getpid() {
			continue
		}
		call, err := os.ReadFile("/proc/self/task/" + t.Name() + "/syscall")
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) { // it has ended, or the kernel does not say
			continue
		}
		if err != nil {
			return err
		}
		if number, _, _ := strings.Cut(string(call), " "); number == strconv.Itoa(syscall.SYS_NANOSLEEP) {
			naps[id]++
		}
	}
	return nil
}
