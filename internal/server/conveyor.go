package server

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// waitingTTL ends the report of a program that has died.
	waitingTTL = 15 * time.Second
	maxWaiting = 1024
)

// waitingBoards holds each station's last report. The zero value is ready for use.
type waitingBoards struct {
	mu      sync.Mutex
	reports map[[2]string]waitingReport // by line and station
}

type waitingReport struct {
	board *assayv1.WaitingBoard
	at    time.Time
}

func (w *waitingBoards) set(b *assayv1.WaitingBoard) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := [2]string{b.GetLine(), b.GetStation()}
	maps.DeleteFunc(
		w.reports,
		func(k [2]string, r waitingReport) bool {
			return k == key || time.Since(r.at) >= waitingTTL
		},
	)
	switch {
	case b.GetReason() == "":
		return nil
	case len(w.reports) >= maxWaiting:
		return fmt.Errorf("%w: boards wait at %d stations already", inspection.ErrOverloaded, maxWaiting)
	case w.reports == nil:
		w.reports = map[[2]string]waitingReport{}
	}
	w.reports[key] = waitingReport{b, time.Now()}
	return nil
}

// list returns the boards that a caller may see, by line and station.
func (w *waitingBoards) list(who access.Principal) (boards []*assayv1.WaitingBoard) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.reports {
		if time.Since(r.at) < waitingTTL && who.Role.May(access.Observe) && who.Sees(r.board.GetLine()) {
			boards = append(boards, r.board)
		}
	}
	slices.SortFunc(boards, func(a, b *assayv1.WaitingBoard) int {
		return cmp.Or(cmp.Compare(a.GetLine(), b.GetLine()), cmp.Compare(a.GetStation(), b.GetStation()))
	})
	return boards
}

type conveyorService struct {
	assayv1.UnimplementedConveyorServiceServer
	srv *Server
}

func (g *conveyorService) ReportWaiting(
	ctx context.Context,
	r *assayv1.ReportWaitingRequest,
) (*assayv1.ReportWaitingResponse, error) {
	in := r.GetBoard()
	b := &assayv1.WaitingBoard{
		Line:    inspection.CleanName(in.GetLine()),
		Station: inspection.CleanName(in.GetStation()),
		Serial:  inspection.CleanName(in.GetSerial()),
		Reason:  in.GetReason(),
		Detail:  inspection.TruncateDetail(in.GetDetail()),
		Waited:  in.GetWaited(),
	}
	at := inspection.JobOrder{Line: b.GetLine(), Station: b.GetStation()}
	_, forbidden := allowedLines(ctx, []string{at.Line})
	err := cmp.Or(
		at.Validate(),
		forbidden,
		inspection.ValidName("serial", b.GetSerial()),
		inspection.ValidName("reason", b.GetReason()),
	)
	if err == nil {
		err = g.srv.waiting.set(b)
	}
	if err != nil {
		return nil, g.srv.fail(ctx, "ReportWaiting", err)
	}
	return &assayv1.ReportWaitingResponse{}, nil
}

// units answers the interlock for each unit that the part's recipe names.
func (s *Server) units(
	ctx context.Context,
	p *inspection.Part,
	terms inspection.InterlockTerms,
) ([]*assayv1.UnitResult, error) {
	if p.RecipeRevision == 0 { // no recipe judged it
		return nil, nil
	}
	recipe, _, _ := s.deps.Catalog.Resolve(p.Recipe) // from memory; its model need not be ready
	if recipe == nil || recipe.Revision != p.RecipeRevision {
		st, _, err := s.deps.Catalog.Recipe(ctx, p.Recipe, p.RecipeRevision)
		if err != nil {
			return nil, fmt.Errorf("units of recipe %q: %w", p.Recipe, err)
		}
		recipe = st.Recipe
	}
	var frames []inspection.Result
	if len(recipe.Units()) > 0 && !inspection.MayPass(p, terms).Yes {
		for _, view := range p.Views {
			for _, id := range view.Results {
				frame, err := s.deps.Results.Get(ctx, id)
				if err != nil {
					return nil, fmt.Errorf("units of part %q: %w", p.Serial, err)
				}
				frames = append(frames, frame)
			}
		}
	}
	var units []*assayv1.UnitResult
	for _, u := range recipe.UnitsMayPass(p, terms, frames) {
		units = append(units, &assayv1.UnitResult{
			Unit:    u.Unit,
			Good:    u.Good,
			Classes: u.Classes,
		})
	}
	return units, nil
}
