package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// WaiveChallenges lets a station resume despite a failed or overdue challenge, and records an override in the audit
// log. Parts that are already refused stay refused.
//
// It returns:
//   - ErrInvalid if w is invalid.
//   - ErrRefused if no challenge has failed or is overdue.
//   - ErrStale if another challenge has failed since the call began, or since w.ETags were read.
//     Without ETags, it is also returned for an identical waiver within trace.RetryWindow.
func (s *Store) WaiveChallenges(ctx context.Context, w trace.ChallengeWaiver) error {
	if err := w.Validate(); err != nil {
		return err
	}
	err := s.w.transact(ctx, func(t *Tx) error {
		challenges, err := t.loadChallenges(challengeStation{w.Line, w.Station})
		if err != nil {
			return err
		}
		waived := slices.DeleteFunc(slices.Clone(challenges.states), func(c *challengeRow) bool {
			return !c.Stopped() && c.Overdue == 0
		})
		if len(waived) == 0 {
			return fmt.Errorf("%w: no challenge has failed or is overdue: see 'assay challenges'",
				inspection.ErrRefused)
		}
		if err := t.refuseRetriedWaiver(w); err != nil {
			return err
		}
		for _, c := range waived {
			isUnseen := len(w.ETags) > 0 && !slices.Contains(w.ETags, c.ETag())
			if isUnseen || t.arrivedBefore(c.Doubted()) {
				return fmt.Errorf("%w: a challenge has failed in the meantime: look at it first", inspection.ErrStale)
			}
			if err := t.waive(c, w); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("store: resume station %s/%s: %w", w.Line, w.Station, err)
	}
	s.DB().FollowOwnChange(ctx)
	return nil
}

// These are the words for what a waiver waives, in a station's history and in the audit log.
const (
	overdueCheck = "overdue check"
	failedCheck  = "failed check"
)

func waiverDetail(w trace.ChallengeWaiver, what string) string {
	return fmt.Sprintf("%s waived the %s: %s", w.By, what, w.Reason)
}

func (t *Tx) waive(c *challengeRow, w trace.ChallengeWaiver) error {
	what := overdueCheck
	if c.StoppedAt(inspection.ChallengeWrong) != 0 {
		what = failedCheck
	}
	now := trace.RunStart{Taken: t.w.monotonic.now(), Received: t.w.wall().UTC().Truncate(time.Microsecond)}
	if err := t.loadTransitions(c, now.Taken); err != nil {
		return err
	}
	c.Waive(now, waiverDetail(w, what))
	if err := t.saveChallenge(c); err != nil {
		return err
	}
	t.challengeTracker.command.States = append(t.challengeTracker.command.States, c.ChallengeState)
	return t.auditOverride(inspection.AuditEntry{
		Action:  "station.resume",
		Subject: c.subject(),
		Detail:  fmt.Sprintf("the %s of recipe %q was waived", what, c.Recipe),
		Reason:  w.Reason,
		Actor:   inspection.Actor{Name: w.By},
	})
}
