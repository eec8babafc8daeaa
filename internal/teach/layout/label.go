package layout

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// An Assumption says what an image shows if no flag, no folder's name and no annotation does.
type Assumption int

const (
	// AssumeNothing refuses such an image.
	AssumeNothing Assumption = iota
	// AssumeGoodIfAlone takes one folder alone, or a list of files, as good. It is meant for a new product, which
	// cannot be taught without good parts.
	AssumeGoodIfAlone
	// AssumeGood applies to each of the paths, because a person has dropped them on the page's field for good parts.
	AssumeGood
	// AssumeBad is the same for the field for bad parts.
	AssumeBad
)

// A Request names the folders and files that Label reads.
type Request struct {
	Paths []string
	// Good and Bad name folders and files whose label the user states. They may lie within other paths.
	Good, Bad []string
	Recursive bool // Recursive includes the subfolders of a folder of good parts.
	Assume    Assumption
	// BoxesMarkParts makes the boxes of annotation files stand for parts instead of defects, unless the image is bad by
	// its folder. Such an image is good, and gets the boxes as Image.Parts. A mask still marks a defect.
	BoxesMarkParts bool
}

// UnlabelledError says that nobody has said whether some images are good or bad. It wraps inspection.ErrInvalid.
type UnlabelledError struct {
	Reason string
	// Paths lists the folders or files that need a label, as the user would write them.
	Paths []string
}

func (e *UnlabelledError) Error() string { return e.Reason }

func (e *UnlabelledError) Unwrap() error { return inspection.ErrInvalid }

// SeemsGood reports whether the name of a path suggests good parts. It serves only to propose a command.
func SeemsGood(path string) bool {
	name := filepath.Base(path)
	// IO is the German abbreviation, and the others are the usual Chinese words.
	return suggestsGood(name) || slices.Contains([]string{"io", "良品", "合格", "正常"}, strings.ToLower(name))
}

// Label returns the images under the paths, each labelled good or bad. The first of these sources decides:
//  1. Request.Good or Request.Bad, of which the most specific path counts.
//  2. A folder with a known name such as good or defect, or one beside a folder good, which is a class of defects.
//  3. The annotations. An image with a defect's box is bad, and any other listed image is good.
//  4. Request.Assume, unless the folder has annotations. An image that these do not list is skipped.
//
// Label refuses anything else with an UnlabelledError, because a bad part that is labelled good would teach a model to
// pass its defect. It also returns the errors of Read.
func Label(src Source, req Request) (Set, error) {
	r, err := read(src, slices.Concat(req.Paths, req.Good, req.Bad))
	if err != nil {
		return Set{}, err
	}
	l := labeller{reader: r, req: req, flags: map[string]truth{}, doubts: map[string]string{}}
	for i, a := range r.args[len(req.Paths):] {
		stated := map[bool]truth{true: good, false: bad}[i < len(req.Good)]
		if cmp.Or(l.flags[a.path], stated) != stated {
			return Set{}, invalid("%s is given both as good and as bad: give it once", a.given)
		}
		l.flags[a.path] = stated
	}
	r.markReserved(len(req.Paths))
	l.findGoodFolders()
	for _, im := range r.images {
		if err := l.label(im); err != nil {
			return Set{}, err
		}
	}
	if err := l.assume(); err != nil {
		return Set{}, err
	}
	// If a new product is taught only from a folder that is called test, that name cannot mean a split.
	if req.Assume == AssumeGoodIfAlone && !slices.ContainsFunc(r.Images, func(im Image) bool { return !im.Reserved }) {
		for i := range r.Images {
			r.Images[i].Reserved = false
		}
	}
	return r.Set, nil
}

type truth int

const (
	unknown truth = iota
	good
	bad
)

// labeller contains the state of one call of Label.
type labeller struct {
	*reader
	req   Request
	flags map[string]truth // flags has the paths of Request.Good and Request.Bad.
	// withGood has the folders that contain a given folder of good parts, by their classRoot.
	withGood map[string]bool
	// unlabelled has the images for which only the assumption is left.
	unlabelled []*Image
	// doubts has the reason why a folder's name cannot be trusted, by the folder.
	doubts map[string]string
}

// finding is what the folders above an image say about it.
type finding struct {
	truth  truth
	class  string
	folder string // folder has given the label.
	isFlag bool
	// isByPlace is true if the folder is a class of defects only because it lies beside a folder of good parts.
	isByPlace bool
	// isNested is true if the image lies in a subfolder whose name says nothing, which needs Request.Recursive.
	isNested bool
	// doubt says why the label of the folder `doubted` cannot be trusted.
	doubt, doubted string
}

