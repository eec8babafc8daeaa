package eval

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/teach/layout"
)

// readFolder reads the export of a labelling tool, or else a set that has a folder for each class. An image may be at
// any depth below its class folder.
func readFolder(src layout.Source, dir string, task Task, normal string) (Set, error) {
	listing, unpaired, err := layout.Files(src, dir)
	if err != nil {
		return Set{}, err
	}
	set := Set{Task: task, Skipped: listing.Skipped}
	split := testSplit(listing.Images)
	names := set.addImages(listing.Images, split)
	isClass := func(name string) bool { return layout.ClassFolder(name+"/") != "" }
	if hasClassFolders := len(names) > 1 && slices.ContainsFunc(names, isClass); task == Detect || !hasClassFolders {
		if export, err := readExport(src, dir, task); err != nil || len(export.Images) > 0 {
			return export, err
		}
	}
	if task == Detect {
		return Set{}, errors.New("it has no annotations: name a COCO file, or the export of a labelling tool")
	}
	return set, set.interpretFolders(names, split, normal, unpaired)
}

// interpretFolders decides the task if that is open, and which of the class folders `names` has the normal kind.
func (s *Set) interpretFolders(names []string, split, normal string, unpaired []string) error {
	isNormal := func(name string) bool {
		isDefault := func(known string) bool { return strings.EqualFold(known, name) }
		return name == normal || normal == "" && slices.ContainsFunc(DefaultNormal(), isDefault)
	}
	if s.Task == "" {
		s.Task = Classify
		if len(unpaired) > 0 || s.HasMasks() || slices.ContainsFunc(names, isNormal) {
			s.Task = Anomaly
		}
	}
	for _, name := range names {
		switch {
		case s.Task != Anomaly || !isNormal(name):
			s.Classes = append(s.Classes, name)
		case s.Normal != "":
			return fmt.Errorf("the folders %s and %s may both be the normal kind: say which", s.Normal, name)
		default:
			s.Normal = name
		}
	}
	if err := s.checkNesting(split, names, isNormal); err != nil {
		return err
	}
	if err := s.checkMasks(unpaired); err != nil {
		return err
	}
	return s.validateFolders(names, normal)
}

// testSplit returns the folder that contains the class folders, with a trailing slash. That is "test/" in MVTec AD and
// MVTec LOCO, and "" if the class folders are at the top. A subset for validation counts only if there is none for
// testing.
func testSplit(images []layout.Image) string {
	var splits []string
	for _, im := range images {
		if split, rest, _ := strings.Cut(im.Name, "/"); layout.IsTestSubset(split) && strings.Contains(rest, "/") {
			splits = append(splits, split+"/")
		}
	}
	if len(splits) == 0 {
		return ""
	}
	return slices.MinFunc(splits, func(a, b string) int { // "test" sorts before "val".
		return strings.Compare(strings.ToLower(a), strings.ToLower(b))
	})
}

// addImages adds the images whose path has the form split+"CLASS/...", and skips the rest. It returns the sorted class
// names.
func (s *Set) addImages(images []layout.Image, split string) (classes []string) {
	for _, im := range images {
		file := im.Name
		rest, inSplit := strings.CutPrefix(file, split)
		switch class, _, inFolder := strings.Cut(rest, "/"); {
		case !inSplit:
			s.skip(file, "only "+split+" is evaluated")
		case !inFolder:
			s.skip(file, "not in the folder of a class")
		default:
			s.Images = append(s.Images, Image{File: file, Class: class, Masks: im.Masks})
			classes = append(classes, class)
		}
	}
	slices.Sort(classes)
	return slices.Compact(classes)
}

func (s *Set) skip(file, reason string) {
	s.Skipped = append(s.Skipped, files.SkippedFile{Name: file, Reason: reason})
}

// checkNesting refuses an image whose path names two classes. For example, train/good/1.png would otherwise count as a
// defect of the class "train".
func (s Set) checkNesting(split string, classes []string, isNormal func(string) bool) error {
	for _, im := range s.Images {
		for folder := range strings.SplitSeq(path.Dir(strings.TrimPrefix(im.File, split)), "/") {
			if folder != im.Class && (isNormal(folder) || slices.Contains(classes, folder)) {
				return fmt.Errorf("%s could be of the class %s or %s: name a folder that contains only class folders",
					im.File, im.Class, folder)
			}
		}
	}
	return nil
}

// checkMasks leaves out the masks that the task does not need. A mask without an image is an error, because ignoring it
// would make some defective image count as good.
func (s *Set) checkMasks(unpaired []string) error {
	const unneeded = "a mask that belongs to no defective image of the set"
	for i, im := range s.Images {
		if s.Task != Anomaly || im.Class == s.Normal {
			for _, mask := range im.Masks {
				s.skip(mask, map[bool]string{true: unneeded, false: files.IsAMask}[s.Task == Anomaly])
			}
			s.Images[i].Masks = nil
		}
	}
	for _, mask := range unpaired {
		switch class := layout.ClassFolder(mask); {
		case s.Task != Anomaly:
			s.skip(mask, files.IsAMask)
		case class != "" && !slices.Contains(s.Classes, class):
			s.skip(mask, unneeded)
		default:
			return fmt.Errorf("the mask %s has no image of its name: add it, or take the mask away", mask)
		}
	}
	return nil
}

// validateFolders returns an error if the set lacks the folders or masks that its task needs.
func (s Set) validateFolders(names []string, normal string) error {
	switch {
	case len(names) == 0:
		return errors.New("it has no folder with images: give one for each class or kind")
	case s.Task == Classify && len(names) < 2:
		return fmt.Errorf("it has one class, %s: give a folder for each class", names[0])
	case s.Task != Anomaly:
		return nil
	case s.Normal == "" && normal != "":
		return fmt.Errorf("it has no folder %s for the normal kind; it has %s", normal, strings.Join(names, ", "))
	case s.Normal == "":
		return fmt.Errorf("none of its folders %s is known as the normal kind: name it", strings.Join(names, ", "))
	case len(s.Classes) == 0:
		return fmt.Errorf("it has the normal kind %s alone: add a folder of defective images", s.Normal)
	}
	hasMasks := s.HasMasks()
	for _, im := range s.Images {
		if hasMasks && im.Class != s.Normal && len(im.Masks) == 0 {
			return fmt.Errorf("%s has no mask, but others do: add it, or remove all masks to skip pixel metrics",
				im.File)
		}
	}
	return nil
}
