package upload

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/models"
)

// A Folder contains images that all have the same label.
type Folder struct {
	// Path is the path of the folder, or of a single image.
	Path string
	// Label is empty for good parts. For bad parts, it is a defect class or a generic word such as "defect".
	Label string
	// Recursive includes the images in the subfolders.
	Recursive bool
}

// A Selection contains the folders that are to be uploaded, and the remarks on the paths from which they were chosen.
type Selection struct {
	Folders  []Folder
	Skipped  []files.SkippedFile
	Warnings []string
}

// isUnnamedDefect reports whether name is a generic label, such as "bad" or "ng", rather than a defect class.
func isUnnamedDefect(name string) bool {
	return slices.Contains([]string{"defect", "defects", "defective", "bad", "ng", "nok"}, strings.ToLower(name))
}

// folderOf returns the parent folder if path is a file, and path itself otherwise.
func folderOf(path string) string {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return filepath.Dir(path)
	}
	return path
}

// containsEntry reports whether the predicate `named` is true for the name of any entry in dir.
func containsEntry(dir string, named func(string) bool) bool {
	entries, _ := os.ReadDir(dir) // Ignore the error, because Uploader.Add reports unreadable paths later.
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return named(e.Name()) })
}

// Subfolders lists the subfolders of dir, and takes the name of each as the label of its images. Files directly in dir
// have no label, and are skipped.
func Subfolders(dir string) (s Selection, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return s, fmt.Errorf("%w: %w: name a folder of images", usage.Err, err)
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch info, err := os.Stat(path); { // unlike e.Info, Stat follows symlinks
		case err != nil || !info.IsDir(), strings.HasPrefix(e.Name(), "."), files.IsMaskFolder(path):
			s.Skipped = append(s.Skipped, files.SkipEntry(path, "it has no label: move it into a subfolder")...)
		case models.IsGoodLabel(e.Name()):
			s.Folders = append(s.Folders, Folder{Path: path})
		default:
			s.Folders = append(s.Folders, Folder{Path: path, Label: e.Name()})
		}
	}
	return s, nil
}

// Label works out from the folders' names whether the images under each path show good or bad parts. An ambiguous
// layout is an error, because a bad part that is labelled good would teach a model to pass its defect.
func Label(paths []string, recursive bool) (all Selection, _ error) {
	for _, path := range paths {
		one, err := labelPath(path, paths, recursive)
		if err != nil {
			return all, err
		}
		all.Skipped = append(all.Skipped, one.Skipped...)
		for _, f := range one.Folders {
			f.Recursive = recursive || f.Label != "" // All subfolders of bad parts contain bad parts too.
			if err := all.checkClassLikeFolders(f); err != nil {
				return all, err
			}
			all.Folders = append(all.Folders, f)
		}
	}
	return all, nil
}

// labelPath labels one of the paths in `all`. A single file gets the label of its folder. The first matching rule
// applies:
//   - If path has a subfolder with a name such as "good" or "bad", each subfolder is one class.
//   - If path itself has such a name, that name is the label.
//   - If path lies directly in a folder with a name such as "bad", as defect/crack does, path is a defect class.
//   - If a sibling folder good/ is also in `all`, path is a defect class. This happens when the shell expands parts/*.
//   - Otherwise path contains good parts.
func labelPath(path string, all []string, recursive bool) (s Selection, _ error) {
	if _, err := os.Stat(path); err != nil {
		return s, fmt.Errorf("%w: %w: name a folder or an image", usage.Err, err)
	}
	if len(all) > 1 && files.IsMaskFolder(path) {
		return Selection{Skipped: files.SkipImages(path, files.IsAMask)}, nil
	}
	if containsEntry(path, models.IsGoodLabel) || containsEntry(path, isUnnamedDefect) {
		return Subfolders(path)
	}
	dir, err := filepath.Abs(folderOf(path))
	if err != nil {
		return s, err
	}
	name := filepath.Base(dir)
	isGoodBeside := func(other string) bool {
		other, err := filepath.Abs(folderOf(other))
		return err == nil && models.IsGoodLabel(filepath.Base(other)) && filepath.Dir(other) == filepath.Dir(dir)
	}
	besideGood := containsEntry(filepath.Dir(dir), models.IsGoodLabel)
	switch {
	case models.IsGoodLabel(name):
	case isUnnamedDefect(name), isUnnamedDefect(filepath.Base(filepath.Dir(dir))),
		besideGood && slices.ContainsFunc(all, isGoodBeside):
		return Selection{Folders: []Folder{{Path: path, Label: name}}}, nil
	case besideGood:
		return s, fmt.Errorf("%w: %s lies beside a folder of good parts, so it may contain bad ones: "+
			"if it does, give %s as the argument; otherwise move it into the good folder",
			usage.Err, dir, filepath.Dir(dir))
	}
	if recursive {
		err = refuseNestedLabels(path)
	}
	return Selection{Folders: []Folder{{Path: path}}}, err
}

