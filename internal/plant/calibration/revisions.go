// Package calibration keeps the cameras' calibrations as revisions of the plant's configuration. See ADR 0097.
package calibration

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/calibration/dotgrid"
	"github.com/assay-vision/assay/internal/plant/revisions"
)

// Revisions reads calibrations without the database. It is safe for concurrent use.
type Revisions struct {
	plant  *revisions.Log
	parsed sync.Map // of *body, by digest
}

// body is that of a revision.
type body struct {
	Camera inspection.CameraName `json:"camera"`
	Fit    *dotgrid.Fit          `json:"fit"` // nil: it was removed
}

// NewRevisions returns the calibrations in a log.
func NewRevisions(plant *revisions.Log) *Revisions { return &Revisions{plant: plant} }

func (r *Revisions) history(camera string) []inspection.Revision {
	return r.plant.History(inspection.RevisionCalibration, camera)
}

// At returns the number of the revision that held when an image was taken, or 0.
func (r *Revisions) At(camera inspection.CameraName, at inspection.CaptureTime) int {
	for _, revision := range slices.Backward(r.history(camera.String())) {
		// One that seems to lie in the future, as after a restore, was made before the frame all the same.
		if cameBetween := at.Taken < revision.Since && revision.Since <= at.Received; !cameBetween {
			return revision.Number
		}
	}
	return 0
}

// Find implements inspection.Crop.Calibration.
func (r *Revisions) Find(o inspection.Optics) (*inspection.Calibration, error) {
	if o.Calibration == 0 {
		return nil, nil
	}
	for _, revision := range slices.Backward(r.history(o.Camera)) {
		if revision.Number == o.Calibration {
			b, err := r.read(revision)
			if err != nil || b.Fit == nil {
				return nil, err
			}
			return &b.Fit.Calibration, nil
		}
	}
	return nil, fmt.Errorf("%w: this node knows no calibration %d of camera %s: check that it reaches the database",
		inspection.ErrNotReady, o.Calibration, o.Camera)
}

func (r *Revisions) read(revision inspection.Revision) (*body, error) {
	if known, ok := r.parsed.Load(revision.Digest); ok {
		return known.(*body), nil
	}
	b := &body{}
	if err := json.Unmarshal(revision.Body, b); err != nil {
		return nil, fmt.Errorf("read %s: %w", revision.Key(), err)
	}
	r.parsed.Store(revision.Digest, b)
	return b, nil
}

// add makes a revision, unless the active one is the same.
func (r *Revisions) add(ctx context.Context, b body, by, reason string) (none inspection.Revision, _ error) {
	text, err := json.Marshal(b)
	if err != nil {
		return none, err
	}
	active, err := r.plant.Submit(ctx, inspection.ConfigChange{
		Kind:   inspection.RevisionCalibration,
		Name:   b.Camera.String(),
		Base:   r.plant.Active(inspection.RevisionCalibration, b.Camera.String()).Number,
		Digest: fmt.Sprintf("%x", sha256.Sum256(text)),
		Body:   text,
		Author: by,
		Reason: reason,
	})
	if err != nil {
		return none, err
	}
	return active[0], nil
}
