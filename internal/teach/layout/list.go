package layout

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// list returns a reader that has all files under the paths. A file under several paths belongs to the first.
func list(src Source, paths []string) (*reader, error) {
	r := &reader{
		src:       src,
		byPath:    map[string]*Image{},
		others:    map[string]bool{},
		annotated: map[string]bool{},
		entries:   map[string]Entries{},
	}
	for _, path := range paths {
		isDir, err := src.IsDir(src.Abs(path))
		if err != nil || path == "" {
			return nil, invalid("%q cannot be read: name a folder or an image that exists", path)
		}
		r.args = append(r.args, &argument{given: path, path: src.Abs(path), isFile: !isDir})
	}
	listed := map[string]bool{}
	for _, a := range r.args {
		if !a.isFile {
			if err := r.listFolder(a); err != nil {
				return nil, err
			}
			continue
		}
		if !listed[a.dir()] {
			listed[a.dir()] = true
			r.masks = append(r.masks, r.masksIn(a.dir())...)
		}
		switch {
		case slices.Contains(r.masks, a.path):
		case formats.HasImageExtension(a.path) || !isText(a.path): // The upload recognises an image by its content.
			r.addImage(a, a.path)
		default:
			r.others[a.path] = false
		}
	}
	return r, nil
}

func (r *reader) listFolder(a *argument) error {
	l, err := r.src.List(a.path, true)
	if err != nil { // A subfolder such as lost+found may be unreadable. The flat listing names it as skipped.
		if flat, _ := r.src.List(a.path, false); len(flat.Images) > 0 {
			l, err = flat, nil
		}
	}
	for _, name := range l.Images {
		r.addImage(a, filepath.Join(a.path, name))
	}
	for _, name := range l.Masks {
		r.masks = append(r.masks, filepath.Join(a.path, name))
	}
	for _, s := range l.Skipped {
		if s.Reason == files.NotAnImage {
			r.others[filepath.Join(a.path, s.Name)] = false
		} else {
			r.skip(filepath.Join(a.path, s.Name), s.Reason)
		}
	}
	return err
}

// masksIn returns the masks that lie among the images of a folder, such as 1_mask.png.
func (r *reader) masksIn(dir string) (masks []string) {
	isNamedAsMask := func(name string) bool {
		_, ok := files.CutMaskSuffix(files.Stem(name))
		return ok
	}
	if slices.ContainsFunc(r.entriesOf(dir).Files, isNamedAsMask) {
		l, _ := r.src.List(dir, false)
		for _, name := range l.Masks {
			masks = append(masks, filepath.Join(dir, name))
		}
	}
	return masks
}

func (r *reader) addImage(a *argument, path string) {
	if r.byPath[path] == nil {
		r.byPath[path] = &Image{Path: path, arg: a}
		r.images = append(r.images, r.byPath[path])
	}
}

// skipOthers names the files that are neither images nor annotations. It passes over what an export is known to bring.
func (r *reader) skipOthers() {
	for _, path := range slices.Sorted(maps.Keys(r.others)) {
		name := strings.ToLower(filepath.Base(path))
		isOfExport := strings.HasPrefix(name, "readme") || strings.HasPrefix(name, "license") || hasExt(name, ".cache")
		if !r.others[path] && name != files.FramesCSV && !isOfExport {
			r.skip(path, files.NotAnImage)
		}
	}
}

func (r *reader) entriesOf(dir string) Entries {
	if _, known := r.entries[dir]; !known {
		r.entries[dir] = r.src.Entries(dir)
	}
	return r.entries[dir]
}

func (r *reader) isFile(path string) bool {
	_, found := slices.BinarySearch(r.entriesOf(filepath.Dir(path)).Files, filepath.Base(path))
	return found
}

// subfolder returns the path of the folder in dir that has the given name in any case, or "".
func (r *reader) subfolder(dir, name string) string {
	for _, folder := range r.entriesOf(dir).Folders {
		if strings.EqualFold(folder, name) {
			return filepath.Join(dir, folder)
		}
	}
	return ""
}

// filesIn returns the paths of the files in dir that have one of the extensions, and are not hidden.
func (r *reader) filesIn(dir string, extensions ...string) (paths []string) {
	if dir == "" {
		return nil
	}
	for _, name := range r.entriesOf(dir).Files {
		if hasExt(name, extensions...) && !strings.HasPrefix(name, ".") {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// folderWith returns the argument that is a folder and contains path, or nil.
func (r *reader) folderWith(path string) *argument {
	for _, a := range r.args {
		if !a.isFile && isWithin(path, a.path) {
			return a
		}
	}
	return nil
}

// surroundings returns the folder of each argument and the two folders above it, where the root of a data set may be.
func (r *reader) surroundings() (dirs []string) {
	for _, a := range r.args {
		dirs = append(dirs, a.dir(), filepath.Dir(a.dir()), filepath.Dir(filepath.Dir(a.dir())))
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// imagesByFolder groups the images by the folder in which they lie.
func (r *reader) imagesByFolder() map[string][]*Image {
	byFolder := map[string][]*Image{}
	for _, im := range r.images {
		byFolder[filepath.Dir(im.Path)] = append(byFolder[filepath.Dir(im.Path)], im)
	}
	return byFolder
}

func hasExt(name string, extensions ...string) bool {
	return slices.Contains(extensions, strings.ToLower(filepath.Ext(name)))
}

func isText(name string) bool {
	return hasExt(name, ".json", ".txt", ".yaml", ".yml", ".csv", ".xml", ".md", ".names", ".labels", ".cache")
}

func stemOf(path string) string { return files.Stem(filepath.Base(path)) }

func relative(base, path string) string {
	if rel, err := filepath.Rel(base, path); err == nil {
		return rel
	}
	return path
}

// isWithin reports whether path is dir or lies below dir.
func isWithin(path, dir string) bool {
	const separator = string(filepath.Separator)
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, separator)+separator)
}

// foldersDown returns the folders from top down to dir, including both. It is empty unless dir is within top.
func foldersDown(top, dir string) (dirs []string) {
	for ; isWithin(dir, top); dir = filepath.Dir(dir) {
		if dirs = append(dirs, dir); dir == filepath.Dir(dir) {
			break
		}
	}
	slices.Reverse(dirs)
	return dirs
}
