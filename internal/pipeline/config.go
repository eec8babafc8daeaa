package pipeline

import (
	"fmt"
	"runtime"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Config holds the limits and timing of a Coordinator.
type Config struct {
	// Now returns the time for result timestamps. It defaults to time.Now.
	Now func() time.Time
	// Recorded, if set, is called once for each frame that this node has recorded, after the reply was sent. The result
	// r contains the frame, the judgements and the time of receipt, but no ID. The callback must not block or retain
	// its arguments.
	Recorded func(job *inspection.Job, r inspection.Result, image *inspection.Buffer)
	// Answered, if set, is called just before each answer is returned. It must not block, or keep the image.
	Answered func(inspection.Job, inspection.Answer)
	// IsDuplicate, if set, reports whether a frame that has just been committed is a duplicate. It must not block.
	IsDuplicate func(inspection.FrameKey) bool
	// Challenges provides the state of each station's challenges. It may be nil.
	Challenges Challenges
	// Collects, if set, reports whether a production frame's whole image must be kept for its recipe's collection. It is
	// called before the frame's commit, and must not block.
	Collects func(*inspection.Frame) bool
	// InSetup, if set, reports whether a station is in setup mode. It is called for every frame and must not block.
	InSetup func(line, station string) bool
	// CutOff returns a message if the node is cut off from the database and so may not pass parts, and "" otherwise. It
	// may be nil, and must not block.
	CutOff func() string
	// Excesses, if set, lists the lines that are losing frames because they exceed their share of a device. It is called
	// for each late frame, and must not block.
	Excesses func() []inspection.Excess
	// SharedStore is true if other nodes record frames in the same store.
	SharedStore bool
	// Node is the name written into judgements that the coordinator itself makes.
	Node string
	// InFlight limits how many frames are being judged at once, including frames that are past their deadline. This
	// bounds the memory used for images. Any further frame gets the recipe's fallback verdict with the reason
	// OVERLOADED, and is recorded without its image. A line with less than its share of these frames is exempt; see
	// inspection.HasRoom.
	InFlight int
	// PoisonAttempts is the delivery attempt (counting from 1) from which a node no longer runs the model on a frame.
	// Cameras resend a frame until it is recorded, so a frame that crashes a node would otherwise do so again and
	// again.
	PoisonAttempts int
	// CommitGroup is the maximum number of entries in one commit.
	CommitGroup int
	// CommitSpacing is the minimum time between commits on a busy node, so that each commit covers more frames. Zero
	// disables it. It never delays a lone frame, and never makes a frame late.
	//
	// The node is busy if the number of frames being judged is at least Busy, or at least twice the number waiting to
	// be committed.
	CommitSpacing time.Duration
	// Busy is the number of concurrent frames that keeps all processors busy. With at least this many, CommitSpacing
	// applies, because delaying a commit then leaves no processor idle. Zero disables this rule.
	Busy int
	// CommitQueue is how many writes may queue behind the running commit. When the queue is full, frames immediately
	// get the fallback verdict with recorded=false.
	CommitQueue int
	// Unrecorded is how many answers to remember that were sent but could not be recorded. They are recorded later,
	// when the camera resends the frame. Each takes about 300 bytes, and the oldest is evicted first.
	Unrecorded int
	// CommitReserve is the assumed commit latency until eight commits were measured. An SSD takes 1 to 2 ms, a rotating
	// disk 10 to 30 ms.
	CommitReserve time.Duration
	// ReplyMargin is the time that is reserved before the deadline for sending the reply. It may be 0.
	ReplyMargin time.Duration
	// KeepSimulated stores the images of simulated frames like those of real frames. If it is false, a simulated image
	// is stored only if it is suspected of crashing the node.
	KeepSimulated bool
}

// Default returns the production configuration.
func Default() Config {
	return Config{
		InFlight:       1024,
		PoisonAttempts: 3,
		CommitGroup:    256,
		CommitSpacing:  15 * time.Millisecond,
		Busy:           2 * runtime.NumCPU(), // one running and one queued frame per processor
		CommitQueue:    4096,
		Unrecorded:     16384,
		CommitReserve:  10 * time.Millisecond,
		ReplyMargin:    time.Millisecond,
	}
}

// Validate reports the first invalid field and how to fix it. Its errors wrap inspection.ErrInvalid.
func (c Config) Validate() error {
	for _, f := range [...]struct {
		name       string
		value, min int
	}{
		{"InFlight", c.InFlight, 1},
		{"PoisonAttempts", c.PoisonAttempts, 2},
		{"CommitGroup", c.CommitGroup, 1},
		{"CommitQueue", c.CommitQueue, 1},
		{"Unrecorded", c.Unrecorded, 1},
	} {
		if f.value < f.min {
			return fmt.Errorf("%w: pipeline.Config.%s is %d: give at least %d",
				inspection.ErrInvalid, f.name, f.value, f.min)
		}
	}
	if c.CommitReserve <= 0 {
		return fmt.Errorf("%w: pipeline.Config.CommitReserve is %v: give what a commit lasts at worst, such as 10ms",
			inspection.ErrInvalid, c.CommitReserve)
	}
	if c.ReplyMargin < 0 {
		return fmt.Errorf("%w: pipeline.Config.ReplyMargin is %v: give 0 or more", inspection.ErrInvalid, c.ReplyMargin)
	}
	if c.CommitSpacing < 0 || c.CommitSpacing >= time.Second {
		return fmt.Errorf("%w: pipeline.Config.CommitSpacing is %v: give 0 to a second, such as 15ms",
			inspection.ErrInvalid, c.CommitSpacing)
	}
	if c.Busy < 0 {
		return fmt.Errorf("%w: pipeline.Config.Busy is %d: give 0 or more", inspection.ErrInvalid, c.Busy)
	}
	return nil
}
