package layout

import (
	"image"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/imagefile"
	"github.com/assay-vision/assay/internal/teach/layout/annotation"
)

// maxBoxes is the number of defects that the collection takes for one image.
const maxBoxes = 32

// readMasks gives each image the boxes around the marked areas of its masks. A black mask lists an image without a box.
func (r *reader) readMasks() error {
	unpaired, err := r.pairMasks(slices.Concat(r.masks, r.masksBeside()))
	if err != nil {
		return err
	}
	for _, mask := range unpaired {
		owner := r.folderWith(mask)
		if owner == nil {
			continue
		}
		if !files.HasMaskFolderName(filepath.Base(owner.path)) {
			if boxes, err := r.maskBoxes(mask, image.Point{}); err != nil || len(boxes) > 0 {
				return r.missingImage(mask, "of that name")
			}
		}
		r.skip(mask, files.IsAMask)
	}
	return r.addMasks()
}

// pairMasks sets Image.Masks, and returns the masks that belong to no image.
func (r *reader) pairMasks(masks []string) (unpaired []string, _ error) {
	masks = slices.Sorted(slices.Values(masks))
	byKey := map[string][]*Image{}
	for _, im := range r.images {
		for _, key := range imageKeys(im.Path) {
			byKey[key] = append(byKey[key], im)
		}
	}
	for _, mask := range slices.Compact(masks) {
		candidates := imagesOfMask(mask, byKey)
		images := slices.DeleteFunc(slices.Clone(candidates), func(im *Image) bool { return r.isOfTestImage(mask, im) })
		switch {
		case len(images) == 0 && len(candidates) > 0:
		case len(images) == 1:
			images[0].Masks = append(images[0].Masks, mask)
		case len(images) > 1:
			return nil, invalid("the mask %s fits both %s and %s: put the masks into a subfolder for each class",
				r.show(mask), r.show(images[0].Path), r.show(images[1].Path))
		default:
			unpaired = append(unpaired, mask)
		}
	}
	return unpaired, nil
}

func (r *reader) addMasks() error {
	for _, im := range r.images {
		if len(im.Masks) == 0 {
			continue
		}
		size, err := r.src.Size(im.Path)
		if err != nil {
			size = image.Point{}
		}
		var boxes []Box
		for _, mask := range im.Masks {
			found, err := r.maskBoxes(mask, size)
			if err != nil {
				return invalid("%v", err)
			}
			boxes = append(boxes, found...)
		}
		if err := r.annotate(im, im.Masks[0], size, joinSpecks(boxes)); err != nil {
			return err
		}
	}
	return nil
}

// isOfTestImage reports whether a mask belongs to the namesake that a training image has in the folder test. MVTec's
// ground_truth describes only that folder, and its images are numbered from 000 in every folder.
func (r *reader) isOfTestImage(mask string, im *Image) bool {
	class := filepath.Dir(im.Path)
	split := filepath.Dir(class)
	root := filepath.Dir(split)
	if !isTrainSplit(filepath.Base(split)) || slices.ContainsFunc(foldersDown(root, filepath.Dir(mask)),
		func(dir string) bool { return dir != root && isSplit(filepath.Base(dir)) }) {
		return false
	}
	return r.imagesIn(filepath.Join(root, "test", filepath.Base(class)))[stemOf(im.Path)] != nil
}

// masksBeside returns the masks in folders such as ground_truth that lie beside or above the arguments.
func (r *reader) masksBeside() (masks []string) {
	for _, dir := range r.surroundings() {
		for _, name := range r.entriesOf(dir).Folders {
			if folder := filepath.Join(dir, name); files.HasMaskFolderName(name) && r.folderWith(folder) == nil {
				l, _ := r.src.List(folder, true)
				for _, mask := range l.Masks {
					masks = append(masks, filepath.Join(folder, mask))
				}
			}
		}
	}
	return masks
}

