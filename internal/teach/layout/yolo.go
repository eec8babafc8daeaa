package layout

import (
	"bytes"
	"fmt"
	"image"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/layout/annotation"
)

// yoloLine matches the start of a line of a YOLO file: a class and at least four numbers. It also matches some faulty
// lines, such as those with a class's name or with commas, so that these are refused and not overlooked.
var yoloLine = regexp.MustCompile(`(?m)^\s*[^\s,]+([ \t,]+[-+.\deE]+){4}`)

// readYOLO reads the label file of each image, which has the image's name with the extension .txt.
func (r *reader) readYOLO() error {
	byFolder := r.imagesByFolder()
	for _, dir := range slices.Sorted(maps.Keys(byFolder)) {
		labels := r.labelFolder(dir)
		if labels == "" {
			continue
		}
		r.annotated[dir] = true
		set, err := r.dataSetOf(byFolder[dir], labels)
		if err != nil {
			return err
		}
		fileOf := map[string]string{}
		for _, file := range r.filesIn(labels, ".txt") {
			fileOf[stemOf(file)] = file
		}
		for _, im := range byFolder[dir] {
			if file := fileOf[stemOf(im.Path)]; file != "" {
				if err := r.addYOLO(file, im, set); err != nil {
					return err
				}
			}
			// If the same images stand under train and val, they are taught.
			if isTrain := covers(set.train, im.Path); isTrain || covers(set.test, im.Path) {
				r.inTestSubset[im] = !isTrain
			}
		}
		if r.folderWith(dir) != nil {
			if err := r.refuseOrphans(dir, fileOf); err != nil {
				return err
			}
		}
	}
	return nil
}

// labelFolder returns the folder with the YOLO files for the images in dir, or "". Ultralytics replaces the last
// "images" in the path with "labels". Darknet and LabelImg write the files beside the images.
func (r *reader) labelFolder(dir string) string {
	for above := dir; above != filepath.Dir(above); above = filepath.Dir(above) {
		if labels := r.subfolder(filepath.Dir(above), "labels"); labels != "" && isImagesFolder(filepath.Base(above)) {
			labels = filepath.Join(labels, relative(above, dir))
			if isDir, _ := r.src.IsDir(labels); isDir && !r.hasOtherFormat(labels) {
				return labels
			}
		}
	}
	stems := r.imagesIn(dir)
	candidates := []string{r.subfolder(dir, "labels"), dir}
	if beside := r.subfolder(filepath.Dir(dir), "labels"); beside != "" {
		candidates = append(candidates, filepath.Join(beside, filepath.Base(dir)))
		if !r.hasGoodFolder(filepath.Dir(dir)) { // Otherwise labels/1.txt could mean good/1.png as well as bad/1.png.
			candidates = append(candidates, beside)
		}
	}
	for _, labels := range candidates {
		// A camera may write text files of its own beside the images, so the content must look like YOLO's.
		if slices.ContainsFunc(r.filesIn(labels, ".txt"), func(file string) bool {
			if stems[stemOf(file)] == nil {
				return false
			}
			data, _ := r.src.ReadFile(file)
			data = inspection.PlainText(data)
			hasNames := r.isFile(filepath.Join(dir, "classes.txt")) || r.filesIn(exportRoot(dir), ".names") != nil
			isEmptyLabel := len(bytes.TrimSpace(data)) == 0 && hasNames
			return labels != dir || yoloLine.Match(data) || isEmptyLabel
		}) {
			return labels
		}
	}
	return ""
}

// hasOtherFormat reports whether a folder has files, of which none is a text file.
func (r *reader) hasOtherFormat(dir string) bool {
	return len(r.entriesOf(dir).Files) > 0 && len(r.filesIn(dir, ".txt")) == 0
}

// refuseOrphans returns an error if one of the label files marks something in an image that dir lacks.
func (r *reader) refuseOrphans(dir string, fileOf map[string]string) error {
	stems := r.imagesIn(dir)
	for _, stem := range slices.Sorted(maps.Keys(fileOf)) {
		if stems[stem] != nil {
			continue
		}
		if data, _ := r.src.ReadFile(fileOf[stem]); yoloLine.Match(inspection.PlainText(data)) {
			return r.missingImage(fileOf[stem], r.show(filepath.Join(dir, stem+".*")))
		}
	}
	return nil
}

func (r *reader) addYOLO(file string, im *Image, set dataSet) error {
	r.others[file] = true
	lines, err := r.readLines(file)
	if err != nil {
		return err
	}
	size, err := r.src.Size(im.Path)
	if err != nil {
		size = image.Point{}
	}
	var boxes []Box
	for i, line := range lines {
		if line == "" {
			continue
		}
		if err != nil {
			return invalid("%s marks something in %s, whose size cannot be read (%v): replace the image",
				r.show(file), r.show(im.Path), err)
		}
		class, box, err := annotation.ParseYOLOLine(line, size, set.hasKeyPoints)
		if err != nil {
			return invalid("%s, line %d: %v", r.show(file), i+1, err)
		}
		box.Class = set.names[class]
		if set.names == nil {
			box.Class = fmt.Sprint("class_", class)
			r.warn(
				"no data.yaml or classes.txt names the classes of the YOLO files, so they are called class_0 and so on",
			)
		} else if box.Class == "" {
			return invalid("%s, line %d: class %d has no name, because %s names only %d, from number 0: "+
				"add the class there", r.show(file), i+1, class, r.show(set.file), len(set.names))
		}
		boxes = append(boxes, box)
	}
	r.exportOf(im).declare(set.file, slices.Sorted(maps.Values(set.names)), false)
	return r.annotate(im, file, size, boxes)
}
