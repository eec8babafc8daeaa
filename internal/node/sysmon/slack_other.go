//go:build !linux || !cgo

package sysmon

import (
	"errors"
	"time"
)

// SetTimerSlack returns errors.ErrUnsupported: it needs Linux and cgo.
func SetTimerSlack(time.Duration) error { return errors.ErrUnsupported }
