package layout

import (
	"errors"
	"image"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/teach/layout/annotation"
)

// readListed reads the JSON and XML files under the arguments, and those nearby that list one of the images.
func (r *reader) readListed() error {
	found := slices.Concat(slices.Collect(maps.Keys(r.others)), r.beside())
	for _, dir := range r.surroundings() {
		found = slices.Concat(found, r.filesIn(dir, ".json"), r.filesIn(r.subfolder(dir, "annotations"), ".json"))
	}
	found = slices.DeleteFunc(found, func(file string) bool { return !hasExt(file, ".json", ".xml") })
	slices.Sort(found)
	for _, file := range slices.Compact(found) {
		data, err := r.src.ReadFile(file)
		_, isGiven := r.others[file]
		if err != nil && isGiven {
			return invalid("%s may contain annotations, but cannot be read (%v): make it readable", r.show(file), err)
		}
		f, err := annotation.Parse(file, data)
		switch {
		case err == nil:
			err = r.addListed(file, f)
		case !errors.Is(err, annotation.ErrUnknownFormat) && (isGiven || isMentioned(file, data, r.images)):
			err = invalid("%s: %v", r.show(file), err)
		default:
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) addListed(file string, f annotation.File) error {
	if owner := r.folderWith(file); owner != nil {
		owner.isAnnotated = true
		r.others[file] = true
	}
	hasBox := slices.ContainsFunc(f.Images, func(entry annotation.Image) bool { return len(entry.Boxes) > 0 })
	entryOf := map[string]string{}
	for _, entry := range f.Images {
		path, err := r.findEntry(file, f, entry)
		if err != nil {
			return err
		} else if path == "" {
			continue
		}
		r.others[file] = true
		r.annotated[filepath.Dir(path)] = true
		im := r.byPath[path]
		if im == nil {
			continue
		}
		if other, isTwice := entryOf[im.Path]; isTwice {
			return invalid("%s lists %s twice, as %s and as %s: give each image one entry with its path",
				r.show(file), r.show(im.Path), other, entry.File)
		}
		entryOf[im.Path] = entry.File
		if err := r.addEntry(file, im, entry); err != nil {
			return err
		}
		r.exportOf(im).declare(file, f.Classes, hasBox)
		if !f.IsSidecar && (isTestSplit(entry.Subset) || isTestSplit(subsetOfFile(file))) {
			r.inTestSubset[im] = true
		}
	}
	// Dropping such an annotation could turn a bad part into a listed image without a box, which counts as good.
	if len(f.Empty) > 0 && len(entryOf) > 0 {
		return invalid("%s: %s has no box with an area: give it one, or remove it", r.show(file), f.Empty[0])
	}
	return nil
}

// findEntry returns the path of the image that an entry of the file f means, or "" if that image can be passed over.
func (r *reader) findEntry(file string, f annotation.File, entry annotation.Image) (string, error) {
	isGiven := r.folderWith(file) != nil
	var paths []string
	if f.IsSidecar {
		paths = r.findBySidecar(file, entry.File, isGiven)
	} else {
		paths = r.findListed(file, entry, isGiven)
	}
	switch {
	case len(paths) == 1:
		return paths[0], nil
	case len(paths) > 1:
		return "", invalid("%s lists %s, which could be %s or %s: give the images different names",
			r.show(file), entry.File, r.show(paths[0]), r.show(paths[1]))
	case !isGiven:
	case len(entry.Boxes) > 0 || f.IsSidecar && len(f.Empty) > 0:
		return "", r.missingImage(file, entry.File)
	default:
		r.Skipped = append(r.Skipped, skippedEntry(entry.File, r.show(file)))
	}
	return "", nil
}

func (r *reader) addEntry(file string, im *Image, entry annotation.Image) error {
	size, err := r.src.Size(im.Path)
	if err != nil {
		size = image.Point{}
	} else if entry.Size.X > 0 && entry.Size.Y > 0 && size != entry.Size {
		return invalid("%s says that %s has %d x %d px, but it has %d x %d px, so the boxes would be misplaced: "+
			"export the images and their annotations together",
			r.show(file), r.show(im.Path), entry.Size.X, entry.Size.Y, size.X, size.Y)
	}
	im.View = entry.View
	im.Reference = entry.Reference
	return r.annotate(im, file, size, entry.Boxes)
}

// subsetOfFile returns the last word of a file's name, such as val2017 for instances_val2017.json.
func subsetOfFile(file string) string {
	stem := stemOf(file)
	return stem[strings.LastIndexAny(stem, "_-")+1:]
}
