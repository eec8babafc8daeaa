package worker

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

const (
	// lightTolerance is the share by which brightness or red-to-blue ratio may differ from the median image's.
	lightTolerance = 0.15
	heatStep       = 8 // px of the model's input between two samples of a heatmap
)

// screen reports on each of a first version's images.
func screen(m *teach.Model, names []string, sizes map[string]inspection.Size) (out []inspection.ScreenedImage) {
	byName := map[string]inspection.ScreenedImage{}
	for _, s := range m.Skipped {
		byName[s.Name] = inspection.ScreenedImage{
			Name:     s.Name,
			Warnings: []inspection.ImageWarning{inspection.WarnUnusable},
			Detail:   s.Err.Error(),
		}
	}
	var resized []*image.NRGBA
	for _, p := range m.Images {
		resized = append(resized, p.Resized)
	}
	samePart := taught.NearDuplicateIndices(resized)
	light := lightingOutliers(resized)
	for i, p := range m.Images {
		im := inspection.ScreenedImage{
			Name:      p.Name,
			Learned:   !p.Excluded,
			Score:     p.Score,
			HeatWidth: p.Resized.Rect.Dx() / heatStep,
		}
		frame := sizes[p.Name]
		rows := p.Resized.Rect.Dy() / heatStep
		for k := range im.HeatWidth * rows {
			at := inspection.Point{
				X: (float64(k%im.HeatWidth) + 0.5) / float64(im.HeatWidth) * float64(frame.Width),
				Y: (float64(k/im.HeatWidth) + 0.5) / float64(rows) * float64(frame.Height),
			}
			im.Heat = append(im.Heat, float32(p.HeatInFrame(at, frame)))
		}
		warn := func(w inspection.ImageWarning, applies bool) {
			if applies {
				im.Warnings = append(im.Warnings, w)
			}
		}
		warn(inspection.WarnOutlier, p.Excluded)
		warn(inspection.WarnWouldPass, p.Excluded && p.Score < 0.5)
		warn(inspection.WarnSamePart, samePart[i])
		warn(inspection.WarnOtherLight, light[i])
		warn(inspection.WarnAnotherSize, sizes[p.Name] != m.Frames[0])
		byName[p.Name] = im
	}
	for _, name := range names {
		out = append(out, byName[name])
	}
	return out
}

func lightingOutliers(images []*image.NRGBA) []bool {
	var brightness, colour []float64
	for _, im := range images {
		var mean [4]float64
		for i, v := range im.Pix {
			mean[i%4] += 4 * float64(v) / float64(len(im.Pix))
		}
		var l models.Lighting
		l.Include([3]float64(mean[:3]))
		brightness = append(brightness, l.Brightness[0])
		colour = append(colour, l.RedToBlue[0])
	}
	other := make([]bool, len(images))
	for _, values := range [][]float64{brightness, colour} {
		median := slices.Sorted(slices.Values(values))[len(values)/2]
		for i, v := range values {
			other[i] = other[i] || math.Abs(v-median) > lightTolerance*median
		}
	}
	return other
}
