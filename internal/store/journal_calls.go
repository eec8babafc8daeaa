package store

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// This file contains the rules for unary calls in a cluster. See ADR 0028.
//
// A node admits a call only while it has its lease, and answers the call only when the result is in the database. So
// when a node is lost, the other nodes know that it has judged no image that arrived after its lease had expired.

// callPause is how long a node goes on refusing calls after it has regained its lease. The calls that waited in the
// sockets of a frozen node are read during this time. They would otherwise count as new images, because a call has no
// clock reading that reveals its delay.
const callPause = 500 * time.Millisecond

// unboundedDoubt stands for "all runs" where an Instant says up to when runs are in doubt.
const unboundedDoubt = inspection.Instant(math.MaxInt64)

var (
	errCallWithoutLease = fmt.Errorf(
		"%w: this node has lost contact with the shared database, so the image was not inspected: repeat the call, "+
			"if possible at another node; 'assay status' says what is wrong with this one", inspection.ErrNotReady)
	errCallNotShipped = fmt.Errorf("%w: this node has lost the shared database during the call", inspection.ErrNotReady)
)

// AdmitCall returns an error that wraps ErrNotReady unless this node has had its lease from `began`, when a unary call
// began to arrive, until now. Call it after the frame has got its time of receipt, and before the frame is judged.
func (j *Journal) AdmitCall(began time.Time) error {
	last, err := j.holders.current()
	hasLapsed := last.steadySince != last.first
	arrival := j.store.CaptureTime(inspection.Capture{Received: began}).Taken
	if err != nil || hasLapsed && arrival < last.steadySince.Add(callPause) {
		return errCallWithoutLease
	}
	return nil
}

func hasCall(entries []inspection.Entry) bool {
	return slices.ContainsFunc(entries, func(e inspection.Entry) bool { return e.Key.IsCall() })
}

// doubtUntil says which runs at r's station are in doubt while r's node, `holder`, has no lease. These are the runs that
// began up to the returned instant, because that node may have a later image of their parts.
func (r registration) doubtUntil(holder journalRow) inspection.Instant {
	switch {
	case r.moved != 0:
		return r.moved
	case r.conn.Key.IsCall() && omitted("call-marks"):
		return 0
	case r.conn.Key.IsCall():
		return holder.expires.Add(leaseMargin)
	}
	return unboundedDoubt
}

// generationSuffix returns the end of a generation ID, which names the PostgreSQL timeline that the transaction is
// connected to. The suffix stays the same across a restart of the database, and changes at a failover.
func (t *Tx) generationSuffix() string {
	at := t.serverPosition()
	return fmt.Sprintf("@%d/%d", at.System, at.TimelineID)
}

// doubtCallsAfterFailover must be called when the generation `previous` ends. After a failover, a node may still renew
// its lease at the old primary, and take calls there. The new primary then does not know when that lease expires. So the
// stations that called such a node stay in doubt until the node is back and registers its cameras anew.
//
// A node is exempt if another node was still renewing its lease at the old primary after the first node's lease had
// expired.
func (t *Tx) doubtCallsAfterFailover(previous string) error {
	if strings.HasSuffix(previous, t.generationSuffix()) {
		return nil
	}
	_, err := t.Exec(`UPDATE registrations SET moved = $1 WHERE session = $2
		AND journal IN (SELECT id FROM journals WHERE expires >= (SELECT max(renewed) FROM journals))`,
		int64(unboundedDoubt), inspection.CameraName{}.CallKey("").ConnectionKey().Session)
	return err
}
