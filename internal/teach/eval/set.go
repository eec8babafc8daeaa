package eval

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/capture/formats"
)

// Task is what a set asks of a model.
type Task string

// The tasks, each with the form of its sets.
const (
	Detect   Task = "detect"   // a COCO file: boxes
	Classify Task = "classify" // a folder for each class
	Anomaly  Task = "anomaly"  // a folder for each kind, one of them normal; masks of the others
)

// Set is images with their truth.
type Set struct {
	Task   Task
	Dir    string // the folder to which files are relative
	Images []Image
	// Detect: in the order of the file; Classify: folder names; Anomaly: the kinds that are not normal. By name
	Classes []string
	Truths  []Truth  // Detect alone. Truth.Image indexes Images
	Normal  string   // Anomaly alone: the kind that is normal
	Notes   []string // warnings about skipped or reinterpreted entries
}

// Image is one image of a set.
type Image struct {
	File      string // as written, relative to Set.Dir
	Width     int    // px; 0 when the set does not say
	Height    int
	Reference string // key of its template in the recipe; empty: none stated
	View      string
	Class     string // Classify: what it shows; Anomaly: its kind
	Mask      string // Anomaly: file of its mask, relative to Set.Dir; empty: there is none
}

// DefaultNormal lists the folder names that are normal by default: MVTec AD's, and that of the magnetic tiles.
func DefaultNormal() []string { return []string{"good", "MT_Free"} }

// HasMasks reports whether the set has masks, which pixel metrics require.
func (s Set) HasMasks() bool {
	return slices.ContainsFunc(s.Images, func(im Image) bool { return im.Mask != "" })
}

// Read reads the set at a path: a COCO file, or a folder. A folder is for anomalies where it has MVTec AD's form
// (test/), a folder of the normal kind or masks, else one for each class; a task other than "" says so. normal names
// the folder of the normal kind; empty: one of DefaultNormal. What does not fit together is an error that names the
// file.
func Read(name string, task Task, normal string) (Set, error) {
	info, err := os.Stat(name)
	if err != nil {
		return Set{}, fmt.Errorf("open the set: %w", err)
	}
	if !info.IsDir() {
		if task != "" && task != Detect {
			return Set{}, fmt.Errorf("the set %s is a file, which is read as COCO: for the task %s name a folder",
				name, task)
		}
		return ReadCOCO(name)
	}
	if task == Detect {
		return Set{}, fmt.Errorf("the set %s is a folder: for the task %s name a COCO file", name, task)
	}
	set, err := readFolders(os.DirFS(name), task, normal)
	if err != nil {
		return Set{}, fmt.Errorf("read the set %s: %w", name, err)
	}
	set.Dir = name
	return set, nil
}

// imageFolder is one folder of a set with its image files and masks, as paths in the set.
type imageFolder struct {
	name   string
	images []string
	masks  map[string]string // by image
}

func readFolders(dir fs.FS, task Task, normal string) (Set, error) {
	root := "."
	truth := ""
	if isDir(dir, "test") && task != Classify {
		root = "test"
		truth = "ground_truth"
		task = Anomaly
	}
	kinds, err := readImageFolders(dir, root, truth)
	if err != nil {
		return Set{}, err
	}
	isNormal := func(k imageFolder) bool {
		return k.name == normal || normal == "" && slices.Contains(DefaultNormal(), k.name)
	}
	if task == "" {
		task = Classify
		marksAnomalySet := func(k imageFolder) bool { return isNormal(k) || len(k.masks) > 0 }
		if slices.ContainsFunc(kinds, marksAnomalySet) {
			task = Anomaly
		}
	}
	set := Set{Task: task}
	for _, k := range kinds {
		if task == Anomaly && isNormal(k) {
			if set.Normal != "" {
				return Set{}, fmt.Errorf("the folders %s and %s may both be the normal kind: say which",
					set.Normal, k.name)
			}
			set.Normal = k.name
			k.masks = nil
		} else {
			set.Classes = append(set.Classes, k.name)
		}
		for _, p := range k.images {
			set.Images = append(set.Images, Image{File: p, Class: k.name, Mask: k.masks[p]})
		}
	}
	return set, set.validateFolders(kinds, normal)
}

