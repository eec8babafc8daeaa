package inspection

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// ChallengeRule is the active revision of a recipe that has a Challenge.
type ChallengeRule struct {
	*Recipe                    // without the images of its templates
	Released Instant           // its revision, or the last activation of a model that it follows
	Active   map[string]string // by name: the digest of the active version of each model that it follows
}

// IsCurrent reports whether a judgement was made by this revision and the active model versions.
func (r *ChallengeRule) IsCurrent(j Judgement) bool {
	members := j.Model.Members()
	for name, digest := range r.Active {
		named := func(m ModelRef) bool { return m.Name == name }
		active := func(m ModelRef) bool { return named(m) && m.Digest == digest }
		if slices.ContainsFunc(members, named) && !slices.ContainsFunc(members, active) {
			return false
		}
	}
	return j.Recipe.Digest == r.Digest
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
	DueFailure    DueCause = "failure"    // the last check has failed
)

// StillStopped is the Until of a Stop that has not ended.
const StillStopped = Instant(math.MaxInt64)

// Stop is a time in which a station passes no part. From is inclusive. The zero value is no stop.
type Stop struct {
	From  Instant `json:"from"`
	Until Instant `json:"until"`
}

// Open reports whether the stop has not ended.
func (s Stop) Open() bool { return s.Until == StillStopped }

// refuses reports whether the stop refuses an image that was taken at an instant and is judged now.
func (s Stop) refuses(taken Instant) bool { return s.Open() || s.From <= taken && taken < s.Until }

func (s *Stop) begin(at Instant) {
	if !s.Open() {
		*s = Stop{From: at, Until: StillStopped}
	}
}

func (s *Stop) end(now Instant) {
	if s.Open() {
		s.Until = max(s.From, now)
	}
}

// StopReason says why a part is refused because of a stop, with the remedy. open means that the stop has not ended.
func StopReason(recipe string, failed, open bool) string {
	cause := "its check with the master parts of recipe %q is overdue"
	if failed {
		cause = "its check with the master parts of recipe %q has failed"
	}
	if open {
		return fmt.Sprintf("the station is stopped, because "+cause+": see 'assay challenges'", recipe)
	}
	return "the station was stopped when it inspected the part: measure it again"
}

// MasterProof is a run in which a master was right.
type MasterProof struct {
	Taken    Instant   `json:"taken"`    // at the earliest
	Received time.Time `json:"received"` // its first frame
}

// ChallengeState is the state of one station's checks with one recipe. Its times are on the store's timeline, so a
// wall clock that is set changes nothing. Methods that take a rule accept nil for a recipe that has lost its Challenge.
type ChallengeState struct {
	Line, Station, Recipe string  `json:"-"`
	Restored              Instant `json:"-"` // the database's last restore

	Began        time.Time `json:"began"`                  // receipt of the first frame
	LastGood     time.Time `json:"last_good,omitzero"`     // receipt of the oldest run of the last good check
	PreviousGood time.Time `json:"previous_good,omitzero"` // the same of the good check before it
	// Checked is when that run was taken, or when a check was waived. 0: never.
	Checked    Instant                `json:"checked,omitempty"`
	Changeover Instant                `json:"changeover,omitempty"` // the last one
	Proofs     map[string]MasterProof `json:"proofs,omitempty"`     // by serial; they are for the next check

	Unchecked   Instant `json:"unchecked,omitempty"`  // the first product since the check became due
	GraceUsed   bool    `json:"grace_used,omitempty"` // the check that is due has been overdue
	Overdue     bool    `json:"overdue,omitempty"`
	OverdueStop Stop    `json:"overdue_stop,omitzero"` // the last one; it refuses only the parts of Recipe

	Failed     Instant      `json:"failed,omitempty"`     // the last wrong run
	FailedStop Stop         `json:"failed_stop,omitzero"` // the last one; it refuses the parts of all recipes
	Failure    string       `json:"failure,omitempty"`    // the wrong run that began it
	Suspect    SuspectRange `json:"suspect,omitzero"`     // the parts before it
}

// Due returns the latest cause that has made a check due by an instant, and since when. The cause is empty if no check
// is due.
func (s *ChallengeState) Due(r *ChallengeRule, at Instant) (cause DueCause, since Instant) {
	note := func(applies bool, c DueCause, from Instant) {
		if applies && s.Checked < from && since <= from && from <= at {
			cause = c
			since = from
		}
	}
	if r != nil {
		c := r.Challenge
		note(c.Every > 0 && s.Checked != 0, DueInterval, s.Checked.Add(c.Every))
		note(c.AfterChangeover, DueChangeover, s.Changeover)
		note(c.AfterRelease, DueRelease, r.Released)
		note(true, DueRestore, s.Restored)
	}
	switch {
	case s.FailedStop.Open():
		return DueFailure, max(since, s.Failed)
	case r != nil && s.Checked == 0:
		return DueFirst, since
	}
	return cause, since
}

