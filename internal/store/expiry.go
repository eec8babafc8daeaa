package store

import (
	"context"
	"fmt"
	"strconv"

	"github.com/google/uuid"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
)

// ReportEarlierExpiries returns the expiry dates that the recorded order o corrects, and raises an alarm for each date
// with which parts may have passed. Call it once o has taken effect, so that no further part can pass with those dates.
// Calling it again, also for an order that restates o, raises no second alarm.
//
// It first calls `hold` with the last order of each corrected date and with o. That function must put the parts on
// hold, and return the ID of the containment.
//
// The parts are counted outside the order's transaction, because a large lot would hold up the commits of frames.
func (s *Store) ReportEarlierExpiries(
	ctx context.Context,
	o inspection.JobOrder,
	hold func(ctx context.Context, was, now inspection.JobOrder) (containment string, _ error),
) ([]inspection.EarlierExpiry, error) {
	if o.Expiry == "" {
		return nil, nil
	}
	orders, err := s.JobOrdersOf(ctx, o.Line, o.Station, productLookback)
	if err != nil {
		return nil, err
	}
	earlier := o.Corrects(orders)
	for i, e := range earlier {
		if earlier[i].Containment, err = hold(ctx, e.Order, o); err != nil {
			return nil, err
		}
	}
	var alarms []alarm.Alarm
	for i := range earlier {
		e := &earlier[i]
		// If the count fails, the alarm says that the number is unknown, which is better than no alarm.
		if n, err := s.countPassedWith(ctx, e.Order); err == nil {
			e.PassedParts = &n
		}
		if e.PassedParts == nil || *e.PassedParts > 0 {
			alarms = append(alarms, s.expiryAlarm(*e, o))
		}
	}
	if len(alarms) == 0 {
		return earlier, nil
	}
	if err := s.w.transact(ctx, func(t *Tx) error { return t.RecordAlarms(alarms) }); err != nil {
		return nil, fmt.Errorf("store: record the alarm about a corrected expiry: %w", err)
	}
	s.changes.Notify()
	return earlier, nil
}

// countPassedWith counts the parts that have passed with the lot and the expiry of o. If a part was inspected again,
// only its last run counts. A part still counts after a containment has put it on hold.
func (s *Store) countPassedWith(ctx context.Context, o inspection.JobOrder) (n int, err error) {
	d := s.dialect()
	text := "SELECT count(DISTINCT p.n) FROM " + d.Indexed("results r", "results_lot") +
		d.LookupJoin("parts", "p", "p.n = r.part") + `
		WHERE r.lot = $1 AND r.lot <> '' AND r.line = $2 AND r.station = $3 AND r.expiry = $4 AND r.simulated = 0
		AND (p.verdict = 'PASS' OR p.verdict = 'REVIEW' AND r.effective_reason = 'CONTAINED')
		AND p.master = 0 AND (p.replaced = 0 OR p.carrier = 1)`
	err = s.DB().Search(ctx, func(ctx context.Context, q Querier) error {
		n, err = SelectValues[int](text, o.Lot, o.Line, o.Station, o.Expiry).Cancellable(d).First(ctx, q)
		return err
	})
	return n, err
}

func (s *Store) expiryAlarm(e inspection.EarlierExpiry, now inspection.JobOrder) alarm.Alarm {
	was := e.Order
	count, passed := "", "an unknown number of parts"
	if e.PassedParts != nil {
		count = strconv.Itoa(*e.PassedParts)
		passed = count + " of its parts"
	}
	remedy := "no check has verified that date, so find them by the column expiry in the lot's export of results"
	if e.Containment != "" {
		remedy = fmt.Sprintf("they are on hold, so decide them on the review page, or withdraw the holds with "+
			"'assay containments undo %s --reason TEXT'", e.Containment)
	}
	identity := fmt.Appendf(nil, "%q %q expiry %d %d", was.Line, was.Station, was.Count, was.Since)
	return alarm.Alarm{
		ID: uuid.NewSHA1(uuid.Nil, identity).String(),
		Key: alarm.Key{
			Kind:    alarm.ExpiryCorrected,
			Line:    was.Line,
			Station: was.Station,
			Subject: was.Lot + "/" + was.Expiry + "/" + count,
		},
		Message: fmt.Sprintf("the expiry of lot %q was corrected from %s to %s, after %s had passed with the "+
			"earlier date: %s, then acknowledge this alarm", was.Lot, was.Expiry, now.Expiry, passed, remedy),
		RaisedAt: s.WallClock(),
	}
}
