package files

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// Listing sorts the files of a folder and its sub-folders into three groups. Every image appears in one of them. The
// paths are relative to the folder, and use slashes.
type Listing struct {
	Images []string // the images of parts, in natural order
	// Masks lists the ground-truth masks, in natural order. A mask is an image that marks where another image's defects
	// are.
	Masks   []string
	Skipped []SkippedFile // the remaining files
}

// SkippedFile is a file that is not read, with the reason.
type SkippedFile struct{ Name, Reason string }

// IsAMask is the SkippedFile.Reason for a ground-truth mask, an image that only marks where defects are.
const IsAMask = "a mask, not an image of a part"

// NotAnImage is the SkippedFile.Reason for a file of another kind, such as a text file.
const NotAnImage = "not an image"

const hidden = "hidden by a name that starts with a dot"

// List finds the images in dir, following symbolic links. If `recursive` is false, the images in sub-folders are listed
// as skipped. List fails if it cannot read a folder that it needs.
// An image is recognised by its extension or its first bytes. Unsupported image formats are included, so that reading
// them causes an error and they are not silently ignored.
func List(dir string, recursive bool) (Listing, error) {
	l := lister{root: dir, recursive: recursive}
	if err := l.addFolder(".", nil, false); err != nil {
		return Listing{}, fmt.Errorf("list the images of %s: %w", dir, err)
	}
	l.separateNamedMasks()
	slices.SortFunc(l.Images, naturalCompare)
	slices.SortFunc(l.Masks, naturalCompare)
	return l.Listing, nil
}

// NotRead returns l.Skipped followed by l.Masks. It is for callers that do not read mask files, and so report them as
// skipped too.
func (l Listing) NotRead() []SkippedFile {
	all := slices.Clone(l.Skipped)
	for _, name := range l.Masks {
		all = append(all, SkippedFile{name, IsAMask})
	}
	return all
}

type lister struct {
	Listing
	root      string
	recursive bool
}

// addFolder adds the files of one folder to the listing. `parents` lists the enclosing folders, and is used to detect
// cycles of symbolic links. `inMasks` is true inside a folder of ground-truth masks.
func (l *lister) addFolder(folder string, parents []fs.FileInfo, inMasks bool) error {
	dir := filepath.Join(l.root, folder)
	self, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(parents, func(parent fs.FileInfo) bool { return os.SameFile(parent, self) }) {
		l.Skipped = append(l.Skipped, SkippedFile{folder, "a link to a folder that is already being read"})
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := path.Join(folder, e.Name())
		file := filepath.Join(dir, e.Name())
		mode := modeOfTarget(file, e)
		switch {
		case name == FramesCSV, inspection.IsSystemFile(e.Name()):
		case isHidden(e.Name()):
			l.skipImages(name, hidden)
		case mode.IsDir() && !l.recursive:
			l.skipImages(name, "in a sub-folder, which needs --recursive")
		case mode.IsDir():
			if err := l.addFolder(name, append(parents, self), inMasks || IsMaskFolder(file)); err != nil {
				return err
			}
		case !isImageFile(file, mode):
			l.Skipped = append(l.Skipped, SkippedFile{name, NotAnImage})
		case inMasks:
			l.Masks = append(l.Masks, name)
		default:
			l.Images = append(l.Images, name)
		}
	}
	return nil
}

// modeOfTarget returns the type of a folder entry, after following a link.
func modeOfTarget(file string, e fs.DirEntry) fs.FileMode {
	if e.Type()&fs.ModeSymlink != 0 {
		if info, err := os.Stat(file); err == nil {
			return info.Mode()
		}
	}
	return e.Type()
}

// isImageFile reports whether a file should be read as an image.
// A broken symbolic link counts as an image, so that reading it causes a visible error. The link may point to a whole
// folder of images on a drive that is not mounted.
func isImageFile(file string, mode fs.FileMode) bool {
	return formats.HasImageExtension(file) || mode&fs.ModeSymlink != 0 || mode.IsRegular() && hasImageSignature(file)
}

func (l *lister) skipImages(name, reason string) {
	for _, below := range imagesBelow(filepath.Join(l.root, name)) {
		l.Skipped = append(l.Skipped, SkippedFile{path.Join(name, below), reason})
	}
}

// SkipImages lists all images in a folder as skipped for the given reason. `name` may also be a single image file.
func SkipImages(name, reason string) (skipped []SkippedFile) {
	for _, below := range imagesBelow(name) {
		skipped = append(skipped, SkippedFile{filepath.Join(name, below), reason})
	}
	return skipped
}

// SkipEntry returns the SkippedFiles to report for a file or folder that the caller cannot use. There is one for each
// image, or one for the entry itself if it has no images and is not hidden. Hidden entries and mask folders are
// reported as such, and all others with the given reason.
func SkipEntry(name, reason string) []SkippedFile {
	switch {
	case inspection.IsSystemFile(filepath.Base(name)):
		return nil
	case isHidden(filepath.Base(name)):
		return SkipImages(name, hidden)
	case IsMaskFolder(name):
		reason = IsAMask
	}
	if skipped := SkipImages(name, reason); skipped != nil {
		return skipped
	}
	return []SkippedFile{{name, reason}}
}

// imagesBelow returns the paths of the images below root, or "." if root is an image itself. It only looks at file
// names, so that counting a large folder is fast. A link or an unreadable folder is listed in place of its content.
func imagesBelow(root string) (names []string) {
	if info, err := os.Stat(root); err != nil || !info.IsDir() {
		if formats.HasImageExtension(root) && !inspection.IsSystemFile(filepath.Base(root)) {
			return []string{"."}
		}
		return nil
	}
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, e fs.DirEntry, err error) error {
		switch isSystemFile := inspection.IsSystemFile(path.Base(name)); {
		case isSystemFile && e.IsDir():
			return fs.SkipDir
		case isSystemFile, err == nil && e.IsDir():
		case err != nil, formats.HasImageExtension(name), modeOfTarget(filepath.Join(root, name), e).IsDir():
			names = append(names, name)
		}
		return nil
	})
	return names
}

// Summarize returns one line for each reason, such as "5 files (a.txt, b.txt, c.txt, ...): not an image". A single file
// is written as "a.txt: not an image".
func Summarize(skipped []SkippedFile) (lines []string) {
	const listed = 3
	byReason := map[string][]string{}
	for _, s := range skipped {
		byReason[s.Reason] = append(byReason[s.Reason], s.Name)
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		names := byReason[reason]
		subject := strings.Join(names[:min(len(names), listed)], ", ")
		if len(names) > listed {
			subject += ", ..."
		}
		if len(names) > 1 {
			subject = fmt.Sprintf("%d files (%s)", len(names), subject)
		}
		lines = append(lines, subject+": "+reason)
	}
	return lines
}

// hasImageSignature reports whether a file starts with the magic bytes of an image format.
func hasImageSignature(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	var head [16]byte
	n, _ := io.ReadFull(file, head[:]) // a short read simply matches no signature
	return formats.KindOf(head[:n]) != formats.Unknown
}
