package trace

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// SerialDoubt returns the message for a part that is refused because its serial was seen suspiciously often.
func SerialDoubt(serial string) string {
	return fmt.Sprintf(
		"many parts had the serial %q within %.0f minutes, and none passes under it: if the reader sends it for "+
			"an unread code, list it in parts.no_read; if one part is measured so often, raise parts.max_runs",
		serial,
		RepeatWindow.Minutes(),
	)
}

// maxRunSources is the maximum length of RunOrder.Sources.
const maxRunSources = maxRunViews

// RunOrder contains the data needed to tell which of a part's runs at one station came last. See ADR 0027.
type RunOrder struct {
	Start inspection.Instant `json:"start"` // the estimated capture time of the first frame
	// Until is the cut-off for frames without a RunID. They join this run only if they were taken before Until.
	Until inspection.Instant `json:"until"`
	// Latest is the latest time at which any frame of the run can have been taken.
	Latest inspection.Instant `json:"latest"`
	// LastBad is the arrival time of the run's most recent frame that did not pass. It is 0 if all frames passed.
	LastBad inspection.Instant `json:"bad,omitempty"`
	Sources []RunSource        `json:"sources,omitempty"`
	// Recent lists when the same serial was inspected during the preceding RepeatWindow.
	Recent []inspection.Instant `json:"recent,omitempty"`
	IDUse  RunIDUse             `json:"id,omitempty"`

	// Product is the first product id that was read together with this serial.
	Product inspection.ProductID `json:"product,omitempty"`
	// SecondProduct is set if this run's barcodes name a different product from the field Product.
	SecondProduct inspection.ProductID `json:"second,omitempty"`
	// FailedInSetup is when a later image, taken in setup mode, showed a defect on this part. If it is set, this run
	// can no longer pass.
	FailedInSetup inspection.Instant `json:"setup,omitempty"`
}

// RunSource records which camera took an image, and when. A run has one RunSource per camera session and view, which
// describes the newest such image.
type RunSource struct {
	View     string              `json:"v,omitempty"`
	Recipe   string              `json:"p,omitempty"`
	Camera   string              `json:"c"` // Camera has the form "name@host".
	Session  string              `json:"s"`
	Seq      uint64              `json:"n"`
	Earliest inspection.Instant  `json:"e"`
	Received inspection.Instant  `json:"r"`
	Conflict inspection.Conflict `json:"x,omitempty"`
}

// sameSide reports whether two images show the same side of a part. The recipe is compared too, because one camera may
// image both sides under different recipes.
func (s RunSource) sameSide(o RunSource) bool {
	return s.View == o.View && s.Recipe == o.Recipe
}

// SourceOf returns the camera and timing details of frame f, for use with RunOrder.AddSource.
func SourceOf(f *inspection.Frame, at inspection.CaptureTime) RunSource {
	return RunSource{
		View:     f.View,
		Recipe:   f.Recipe,
		Camera:   f.Key.Camera + "@" + f.Capture.Host,
		Session:  f.Key.Session,
		Seq:      f.Key.Seq,
		Earliest: at.Earliest,
		Received: at.Received,
		Conflict: f.Capture.Conflict,
	}
}

// Includes reports whether a frame without a RunID, captured at the given time, belongs to this run. The frame must
// fall in a window that is centred on o.Start and ends at o.Until. This keeps a double trigger from starting a second
// run, whose verdict could replace a FAIL.
func (o *RunOrder) Includes(taken inspection.Instant) bool {
	return taken < o.Until && taken > o.Start-(o.Until-o.Start)
}

// Continues reports whether a frame was taken within `timeout` of this run's other frames. Cameras reuse run IDs, so
// for a frame without a serial, this check decides whether a matching run ID means the same part.
func (o *RunOrder) Continues(taken inspection.Instant, timeout time.Duration) bool {
	return len(o.Sources) == 0 || taken > o.Start.Add(-timeout) && taken < o.Latest.Add(timeout)
}

