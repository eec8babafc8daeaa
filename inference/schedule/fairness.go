package schedule

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// missWeight is the weight of one frame in the moving average of the rate of missed deadlines.
	missWeight = 1.0 / 32
	// These thresholds apply to the fraction of frames that are late. From contendedRate on, the scheduler spreads the
	// late frames evenly over the cameras. From overloadedRate on, many frames will be late anyway, so it runs new
	// frames before old ones.
	contendedRate  = 0.01
	overloadedRate = 0.2

	// deficitDecay is the fraction by which a camera's Standing.Deficit shrinks with each frame, so that old deadline
	// misses are gradually forgotten.
	deficitDecay = 1.0 / 256
	// minDeficit is the lower bound of a camera's deficit, which is its number of missed deadlines minus the average.
	// Without it, fairness would make a camera that has been lucky for a long time miss many deadlines in a row.
	minDeficit = -3
	// deficitWorth is the weight of fairness in Standing.Preference. A frame's score rises by this much for each
	// deadline that its camera has missed above the average. The score is measured in model run times.
	deficitWorth = 0.5
	// An overloaded node prefers the frame with the most time left, but time beyond ampleRuns model runs gives no
	// further advantage. Otherwise newer frames would always win, and a queued frame could starve however distant its
	// deadline.
	ampleRuns = 4

	// Frames that arrive within a short window are assumed to come from one trigger. The window is triggerShare of the
	// time left until the deadline, but at most maxSpread.
	triggerShare = 0.125
	maxSpread    = 50 * time.Millisecond
	// maxCameras limits how many cameras Fairness tracks, because clients can send arbitrary camera names.
	maxCameras = 4096
)

// Standing describes how often frames have recently been late, for the node as a whole and for one camera. The
// scheduler uses it to choose the next frame. With the zero value, frames run in deadline order.
type Standing struct {
	MissRate float64 // MissRate is the fraction of the node's recent frames that missed their deadline.
	// Deficit is the number of this camera's frames that were late, minus the number expected at MissRate. It can be
	// negative.
	Deficit float64
}

// Contended reports whether so many recent frames were late that the next frame should be chosen by Preference.
func (s Standing) Contended() bool { return s.MissRate >= contendedRate }

func (s Standing) overloaded() bool { return s.MissRate >= overloadedRate }

// Preference ranks a frame when not all frames can finish on time. The frame with the highest value runs first. Values
// are comparable only for the same Standing and for similar time budgets.
//
// The frame has `left` until its deadline, and needs `takes` to process. `deficit` is its camera's Deficit.
//
// Under overload, the frame with the most time left wins (adaptive LIFO), because it can best tolerate a delay. If few
// frames are late, the frame whose time left is closest to `enough` wins, because frames with more time may still run
// afterwards.
func (s Standing) Preference(deficit float64, left, enough, takes time.Duration) float64 {
	if s.overloaded() {
		return min(float64(left)/float64(takes), ampleRuns) + deficitWorth*deficit
	}
	return -float64((left-enough).Abs())/float64(takes) + deficitWorth*deficit
}

// SimilarBudgets reports whether two time budgets differ by less than a factor of two. An exact comparison would not
// work, because each frame uses up a different amount of time before it is queued.
func SimilarBudgets(a, b time.Duration) bool { return a > b/2 && b > a/2 }

// Fairness tracks missed deadlines for each camera so that they can be spread evenly, as in deficit round robin. The
// zero value is ready for use. It is not safe for concurrent use. See docs/adr/0009.
type Fairness struct {
	missRate float64
	cameras  map[inspection.CameraName]*cameraAccount
	inFlight int

	// These fields describe the current busy period. It began when the camera `leader` sent a frame to the idle node.
	leader           *cameraAccount
	began, holdUntil time.Time
}

type cameraAccount struct {
	deficit float64
	// spread is how long to wait for other cameras when this camera's frame is the first to arrive from a shared
	// trigger. It is learned from the last time that happened. For example, if frames that arrived 3 ms and 5 ms later
	// missed their deadlines, spread is 5 ms. If none missed, it is 0.
	spread time.Duration
}

// Ticket tracks one frame from Fairness.Arrive to Fairness.Finish.
type Ticket struct {
	Standing
	// Hold is how long to delay the frame before queueing it. When several cameras share a trigger, their frames tend
	// to arrive in the same order every time. Without the delay, the earliest cameras would always get the idle
	// executors.
	Hold time.Duration

	camera  *cameraAccount
	arrived time.Time
	// window is how far apart two frames may arrive and still count as coming from the same camera trigger.
	window time.Duration
}

// Arrive registers a frame with a deadline. The caller must pass the ticket to Finish.
func (f *Fairness) Arrive(camera inspection.CameraName, deadline, now time.Time) Ticket {
	account := f.cameras[camera]
	if account == nil {
		if f.cameras == nil || len(f.cameras) >= maxCameras {
			f.cameras = map[inspection.CameraName]*cameraAccount{}
		}
		account = &cameraAccount{}
		f.cameras[camera] = account
	}
	if f.inFlight == 0 {
		f.leader = account
		f.began = now
		f.holdUntil = now.Add(account.spread)
		account.spread = 0
	}
	f.inFlight++
	t := Ticket{
		Standing: Standing{MissRate: f.missRate, Deficit: account.deficit},
		camera:   account,
		arrived:  now,
		window:   min(time.Duration(triggerShare*float64(deadline.Sub(now))), maxSpread),
	}
	if account.deficit < -1 {
		t.Hold = max(0, min(f.holdUntil.Sub(now), t.window))
	}
	return t
}

// Finish records whether a frame missed its deadline, either because it was dropped or because it finished late.
func (f *Fairness) Finish(t Ticket, missed bool, now time.Time) {
	f.inFlight--
	miss := 0.0
	if missed {
		if t.window <= 0 || now.Sub(t.arrived) < t.window {
			// Do not count this miss. The frame was already too late on arrival, so other cameras did not cause it.
			return
		}
		miss = 1
		if offset := t.arrived.Sub(f.began); offset <= t.window {
			f.leader.spread = max(f.leader.spread, offset)
		}
	}
	// The deficit tracks how many more deadlines this camera has missed than the average camera. Use t.MissRate, the
	// average when the frame arrived, so that the order in which frames finish does not matter.
	t.camera.deficit += miss - t.MissRate - deficitDecay*t.camera.deficit
	t.camera.deficit = max(t.camera.deficit, minDeficit)
	f.missRate += missWeight * (miss - f.missRate)
}
