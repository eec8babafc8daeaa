package layout

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// writeZIP writes an archive. `change` may falsify the header of each entry.
func writeZIP(t rapid.TB, path string, files tree, change func(*zip.FileHeader)) {
	t.Helper()
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	for name, content := range files {
		if content == photo {
			content = maskOf(100)
		}
		size := uint64(len(content))
		header := &zip.FileHeader{
			Name:               name,
			CRC32:              crc32.ChecksumIEEE([]byte(content)),
			CompressedSize64:   size,
			UncompressedSize64: size,
		}
		if change != nil {
			change(header)
		}
		w, err := z.CreateRaw(header)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = w.Write([]byte(content))
	}
	if err := errors.Join(z.Close(), os.WriteFile(path, archive.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestAZIPFileIsReadLikeAFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	export := photos(`images/a.png images\b.png __MACOSX/images/c.png`).
		with("annotations.xml", cvat("a.png default", "b.png default "+cvatCrack))
	writeZIP(t, "export.zip", export, nil)
	writeZIP(t, "Defects.zip", photos("a.png"), nil)
	for args, want := range map[string]string{
		"new export.zip":        taught,
		"new export.zip/images": taught,
		"new Defects.zip":       "a=bad",
	} {
		req := request(args)
		disk, err := OpenArchives(req.Paths...)
		if err != nil {
			t.Fatal(err)
		}
		set, err := Label(disk, req)
		if got := describe(t, set); err != nil || got != want {
			t.Fatalf("%s: got %s, %v; want %s", args, got, err, want)
		}
		_, whileOpen := os.Stat(set.Images[0].Local)
		disk.Close()
		if _, closed := os.Stat(set.Images[0].Local); whileOpen != nil || closed == nil {
			t.Errorf("%s: the unpacked image gives %v, and %v after Close", args, whileOpen, closed)
		}
	}
}

func TestAZIPFileBeyondItsLimitsIsRefused(t *testing.T) {
	many := tree{}
	for i := range MaxArchiveEntries + 1 {
		many[fmt.Sprint(i)] = ""
	}
	for _, c := range []struct {
		name, want string
		files      tree
		change     func(*zip.FileHeader)
	}{
		{name: "too many entries", want: "entries", files: many},
		{
			name: "too many bytes", want: "more than 16 GiB", files: photos("a.png b.png"),
			change: func(h *zip.FileHeader) { h.UncompressedSize64 = MaxArchiveBytes/2 + 1 },
		},
		{
			name: "more bytes than stated", want: "a.png", files: photos("a.png"),
			change: func(h *zip.FileHeader) { h.UncompressedSize64 = 1 },
		},
		{
			name: "a link", want: "is a link", files: tree{"a.png": "../b.png"},
			change: func(h *zip.FileHeader) { h.SetMode(fs.ModeSymlink) },
		},
		{name: "a path that leads out", want: "leads out", files: photos(`..\a.png`)},
		{name: "one name twice", want: "exists", files: photos(`p\a.png p/a.png`)},
	} {
		t.Run(c.name, func(t *testing.T) {
			archive := filepath.Join(t.TempDir(), "export.zip")
			writeZIP(t, archive, c.files, c.change)
			temp := t.TempDir()
			t.Setenv("TMPDIR", temp)
			_, err := OpenArchives(archive)
			if left, _ := os.ReadDir(temp); err == nil || !strings.Contains(err.Error(), c.want) || len(left) > 0 {
				t.Errorf("got %v, and %d files are left; want %q", err, len(left), c.want)
			}
		})
	}
}

func TestNoEntryOfAZIPFileLeavesItsFolder(t *testing.T) {
	archive := filepath.Join(t.TempDir(), "export.zip")
	outer := t.TempDir()
	temp := filepath.Join(outer, "a", "b", "c")
	if err := os.MkdirAll(temp, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", temp)
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`((\.\.|\.|x)[/\\]){0,4}a\.png`).Draw(t, "name")
		writeZIP(t, archive, photos(name), nil)
		if disk, err := OpenArchives(archive); err == nil {
			disk.Close()
		}
		_ = filepath.WalkDir(outer, func(path string, _ fs.DirEntry, _ error) error {
			if !isWithin(temp, path) {
				t.Fatalf("%q has left %s behind", name, path)
			}
			return nil
		})
	})
}
