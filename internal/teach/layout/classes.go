package layout

import (
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
)

// Classes returns the images of a classifier, with the name of each image's folder in Image.Class. A single path
// contains the folders of the classes, whereas several paths are those folders themselves, as the shell gives them for
// parts/*. If the folders are train and others such as test, the classes lie one level deeper. Image.Name begins with
// the class. The second result has the names of all classes, including those without an image.
func Classes(src Source, paths []string) (_ Set, names []string, _ error) {
	r := newReader(src)
	if err := r.list(paths); err != nil {
		return Set{}, nil, err
	}
	var folders []string
	for _, a := range r.args {
		if !a.isFile && !inspection.IsSystemFile(filepath.Base(a.path)) {
			folders = append(folders, a.path)
		}
	}
	if len(r.args) == 1 {
		folders = r.classFolders(folders)
		if len(folders) == 1 && hasExt(r.args[0].path, ".zip") { // An archive usually has the folder that was packed.
			folders = r.classFolders(folders)
		}
	}
	isOther := func(dir string) bool { return !isSplit(filepath.Base(dir)) }
	hasSplits := !slices.ContainsFunc(folders, isOther) &&
		slices.ContainsFunc(folders, func(dir string) bool { return isTrainSplit(filepath.Base(dir)) })
	if hasSplits {
		folders = r.classFolders(folders)
	}
	for _, dir := range folders {
		if name := filepath.Base(dir); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, im := range r.images {
		at := slices.IndexFunc(folders, func(dir string) bool { return isWithin(im.Path, dir) })
		if at < 0 {
			r.skip(im.Path, "not in the folder of a class")
			continue
		}
		dir := folders[at]
		im.Class = filepath.Base(dir)
		im.Reserved = hasSplits && isTestSplit(filepath.Base(filepath.Dir(dir)))
		im.Folder = r.show(dir)
		im.Table = r.tableFor(im, dir)
		im.Name = filepath.ToSlash(relative(filepath.Dir(dir), im.Path))
		r.Images = append(r.Images, *im)
	}
	for _, mask := range r.masks {
		r.skip(mask, files.IsAMask)
	}
	r.skipOthers()
	return r.Set, names, nil
}

// classFolders returns the subfolders of some folders, except for those that are hidden or contain only masks.
func (r *reader) classFolders(parents []string) (folders []string) {
	for _, parent := range parents {
		for _, name := range r.entriesOf(parent).Folders {
			dir := filepath.Join(parent, name)
			hasImage := slices.ContainsFunc(r.images, func(im *Image) bool { return isWithin(im.Path, dir) })
			if name[0] != '.' && (hasImage || !files.HasMaskFolderName(name)) {
				folders = append(folders, dir)
			}
		}
	}
	return folders
}
