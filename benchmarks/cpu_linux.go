package benchmarks

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"github.com/assay-vision/assay/inference/imaging"
)

// processCPU reads the CPU clock of a process, user and system time of all its threads in nanoseconds: what getrusage
// would say in that process.
func processCPU(pid int) (time.Duration, error) {
	const processClock = 2 // CPUCLOCK_SCHED, of a whole process
	id := uintptr(^pid)<<3 | processClock
	var ts syscall.Timespec
	if _, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, id, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		return 0, fmt.Errorf("read the CPU clock of process %d: %w", pid, errno)
	}
	return time.Duration(ts.Nano()), nil
}

// treeCPU is the CPU time of a process and of all that it started, including its children that have ended.
func treeCPU(root int) (sum time.Duration) {
	for _, pid := range processTree(root) {
		used, _ := processCPU(pid) // one that has just ended counts below
		sum += used
	}
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", root))
	// After the name: cutime and cstime, in ticks of 10 ms.
	if fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:])); len(fields) > 14 {
		for _, field := range fields[13:15] {
			ticks, _ := strconv.Atoi(field)
			sum += time.Duration(ticks) * 10 * time.Millisecond
		}
	}
	return sum
}

// contextSwitches sums up how often the threads of a process went to sleep, each of which somebody had to wake up
// again. Threads that ended do not count.
func contextSwitches(pid int) (n int) {
	tasks, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	if err != nil {
		return 0
	}
	for _, task := range tasks {
		status, err := os.ReadFile(task)
		if err != nil {
			continue // it has ended
		}
		_, rest, _ := strings.Cut(string(status), "\nvoluntary_ctxt_switches:")
		rest, _, _ = strings.Cut(rest, "\n")
		switches, _ := strconv.Atoi(strings.TrimSpace(rest))
		n += switches
	}
	return n
}

// processTree returns a process, whatever it started, and what those did; also those that were left behind in its
// session.
func processTree(root int) []int {
	stats, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return []int{root}
	}
	children := map[int][]int{}
	for _, path := range stats {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // it has ended
		}
		// The name, in brackets, may hold anything. Behind it: state, parent, group, session.
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		if len(fields) < 4 || pid == root {
			continue
		}
		parent, _ := strconv.Atoi(fields[1])
		if fields[3] == strconv.Itoa(root) {
			parent = root
		}
		children[parent] = append(children[parent], pid)
	}
	family := []int{root}
	for i := 0; i < len(family); i++ {
		family = append(family, children[family[i]]...)
	}
	return family
}

// memoryOf returns the bytes that processes have in memory. What several share counts once (PSS).
func memoryOf(pids []int) (sum int64) {
	for _, pid := range pids {
		smaps, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
		if err != nil {
			continue // it has ended
		}
		_, rest, _ := strings.Cut(string(smaps), "\nPss:")
		rest, _, _ = strings.Cut(rest, "kB")
		kB, _ := strconv.ParseInt(strings.TrimSpace(rest), 10, 64)
		sum += kB << 10
	}
	return sum
}

// threadsOf returns the threads of an idle node by their IDs. It needs no help from the node, so that it treats every
// commit alike. The inference workers have their own nice value. ONNX Runtime's pool threads are the only ones that
// sleep in a shared library, because Go makes its system calls from the program itself.
func threadsOf(pid int) map[int]threadUse {
	const lowestLibraryAddress = 1 << 32
	usual, _ := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
	threads := map[int]threadUse{}
	tasks, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	for _, task := range tasks {
		var use threadUse
		if _, err := fmt.Sscan(firstLine(task+"/schedstat"), &use.cpu); err != nil {
			continue // it has ended
		}
		id, _ := strconv.Atoi(filepath.Base(task))
		priority, _ := syscall.Getpriority(syscall.PRIO_PROCESS, id)
		call := firstLine(task + "/syscall") // ends with the program counter
		address, _ := strconv.ParseUint(call[strings.LastIndexByte(call, ' ')+1:], 0, 64)
		use.runsNetwork = priority == usual-imaging.NiceIncrement || address >= lowestLibraryAddress
		threads[id] = use
	}
	return threads
}

// residentBytes is the resident memory of a process, or 0 if it has ended.
func residentBytes(pid int) int64 {
	var size, pages int64
	_, _ = fmt.Sscan(firstLine(fmt.Sprintf("/proc/%d/statm", pid)), &size, &pages)
	return pages * int64(os.Getpagesize())
}
