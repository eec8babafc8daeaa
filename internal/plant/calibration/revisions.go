// Package calibration creates and stores camera calibrations, which remove lens distortion and perspective so that
// gauges can measure in millimetres. Each change is a revision of the plant's configuration. See ADR 0140.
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

// Revisions looks up calibrations in the node's copy of the revision log, without querying the database. It is safe for
// concurrent use.
type Revisions struct {
	plant  *revisions.Log
	parsed sync.Map // maps revision digests to *body
}

// body is the JSON body of a calibration revision.
type body struct {
	Camera inspection.CameraName `json:"camera"`
	// Name is the calibration's name, or "" for the camera's default calibration.
	Name string       `json:"name,omitempty"`
	Fit  *dotgrid.Fit `json:"fit"` // nil if the calibration was removed
	// MoveFactor is the factor by which a move of the camera has changed its scale, or 0 if this calibration showed no
	// new move. It is decided once and stored, so that a move before the upgrade to this version stops no line.
	MoveFactor float64 `json:"move_factor,omitempty"`
}

// NewRevisions returns a Revisions that reads calibrations from the given configuration log.
func NewRevisions(plant *revisions.Log) *Revisions { return &Revisions{plant: plant} }

func (r *Revisions) history(camera string) []inspection.ConfigRevision {
	return r.plant.History(inspection.RevisionCalibration, camera)
}

// nameOf returns the calibration's name from revision r. For calibrations, r.Digest is a hexadecimal SHA-256 followed
// by the name.
func nameOf(r inspection.ConfigRevision) string {
	return cmp.Or(r.Digest[min(len(r.Digest), 2*sha256.Size):], inspection.DefaultCalibration)
}

// Latest returns the number of the newest revision of the named calibration for which counts(revision) is true. It
// returns 0 if the camera has no such revision.
func (r *Revisions) Latest(camera, name string, counts func(inspection.ConfigRevision) bool) int {
	for _, revision := range slices.Backward(r.history(camera)) {
		if nameOf(revision) == name && counts(revision) {
			return revision.Number
		}
	}
	return 0
}

// NameOf returns the name of the calibration with the revision number o.Calibration. It returns
// inspection.NoCalibration if that number is 0, and "" if this node does not have that revision.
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

// storedName validates a calibration name and converts it for body.Name, where the default calibration is "".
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

// Find returns the calibration that o refers to. It returns nil if o has no calibration or the calibration was removed.
// It implements inspection.Crop.Calibration.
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

func (r *Revisions) read(revision inspection.ConfigRevision) (*body, error) {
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

// add submits b as a new revision, unless it equals the active revision.
func (r *Revisions) add(ctx context.Context, b body, by, reason string) (none inspection.ConfigRevision, _ error) {
	b.MoveFactor = r.moveFactor(b)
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
