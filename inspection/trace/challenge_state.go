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

// ChallengeRule says how and when a station must be challenged. The rule comes from the embedded Recipe, which is the
// active revision.
type ChallengeRule struct {
	*inspection.Recipe // The Recipe does not include the image data of its templates.
	// Released is the time of the latest release of the recipe or of any model in Active.
	Released inspection.Instant
	// Active maps a model's name to the digest of its active version. Models that the recipe pins to a specific version
	// are left out.
	Active map[string]string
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

// JudgeRun decides whether the station judged a challenge part correctly. The argument `by` is the recipe revision that
// inspected the part.
//
// With AfterRelease, the challenge is meant to test a newly released recipe or model. If the node was still using the
// old version, a correct verdict proves nothing, so the outcome is ChallengeUnproven.
func (r *ChallengeRule) JudgeRun(
	by *inspection.Recipe,
	run *Run,
	frames []inspection.Result,
) (outcome inspection.ChallengeEventKind, why string) {
	outcome, why = by.JudgeChallengePart(run.Serial, frames, doubtOnChallengePart(by, run, frames))
	replaced := slices.ContainsFunc(frames, func(f inspection.Result) bool { return !r.IsCurrent(f.Primary()) })
	if outcome == inspection.ChallengeRight && r.Challenge.AfterRelease && replaced && run.Order.Latest >= r.Released {
		return inspection.ChallengeUnproven, "it was judged by a recipe revision or model version that was replaced"
	}
	return outcome, why
}

// DueCause says why a station needs a challenge. The values are part of the API.
type DueCause string

// The causes.
const (
	DueFirst    DueCause = "first"    // DueFirst means that the station has never been tested with this recipe.
	DueInterval DueCause = "interval" // DueInterval means that the time set in Challenge.Every has elapsed.
	// DueChangeover means that the station's job order changed, and Challenge.AfterChangeover is set.
	DueChangeover DueCause = "changeover"
	// DueRelease means that a new recipe revision or model version became active, and Challenge.AfterRelease is set.
	DueRelease DueCause = "release"
	// DueRestore means that a challenge is due because the database was restored. The restore may have erased a failed
	// challenge.
	DueRestore DueCause = "restore"
	// DueMove means that a challenge is due because the station failed over to another node. A challenge may have
	// failed on the old node without being reported.
	DueMove    DueCause = "move"
	DueFailure DueCause = "failure" // DueFailure means that the station failed its last challenge.
)

// StillStopped is the value of Stop.Until while the station remains stopped.
const StillStopped = inspection.Instant(math.MaxInt64)

// Stop is a period [From, Until) in which a station is stopped, so that no part can pass there. The zero value means
// that the station was not stopped.
type Stop struct {
	From  inspection.Instant `json:"from"`
	Until inspection.Instant `json:"until"`
}

// Open reports whether the station is still stopped.
func (s Stop) Open() bool { return s.Until == StillStopped }

// refuses reports whether the stop prevents an image taken at the given time from passing. An ongoing stop refuses all
// images. A stop that has ended refuses only the images taken during it.
func (s Stop) refuses(taken inspection.Instant) bool {
	return s.Open() || s.From <= taken && taken < s.Until
}

// StopReason returns the message for a part that is refused because its station is or was stopped. The argument `open`
// is true if the station is still stopped.
func StopReason(recipe string, kind inspection.ChallengeEventKind, open bool) string {
	cause := "its challenge for recipe %q is overdue"
	switch {
	case !open:
		return "the station was stopped when it inspected the part: measure it again"
	case kind == inspection.ChallengeWrong:
		cause = "its challenge for recipe %q has failed"
	case kind == inspection.ChallengeMoved:
		cause = "it has left a node that may know of a failed challenge, and must run the challenge parts of recipe %q"
	}
	return fmt.Sprintf("the station is stopped, because "+cause+": see 'assay challenges'", recipe)
}

// RunStart records when the first frame of a part's run was taken and received.
type RunStart struct {
	Taken    inspection.Instant `json:"taken"`
	Received time.Time          `json:"received"`
}

// Start returns when the first frame of the run was taken and received.
func (run *Run) Start() RunStart { return RunStart{Taken: run.Order.Start, Received: run.First} }

// GraceClock tracks how much of its grace period a station has used. The grace period is how long production may
// continue once a challenge is due.
//
// The clock starts at the first part after the challenge became due, and pauses while the station runs another recipe.
type GraceClock struct {
	// Used is how much of the grace period had elapsed at time At.
	Used    time.Duration      `json:"used"`
	At      inspection.Instant `json:"at"`
	Running bool               `json:"running"`
}

// usedBy returns how much of the grace period had elapsed at the given instant. For an instant before g.At, as with a
// late frame, the result is only a lower bound.
func (g *GraceClock) usedBy(at inspection.Instant) time.Duration {
	if !g.Running {
		at = min(at, g.At)
	}
	return max(g.Used+at.Sub(g.At), 0)
}

func (g *GraceClock) start(at inspection.Instant) {
	// A frame that arrives late may date from before the clock was paused at g.At. Restarting the clock from then would
	// count some time twice.
	if !g.Running && at >= g.At {
		*g = GraceClock{Used: g.Used, At: at, Running: true}
	}
}

func (g *GraceClock) pause(now inspection.Instant) {
	if g.Running {
		*g = GraceClock{Used: max(g.Used, g.usedBy(now)), At: now}
	}
}

// ChallengeState tracks the challenges of one station and recipe. Its instants are on the store's monotonic clock, so
// changes to the wall clock have no effect. If the recipe no longer requires challenges, pass a nil *ChallengeRule to
// the methods.
type ChallengeState struct {
	Line    string `json:"line"`
	Station string `json:"station"`
	Recipe  string `json:"recipe"`
	// Restored is when the database last lost committed data, for example in a restore from backup.
	Restored inspection.Instant `json:"restored,omitempty"`

	// Began is the time of the station's first frame with this recipe.
	Began RunStart `json:"began"`
	// Changeover is when the station's job order last changed.
	Changeover inspection.Instant `json:"changeover,omitempty"`
	// Transitions is the history of the station's challenges. It is often trimmed to the latest events; see
	// [ChallengeTransitions.Newest]. Before inserting an event that arrived late, load the full history, starting from
	// the successful or waived challenge that precedes the event.
	Transitions ChallengeTransitions `json:"marks,omitempty"`

	Grace GraceClock `json:"grace,omitzero"`
	// Overdue is when the station's challenge became overdue, or 0 if it has not. It is the capture time of the first
	// part after the grace period.
	Overdue inspection.Instant `json:"overdue,omitempty"`
}

// clearedAt returns when the station was last cleared for production, or 0 if it never was. A station is cleared as of
// the start of a passed challenge, or when a person waives the challenge.
func (s *ChallengeState) clearedAt() inspection.Instant {
	return max(
		s.Transitions.Last(inspection.ChallengeGood).Earliest,
		s.Transitions.Last(inspection.ChallengeResumed).Earliest,
	)
}

// StoppedAt returns 0 unless the station is currently stopped by an event of the given kind, such as ChallengeOverdue.
// If it is, StoppedAt returns the time of the latest such event.
func (s *ChallengeState) StoppedAt(kind inspection.ChallengeEventKind) inspection.Instant {
	if m := s.Transitions.Last(kind); m.Stop.Open() {
		return m.Start.Taken
	}
	return 0
}

// Stopped reports whether the station is currently stopped.
func (s *ChallengeState) Stopped() bool {
	return slices.ContainsFunc(s.Transitions, func(m ChallengeTransition) bool { return m.Stop.Open() })
}

// Doubted returns when the station was last stopped by a failed challenge or by a failover. If that time is known only
// as a range, it returns the end of the range.
func (s *ChallengeState) Doubted() inspection.Instant {
	return max(
		s.Transitions.Last(inspection.ChallengeWrong).Latest,
		s.Transitions.Last(inspection.ChallengeMoved).Latest,
	)
}

// ETag returns a token that identifies the station's latest stop under this recipe, whether by a failed challenge or a
// failover. A request to resume the station can include the token, so that it does not dismiss a newer failure that the
// user has not seen.
func (s *ChallengeState) ETag() string { return fmt.Sprintf("%s@%d", s.Recipe, s.Doubted()) }

// Due reports why the station is due for a challenge at the given time, and since when. The cause is empty if it is not
// due. If several causes apply, the priority is DueFailure, DueMove, DueFirst, and then whichever arose last.
func (s *ChallengeState) Due(r *ChallengeRule, at inspection.Instant) (cause DueCause, since inspection.Instant) {
	checked := s.clearedAt()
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

// challengeProgress returns the progress of the station's current challenge at the given time. `awaited` lists the
// serials of the challenge parts that the station has yet to judge correctly. If it is empty, the challenge has passed,
// and `good` is the event to record.
func (s *ChallengeState) challengeProgress(
	r *ChallengeRule,
	at inspection.Instant,
) (good ChallengeTransition, awaited []string) {
	if r == nil {
		return good, nil
	}
	_, since := s.Due(r, at)
	since = max(since, s.clearedAt(), s.Doubted())
	if every := r.Challenge.Every; every > 0 {
		since = max(since, at.Add(-every))
	}
	used := s.Transitions.Last(inspection.ChallengeGood).Latest
	good = ChallengeTransition{
		Kind:     inspection.ChallengeGood,
		Detail:   "all challenge parts were judged correctly",
		Earliest: math.MaxInt64,
	}
	for _, challengePart := range r.Challenge.Parts {
		var proof ChallengeTransition
		for _, m := range s.Transitions {
			if m.Serial == challengePart.Serial && m.Earliest > since && m.Latest > used {
				proof = m
			}
		}
		if proof.Kind == "" {
			awaited = append(awaited, challengePart.Serial)
		}
		good.Latest = max(good.Latest, proof.Latest)
		if proof.Earliest < good.Earliest {
			good.Earliest = proof.Earliest
			good.Start = proof.Start
		}
	}
	return good, awaited
}

// NotePart records that the station inspected a production part at the given time. Once a challenge is due, the next
// production part starts the grace period. A part that arrives after the grace period marks the challenge as overdue.
func (s *ChallengeState) NotePart(r *ChallengeRule, taken inspection.Instant) {
	cause, since := s.Due(r, taken)
	if cause == "" || cause == DueFailure || cause == DueMove {
		return
	}
	// The part predates the release of this rule, so it may not have needed a challenge at all.
	if cause == DueFirst && taken < r.Released {
		return
	}
	// Ignore a frame from before a database restore, because the recipe and job order of that time are unknown.
	// Whatever the frame changed in s comes back when a saved copy of s is passed to Merge.
	if taken < s.Restored {
		return
	}
	s.Grace.start(taken)
	if used := s.Grace.usedBy(taken); used >= r.Challenge.Grace {
		// The grace period has just run out. Record that in s.Grace, so that a node with a slow clock cannot later
		// conclude that some of it is left.
		if s.Overdue == 0 && taken > s.Grace.At {
			s.Grace = GraceClock{Used: used, At: taken, Running: true}
		}
		s.Overdue = cmp.Or(s.Overdue, taken)
		if r.Challenge.StopOverdue && s.StoppedAt(inspection.ChallengeOverdue) == 0 {
			s.add(stopTransition(inspection.ChallengeOverdue, RunStart{Taken: taken}, since, ""))
		}
	}
}

func (s *ChallengeState) add(transitions ...ChallengeTransition) {
	checked := s.clearedAt()
	s.Transitions = s.Transitions.With(transitions...)
	if s.clearedAt() > checked && s.StoppedAt(inspection.ChallengeOverdue) == 0 {
		s.Grace = GraceClock{}
		s.Overdue = 0
	}
}

// NoteRight records that the station judged a challenge part correctly. If that completes the challenge, a stopped
// station resumes. The resumption is backdated to when the last challenge part's image was taken, however late the
// result arrives.
func (s *ChallengeState) NoteRight(r *ChallengeRule, run *Run, now inspection.Instant) {
	right := ChallengeTransition{
		Kind:   inspection.ChallengeRight,
		Serial: run.Serial,
		Start:  run.Start(),
		Latest: run.Order.Latest,
	}
	right.Earliest, _ = run.Order.StartTimes()
	s.add(right)
	// This result may complete a challenge. Results can arrive out of order, so the challenge may end at a later
	// transition than `right`. Try each transition from `right` onwards as the end.
	for _, last := range s.Transitions[slices.IndexFunc(s.Transitions, right.Same):] {
		if last.Clears() {
			return
		}
		then := *s
		then.Transitions = slices.DeleteFunc(slices.Clone(s.Transitions), func(m ChallengeTransition) bool {
			return m.Start.Taken > last.Start.Taken
		})
		good, awaited := then.challengeProgress(r, last.Latest)
		if last.Kind == inspection.ChallengeRight && len(awaited) == 0 {
			s.add(good)
			s.FollowRule(r, now)
			return
		}
	}
}

// NoteWrong records that the station misjudged a challenge part in the given run. From then on, the station is stopped
// until it passes a new challenge or a person grants a waiver.
func (s *ChallengeState) NoteWrong(run *Run, why string) {
	wrong := stopTransition(inspection.ChallengeWrong, run.Start(), run.Order.Latest, run.Serial+": "+why)
	wrong.Run = run.ID
	s.add(wrong)
}

// NoteMove records that the station has failed over from the given node, and stops the station as a precaution. It may
// have failed a challenge on that node without the failure reaching the database.
func (s *ChallengeState) NoteMove(at inspection.Instant, node string) {
	detail := fmt.Sprintf("the station has left node %s, which may know of a failed challenge", node)
	s.add(stopTransition(inspection.ChallengeMoved, RunStart{Taken: at}, at, detail))
}

// Waive lets a stopped station resume without passing a challenge. Its next challenge is scheduled as if it had just
// passed one.
func (s *ChallengeState) Waive(now RunStart, detail string) {
	at := max(
		now.Taken,
		s.Doubted()+1,
		s.Transitions.Last(inspection.ChallengeOverdue).Latest+1,
	) // This time is later than every event that stopped the station, even if another node's clock is ahead.
	s.add(ChallengeTransition{Kind: inspection.ChallengeResumed, Detail: detail, Start: now, Earliest: at, Latest: at})
}

// Merge merges an earlier copy of the state into s. Copies may be merged in any order and more than once.
func (s *ChallengeState) Merge(o ChallengeState) {
	s.add(o.Transitions...)
	s.Changeover = max(s.Changeover, o.Changeover)
	if o.Began.Taken < s.Began.Taken {
		s.Began = o.Began
	}
	newer := o.Grace.At > s.Grace.At || o.Grace == s.Grace && o.Overdue != 0
	if o.Restored != s.Restored && o.clearedAt() == s.clearedAt() && newer {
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
	for _, m := range s.Transitions {
		if m.Kind == inspection.ChallengeOverdue && m.Stop.Open() {
			m.Stop.Until = max(m.Start.Taken, now)
			s.add(m)
		}
	}
}

// NoteChangeover records that the station has a new job order.
//
// If the order switches away from s.Recipe, that recipe's challenge stops being overdue. Its grace period is only
// paused, so that nobody can dodge a challenge by switching recipes back and forth. A changeover never lifts the stop
// after a failed challenge.
func (s *ChallengeState) NoteChangeover(o inspection.JobOrder, now inspection.Instant) {
	s.Changeover = now
	if o.Contradicts(s.Recipe) {
		s.endOverdue(now)
	}
}

// FollowRule applies a challenge rule r that may have changed:
//   - If r requires no challenge now, the station is no longer overdue.
//   - If r does not set StopOverdue, an overdue station may pass parts again.
//
// A station that failed a challenge stays stopped, whatever the rule.
func (s *ChallengeState) FollowRule(r *ChallengeRule, now inspection.Instant) {
	switch cause, _ := s.Due(r, now); {
	// The recipe no longer requires challenges. Keep s.Grace anyway, so that removing the requirement and adding it
	// back does not restart the grace period.
	case r == nil:
		s.endOverdue(now)
	case cause == "":
		s.Grace = GraceClock{}
		s.endOverdue(now)
	case !r.Challenge.StopOverdue:
		s.endOverdueStop(now)
	}
}

// Refuses checks whether a part with the given recipe and capture time is blocked because the station was stopped. It
// returns the reason, or "" if the part is not blocked.
func (s *ChallengeState) Refuses(recipe string, taken inspection.Instant) string {
	for _, kind := range [...]inspection.ChallengeEventKind{inspection.ChallengeWrong, inspection.ChallengeMoved, inspection.ChallengeOverdue} {
		stop := s.Transitions.Last(kind).Stop
		if stop.refuses(taken) && (kind != inspection.ChallengeOverdue || recipe == s.Recipe) {
			return StopReason(s.Recipe, kind, stop.Open())
		}
	}
	return ""
}

// ChallengeWaiver is a request to let a station continue production without passing its challenge. It applies to a
// station that is stopped or whose challenge is overdue.
type ChallengeWaiver struct {
	Line, Station string
	By, Reason    string
	// ETags optionally identifies the station state that the user saw. The waiver is refused if the station has since
	// had a failed challenge or a failover.
	ETags []string
}

// Validate returns an error that wraps ErrInvalid and names the first rule that w breaks, or nil.
func (w ChallengeWaiver) Validate() error {
	switch {
	case w.Line == "" || w.Station == "":
		return fmt.Errorf("%w: line is %q and station %q: name both", inspection.ErrInvalid, w.Line, w.Station)
	case w.By == "" || strings.TrimSpace(w.Reason) == "":
		return fmt.Errorf(
			"%w: a name or the reason is missing: say who waives the challenge, and why",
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
