package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// allRegions names the subfolder of a class for the images in which every region shows that class.
const allRegions = "all"

// exampleFolders returns the folder of each class. A single path contains those folders, whereas several paths are the
// folders themselves, as the shell gives them for parts/*.
func exampleFolders(paths []string) (dirs []string, loose []files.SkippedFile, err error) {
	if len(paths) > 1 {
		for _, path := range paths {
			if folderOf(path) == path {
				dirs = append(dirs, filepath.Clean(path))
			} else {
				loose = append(loose, files.SkippedFile{Name: path, Reason: "not in the folder of a class"})
			}
		}
		return dirs, loose, nil
	}
	folders, loose, err := subfolders(paths[0])
	for _, f := range folders {
		dirs = append(dirs, f.dir)
	}
	if err == nil && len(dirs) < inspection.MinSortClasses {
		err = fmt.Errorf("%w: %s has fewer than two subfolders: give it one for each class", usage.Err, paths[0])
	}
	return dirs, loose, err
}

// readExamples fills req.Examples from a folder for each class, and returns the classes' names. If the recipe r is not
// nil, the examples are cut out as r's classifier will see them.
func (t teachFlags) readExamples(
	ctx context.Context, out io.Writer, r *inspection.Recipe, paths []string, req *teach.SortRequest,
) (names []string, _ error) {
	dirs, loose, err := exampleFolders(paths)
	if err != nil {
		return nil, err
	}
	levels, err := t.parseLevels()
	if err != nil {
		return nil, err
	}
	set := &cropSet{recipe: r, skipped: loose}
	if r != nil && len(r.Regions) > 0 {
		set.cutter = teach.NewCutter(r.Reference, t.cache)
		defer set.cutter.Close()
	} else if r != nil && r.Reference.Align.Locates() {
		return nil, errors.New("the recipe locates the part, but has no region to cut out: " +
			"move model and sort into a tool, and give that tool a region")
	}
	cfg := files.FolderConfig{NoSerial: true, Recursive: true, Levels: levels, Warn: warnOnce(out)}
	for _, cfg.Dir = range dirs {
		names = append(names, filepath.Base(cfg.Dir))
		err := set.readFolder(ctx, cfg, func(a camera.Acquisition) error {
			examples, err := set.examplesOf(cfg.Dir, a.Name, a.Frame)
			req.Examples = append(req.Examples, examples...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	for _, line := range files.Summarize(set.skipped) {
		fmt.Fprintf(out, "Left out: %s\n", line)
	}
	return names, nil
}

// examplesOf returns the examples in the frame f, which was read from the named file in the class folder dir.
func (s *cropSet) examplesOf(dir, name string, f inspection.Frame) (examples []teach.Example, _ error) {
	whole := teach.Example{Name: filepath.Join(dir, name), Class: filepath.Base(dir), Image: f.Image}
	if !inspection.IsNoRead(f.Serial, nil) {
		whole.Part = f.Serial
	}
	if s.cutter == nil {
		return []teach.Example{whole}, nil
	}
	regions := s.recipe.ToolRegions(f.View)
	if len(regions) == 0 {
		return nil, fmt.Errorf("the classifier does not check view %q: give the view in a %s", f.View, files.FramesCSV)
	}
	subfolder, _, _ := strings.Cut(filepath.ToSlash(name), "/")
	if at := slices.IndexFunc(regions, func(g inspection.Region) bool { return g.Name == subfolder }); at >= 0 {
		regions = regions[at : at+1]
	} else if len(regions) > 1 && subfolder != allRegions {
		return nil, fmt.Errorf("%w: %s does not say which region shows its class: move it into a folder such as %s, "+
			"or into %s", usage.Err, whole.Name, filepath.Join(dir, regions[0].Name), filepath.Join(dir, allRegions))
	}
	var areas []image.Rectangle
	for _, g := range regions {
		areas = append(areas, g.Rect())
	}
	crops, _, err := s.cutter.SurfaceCrops(f.Image, f.ReferenceKey(), false, areas...)
	if err != nil {
		return nil, err
	}
	whole.File = f.Image.Data.Bytes()
	// Copies of one file may lie in the folders of several classes, so the content identifies the image.
	whole.Part = cmp.Or(whole.Part, fmt.Sprint(models.Checksums(whole.File)))
	for i, g := range regions {
		x := whole
		x.Name += "#" + g.Name
		x.Image = crops[i]
		examples = append(examples, x)
	}
	return examples, nil
}

// checkClassLikeFolders keeps a folder for each class from being learned as good parts by mistake. The folder dir is
// about to be read as good images.
func (t teachFlags) checkClassLikeFolders(out io.Writer, dir string) error {
	below, _, _ := subfolders(dir) // listImages reports a path that cannot be read
	if len(below) < inspection.MinSortClasses || models.IsGoodLabel(filepath.Base(dir)) {
		return nil
	}
	found := fmt.Sprintf("%s has subfolders such as %s and %s", dir, below[0].class, below[1].class)
	const remedy = "if each shows one kind of part or fault, teach a classifier with --classes"
	if t.recursive {
		fmt.Fprintf(out, "Warning: %s, and all are learned as GOOD: %s.\n", found, remedy)
		return nil
	}
	listing, _ := files.List(dir, false)
	if len(listing.Images) > 0 || containsEntry(dir, func(name string) bool { return name == files.FramesCSV }) {
		fmt.Fprintf(out, "Note: %s: %s.\n", found, remedy)
		return nil
	}
	return fmt.Errorf("%w: %s, and none is named good: %s; otherwise, name only the folders of good parts",
		usage.Err, found, remedy)
}