// Observe records the time of a frame in o.Latest, and also in o.LastBad if the frame did not pass. Call it for every
// frame of the run, including lost frames.
func (o *RunOrder) Observe(at inspection.CaptureTime, v inspection.Verdict) {
	o.Latest = max(o.Latest, at.Latest)
	if v != inspection.Pass {
		o.LastBad = max(o.LastBad, at.Received)
	}
}

// AddSource records the camera and timing of one image of the run.
func (o *RunOrder) AddSource(s RunSource) {
	i := slices.IndexFunc(o.Sources, func(k RunSource) bool {
		return k.sameSide(s) && k.Camera == s.Camera && k.Session == s.Session
	})
	switch {
	case i >= 0:
		k := &o.Sources[i]
		k.Seq = max(k.Seq, s.Seq)
		k.Conflict = max(k.Conflict, s.Conflict)
		if s.Earliest > k.Earliest {
			k.Earliest = s.Earliest
			k.Received = s.Received
		}
	case len(o.Sources) < maxRunSources:
		o.Sources = append(o.Sources, s)
	default: // The list is full. Fold the new source into the last entry, and keep the earlier capture time.
		k := &o.Sources[len(o.Sources)-1]
		k.Earliest = min(k.Earliest, s.Earliest)
		k.Conflict = max(k.Conflict, s.Conflict)
	}
}

// HasView reports whether the run has an image of the given view.
func (o *RunOrder) HasView(view string) bool {
	return slices.ContainsFunc(o.Sources, func(s RunSource) bool {
		return s.View == view
	})
}

func (o *RunOrder) merge(other RunOrder) {
	o.Latest = max(o.Latest, other.Latest)
	o.LastBad = max(o.LastBad, other.LastBad)
	o.IDUse = max(o.IDUse, other.IDUse)
	for _, s := range other.Sources {
		o.AddSource(s)
	}
}

// StartTimes returns when the run began: the earliest time at which one of its images may have been taken, and the
// earliest time at which one was received. Images that were replaced by a newer image of the same side are ignored.
// Both results are 0 if there are no images.
func (o *RunOrder) StartTimes() (taken, received inspection.Instant) {
	if len(o.Sources) == 0 {
		return 0, 0
	}
	taken = math.MaxInt64
	received = math.MaxInt64
	for _, s := range o.Sources {
		isNewer := func(n RunSource) bool { return n.sameSide(s) && n.Earliest > s.Earliest }
		if !slices.ContainsFunc(o.Sources, isNewer) {
			taken = min(taken, s.Earliest)
			received = min(received, s.Received)
		}
	}
	return taken, received
}

// CloseWindow stops the run from collecting further images. Images taken at or after the given time start a new run.
func (run *Run) CloseWindow(at inspection.Instant) {
	if at < run.Order.Until {
		run.Until = run.Until.Add(at.Sub(run.Order.Until))
		run.Order.Until = at
	}
}

// Withdraw invalidates the run, because the same part was later found defective in setup mode. `at` is the latest
// possible capture time of the defect's image. Withdraw does nothing if `run` began after `at`.
func (run *Run) Withdraw(at inspection.Instant) {
	if taken, _ := run.Order.StartTimes(); at != 0 && taken <= at {
		run.Order.FailedInSetup = max(run.Order.FailedInSetup, at)
		run.CloseWindow(at)
		run.recompute()
	}
}

// Withdrawn reports whether this run was invalidated because the part later failed in setup mode. Unlike a FAIL in
// production, this requires only a new run, not a repair.
func (run *Run) Withdrawn() bool { return run.Order.FailedInSetup != 0 }

// Supersedes reports whether `run` is certainly later than `old`, another run of the same part. If their order is
// uncertain, neither supersedes the other. A superseded run's defects may still count; see FindingPolicy.Apply.
func (run *Run) Supersedes(old *Run) bool {
	taken, received := run.Order.StartTimes()
	switch {
	case taken <= old.Order.Latest, run.Order.NumberedBefore(&old.Order):
		return false
	// The old run got a non-PASS frame after the run's first frame arrived. `run` must not override that frame,
	// whatever the capture times say.
	case received <= old.Order.LastBad:
		return false
	// `run` began within the time window of `old`, so it may be just a double trigger of the camera.
	case run.RunID == "" && taken < old.Order.Until:
		return false
	}
	return !slices.ContainsFunc(old.Order.Sources, func(s RunSource) bool {
		return !run.Order.mayReplace(s)
	})
}

