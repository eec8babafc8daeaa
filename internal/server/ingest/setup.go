package ingest

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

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

// frameReport is an Announced or a Dropped.
type frameReport interface {
	GetAge() *durationpb.Duration
	GetSent() *assayv1.SendTime
	GetSimulated() bool
}

// setupOf returns Since of the setup mode in which the frames of a report were surely taken, or 0. seq is the first of
// them. Without an age they must follow a setup frame, unless the station has never been in production.
func (st *stream) setupOf(m frameReport, seq uint64) inspection.Instant {
	modes := st.svc.deps.Modes
	if modes == nil || m.GetSimulated() {
		return 0
	}
	c := modes.Mode(st.key.Line, st.key.Station)
	if c.Mode != inspection.ModeSetup {
		return 0
	}
	sure := c.Created || st.setup.since == c.Since && st.setup.seq <= seq
	if !sure && m.GetAge() != nil {
		first := &inspection.Frame{Age: proto.ToDuration(m.GetAge())}
		at := st.camera.EstimateCapture(first, proto.ToSendTime(m.GetSent()), time.Now())
		taken, since := modes.ModeAt(st.key.Line, st.key.Station, at)
		sure = taken == inspection.TakenInSetup && since == c.Since
	}
	if !sure {
		return 0
	}
	return c.Since
}
