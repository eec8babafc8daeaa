//go:build !linux

package code

import "errors"

func bind(string, *zxing) error { return errors.New("it is loaded on Linux only") }
