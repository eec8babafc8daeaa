//go:build !linux

package loadgen

import "time"

func sleepThread(d time.Duration) { time.Sleep(d) }

func setRealtimePriority() bool { return false }
