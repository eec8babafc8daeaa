package binding

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// CalibrationAt returns the revision number of the camera calibration to use for a frame. This is the calibration that
// applied to recipe r when the image was taken. r may be nil. The call does not block.
func (s *Service) CalibrationAt(r *inspection.Recipe, f *inspection.Frame, at inspection.CaptureTime) int {
	return s.choose(r, f.View, f.Optics(), func(revision inspection.ConfigRevision) bool {
		// Accept a revision that took effect before the image was taken. Also accept one dated in the future, which
		// means that the clock has gone back, for example after a database restore.
		return revision.Since <= at.Taken || at.Received < revision.Since
	})
}

// CalibrationOfResult chooses the camera calibration for re-inspecting a stored frame with recipe r, and returns its
// revision number. If r is not the frame's original recipe, the calibration may differ from the original too.
func (s *Service) CalibrationOfResult(r *inspection.Recipe, f *inspection.Frame, received time.Time) int {
	recorded := f.Optics()
	chosen := recorded
	chosen.Calibration = s.choose(r, f.View, recorded, func(revision inspection.ConfigRevision) bool {
		return revision.Number <= recorded.Calibration || !revision.At.After(received)
	})
	if s.calibrations.NameOf(chosen) == s.calibrations.NameOf(recorded) {
		return recorded.Calibration
	}
	return chosen.Calibration
}

// ForReplays wraps next so that stored frames are inspected with the right camera calibration. A frame keeps its
// original calibration unless the recipe under test names a different one. A replay can thus show the effect of
// changing the calibration.
func (s *Service) ForReplays(next inspection.Inspector) inspection.Inspector {
	return replayer{next, s}
}

type replayer struct {
	next inspection.Inspector
	*Service
}

// Inspect implements inspection.Inspector.
func (p replayer) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	job.Frame.Calibration = p.CalibrationForReplay(job.Recipe, &job.Frame)
	return p.next.Inspect(ctx, job)
}

// CalibrationForReplay returns the calibration with which r judges the recorded frame f. That is the frame's own
// calibration, unless r asks for one with another name.
func (s *Service) CalibrationForReplay(r *inspection.Recipe, f *inspection.Frame) int {
	recorded := s.calibrations.NameOf(f.Optics())
	isUnnamed := recorded == inspection.DefaultCalibration || recorded == inspection.NoCalibration
	if wanted := r.Calibration; wanted != recorded && (wanted != "" || !isUnnamed) {
		return s.choose(r, f.View, f.Optics(), anyRevision)
	}
	return f.Calibration
}

func anyRevision(inspection.ConfigRevision) bool { return true }

// choose selects the camera calibration for recipe r, and returns its revision number, or 0 for none. It takes the
// latest revision for which counts returns true.
func (s *Service) choose(
	r *inspection.Recipe,
	view string,
	o inspection.Optics,
	counts func(inspection.ConfigRevision) bool,
) int {
	name := ""
	if r != nil {
		name = r.Calibration
	}
	o.Calibration = s.calibrations.Latest(o.Camera, cmp.Or(name, inspection.DefaultCalibration), counts)
	if o.Calibration == 0 || name != "" || !r.MayHaveConstants() {
		return o.Calibration
	}
	s.lock()
	defer s.mu.Unlock()
	key := source{r.Name, r.Digest, view, o, ""}
	if _, known := s.choices[key]; !known {
		if len(s.choices) >= maxSources {
			clear(s.choices)
		}
		s.choices[key] = s.usesDefault(r, view, o)
	}
	if !s.choices[key] {
		return 0
	}
	return o.Calibration
}

// usesDefault reports whether recipe r, which names no calibration, should use the camera's default calibration,
// o.Calibration.
//
// A recipe that already measures without a calibration carries on that way. The default may have been made for parts of
// another height, so switching to it would change the measurements. The caller must hold mu.
func (s *Service) usesDefault(r *inspection.Recipe, view string, o inspection.Optics) bool {
	uncalibrated := r.ConstantsOf(view, inspection.Optics{Camera: o.Camera, Sensor: o.Sensor})
	hasOwnScale := r.Scale(view) > 0
	for tool, c := range r.ConstantsOf(view, o) {
		if c.Mastered || uncalibrated[tool].LacksScale {
			return true
		}
		hasOwnScale = hasOwnScale || uncalibrated[tool].Mastered
	}
	for _, b := range slices.Backward(s.ledgerFor(r).as(r).at(o.Camera, namedView(r, view))) {
		name := s.calibrations.NameOf(b.optics())
		if b.Geometric && (name == inspection.DefaultCalibration || name == inspection.NoCalibration) {
			return name == inspection.DefaultCalibration
		}
	}
	return !hasOwnScale
}

func (s subject) optics() inspection.Optics {
	return inspection.Optics{Camera: s.Camera, Sensor: s.Sensor, Calibration: s.Calibration}
}

// hasNamedCalibration reports whether the camera described by o uses the calibration that recipe r names. It returns
// true if the recipe names none.
func (s *Service) hasNamedCalibration(r *inspection.Recipe, o inspection.Optics) bool {
	if r.Calibration == "" {
		return true
	}
	// Ignore the error, which treats an unknown calibration like a removed calibration.
	lens, _ := s.calibrations.Find(o)
	return s.calibrations.NameOf(o) == r.Calibration && (lens != nil || o.Calibration == 0)
}
