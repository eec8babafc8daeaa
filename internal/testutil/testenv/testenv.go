// Package testenv tells a test about the machine that it runs on: where the checkout and the data sets are, and what to
// do if a library is missing. It imports nothing of Assay, so the tests of every package can use it.
package testenv

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Need stops a test when a library or program that it needs is not installed. The error must name what is missing and
// say how to get it. If the error is nil, Need does nothing.
//
// On a developer's machine the test is skipped. If the variable CI is set, the test fails instead, because CI installs
// everything and a skip would go unnoticed.
//
// Tests that call Need directly do not run in `make test`, which installs fewer dependencies.
func Need(t testing.TB, missing error) {
	t.Helper()
	if missing == nil {
		return
	}
	if os.Getenv("CI") != "" {
		t.Fatal(missing)
	}
	DisableCache(t) // Do not let Go cache the skip, so that the test runs once the library is installed.
	t.Skip(missing)
}

// OpenVINO returns the path of the libopenvino_c that tests use. A node has it if $ASSAY_OPENVINO_LIB names it.
func OpenVINO() string { return os.Getenv("ASSAY_TEST_OPENVINO_LIB") }

// LacksOpenVINO returns an error for Need if the library that OpenVINO names is not installed.
func LacksOpenVINO() error {
	if _, err := os.Stat(OpenVINO()); err != nil {
		return errors.New("this test needs OpenVINO: run `scripts/setup.sh openvino`, and load scripts/env.sh")
	}
	return nil
}

// DataDir returns the folder with the real images and models that are kept outside the repository. The folder is
// $INSPECTION_DATA if set, and otherwise ../shared/data from the repository's root. It might not exist. DataDir also
// disables Go's test cache.
func DataDir(t testing.TB) string {
	t.Helper()
	DisableCache(t)
	return cmp.Or(os.Getenv("INSPECTION_DATA"), filepath.Join(Root(), "..", "shared", "data"))
}

// DisableCache stops `go test` from caching the results of the calling package. Call it when a test depends on the
// sources of a child process, or on a file outside the repository. The cache tracks only the test's code, and the
// environment variables and repository files that the test process itself reads.
//
// Go has no API for this. However, Go does not cache a test that opens a very recently modified file, so DisableCache
// opens a file dated in the future.
func DisableCache(t testing.TB) {
	t.Helper()
	path := filepath.Join(Root(), "build", "disable-test-cache")
	future := time.Now().AddDate(1, 0, 0)
	err := os.MkdirAll(filepath.Dir(path), 0o750)
	if err == nil {
		var file *os.File
		// Do not truncate or write the file, because that would briefly reset its modification time.
		if file, err = os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o600); err == nil {
			err = errors.Join(file.Close(), os.Chtimes(path, future, future))
		}
	}
	if err != nil {
		t.Fatalf("the test cache cannot be disabled (%v): make the checkout writable", err)
	}
}
