package trace

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// ChallengeRule is the active revision of a recipe that has a Challenge.
type ChallengeRule struct {
	*inspection.Recipe                    // without the images of its templates
	Released           inspection.Instant // its revision, or the last activation of a model that it follows
	Active             map[string]string  // by name: the digest of the active version of each model that it follows
}

// IsCurrent reports whether a judgement was made by this revision and the active model versions.
func (r *ChallengeRule) IsCurrent(j inspection.Judgement) bool {
	members := j.Model.Members()
	for name, digest := range r.Active {
		named := func(m inspection.ModelRef) bool { return m.Name == name }
		active := func(m inspection.ModelRef) bool { return named(m) && m.Digest == digest }
		if slices.ContainsFunc(members, named) && !slices.ContainsFunc(members, active) {
			return false
		}
	}
	return j.Recipe.Digest == r.Digest
}

// JudgeRun is JudgeMaster of the revision that has inspected a run. After a release, only the new one proves a station.
func (r *ChallengeRule) JudgeRun(
	by *inspection.Recipe,
	run *Run,
	frames []inspection.Result,
) (outcome inspection.ChallengeEventKind, why string) {
	outcome, why = by.JudgeMaster(run.Serial, frames, doubtOnMaster(by, run, frames))
	replaced := slices.ContainsFunc(frames, func(f inspection.Result) bool { return !r.IsCurrent(f.Primary()) })
	if outcome == inspection.ChallengeRight && r.Challenge.AfterRelease && replaced && run.Order.Latest >= r.Released {
		return inspection.ChallengeUnproven, "a recipe revision or model version judged it that was replaced"
	}
	return outcome, why
}

// DueCause says why a check is due. The values are part of the API.
type DueCause string

// The causes.
const (
	DueFirst      DueCause = "first"      // the station has had no check with this recipe
	DueInterval   DueCause = "interval"   // Challenge.Every has passed
	DueChangeover DueCause = "changeover" // see Challenge.AfterChangeover
	DueRelease    DueCause = "release"    // see Challenge.AfterRelease
	DueRestore    DueCause = "restore"    // the database was restored, and may have lost a failed check
	DueMove       DueCause = "move"       // see ChallengeMoved
	DueFailure    DueCause = "failure"    // the last check has failed
)

// StillStopped is the Until of a Stop that has not ended.
const StillStopped = inspection.Instant(math.MaxInt64)

// Stop is a time in which a station passes no part. From is inclusive. The zero value is no stop.
type Stop struct {
	From  inspection.Instant `json:"from"`
	Until inspection.Instant `json:"until"`
}

// Open reports whether the stop has not ended.
func (s Stop) Open() bool { return s.Until == StillStopped }

// refuses reports whether the stop refuses an image that was taken at an instant and is judged now.
func (s Stop) refuses(taken inspection.Instant) bool {
	return s.Open() || s.From <= taken && taken < s.Until
}

// StopReason says why a part is refused because of a stop, with the remedy. open means that the stop has not ended.
func StopReason(recipe string, kind inspection.ChallengeEventKind, open bool) string {
	cause := "its check with the master parts of recipe %q is overdue"
	switch {
	case !open:
		return "the station was stopped when it inspected the part: measure it again"
	case kind == inspection.ChallengeWrong:
		cause = "its check with the master parts of recipe %q has failed"
	case kind == inspection.ChallengeMoved:
		cause = "it has left a node that may know of a failed check, and must run the master parts of recipe %q"
	}
	return fmt.Sprintf("the station is stopped, because "+cause+": see 'assay challenges'", recipe)
}

// RunStart is the time of a run's first frame.
type RunStart struct {
	Taken    inspection.Instant `json:"taken"`
	Received time.Time          `json:"received"`
}

// Start returns the time of the run's first frame.
func (p *Run) Start() RunStart { return RunStart{Taken: p.Order.Start, Received: p.First} }

// GraceClock adds up the time in which a station has made a recipe's parts while its check was due. It runs from
// the first part until a job order for another recipe.
type GraceClock struct {
	Used    time.Duration      `json:"used"` // up to At
	At      inspection.Instant `json:"at"`
	Running bool               `json:"running"`
}

// usedBy returns the time used by an instant. For one before At, as of a spooled frame, that is a lower bound.
func (g *GraceClock) usedBy(at inspection.Instant) time.Duration {
	if !g.Running {
		at = min(at, g.At)
	}
	return max(g.Used+at.Sub(g.At), 0)
}

func (g *GraceClock) start(at inspection.Instant) {
	if !g.Running && at >= g.At { // an earlier part is of a lot that is counted already
		*g = GraceClock{Used: g.Used, At: at, Running: true}
	}
}