// Awaited returns the serials of the masters that the next check still needs at an instant.
func (s *ChallengeState) Awaited(r *ChallengeRule, at Instant) (serials []string) {
	if r == nil {
		return nil
	}
	_, since := s.Due(r, at)
	if every := r.Challenge.Every; every > 0 {
		since = max(since, at.Add(-every))
	}
	for _, m := range r.Challenge.Masters {
		if s.Proofs[m.Serial].Taken <= max(since, s.Checked) {
			serials = append(serials, m.Serial)
		}
	}
	return serials
}

// NoteProduct notes that the station has inspected a product, whose image was taken at an instant.
func (s *ChallengeState) NoteProduct(r *ChallengeRule, taken Instant) {
	cause, _ := s.Due(r, taken)
	if cause == "" || cause == DueFailure {
		return
	}
	if cause == DueFirst && taken < r.Released { // from a spool or a journal: no check may have been asked for then
		return
	}
	s.Unchecked = cmp.Or(s.Unchecked, taken)
	if taken.Sub(s.Unchecked) >= r.Challenge.Grace || s.GraceUsed && !s.Overdue {
		s.GraceUsed = true
		s.Overdue = true
		if r.Challenge.StopOverdue {
			s.OverdueStop.begin(taken)
		}
	}
}

// NoteRight notes a run in which a master was right, and reports whether that completes a good check. A stop ends with
// the check's last run, although a journal or a spool may deliver that much later.
func (s *ChallengeState) NoteRight(r *ChallengeRule, run *Part, now Instant) (good bool) {
	taken, _ := run.Order.StartTimes()
	if taken > s.Proofs[run.Serial].Taken {
		proofs := map[string]MasterProof{} // a copy of the state shares the old map
		maps.Copy(proofs, s.Proofs)
		proofs[run.Serial] = MasterProof{Taken: taken, Received: run.First}
		s.Proofs = proofs
	}
	if len(s.Awaited(r, max(run.Order.Latest, s.Failed))) > 0 {
		return false
	}
	oldest := s.Proofs[run.Serial]
	done := run.Order.Latest
	for _, m := range r.Challenge.Masters {
		proof := s.Proofs[m.Serial]
		done = max(done, proof.Taken)
		if proof.Taken < oldest.Taken {
			oldest = proof
		}
	}
	s.PreviousGood = s.LastGood
	s.LastGood = oldest.Received
	s.close(oldest.Taken, min(done, now))
	return true
}

// NoteWrong notes a run in which a master was wrong. The station is stopped from that run on. now is the wall
// clock, and station has the station's states with all recipes.
func (s *ChallengeState) NoteWrong(run *Part, why string, now time.Time, station []ChallengeState) {
	if !s.FailedStop.Open() {
		s.Failure = run.Serial + ": " + why
		// The fault may be the recipe's or the station's, so the earlier of their last good checks counts.
		s.Suspect = SuspectRange{From: trustedUntil(run.First, *s), To: now}
		if from := trustedUntil(run.First, station...); from.Before(s.Suspect.From) {
			s.Suspect.From = from
		}
	}
	s.Failed = max(s.Failed, run.Order.Latest)
	s.FailedStop.begin(run.Order.Start)
	s.Proofs = nil
}

// trustedUntil returns the last good check of any of the states before a run, or else when the first of them began. A
// run that is recorded late may be older than a state's last good check.
func trustedUntil(run time.Time, states ...ChallengeState) (last time.Time) {
	began := run
	for _, s := range states {
		if s.Began.Before(began) {
			began = s.Began
		}
		for _, good := range [...]time.Time{s.PreviousGood, s.LastGood} {
			if good.After(last) && !good.After(run) {
				last = good
			}
		}
	}
	if last.IsZero() {
		return began
	}
	return last
}

// Waive ends the stops without a good check. The next check is due as if there had been one now.
func (s *ChallengeState) Waive(now Instant) { s.close(now, now) }

func (s *ChallengeState) close(checked, now Instant) {
	s.Checked = checked
	s.Proofs = nil
	s.FailedStop.end(now)
	s.endOverdue(now)
}

func (s *ChallengeState) endOverdue(now Instant) {
	s.Unchecked = 0
	s.GraceUsed = false
	s.Overdue = false
	s.OverdueStop.end(now)
}

// NoteChangeover notes the station's new job order. A recipe that no longer runs there is not overdue, but a failed
// check stays. So does a grace that is used up, or two job orders would replace a check.
func (s *ChallengeState) NoteChangeover(o JobOrder, now Instant) {
	s.Changeover = now
	if o.Contradicts(s.Recipe) {
		usedUp := s.GraceUsed
		s.endOverdue(now)
		s.GraceUsed = usedUp
	}
}

