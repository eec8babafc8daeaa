package recipe

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// These limits apply to the template images of one recipe.
const (
	MaxTemplates      = 4096      // number of images
	MaxTemplateBytes  = 64 << 20  // size of one image
	MaxTemplatesBytes = 512 << 20 // The total size is limited because templates stay in memory.
)

// CheckTemplateSizes checks the number of templates, the size of one template and their total size against the limits.
// The error wraps inspection.ErrInvalid.
func CheckTemplateSizes(count, one, all int) error {
	if count <= MaxTemplates && one <= MaxTemplateBytes && all <= MaxTemplatesBytes {
		return nil
	}
	return fmt.Errorf("%w: the templates are too large: give at most %d, with %d MiB each and %d MiB together",
		inspection.ErrInvalid, MaxTemplates, MaxTemplateBytes>>20, MaxTemplatesBytes>>20)
}

// Load reads a recipe file and its template images. It also returns the file's text, even if the recipe is invalid.
//
// The templates are in the folder named by reference.folder, relative to the recipe file. Neither ".." nor a symbolic
// link may lead out of the recipe's directory. Links within that directory are followed. Each .png, .jpg and .jpeg file
// is a template, keyed by its name without the extension. Hidden files, other files and subfolders are ignored.
func Load(path string) (*inspection.Recipe, []byte, error) {
	data, err := readYAML(path)
	if err != nil {
		return nil, nil, fmt.Errorf("read recipe: %w", err)
	}
	d := read(path, data)
	if d.folder != "" {
		templates, err := readTemplates(filepath.Dir(path), d.folder)
		if err != nil {
			d.fail(d.ref.at("folder"), "reference.folder",
				"name a folder inside the recipe's own directory, relative to this file", "%v", err)
		} else {
			d.addTemplates(templates)
		}
	}
	r, err := d.finish(data)
	return r, data, err
}

// readYAML reads a recipe file. It stops one byte after MaxYAML, so that the parser can detect an oversized file.
func readYAML(path string) (data []byte, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // opening a pipe would wait forever
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if data, err = io.ReadAll(io.LimitReader(f, MaxYAML+1)); err != nil || len(data) > MaxYAML {
		return data, err
	}
	if data, err = inspection.DecodeText(data); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", inspection.ErrInvalid, path, err)
	}
	return data, nil
}

// openFolder lists the template images in folder, sorted by name. It also returns an os.Root for dir, so that reading
// the images cannot escape the recipe's directory.
func openFolder(dir, folder string) (*os.Root, []string, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, nil, err
	}
	images, err := listImages(root, filepath.FromSlash(folder))
	if err != nil {
		return nil, nil, errors.Join(err, root.Close())
	}
	return root, images, nil
}

func listImages(root *os.Root, folder string) ([]string, error) {
	f, err := root.Open(folder)
	if err != nil {
		return nil, err
	}
	entries, err := f.ReadDir(-1)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	var images []string
	for _, e := range entries {
		if !e.IsDir() && imageFormat(e.Name()) != inspection.FormatUnknown {
			images = append(images, filepath.Join(folder, e.Name()))
		}
	}
	slices.Sort(images)
	return images, nil
}

// imageFormat returns a template's format by its extension, and FormatUnknown for hidden files.
func imageFormat(name string) inspection.ImageFormat {
	if strings.HasPrefix(name, ".") {
		return inspection.FormatUnknown
	}
	switch strings.ToLower(filepath.Ext(name)) {
	case ".png":
		return inspection.FormatPNG
	case ".jpg", ".jpeg":
		return inspection.FormatJPEG
	}
	return inspection.FormatUnknown
}

func readTemplates(dir, folder string) (out []inspection.Template, err error) {
	root, images, err := openFolder(dir, folder)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	if len(images) > MaxTemplates {
		return nil, fmt.Errorf("it contains %d images, and at most %d are allowed", len(images), MaxTemplates)
	}
	total := 0
	for _, path := range images {
		data, err := readImage(root, path)
		if err != nil {
			return nil, err
		}
		if total += len(data); total > MaxTemplatesBytes {
			return nil, fmt.Errorf("its images have more than %d bytes together", MaxTemplatesBytes)
		}
		name := filepath.Base(path)
		out = append(out, inspection.Template{
			Key:    strings.TrimSuffix(name, filepath.Ext(name)),
			Path:   filepath.Join(dir, path),
			Format: imageFormat(name),
			Data:   data,
		})
	}
	return out, nil
}

func readImage(root *os.Root, name string) (data []byte, err error) {
	info, err := root.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // opening a pipe would wait forever
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	f, err := root.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	data, err = io.ReadAll(io.LimitReader(f, MaxTemplateBytes+1))
	if err == nil && len(data) > MaxTemplateBytes {
		err = fmt.Errorf("%s has more than %d bytes", name, MaxTemplateBytes)
	}
	return data, err
}
