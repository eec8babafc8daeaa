package inspection

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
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

// RunStart is the time of a run's first frame.
type RunStart struct {
	Taken    Instant   `json:"taken"`
	Received time.Time `json:"received"`
}

// Start returns the time of the run's first frame.
func (p *Part) Start() RunStart { return RunStart{Taken: p.Order.Start, Received: p.First} }

// MasterProof is a run in which a master was right.
type MasterProof struct {
	Taken Instant  `json:"taken"` // at the earliest
	Start RunStart `json:"start"`
}

// GraceClock adds up the time in which a station has made a recipe's products while its check was due. It runs from
// the first product until a job order for another recipe.
type GraceClock struct {
	Used    time.Duration `json:"used"` // up to At
	At      Instant       `json:"at"`
	Running bool          `json:"running"`
}

// usedBy returns the time used by an instant. For one before At, as of a spooled frame, that is a lower bound.
func (g *GraceClock) usedBy(at Instant) time.Duration {
	if !g.Running {
		at = min(at, g.At)
	}
	return max(g.Used+at.Sub(g.At), 0)
}

func (g *GraceClock) start(at Instant) {
	if !g.Running && at >= g.At { // an earlier product is of a lot that is counted already
		*g = GraceClock{Used: g.Used, At: at, Running: true}
	}
}

func (g *GraceClock) pause(now Instant) {
	if g.Running {
		*g = GraceClock{Used: max(g.Used, g.usedBy(now)), At: now}
	}
}

