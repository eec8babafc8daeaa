package trace

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// ChallengePhase is a station's challenge status: good, due, overdue or failed. The values are part of the API.
type ChallengePhase string

// The phases, from the best to the worst.
const (
	PhaseGood ChallengePhase = "good" // no challenge is due
	PhaseDue  ChallengePhase = "due"  // a challenge is due, but parts still pass
	// PhaseOverdue means that the station kept inspecting beyond the grace period, or that a failover has stopped it.
	// In the first case, the station is stopped only if the challenge sets StopOverdue.
	PhaseOverdue ChallengePhase = "overdue"
	PhaseFailed  ChallengePhase = "failed"
)

// ChallengeStatus tells a user whether a station is up to date with its challenges for one recipe.
type ChallengeStatus struct {
	Line, Station, Recipe string
	Phase                 ChallengePhase
	Stopped               bool
	Cause                 DueCause // Cause says why a challenge is due. It is empty in PhaseGood.
	// DueIn is the time until the next periodic challenge, if any. It is set only in PhaseGood.
	DueIn time.Duration
	// GraceLeft is how much longer production may continue before the challenge is overdue. It is set only in PhaseDue.
	GraceLeft time.Duration
	// Awaited lists the serials of the challenge parts that are still needed to complete the challenge.
	Awaited  []string
	LastGood time.Time // the time of the last passed challenge, if any
	// Failure describes the last failed challenge, even if the station has since resumed.
	Failure string
	// Suspects lists the periods in which the station may have passed defective parts, oldest first. Each period
	// precedes a failed challenge. It stays listed until someone frees its parts or puts them on hold.
	Suspects []SuspectRange
	// ETag changes whenever a failed challenge or a failover stops the station. Pass it back in ChallengeWaiver.ETags,
	// so that a waiver covers only the stops that the user has seen.
	ETag string
}

// Status returns the state at the given instant, for display. It leaves the Suspects field empty.
func (s *ChallengeState) Status(r *ChallengeRule, now inspection.Instant) ChallengeStatus {
	status := ChallengeStatus{
		Line:     s.Line,
		Station:  s.Station,
		Recipe:   s.Recipe,
		Phase:    PhaseGood,
		Stopped:  s.Stopped(),
		LastGood: s.Transitions.Last(inspection.ChallengeGood).Start.Received,
		Failure:  s.Transitions.Last(inspection.ChallengeWrong).Detail,
		ETag:     s.ETag(),
	}
	_, status.Awaited = s.challengeProgress(r, now)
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
		status.DueIn = s.clearedAt().Add(r.Challenge.Every).Sub(now)
	}
	return status
}
