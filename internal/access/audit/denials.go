package audit

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// These bound what a flood of denials adds to the log.
const (
	// maxAddresses is how many callers of one minute are counted by their address. Later ones are counted by name.
	maxAddresses = 20
	// maxCallers is how many callers of one minute are counted by name. All later ones share one entry.
	maxCallers = 100
	// maxCalls is how many different calls an entry lists.
	maxCalls = 8
)

const (
	actionDeny     = "access.deny"
	otherAddresses = "other addresses"
	otherCalls     = "other calls"
)

// denials counts refused calls by minute and caller.
type denials struct {
	mu      sync.Mutex
	minutes map[time.Time]map[inspection.Actor]*denial
}

// denial is what one caller was refused in one minute.
type denial struct {
	at    time.Time // of the first
	calls []deniedCall
}

type deniedCall struct {
	call, why string // why is that of the first
	count     int
}

// Deny counts a refused call. It never waits for a disk or a database. The name of who must be one that the node knows,
// and never text that the caller made up: that could be a mistyped password.
func (l *Log) Deny(who inspection.Actor, call, why string) {
	who.Role = cmp.Or(who.Role, inspection.RoleAnonymous)
	l.denials.count(l.cfg.Now(), who, call, why)
}

func (l *Log) minute() time.Time { return minuteOf(l.cfg.Now()) }

func minuteOf(t time.Time) time.Time { return t.UTC().Truncate(time.Minute) }

func (d *denials) count(now time.Time, who inspection.Actor, call, why string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.minutes == nil {
		d.minutes = map[time.Time]map[inspection.Actor]*denial{}
	}
	callers := d.minutes[minuteOf(now)]
	if callers == nil {
		callers = map[inspection.Actor]*denial{}
		d.minutes[minuteOf(now)] = callers
	}
	// Addresses cost an attacker nothing, so they go first: a flood then hides no name.
	if callers[who] == nil && len(callers) >= maxAddresses {
		who.From = otherAddresses
	}
	if callers[who] == nil && len(callers) >= maxCallers {
		who = inspection.Actor{Role: inspection.RoleAnonymous, From: otherAddresses}
	}
	if callers[who] == nil {
		callers[who] = &denial{at: now}
	}
	callers[who].count(call, why)
}

func (d *denial) count(call, why string) {
	i := slices.IndexFunc(d.calls, func(c deniedCall) bool { return c.call == call })
	if i < 0 {
		i = min(len(d.calls), maxCalls)
	}
	if i == len(d.calls) {
		if i == maxCalls {
			call = otherCalls
		}
		d.calls = append(d.calls, deniedCall{call: call, why: inspection.TruncateDetail(why)})
	}
	d.calls[i].count++
}

// take removes the denials of all minutes but one, and returns them as entries. That also covers a clock that is set
// back.
func (d *denials) take(except time.Time) (entries []inspection.AuditEntry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for minute, callers := range d.minutes {
		if minute.Equal(except) {
			continue
		}
		delete(d.minutes, minute)
		for who, denied := range callers {
			entries = append(entries, denied.entry(who))
		}
	}
	slices.SortFunc(entries, func(a, b inspection.AuditEntry) int { return a.At.Compare(b.At) })
	return entries
}

func (d *denial) entry(who inspection.Actor) inspection.AuditEntry {
	e := inspection.AuditEntry{
		Action:  actionDeny,
		Subject: d.calls[0].call,
		Detail:  d.calls[0].why,
		Actor:   who,
		At:      d.at,
	}
	for _, c := range d.calls {
		e.Count += c.count
		e.After += fmt.Sprintf("%d x %s: %s\n", c.count, c.call, c.why)
	}
	return e
}