// ChallengeState is the state of one station's checks with one recipe. Its times are on the store's timeline, so a
// wall clock that is set changes nothing. Methods that take a rule accept nil for a recipe that has lost its Challenge.
type ChallengeState struct {
	Line, Station, Recipe string  `json:"-"`
	Restored              Instant `json:"-"` // the database's last restore

	Began        RunStart `json:"began"`                  // the first frame
	LastGood     RunStart `json:"last_good,omitzero"`     // the oldest run of the last good check
	PreviousGood RunStart `json:"previous_good,omitzero"` // the same of the good check before it
	// Checked is when that run was taken, or when a check was waived. 0: never.
	Checked    Instant                `json:"checked,omitempty"`
	Changeover Instant                `json:"changeover,omitempty"` // the last one
	Proofs     map[string]MasterProof `json:"proofs,omitempty"`     // by serial; they are for the next check

	Grace       GraceClock `json:"grace,omitzero"`
	Overdue     bool       `json:"overdue,omitempty"`
	OverdueStop Stop       `json:"overdue_stop,omitzero"` // the last one; it refuses only the parts of Recipe

	Failed     Instant `json:"failed,omitempty"`     // the last wrong run
	FailedStop Stop    `json:"failed_stop,omitzero"` // the last one; it refuses the parts of all recipes
	Failure    string  `json:"failure,omitempty"`    // the wrong run that began it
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
	s.Grace.start(taken)
	if used := s.Grace.usedBy(taken); used >= r.Challenge.Grace {
		if !s.Overdue && taken > s.Grace.At { // a changeover at a node whose clock is behind must give nothing back
			s.Grace = GraceClock{Used: used, At: taken, Running: true}
		}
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
		proofs[run.Serial] = MasterProof{Taken: taken, Start: run.Start()}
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
	s.LastGood = oldest.Start
	s.close(oldest.Taken, min(done, now))
	return true
}

// NoteWrong notes a run in which a master was wrong. The station is stopped from that run on. now is the wall
// clock, and station has the station's states with all recipes.
//
// It returns the runs that have become suspect, or the zero value if there can be none.
func (s *ChallengeState) NoteWrong(run *Part, why string, now time.Time, station []ChallengeState) SuspectRange {
	failure := run.Serial + ": " + why
	stopped := s.FailedStop.Open() && s.FailedStop.From <= run.Order.Start
	if !s.FailedStop.Open() {
		s.Failure = failure
	}
	s.Failed = max(s.Failed, run.Order.Latest)
	s.FailedStop.begin(run.Order.Start)
	s.Proofs = nil

	// The fault may be the recipe's or the station's, so the earlier of their last good checks counts.
	from := trustedUntil(run.Start(), *s)
	if all := trustedUntil(run.Start(), station...); all.Taken < from.Taken {
		from = all
	}
	if stopped || from.Taken >= s.FailedStop.From {
		return SuspectRange{}
	}
	return SuspectRange{
		ID:      run.ID,
		Line:    s.Line,
		Station: s.Station,
		Recipe:  s.Recipe,
		Failure: failure,
		Taken:   Stop{From: from.Taken, Until: s.FailedStop.From},
		From:    from.Received,
		To:      now,
	}
}

// trustedUntil returns the last good check of any of the states before a run, or else when the first of them began. A
// run that is recorded late may be older than a state's last good check.
func trustedUntil(run RunStart, states ...ChallengeState) (last RunStart) {
	began := run
	for _, s := range states {
		if s.Began.Taken < began.Taken {
			began = s.Began
		}
		for _, good := range [...]RunStart{s.PreviousGood, s.LastGood} {
			if last.Taken < good.Taken && good.Taken <= run.Taken {
				last = good
			}
		}
	}
	return cmp.Or(last, began)
}

// Waive ends the stops without a good check. The next check is due as if there had been one now.
func (s *ChallengeState) Waive(now Instant) { s.close(now, now) }

func (s *ChallengeState) close(checked, now Instant) {
	s.Checked = checked
	s.Proofs = nil
	s.Grace = GraceClock{}
	s.FailedStop.end(now)
	s.endOverdue(now)
}

func (s *ChallengeState) endOverdue(now Instant) {
	s.Grace.pause(now)
	s.Overdue = false
	s.OverdueStop.end(now)
}

// NoteChangeover notes the station's new job order. A recipe that no longer runs there is not overdue, but a failed
// check stays. So does the grace that it has used, or two job orders would replace a check.
func (s *ChallengeState) NoteChangeover(o JobOrder, now Instant) {
	s.Changeover = now
	if o.Contradicts(s.Recipe) {
		s.endOverdue(now)
	}
}

// FollowRule ends what a changed rule no longer asks for. No change of a rule ends the stop of a failed check.
func (s *ChallengeState) FollowRule(r *ChallengeRule, now Instant) {
	switch cause, _ := s.Due(r, now); {
	case r == nil: // taking the challenge out and putting it back gives no new grace
		s.endOverdue(now)
	case cause == "":
		s.Grace = GraceClock{}
		s.endOverdue(now)
	case !r.Challenge.StopOverdue:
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
	Cause                 DueCause       // empty in PhaseGood
	DueIn                 time.Duration  // in PhaseGood: until Challenge.Every has passed; 0 without it
	GraceLeft             time.Duration  // in PhaseDue; see GraceClock
	Awaited               []string       // the serials that the next check still needs
	LastGood              time.Time      // zero: none
	Failure               string         // describes the last failed check; it outlasts the stop
	Suspects              []SuspectRange // those that are neither held nor freed, the oldest first
}

// Status describes the state at an instant, without Suspects.
func (s *ChallengeState) Status(r *ChallengeRule, now Instant) ChallengeStatus {
	status := ChallengeStatus{
		Line:     s.Line,
		Station:  s.Station,
		Recipe:   s.Recipe,
		Phase:    PhaseGood,
		Stopped:  s.FailedStop.Open() || s.OverdueStop.Open(),
		Awaited:  s.Awaited(r, now),
		LastGood: s.LastGood.Received,
		Failure:  s.Failure,
	}
	status.Cause, _ = s.Due(r, now)
	switch {
	case s.FailedStop.Open():
		status.Phase = PhaseFailed
	case s.Overdue:
		status.Phase = PhaseOverdue
	case status.Cause != "":
		status.Phase = PhaseDue
		status.GraceLeft = max(r.Challenge.Grace-s.Grace.usedBy(now), 0)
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
	case w.By == "" || strings.TrimSpace(w.Reason) == "":
		return fmt.Errorf("%w: a name or the reason is missing: say who overrides the check, and why", ErrInvalid)
	case len(w.Reason) > MaxReason:
		return fmt.Errorf("%w: the reason has %d bytes: at most %d are allowed", ErrInvalid, len(w.Reason), MaxReason)
	}
	return ValidName("by", w.By)
}