// pairingKey returns a path without its extension, and without the folders of images and of masks. The folders of a
// split are dropped too unless keepSplit is true. For example, test/cut/0.png and ground_truth/cut/0.png give "cut/0".
func pairingKey(path string, keepSplit bool) string {
	folders := strings.Split(filepath.ToSlash(filepath.Dir(path)), "/")
	folders = slices.DeleteFunc(folders, func(name string) bool {
		return files.HasMaskFolderName(name) || isImagesFolder(name) || !keepSplit && isSplit(name)
	})
	return strings.Join(append(folders, stemOf(path)), "/")
}

// imageKeys returns the keys by which a mask can find an image, from the most exact to the least. The last key lacks the
// class's folder, because Anomalib keeps all masks in one folder.
func imageKeys(path string) []string {
	withoutClass := filepath.Join(filepath.Dir(filepath.Dir(path)), filepath.Base(path))
	return []string{"0" + pairingKey(path, true), "1" + pairingKey(path, false), "2" + pairingKey(withoutClass, false)}
}

// imagesOfMask returns the images to which a mask may belong. The mask of cut/0.png is cut/0.png or cut/0_mask.png, or
// in MVTec LOCO one of several files in cut/0/.
func imagesOfMask(mask string, byKey map[string][]*Image) []*Image {
	stem, _ := files.CutMaskSuffix(files.Stem(mask))
	for _, path := range []string{mask, stem + ".png", filepath.Dir(mask) + ".png"} {
		for _, key := range []string{"0" + pairingKey(path, true), "1" + pairingKey(path, false), "2" + pairingKey(path, false)} {
			images := slices.Clone(byKey[key])
			if len(images) > 1 || key[0] == '2' { // Good parts usually have no masks.
				images = slices.DeleteFunc(images, func(im *Image) bool {
					return isGoodName(filepath.Base(filepath.Dir(im.Path)))
				})
			}
			if len(images) > 0 {
				return images
			}
		}
	}
	return nil
}

// maskBoxes returns the box around each connected area of a mask, which must have the given size unless that is zero.
func (r *reader) maskBoxes(file string, size image.Point) (boxes []Box, _ error) {
	data, err := r.src.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if size == (image.Point{}) {
		if im, _, err := imagefile.Decode(data); err == nil {
			size = im.Bounds().Size()
		}
	}
	marked, err := annotation.DecodeMask(r.show(file), data, size.X, size.Y)
	for i := range marked {
		if marked[i] {
			a := clearArea(marked, size, image.Pt(i%size.X, i/size.X))
			box := inspection.Box{
				X1: float64(a.Min.X),
				Y1: float64(a.Min.Y),
				X2: float64(a.Max.X),
				Y2: float64(a.Max.Y),
			}
			boxes = append(boxes, Box{Box: box})
		}
	}
	return boxes, err
}

// clearArea unmarks the 8-connected area around `start` by flood fill, and returns the area's bounds.
func clearArea(marked []bool, size, start image.Point) (bounds image.Rectangle) {
	marked[start.Y*size.X+start.X] = false
	for todo := []image.Point{start}; len(todo) > 0; todo = todo[1:] {
		pixel := image.Rectangle{Min: todo[0], Max: todo[0].Add(image.Pt(1, 1))}
		bounds = bounds.Union(pixel)
		around := pixel.Inset(-1).Intersect(image.Rectangle{Max: size})
		for y := around.Min.Y; y < around.Max.Y; y++ {
			for x := around.Min.X; x < around.Max.X; x++ {
				if marked[y*size.X+x] {
					marked[y*size.X+x] = false
					todo = append(todo, image.Pt(x, y))
				}
			}
		}
	}
	return bounds
}

// joinSpecks joins the boxes that begin in the same cell of a grid, whose cells grow until at most maxBoxes remain.
func joinSpecks(boxes []Box) []Box {
	for cell := 8.0; len(boxes) > maxBoxes; cell *= 2 {
		joined := map[int]Box{}
		for _, b := range boxes {
			key := int(b.Y1/cell)<<24 + int(b.X1/cell)
			if o, isTaken := joined[key]; isTaken {
				b.Box = annotation.Union(b.Box, o.Box)
			}
			joined[key] = b
		}
		boxes = nil
		for _, key := range slices.Sorted(maps.Keys(joined)) {
			boxes = append(boxes, joined[key])
		}
	}
	return boxes
}
