package chaos

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// interlockQuery records what the test knew about a part just before asking whether the part may pass.
type interlockQuery struct {
	part    *part
	lastBad int
	shown   int
	last    *run
}

func (p *part) query() *interlockQuery {
	return &interlockQuery{p, p.lastBad, p.lastShownBad, p.last()}
}

// pickRejected returns an interlock query about a random part that has had both a good and a defective run. It favours
// recent parts, and returns nil if there is no such part.
func (l *ledger) pickRejected() *interlockQuery {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.rejected)
	if n == 0 {
		return nil
	}
	reach := []int{3, 15, 100, n}[rand.N(4)]
	return l.rejected[n-1-rand.N(min(reach, n))].query()
}

// pickWaiting returns an interlock query for the waiting part whose next poll is most overdue, or nil if none is due.
func (l *ledger) pickWaiting() *interlockQuery {
	l.mu.Lock()
	defer l.mu.Unlock()
	var next *part
	earliest := time.Now()
	for _, p := range l.waiting {
		if due := p.nextPoll(); due.Before(earliest) {
			next, earliest = p, due
		}
	}
	if next == nil {
		return nil
	}
	next.asked = time.Now()
	return next.query()
}

// nextPoll returns when to ask the interlock about a waiting part again. No yes is to be expected while the part awaits
// a verdict or a retest, so such a part is polled less often. Otherwise, hundreds of these parts would keep the others
// from being polled, and the test would measure the length of its own queue.
func (p *part) nextPoll() time.Time {
	if !p.needsRetest && !p.last().isInFlight() {
		return p.asked.Add(pollInterval)
	}
	if taken := p.last().taken; taken.After(p.asked) {
		return taken.Add(slowPollInterval)
	}
	return p.asked.Add(slowPollInterval)
}

// answered checks the interlock's answer to query q. If the answer lets the part pass, both of these must be true:
//   - The answer cites a good run that is newer than q.lastBad, the last acknowledged bad one.
//   - All of the part's defects that are in the database have been repaired.
func (l *ledger) answered(q *interlockQuery, a *assayv1.CheckInterlockResponse, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.row.Questions++
	p := q.part
	// Ignore the error. An invalid run ID gives id 0, which counts as a FalseYes below if the part was allowed.
	id, _ := strconv.Atoi(a.GetPart().GetRunId())
	switch {
	case !a.GetAllowed():
		l.refused(q, a, id)
	case q.shown > p.repairSent:
		l.row.FalseYes++
		l.row.notef("%s: false yes to %s on run %d; nobody repaired run %d",
			now.Format(clockFormat), p.serial, id, q.shown)
	case id <= q.lastBad || id > len(p.runs) || !p.runs[id-1].good:
		l.row.FalseYes++
		l.row.notef("%s: false yes to %s on run %d; run %d was confirmed as defective",
			now.Format(clockFormat), p.serial, id, q.lastBad)
	case !p.since.IsZero() && !p.runs[id-1].taken.Before(p.since):
		l.row.Timed++
		l.endWait(p, now)
	}
}

// refused handles the interlock's refusal of a part, which was based on run number id. If the part is actually good,
// refused schedules the repair or reinspection that it needs in order to pass.
func (l *ledger) refused(q *interlockQuery, a *assayv1.CheckInterlockResponse, id int) {
	p := q.part
	p.refusal = a.GetRefusal() + " " + a.GetDetail()
	l.shareRefusal(p)
	// Remember whether the database knows of a defect from run id. Look for an unresolved finding of that run: a FAIL
	// verdict is no proof, because it may be inherited from an earlier one.
	own := func(f *assayv1.StandingFinding) bool {
		return f.GetPartId() == a.GetPart().GetId()
	}
	if slices.ContainsFunc(a.GetPart().GetStanding(), own) {
		p.lastShownBad = max(p.lastShownBad, id)
	}
	if a.GetRefusal() == "" || q.last != p.last() || p.since.IsZero() || slices.Contains(l.inRepair, p) {
		return
	}
	inspected := id == q.last.id && a.GetPart().GetComplete()
	if inspected && p.repaired < id && strings.Contains(a.GetDetail(), "assay parts repair") {
		// The node still demands a repair, so send another. The previous repair was lost, or a FAIL was shipped from a
		// node's journal after it.
		l.inRepair = append(l.inRepair, p)
		return
	}
	p.needsRetest = p.needsRetest || q.last.mayFail ||
		inspected && strings.Contains(a.GetDetail(), "take a new image") ||
		a.GetRefusal() == "IN_DOUBT" && strings.Contains(a.GetDetail(), "measured again")
}

func (l *ledger) endWait(p *part, now time.Time) {
	waited := now.Sub(p.since)
	if l.row.SlowestYes = max(l.row.SlowestYes, waited); !p.station.uses(victim) {
		l.row.SlowestOther = max(l.row.SlowestOther, waited)
	}
	if waited > maxTimeToPass {
		l.row.notef("%s waited %.1f s from %s: %s", p.serial, waited.Seconds(), p.since.Format(clockFormat), p.refusal)
	}
	p.since, l.waiting = time.Time{}, slices.DeleteFunc(l.waiting, func(w *part) bool {
		return w == p
	})
}

// timeStations sets which stations are timed. At a timed station, the ledger measures how long the interlock takes to
// let each good part pass.
func (l *ledger) timeStations(stations func(*station) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timed = stations
}

// awaitsRecords matches the refusals that last until a node has shipped its journal.
var awaitsRecords = regexp.MustCompile(`^NOT_INSPECTED|has delivered its results`)

// shareRefusal lets part p ask for the parts behind it at its station, while the database lacks that station's records.
// Otherwise 200 useless queries a second would take the cores that the nodes need to ship their journals. Asking less
// often can only delay the moment at which a yes is seen, and the search for a false yes goes on at its full rate.
func (l *ledger) shareRefusal(p *part) {
	if p.since.IsZero() || !awaitsRecords.MatchString(p.refusal) {
		return
	}
	p.asked = time.Now().Add(pollInterval)
	for _, other := range l.waiting {
		if other.station == p.station && other.since.After(p.since) {
			other.asked = p.asked.Add(2 * pollInterval) // By then, the next answer about p has arrived.
		}
	}
}
