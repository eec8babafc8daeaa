package schedule

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// missWeight is the weight of one frame in the EWMA of the miss rate.
	missWeight = 1.0 / 32
	// From contendedRate on, cameras take turns at being refused. From overloadedRate on, so many frames are lost in
	// any order that a fresh frame goes before an old one.
	contendedRate  = 0.01
	overloadedRate = 0.2

	// deficitDecay is the share of a camera's deficit that each of its frames forgets.
	deficitDecay = 1.0 / 256
	// minDeficit keeps a camera that was lucky for a long time from being refused many times in a row.
	minDeficit = -3
	// deficitWorth is what a deficit of one frame counts for in Standing.Preference, in run times.
	deficitWorth = 0.5
	// ampleRuns is the time left, in run times, beyond which more time makes a frame no safer. Without this limit, a
	// long queue of frames with long budgets would expire behind each new arrival.
	ampleRuns = 4

	// The frames of one trigger arrive within triggerShare of their budget, and within maxSpread.
	triggerShare = 0.125
	maxSpread    = 50 * time.Millisecond
	// maxCameras bounds the memory of Fairness, because clients choose the names.
	maxCameras = 4096
)

// Standing says how a frame's node and camera have fared lately. The zero value leaves the order to the deadlines.
type Standing struct {
	MissRate float64 // the share of the node's latest frames that were not judged in time
	Deficit  float64 // how many frames the camera has missed beyond that rate; negative if it has missed fewer
}

// Contended reports whether frames have been missing their deadlines, so that Preference should choose among them.
func (s Standing) Contended() bool { return s.MissRate >= contendedRate }

func (s Standing) overloaded() bool { return s.MissRate >= overloadedRate }

// Preference ranks frames of similar budgets when not all of them can be in time. The highest value goes first. Use one
// Standing for all frames that are compared. deficit is that of a frame's camera, left is the time until the frame's
// deadline, and takes is the time that judging it needs.
//
// An overloaded node prefers the frame with the most time left (adaptive LIFO), because that run survives a delay. A
// node that misses few frames prefers the frame that has just enough time, because later frames may still get a turn.
func (s Standing) Preference(deficit float64, left, enough, takes time.Duration) float64 {
	if s.overloaded() {
		return min(float64(left)/float64(takes), ampleRuns) + deficitWorth*deficit
	}
	return -float64((left-enough).Abs())/float64(takes) + deficitWorth*deficit
}

// SimilarBudgets reports whether two budgets differ by less than a factor of two. Budgets are never exactly equal,
// because each frame has lost another time on its way.
func SimilarBudgets(a, b time.Duration) bool { return a > b/2 && b > a/2 }

// Fairness keeps the accounts by which cameras share missed deadlines evenly, as in deficit round robin. The zero value
// is ready for use. It must not be used by two goroutines at the same time. See docs/adr/0120.
type Fairness struct {
	missRate float64
	cameras  map[inspection.CameraName]*cameraAccount
	inFlight int

	// The current busy period, which began when a frame of leader found the node idle.
	leader           *cameraAccount
	began, holdUntil time.Time
}

type cameraAccount struct {
	deficit float64
	// spread is from the last busy period that this camera began. It says how much later a frame of the same trigger
	// arrived that then missed its deadline. It is 0 if there was no such frame.
	spread time.Duration
}

// Ticket stands for one frame between Fairness.Arrive and Fairness.Finish.
type Ticket struct {
	Standing
	// Hold is how long the frame must wait before it is queued. Cameras that are triggered together tend to arrive in
	// the same order, so the first ones would always find an idle executor and never be refused.
	Hold time.Duration

	camera  *cameraAccount
	arrived time.Time
	window  time.Duration // in which the frames of one trigger arrive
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

// Finish records whether a frame has missed its deadline, by a refusal or by a late run.
func (f *Fairness) Finish(t Ticket, missed bool, now time.Time) {
	f.inFlight--
	miss := 0.0
	if missed {
		if t.window <= 0 || now.Sub(t.arrived) < t.window {
			return // the frame was hopeless when it arrived, so no other camera has taken its place
		}
		miss = 1
		if offset := t.arrived.Sub(f.began); offset <= t.window {
			f.leader.spread = max(f.leader.spread, offset)
		}
	}
	// The rate at the arrival is the same for all frames of a trigger, whichever of them finishes first.
	t.camera.deficit += miss - t.MissRate - deficitDecay*t.camera.deficit
	t.camera.deficit = max(t.camera.deficit, minDeficit)
	f.missRate += missWeight * (miss - f.missRate)
}
