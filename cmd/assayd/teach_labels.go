package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/eval"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// annotationsFile, in a folder of defective parts, is a COCO file with boxes around the defects.
const annotationsFile = "annotations.json"

// isUnnamedDefect reports whether a folder or a category says no more than that a part is bad.
func isUnnamedDefect(name string) bool {
	return slices.Contains([]string{"defect", "defects", "defective", "bad", "ng", "nok"}, strings.ToLower(name))
}

// labelledFolders returns the folders of one argument. It has labels if a subfolder is named for good or for bad parts.
// Otherwise it holds good parts, unless its own name says that they are bad, or another argument is the good/ beside it.
// A shell makes such arguments of parts/*.
func labelledFolders(path string, all []string) ([]classFolder, []files.SkippedFile, error) {
	entries, err := os.ReadDir(path)
	if err == nil && slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return models.IsGoodLabel(e.Name()) || isUnnamedDefect(e.Name())
	}) {
		return subfolders(path)
	}
	name := filepath.Base(path)
	besideGood := slices.ContainsFunc(all, func(other string) bool {
		other = filepath.Clean(other)
		return models.IsGoodLabel(filepath.Base(other)) && filepath.Dir(other) == filepath.Dir(filepath.Clean(path))
	})
	if err == nil && !models.IsGoodLabel(name) && (besideGood || isUnnamedDefect(name)) {
		return []classFolder{{path, name}}, nil, nil
	}
	return []classFolder{{dir: path}}, nil, nil // listImages reports a path that cannot be read
}

// readLabelled lists the good images below paths, and reads the defective ones.
func (t teachFlags) readLabelled(
	ctx context.Context,
	out io.Writer,
	paths []string,
) (good goodImages, defects []teach.DefectImage, err error) {
	var goodPaths []string
	var skipped []files.SkippedFile
	for _, path := range paths {
		folders, loose, err := labelledFolders(path, paths)
		if err != nil {
			return good, nil, err
		}
		skipped = append(skipped, loose...)
		for _, f := range folders {
			if f.class == "" {
				goodPaths = append(goodPaths, f.dir)
				continue
			}
			read, unread, err := t.readDefects(ctx, out, f)
			if err != nil {
				return good, nil, err
			}
			defects = append(defects, read...)
			skipped = append(skipped, unread...)
		}
	}
	if good, err = t.listImages(goodPaths); err != nil {
		return good, nil, err
	}
	good.skipped = append(good.skipped, skipped...)
	if n := good.count + len(defects); n > maxTrainingImages {
		return good, nil, fmt.Errorf("%w: %d images: give at most %d", usage.Err, n, maxTrainingImages)
	}
	return good, defects, ctx.Err()
}

// readDefects reads the images of one class.
func (t teachFlags) readDefects(
	ctx context.Context,
	out io.Writer,
	f classFolder,
) (defects []teach.DefectImage, skipped []files.SkippedFile, err error) {
	images, err := t.listImages([]string{f.dir})
	if err != nil {
		return nil, nil, err
	}
	marked, err := readAnnotations(out, f.dir)
	if err != nil {
		return nil, nil, err
	}
	if isUnnamedDefect(f.class) {
		f.class = ""
	}
	skipped = slices.DeleteFunc(images.skipped, func(s files.SkippedFile) bool {
		return s.Name == filepath.Join(f.dir, annotationsFile)
	})
	for im, err := range images.all(ctx) {
		if err != nil {
			skipped = append(skipped, files.SkippedFile{Name: im.Name, Reason: err.Error()})
			continue
		}
		d := marked[im.Name]
		d.Name = im.Name
		d.Image = im.Image
		d.Class = cmp.Or(f.class, d.Class)
		defects = append(defects, d)
	}
	return defects, skipped, nil
}

// readAnnotations returns the boxes of a folder's images by path, with their category if they share one.
func readAnnotations(out io.Writer, dir string) (map[string]teach.DefectImage, error) {
	file := filepath.Join(dir, annotationsFile)
	marked := map[string]teach.DefectImage{}
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return marked, nil
	}
	set, err := eval.ReadCOCO(file)
	if err != nil {
		return nil, err
	}
	for _, note := range set.Notes {
		fmt.Fprintf(out, "Warning: %s: %s\n", file, note)
	}
	for _, truth := range set.Truths {
		name := filepath.Join(set.Dir, set.Images[truth.Image].File)
		d, known := marked[name]
		if !known && !isUnnamedDefect(truth.Class) {
			d.Class = truth.Class
		} else if d.Class != truth.Class {
			d.Class = ""
		}
		d.Boxes = append(d.Boxes, truth.Box)
		marked[name] = d
	}
	return marked, nil
}

// printValidation says what the model made of the labels.
func printValidation(out io.Writer, model *teach.Model) {
	v := model.Validation
	if v.Defective == 0 {
		return
	}
	fmt.Fprintf(
		out,
		"\nOn parts that it had not seen, the model called %d of %d good ones, and missed %d of %d bad ones.\n",
		v.FalseCalls,
		v.Good,
		v.Escapes,
		v.Defective,
	)
	switch {
	case v.Classifier:
		fmt.Fprintf(
			out,
			"It has a classifier. The AUROC is %.1f without it, and %.1f with it.\n",
			100*v.NearestAUROC,
			100*v.AUROC,
		)
	case v.Defective < teach.MinDefects:
		fmt.Fprintf(out, "It has learned nothing from the bad parts: that takes %d or more.\n", teach.MinDefects)
	default:
		fmt.Fprintf(out, "A classifier did not improve the AUROC of %.1f, so the bad parts only set the threshold.\n",
			100*v.AUROC)
	}
	if len(model.Classes) > 0 {
		fmt.Fprintf(out, "It names these classes: %s.\n", strings.Join(model.Classes, ", "))
	}
	printContradicted(out, v)
}

func printContradicted(out io.Writer, v teach.Validation) {
	if len(v.Contradicted) > 0 {
		fmt.Fprintln(out, "\nThe model contradicts these labels. Look again, move what is wrong, and teach again:")
	}
	for _, s := range v.Contradicted {
		label := "good"
		if s.Defective {
			label = "bad "
		}
		fmt.Fprintf(out, "  %.2f  labelled %s  %s\n", s.Score, label, s.Name)
	}
}
