package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOtherFilesAreAllButImagesAndDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		write := func(name string, size int) {
			if err := writeFile(filepath.Join(dir, name), strings.NewReader(strings.Repeat("x", size)), 0); err != nil {
				t.Fatal(err)
			}
		}
		write(DatabaseFile, 1)
		write(DatabaseFile+"-wal", 2)
		write("images/2027/a.png", 4)
		write("models/a/images/good.png", 10)
		write(ReserveFile, 100)
		var other OtherFiles
		other.Bytes(t.Context(), dir)
		write(JournalFile, 1000)
		for _, want := range []int64{110, 1110} {
			if got := other.Bytes(t.Context(), dir); got != want {
				t.Errorf("got %d bytes, want %d", got, want)
			}
			time.Sleep(usageTTL)
		}
	})
}

func TestTeachingCacheCountsAsDiskUseAndIsInNoBackup(t *testing.T) {
	dir := t.TempDir()
	cache := filepath.Join(dir, TeachingCacheDir)
	err := errors.Join(os.Mkdir(cache, 0o750), os.WriteFile(filepath.Join(cache, "a.entry"), make([]byte, 70), 0o600))
	if got := new(OtherFiles).Bytes(t.Context(), dir); err != nil || got != 70 {
		t.Errorf("got %d bytes, %v; want 70", got, err)
	}
	_ = walk(t.Context(), dir, ".", isExcluded, func(name string, _ error) error {
		t.Errorf("a backup would contain %s", name)
		return nil
	})
}
