package pipeline

import (
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// IdentifyTimeout is how long after its receipt a frame's record waits for the serial in its image.
const IdentifyTimeout = 10 * time.Second

// awaitsSerial reports whether only a frame's image can say which part it shows.
func awaitsSerial(job *inspection.Job) bool {
	return job.Recipe.ReadsSerial(job.Frame.View) && job.Frame.Identity().Serial == "" && !job.Frame.Simulated
}

// identify returns what the codes in a frame say about its part. j and late are the results of judge, and stillLate
// replaces late.
//
// A frame that missed its deadline must count against its part, or an earlier PASS of that part would stand. So if
// only the image has the serial, the record waits for the engine. The reply does not: it is the fallback.
func (c *Coordinator) identify(
	f *inFlightFrame,
	j *inspection.Judgement,
	late <-chan struct{},
) (read inspection.Identity, stillLate <-chan struct{}) {
	if f.identified == nil || f.engineDone == nil || j.Source != inspection.SourceFallback || len(j.Codes) > 0 {
		return j.ReadIdentity(), late
	}
	deadline := f.job.Received.Add(IdentifyTimeout)
	by := c.timerAt(deadline)
	defer by.stop()
	for again := false; ; again = true {
		select {
		case <-f.engineDone:
		case <-by.c:
			return inspection.Identity{}, late
		}
		if again || !errors.Is(f.engineResult.err, inspection.ErrDeadline) {
			return f.engineResult.judgement.ReadIdentity(), late
		}
		// The engine has dropped the frame. In a lower class, it delays no frame that can still be in time.
		late = c.startInspect(f, max(f.job.Class, inspection.ClassBulk), deadline)
	}
}

// withIdentity returns the frame with the serial and the lot that were read, where it states none.
func withIdentity(frame *inspection.Frame, read inspection.Identity) (_ *inspection.Frame, serialRead bool) {
	if read == (inspection.Identity{}) {
		return frame, false
	}
	known := *frame
	if read.Serial != "" && frame.Identity().Serial == "" {
		known.Serial = read.Serial
		serialRead = true
	}
	if known.Lot == "" {
		known.Lot = read.Lot
	}
	return &known, serialRead
}