func (g *GraceClock) pause(now inspection.Instant) {
	if g.Running {
		*g = GraceClock{Used: max(g.Used, g.usedBy(now)), At: now}
	}
}

// ChallengeState is the state of one station's checks with one recipe. Its times are on the store's timeline, so a
// wall clock that is set changes nothing. Methods that take a rule accept nil for a recipe that has lost its Challenge.
type ChallengeState struct {
	Line     string             `json:"line"`
	Station  string             `json:"station"`
	Recipe   string             `json:"recipe"`
	Restored inspection.Instant `json:"restored,omitempty"` // when the database last lost commits

	Began      RunStart           `json:"began"`                // the first frame
	Changeover inspection.Instant `json:"changeover,omitempty"` // the last one
	// Marks has at least the newest ones. To note a late mark, it needs all since the good check or waiver before that.
	Marks CheckMarks `json:"marks,omitempty"`

	Grace   GraceClock         `json:"grace,omitzero"`
	Overdue inspection.Instant `json:"overdue,omitempty"` // the first part beyond the grace; 0: none
}

// checked returns when the last good check began, or a check was waived. 0: never.
func (s *ChallengeState) checked() inspection.Instant {
	return max(s.Marks.Last(inspection.ChallengeGood).Earliest, s.Marks.Last(inspection.ChallengeResumed).Earliest)
}

// StoppedAt returns the time of the last mark of a kind if it still stops the station, or else 0.
func (s *ChallengeState) StoppedAt(kind inspection.ChallengeEventKind) inspection.Instant {
	if m := s.Marks.Last(kind); m.Stop.Open() {
		return m.Start.Taken
	}
	return 0
}

// Stopped reports whether any stop has not ended.
func (s *ChallengeState) Stopped() bool {
	return slices.ContainsFunc(s.Marks, func(m CheckMark) bool { return m.Stop.Open() })
}

// Doubted returns the time of the last wrong run or move, at the latest.
func (s *ChallengeState) Doubted() inspection.Instant {
	return max(s.Marks.Last(inspection.ChallengeWrong).Latest, s.Marks.Last(inspection.ChallengeMoved).Latest)
}

// ETag differs between a station's states, and changes with Doubted.
func (s *ChallengeState) ETag() string { return fmt.Sprintf("%s@%d", s.Recipe, s.Doubted()) }

// Due returns the latest cause that has made a check due by an instant, and since when. The cause is empty if no check
// is due.
func (s *ChallengeState) Due(r *ChallengeRule, at inspection.Instant) (cause DueCause, since inspection.Instant) {
	checked := s.checked()
	note := func(applies bool, c DueCause, from inspection.Instant) {
		if applies && checked < from && since <= from && from <= at {
			cause = c
			since = from
		}
	}
	if r != nil {
		c := r.Challenge
		note(c.Every > 0 && checked != 0, DueInterval, checked.Add(c.Every))
		note(c.AfterChangeover, DueChangeover, s.Changeover)
		note(c.AfterRelease, DueRelease, r.Released)
		note(true, DueRestore, s.Restored)
	}
	switch {
	case s.StoppedAt(inspection.ChallengeWrong) != 0:
		return DueFailure, since
	case s.StoppedAt(inspection.ChallengeMoved) != 0:
		return DueMove, since
	case r != nil && checked == 0:
		return DueFirst, since
	}
	return cause, since
}

// nextCheck returns the check that the right runs add up to at an instant, and the serials of the masters that it
// still needs.
func (s *ChallengeState) nextCheck(r *ChallengeRule, at inspection.Instant) (good CheckMark, awaited []string) {
	if r == nil {
		return good, nil
	}
	_, since := s.Due(r, at)
	since = max(since, s.checked(), s.Doubted())
	if every := r.Challenge.Every; every > 0 {
		since = max(since, at.Add(-every))
	}
	used := s.Marks.Last(inspection.ChallengeGood).Latest
	good = CheckMark{Kind: inspection.ChallengeGood, Detail: "all masters were right", Earliest: math.MaxInt64}
	for _, master := range r.Challenge.Masters {
		var proof CheckMark
		for _, m := range s.Marks {
			if m.Serial == master.Serial && m.Earliest > since && m.Latest > used {
				proof = m
			}
		}
		if proof.Kind == "" {
			awaited = append(awaited, master.Serial)
		}
		good.Latest = max(good.Latest, proof.Latest)
		if proof.Earliest < good.Earliest {
			good.Earliest = proof.Earliest
			good.Start = proof.Start
		}
	}
	return good, awaited
}

