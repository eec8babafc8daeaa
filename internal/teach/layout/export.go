package layout

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// An export is what a labelling tool has written in one go, with all its subsets.
type export struct {
	root string
	// defect is a class of defects that the file `declaredIn` names, or "".
	defect, declaredIn string
	hasBox             bool
}

// exportRoot returns the nearest folder above the images in dir that does not merely arrange a data set. For
// p/images/train, p/train/images and p/images/default, that is p.
func exportRoot(dir string) string {
	for dir != filepath.Dir(dir) {
		name := filepath.Base(dir)
		// Darknet's images lie in obj.
		if !isStructural(name) && name != "obj" && !isImagesFolder(filepath.Base(filepath.Dir(dir))) {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

func (r *reader) exportOf(im *Image) *export {
	root := exportRoot(filepath.Dir(im.Path))
	if isWithin(root, im.arg.dir()) && !im.arg.isFile && r.hasGoodFolder(filepath.Dir(root)) {
		root = filepath.Dir(root) // The folders of the classes belong together.
	}
	if r.exports[root] == nil {
		r.exports[root] = &export{root: root}
	}
	return r.exports[root]
}

// declare records the classes that one of the export's files names, and whether that file has a box.
func (e *export) declare(file string, classes []string, hasBox bool) {
	e.hasBox = e.hasBox || hasBox
	if at := slices.IndexFunc(classes, func(class string) bool { return !isGoodName(class) }); at >= 0 {
		e.defect, e.declaredIn = classes[at], file
	}
}

// whyNotGood returns the reason why the images of an export are not good although they have no box, or "". For example,
// CVAT's export for YOLO silently drops the defects that were drawn as polygons.
func (r *reader) whyNotGood(e *export) string {
	if e.defect == "" || e.hasBox {
		return ""
	}
	return fmt.Sprintf("may have lost its boxes, because %s names the class %q but no image has a box (polygons and "+
		"turned boxes need an export in another format, such as COCO)", r.show(e.declaredIn), e.defect)
}

// readExportFiles reads the files that describe a whole export: its subsets, and Pascal VOC's classes.
func (r *reader) readExportFiles() error {
	byRoot := map[string][]*Image{}
	for _, im := range r.images {
		if im.Annotation != "" {
			root := exportRoot(filepath.Dir(im.Path))
			byRoot[root] = append(byRoot[root], im)
		}
	}
	for _, root := range slices.Sorted(maps.Keys(byRoot)) {
		if file := filepath.Join(root, "labelmap.txt"); r.isFile(file) {
			lines, err := r.readLines(file)
			if err != nil {
				return err
			}
			for _, line := range lines { // A line is "crack:255,0,0::".
				if class, _, ok := strings.Cut(line, ":"); ok && !strings.HasPrefix(line, "#") {
					r.exportOf(byRoot[root][0]).declare(file, []string{class}, false)
				}
			}
		}
		if err := r.readImageSets(root, byRoot[root]); err != nil {
			return err
		}
	}
	return nil
}

// readImageSets reads the subsets of Pascal VOC, whose files such as ImageSets/Main/test.txt list the images' stems.
func (r *reader) readImageSets(root string, images []*Image) error {
	for _, file := range r.filesIn(filepath.Join(root, "ImageSets", "Main"), ".txt") {
		if !isTestSplit(stemOf(file)) {
			continue
		}
		lines, err := r.readLines(file)
		if err != nil {
			return err
		}
		isListed := map[string]bool{}
		for _, line := range lines {
			isListed[filepath.Base(line)] = true
		}
		for _, im := range images {
			if isListed[stemOf(im.Path)] {
				r.inTestSubset[im] = true
			}
		}
	}
	return nil
}

// isExportFile reports whether a file is one that an export is known to bring, and that labels nothing.
func isExportFile(path string) bool {
	name := strings.ToLower(filepath.Base(path))
	isList := hasExt(name, ".txt") && (isSplit(stemOf(name)) || name == "default.txt" || name == "trainval.txt")
	return isList || hasExt(name, ".cache") || strings.HasPrefix(name, "readme") ||
		strings.HasPrefix(name, "license") ||
		slices.Contains([]string{"obj.data", "notes.json", "labelmap.txt", "dataset_meta.json"}, name) ||
		slices.Contains(strings.Split(filepath.ToSlash(path), "/"), "ImageSets")
}
