package settings

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
)

// unconfirmedRetention is the error for an edit of the node's configuration that shortens a retention period. Such an
// edit deletes history for good, and may come from a typing error or an old file, so only a command can confirm it.
type unconfirmedRetention struct {
	active, wanted config.Retention
}

func (e *unconfirmedRetention) Error() string { return shortened(e.active, e.wanted) }

// problem returns the warning that names the confirming command. The argument `where` names the edited section.
func (e *unconfirmedRetention) problem(where string, deleted deletion) inspection.Problem {
	command := "assay settings set"
	for _, p := range periodChanges(e.active, e.wanted) {
		if p.shortens() {
			command += fmt.Sprintf(" retention.%s=%d", p.key, p.is)
		}
	}
	command += ` --delete-history --reason "shorter retention"`
	p := inspection.Problemf("RETENTION_UNCONFIRMED",
		"%s would delete %v for good (%v), so the node keeps the longer retention: "+
			"undo the edit, or confirm it with '%s'", where, deleted, e, command).
		With("command", command)
	if deleted.isCounted {
		p = p.With("results", deleted.results).With("images", deleted.images)
	}
	return p
}

// checkRetention returns an *unconfirmedRetention if the node's configuration has a shorter period than the plant.
func (s *Service) checkRetention() error {
	active := s.Current().Retention
	if shortened(active, s.file.cfg.Retention) == "" {
		return nil
	}
	return &unconfirmedRetention{active, s.file.cfg.Retention}
}

// submitLongerPeriods submits only those periods of an unconfirmed edit that are longer than the active ones. Otherwise
// the node would go on deleting what the edit wants to keep.
func (s *Service) submitLongerPeriods(ctx context.Context, edit *unconfirmedRetention) error {
	longer := func(a, b int) int {
		if a == 0 || b == 0 { // 0 means no limit
			return 0
		}
		return max(a, b)
	}
	plant := s.file.cfg.Plant
	plant.Retention = config.Retention{
		Days:          longer(edit.active.Days, edit.wanted.Days),
		PassImageDays: longer(edit.active.PassImageDays, edit.wanted.PassImageDays),
		ImageDays:     longer(edit.active.ImageDays, edit.wanted.ImageDays),
	}
	if plant.Retention == edit.active {
		return nil
	}
	c, err := s.fileChange(plant, config.SectionRetention)
	if err == nil {
		_, err = s.plant.SubmitFile(ctx, c, nil)
	}
	return err
}
