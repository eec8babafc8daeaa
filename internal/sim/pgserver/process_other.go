//go:build !unix

package pgserver

import (
	"errors"
	"os"
	"syscall"
)

const noFollow = 0

func unprivileged(...string) (*syscall.SysProcAttr, error) {
	return nil, errors.New("a private server needs Unix: run this on Linux")
}

func reap(*os.Process) bool { return true }
