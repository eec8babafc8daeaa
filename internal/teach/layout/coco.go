package layout

import (
	"bytes"
	"image"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/teach/eval"
)

// readCOCO reads the COCO files under the arguments, and those nearby that list one of the images. A COCO file is
// recognised by its content, because every tool gives it another name.
func (r *reader) readCOCO() error {
	found := slices.DeleteFunc(slices.Collect(maps.Keys(r.others)), func(f string) bool { return !hasExt(f, ".json") })
	for _, dir := range r.surroundings() {
		found = slices.Concat(found, r.filesIn(dir, ".json"), r.filesIn(r.subfolder(dir, "annotations"), ".json"))
	}
	slices.Sort(found)
	for _, file := range slices.Compact(found) {
		data, err := r.src.ReadFile(file)
		_, isGiven := r.others[file]
		if err != nil && isGiven {
			return invalid("%s may contain annotations, but cannot be read (%v): make it readable", r.show(file), err)
		}
		if !looksLikeCOCO(file, data) {
			continue
		}
		set, err := eval.ParseCOCO(bytes.NewReader(data))
		isNamed := func(im *Image) bool { return bytes.Contains(data, []byte(filepath.Base(im.Path))) }
		switch {
		case err == nil:
			err = r.addCOCO(file, set)
		case isGiven || slices.ContainsFunc(r.images, isNamed):
			err = invalid("%s: %v", r.show(file), err)
		default:
			continue
		}
		if err != nil {
			return err
		}
		r.others[file] = true
	}
	return nil
}

// looksLikeCOCO also recognises a damaged COCO file, because ignoring it could make bad parts count as good.
func looksLikeCOCO(file string, data []byte) bool {
	has := func(key string) bool { return bytes.Contains(data, []byte(`"`+key+`"`)) }
	name := strings.ToLower(filepath.Base(file))
	return has("images") && (has("file_name") || has("annotations")) || has("category_id") ||
		name == "annotations.json" || strings.HasSuffix(name, ".coco.json")
}

func (r *reader) addCOCO(file string, set eval.Set) error {
	boxes := make([][]Box, len(set.Images))
	for _, t := range set.Truths {
		boxes[t.Image] = append(boxes[t.Image], Box{t.Box, t.Class})
	}
	owner := r.folderWith(file)
	byName := map[string][]string{}
	if owner != nil {
		owner.isAnnotated = true
		for _, im := range r.images {
			byName[filepath.Base(im.Path)] = append(byName[filepath.Base(im.Path)], im.Path)
		}
	}
	entryOf := map[string]string{}
	for i, entry := range set.Images {
		paths := r.findListed(file, entry.File, byName)
		switch {
		case len(paths) == 0 && owner == nil:
			continue
		case len(paths) == 0 && len(boxes[i]) > 0:
			return r.missingImage(file, entry.File)
		case len(paths) == 0:
			r.Skipped = append(r.Skipped, skippedEntry(entry.File, r.show(file)))
			continue
		case len(paths) > 1:
			return invalid("%s lists %s, which could be %s or %s: write the image's path in file_name",
				r.show(file), entry.File, r.show(paths[0]), r.show(paths[1]))
		}
		r.annotated[filepath.Dir(paths[0])] = true
		im := r.byPath[paths[0]]
		if im == nil {
			continue
		}
		if other, isTwice := entryOf[im.Path]; isTwice {
			return invalid("%s lists %s twice, as %s and as %s: give each image one entry with its path",
				r.show(file), r.show(im.Path), other, entry.File)
		}
		entryOf[im.Path] = entry.File
		if err := r.addCOCOImage(file, im, entry, boxes[i]); err != nil {
			return err
		}
	}
	// Dropping such an annotation could turn a bad part into a listed image without a box, which counts as good.
	if len(set.Empty) > 0 && len(entryOf) > 0 {
		return invalid("%s: %s has no box with an area: give it a bbox, or remove it", r.show(file), set.Empty[0])
	}
	return nil
}

func (r *reader) addCOCOImage(file string, im *Image, entry eval.Image, boxes []Box) error {
	size, err := r.src.Size(im.Path)
	if err != nil {
		size = image.Point{}
	} else if entry.Width > 0 && entry.Height > 0 && size != image.Pt(entry.Width, entry.Height) {
		return invalid("%s says that %s has %d x %d px, but it has %d x %d px, so the boxes would be misplaced: "+
			"export the images and their annotations together",
			r.show(file), r.show(im.Path), entry.Width, entry.Height, size.X, size.Y)
	}
	im.View = entry.View
	im.Reference = entry.Reference
	return r.annotate(im, file, size, boxes)
}

// findListed returns the files that a COCO file may mean by `name`. The name often comes from another machine, so for
// "a/b/c.png" it tries "a/b/c.png", "b/c.png" and "c.png", first in the usual folders, and then among the paths in
// byName, which has the given images by their file names.
func (r *reader) findListed(file, name string, byName map[string][]string) []string {
	dir := filepath.Dir(file)
	folders := []string{dir, filepath.Join(dir, "images"), filepath.Join(dir, "data")}
	// In COCO's own layout, annotations/instances_val.json refers to val/ or images/val/.
	if strings.EqualFold(filepath.Base(dir), "annotations") {
		dir = filepath.Dir(dir)
		folders = append(folders, dir, filepath.Join(dir, "images"))
	}
	split := stemOf(file)[strings.LastIndexAny(stemOf(file), "_-")+1:]
	if split != "" && !isDotted(split) {
		folders = append([]string{filepath.Join(dir, split), filepath.Join(dir, "images", split)}, folders...)
	}
	parts := slices.DeleteFunc(strings.FieldsFunc(name, func(c rune) bool { return c == '/' || c == '\\' }), isDotted)
	for ; len(parts) > 0; parts = parts[1:] {
		tail := filepath.Join(parts...)
		for _, folder := range folders {
			if path := filepath.Join(folder, tail); r.isFile(path) {
				return []string{path}
			}
		}
		paths := slices.DeleteFunc(slices.Clone(byName[filepath.Base(tail)]), func(path string) bool {
			// A file in train/ must not take a namesake from test/ for an image that it has lost.
			return !isWithin(path, dir) || !strings.HasSuffix(path, string(filepath.Separator)+tail)
		})
		if len(paths) > 0 {
			return paths
		}
	}
	return nil
}

func isDotted(name string) bool { return name == "." || name == ".." }
