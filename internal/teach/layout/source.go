package layout

import (
	"fmt"
	"image"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/capture/imagefile"
	"github.com/assay-vision/assay/internal/scratch"
)

// Entries contains the sorted names in one folder.
type Entries struct{ Files, Folders []string }

// A Source gives access to files. All methods except Abs take absolute paths.
type Source interface {
	Abs(path string) string
	// Entries is empty for a folder that cannot be read.
	Entries(dir string) Entries
	// IsDir fails if the path does not exist.
	IsDir(path string) (bool, error)
	// List is like files.List, but also recognises dir itself as a folder of masks.
	List(dir string, recursive bool) (files.Listing, error)
	ReadFile(path string) ([]byte, error)
	// Size returns the size of an upright image, in px.
	Size(path string) (image.Point, error)
	// Local returns the path under which other packages can open a file or a folder.
	Local(path string) string
}

// Disk is the Source for this machine's files. It follows symbolic links.
type Disk struct {
	unpacked map[string]*scratch.Dir // unpacked has the temporary folder of each ZIP file. See OpenArchives.
}

// Local implements Source.
func (d Disk) Local(path string) string {
	for archive, dir := range d.unpacked {
		if isWithin(path, archive) {
			return filepath.Join(dir.Path, relative(archive, path))
		}
	}
	return path
}

// Abs implements Source.
func (Disk) Abs(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// Entries implements Source.
func (d Disk) Entries(dir string) (e Entries) {
	all, _ := os.ReadDir(d.Local(dir))
	for _, entry := range all {
		isDir := entry.IsDir()
		if entry.Type()&fs.ModeSymlink != 0 {
			isDir, _ = d.IsDir(filepath.Join(dir, entry.Name()))
		}
		if isDir {
			e.Folders = append(e.Folders, entry.Name())
		} else if entry.Type().IsRegular() || entry.Type()&fs.ModeSymlink != 0 {
			e.Files = append(e.Files, entry.Name())
		}
	}
	return e
}

// IsDir implements Source.
func (d Disk) IsDir(path string) (bool, error) {
	info, err := os.Stat(d.Local(path))
	return err == nil && info.IsDir(), err
}

// List implements Source.
func (d Disk) List(dir string, recursive bool) (files.Listing, error) {
	dir = d.Local(dir)
	l, err := files.List(dir, recursive)
	if files.IsMaskFolder(dir) {
		l.Masks = append(l.Masks, l.Images...)
		l.Images = nil
	}
	return l, err
}

// ReadFile implements Source.
func (d Disk) ReadFile(path string) ([]byte, error) { return os.ReadFile(d.Local(path)) }

// Size implements Source.
func (d Disk) Size(path string) (image.Point, error) { return imagefile.Size(d.Local(path)) }

// Memory is the Source for folders that a browser has described. The keys of its maps are clean absolute paths.
type Memory struct {
	// Images has the size of each image of a part, or zero if the size is unknown.
	Images map[string]image.Point
	// Files has the content of all other files. An image among them is a mask.
	Files map[string][]byte
}

func (m Memory) below(dir string) (names []string) {
	prefix := strings.TrimSuffix(dir, "/") + "/"
	for _, path := range slices.AppendSeq(slices.Collect(maps.Keys(m.Images)), maps.Keys(m.Files)) {
		if name, ok := strings.CutPrefix(path, prefix); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Abs implements Source.
func (Memory) Abs(path string) string { return filepath.Join("/", path) }

// Local implements Source.
func (Memory) Local(path string) string { return path }

// Entries implements Source.
func (m Memory) Entries(dir string) (e Entries) {
	for _, name := range m.below(dir) {
		if folder, _, isNested := strings.Cut(name, "/"); isNested {
			e.Folders = append(e.Folders, folder)
		} else {
			e.Files = append(e.Files, name)
		}
	}
	e.Folders = slices.Compact(slices.Sorted(slices.Values(e.Folders)))
	return e
}

// IsDir implements Source.
func (m Memory) IsDir(path string) (bool, error) {
	_, isImage := m.Images[path]
	if _, isOther := m.Files[path]; isImage || isOther {
		return false, nil
	}
	if len(m.below(path)) == 0 {
		return false, fmt.Errorf("%s: %w", path, fs.ErrNotExist)
	}
	return true, nil
}

// List implements Source.
func (m Memory) List(dir string, recursive bool) (l files.Listing, _ error) {
	for _, name := range m.below(dir) {
		switch _, isImage := m.Images[filepath.Join(dir, name)]; {
		case !recursive && strings.Contains(name, "/"):
		case slices.ContainsFunc(strings.Split(name, "/"), inspection.IsSystemFile):
		case isImage:
			l.Images = append(l.Images, name)
		case formats.HasImageExtension(name):
			l.Masks = append(l.Masks, name)
		default:
			l.Skipped = append(l.Skipped, files.SkippedFile{Name: name, Reason: files.NotAnImage})
		}
	}
	return l, nil
}

// ReadFile implements Source.
func (m Memory) ReadFile(path string) ([]byte, error) {
	if data, ok := m.Files[path]; ok {
		return data, nil
	}
	return nil, fmt.Errorf("%s: %w", path, fs.ErrNotExist)
}

// Size implements Source.
func (m Memory) Size(path string) (image.Point, error) {
	if size := m.Images[path]; size.X > 0 && size.Y > 0 {
		return size, nil
	}
	return image.Point{}, fmt.Errorf("%s is not a readable image", filepath.Base(path))
}