// FollowRule ends what a changed rule no longer asks for. No change of a rule ends the stop of a failed check.
func (s *ChallengeState) FollowRule(r *ChallengeRule, now Instant) {
	if cause, _ := s.Due(r, now); cause == "" || r == nil {
		s.endOverdue(now)
	} else if !r.Challenge.StopOverdue {
		s.OverdueStop.end(now)
	}
}

// Refuses says why the station must not pass a product that was taken at an instant and is judged now by a recipe. It
// returns "" if it may.
func (s *ChallengeState) Refuses(recipe string, taken Instant) string {
	switch {
	case s.FailedStop.refuses(taken):
		return StopReason(s.Recipe, true, s.FailedStop.Open())
	case recipe == s.Recipe && s.OverdueStop.refuses(taken):
		return StopReason(s.Recipe, false, s.OverdueStop.Open())
	}
	return ""
}

// StoppedJudgement returns what keeps a frame from passing at a stopped station. It stands beside the frame's primary
// judgement, which the frame needs if it turns out to show a master.
func StoppedJudgement(primary Judgement, why string) Judgement {
	return Judgement{
		Role:   RoleLate,
		Source: SourceRule,
		Reason: ReasonStationStopped,
		Detail: why,
		Recipe: primary.Recipe,
		Node:   primary.Node,
		At:     primary.At,
	}
}

// Stopped reports whether the frame was inspected by a stopped station.
func (r *Result) Stopped() bool {
	return slices.ContainsFunc(r.Judgements, func(j Judgement) bool { return j.Reason == ReasonStationStopped })
}

// ChallengePhase sums up a ChallengeState. The values are part of the API.
type ChallengePhase string

// The phases, from the best to the worst.
const (
	PhaseGood    ChallengePhase = "good"    // no check is due
	PhaseDue     ChallengePhase = "due"     // products still pass
	PhaseOverdue ChallengePhase = "overdue" // the station has inspected products beyond the grace
	PhaseFailed  ChallengePhase = "failed"
)

// ChallengeStatus describes a station's checks with one recipe to a person.
type ChallengeStatus struct {
	Line, Station, Recipe string
	Phase                 ChallengePhase
	Stopped               bool
	Cause                 DueCause      // empty in PhaseGood
	DueIn                 time.Duration // in PhaseGood: until Challenge.Every has passed; 0 without it
	GraceLeft             time.Duration // in PhaseDue; it is all there until the first product
	Awaited               []string      // the serials that the next check still needs
	LastGood              time.Time     // zero: none
	// Failure describes the last failed check, and Suspect the parts before it. Both outlast the stop.
	Failure string
	Suspect SuspectRange
}

// Status describes the state at an instant.
func (s *ChallengeState) Status(r *ChallengeRule, now Instant) ChallengeStatus {
	status := ChallengeStatus{
		Line:     s.Line,
		Station:  s.Station,
		Recipe:   s.Recipe,
		Phase:    PhaseGood,
		Stopped:  s.FailedStop.Open() || s.OverdueStop.Open(),
		Awaited:  s.Awaited(r, now),
		LastGood: s.LastGood,
		Failure:  s.Failure,
		Suspect:  s.Suspect,
	}
	status.Cause, _ = s.Due(r, now)
	switch {
	case s.FailedStop.Open():
		status.Phase = PhaseFailed
	case s.Overdue:
		status.Phase = PhaseOverdue
	case status.Cause != "":
		status.Phase = PhaseDue
		if !s.GraceUsed {
			status.GraceLeft = max(r.Challenge.Grace-now.Sub(cmp.Or(s.Unchecked, now)), 0)
		}
	case r != nil && r.Challenge.Every > 0:
		status.DueIn = s.Checked.Add(r.Challenge.Every).Sub(now)
	}
	return status
}

// ChallengeWaiver asks to end a station's stops and overdue checks without a good check.
type ChallengeWaiver struct {
	Line, Station string
	By, Reason    string
}

// Validate returns an error that wraps ErrInvalid and names the first rule that w breaks, or nil.
func (w ChallengeWaiver) Validate() error {
	switch {
	case w.Line == "" || w.Station == "":
		return fmt.Errorf("%w: line is %q and station %q: name both", ErrInvalid, w.Line, w.Station)
	case w.By == "" || w.Reason == "":
		return fmt.Errorf("%w: say who lets the station go on without a good check, and why", ErrInvalid)
	case len(w.Reason) > MaxReason:
		return fmt.Errorf("%w: the reason has %d bytes: at most %d are allowed", ErrInvalid, len(w.Reason), MaxReason)
	}
	return ValidName("by", w.By)
}
