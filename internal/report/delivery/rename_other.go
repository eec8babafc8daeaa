//go:build !linux

package delivery

import (
	"errors"
)

func renameNoReplace(_, _ string) error { return errors.ErrUnsupported }
