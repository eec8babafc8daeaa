package ingest

import "github.com/assay-vision/assay/inspection"

// Modes knows which stations are in setup mode. Every frame asks it, so it must not wait.
type Modes interface {
	// Mode returns a station's last change.
	Mode(line, station string) inspection.ModeChange
	// ModeAt is inspection.ModeHistory.At for a station.
	ModeAt(line, station string, c inspection.Capture) (inspection.Taken, inspection.Instant)
}

// setupStart is a stream's first frame since its station was switched to setup mode.
type setupStart struct {
	since inspection.Instant // of that switch
	seq   uint64
}

// noRecipe stands for the recipe of a setup frame at a station that has no product yet. The frame is kept all the same,
// since the first product is taught from it. No recipe can have this name.
const noRecipe = "(none)"

func (st *stream) takenInSetup(f *inspection.Frame) bool {
	if st.svc.deps.Modes == nil {
		return false
	}
	taken, _ := st.svc.deps.Modes.ModeAt(st.key.Line, st.key.Station, f.Capture)
	return taken == inspection.TakenInSetup
}

// applyMode makes a job that of a setup frame if its image was taken in setup mode.
func (st *stream) applyMode(job *inspection.Job) {
	f := &job.Frame
	if st.svc.deps.Modes == nil {
		return
	}
	f.SetTaken(st.svc.deps.Modes.ModeAt(st.key.Line, st.key.Station, f.Capture))
	if !f.IsSetup() {
		return
	}
	job.Repeated = false // a part lies still while its camera is aimed
	if st.setup.since != f.Capture.Mode {
		st.setup = setupStart{since: f.Capture.Mode, seq: f.Key.Seq}
	}
}

// setupOf returns Since of the setup mode in which a frame that has not arrived was surely taken, or 0. Its time is not
// known, so it must follow a setup frame, unless the station has never been in production.
func (st *stream) setupOf(seq uint64) inspection.Instant {
	if st.svc.deps.Modes == nil {
		return 0
	}
	c := st.svc.deps.Modes.Mode(st.key.Line, st.key.Station)
	if c.Mode == inspection.ModeSetup && (c.Created || st.setup.since == c.Since && st.setup.seq <= seq) {
		return c.Since
	}
	return 0
}
