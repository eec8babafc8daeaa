package layout

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// A dataSet is what a file such as data.yaml, classes.txt or obj.names says about YOLO's label files.
type dataSet struct {
	file         string
	names        map[int]string
	hasKeyPoints bool
	// train and test have the folders and the images of the subsets that exist. The key val counts as test.
	train, test map[string]bool
}

// covers reports whether a subset has the image, or one of the folders above it.
func covers(subset map[string]bool, path string) bool {
	for ; !subset[path] && path != filepath.Dir(path); path = filepath.Dir(path) {
	}
	return subset[path]
}

// dataSetOf returns what the files that belong to the images of one folder say together. A file belongs to them if its
// subsets have one of the images. If no YAML file's subsets do, every YAML file within their export belongs to them,
// and a plain list of names within the export always does. Files that name a class differently are refused.
func (r *reader) dataSetOf(images []*Image, labels string) (dataSet, error) {
	sets, err := r.dataSetsNear(images[0], labels)
	if err != nil {
		return dataSet{}, err
	}
	hasImages := func(s dataSet) bool {
		return slices.ContainsFunc(images, func(im *Image) bool {
			return covers(s.train, im.Path) || covers(s.test, im.Path)
		})
	}
	top := topOfExport(images[0])
	isStated := slices.ContainsFunc(sets, hasImages)
	joined := dataSet{train: map[string]bool{}, test: map[string]bool{}}
	namedIn := map[int]string{}
	for _, s := range sets {
		if !hasImages(s) && (!isWithin(s.file, top) || isStated && isYAML(s.file)) {
			continue
		}
		r.others[s.file] = true
		if joined.names == nil {
			joined.file, joined.names = s.file, map[int]string{}
		}
		for _, class := range slices.Sorted(maps.Keys(s.names)) {
			if other, isNamed := joined.names[class]; isNamed && other != s.names[class] {
				return dataSet{}, invalid("%s calls class %d %q, but %s calls it %q: remove the outdated file",
					r.show(namedIn[class]), class, other, r.show(s.file), s.names[class])
			}
			joined.names[class], namedIn[class] = s.names[class], s.file
		}
		joined.hasKeyPoints = joined.hasKeyPoints || s.hasKeyPoints
		maps.Copy(joined.train, s.train)
		maps.Copy(joined.test, s.test)
	}
	return joined, nil
}

// topOfExport returns the root of an image's export, or the given folder if that lies higher.
func topOfExport(im *Image) string {
	if root := exportRoot(filepath.Dir(im.Path)); isWithin(im.arg.dir(), root) {
		return root
	}
	return im.arg.dir()
}

// dataSetsNear reads the files with names of classes from the folder of the labels up to the folder above the export.
func (r *reader) dataSetsNear(im *Image, labels string) (sets []dataSet, _ error) {
	top := topOfExport(im)
	if !isWithin(labels, top) { // The folder labels may lie beside a folder of any name.
		top = filepath.Dir(top)
	}
	for _, dir := range slices.Backward(foldersDown(filepath.Dir(top), labels)) {
		for _, file := range r.filesIn(dir, ".yaml", ".yml", ".txt", ".names", ".labels") {
			if hasExt(file, ".txt") && !strings.EqualFold(stemOf(file), "classes") {
				continue
			}
			s, err := r.readDataSet(file)
			if err != nil && isWithin(file, top) {
				return nil, invalid("%s: the names of the classes cannot be read: %v", r.show(file), err)
			}
			if len(s.names) > 0 {
				sets = append(sets, s)
			}
		}
	}
	return sets, nil
}

func isYAML(file string) bool { return hasExt(file, ".yaml", ".yml") }

var namesKey = regexp.MustCompile(`(?m)^["']?names["']?\s*:`)

// readDataSet reads a YAML file as Ultralytics does, or else one name from each line.
func (r *reader) readDataSet(file string) (dataSet, error) {
	data, err := r.src.ReadFile(file)
	if err != nil {
		return dataSet{}, err
	}
	text, err := inspection.DecodeText(data)
	switch {
	case isYAML(file) && !namesKey.Match(text):
		return dataSet{}, nil
	case err != nil:
		return dataSet{}, err
	case !isYAML(file):
		return dataSet{file: file, names: numbered(strings.Split(string(bytes.TrimSpace(text)), "\n"))}, nil
	}
	var doc struct {
		Names, Train, Val, Test yaml.Node
		Path                    string
		KeyPoints               []int `yaml:"kpt_shape"`
	}
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return dataSet{}, err
	}
	s := dataSet{file: file, hasKeyPoints: len(doc.KeyPoints) > 0}
	if s.names, err = decodeNames(doc.Names); err != nil {
		return dataSet{}, err
	}
	s.train = r.findSubset(filepath.Dir(file), doc.Path, doc.Train)
	s.test = r.findSubset(filepath.Dir(file), doc.Path, doc.Val, doc.Test)
	return s, nil
}

// decodeNames reads the key names, which is a list, or a map whose numbers may stand in quotes.
func decodeNames(node yaml.Node) (map[int]string, error) {
	if node.Kind != yaml.MappingNode {
		var list []string
		err := node.Decode(&list)
		return numbered(list), err
	}
	var byKey map[string]string
	if err := node.Decode(&byKey); err != nil {
		return nil, err
	}
	names := map[int]string{}
	for key, name := range byKey {
		class, err := strconv.Atoi(key)
		if err != nil {
			return nil, fmt.Errorf("names has the key %.20q: write each class as in '0: crack'", key)
		}
		names[class] = name
	}
	return names, nil
}

func numbered(list []string) map[int]string {
	names := map[int]string{}
	for i, name := range list {
		if name = strings.TrimSpace(name); name != "" {
			names[i] = name
		}
	}
	return names
}

// findSubset returns the folders and images that keys such as val name. Each key has one path or a list of them, and a
// path may also be a text file that lists images. dir is the folder of the YAML file, and base is its key path.
func (r *reader) findSubset(dir, base string, keys ...yaml.Node) map[string]bool {
	subset := map[string]bool{}
	for _, key := range keys {
		for _, node := range append(key.Content, &key) {
			if node.Kind != yaml.ScalarNode || node.Tag == "!!null" || node.Value == "" {
				continue
			}
			path := r.findBelow(dir, base+"/"+node.Value)
			if !hasExt(path, ".txt") {
				subset[path] = true
				continue
			}
			lines, _ := r.readLines(path)
			for _, line := range lines {
				subset[r.findBelow(filepath.Dir(path), line)] = true
			}
		}
	}
	delete(subset, "")
	return subset
}

// findBelow returns the longest end of a path that exists below dir, or "". The path may come from another machine, and
// Roboflow's paths begin with a ".." too many.
func (r *reader) findBelow(dir, path string) string {
	for _, tail := range tailsOf(path) {
		if _, err := r.src.IsDir(filepath.Join(dir, tail)); err == nil {
			return filepath.Join(dir, tail)
		}
	}
	return ""
}
