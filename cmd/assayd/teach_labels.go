package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/models"
)

// annotationsFile is the name of an optional COCO file that marks defects with boxes. The file belongs in a folder of
// images of defective parts.
const annotationsFile = "annotations.json"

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
	entries, _ := os.ReadDir(dir) // Ignore the error, because listImages reports unreadable paths later.
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return named(e.Name()) })
}

// labelledFolders works out from folder names whether the images under path show good or bad parts. The argument `all`
// lists every path on the command line. The first matching rule applies:
//   - If path has a subfolder with a name such as "good" or "bad", each subfolder is one class.
//   - If path itself has such a name, that name is the label.
//   - If a sibling folder good/ is also in `all`, path is a defect class. This happens when the shell expands parts/*.
//   - Otherwise path contains good parts.
//
// A single file gets the label of its folder. An ambiguous layout is an error, because a bad part labelled as good
// would teach the model to pass that defect.
func labelledFolders(path string, all []string, recursive bool) ([]classFolder, []files.SkippedFile, error) {
	if len(all) > 1 && files.IsMaskFolder(path) {
		return nil, files.SkipImages(path, files.IsAMask), nil
	}
	if containsEntry(path, models.IsGoodLabel) || containsEntry(path, isUnnamedDefect) {
		return subfolders(path)
	}
	dir, err := filepath.Abs(folderOf(path))
	if err != nil {
		return nil, nil, err
	}
	name := filepath.Base(dir)
	isGoodBeside := func(other string) bool {
		other, err := filepath.Abs(folderOf(other))
		return err == nil && models.IsGoodLabel(filepath.Base(other)) && filepath.Dir(other) == filepath.Dir(dir)
	}
	besideGood := containsEntry(filepath.Dir(dir), models.IsGoodLabel)
	switch {
	case models.IsGoodLabel(name):
	case isUnnamedDefect(name), besideGood && slices.ContainsFunc(all, isGoodBeside):
		return []classFolder{{path, name}}, nil, nil
	case besideGood:
		return nil, nil, fmt.Errorf("%w: %s lies beside a folder of good parts, so it may contain bad ones: "+
			"if it does, give %s as the argument; otherwise move it into the good folder",
			usage.Err, dir, filepath.Dir(dir))
	}
	if recursive {
		err = refuseNestedLabels(path)
	}
	return []classFolder{{dir: path}}, nil, err
}

// refuseNestedLabels keeps bad parts from being learned as good. It returns an error if root, a folder of good images,
// has a subfolder whose name suggests bad parts, such as "defect".
func refuseNestedLabels(root string) error {
	listing, _ := files.List(root, true) // listImages reports a path that cannot be read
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

// readLabelled lists the good images below paths, and reads the defective ones.
func (t teachFlags) readLabelled(
	ctx context.Context,
	out io.Writer,
	paths []string,
) (good goodImages, defects []teach.DefectImage, err error) {
	t.warn = warnOnce(out)
	var goodPaths []string
	var skipped []files.SkippedFile
	counts := map[string]int{} // number of defective images in each folder
	for _, path := range paths {
		folders, loose, err := labelledFolders(path, paths, t.recursive)
		if err != nil {
			return good, nil, err
		}
		skipped = append(skipped, loose...)
		for _, f := range folders {
			if f.class == "" {
				if err := t.checkClassLikeFolders(out, f.dir); err != nil {
					return good, nil, err
				}
				goodPaths = append(goodPaths, f.dir)
				continue
			}
			read, unread, err := t.readDefects(ctx, out, f)
			if err != nil {
				return good, nil, err
			}
			defects = append(defects, read...)
			counts[folderOf(f.dir)] += len(read)
			skipped = append(skipped, unread...)
		}
	}
	if good, err = t.listImages(goodPaths); err != nil {
		return good, nil, err
	}
	good.skipped = append(good.skipped, skipped...)
	if n := good.count + len(defects); n > maxTrainingImages {
		return good, nil, fmt.Errorf("%w: %d images: give at most %d", usage.Err, n, maxTrainingImages)
	}
	for _, dir := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(out, "%s: %d images of bad parts.\n", dir, counts[dir])
	}
	return good, defects, ctx.Err()
}

// readDefects reads the images of one class.
func (t teachFlags) readDefects(
	ctx context.Context,
	out io.Writer,
	f classFolder,
) (defects []teach.DefectImage, skipped []files.SkippedFile, err error) {
	images, err := t.listImages([]string{f.dir})
	if err != nil {
		return nil, nil, err
	}
	marked, err := readAnnotations(out, folderOf(f.dir))
	if err != nil {
		return nil, nil, err
	}
	if isUnnamedDefect(f.class) {
		f.class = ""
	}
	skipped = slices.DeleteFunc(images.skipped, func(s files.SkippedFile) bool {
		return s.Name == filepath.Join(f.dir, annotationsFile)
	})
	for im, err := range images.all(ctx) {
		if err != nil {
			skipped = append(skipped, files.SkippedFile{Name: im.Name, Reason: err.Error()})
			continue
		}
		d := marked[im.Name]
		d.Name = im.Name
		d.Image = im.Image
		d.Part = im.Part
		d.Class = cmp.Or(f.class, d.Class)
		defects = append(defects, d)
	}
	return defects, skipped, nil
}

// readAnnotations reads the COCO file in dir, if there is one, and returns the defect boxes keyed by image path. An
// image also gets a defect class if all its boxes have the same category.
func readAnnotations(out io.Writer, dir string) (map[string]teach.DefectImage, error) {
	file := filepath.Join(dir, annotationsFile)
	marked := map[string]teach.DefectImage{}
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return marked, nil
	}
	set, err := eval.ReadCOCO(file)
	if err != nil {
		return nil, err
	}
	for _, note := range set.Notes {
		fmt.Fprintf(out, "Warning: %s: %s\n", file, note)
	}
	for _, truth := range set.Truths {
		name := filepath.Join(set.Dir, set.Images[truth.Image].File)
		d, known := marked[name]
		if !known && !isUnnamedDefect(truth.Class) {
			d.Class = truth.Class
		} else if d.Class != truth.Class {
			d.Class = ""
		}
		d.Boxes = append(d.Boxes, truth.Box)
		marked[name] = d
	}
	return marked, nil
}
