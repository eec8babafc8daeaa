package decode

import (
	"math"

	"github.com/assay-vision/assay/models"
)

// activate applies the manifest's activation to len(dst) values starting at index at. Without an activation, each
// value must already be a score.
func (b *baseDecoder) activate(t tensor, at int, dst []float64) error {
	row := t.data[at : at+len(dst)]
	switch b.activation {
	case models.ActivationSigmoid:
		for i, v := range row {
			dst[i] = 1 / (1 + math.Exp(-float64(v)))
		}
	case models.ActivationSoftmax:
		softmax(row, dst)
	default:
		for i, v := range row {
			s, ok := clampScore(v)
			if !ok {
				return t.scoreRangeError(at + i)
			}
			dst[i] = s
		}
	}
	return nil
}

// softmax subtracts the maximum first, so that no exponential overflows.
func softmax(row []float32, dst []float64) {
	top := float64(row[0])
	for _, v := range row {
		top = max(top, float64(v))
	}
	sum := 0.0
	for i, v := range row {
		dst[i] = math.Exp(float64(v) - top)
		sum += dst[i]
	}
	for i := range dst {
		dst[i] /= sum
	}
}
