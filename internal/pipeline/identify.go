package pipeline

import (
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// IdentifyTimeout limits how long a frame's commit waits for the serial number to be read from the image. It is
// measured from the frame's receipt.
const IdentifyTimeout = 10 * time.Second

// awaitsSerial reports whether a frame arrived without a serial, and its recipe reads the serial from the image.
func awaitsSerial(job *inspection.Job) bool {
	return job.Recipe.ReadsSerial(job.Frame.View) && job.Frame.Identity().Serial == "" && !job.Frame.Simulated
}

// identify returns the serial and lot number read from the barcodes in a frame's image.
//
// It waits for the inspector even after the frame's deadline. If the frame were recorded without its serial, the part
// could pass on the strength of an earlier result. The wait does not delay the fallback reply to the camera.
//
// The arguments j and late come from c.judge. Because identify may run the inspector again, the caller must use stillLate
// instead of late afterwards.
func (c *Coordinator) identify(
	f *inFlightFrame,
	j *inspection.Judgement,
	late <-chan struct{},
) (read inspection.Identity, stillLate <-chan struct{}) {
	if f.identified == nil || f.inspectorDone == nil || j.Source != inspection.SourceFallback || len(j.Codes) > 0 {
		return j.ReadIdentity(), late
	}
	deadline := f.job.Received.Add(IdentifyTimeout)
	by := c.timerAt(deadline)
	defer by.stop()
	for again := false; ; again = true {
		select {
		case <-f.inspectorDone:
		case <-by.c:
			return inspection.Identity{}, late
		}
		if again || !errors.Is(f.inspectorResult.err, inspection.ErrDeadline) {
			return f.inspectorResult.judgement.ReadIdentity(), late
		}
		// The inspector dropped the frame at its deadline. Run it again at a low priority, so that it does not delay
		// urgent frames.
		late = c.startInspect(f, max(f.job.Priority, inspection.PriorityBulk), deadline)
	}
}

// withIdentity returns frame with any empty Serial or Lot filled in from `read`, which was read from codes in the
// image. The original frame is not modified.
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
