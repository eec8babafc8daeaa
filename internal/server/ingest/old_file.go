package ingest

import "github.com/assay-vision/assay/inspection"

// isOldFile reports whether the date of a frame's file keeps the frame from passing. That is so if the file was moved
// into its folder long after it was written, or if only the date casts doubt on the station's mode or job order. The
// argument `stated` is the recipe that the frame or its camera has named.
func (s *InspectionService) isOldFile(job *inspection.Job, stated string) bool {
	f := &job.Frame
	if f.Simulated || f.CapturedAt.IsZero() || f.Capture.Uncertainty <= inspection.FileDateTick {
		return false
	}
	undated := f.Capture
	undated.Uncertainty = 0
	if job.OrderDoubt != "" {
		_, doubt := s.deps.JobOrders.OrderAt(f.Key.Line, f.Key.Station, undated, stated)
		return doubt == ""
	}
	if f.Capture.ModeAtCapture == inspection.CapturedAtSwitch {
		mode, _ := s.deps.Modes.ModeAt(f.Key.Line, f.Key.Station, undated)
		return mode == inspection.CapturedInProduction
	}
	return f.Capture.OldFile
}
