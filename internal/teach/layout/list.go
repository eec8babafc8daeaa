package layout

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
)

func newReader(src Source) *reader {
	return &reader{
		src:          src,
		byPath:       map[string]*Image{},
		others:       map[string]bool{},
		annotated:    map[string]bool{},
		byStem:       map[string][]string{},
		exports:      map[string]*export{},
		inTestSubset: map[*Image]bool{},
		entries:      map[string]Entries{},
		stems:        map[string]map[string][]string{},
	}
}

// list finds all files under the paths. A file under several paths belongs to the first.
func (r *reader) list(paths []string) error {
	for _, path := range paths {
		isDir, err := r.src.IsDir(r.src.Abs(path))
		if err != nil || path == "" {
			return invalid("%q cannot be read: name a folder or an image that exists", path)
		}
		r.args = append(r.args, &argument{given: path, path: r.src.Abs(path), isFile: !isDir})
	}
	listed := map[string]bool{}
	for _, a := range r.args {
		if !a.isFile && !inspection.IsSystemFile(filepath.Base(a.path)) { // The shell's * matches __MACOSX.
			if err := r.listFolder(a); err != nil {
				return err
			}
			continue
		}
		if !listed[a.dir()] {
			listed[a.dir()] = true
			r.masks = append(r.masks, r.masksIn(a.dir())...)
		}
		switch {
		case slices.Contains(r.masks, a.path), inspection.IsSystemFile(filepath.Base(a.path)):
		case formats.HasImageExtension(a.path) || !isText(a.path): // The upload recognises an image by its content.
			r.addImage(a, a.path)
		default:
			r.others[a.path] = false
		}
	}
	return nil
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
		r.byPath[path] = &Image{Path: path, Local: r.src.Local(path), arg: a}
		r.byStem[stemOf(path)] = append(r.byStem[stemOf(path)], path)
		r.images = append(r.images, r.byPath[path])
	}
}

// skipOthers names the files that are neither images nor annotations. It passes over what an export is known to bring.
func (r *reader) skipOthers() {
	for _, path := range slices.Sorted(maps.Keys(r.others)) {
		if !r.others[path] && !strings.EqualFold(filepath.Base(path), files.FramesCSV) && !isExportFile(path) {
			r.skip(path, files.NotAnImage)
		}
	}
}

func (r *reader) entriesOf(dir string) Entries {
	if _, known := r.entries[dir]; !known {
		e := r.src.Entries(dir)
		r.entries[dir] = Entries{
			Files:   slices.DeleteFunc(e.Files, inspection.IsSystemFile),
			Folders: slices.DeleteFunc(e.Folders, inspection.IsSystemFile),
		}
	}
	return r.entries[dir]
}

// imagesIn returns the paths of the images in a folder by their stems, including the images that were not given.
func (r *reader) imagesIn(dir string) map[string][]string {
	if r.stems[dir] == nil {
		r.stems[dir] = map[string][]string{}
		for _, name := range r.entriesOf(dir).Files {
			path := filepath.Join(dir, name)
			if r.byPath[path] != nil || formats.HasImageExtension(name) && !slices.Contains(r.masks, path) {
				r.stems[dir][stemOf(name)] = append(r.stems[dir][stemOf(name)], path)
			}
		}
	}
	return r.stems[dir]
}

// readLines returns the trimmed lines of a text file, including the empty ones.
func (r *reader) readLines(file string) ([]string, error) {
	data, err := r.src.ReadFile(file)
	if err != nil {
		return nil, invalid("%s cannot be read (%v): make it readable", r.show(file), err)
	}
	if data, err = inspection.DecodeText(data); err != nil {
		return nil, invalid("%s: %v", r.show(file), err)
	}
	lines := strings.Split(string(data), "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return lines, nil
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
	return hasExt(name, tableExtensions...) ||
		hasExt(name, ".txt", ".yaml", ".yml", ".md", ".names", ".labels", ".data", ".cache")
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