// NotePart notes that the station has inspected a part, whose image was taken at an instant.
func (s *ChallengeState) NotePart(r *ChallengeRule, taken inspection.Instant) {
	cause, since := s.Due(r, taken)
	if cause == "" || cause == DueFailure || cause == DueMove {
		return
	}
	if cause == DueFirst && taken < r.Released { // from a spool or a journal: no check may have been asked for then
		return
	}
	if taken < s.Restored { // the rule and job order of that time are unknown; Merge brings back what followed from it
		return
	}
	s.Grace.start(taken)
	if used := s.Grace.usedBy(taken); used >= r.Challenge.Grace {
		if s.Overdue == 0 && taken > s.Grace.At { // a changeover at a node whose clock is behind must give nothing back
			s.Grace = GraceClock{Used: used, At: taken, Running: true}
		}
		s.Overdue = cmp.Or(s.Overdue, taken)
		if r.Challenge.StopOverdue && s.StoppedAt(inspection.ChallengeOverdue) == 0 {
			s.add(stopMark(inspection.ChallengeOverdue, RunStart{Taken: taken}, since, ""))
		}
	}
}

func (s *ChallengeState) add(marks ...CheckMark) {
	checked := s.checked()
	s.Marks = s.Marks.With(marks...)
	if s.checked() > checked && s.StoppedAt(inspection.ChallengeOverdue) == 0 {
		s.Grace = GraceClock{}
		s.Overdue = 0
	}
}

// NoteRight notes a run in which a master was right, and the good check that it completes. A stop ends with the check's
// last run, although a journal or a spool may deliver that much later.
func (s *ChallengeState) NoteRight(r *ChallengeRule, run *Run, now inspection.Instant) {
	right := CheckMark{
		Kind:   inspection.ChallengeRight,
		Serial: run.Serial,
		Start:  run.Start(),
		Latest: run.Order.Latest,
	}
	right.Earliest, _ = run.Order.StartTimes()
	s.add(right)
	for _, last := range s.Marks[slices.IndexFunc(s.Marks, right.Same):] { // the check's later runs may have come first
		if last.Clears() {
			return
		}
		then := *s
		then.Marks = slices.DeleteFunc(slices.Clone(s.Marks), func(m CheckMark) bool {
			return m.Start.Taken > last.Start.Taken
		})
		good, awaited := then.nextCheck(r, last.Latest)
		if last.Kind == inspection.ChallengeRight && len(awaited) == 0 {
			s.add(good)
			s.FollowRule(r, now)
			return
		}
	}
}

// NoteWrong notes a run in which a master was wrong. The station is stopped from that run until the first good check
// or waiver after it.
func (s *ChallengeState) NoteWrong(run *Run, why string) {
	wrong := stopMark(inspection.ChallengeWrong, run.Start(), run.Order.Latest, run.Serial+": "+why)
	wrong.Run = run.ID
	s.add(wrong)
}

// NoteMove stops a station that has left a node whose journal may hold a wrong run.
func (s *ChallengeState) NoteMove(at inspection.Instant, node string) {
	detail := fmt.Sprintf("the station has left node %s, which may know of a failed check", node)
	s.add(stopMark(inspection.ChallengeMoved, RunStart{Taken: at}, at, detail))
}

// Waive ends the stops without a good check. The next check is due as if there had been one now.
func (s *ChallengeState) Waive(now RunStart, detail string) {
	at := max(
		now.Taken,
		s.Doubted()+1,
		s.Marks.Last(inspection.ChallengeOverdue).Latest+1,
	) // another node's clock may be ahead
	s.add(CheckMark{Kind: inspection.ChallengeResumed, Detail: detail, Start: now, Earliest: at, Latest: at})
}

// Merge adds what an earlier copy of the state knows. Copies may come in any order, and more than once.
func (s *ChallengeState) Merge(o ChallengeState) {
	s.add(o.Marks...)
	s.Changeover = max(s.Changeover, o.Changeover)
	if o.Began.Taken < s.Began.Taken {
		s.Began = o.Began
	}
	newer := o.Grace.At > s.Grace.At || o.Grace == s.Grace && o.Overdue != 0
	if o.Restored != s.Restored && o.checked() == s.checked() && newer {
		s.Grace = o.Grace
		s.Overdue = o.Overdue
	}
	s.Overdue = cmp.Or(s.Overdue, s.StoppedAt(inspection.ChallengeOverdue))
}

func (s *ChallengeState) endOverdue(now inspection.Instant) {
	s.Grace.pause(now)
	s.Overdue = 0
	s.endOverdueStop(now)
}

func (s *ChallengeState) endOverdueStop(now inspection.Instant) {
	for _, m := range s.Marks {
		if m.Kind == inspection.ChallengeOverdue && m.Stop.Open() {
			m.Stop.Until = max(m.Start.Taken, now)
			s.add(m)
		}
	}
}

