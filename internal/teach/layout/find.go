package layout

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/teach/layout/annotation"
)

// Finder returns a function that finds the image which an annotation file lists under `name`, in the usual folders near
// that file. The path that it returns begins in the file's folder.
func Finder(src Source, file string) func(name string) (path string, ok bool) {
	r := newReader(src)
	file = src.Abs(file)
	return func(name string) (string, bool) {
		if paths := r.findListed(file, annotation.Image{File: name}, false); len(paths) == 1 {
			return filepath.ToSlash(relative(filepath.Dir(file), paths[0])), true
		}
		return "", false
	}
}

// findListed returns the files that an entry of an annotation file may mean. Its name often comes from another machine,
// so for "a/b/c.png" it tries "a/b/c.png", "b/c.png" and "c.png", first in the usual folders, and then, if the file is
// within a given folder, among all images below the file.
func (r *reader) findListed(file string, entry annotation.Image, isGiven bool) []string {
	dir := filepath.Dir(file)
	folders := []string{dir, filepath.Join(dir, "images"), filepath.Join(dir, "data")}
	// In COCO's own layout, annotations/instances_val.json refers to val/ or images/val/.
	if strings.EqualFold(filepath.Base(dir), "annotations") {
		dir = filepath.Dir(dir)
		folders = append(folders, dir, filepath.Join(dir, "images"))
	}
	for _, subset := range []string{subsetOfFile(file), entry.Subset} {
		if filepath.IsLocal(subset) {
			folders = append([]string{filepath.Join(dir, subset), filepath.Join(dir, "images", subset)}, folders...)
		}
	}
	for _, tail := range tailsOf(entry.File) {
		for _, folder := range folders {
			if paths := r.imagesAt(filepath.Join(folder, tail)); len(paths) > 0 {
				return paths
			}
		}
		paths := slices.DeleteFunc(slices.Clone(r.byStem[stemOf(tail)]), func(path string) bool {
			// A file in train/ must not take a namesake from test/ for an image that it has lost.
			return !isGiven || !isWithin(path, dir) || !strings.HasSuffix(path, string(filepath.Separator)+tail)
		})
		if len(paths) > 0 {
			return paths
		}
	}
	return nil
}

// tailsOf returns the relative paths with which a path of any system ends, from the longest to the shortest.
func tailsOf(path string) (tails []string) {
	parts := strings.FieldsFunc(path, func(c rune) bool { return c == '/' || c == '\\' })
	parts = slices.DeleteFunc(parts, func(name string) bool { return name == "." || name == ".." })
	for i := range parts {
		tails = append(tails, filepath.Join(parts[i:]...))
	}
	return tails
}

// imagesAt returns the file at path. CVAT names the frames of a video without an extension, so such a path may also be
// an image's stem.
func (r *reader) imagesAt(path string) []string {
	if r.isFile(path) {
		return []string{path}
	}
	if formats.HasImageExtension(path) {
		return nil
	}
	return r.imagesIn(filepath.Dir(path))[filepath.Base(path)]
}

// findBySidecar returns the images that the annotation file of one image may mean. The file's own name counts first,
// because people rename an image together with its file, which leaves the stated name outdated.
func (r *reader) findBySidecar(file, stated string, isGiven bool) (paths []string) {
	dir := filepath.Dir(file)
	name := append([]string{""}, tailsOf(stated)...)
	stated = name[len(name)-1]
	for _, stem := range []string{stemOf(file), stemOf(stemOf(file)), stemOf(stated)} { // 1.xml, 1.png.xml, or any name
		if paths = r.imagesIn(dir)[stem]; len(paths) == 0 && len(r.imagesIn(dir)) == 0 {
			paths = nearestImages(dir, r.byStem[stem], isGiven)
		}
		isStated := func(path string) bool { return filepath.Base(path) == stated }
		if slices.ContainsFunc(paths, isStated) {
			return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !isStated(path) })
		} else if len(paths) > 0 {
			return paths
		}
	}
	return nil
}

// nearestImages picks the images to which an annotation in the folder dir belongs. The best are those whose folders
// mirror dir, as train/images mirrors train/annotations. A folder that was given may also annotate any other images of
// the same subset.
func nearestImages(dir string, candidates []string, isGiven bool) []string {
	mirrored := slices.DeleteFunc(slices.Clone(candidates), func(path string) bool {
		return withoutRoles(filepath.Dir(path)) != withoutRoles(dir)
	})
	if len(mirrored) > 0 || !isGiven {
		return mirrored
	}
	return slices.DeleteFunc(slices.Clone(candidates), func(path string) bool {
		common := dir
		for !isWithin(path, common) {
			common = filepath.Dir(common)
		}
		subset, other := subsetOfFolders(relative(common, dir)), subsetOfFolders(relative(common, filepath.Dir(path)))
		return subset != "" && other != "" && !strings.EqualFold(subset, other)
	})
}

func subsetOfFolders(path string) string {
	folders := strings.Split(withoutRoles(path), "/")
	if at := slices.IndexFunc(folders, isSplit); at >= 0 {
		return folders[at]
	}
	return ""
}

// roleWord matches the part of a folder's name that says whether the folder has images or annotations.
var roleWord = regexp.MustCompile(`(?i)(^|[ _-])((jpeg)?images?|imgs?|annotations?|anns?|labels?|xmls?|jsons?)$`)

// withoutRoles returns the same text for Line_Images/train and Line_Annotations/train.
func withoutRoles(dir string) string {
	folders := strings.Split(filepath.ToSlash(dir), "/")
	for i := range folders {
		folders[i] = roleWord.ReplaceAllString(folders[i], "")
	}
	return strings.Join(slices.DeleteFunc(folders, func(name string) bool { return name == "" }), "/")
}
