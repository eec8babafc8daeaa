package testenv

import (
	"os"
	"path/filepath"
)

// startDir is read before a test can change the working directory.
var startDir, _ = os.Getwd()

// Root returns the absolute path of the checkout: the nearest folder with a go.mod, from where the test was started.
// A source file's own path would not do, because the build has -trimpath. Root panics outside a checkout.
func Root() string {
	for dir := startDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	panic("no go.mod is above " + startDir + ". Start the test inside the checkout")
}
