package layout

import (
	"fmt"
	"image"
	"maps"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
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
		names, err := r.classNames(labels)
		if err != nil {
			return err
		}
		fileOf := map[string]string{}
		for _, file := range r.filesIn(labels, ".txt") {
			fileOf[stemOf(file)] = file
		}
		for _, im := range byFolder[dir] {
			if file := fileOf[stemOf(im.Path)]; file != "" {
				if err := r.addYOLO(file, im, names); err != nil {
					return err
				}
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
	stems := r.imageStems(dir)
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
			if !stems[stemOf(file)] {
				return false
			}
			data, _ := r.src.ReadFile(file)
			isEmptyLabel := len(data) == 0 && r.isFile(filepath.Join(dir, "classes.txt"))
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

func (r *reader) imageStems(dir string) map[string]bool {
	stems := map[string]bool{}
	for _, name := range r.entriesOf(dir).Files {
		if formats.HasImageExtension(name) || r.byPath[filepath.Join(dir, name)] != nil {
			stems[stemOf(name)] = true
		}
	}
	return stems
}

// refuseOrphans returns an error if one of the label files marks something in an image that dir lacks.
func (r *reader) refuseOrphans(dir string, fileOf map[string]string) error {
	stems := r.imageStems(dir)
	for _, stem := range slices.Sorted(maps.Keys(fileOf)) {
		if stems[stem] {
			continue
		}
		if data, _ := r.src.ReadFile(fileOf[stem]); yoloLine.Match(data) {
			return r.missingImage(fileOf[stem], r.show(filepath.Join(dir, stem+".*")))
		}
	}
	return nil
}

// classNames returns the names of the classes by their numbers, from the nearest file that has them. The result is nil
// if there is no such file.
func (r *reader) classNames(labels string) (map[int]string, error) {
	const levels = 4 // The file data.yaml is two levels above train/labels and labels/train.
	dir := labels
	for range levels {
		for _, file := range r.filesIn(dir, ".yaml", ".yml", ".txt", ".names", ".labels") {
			if hasExt(file, ".txt") && stemOf(file) != "classes" {
				continue
			}
			data, err := r.src.ReadFile(file)
			var names map[int]string
			if err == nil {
				names, err = parseClassNames(file, strings.TrimPrefix(string(data), "\ufeff"))
			}
			if err != nil {
				return nil, invalid(
					"%s: the names of the classes cannot be read (%v): correct the file",
					r.show(file),
					err,
				)
			}
			if len(names) > 0 {
				r.others[file] = true
				return names, nil
			}
		}
		dir = filepath.Dir(dir)
	}
	return nil, nil //nolint:nilnil // a data set need not name its classes
}

var namesKey = regexp.MustCompile(`(?m)^names\s*:`)

// parseClassNames reads either the key `names` of a YAML file, which is a list or a map, or one name from each line.
func parseClassNames(file, text string) (map[int]string, error) {
	names := map[int]string{}
	list := strings.Split(strings.TrimSpace(text), "\n")
	if hasExt(file, ".yaml", ".yml") {
		if !namesKey.MatchString(text) {
			return names, nil
		}
		var doc struct{ Names yaml.Node }
		if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
			return nil, err
		}
		if doc.Names.Kind == yaml.MappingNode {
			return names, doc.Names.Decode(&names)
		}
		if err := doc.Names.Decode(&list); err != nil {
			return nil, err
		}
	}
	for i, name := range list {
		if name = strings.TrimSpace(name); name != "" {
			names[i] = name
		}
	}
	return names, nil
}

func (r *reader) addYOLO(file string, im *Image, names map[int]string) error {
	r.others[file] = true
	data, err := r.src.ReadFile(file)
	if err != nil {
		return invalid("%s cannot be read (%v): make it readable", r.show(file), err)
	}
	size, err := r.src.Size(im.Path)
	if err != nil {
		size = image.Point{}
	}
	var boxes []Box
	for i, line := range strings.Split(strings.TrimPrefix(string(data), "\ufeff"), "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		if err != nil {
			return invalid("%s marks something in %s, whose size cannot be read (%v): replace the image",
				r.show(file), r.show(im.Path), err)
		}
		class, box, err := parseYOLOLine(line, size)
		if err != nil {
			return invalid("%s, line %d: %v", r.show(file), i+1, err)
		}
		name, isNamed := names[class]
		if names == nil {
			name = fmt.Sprint("class_", class)
			r.warn(
				"no data.yaml or classes.txt names the classes of the YOLO files, so they are called class_0 and so on",
			)
		} else if !isNamed {
			return invalid("%s, line %d: class %d has no name, because the data set names only %d, from number 0: "+
				"add the class to data.yaml or classes.txt", r.show(file), i+1, class, len(names))
		}
		boxes = append(boxes, Box{box, name})
	}
	return r.annotate(im, file, size, boxes)
}

// parseYOLOLine reads "class x y width height", where x and y are the box's centre, or "class x1 y1 x2 y2 ...", which
// is a polygon. All coordinates are fractions of the image's size.
func parseYOLOLine(line string, size image.Point) (class int, _ inspection.Box, _ error) {
	const slack = 0.02
	var v []float64
	for _, field := range strings.Fields(line) {
		number, err := strconv.ParseFloat(field, 64)
		if err != nil {
			return 0, inspection.Box{}, fmt.Errorf("%.20q is not a number: write class, x, y, width and height", field)
		}
		if len(v) > 0 && !(number >= -slack && number <= 1+slack) {
			return 0, inspection.Box{}, fmt.Errorf("the coordinate %g is not from 0 to 1: "+
				"divide pixels by the image's width or height", number)
		}
		v = append(v, number)
	}
	if len(v) < 5 || len(v)%2 == 0 || v[0] != math.Trunc(v[0]) || v[0] < 0 || v[0] > math.MaxInt32 {
		return 0, inspection.Box{}, fmt.Errorf("%.60q is neither a box nor a polygon: "+
			"write the class's number, x, y, width and height", strings.TrimSpace(line))
	}
	w, h := float64(size.X), float64(size.Y)
	box := inspection.Box{
		X1: w * (v[1] - v[3]/2),
		Y1: h * (v[2] - v[4]/2),
		X2: w * (v[1] + v[3]/2),
		Y2: h * (v[2] + v[4]/2),
	}
	if len(v) > 5 {
		var polygon inspection.Polygon
		for xy := range slices.Chunk(v[1:], 2) {
			polygon = append(polygon, inspection.Point{X: w * xy[0], Y: h * xy[1]})
		}
		box = polygon.Bounds()
	}
	if !(box.W() > 0 && box.H() > 0) {
		return 0, box, fmt.Errorf("%.60q has no area: correct the line, or remove it", strings.TrimSpace(line))
	}
	return int(v[0]), box, nil
}