// classRoot returns a key that is equal for folders whose subfolders lie side by side. The splits of a data set count as
// one folder, so that test/crack lies beside train/good.
func classRoot(dir string) string {
	if isSplit(filepath.Base(dir)) {
		return filepath.Join(filepath.Dir(dir), "train")
	}
	return dir
}

func (l *labeller) findGoodFolders() {
	l.withGood = map[string]bool{}
	for _, im := range l.images {
		for _, dir := range foldersDown(im.arg.dir(), filepath.Dir(im.Path)) {
			if isGoodName(filepath.Base(dir)) {
				l.withGood[classRoot(filepath.Dir(dir))] = true
			}
		}
	}
	for _, a := range l.args { // The folder good may be empty.
		if !a.isFile && l.hasGoodFolder(a.path) {
			l.withGood[classRoot(a.path)] = true
		}
	}
}

func (r *reader) hasGoodFolder(dir string) bool {
	return slices.ContainsFunc(r.entriesOf(dir).Folders, isGoodName)
}

// topFolder returns the highest folder that can label the images of the argument `root`. A parent with a known name
// counts, so that defect/crack and good/monday have a label.
func (l *labeller) topFolder(root string) string {
	top := root
	for dir := range l.flags { // An image belongs to the first argument, but a later one may lie above that.
		if isWithin(top, dir) {
			top = dir
		}
	}
	if parent := filepath.Dir(top); isGoodName(filepath.Base(parent)) || isBadName(filepath.Base(parent)) {
		return parent
	}
	return top
}

// find reads the folders of an image from the top down.
func (l *labeller) find(im *Image) (f finding) {
	if stated := l.flags[im.Path]; stated != unknown {
		return finding{truth: stated, folder: filepath.Dir(im.Path), isFlag: true}
	}
	root := im.arg.dir()
	folders := foldersDown(l.topFolder(root), filepath.Dir(im.Path))
	for i, dir := range folders {
		name := filepath.Base(dir)
		// A folder with its own splits or its own folder of images is a data set, and not a class.
		isDataSet := im.Annotation != "" && i+1 < len(folders) && isStructural(filepath.Base(folders[i+1]))
		switch {
		case l.flags[dir] != unknown:
			f = finding{truth: l.flags[dir], folder: dir, isFlag: true}
		case isStructural(name):
		case isGoodName(name), isBadName(name):
			f = l.withKnownName(f, dir, root)
		case f.isFlag && f.truth == good:
			f.isNested = im.Annotation == ""
		case !f.isFlag && l.withGood[classRoot(filepath.Dir(dir))] && !f.isNested && !isDataSet:
			f = finding{truth: bad, class: strings.TrimSuffix(name, ".zip"), folder: dir, isByPlace: true}
			if mayMeanGood(name) {
				f.doubted = dir
				f.doubt = "lies beside a folder of good parts, so it would be a class of defects, but its name may mean good"
			}
		case f.truth == bad:
			f.class = cmp.Or(f.class, name)
		default:
			f.isNested = f.isNested || !isWithin(root, dir)
		}
	}
	return f
}

// withKnownName returns the finding for a folder whose name means good or bad, given the finding f of its parent.
func (l *labeller) withKnownName(f finding, dir, root string) finding {
	named := map[bool]truth{true: good, false: bad}[isGoodName(filepath.Base(dir))]
	if f.truth == named && (named == bad || f.isFlag) {
		return f
	}
	now := finding{truth: named, folder: dir, isNested: f.isNested}
	// An argument such as defects/ may well contain good/ and bad/, so only a flag or a folder below it can contradict.
	if f.truth != unknown && f.truth != named && (f.isFlag || f.folder != root && isWithin(f.folder, root)) {
		now.doubted = dir
		now.doubt = fmt.Sprintf("lies within %s, which has the opposite label", l.show(f.folder))
		now.isNested = f.truth == good
	}
	return now
}

