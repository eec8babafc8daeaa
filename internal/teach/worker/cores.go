package worker

import (
	"fmt"
	"os"
	"runtime"
)

// memoryPerCore is how much of a container's memory limit each core of a training needs. Every core has its own
// tensors, and a container that runs out of memory may be killed together with its node.
const memoryPerCore = 1 << 30

// limitCores keeps this process from using up the limits of a container that it may share with a node.
func limitCores() {
	cpuMax, _ := os.ReadFile("/sys/fs/cgroup/cpu.max")
	memoryMax, _ := os.ReadFile("/sys/fs/cgroup/memory.max")
	runtime.GOMAXPROCS(coresWithin(runtime.NumCPU(), runtime.GOMAXPROCS(0), string(cpuMax), string(memoryMax)))
}

// coresWithin returns how many cores training may use, given the contents of the cgroup's files.
//
// Under a CPU limit, a low priority does not protect the node, because the kernel throttles the whole container once
// training has used up the quota. Go also detects the limits of other cgroups, and then has fewer threads than cores.
func coresWithin(cores, goThreads int, cpuMax, memoryMax string) int {
	var limit int64
	if _, err := fmt.Sscan(cpuMax, &limit); err == nil || goThreads < cores {
		return 1
	}
	if _, err := fmt.Sscan(memoryMax, &limit); err == nil {
		return min(max(int(limit/memoryPerCore), 1), cores)
	}
	return cores
}
