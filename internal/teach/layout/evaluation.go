package layout

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/capture/files"
)

// Files lists the images under dir for an evaluation, whose caller knows the task and so interprets their folders. It
// gives each image its Masks, but does not read them or any other annotation. Image.Name is the path from dir, and so
// are the other paths of the result, except for Image.Path. `unpaired` has the masks that belong to no image.
func Files(src Source, dir string) (_ Set, unpaired []string, _ error) {
	r := newReader(src)
	r.base = src.Abs(dir)
	if err := r.list([]string{dir}); err != nil {
		return Set{}, nil, err
	}
	unpaired, err := r.pairMasks(r.masks)
	if err != nil {
		return Set{}, nil, err
	}
	r.skipOthers()
	for _, im := range r.images {
		im.Name = r.show(im.Path)
		for i, mask := range im.Masks {
			im.Masks[i] = r.show(mask)
		}
		r.Images = append(r.Images, *im)
	}
	for i, mask := range unpaired {
		unpaired[i] = r.show(mask)
	}
	return r.Set, unpaired, nil
}

// ClassFolder returns the first folder of a relative path that could name a class, or "". It passes over the folders
// that only arrange a data set, such as test, images and ground_truth.
func ClassFolder(path string) string {
	folders := strings.Split(filepath.ToSlash(filepath.Dir(path)), "/")
	at := slices.IndexFunc(folders, func(name string) bool {
		return name != "." && !isStructural(name) && !files.HasMaskFolderName(name)
	})
	if at < 0 {
		return ""
	}
	return folders[at]
}

// IsTestSubset reports whether a folder's name is one that tools give to the images for testing, such as val or test.
func IsTestSubset(name string) bool { return isTestSplit(name) }
