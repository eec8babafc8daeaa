package eval

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/teach/layout"
	"github.com/assay-vision/assay/internal/teach/layout/annotation"
)

// readFile reads a data set from one annotation file, such as a COCO file. In addition to COCO's fields, an image may
// have "reference" (the key of its template) and "view". An inconsistent entry causes an error, and skipped entries are
// listed in Set.Notes.
func readFile(name string) (Set, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return Set{}, err
	}
	f, err := annotation.Parse(name, data)
	if err != nil {
		return Set{}, err
	}
	set := Set{Task: Detect, Dir: filepath.Dir(name), Classes: f.Classes}
	for _, im := range f.Images {
		set.add(
			Image{File: im.File, Width: im.Size.X, Height: im.Size.Y, View: im.View, Reference: im.Reference},
			im.Boxes,
		)
	}
	if len(f.Empty) > 0 {
		set.Notes = append(set.Notes, fmt.Sprintf("%d annotations have no box with an area and are left out: %s",
			len(f.Empty), listFirst(f.Empty)))
	}
	return set, set.resolveImages(name)
}

// add adds an image of a Detect set.
func (s *Set) add(im Image, boxes []annotation.Box) {
	for _, b := range boxes {
		if !slices.Contains(s.Classes, b.Class) {
			s.Classes = append(s.Classes, b.Class)
		}
		if b.HasArea() {
			s.Truths = append(s.Truths, Truth{Image: len(s.Images), Class: b.Class, Box: b.Box, Crowd: b.IsCrowd})
		}
	}
	s.Images = append(s.Images, im)
}

// listFirst joins the first five items, and says how many more there are.
func listFirst(list []string) string {
	const most = 5
	if len(list) > most {
		return strings.Join(list[:most], ", ") + fmt.Sprintf(" and %d more", len(list)-most)
	}
	return strings.Join(list, ", ")
}

// resolveImages finds the image files that an annotation file refers to. The path of a missing image is left unchanged,
// for CheckFiles to report.
func (s *Set) resolveImages(file string) error {
	find := layout.Finder(layout.Disk{}, file)
	var moved []string
	written := map[string]string{}
	for i := range s.Images {
		im := &s.Images[i]
		name := im.File
		found, ok := find(name)
		if !ok && !filepath.IsLocal(name) {
			return fmt.Errorf("images[%d]: file_name %q: no such image below the set's own folder: put it there",
				i, name)
		}
		if ok && found != name {
			moved = append(moved, fmt.Sprintf("%s is %s", name, found))
			im.File = found
		}
		if before, duplicate := written[im.File]; duplicate && before != name {
			return fmt.Errorf("images[%d]: file_name %q and %q would both be %s: put the images where the file says",
				i, name, before, im.File)
		}
		written[im.File] = name
	}
	if len(moved) > 0 {
		s.Notes = append(
			s.Notes,
			fmt.Sprintf("%d of %d images were found under a different path: %s",
				len(moved), len(s.Images), listFirst(moved)),
		)
	}
	return nil
}

// readExport reads the annotated images of a folder, as teaching does. If some are reserved for testing, only those are
// evaluated. The set is empty if the folder has no annotations, or if the task is Classify.
func readExport(src layout.Source, dir string, task Task) (set Set, err error) {
	var read layout.Set
	switch task {
	case Classify:
		return Set{}, nil
	case Anomaly:
		set = Set{Task: Anomaly, Normal: "good"}
		if read, err = layout.Read(src, dir); err == nil && len(read.Images) > 0 {
			read, err = layout.Label(src, layout.Request{Paths: []string{dir}, Recursive: true})
		}
	default:
		set = Set{Task: Detect}
		read, err = layout.Read(src, dir)
	}
	set.Skipped = read.Skipped
	set.Notes = read.Warnings
	hasTests := slices.ContainsFunc(read.Images, func(im layout.Image) bool { return im.Reserved })
	for _, im := range read.Images {
		file, _ := filepath.Rel(src.Abs(dir), im.Path) // Both paths are absolute.
		image := Image{File: filepath.ToSlash(file), View: im.View, Reference: im.Reference}
		switch {
		case hasTests && !im.Reserved:
			set.skip(image.File, "only the images that are reserved for testing are evaluated")
		case task != Anomaly:
			set.add(image, im.Boxes)
		case im.Bad:
			image.Class = cmp.Or(im.Class, "defect")
			set.Images = append(set.Images, image)
			if !slices.Contains(set.Classes, image.Class) {
				set.Classes = append(set.Classes, image.Class)
			}
		default:
			image.Class = set.Normal
			set.Images = append(set.Images, image)
		}
	}
	return set, err
}
