package inspection

import (
	"context"
	"time"
)

// Priority says how urgently a job is scheduled. The zero value is PriorityLine.
type Priority uint8

// The priorities, from highest to lowest.
const (
	PriorityLine Priority = iota // a part on a line is waiting for this verdict
	// PriorityBulk is for work that no part is waiting for: re-inspecting stored images, simulated frames, and raw
	// tensors from clients. Such a job gives way to other jobs unless it has a deadline.
	PriorityBulk
	PriorityBackground // PriorityBackground is for warming up and profiling models, and for judging frames again.
)

var classNames = [...]string{
	PriorityLine:       "line",
	PriorityBulk:       "bulk",
	PriorityBackground: "background",
}

// String returns the priority's name.
func (p Priority) String() string { return enumName(classNames[:], uint8(p), "Class") }

// Job is a frame with everything needed to judge it. Recipe and Model are looked up when the frame arrives, so
// activating another version later does not affect the job.
type Job struct {
	Frame    Frame
	Recipe   *Recipe
	Model    ModelRef
	Priority Priority
	Origin   Origin
	Received time.Time // Received is when the frame's last byte arrived, by the monotonic clock.
	// Deadline is when the verdict must be sent, by the monotonic clock. Zero means no deadline.
	Deadline time.Time
	// OrderDoubt explains why the frame's recipe may not match the station's job order. If it is set, the frame is not
	// judged.
	OrderDoubt string
	Repeated   bool // Repeated is true if the image equals the camera's previous image. See package frozen.
	// Sighting says what else the receiving node knows about the camera's previous images.
	Sighting Sighting
	// ArmDoubt, if not empty, is a reason to doubt that the frame shows the part that the PLC requested. Such a frame
	// is not judged.
	ArmDoubt string
	// Trial collects extra details when a user tries out a recipe. It is nil in production. It is filled in only if the
	// job runs on this node.
	Trial *Trial

	// WrongSettings explains how the camera's settings differed from those that the recipe requires. If it is set, the
	// frame is not judged.
	WrongSettings string
	// Invalid is a fault of the request that the receiving node has noticed, and wraps ErrImage or ErrInvalid. If it is
	// set, the frame is recorded as UNDETERMINED.
	Invalid error
	// HasIdempotencyKey is true if the frame came in a unary call whose sender chose the frame's key. Another node may
	// then be receiving the same key.
	HasIdempotencyKey bool
	// FreeRunning is true if the frame's camera has said that it has no trigger.
	FreeRunning bool
}

// Sighting describes a frame's place in a streak, which is a series of identical images from one camera. Most streaks
// consist of one frame.
type Sighting struct {
	// Serial is the serial that the frame's sender stated. A serial from a PLC or from the image does not appear here.
	Serial string
	// SameAsFirst is true if the frame has the stated serial and the view of its streak's first frame.
	SameAsFirst bool
	// FollowsUnseen is true if this node did not see the frame directly before the streak, for example because the
	// camera has just connected. Only the store then knows the previous image.
	FollowsUnseen bool
}

// RecordedImage identifies the image of a recorded frame. The zero value means that there is no such frame.
type RecordedImage struct {
	XXH128    string
	Serial    string
	View      string
	Simulated bool
}

// WatchesRepeats reports whether the node notes the frame's image, in order to detect a frozen camera. Simulated frames
// are exempt, because evaluations and load tests reuse images and affect no real part.
func (j *Job) WatchesRepeats() bool {
	return j.Recipe != nil && !j.Recipe.Image.AllowRepeated && !j.Frame.Simulated
}

// RefusesRepeats reports whether the frame is suspect if its image equals the camera's previous one. A deliberate
// repeat is not, unless the recipe states refuse_repeated: true.
func (j *Job) RefusesRepeats() bool {
	return j.WatchesRepeats() && (j.Recipe.Image.RefuseRepeated || !j.Frame.DeliberateRepeat)
}

// Inspector judges a frame. It is implemented by the local engine, by the client for a peer node, and by the router
// that chooses between them.
//
// Inspect returns a judgement, or an error that wraps one of this package's sentinel errors. It never returns PASS
// together with an error. Cancelling ctx aborts the call, but the deadline comes from Job.Deadline. To use the image
// after returning, an implementation must call Buffer.Ref.
type Inspector interface {
	Inspect(ctx context.Context, job Job) (Judgement, error)
}

// Forecast predicts the latency of a frame that arrives now. The zero value means unknown.
type Forecast struct {
	Wait  time.Duration // queue time
	Takes time.Duration // processing time
	Each  time.Duration // Each is how much longer the wait becomes for each further frame of this kind.
	// LimitsGuests is true if the node's own lines cannot wait for a run of this frame. The node then accepts only
	// GuestRoom further frames with OriginGuest. Both are set only in the forecast for a forwarded frame.
	LimitsGuests bool
	GuestRoom    int
}

// WithGuestLimitOf returns f with the stricter of the two forecasts' limits on guests.
func (f Forecast) WithGuestLimitOf(other Forecast) Forecast {
	if other.LimitsGuests && (!f.LimitsGuests || other.GuestRoom < f.GuestRoom) {
		f.LimitsGuests = true
		f.GuestRoom = other.GuestRoom
	}
	return f
}

// Known reports whether there is a forecast at all.
func (f Forecast) Known() bool { return f.Takes > 0 }

// Done returns the total predicted latency.
func (f Forecast) Done() time.Duration { return f.Wait + f.Takes }

// Reduction is the result of preparing a frame for another node, without running a model.
type Reduction struct {
	// Image contains only the pixels that the recipe's models see, in FormatReduced. It is nil if Judgement is set.
	Image []byte
	// Judgement is set if no model needs to see the frame, because its part is missing.
	Judgement *Judgement
	Timings   Timings // Timings has the time spent on waiting, decoding, locating and resizing.
}

// NetworkLink is the network connection from this node to another node.
type NetworkLink struct {
	Node              string  // Node is the name of the other node.
	MegabitsPerSecond float64 // MegabitsPerSecond is the measured rate towards that node.
}

// Evidence adds a judgement to a frame that is already recorded. It is used for judgements that arrive late or twice.
type Evidence interface {
	Append(ctx context.Context, key FrameKey, j Judgement) error
}
