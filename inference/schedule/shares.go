package schedule

import (
	"math"
	"slices"
	"time"
)

const (
	// burstAllowance is how long a line that has been within its share may use the whole resource ahead of a line that
	// is above its share. It lets all tiles or cameras of one part finish at full speed.
	burstAllowance = 5 * time.Second
	// debtTolerance is the difference below which two debts count as equal. It is measured in time of the whole resource.
	debtTolerance = burstAllowance / 10
	// maxLines limits the number of accounts, because clients can send arbitrary names of lines.
	maxLines = 1024
	// lineMemory is how long an account is kept after its line's last frame. It outlasts a break between two shifts.
	lineMemory = time.Hour
	// rateWindow is the time constant of a Rate.
	rateWindow = 4 * time.Second
)

// Shares divides a resource between production lines by max-min fairness: lines that want more than the resource has
// get equal shares, and what one line leaves unused goes to the others. The resource consists of equal units, such as a
// device's executors or a semaphore's slots. Shares is not safe for concurrent use. See docs/adr/0009.
//
// Each line has a debt, which grows while the line holds units. The line with the lowest debt has precedence, as in
// fair queueing. All debts are forgiven at the rate that a further line could get: the unused part of the resource, but
// at least an equal share. And no debt exceeds burstAllowance, because what a line uses beyond that is subtracted from
// the debts of the others. For example, beside a line that would fill the resource, a line that needs 40 % of it soon
// has no debt, because the first line gets 60 %.
type Shares struct {
	units    float64
	accounts map[string]*Account
	// active lists the accounts that hold units, have a debt, or have asked for the resource within rateWindow.
	active  []*Account
	highest float64 // highest is the highest debt.
	updated time.Time
}

// Account is one production line's use of a resource.
type Account struct {
	Line string

	debt float64 // debt is measured in seconds of the whole resource.
	// held is how many units the line holds now, and charged is how many of them add to its debt.
	held, charged float64
	holds         int // holds counts the calls of Shares.Hold that have not been undone.
	isActive      bool
	used          float64 // used is the line's total use, in seconds of the whole resource.
	part          Rate
	seen          time.Time // seen is when the line last asked for the resource.

	// demand measures what the line asks for, and asksForMore is true if that is more than an equal share.
	demand      Rate
	asksForMore bool

	waiting int
	// losing is true from the loss of a waiting frame until the line has caught up. lostLately is true if a frame has
	// been lost since the line was last served.
	losing, lostLately bool

	// The remaining fields belong to the Queue and its arbiter.
	rank    int // rank is the line's place in the order of precedence, from 0. See arbiter.rankLines.
	guests  int // guests counts the waiting samples that could be in time on another node.
	running int // running counts the samples in running batches.
	local   localNeeds
}

// NewShares returns the accounts of a resource with the given number of units, which must be at least 1.
func NewShares(units int) *Shares {
	return &Shares{units: float64(units), accounts: map[string]*Account{}}
}

// Account returns a line's account, and creates the account if the line is new. If too many lines are known, all
// further lines share one account with an empty name.
func (s *Shares) Account(line string, now time.Time) *Account {
	a := s.accounts[line]
	if a == nil {
		for name, old := range s.accounts {
			unused := !old.isActive && old.waiting == 0
			if age := now.Sub(
				old.seen,
			); unused &&
				(age > lineMemory || len(s.accounts) >= maxLines && age > rateWindow) {
				delete(s.accounts, name)
			}
		}
		if len(s.accounts) >= maxLines && line != "" {
			return s.Account("", now)
		}
		a = &Account{Line: line}
		s.accounts[line] = a
	}
	a.seen = now
	s.activate(a, now)
	return a
}

func (s *Shares) activate(a *Account, now time.Time) {
	if !a.isActive {
		s.Advance(now)
		a.isActive = true
		s.active = append(s.active, a)
	}
}

// furtherShare returns the fraction of the resource that one further line would be sure to get.
func (s *Shares) furtherShare() float64 { return 1 / float64(len(s.active)+1) }

// Advance brings the debts up to date. Call it before comparing accounts.
func (s *Shares) Advance(now time.Time) {
	elapsed := now.Sub(s.updated).Seconds() / s.units
	if elapsed <= 0 {
		return
	}
	unused := s.units
	for _, a := range s.active {
		unused -= a.charged
	}
	forgiven := max(unused, s.units*s.furtherShare())
	s.highest = 0
	for _, a := range s.active {
		a.debt += (a.charged - forgiven) * elapsed
		s.highest = max(s.highest, a.debt)
		if a.holds > 0 {
			a.used += a.held * elapsed
			a.part.addOver(a.held/s.units, s.updated, now)
		}
	}
	excess := max(s.highest-burstAllowance.Seconds(), 0)
	s.highest -= excess
	s.active = slices.DeleteFunc(s.active, func(a *Account) bool {
		a.debt = max(a.debt-excess, 0)
		a.isActive = a.debt > 0 || a.holds > 0 || now.Sub(a.seen) < rateWindow
		return !a.isActive
	})
	s.updated = now
}

// Hold records that a line starts to use some units, of which `charged` add to its debt. Call Release with the same
// numbers when that use ends.
func (s *Shares) Hold(a *Account, units, charged float64, now time.Time) {
	s.Advance(now)
	a.holds++
	a.held += units
	a.charged += charged
	s.activate(a, now)
}

