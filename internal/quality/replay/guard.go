package replay

import (
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// maxDeaths is how many nodes may die with a draft before its replay ends. The first may have died by chance.
const maxDeaths = 2

var errDeadly = errors.New("nodes have died twice while they had the draft: see their logs")

// enter guards work that may kill this node, and that no single image can be blamed for: loading a draft, and all of a
// live replay. Without it each restart would load the draft again, and stop the lines again. Call leave when the work
// is over. Errors: errDeadly, or one that wraps inspection.ErrNotReady.
func (s *Service) enter(ctx context.Context, id string) (leave func(), _ error) {
	deaths, err := s.deps.Store.EnterReplay(ctx, id, s.deps.Node)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrNotReady, err)
	}
	leave = func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		_ = s.deps.Store.LeaveReplay(last, id, s.deps.Node) // at worst, it counts as a death
	}
	if deaths >= maxDeaths {
		return nil, errDeadly // without leaving, so that no other node tries
	}
	return leave, nil
}