// refuseNestedLabels keeps bad parts from being learned as good. It returns an error if root, a folder of good images,
// has a subfolder whose name suggests bad parts, such as "defect".
func refuseNestedLabels(root string) error {
	listing, _ := files.List(root, true) // Uploader.Add reports a path that cannot be read.
	folders := map[string]bool{}
	for _, file := range listing.Images {
		for folder := filepath.Dir(file); folder != "."; folder = filepath.Dir(folder) {
			folders[filepath.Join(root, folder)] = true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(folders)) {
		name := filepath.Base(dir)
		if isUnnamedDefect(name) || !models.IsGoodLabel(name) && containsEntry(filepath.Dir(dir), models.IsGoodLabel) {
			return fmt.Errorf("%w: %s would be learned as good, and seems to contain bad parts: name %s itself",
				usage.Err, dir, filepath.Dir(dir))
		}
	}
	return nil
}

// RefuseGoodIn returns an error if an image that is labelled good lies in a folder with one of the given names, such as
// those of a model's defect classes. Such an image probably shows a bad part, unless its path also has a folder good/.
func (s Selection) RefuseGoodIn(names []string) error {
	for _, f := range s.Folders {
		if f.Label != "" {
			continue
		}
		root, err := filepath.Abs(folderOf(f.Path))
		if err != nil {
			return err
		}
		dirs := []string{root}
		if f.Recursive && folderOf(f.Path) == f.Path {
			listing, _ := files.List(root, true) // Uploader.Add reports a path that cannot be read.
			for _, file := range listing.Images {
				dirs = append(dirs, filepath.Join(root, filepath.Dir(file)))
			}
		}
		for _, dir := range dirs {
			isInGood := slices.ContainsFunc(strings.Split(filepath.ToSlash(dir), "/"), models.IsGoodLabel)
			if name := filepath.Base(dir); slices.Contains(names, name) && !isInGood {
				return fmt.Errorf("%w: %s would be learned as good, but %s is a defect class or a region: "+
					"name a folder that contains good/ or defect/", usage.Err, dir, name)
			}
		}
	}
	return nil
}

// checkClassLikeFolders keeps a folder for each class from being learned as good parts by mistake. It returns an error
// if f is labelled good and contains only such subfolders, and adds a warning if f has images to read.
func (s *Selection) checkClassLikeFolders(f Folder) error {
	sub, _ := Subfolders(f.Path) // A single image has no subfolders.
	below := sub.Folders
	if f.Label != "" || len(below) < inspection.MinSortClasses || models.IsGoodLabel(filepath.Base(f.Path)) {
		return nil
	}
	found := fmt.Sprintf("%s has subfolders such as %s and %s", f.Path, below[0].Label, below[1].Label)
	const remedy = "if each shows one kind of part or fault, teach a classifier with --classes"
	listing, _ := files.List(f.Path, false)
	switch {
	case f.Recursive:
		s.Warnings = append(s.Warnings, found+", and all are learned as GOOD: "+remedy)
	case len(listing.Images) > 0, containsEntry(f.Path, func(name string) bool { return name == files.FramesCSV }):
		s.Warnings = append(s.Warnings, found+": "+remedy)
	default:
		return fmt.Errorf("%w: %s, and none is named good: %s; otherwise, name only the folders of good parts",
			usage.Err, found, remedy)
	}
	return nil
}
