package pipeline

import (
	"fmt"
	"runtime"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Config holds the limits and timing of a Coordinator.
type Config struct {
	// Now dates results. nil means time.Now.
	Now func() time.Time
	// Recorded, if set, is called once for each frame that this node has recorded, after its reply was sent. r has
	// the frame, its judgements and Received, but no ID. It must not block, or keep its arguments after it returns.
	Recorded func(job *inspection.Job, r inspection.Result, image *inspection.Buffer)
	// Answered, if set, is called just before each answer is returned. It must not block, or keep the image.
	Answered func(inspection.Job, inspection.Answer)
	// Challenges knows master parts and stopped stations. nil: there are none.
	Challenges Challenges
	// InSetup reports whether a station is in setup mode now. Every frame asks it, so it must not wait. nil: none is.
	InSetup func(line, station string) bool
	// CutOff says why the node must pass nothing now, or returns "". It must not wait either. nil: it may.
	CutOff func() string
	// Node is the name written into judgements that the coordinator itself makes.
	Node string
	// InFlight is how many frames may be judged at the same time, late ones included: each holds its image bytes.
	// Beyond it a frame is not judged, its image is shed, and it is recorded as the recipe's fallback with reason
	// OVERLOADED.
	InFlight int
	// PoisonAttempts is the delivery attempt, counted from 1, at which an unrecorded frame is no longer judged.
	PoisonAttempts int
	// CommitGroup is the maximum number of entries in one commit.
	CommitGroup int
	// CommitSpacing is the minimum interval between commit starts under load, which keeps group commits large. It
	// applies while the frames being judged number at least Busy, or twice those waiting for the commit. It never
	// delays a frame beyond its deadline, or a lone frame. 0: none.
	CommitSpacing time.Duration
	// Busy is the number of concurrent frames that saturates all processors. From there on, delaying answers does not
	// leave the engine idle. 0: never saturated.
	Busy int
	// CommitQueue is how many writes may wait for the commit before theirs. Beyond it nothing can be recorded in time,
	// and frames are answered by the fallback with recorded=false at once.
	CommitQueue int
	// Unrecorded is how many unrecorded answers are cached, to be recorded when their frames are resent. Each takes
	// about 300 bytes. The oldest is evicted first.
	Unrecorded int
	// CommitReserve is the assumed commit latency until eight commits were measured. An SSD takes 1 to 2 ms, a rotating
	// disk 10 to 30 ms.
	CommitReserve time.Duration
	// ReplyMargin is how long before the deadline the coordinator replies at the latest, to allow for sending. 0: none.
	ReplyMargin time.Duration
	// KeepSimulated keeps the images of simulated frames like real ones. If false, only poison frames are kept.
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

// Validate names the first field that cannot work, with the remedy. Errors are inspection.ErrInvalid.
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
