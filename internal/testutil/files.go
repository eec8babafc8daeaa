package testutil

import (
	"path/filepath"
	"runtime"
)

// RepoPath returns the absolute path of a file or folder of the repository, wherever the test runs.
func RepoPath(elem ...string) string {
	_, thisFile, _, _ := runtime.Caller(0)
	root := filepath.Join(filepath.Dir(thisFile), "..", "..")
	return filepath.Join(root, filepath.Join(elem...))
}
