// Package containment finds parts that may have passed inspection by mistake, and puts them on hold. See ADR 0078.
//
// A containment starts as a dry run, which only lists the affected frames. A user can then apply it, and later undo it.
// Reinspecting the stored images is left to package replay. All state is in the database, so any node can continue
// another node's work.
package containment

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/store"
)

// Replays re-inspects stored frames that a containment's first replay missed, for example because they arrived late. It
// is implemented by replay.Service.
type Replays interface {
	FollowUp(ctx context.Context, id string, first replay.Replay, frames []inspection.Result) error
}

// Service plans, applies and undoes containments. Its methods only store what the user asked for, and [Service.Run]
// carries it out in the background.
type Service struct {
	store     SQLStore
	replays   Replays
	revisions Revisions
	awayNodes func(context.Context) (map[string]time.Time, error)
	log       *slog.Logger
	wake      chan struct{}
	// disagreements has a key for each reported disagreement whose containment has yet to be stored.
	disagreements sync.Map
}

// New returns a Service that keeps its state in s.
func New(s *store.Store, replays Replays, revisions Revisions, log *slog.Logger) *Service {
	return &Service{
		store:     NewSQLStore(s),
		replays:   replays,
		revisions: revisions,
		awayNodes: s.AwayNodes,
		log:       log,
		wake:      make(chan struct{}, 1),
	}
}

// PlanHold prepares to put all frames in scope on hold, without inspecting their images again. The returned containment
// is a dry run until Apply is called. If scope.To is zero or in the future, the current time is used. Errors wrap
// ErrInvalid, or ErrRefused if the scope's names match no part.
func (s *Service) PlanHold(
	ctx context.Context,
	scope inspection.ContainmentScope,
	by string,
) (Containment, error) {
	// Use the database's clock, which also timestamps the frames. A slow local clock would exclude the newest parts.
	if now := s.store.WallClock().UTC(); scope.To.IsZero() || scope.To.After(now) {
		scope.To = now
	}
	return s.create(ctx, Containment{Scope: scope, HoldsUnjudged: true}, access.Caller(ctx).Lines, by)
}

// Plan creates a containment for the parts in which the given replays find new defects. No part is put on hold until
// Apply is called.
//
// `replays` lists one replay ID per recipe. The replays must cover the same time range or lot, and may still be
// running. `lines` lists the production lines that the caller may access; empty means all.
//
// Plan returns ErrNotFound for an unknown replay, ErrInvalid for a replay with an unsuitable source or filter, and
// ErrRefused for a replay that is too old, or whose lot, line or station matches no part.
func (s *Service) Plan(ctx context.Context, replays, lines []string, by string) (Containment, error) {
	c := Containment{Replays: replays}
	for i, id := range replays {
		r, err := s.store.Replay(ctx, id)
		if err != nil {
			return c, err
		}
		scope, err := scopeOf(r, lines)
		if err != nil {
			return c, err
		}
		if i == 0 {
			c.Scope = scope
		}
		// The replays' time ranges end at different times, because each ends when its replay started. Use the range
		// that they all cover.
		if scope.To.Before(c.Scope.To) {
			c.Scope.To = scope.To
		}
		scope.To = c.Scope.To
		scope.Recipes = c.Scope.Recipes
		if !reflect.DeepEqual(scope, c.Scope) || slices.Contains(c.Scope.Recipes, r.Recipe()) {
			return c, fmt.Errorf("%w: replay %s does not fit replay %s: give one for each recipe, all with one filter",
				inspection.ErrInvalid, id, replays[0])
		}
		c.Scope.Recipes = append(c.Scope.Recipes, r.Recipe())
	}
	return s.create(ctx, c, lines, by)
}

