// Package calibration keeps the cameras' calibrations as revisions of the plant's configuration. See ADR 0097.
package calibration

import (
	"cmp"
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
	Name   string                `json:"name,omitempty"` // empty: inspection.DefaultCalibration
	Fit    *dotgrid.Fit          `json:"fit"`            // nil: it was removed
}

// NewRevisions returns the calibrations in a log.
func NewRevisions(plant *revisions.Log) *Revisions { return &Revisions{plant: plant} }

func (r *Revisions) history(camera string) []inspection.Revision {
	return r.plant.History(inspection.RevisionCalibration, camera)
}

// nameOf returns the name of the calibration that a revision changes. See inspection.RevisionCalibration.
func nameOf(r inspection.Revision) string {
	return cmp.Or(r.Digest[min(len(r.Digest), 2*sha256.Size):], inspection.DefaultCalibration)
}

// Latest returns the number of the last revision that counts of one of a camera's calibrations, or 0.
func (r *Revisions) Latest(camera, name string, counts func(inspection.Revision) bool) int {
	for _, revision := range slices.Backward(r.history(camera)) {
		if nameOf(revision) == name && counts(revision) {
			return revision.Number
		}
	}
	return 0
}

// NameOf returns the name of the calibration that optics have, or inspection.NoCalibration. It is empty for a revision
// that this node does not know.
func (r *Revisions) NameOf(o inspection.Optics) string {
	if o.Calibration == 0 {
		return inspection.NoCalibration
	}
	for _, revision := range slices.Backward(r.history(o.Camera)) {
		if revision.Number == o.Calibration {
			return nameOf(revision)
		}
	}
	return ""
}

// storedName checks the name that a caller gives to a calibration, and returns it as body.Name has it.
func storedName(name string) (string, error) {
	switch {
	case name == "" || name == inspection.DefaultCalibration:
		return "", nil
	case name == inspection.NoCalibration || !inspection.IsCalibrationName(name):
		return "", fmt.Errorf("%w: %.80q cannot be the name of a calibration: %s, other than %q",
			inspection.ErrInvalid, name, inspection.CalibrationNameRule, inspection.NoCalibration)
	}
	return name, nil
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
		Digest: fmt.Sprintf("%x%s", sha256.Sum256(text), b.Name),
		Body:   text,
		Author: by,
		Reason: reason,
	})
	if err != nil {
		return none, err
	}
	return active[0], nil
}
