package store

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// This file recognises the retry of a repair or a waiver whose caller has given no idempotency key. See
// trace.RetryWindow.

// retrySearchRuns is how many of a serial's newest runs are searched for the repair that a call repeats.
const retrySearchRuns = 256

// retriedRepair returns the ID of the recorded repair of which r is a retry. It returns "" if there is none, or if r
// has an ID of its own.
func (t *Tx) retriedRepair(r trace.Repair) (id string, _ error) {
	if r.ID != "" || t.rules.RepeatsCoverNewFailures {
		return "", nil
	}
	// Search the superseded runs too. A run inherits no repair from a run of another product with the same serial.
	from := t.Dialect().Indexed("parts p", "parts_serial") + " WHERE p.serial = $1 AND p.serial <> '' AND " +
		rowByRow("p.rework IS NOT NULL") + " ORDER BY p.began DESC LIMIT $2"
	runs, err := selectRuns(from, r.Serial, retrySearchRuns).All(t.ctx, t)
	for _, run := range runs {
		if i := slices.IndexFunc(run.Repairs, r.IsRetryOf); i >= 0 {
			return run.Repairs[i].ID, err
		}
	}
	return "", err
}

// refuseRetriedWaiver returns ErrStale if w is the retry of a recorded waiver. That waiver has ended all of the
// station's stops, so w could cover only a newer one.
func (t *Tx) refuseRetriedWaiver(w trace.ChallengeWaiver) error {
	if len(w.ETags) > 0 || t.rules.RepeatsCoverNewFailures {
		return nil
	}
	const identical = "kind = 'resumed' AND taken >= $3 AND detail IN ($4, $5) LIMIT 1"
	since := int64(t.w.monotonic.now().Add(-trace.RetryWindow))
	earlier, err := selectTransitions(identical, w.Line, w.Station, since,
		waiverDetail(w, failedCheck), waiverDetail(w, overdueCheck)).All(t.ctx, t)
	if err != nil || len(earlier) == 0 {
		return err
	}
	return fmt.Errorf(
		"%w: this repeats a waiver of the last %.0f minutes, so it does not cover the challenge that has "+
			"failed or become overdue since: look at 'assay challenges', and then give another reason, or the etags",
		inspection.ErrStale,
		trace.RetryWindow.Minutes(),
	)
}
