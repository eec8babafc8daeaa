package replay

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// LearnedImages is a set of images that were used for training. Each key is either an image's result ID or the
// identifier of the part that it shows (see models.PartKeys).
type LearnedImages map[string]bool

// LearnedBy collects the training images from the manifests of loaded models. Each reference may combine several
// models, or be zero.
func LearnedBy(repo *models.Repository, refs ...inspection.ModelRef) (LearnedImages, error) {
	learned := LearnedImages{}
	for _, ref := range refs {
		for _, one := range ref.Members() {
			m, err := repo.Get(one.Name, one.Version)
			if err != nil {
				return nil, err
			}
			for _, im := range m.Manifest.Training.Images {
				learned[string(im.Result)] = true
				for _, key := range im.Part {
					learned[key] = true
				}
			}
		}
	}
	delete(learned, "")
	return learned, nil
}

// HasResult reports whether a model was trained on the image of r, or on another image of the same part.
func (l LearnedImages) HasResult(r *inspection.Result) bool {
	return len(l) > 0 && l.hasFrame(r.ID, r.Frame, r.Image)
}

// has reports whether a model was trained on this image, on an identical file, or on another image of the same part.
func (l LearnedImages) has(im *ReplayImage, image inspection.Image) bool {
	if len(l) == 0 {
		return false
	}
	checksums := im.Image
	if checksums.SHA256 == "" { // the image had not been stored yet when the replay listed it
		checksums = models.Checksums(image.Data.Bytes())
		checksums.XXH128 = cmp.Or(im.Image.XXH128, checksums.XXH128) // A reduced image keeps its frame's XXH128.
	}
	f := inspection.Frame{
		Key:    inspection.FrameKey{Line: im.Line, Station: im.Station},
		Serial: im.Serial,
		RunID:  im.RunID,
	}
	return l.hasFrame(im.Result, f, checksums)
}

func (l LearnedImages) hasFrame(id inspection.ResultID, f inspection.Frame, image inspection.ImageInfo) bool {
	keys := append(models.PartKeys(f, image), string(id))
	return slices.ContainsFunc(keys, func(key string) bool { return l[key] })
}
