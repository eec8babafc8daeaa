package graph

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// These ratios decide whether a training image is an outlier. Its deviation is divided by the median deviation of all
// images. The limit is localRatio for single patches, and globalRatio for the whole image. See README.md for
// measurements.
const (
	localRatio  = 3
	globalRatio = 2.5
	// minGlobal is the smallest whole-image difference that can make an image an outlier. Without it, a slight change
	// of lighting would stand out among nearly identical images.
	minGlobal = 0.15
	// minImagesForOutliers is the fewest images among which outliers are detected. RobustDistance ignores a third of
	// the images, and needs to ignore at least two.
	minImagesForOutliers = 6
)

// RobustDistance measures how much an image differs from the other training images. nearest[p*images+i] is the highest
// cosine similarity of the image's patch p to any patch of image i.
//
// For each patch, it ignores the most similar third of the images, so that a defect stands out even if a few other
// images have it too.
func RobustDistance(nearest []float32, images int) float64 {
	patches := make([]float64, 0, len(nearest)/images)
	sorted := make([]float32, images)
	for cosines := range slices.Chunk(nearest, images) {
		copy(sorted, cosines)
		slices.Sort(sorted)
		patches = append(patches, max(1-float64(sorted[images-1-images/3]), 0))
	}
	return Size{}.Distance(patches)
}

// Embedding summarises a whole image as the mean of its patches' feature vectors.
type Embedding [Channels]float64

// Embed returns the mean of an image's feature vectors. The slice contains Channels values for each patch.
func Embed(features []float32) (e Embedding) {
	patches := len(features) / Channels
	for i, v := range features {
		e[i%Channels] += float64(v) / float64(patches)
	}
	return e
}

// Outliers reports which images differ from the majority. It works even if a third of the images share the same
// anomaly. robust[i] is image i's RobustDistance, which reveals local anomalies such as a defect. embeddings[i] reveals
// global ones, such as a missing part. With fewer than 6 images, none is an outlier.
func Outliers(robust []float64, embeddings []Embedding) []bool {
	out := make([]bool, len(robust))
	if len(out) < minImagesForOutliers {
		return out
	}
	global := make([]float64, len(out))
	column := make([]float64, len(out))
	for c := range Channels {
		for i := range embeddings {
			column[i] = embeddings[i][c]
		}
		centre := vision.Median(column)
		for i, v := range column {
			global[i] = math.Hypot(global[i], v-centre)
		}
	}
	localLimit := localRatio * vision.Median(robust)
	globalLimit := max(globalRatio*vision.Median(global), minGlobal)
	for i := range out {
		out[i] = robust[i] > localLimit || global[i] > globalLimit
	}
	return out
}
