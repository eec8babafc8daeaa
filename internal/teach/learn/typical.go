package learn

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image/color"
	"image/png"
	"math"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	typicalCandidates = 32 // bounds the decoding work, which competes with inspection
	thumbnailSide     = 48 // px
	maxTypicalPixels  = 16 << 20
)

// TypicalImages finds the most typical good image of taught models. It is safe for concurrent use.
type TypicalImages struct {
	Models *models.Repository
	chosen sync.Map // from a model's digest to a func() string that names the file
}

// Of returns the good training image that differs least from the others (their medoid), at the size of the model's
// input. ErrNotFound if this node lacks the version, or if the version has no readable good image.
func (t *TypicalImages) Of(ref inspection.ModelRef) (inspection.Template, error) {
	errNoImage := fmt.Errorf(
		"%w: this node has no good training image of model %s@%s",
		inspection.ErrNotFound,
		ref.Name,
		ref.Version,
	)
	m, err := t.Models.Get(ref.Name, ref.Version)
	if err != nil || m.Ref != ref {
		return inspection.Template{}, errNoImage
	}
	choose, _ := t.chosen.LoadOrStore(
		ref.Digest,
		sync.OnceValue(func() string {
			return medoid(m.TrainingImages(), m.TrainingFile)
		}),
	)
	file := choose.(func() string)()
	if file == "" {
		return inspection.Template{}, errNoImage
	}
	data, err := m.TrainingFile(file)
	return inspection.Template{
		Format: inspection.FormatPNG,
		Data:   data,
		Digest: fmt.Sprintf("%x", sha256.Sum256(data)),
	}, err
}

// medoid returns the file of the most typical good image, or "".
func medoid(images []models.TrainingImage, read func(file string) ([]byte, error)) (best string) {
	images = slices.DeleteFunc(slices.Clone(images), func(im models.TrainingImage) bool {
		return im.Defective()
	})
	var files []string
	var thumbnails [][]float64
	n := min(len(images), typicalCandidates)
	for i := range n {
		file := images[i*len(images)/n].File
		if data, err := read(file); err == nil {
			if grey := thumbnail(data); grey != nil {
				files = append(files, file)
				thumbnails = append(thumbnails, grey)
			}
		}
	}
	minDistance := math.Inf(1)
	for i, a := range thumbnails {
		distance := 0.0
		for _, b := range thumbnails {
			for px := range a {
				distance += math.Abs(a[px] - b[px])
			}
		}
		if distance < minDistance {
			best = files[i]
			minDistance = distance
		}
	}
	return best
}

// thumbnail samples the grey values of a PNG on a grid. It returns nil for one that is damaged or too large.
func thumbnail(data []byte) []float64 {
	size, err := png.DecodeConfig(bytes.NewReader(data))
	if err != nil || size.Width*size.Height > maxTypicalPixels {
		return nil
	}
	im, err := png.Decode(bytes.NewReader(data))
	if err != nil {
		return nil
	}
	grey := make([]float64, thumbnailSide*thumbnailSide)
	for i := range grey {
		at := im.At(i%thumbnailSide*size.Width/thumbnailSide, i/thumbnailSide*size.Height/thumbnailSide)
		y, _, _, _ := color.GrayModel.Convert(at).RGBA()
		grey[i] = float64(y)
	}
	return grey
}
