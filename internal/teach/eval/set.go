package eval

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/teach/layout"
	"github.com/assay-vision/assay/models"
)

// Task is the kind of model that a data set evaluates.
type Task string

// Each task expects its data set in a different layout.
const (
	Detect   Task = "detect"   // Detect sets have bounding boxes, as in a COCO file.
	Classify Task = "classify" // Classify sets have one folder of images per class.
	// Anomaly is anomaly detection. Its data sets have one folder of normal images, one folder per defect type, and
	// optional masks.
	Anomaly Task = "anomaly"
)

// Set is a data set: images with their ground truth.
type Set struct {
	Task   Task
	Dir    string // Dir is the data set's folder. All file paths are relative to it.
	Images []Image
	// Classes lists the class names. For a Detect set, these are in the order of the annotations. For other sets,
	// they are the sorted folder names, excluding the folder of normal images.
	Classes []string
	// Truths lists the annotated objects of a Detect set. Each Truth.Image is an index into Images.
	Truths []Truth
	Normal string   // Normal names the folder of defect-free images in an Anomaly set.
	Notes  []string // warnings about skipped or reinterpreted entries
	// Skipped lists the files of a folder that are used neither as images nor as masks.
	Skipped []files.SkippedFile
}

// Image is one image of a set.
type Image struct {
	File      string // File is the image's path, relative to Set.Dir.
	Width     int    // Width and Height are in pixels. They are 0 if the data set does not state them.
	Height    int
	Reference string // Reference optionally names the recipe's template image that this image is compared with.
	View      string
	Class     string // the true class (Classify) or defect type (Anomaly)
	// Masks lists the image's ground-truth mask files, relative to Set.Dir. It is used for the Anomaly task. There may
	// be several, because the MVTec LOCO data set has one mask per defect.
	Masks []string
}

// DefaultNormal returns the default names for the folder of normal images, in any letter case. They are the names that
// teaching knows, and that of the Magnetic Tile data set.
func DefaultNormal() []string { return append(models.GoodLabels(), "MT_Free") }

// HasMasks reports whether the set has masks, which pixel metrics require.
func (s Set) HasMasks() bool {
	return slices.ContainsFunc(s.Images, func(im Image) bool { return len(im.Masks) > 0 })
}

// Read reads a data set from an annotation file or a folder. If the set is inconsistent, the error names the offending
// file. The argument `normal` names the subfolder of defect-free images. If it is empty, the names from DefaultNormal are
// tried.
// If task is empty, Read guesses it. The export of a labelling tool is a Detect set. A folder with masks or a subfolder
// of defect-free images is an Anomaly set. Any other folder is a Classify set.
func Read(src layout.Source, name string, task Task, normal string) (set Set, _ error) {
	isDir, err := src.IsDir(src.Abs(name))
	switch {
	case err != nil:
		return Set{}, fmt.Errorf("open the set: %w", err)
	case isDir:
		set, err = readFolder(src, name, task, normal)
		set.Dir = src.Local(src.Abs(name))
	case task != "" && task != Detect:
		return Set{}, fmt.Errorf("the set %s is a file of annotations: for the task %s name a folder", name, task)
	default:
		set, err = readFile(src.Local(src.Abs(name)))
	}
	if err != nil {
		return Set{}, fmt.Errorf("read the set %s: %w", name, err)
	}
	return set, nil
}

// Path returns the path of a file of the set.
func (s Set) Path(file string) string {
	return filepath.Join(s.Dir, filepath.FromSlash(file))
}
