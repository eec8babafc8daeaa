package calibration

import (
	"math"
	"reflect"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// maxScaleChange is the relative difference between two calibrations of one name beyond which the camera has moved.
const maxScaleChange = 0.002

// LastMove returns the latest calibration which showed that the camera had moved. Its Number is 0 if there is none.
func (r *Revisions) LastMove(camera string) inspection.ConfigRevision {
	for _, revision := range slices.Backward(r.history(camera)) {
		if b, err := r.read(revision); err == nil && b.MoveFactor != 0 {
			return revision
		}
	}
	return inspection.ConfigRevision{}
}

// moveFactor returns the value of MoveFactor for a calibration that is about to be saved.
//
// After a move, each of the camera's calibrations is made again. Only the first of them reports the move, because the
// others would stop the products that have been confirmed in the meantime.
func (r *Revisions) moveFactor(next body) float64 {
	if next.Fit == nil {
		return 0
	}
	known := 1.0 // the product of the moves since the calibration that is replaced
	history := r.history(next.Camera.String())
	for i, revision := range slices.Backward(history) {
		old, err := r.read(revision)
		switch {
		case err != nil || old.Fit == nil:
		case old.Name != next.Name:
			if old.MoveFactor != 0 {
				known *= old.MoveFactor
			}
		case i == len(history)-1 && reflect.DeepEqual(old.Fit.Calibration, next.Fit.Calibration):
			return old.MoveFactor // A repeated request must give the same body, so that it adds no revision.
		default:
			factor := next.Fit.PxPerMM / old.Fit.PxPerMM
			if min(math.Abs(factor-1), math.Abs(factor/known-1)) <= maxScaleChange {
				return 0
			}
			return factor / known
		}
	}
	return 0
}