// NoteChangeover notes the station's new job order. A recipe that no longer runs there is not overdue, but a failed
// check stays. So does the grace that it has used, or two job orders would replace a check.
func (s *ChallengeState) NoteChangeover(o inspection.JobOrder, now inspection.Instant) {
	s.Changeover = now
	if o.Contradicts(s.Recipe) {
		s.endOverdue(now)
	}
}

// FollowRule ends what a changed rule no longer asks for. No change of a rule ends the stop of a failed check.
func (s *ChallengeState) FollowRule(r *ChallengeRule, now inspection.Instant) {
	switch cause, _ := s.Due(r, now); {
	case r == nil: // taking the challenge out and putting it back gives no new grace
		s.endOverdue(now)
	case cause == "":
		s.Grace = GraceClock{}
		s.endOverdue(now)
	case !r.Challenge.StopOverdue:
		s.endOverdueStop(now)
	}
}

// Refuses says why the station must not pass a part that was taken at an instant and is judged now by a recipe. It
// returns "" if it may.
func (s *ChallengeState) Refuses(recipe string, taken inspection.Instant) string {
	for _, kind := range [...]inspection.ChallengeEventKind{inspection.ChallengeWrong, inspection.ChallengeMoved, inspection.ChallengeOverdue} {
		stop := s.Marks.Last(kind).Stop
		if stop.refuses(taken) && (kind != inspection.ChallengeOverdue || recipe == s.Recipe) {
			return StopReason(s.Recipe, kind, stop.Open())
		}
	}
	return ""
}

// ChallengePhase sums up a ChallengeState. The values are part of the API.
type ChallengePhase string

// The phases, from the best to the worst.
const (
	PhaseGood    ChallengePhase = "good"    // no check is due
	PhaseDue     ChallengePhase = "due"     // parts still pass
	PhaseOverdue ChallengePhase = "overdue" // the station has inspected parts beyond the grace, or DueMove
	PhaseFailed  ChallengePhase = "failed"
)

// ChallengeStatus describes a station's checks with one recipe to a person.
type ChallengeStatus struct {
	Line, Station, Recipe string
	Phase                 ChallengePhase
	Stopped               bool
	Cause                 DueCause       // empty in PhaseGood
	DueIn                 time.Duration  // in PhaseGood: until Challenge.Every has passed; 0 without it
	GraceLeft             time.Duration  // in PhaseDue; see GraceClock
	Awaited               []string       // the serials that the next check still needs
	LastGood              time.Time      // zero: none
	Failure               string         // describes the last failed check; it outlasts the stop
	Suspects              []SuspectRange // those that are neither held nor freed, the oldest first
	ETag                  string         // for a ChallengeWaiver
}

// Status describes the state at an instant, without Suspects.
func (s *ChallengeState) Status(r *ChallengeRule, now inspection.Instant) ChallengeStatus {
	status := ChallengeStatus{
		Line:     s.Line,
		Station:  s.Station,
		Recipe:   s.Recipe,
		Phase:    PhaseGood,
		Stopped:  s.Stopped(),
		LastGood: s.Marks.Last(inspection.ChallengeGood).Start.Received,
		Failure:  s.Marks.Last(inspection.ChallengeWrong).Detail,
		ETag:     s.ETag(),
	}
	_, status.Awaited = s.nextCheck(r, now)
	status.Cause, _ = s.Due(r, now)
	switch {
	case status.Cause == DueFailure:
		status.Phase = PhaseFailed
	case s.Overdue != 0 || status.Cause == DueMove:
		status.Phase = PhaseOverdue
	case status.Cause != "":
		status.Phase = PhaseDue
		status.GraceLeft = max(r.Challenge.Grace-s.Grace.usedBy(now), 0)
	case r != nil && r.Challenge.Every > 0:
		status.DueIn = s.checked().Add(r.Challenge.Every).Sub(now)
	}
	return status
}

// ChallengeWaiver asks to end a station's stops and overdue checks without a good check.
type ChallengeWaiver struct {
	Line, Station string
	By, Reason    string
	ETags         []string // of the states that may be waived; empty: any
}

// Validate returns an error that wraps ErrInvalid and names the first rule that w breaks, or nil.
func (w ChallengeWaiver) Validate() error {
	switch {
	case w.Line == "" || w.Station == "":
		return fmt.Errorf("%w: line is %q and station %q: name both", inspection.ErrInvalid, w.Line, w.Station)
	case w.By == "" || strings.TrimSpace(w.Reason) == "":
		return fmt.Errorf(
			"%w: a name or the reason is missing: say who overrides the check, and why",
			inspection.ErrInvalid,
		)
	case len(w.Reason) > inspection.MaxReason:
		return fmt.Errorf(
			"%w: the reason has %d bytes: at most %d are allowed",
			inspection.ErrInvalid,
			len(w.Reason),
			inspection.MaxReason,
		)
	}
	return inspection.ValidName("by", w.By)
}
