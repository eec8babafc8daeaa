// Package layout reads the folders that people teach from: the exports of labelling tools, masks as in MVTec AD, and
// folders that are named after a label (ADR 0136). Package annotation parses the tools' files.
//
// Read returns the images with their boxes, and does not interpret the boxes' classes. Label also decides whether each
// image shows a good or a bad part. Neither function changes a file or needs a node.
package layout

import (
	"fmt"
	"image"
	"path/filepath"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/teach/layout/annotation"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A Box is an annotated object or defect. It lies within the image.
type Box = annotation.Box

// An Image is an image file with all that its folders and annotations say about it.
type Image struct {
	Path string // Path is the file's absolute path, which may lead into a ZIP file.
	// Local is where the file can be opened. It differs from Path for an image that was unpacked.
	Local string
	// Name is a short name for the collection, which begins with a folder, as in "good/1.png" or "test/crack/1.png".
	Name string
	// Folder is the folder under which the image is counted for the user, written as the user would write it.
	Folder string
	// Table is the local path of the folder whose frames.csv applies to the image, or "".
	Table string
	// Reserved is true if the image lies in a folder such as val or test, and so must not be taught.
	Reserved bool

	// Annotation names the file that lists the image. It is empty if no file does, which is not the same as an image
	// that is listed without a box.
	Annotation      string
	Boxes           []Box
	View, Reference string   // A COCO file may state these two.
	Masks           []string // Masks has the paths of the masks that mark the image's defects.

	// Label sets the remaining fields, and then leaves only the defects in Boxes.
	Bad   bool
	Class string // Class is the defect's class, and may be empty. For Classes, it is the name of the class's folder.
	// Parts has the boxes that Request.BoxesMarkParts has taken out of Boxes. HasParts is true if they mark every part
	// of the image, which a crowd does not.
	Parts    []Box
	HasParts bool

	arg *argument
}

// Labelled returns the image's name, label and boxes as the API takes them.
func (im Image) Labelled() *assayv1.LabelledFile {
	f := &assayv1.LabelledFile{Name: im.Name, Defective: im.Bad}
	if im.Bad {
		f.Class = im.Class
		f.Boxes = proto.MapSlice(im.Boxes, func(b Box) *assayv1.Box { return proto.FromBox(b.Box) })
	}
	return f
}

// A Set contains the images under some paths.
type Set struct {
	Images   []Image
	Skipped  []files.SkippedFile // the files that are left out, each with the reason
	Warnings []string
}

// Classes returns the sorted names of the classes that have a box.
func (s Set) Classes() (names []string) {
	for _, im := range s.Images {
		for _, b := range im.Boxes {
			names = append(names, b.Class)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// notListed is the reason for which an image without an annotation is left out.
const notListed = "not listed in the annotations, so nobody has said what the image shows"

// Read returns the annotated images under the paths, which may be folders or files. An image that no annotation file
// lists is skipped. The annotations may also lie beside a path, as labels/train does for images/train.
//
// If the annotations do not fit their images, the error wraps inspection.ErrInvalid, and names the file and the reason.
func Read(src Source, paths ...string) (Set, error) {
	r, err := read(src, paths)
	if err != nil {
		return Set{}, err
	}
	r.markReserved(len(paths))
	for _, im := range r.images {
		switch {
		case im.Annotation == "":
			r.skip(im.Path, notListed)
		case slices.ContainsFunc(im.Boxes, isCrowd):
			r.skip(im.Path, "has a crowd, a point or a tag, so not every object has a box of its own")
		default:
			r.add(im, "")
		}
	}
	return r.Set, nil
}

func isCrowd(b Box) bool { return b.IsCrowd }

// argument is one of the paths that the user has given.
type argument struct {
	given, path string // path is absolute.
	isFile      bool
	isAnnotated bool // isAnnotated is true for a folder that contains annotations or annotated images.
}

// dir returns the folder itself, or the folder of a file.
func (a *argument) dir() string {
	if a.isFile {
		return filepath.Dir(a.path)
	}
	return a.path
}

// reader contains the state of one call of Read or Label. All its paths are absolute.
type reader struct {
	Set
	src    Source
	args   []*argument
	images []*Image
	byPath map[string]*Image
	byStem map[string][]string // byStem has the paths of r.images.
	masks  []string
	// base is the folder from which paths are shown, or "" to show them as the user has written them.
	base string
	// others has the files that are neither images nor masks. The value is true once a file was read as an annotation.
	others map[string]bool
	// annotated has the folders for whose images there are annotations, even if these list none of r.images.
	annotated map[string]bool
	exports   map[string]*export // exports has the exports by their roots.
	// inTestSubset has the images whose subset a file states. The value is false for the subset train.
	inTestSubset map[*Image]bool

	// These fields only cache what the source has answered.
	entries     map[string]Entries
	stems       map[string]map[string][]string
	besideFiles []string
}

// read finds the images under the paths, and gives them their annotations.
func read(src Source, paths []string) (*reader, error) {
	r := newReader(src)
	if err := r.list(paths); err != nil {
		return nil, err
	}
	for _, readFormat := range []func() error{r.readListed, r.readYOLO, r.readMasks, r.readExportFiles} {
		if err := readFormat(); err != nil {
			return nil, err
		}
	}
	r.skipOthers()
	return r, nil
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", inspection.ErrInvalid, fmt.Sprintf(format, args...))
}

// show returns a path as the user would write it, which is relative unless the user has given an absolute path.
func (r *reader) show(path string) string {
	if r.base != "" {
		return filepath.ToSlash(relative(r.base, path))
	}
	if slices.ContainsFunc(r.args, func(a *argument) bool { return filepath.IsAbs(a.given) }) {
		return path
	}
	return relative(r.src.Abs("."), path)
}

func (r *reader) skip(path, reason string) {
	r.Skipped = append(r.Skipped, files.SkippedFile{Name: r.show(path), Reason: reason})
}

func (r *reader) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(r.Warnings, text) {
		r.Warnings = append(r.Warnings, text)
	}
}

// add puts an image into the result. The argument `labelled` is the folder that has given the image its label, or "".
func (r *reader) add(im *Image, labelled string) {
	top, limit := labelled, labelled
	if !isWithin(labelled, im.arg.dir()) {
		top, limit = filepath.Dir(im.Path), im.arg.dir()
	}
	im.Folder = r.show(top)
	if !im.arg.isFile {
		im.Table = r.tableFor(im, limit)
	}
	// Train and test folders often use the same file names, so the name begins with such a folder.
	for _, dir := range foldersDown(im.arg.dir(), top) {
		if isSplit(filepath.Base(dir)) {
			top = dir
			break
		}
	}
	im.Name = filepath.ToSlash(relative(filepath.Dir(top), im.Path))
	r.Images = append(r.Images, *im)
}

// tableFor returns the nearest folder with a frames.csv between an image and the folder `top`, or "".
func (r *reader) tableFor(im *Image, top string) string {
	for _, dir := range slices.Backward(foldersDown(top, filepath.Dir(im.Path))) {
		if r.isFile(filepath.Join(dir, files.FramesCSV)) {
			return r.src.Local(dir)
		}
	}
	return ""
}

// markReserved sets Image.Reserved. Folders above an argument do not count in general, because /home/test says nothing
// about the images. They do count in val/images, and if the shell has expanded */* to train/good and test/good. Only
// the first `expandable` arguments can come from such an expansion.
func (r *reader) markReserved(expandable int) {
	splitRoots := map[string]bool{}
	for _, a := range r.args[:expandable] {
		if parent := filepath.Dir(a.dir()); !a.isFile && isTrainSplit(filepath.Base(parent)) {
			splitRoots[filepath.Dir(parent)] = true
		}
	}
	for _, im := range r.images {
		top := im.arg.dir()
		isExpanded := splitRoots[filepath.Dir(filepath.Dir(top))] && slices.Index(r.args, im.arg) < expandable
		if isExpanded || isImagesFolder(filepath.Base(top)) {
			top = filepath.Dir(top)
		}
		im.Reserved = slices.ContainsFunc(foldersDown(top, filepath.Dir(im.Path)), func(dir string) bool {
			return isTestSplit(filepath.Base(dir))
		})
	}
	// What a file states outweighs the folders' names, unless it leaves nothing to teach from. For example, a data.yaml
	// may name one folder only under val.
	isTaught := func(im *Image) bool {
		isTest, isStated := r.inTestSubset[im]
		return !isTest && (isStated || !im.Reserved)
	}
	if slices.ContainsFunc(r.images, isTaught) {
		for _, im := range r.images {
			im.Reserved = !isTaught(im)
		}
	}
}

// annotate records that `file` lists an image with the given boxes. It refuses a box that lies outside the image, and
// a second file that says something else. The size is zero if the image cannot be read, which the upload reports.
func (r *reader) annotate(im *Image, file string, size image.Point, boxes []Box) error {
	// Labelling tools round, and let a box overhang the border a little.
	const overhang = 0.02
	w, h := float64(size.X), float64(size.Y)
	for i, b := range boxes {
		if size == (image.Point{}) || b.IsCrowd && !b.HasArea() {
			continue
		}
		inside := inspection.Box{X1: max(b.X1, 0), Y1: max(b.Y1, 0), X2: min(b.X2, w), Y2: min(b.Y2, h)}
		fits := b.IsOutline || b.W()-inside.W() <= overhang*w+1 && b.H()-inside.H() <= overhang*h+1
		if !fits || !(inside.W() > 0 && inside.H() > 0) {
			return invalid(
				"%s: the box from (%.0f, %.0f) to (%.0f, %.0f) does not lie within %s, which has %d x %d px: "+
					"export the images and their annotations together",
				r.show(file),
				b.X1,
				b.Y1,
				b.X2,
				b.Y2,
				r.show(im.Path),
				size.X,
				size.Y,
			)
		}
		boxes[i].Box = inside
	}
	boxes = annotation.Distinct(boxes)
	r.exportOf(im).declare(file, nil, len(boxes) > 0)
	if im.Annotation == "" {
		im.Annotation = r.show(file)
		im.Boxes = boxes
		im.arg.isAnnotated = true
		r.annotated[filepath.Dir(im.Path)] = true
	} else if (len(im.Boxes) == 0) != (len(boxes) == 0) {
		return invalid("%s and %s disagree on whether %s has a box: remove the outdated file",
			im.Annotation, r.show(file), r.show(im.Path))
	} else if len(im.Boxes) != len(boxes) && isText(file) {
		return invalid("%s and %s give %s different boxes: remove the outdated file",
			im.Annotation, r.show(file), r.show(im.Path))
	}
	return nil
}

// missingImage returns the error for an annotation with boxes whose image does not exist. The image may have been
// renamed, so that its defects would get lost.
func (r *reader) missingImage(file, name string) error {
	return invalid("%s marks something in the image %s, which is missing: add the image, or remove its annotation",
		r.show(file), name)
}

// skippedEntry reports an image that an annotation file lists without a box, and that does not exist.
func skippedEntry(name, file string) files.SkippedFile {
	return files.SkippedFile{Name: name, Reason: "listed in " + file + ", but missing"}
}
