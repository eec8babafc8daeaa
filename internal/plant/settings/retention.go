package settings

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
)

// ExpiryCounter counts the results and the images that are already too old for the given periods. A period of 0 selects
// nothing.
type ExpiryCounter func(ctx context.Context, periods config.Retention) (results, images int64, err error)

// These are the time limits for counting what a shorter period would delete. The limit for a node's file is short,
// because the node waits for that count when it starts.
const (
	commandCountTime = 15 * time.Second
	fileCountTime    = 2 * time.Second
)

// periodChange is the old and the new value of one retention period, in days. 0 means no limit.
type periodChange struct {
	key     string
	was, is int
}

func (p periodChange) shortens() bool { return p.is != 0 && (p.was == 0 || p.is < p.was) }

func periodChanges(was, is config.Retention) []periodChange {
	return []periodChange{
		{"days", was.Days, is.Days},
		{"pass_image_days", was.PassImageDays, is.PassImageDays},
		{"image_days", was.ImageDays, is.ImageDays},
	}
}

// shortened describes the retention periods that a change shortens, or returns "" if there are none.
func shortened(was, is config.Retention) string {
	var cuts []string
	for _, p := range periodChanges(was, is) {
		switch {
		case !p.shortens():
		case p.was == 0:
			cuts = append(cuts, fmt.Sprintf("retention.%s goes from no limit to %d", p.key, p.is))
		default:
			cuts = append(cuts, fmt.Sprintf("retention.%s goes from %d to %d", p.key, p.was, p.is))
		}
	}
	return strings.Join(cuts, ", and ")
}

// deletion says how much history a change of the retention would delete.
type deletion struct {
	results, images int64
	isCounted       bool // isCounted is false if the count has failed, or has taken too long.
}

func (d deletion) String() string {
	if !d.isCounted {
		return "an unknown number of results and images"
	}
	return fmt.Sprintf("about %d results and %d images", d.results, d.images)
}

// countDeletion counts the history that is too old for those periods that a change shortens.
func (s *Service) countDeletion(ctx context.Context, was, is config.Retention, limit time.Duration) deletion {
	ifShorter := func(was, is int) int {
		if (periodChange{was: was, is: is}).shortens() {
			return is
		}
		return 0
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	results, images, err := s.countExpiring(limited, config.Retention{
		Days:          ifShorter(was.Days, is.Days),
		PassImageDays: ifShorter(was.PassImageDays, is.PassImageDays),
		ImageDays:     ifShorter(was.ImageDays, is.ImageDays),
	})
	if err != nil && ctx.Err() == nil {
		s.log.Warn("the history that a shorter retention would delete was not counted", "error", err)
	}
	return deletion{results: results, images: images, isCounted: err == nil}
}

// refuseShorterRetention returns the error for a command that shortens a period without confirming the deletion.
func (s *Service) refuseShorterRetention(ctx context.Context, was, is config.Retention) error {
	return fmt.Errorf("%w: %s. That deletes %v, and no rollback brings them back: "+
		"if you mean that, add --delete-history (delete_history in the API)",
		inspection.ErrRefused, shortened(was, is), s.countDeletion(ctx, was, is, commandCountTime))
}