// NumberedBefore reports whether some frame of o has a lower sequence number than some frame of `other` from the same
// camera session.
func (o *RunOrder) NumberedBefore(other *RunOrder) bool {
	return slices.ContainsFunc(o.Sources, func(s RunSource) bool {
		return slices.ContainsFunc(other.Sources, func(k RunSource) bool {
			return s.Camera == k.Camera && s.Session == k.Session && s.Seq < k.Seq
		})
	})
}

// CaptureJitter is how much the estimated capture times of two frames may contradict their sequence numbers. The
// estimates vary with each frame's time in transit, whereas the frames of a burst are only milliseconds apart.
const CaptureJitter = time.Second

// BeganBefore reports whether o is an earlier run of the part than `other`. Within a camera session, the sequence
// numbers decide, unless o has an old image that was sent late.
func (o *RunOrder) BeganBefore(other *RunOrder) bool {
	switch {
	case o.NumberedBefore(other):
		return true
	case other.NumberedBefore(o):
		earliest, _ := other.StartTimes()
		return min(earliest, other.Start).Sub(o.Start) > CaptureJitter
	}
	return o.Start < other.Start
}

// mayReplace reports whether this run may supersede the earlier image `old`. This is in doubt only if two cameras claim
// the same station and view, because they may be looking at different parts. Both images must then come from the same
// camera. Cameras with the same name and host are told apart by their sessions.
func (o *RunOrder) mayReplace(old RunSource) bool {
	// Deliberately ignore old.Conflict. Otherwise the part could not pass a new run even after the competing camera has
	// been removed.
	conflict := inspection.NoConflict
	sameCamera := false
	sameSession := false
	// Compare `old` with this run's images of the same view. If there are none, compare it with the images of all
	// views.
	lacksView := !o.HasView(old.View)
	for _, s := range o.Sources {
		if s.View == old.View || lacksView {
			conflict = max(conflict, s.Conflict)
			sameCamera = sameCamera || s.Camera == old.Camera
			sameSession = sameSession || s.Session == old.Session
		}
	}
	return conflict == inspection.NoConflict || sameSession || conflict == inspection.ConflictCamera && sameCamera
}

// Outranks reports whether `run` takes precedence over another run of the same part, when it is unclear which came
// last. The stricter verdict wins. If the verdicts are equal, the run that appears newer wins.
func (run *Run) Outranks(other *Run) bool {
	if mine, theirs := run.OwnVerdict(), other.OwnVerdict(); mine != theirs {
		return mine.StricterThan(theirs)
	}
	mine, _ := run.Order.StartTimes()
	theirs, _ := other.Order.StartTimes()
	isNumberedLater := other.Order.NumberedBefore(&run.Order)
	if mine.Sub(theirs).Abs() <= CaptureJitter && isNumberedLater != run.Order.NumberedBefore(&other.Order) {
		return isNumberedLater
	}
	return cmp.Or(cmp.Compare(mine, theirs), cmp.Compare(run.Ordinal, other.Ordinal)) > 0
}

// RepeatWindow is the time window for detecting a serial that is inspected suspiciously often. Such a serial is
// probably a placeholder, like the text that a scanner sends for an unreadable code.
const RepeatWindow = 10 * time.Minute

// TrackRepeats reports whether a serial has been inspected more than limit times within RepeatWindow, given its
// previous run. It saves the recent start times in o.Recent, for use by the next run.
func (o *RunOrder) TrackRepeats(previous RunOrder, limit int) (tooMany bool) {
	recent := slices.DeleteFunc(
		append(slices.Clone(previous.Recent), previous.Start),
		func(start inspection.Instant) bool {
			return o.Start.Sub(start).Abs() > RepeatWindow
		},
	)
	o.Recent = recent[max(0, len(recent)-limit):]
	return len(recent) >= limit
}