// scopeOf returns a scope that selects the same frames as the filter of replay r. It does not set the scope's Recipes.
func scopeOf(r replay.Replay, lines []string) (scope inspection.ContainmentScope, err error) {
	if r.Filter == nil || r.Live() {
		return scope, fmt.Errorf("%w: replay %s is not of recorded frames: replay a time range or a lot",
			inspection.ErrInvalid, r.ID)
	}
	q := *r.Filter
	scope = inspection.ContainmentScope{
		Line:    q.Line,
		Station: q.Station,
		Lot:     q.Lot,
		Lines:   q.Lines,
		From:    q.From.UTC(),
		To:      q.To.UTC(),
	}
	narrower := q.Serial+q.RunID+q.WorkOrder+q.Camera+q.Session+q.Product+q.Model+q.ModelVersion+q.DefectClass != "" ||
		q.Field != "" || len(q.Verdicts) > 0 || q.Open || q.Held || q.Decided || q.Flagged || q.Simulated == inspection.SimulatedOnly
	switch {
	case !scope.Within(lines):
		err = fmt.Errorf("%w: replay %s covers other lines than %s: replay your own",
			inspection.ErrForbidden, r.ID, strings.Join(lines, ", "))
	case narrower:
		err = fmt.Errorf("%w: the filter of replay %s may leave out affected parts: "+
			"select only by time, lot, line and station", inspection.ErrInvalid, r.ID)
	case r.State != replay.Running && time.Since(r.Ended) > DryRunLifetime:
		err = fmt.Errorf("%w: replay %s is more than a day old: make a new one", inspection.ErrRefused, r.ID)
	}
	return scope, err
}

func (s *Service) create(ctx context.Context, c Containment, lines []string, by string) (Containment, error) {
	if err := c.Scope.Validate(); err != nil {
		return c, err
	}
	if err := s.checkMatches(ctx, c, lines); err != nil {
		return c, err
	}
	var id [4]byte
	_, _ = rand.Read(id[:]) // rand.Read never fails
	c.ID = "c-" + hex.EncodeToString(id[:])
	c.Created = Step{By: by, At: s.store.WallClock().UTC()}
	return s.afterDecision(ctx, c.ID, s.store.CreateContainment(ctx, c))
}

// Apply carries out a planned containment: parts with newly found defects are put on hold. If `unjudged` is true, so
// are the parts that could not be inspected again. See SQLStore.ApplyContainment for the errors.
func (s *Service) Apply(
	ctx context.Context,
	id string,
	unjudged bool,
	by, reason string,
) (Containment, error) {
	step, err := s.newStep(by, reason)
	if err == nil {
		err = s.store.ApplyContainment(ctx, id, unjudged, step)
	}
	return s.afterDecision(ctx, id, err)
}

// Undo withdraws the holds that this containment placed on parts. Any other holds stay. See SQLStore.UndoContainment
// for the errors.
func (s *Service) Undo(ctx context.Context, id, by, reason string) (Containment, error) {
	step, err := s.newStep(by, reason)
	if err == nil {
		err = s.store.UndoContainment(ctx, id, step)
	}
	return s.afterDecision(ctx, id, err)
}

// newStep returns a Step for the current time. The author and reason will be copied into a Disposition for each frame,
// so it validates them as one now, instead of letting those writes fail later.
func (s *Service) newStep(by, reason string) (Step, error) {
	step := Step{By: by, Reason: strings.TrimSpace(reason), At: s.store.WallClock().UTC()}
	if step.Reason == "" {
		return step, fmt.Errorf("%w: the reason is empty: say why, for the operators and the audit log",
			inspection.ErrInvalid)
	}
	d := inspection.Disposition{ID: "hold", Kind: inspection.Contained, Operator: by, Comment: step.Reason}
	return step, d.Validate()
}

func (s *Service) afterDecision(ctx context.Context, id string, err error) (Containment, error) {
	if err != nil {
		return Containment{}, err
	}
	s.wakeUp()
	return s.Get(ctx, id)
}

// wakeUp makes Run start its next round without waiting.
func (s *Service) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Get returns a containment, or ErrNotFound.
func (s *Service) Get(ctx context.Context, id string) (Containment, error) {
	return s.store.Containment(ctx, id)
}
