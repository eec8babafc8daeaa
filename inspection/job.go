package inspection

import (
	"context"
	"time"
)

// Class orders jobs by weight in a scheduler. The zero value is ClassLine: a part is waiting.
type Class uint8

// The classes, from the heaviest to the lightest.
const (
	ClassLine       Class = iota // a part on a line is waiting for this verdict
	ClassBulk                    // simulated frames: eval, replay, benchmark
	ClassBackground              // warm-up, measuring, re-judging
)

var classNames = [...]string{ClassLine: "line", ClassBulk: "bulk", ClassBackground: "background"}

// String returns the class's name.
func (c Class) String() string { return enumName(classNames[:], uint8(c), "Class") }

// Job is a frame with everything that its judging needs, resolved once at the door: Recipe is the revision that rules
// and Model the version that it named then, so that a switch in mid-flight changes nothing for this frame.
type Job struct {
	Frame      Frame
	Recipe     *Recipe
	Model      ModelRef
	Class      Class
	Received   time.Time // monotonic: when the last byte was here
	Deadline   time.Time // monotonic: when the verdict must be out; zero means never
	OrderDoubt string    // why nobody knows which job order's recipe applies; then the frame is not judged
	Repeated   bool      // the image is the camera's last one from before this node was started
}

// Inspector judges a frame. The engine, the router and a peer are Inspectors, each may hold the next. Inspect returns
// when the judgement is there, or an error that wraps one of this package's sentinels; an error never travels with a
// PASS. ctx means abort; the job's Deadline is its own field. The frame's image bytes are the caller's: an inspector
// that uses them after it returned must have taken a reference.
type Inspector interface {
	Inspect(ctx context.Context, job Job) (Judgement, error)
}

// Forecast says when a frame would be judged if it came now. The zero value: that is not known yet.
type Forecast struct {
	Wait  time.Duration // until a thread begins with it
	Takes time.Duration // from then until its judgement is there
	Each  time.Duration // by how much each further frame like it makes the next one wait
}

// Known reports whether there is a forecast at all.
func (f Forecast) Known() bool { return f.Takes > 0 }

// Done returns how long it is until the judgement is there.
func (f Forecast) Done() time.Duration { return f.Wait + f.Takes }

// Evidence takes judgements of frames that are recorded already: late ones, a second node's, a shadow model's.
type Evidence interface {
	Append(ctx context.Context, key FrameKey, j Judgement) error
}
