package files

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/internal/capture/imagefile"
)

// HasMaskFolderName reports whether data sets use this name for a folder of masks. MVTec AD, MVTec LOCO and MVTec AD 2
// use "ground_truth", Anomalib uses "mask", and Pascal VOC uses the last two.
func HasMaskFolderName(name string) bool {
	names := []string{"ground_truth", "gt", "mask", "masks", "segmentationclass", "segmentationobject"}
	return slices.Contains(names, strings.ToLower(name))
}

// IsMaskFolder reports whether dir contains ground-truth masks, which mark where defects are. The folder's name alone
// can mislead: "mask" might contain photographs of solder mask defects. So unless the name is "ground_truth", the first
// image is checked as well.
func IsMaskFolder(dir string) bool {
	name := filepath.Base(dir)
	if !HasMaskFolderName(name) {
		return false
	}
	images := imagesBelow(dir)
	return name == "ground_truth" || len(images) == 0 || !isPhotograph(filepath.Join(dir, images[0]))
}

// isPhotograph tells a photograph from a ground-truth mask. A photograph has many shades, including midtones. A mask
// has only a few values, plus some noise near black and white if it is a JPEG. The result is false for an unreadable
// file.
func isPhotograph(file string) bool {
	const maxMaskShades, jpegNoise, stride = 16, 8, 3
	data, _, err := readImageFile(file, DefaultMaxBytes)
	if err != nil {
		return false
	}
	im, _, err := imagefile.Decode(data)
	if err != nil {
		return false
	}
	shades := map[uint32]bool{}
	var all, midtones int
	for y := im.Bounds().Min.Y; y < im.Bounds().Max.Y; y += stride {
		for x := im.Bounds().Min.X; x < im.Bounds().Max.X; x += stride {
			r, g, b, _ := im.At(x, y).RGBA()
			shade := max(r, g, b) >> 8
			shades[shade] = true
			all++
			if shade > jpegNoise && shade < 255-jpegNoise {
				midtones++
			}
		}
	}
	return len(shades) > maxMaskShades && midtones > all/10
}

// separateNamedMasks finds ground-truth masks that share a folder with their images, and moves them from l.Images to
// l.Masks. For example, the mask of x.jpg may be named x_mask.png or x.png. A file that looks like a photograph is
// never taken for a mask.
func (l *lister) separateNamedMasks() {
	isPNG := func(name string) bool { return strings.EqualFold(path.Ext(name), ".png") }
	stems := map[string]bool{}
	nonPNGStems := map[string]bool{}
	for _, name := range l.Images {
		stems[Stem(name)] = true
		if !isPNG(name) {
			nonPNGStems[Stem(name)] = true
		}
	}
	l.Images = slices.DeleteFunc(l.Images, func(name string) bool {
		of, ok := CutMaskSuffix(Stem(name))
		namedAsMask := ok && stems[of] || isPNG(name) && nonPNGStems[Stem(name)]
		if !namedAsMask || isPhotograph(filepath.Join(l.root, name)) {
			return false
		}
		l.Masks = append(l.Masks, name)
		return true
	})
}

// Stem returns a path without its extension.
func Stem(name string) string { return strings.TrimSuffix(name, path.Ext(name)) }

// CutMaskSuffix returns the stem of the image to which a mask belongs. For example, "1_mask", "1_GT" and "1_label" all
// give "1". If there is no such suffix, it returns the stem unchanged and false.
func CutMaskSuffix(stem string) (of string, ok bool) {
	i := strings.LastIndexByte(stem, '_')
	if i <= 0 || !slices.Contains([]string{"mask", "gt", "label"}, strings.ToLower(stem[i+1:])) {
		return stem, false
	}
	return stem[:i], true
}
