//go:build unix

package programtest

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// Failpoints is the build tag that enables fault injection through the ASSAY_FAILPOINT variable. Production binaries
// are built without this tag.
const Failpoints = "assay_failpoint"

// builds ensures that each combination of pattern and tags is built only once. Each value is a func() (string, error)
// that returns the output directory.
var builds sync.Map

// Program returns the path of the program in a package such as "cmd/assayd". See Build.
func Program(t testing.TB, pkg string, tags ...string) string {
	t.Helper()
	return filepath.Join(Build(t, pkg, tags...), path.Base(pkg))
}

// Build builds the programs that match a pattern such as "cmd/...", with OpenCV and the given build tags. It returns
// the output directory, which all tests share and must not modify. A program is relinked only if its sources have
// changed.
//
// Build also disables Go's test cache, because the cache would not notice changes to those sources.
//
// If $ASSAY_TEST_PROGRAMS names a directory, Build returns that directory and builds nothing. A compiled test can then
// run on a machine without Go.
func Build(t testing.TB, pattern string, tags ...string) (dir string) {
	t.Helper()
	if dir := os.Getenv("ASSAY_TEST_PROGRAMS"); dir != "" {
		return dir
	}
	testenv.DisableCache(t)
	once, _ := builds.LoadOrStore(fmt.Sprint(pattern, tags), sync.OnceValues(func() (string, error) {
		return build(pattern, tags)
	}))
	dir, err := once.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func build(pattern string, tags []string) (string, error) {
	root := testenv.Root()
	dir := filepath.Join(root, "build", strings.Join(append([]string{"test-programs"}, tags...), "-"))
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", dir, err)
	}
	tags = append([]string{"gocv_specific_modules"}, tags...)
	// Debug information takes most of the link time, and stack traces do not need it.
	cmd := exec.Command("go", "build", "-ldflags=-s -w", "-tags", strings.Join(tags, ","), "-o", dir, "./"+pattern)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", pattern, err, out)
	}
	return dir, nil
}
