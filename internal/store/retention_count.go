package store

import (
	"context"
	"fmt"
	"strconv"

	"github.com/assay-vision/assay/internal/store/images"
)

// maxSparedTests bounds the work of CountExpiring. It is how many expired images are tested for a waiting frame in the
// rest of their part.
const maxSparedTests = 5000

// CountExpiring counts the results and the images, of all nodes, that are already too old for the given periods. A
// period of 0 selects nothing.
//
// Both counts can be too high. A result stays until its whole partition has expired, and of more than maxSparedTests
// images, some may yet be spared.
func (s *Store) CountExpiring(ctx context.Context, periods images.Retention) (results, files int64, err error) {
	cutoff := func(days int) int64 {
		if days == 0 {
			return 0
		}
		// Limit the days to about 1000 years, because the settings allow a number that would overflow.
		return s.WallClock().UTC().AddDate(0, 0, -min(days, 1000*365)).UnixMicro()
	}
	args := []any{cutoff(periods.ResultDays), cutoff(periods.PassDays), cutoff(periods.Days)}
	// An image in the bucket is kept for periods.Days, whatever its rank.
	const isPass = "(" + evictionRank + " = 0 AND r.image_node <> '" + images.BucketNode + "')"
	isOld := "(" + isPass + " AND r.received < $2 OR NOT " + isPass + " AND r.received < $3) AND NOT " + frameWaits("r")
	const kept = " FROM results r WHERE r.image_state = 'kept' AND "
	old := "SELECT count(*)" + kept + rowByRow("(r.received < $1 OR "+isOld+")")
	spared := "SELECT count(*) FROM (SELECT r.part, r.simulated, r.open, r.held" + kept +
		rowByRow("r.received >= $1", isOld) + " LIMIT " + strconv.Itoa(maxSparedTests) + ") r WHERE " +
		isSpared(s.dialect())
	const oldResults = `SELECT count(*) FROM results WHERE simulated IN (0, 1)
		AND effective_verdict IN ('PASS', 'FAIL', 'REVIEW', 'UNDETERMINED') AND received < $1`

	var sparedFiles int64
	reads := readBatch{
		SelectValues[int64](oldResults, args[0]).oneInto(&results),
		SelectValues[int64](old, args...).oneInto(&files),
		SelectValues[int64](spared, args...).oneInto(&sparedFiles),
	}
	if err := s.DB().Search(ctx, reads.run); err != nil {
		return 0, 0, fmt.Errorf("store: count old results and images: %w", err)
	}
	return results, files - sparedFiles, nil
}
