package ingest

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Modes reports which stations are in setup mode. It is called for every frame, so it must not block.
type Modes interface {
	// Mode returns a station's latest mode change.
	Mode(line, station string) inspection.ModeChange
	// ModeAt returns the station's mode at the time of a capture. See inspection.ModeHistory.At.
	ModeAt(line, station string, c inspection.Capture) (inspection.ModeAtCapture, inspection.Instant)
}

// setupStart identifies the first frame that a camera took after its station entered setup mode.
type setupStart struct {
	since inspection.Instant // when the station entered setup mode
	seq   uint64
}

// applyMode marks the job's frame as a setup frame if its image was taken in setup mode.
func (s *InspectionService) applyMode(job *inspection.Job) {
	f := &job.Frame
	if s.deps.Modes == nil {
		return
	}
	f.SetModeAtCapture(s.deps.Modes.ModeAt(f.Key.Line, f.Key.Station, f.Capture))
	if f.IsSetup() {
		// Do not treat a repeated image as a sign of a frozen camera. Identical images are normal during setup.
		job.Repeated = false
	}
}

// frameReport is the interface common to a camera's Announced (fallback verdict) and Dropped (lost frames) messages.
type frameReport interface {
	GetAge() *durationpb.Duration
	GetSent() *assayv1.SendTime
	GetSimulated() bool
}

// setupOf checks whether a camera's report of lost or late frames, starting at frame seq, belongs to setup mode. It
// returns the time at which setup mode began, or 0 if the frames could be from production.
//
// They count as setup frames if the station is in setup mode now and any of these is true:
//   - The station has never been in production.
//   - They follow a frame that was taken in setup mode.
//   - Their reported age shows that they were taken after setup mode began.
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
		mode, since := modes.ModeAt(st.key.Line, st.key.Station, at)
		sure = mode == inspection.CapturedInSetup && since == c.Since
	}
	if !sure {
		return 0
	}
	return c.Since
}
