package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// crops are the training images of one model.
type crops struct {
	good    []teach.GoodImage
	defects []teach.DefectImage
}

// cropSet collects training images for the models of a recipe. It crops each labelled frame to the regions that those
// models inspect.
type cropSet struct {
	recipe  *inspection.Recipe
	cutter  *teach.Cutter
	byModel map[string]*crops // byModel maps the name of each model being trained to its training images.
	frames  int
	skipped []files.SkippedFile
}

// classFolder is a folder of images that all have the same label. The field class is the defect class, or "" for good
// parts.
type classFolder struct{ dir, class string }

// subfolders lists the subfolders of dir, and takes the name of each as the label of its images. Files directly in dir
// have no label, and are returned in `loose`.
func subfolders(dir string) (folders []classFolder, loose []files.SkippedFile, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w: name a folder of images", usage.Err, err)
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch info, err := os.Stat(path); { // unlike e.Info, Stat follows symlinks
		case err != nil || !info.IsDir(), strings.HasPrefix(e.Name(), "."), files.IsMaskFolder(path):
			loose = append(loose, files.SkipEntry(path, "it has no label: move it into a subfolder")...)
		case models.IsGoodLabel(e.Name()):
			folders = append(folders, classFolder{dir: path})
		default:
			folders = append(folders, classFolder{path, e.Name()})
		}
	}
	return folders, loose, nil
}

// classFolders finds the folders of good and defective images in dir, for training with --recipe. If no subfolder is
// named after a label, dir itself is taken to contain the good images. It must then have no subfolders, because they
// might contain defective parts.
func classFolders(dir string, all []string) ([]classFolder, []files.SkippedFile, error) {
	folders, loose, err := labelledFolders(dir, all, true)
	if err != nil || !slices.Equal(folders, []classFolder{{dir: dir}}) || models.IsGoodLabel(filepath.Base(dir)) {
		return folders, loose, err
	}
	below, _, err := subfolders(dir)
	if len(below) > 0 {
		err = fmt.Errorf("%w: %s has subfolders, and none is named good: put the good parts into %s",
			usage.Err, dir, filepath.Join(dir, "good"))
	}
	return folders, nil, err
}

// readFolder calls add for every image in cfg.Dir, and notes the images that cannot be read or added.
func (s *cropSet) readFolder(ctx context.Context, cfg files.FolderConfig, add func(camera.Acquisition) error) error {
	folder, err := files.NewFolder(cfg)
	if err != nil {
		return err
	}
	defer folder.Close()
	if s.frames += folder.Len(); s.frames > maxTrainingImages {
		return fmt.Errorf("%w: more than %d images: a few hundred varied images are enough",
			usage.Err, maxTrainingImages)
	}
	for _, f := range folder.Skipped() {
		s.skipped = append(s.skipped, files.SkippedFile{Name: filepath.Join(cfg.Dir, f.Name), Reason: f.Reason})
	}
	for {
		a, err := folder.Next(ctx)
		var unreadable *camera.AcquisitionError
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.As(err, &unreadable):
			err = unreadable.Err
		case err != nil:
			return err
		default:
			err = add(a)
		}
		if errors.Is(err, usage.Err) {
			return err
		}
		if err != nil {
			s.skipped = append(s.skipped, files.SkippedFile{Name: filepath.Join(cfg.Dir, a.Name), Reason: err.Error()})
		}
	}
}

// add crops one frame for training. A good frame contributes all its regions. A defective frame contributes only the
// region with the defect, because the other regions are not known to be good.
func (s *cropSet) add(dir string, a camera.Acquisition, class string) error {
	file := filepath.Join(dir, a.Name)
	regions := s.recipe.ToolRegions(a.Frame.View)
	if len(regions) == 0 {
		return fmt.Errorf("no tool checks view %q: give its view in a %s", a.Frame.View, files.FramesCSV)
	}
	if class != "" {
		g, err := defectRegion(regions, dir, a.Name)
		if err != nil {
			return err
		}
		regions = []inspection.Region{g}
	}
	label := class
	if isUnnamedDefect(class) {
		label = ""
	}
	regions = slices.DeleteFunc(regions, func(g inspection.Region) bool { return s.cropsOf(g) == nil })
	if len(regions) == 0 {
		return nil // None of this frame's regions uses a model that is being trained.
	}
	images, err := s.cut(a.Frame, regions)
	if err != nil {
		return err
	}
	part := cmp.Or(a.Frame.Serial, file)
	data := a.Frame.Image.Data.Bytes()
	for i, g := range regions {
		name := file + "#" + g.Name
		cell := models.CellOf(g)
		if to := s.cropsOf(g); class == "" {
			to.good = append(to.good,
				teach.GoodImage{Name: name, Image: images[i], Part: part, Cell: cell, File: data})
		} else {
			to.defects = append(to.defects,
				teach.DefectImage{Name: name, Image: images[i], Class: label, Part: part, Cell: cell, File: data})
		}
	}
	return nil
}

// cut returns a crop of each region, with a painted background if the region's tool sees one.
func (s *cropSet) cut(f inspection.Frame, regions []inspection.Region) ([]inspection.Image, error) {
	areas := map[bool][]image.Rectangle{}
	indices := map[bool][]int{}
	for i, g := range regions {
		painted := s.recipe.PaintsFor(g.Tool)
		areas[painted] = append(areas[painted], g.Rect())
		indices[painted] = append(indices[painted], i)
	}
	images := make([]inspection.Image, len(regions))
	for painted := range areas {
		cut, _, err := s.cutter.SurfaceCrops(f.Image, f.ReferenceKey(), painted, areas[painted]...)
		if err != nil {
			return nil, err
		}
		for k, i := range indices[painted] {
			images[i] = cut[k]
		}
	}
	return images, nil
}

// fileOf returns the path of the file that a training image came from. With --recipe, images are named FILE#REGION, so
// fileOf strips the region.
func (t teachFlags) fileOf(name string) string {
	if t.recipe == "" {
		return name
	}
	return name[:strings.LastIndex(name, "#")]
}

// cropsOf returns the training images of the model that inspects region g. It returns nil if that model is not being
// trained.
func (s *cropSet) cropsOf(g inspection.Region) *crops {
	return s.byModel[s.recipe.Tools[g.Tool].Model.Name]
}

// defectRegion returns the region that contains an image's defect, as named by the file's subfolder. For example,
// seal/1.png has a defect in the region "seal". No subfolder is needed if there is only one region.
func defectRegion(regions []inspection.Region, dir, file string) (inspection.Region, error) {
	subfolder, _, nested := strings.Cut(filepath.ToSlash(file), "/")
	var names []string
	for _, g := range regions {
		if nested && g.Name == subfolder || len(regions) == 1 {
			return g, nil
		}
		names = append(names, g.Name)
	}
	const maxListed = 12
	if len(names) > maxListed {
		names = append(names[:maxListed-2], "...", names[len(names)-1])
	}
	return inspection.Region{}, fmt.Errorf(
		"%w: %s does not say where its defect is: move it into %s, where REGION is one of %s",
		usage.Err, filepath.Join(dir, file), filepath.Join(dir, "REGION"), strings.Join(names, ", "))
}
