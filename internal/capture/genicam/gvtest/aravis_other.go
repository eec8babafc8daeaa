//go:build !linux

package gvtest

import "errors"

func loadAravis() error { return errors.New("GenICam cameras are supported only on Linux") }
