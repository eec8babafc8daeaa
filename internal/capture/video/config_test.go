package video

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestOpenReportsInvalidConfig(t *testing.T) {
	dir := t.TempDir()
	broken := filepath.Join(dir, "x\u2028x.avi")
	if err := os.WriteFile(broken, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		config Config
		kind   error
		words  []string
	}{
		{Config{}, inspection.ErrInvalid, []string{"path"}},
		{Config{Path: "no/video.avi"}, fs.ErrNotExist, []string{"no/video.avi", "check the path"}},
		{Config{Path: dir}, inspection.ErrInvalid, []string{dir, "not a regular file"}},
		{Config{Path: broken}, inspection.ErrInvalid, []string{"serial", "no_serial"}},
		{Config{Path: broken, MaxBytes: -1}, inspection.ErrInvalid, []string{"max_bytes"}},
	} {
		_, err := Open(c.config)
		if !errors.Is(err, c.kind) {
			t.Errorf("Open(%+v): %v, want %v", c.config, err, c.kind)
			continue
		}
		for _, word := range c.words {
			if !strings.Contains(err.Error(), word) {
				t.Errorf("error %q does not name %q", err, word)
			}
		}
	}
}