// validateFolders refuses what cannot be measured.
func (s Set) validateFolders(kinds []imageFolder, normal string) error {
	var names []string
	for _, k := range kinds {
		names = append(names, k.name)
	}
	switch {
	case len(kinds) == 0:
		return errors.New("it has no folder with images: give one for each class or kind")
	case s.Task == Classify && len(kinds) < 2:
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
	for _, im := range s.Images {
		if s.HasMasks() && im.Class != s.Normal && im.Mask == "" {
			return fmt.Errorf("%s has no mask, and others have: add it, or take all masks away to measure images alone",
				im.File)
		}
	}
	return nil
}

// readImageFolders lists the folders below root with their images. truth is the folder that has the masks, empty: they
// are beside the images. Hidden folders and those without an image are left out.
func readImageFolders(dir fs.FS, root, truth string) ([]imageFolder, error) {
	entries, err := fs.ReadDir(dir, root)
	if err != nil {
		return nil, fmt.Errorf("list its folders: %w", err)
	}
	var kinds []imageFolder
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") || !isDir(dir, path.Join(root, e.Name())) {
			continue
		}
		k, err := readImageFolder(dir, path.Join(root, e.Name()))
		if err != nil {
			return nil, err
		}
		if truth != "" {
			if k.masks, err = readMaskFolder(dir, path.Join(truth, k.name), k.images); err != nil {
				return nil, err
			}
		}
		if len(k.images) > 0 {
			kinds = append(kinds, k)
		}
	}
	return kinds, nil
}

// imageStemOfMask returns the stem of the image that a mask's stem names, as in 1_mask, 1_GT and 1_label.
func imageStemOfMask(name string) (of string, ok bool) {
	i := strings.LastIndexByte(name, '_')
	if i <= 0 || !slices.Contains([]string{"mask", "gt", "label"}, strings.ToLower(name[i+1:])) {
		return name, false
	}
	return name[:i], true
}

// readMaskFolder finds the images' masks in a folder of their own, named as the images or as imageStemOfMask reads. The
// folder may be missing, but a mask without an image is an error: its image would count as one without a defect.
func readMaskFolder(dir fs.FS, folder string, images []string) (map[string]string, error) {
	masks := map[string]string{}
	byStem := map[string]string{}
	for _, p := range images {
		byStem[stem(p)] = p
	}
	entries, err := fs.ReadDir(dir, folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the masks: %w", err)
	}
	for _, e := range entries {
		if e.IsDir() || !isImage(e.Name()) {
			continue
		}
		p, ok := byStem[stem(e.Name())]
		if of, named := imageStemOfMask(stem(e.Name())); !ok && named {
			p, ok = byStem[of]
		}
		if !ok {
			return nil, fmt.Errorf("the mask %s has no image of its name: add it, or take the mask away",
				path.Join(folder, e.Name()))
		}
		masks[p] = path.Join(folder, e.Name())
	}
	return masks, nil
}

// readImageFolder lists one folder. A mask is x_mask.png (or as imageStemOfMask reads) beside the image x.png or x.jpg,
// or x.png beside x.jpg.
func readImageFolder(dir fs.FS, folder string) (imageFolder, error) {
	k := imageFolder{name: path.Base(folder), masks: map[string]string{}}
	entries, err := fs.ReadDir(dir, folder)
	if err != nil {
		return k, fmt.Errorf("list the folder %s: %w", folder, err)
	}
	hasNonPNG := map[string]bool{}
	all := map[string]bool{}
	for _, e := range entries {
		if isImage(e.Name()) {
			all[stem(e.Name())] = true
			hasNonPNG[stem(e.Name())] = hasNonPNG[stem(e.Name())] || strings.ToLower(path.Ext(e.Name())) != ".png"
		}
	}
	masks := map[string]string{} // by the image's stem
	for _, e := range entries {
		if e.IsDir() || !isImage(e.Name()) {
			continue
		}
		name := stem(e.Name())
		file := path.Join(folder, e.Name())
		of, named := imageStemOfMask(name)
		switch png := strings.ToLower(path.Ext(e.Name())) == ".png"; {
		case named && all[of]:
			masks[of] = file
		case png && hasNonPNG[name]:
			masks[name] = file
		default:
			k.images = append(k.images, file)
		}
	}
	for _, p := range k.images {
		if m, ok := masks[stem(p)]; ok {
			k.masks[p] = m
		}
	}
	return k, nil
}

func stem(name string) string {
	return strings.TrimSuffix(path.Base(name), path.Ext(name))
}

func isImage(name string) bool {
	return formats.HasImageExtension(name) && !strings.HasPrefix(name, ".")
}

func isDir(dir fs.FS, name string) bool {
	info, err := fs.Stat(dir, name) // follows links, as the folder's owner meant them
	return err == nil && info.IsDir()
}

// Path returns the path of a file of the set.
func (s Set) Path(file string) string {
	return filepath.Join(s.Dir, filepath.FromSlash(file))
}
