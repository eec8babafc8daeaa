package repo_test

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// Code that creates large temporary files must reserve their disk space through package scratch. Otherwise the node
// sees the disk filling up, and deletes stored images to make room.
func TestLargeTemporaryFilesBorrowTheirSpace(t *testing.T) {
	exempt := []string{
		"internal/scratch/", "internal/sim/", "internal/testutil/", "internal/store/pgtest/",
		// These files reserve the disk space themselves.
		"internal/server/api/form.go", "models/store.go", "models/upload.go",
		"internal/capture/files/watch.go", // This creates only an empty file.
		"internal/cli/demo/run.go",        // This creates the data directory for a separate demo node.
		"internal/cli/gerber/raster.go",   // This writes only the image of one circuit-board layer.
		"internal/datadir/setaside.go",    // only renames files
		"internal/teach/train/golden.go",  // This writes only links and a small manifest.
	}
	temporary := regexp.MustCompile(`os\.(MkdirTemp|CreateTemp)\(|ParseMultipartForm\(`)
	visit := func(path string, _ fs.DirEntry, err error) error {
		isSource := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
		isExempt := slices.ContainsFunc(exempt, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
		if err == nil && isSource && !isExempt && temporary.MatchString(read(t, path)) {
			t.Errorf("%s makes a temporary file: use scratch.NewFile or scratch.NewDir", path)
		}
		return err
	}
	for _, dir := range []string{"cmd", "inference", "internal", "models"} {
		if err := fs.WalkDir(os.DirFS(testenv.Root()), dir, visit); err != nil {
			t.Error(err)
		}
	}
}
