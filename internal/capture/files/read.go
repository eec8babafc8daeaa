package files

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
)

// DefaultMaxBytes is the default size limit of an image. It equals a node's default limit.
const DefaultMaxBytes = 64 << 20

// isHidden reports whether a file name starts with a dot, or is that of a system file. Programs use such names for
// temporary files and for metadata.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") || inspection.IsSystemFile(name) }

// FileStem returns a file name without folder and extension, for use as a serial. Invalid UTF-8 bytes, as in GBK or
// Shift JIS names, are escaped as \xNN. Replacing them all with one character could give two parts the same serial.
func FileStem(name string) string {
	base := path.Base(filepath.ToSlash(name))
	stem := strings.TrimSuffix(base, path.Ext(base))
	var out strings.Builder
	for i := 0; i < len(stem); {
		r, n := utf8.DecodeRuneInString(stem[i:])
		if r == utf8.RuneError && n == 1 {
			fmt.Fprintf(&out, `\x%02x`, stem[i])
		} else {
			out.WriteString(stem[i : i+n])
		}
		i += n
	}
	return inspection.CleanName(out.String())
}

// serialFromName returns a file's stem, or an error if the stem is not a valid serial.
func serialFromName(name string) (string, error) {
	serial := FileStem(name)
	if err := inspection.ValidName("serial", serial); err != nil {
		return "", fmt.Errorf(
			"%w from the file's name: rename the file, give serials in frames.csv, or leave the serial out (--no-serial)",
			err,
		)
	}
	return serial, nil
}

// readImageFile reads a regular file of at most `limit` bytes. It rejects pipes, which could block. The returned
// FileInfo describes the file that was opened, even if that file has since been renamed.
func readImageFile(file string, limit int64) ([]byte, fs.FileInfo, error) {
	return readImageFileInto(file, limit, func(size int) []byte { return make([]byte, size) })
}

// readImageFileInto is like readImageFile, but gets the memory for the file from `allocate`.
func readImageFileInto(file string, limit int64, allocate func(size int) []byte) ([]byte, fs.FileInfo, error) {
	if info, err := os.Stat(file); err != nil {
		return nil, nil, withoutPath(err)
	} else if !info.Mode().IsRegular() {
		return nil, nil, errors.New("not a regular file")
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, withoutPath(err)
	}
	defer f.Close()
	before, err := f.Stat()
	if err != nil {
		return nil, nil, withoutPath(err)
	}
	if before.Size() > limit {
		return nil, before, tooLarge(before.Size(), limit)
	}
	data := allocate(int(before.Size()))
	switch _, err := io.ReadFull(f, data); {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		// Do not wrap err, because callers take io.EOF to mean that there are no more images.
		return nil, before, errChanged
	case err != nil:
		return nil, before, withoutPath(err)
	}
	if after, err := f.Stat(); err != nil || !sameFile(before, after) {
		return nil, before, errChanged
	}
	return data, before, nil
}

var errChanged = errors.New("the file changed while it was read")

func tooLarge(size, limit int64) error {
	return fmt.Errorf("%w: %d bytes, the limit is %d: compress the image, "+
		"or raise the agent's watch.max_bytes and the node's limit", inspection.ErrImageTooLarge, size, limit)
}

// sameFile reports whether two FileInfos have the same identity, size and modification time.
func sameFile(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// withoutPath strips the path from a file error, because the caller's message already includes it.
func withoutPath(err error) error {
	var p *fs.PathError
	if errors.As(err, &p) {
		return fmt.Errorf("%s: %w", p.Op, p.Err)
	}
	return err
}

func checkMaxBytes(n int64) (int64, error) {
	if n < 0 {
		return 0, fmt.Errorf("%w: max_bytes is %d: use a number of bytes above 0, or 0 for %d",
			inspection.ErrInvalid, n, int64(DefaultMaxBytes))
	}
	if n == 0 {
		return DefaultMaxBytes, nil
	}
	return n, nil
}

// checkFolder returns an error unless dir is a folder.
func checkFolder(dir string) error {
	if dir == "" {
		return fmt.Errorf("%w: Dir is empty: name the folder of the images", inspection.ErrInvalid)
	}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf(
			"there is no folder %s: check the path (a relative one starts where the program was started): %w",
			dir, fs.ErrNotExist,
		)
	case err != nil:
		return fmt.Errorf("look at folder %s: %w", dir, err)
	case !info.IsDir():
		return fmt.Errorf("%w: %s is not a folder: name the folder with the images", inspection.ErrInvalid, dir)
	}
	return nil
}
