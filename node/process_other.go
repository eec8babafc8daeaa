//go:build !linux

package node

import (
	"errors"
	"time"
)

func slowSysmon(time.Duration) error { return errors.ErrUnsupported }
