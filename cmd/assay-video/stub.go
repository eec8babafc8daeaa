//go:build !gocv_specific_modules || !linux

package main

import (
	"fmt"
	"os"
)

func serve() int {
	fmt.Fprintln(os.Stderr, "built without FFmpeg's libraries: run `make build` on Linux")
	return 1
}
