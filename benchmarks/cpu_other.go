//go:build !linux

package benchmarks

import (
	"errors"
	"time"
)

func processCPU(int) (time.Duration, error) {
	return 0, errors.New("the benchmarks read the CPU clock of another process as Linux has it; run them there")
}

func treeCPU(int) time.Duration { return 0 }

func contextSwitches(int) int { return 0 }

func processTree(root int) []int { return []int{root} }

func memoryOf([]int) int64 { return 0 }

func threadsOf(int) map[int]threadUse { return nil }

func residentBytes(int) int64 { return 0 }