// Release undoes one call of Hold.
func (s *Shares) Release(a *Account, units, charged float64, now time.Time) {
	s.Advance(now)
	a.holds--
	a.held -= units
	a.charged -= charged
	if a.holds == 0 { // Discard the rounding errors.
		a.held = 0
		a.charged = 0
	}
}

// Enqueue records that one of the line's frames or samples starts to wait. End that wait with Serve, Lose or Cancel.
func (a *Account) Enqueue() { a.waiting++ }

// Serve records that n waiting frames or samples have got the resource.
func (a *Account) Serve(n int) {
	a.waiting -= n
	a.losing = a.losing && (a.waiting > 0 || a.lostLately)
	a.lostLately = false
}

// Lose records that a waiting frame or sample can no longer be in time.
func (a *Account) Lose() {
	a.waiting--
	a.losing = true
	a.lostLately = true
}

// Cancel records that a waiting frame or sample is no longer wanted.
func (a *Account) Cancel() { a.waiting-- }

// Precedes reports whether line a has a lower debt than line b, and so should be served first.
func (a *Account) Precedes(b *Account) bool { return a.debt < b.debt }

// Above reports whether a line is above its share. That is a line whose debt is considerable, and about the highest. If
// the line is losing frames, either sign is enough, and so is a demand for more than an equal share. A flood is thus
// noticed within its first frames, even if its debt is still far below that of an earlier flood.
func (s *Shares) Above(a *Account) bool {
	isHighest := a.debt > s.highest-debtTolerance.Seconds()
	isConsiderable := a.debt >= debtTolerance.Seconds()
	return isHighest && isConsiderable || a.losing && (isHighest || isConsiderable || a.asksForMore)
}

// noteDemand records that a line asks for some time of the whole resource, in seconds.
func (s *Shares) noteDemand(a *Account, seconds float64, now time.Time) {
	a.demand.Add(seconds, now)
	a.asksForMore = a.demand.PerSecond(now)*float64(len(s.active)) > 1
}

// MayExceed reports whether a line should get a unit although all units are in use, if the resource allows that. A line
// within its share should, if it holds no unit yet, or if lines above their share hold some of the units.
func (s *Shares) MayExceed(a *Account) bool {
	withinShares := 0.0
	for _, other := range s.active {
		if !s.Above(other) {
			withinShares += other.held
		}
	}
	return !s.Above(a) && (a.holds == 0 || withinShares < s.units)
}

// leftFor returns the fraction of the resource that line a can expect, if the other lines go on as they do now.
func (s *Shares) leftFor(a *Account, now time.Time) float64 {
	left, lines := 1.0, 1.0
	for _, other := range s.accounts {
		if other != a && now.Sub(other.seen) < rateWindow {
			left -= other.part.PerSecond(now)
			lines++
		}
	}
	return max(left, 1/lines)
}

// Use is one line's use of a resource.
type Use struct {
	Line string
	// Total is how long the line has used the whole resource. If the line holds one of four units for 2 s, Total grows
	// by 0.5 s.
	Total time.Duration
	Part  float64 // Part is the fraction of the resource that the line has used in the last few seconds.
	// Exceeds is true if the line is above its share, and another line has asked for the resource in
	// the last minute.
	Exceeds bool
}

// Uses returns each known line's use of the resource, in no particular order.
func (s *Shares) Uses(now time.Time) []Use {
	s.Advance(now)
	isRecent := func(a *Account) bool { return now.Sub(a.seen) < time.Minute }
	recent := 0
	for _, a := range s.accounts {
		if isRecent(a) {
			recent++
		}
	}
	uses := make([]Use, 0, len(s.accounts))
	for _, a := range s.accounts {
		uses = append(uses, Use{
			Line:    a.Line,
			Total:   time.Duration(a.used * float64(time.Second)),
			Part:    a.part.PerSecond(now),
			Exceeds: recent > 1 && isRecent(a) && s.Above(a) && a.part.PerSecond(now) > s.furtherShare(),
		})
	}
	return uses
}

// Rate measures how much happens in a second, as an exponentially weighted average over the last few seconds. The zero
// value is ready for use.
type Rate struct {
	sum float64
	// since is the start of the present activity. The average leaves out the quiet time before it.
	since, updated time.Time
}

// Add records an event of the given size.
func (r *Rate) Add(size float64, now time.Time) {
	r.decay(now, now)
	r.sum += size
}

// addOver records a steady rate that lasted from `from` until now.
func (r *Rate) addOver(perSecond float64, from, now time.Time) {
	r.decay(from, now)
	r.sum += perSecond * weightedSeconds(now.Sub(from))
}

func (r *Rate) decay(from, now time.Time) {
	if from.Sub(r.updated) > 3*rateWindow {
		*r = Rate{since: from}
	}
	r.sum *= math.Exp(-now.Sub(r.updated).Seconds() / rateWindow.Seconds())
	r.updated = now
}

// PerSecond returns the rate. Activity that began less than a second ago is averaged over a whole second.
func (r Rate) PerSecond(now time.Time) float64 {
	r.decay(now, now)
	return r.sum / weightedSeconds(max(now.Sub(r.since), time.Second))
}

// weightedSeconds returns the integral of a Rate's weights over the latest period of length d.
func weightedSeconds(d time.Duration) float64 {
	return -rateWindow.Seconds() * math.Expm1(-d.Seconds()/rateWindow.Seconds())
}