// label adds an image to the result, skips it, or leaves it to the assumption.
func (l *labeller) label(im *Image) error {
	f := l.find(im)
	// A table of frames may name images in subfolders, such as one folder for each view.
	isWanted := !f.isNested || l.req.Recursive || l.tableFor(im, im.arg.dir()) != ""
	switch {
	case f.truth != unknown && !isWanted:
		l.skip(im.Path, needsRecursive)
	case f.doubt != "":
		l.doubts[f.doubted] = f.doubt
	case f.truth != unknown:
		if dropped := map[Assumption]truth{AssumeGood: good, AssumeBad: bad}[l.req.Assume]; f.folder == im.arg.path &&
			len(l.args) == 1 && cmp.Or(dropped, f.truth) != f.truth {
			return invalid("the name of the folder %s says the opposite of the place where it was dropped: "+
				"drop it on the other place, or choose its files", l.show(f.folder))
		}
		return l.addLabelled(im, f)
	case im.Annotation != "":
		if l.req.Assume == AssumeBad { // The person has said that these are bad parts, also those without a box.
			f.truth = bad
		} else if e := l.exportOf(im); l.whyNotGood(e) != "" {
			l.doubts[folderToName(im, e)] = l.whyNotGood(e)
			return nil
		}
		return l.addLabelled(im, f)
	case l.annotated[filepath.Dir(im.Path)] || im.arg.isAnnotated && !im.arg.isFile:
		l.skip(im.Path, notListed)
	default:
		l.unlabelled = append(l.unlabelled, im)
	}
	return nil
}

// folderToName returns the folder that a person would name to give a label to the given images of an export.
func folderToName(im *Image, e *export) string {
	if isWithin(e.root, im.arg.dir()) {
		return e.root
	}
	return im.arg.dir()
}

const needsRecursive = "in a sub-folder, which needs --recursive"

// addLabelled adds an image with the label of its folders or, if these say nothing, of its boxes.
func (l *labeller) addLabelled(im *Image, f finding) error {
	if l.req.BoxesMarkParts && f.truth != bad && im.Annotation != "" && len(im.Masks) == 0 {
		im.HasParts = !slices.ContainsFunc(im.Boxes, isCrowd)
		im.Parts = im.Boxes
		im.Boxes = nil
	}
	defects, err := l.defectsOf(im, f)
	if err != nil {
		return err
	}
	if f.isByPlace && im.Annotation != "" && len(defects) == 0 {
		l.warn("%s is a class of defects, because it lies beside a folder of good parts, so even its images without a "+
			"box are labelled bad", l.show(f.folder))
	}
	hasCrowd := slices.ContainsFunc(defects, isCrowd)
	if len(defects) > maxBoxes && !hasCrowd {
		return invalid("%s marks %d defects in %s, and the collection takes at most %d: join neighbouring boxes",
			im.Annotation, len(defects), l.show(im.Path), maxBoxes)
	}
	im.Boxes = defects
	im.Bad = f.truth == bad || len(defects) > 0
	im.Class = f.class
	isOtherClass := func(b Box) bool { return b.Class != defects[0].Class }
	if im.Class == "" && len(defects) > 0 && !isBadName(defects[0].Class) &&
		!slices.ContainsFunc(defects, isOtherClass) {
		im.Class = defects[0].Class
	}
	// Teaching takes whatever lies outside a bad image's boxes for good, which a crowd of defects is not.
	if hasCrowd {
		im.Boxes = nil
		l.warn(
			"%s marks defects as a crowd, a point or a tag, so those images are bad, but have no boxes",
			im.Annotation,
		)
	}
	l.add(im, f.folder)
	return nil
}

// defectsOf returns the boxes of an image that mark defects. It refuses a box that contradicts the image's folder.
func (l *labeller) defectsOf(im *Image, f finding) (defects []Box, _ error) {
	for _, b := range im.Boxes {
		switch {
		case isGoodName(b.Class), suggestsGood(b.Class) && f.truth == good:
			continue
		case suggestsGood(b.Class) && f.truth == unknown:
			return nil, invalid(
				"%s: the class %q may mean good parts or a defect: rename it to good, or to a name without "+
					"such a word",
				im.Annotation,
				b.Class,
			)
		case suggestsGood(b.Class):
			l.warn(
				"%s: the boxes of the class %q count as defects: if they mark good objects, rename the class to good",
				im.Annotation,
				b.Class,
			)
		case f.truth == good:
			return nil, invalid("%s marks a defect in %s, but %s is given as good: move the image to the bad parts, "+
				"or remove its annotation", im.Annotation, l.show(im.Path), l.show(f.folder))
		}
		defects = append(defects, b)
	}
	return defects, nil
}
