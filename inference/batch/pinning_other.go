//go:build !linux

package batch

import "time"

// ownCore does nothing, because workers are pinned only on Linux.
type ownCore struct{}

func newOwnCore(_, _ int) *ownCore { return nil }

func (*ownCore) pin(bool) {}

func threadCPUTime() time.Duration { return 0 }

func RaiseNice(int) {}
