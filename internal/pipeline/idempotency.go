package pipeline

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

var errKeyReused = fmt.Errorf("the idempotency key %w", inspection.ErrExists)

// checkRepeatedCall returns errKeyReused if `repeat` came in a unary call, and is not the same frame as `first`, which
// has the same key. The checksums are those of the two images.
func checkRepeatedCall(repeat *inspection.Frame, checksum string, first *inspection.Frame, firstChecksum string) error {
	var difference string
	switch {
	case !repeat.Key.IsCall():
		return nil
	case firstChecksum != "" && checksum != firstChecksum:
		difference = "another image"
	case repeat.Recipe != first.Recipe:
		difference = "another recipe"
	// A repeat without a serial matches any serial, because the first frame may have got its serial from a code in the
	// image, or from the MES.
	case repeat.Identity().Serial != "" && repeat.Serial != first.Serial:
		difference = "another serial"
	// A simulated frame skips checks such as the camera's settings, so its PASS must not answer for a real part.
	case first.Simulated && !first.IsSetup() && !repeat.Simulated:
		difference = "a simulated image"
	default:
		return nil
	}
	return fmt.Errorf("%w for %s: give each new call a key of its own", errKeyReused, difference)
}

// checkAgainstRecord is like checkRepeatedCall, but compares f with the result that is recorded under f's key.
func checkAgainstRecord(f *inFlightFrame, rec inspection.Result) error {
	// The record shows setup mode only in its judgements.
	isSetup := func(j inspection.Judgement) bool { return j.Reason == inspection.ReasonSetup }
	if slices.ContainsFunc(rec.Judgements, isSetup) {
		rec.Frame.Capture.ModeAtCapture = inspection.CapturedInSetup
	}
	return checkRepeatedCall(&f.job.Frame, f.xxh128, &rec.Frame, rec.Image.XXH128)
}

// checkRaceForKey returns errKeyReused if another node recorded a different frame under f's idempotency key while this
// node was judging f. Call it after f's commit, because only the order of the commits decides which frame came first.
func (c *Coordinator) checkRaceForKey(f *inFlightFrame) error {
	if !c.cfg.SharedStore || !f.job.HasIdempotencyKey {
		return nil
	}
	rec, err := c.store.Lookup(c.storeCtx, f.job.Frame.Key)
	if err != nil {
		return nil //nolint:nilerr // The frame is committed, and the store records a conflict if the images differ.
	}
	return checkAgainstRecord(f, rec)
}

// refuseReusedKey ends an in-flight frame whose key belongs to another frame. Unlike abandon, it discards any fallback
// verdicts that were sent for f, because they would otherwise be recorded against that other frame.
func (c *Coordinator) refuseReusedKey(f *inFlightFrame, err error) {
	c.metrics.conflicts.Inc()
	f.err = err
	for ended := false; !ended; {
		_, ended = f.takeAnnouncements()
	}
	c.finish(f)
}
