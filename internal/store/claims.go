package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// claimLasts is the SQL condition for an operator's claim on a result to be still valid. $1 is the current time, and $2
// is the latest plausible expiry time (see claimWindow). Without $2, a claim could last far too long after a restart
// has set the clock back.
const claimLasts = "expires > $1 AND expires <= $2"

func claimWindow(now inspection.Instant) []any {
	return []any{int64(now), int64(now.Add(2 * inspection.ClaimDuration))}
}

// Claim reserves a result for review by one operator, or renews that reservation. The claim lasts for
// inspection.ClaimDuration. If someone else has already claimed the same part, their claim stays in force.
// Claim returns the claim in force and the current result, without heatmap images. The error is ErrNotFound for an
// unknown result.
func (s *Store) Claim(
	ctx context.Context,
	c inspection.Claim,
) (holder inspection.Claim, result inspection.Result, err error) {
	err = s.w.transact(ctx, func(t *Tx) error {
		r, err := t.loadForUpdate(c.Result)
		if err != nil {
			return err
		}
		result = r.Result
		now := s.Now()
		part := cmp.Or(r.run, r.n)
		if _, err := t.Exec("DELETE FROM review_claims WHERE NOT ("+claimLasts+")", claimWindow(now)...); err != nil {
			return err
		}
		others, err := readClaims(t.ctx, t, now, "(id = $1 OR part = $2) AND (operator <> $3 OR client <> $4)",
			c.Result, part, c.Operator, c.Client)
		if err != nil {
			return err
		}
		if len(others) > 0 {
			holder = others[0]
			return nil
		}
		holder = c
		holder.Left = inspection.ClaimDuration
		return t.Upsert("review_claims", []Column{{"id", c.Result}}, []Column{
			{"part", part},
			{"line", r.Frame.Key.Line},
			{"operator", c.Operator},
			{"client", c.Client},
			{"expires", int64(now.Add(holder.Left))},
		})
	})
	if err != nil {
		return inspection.Claim{}, inspection.Result{}, fmt.Errorf("store: claim result %s: %w", c.Result, err)
	}
	return holder, result, nil
}

// RemoveClaim ends an operator's reservation of a result. It does nothing if the result is unclaimed or claimed by
// someone else.
func (s *Store) RemoveClaim(ctx context.Context, c inspection.Claim) error {
	err := s.w.transact(ctx, func(t *Tx) error {
		_, err := t.Exec("DELETE FROM review_claims WHERE id = $1 AND operator = $2 AND client = $3",
			c.Result, c.Operator, c.Client)
		return err
	})
	if err != nil {
		return fmt.Errorf("store: remove the claim on result %s: %w", c.Result, err)
	}
	return nil
}

// Claims lists the results that operators have reserved for review, sorted by result ID. If `lines` is not empty, only
// those production lines are included.
func (s *Store) Claims(ctx context.Context, lines []string) (claims []inspection.Claim, err error) {
	now := s.Now()
	sel := filterSQL{terms: []string{claimLasts}, args: claimWindow(now)}
	sel.restrictToLines("line", lines)
	err = s.queryPool.Snapshot(ctx, func(q Querier) error {
		claims, err = readClaims(ctx, q, now, rowByRow(sel.terms...), sel.args...)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: list claims: %w", err)
	}
	return claims, nil
}

func readClaims(
	ctx context.Context,
	q Querier,
	now inspection.Instant,
	where string,
	args ...any,
) ([]inspection.Claim, error) {
	type stored struct {
		inspection.Claim
		expires inspection.Instant
	}
	rows, err := SelectRows(func(c *stored) []Column {
		return []Column{{"id", &c.Result}, {"operator", &c.Operator}, {"client", &c.Client}, {"expires", &c.expires}}
	}, "review_claims WHERE "+where+" ORDER BY id", args...).All(ctx, q)

	var claims []inspection.Claim
	for _, c := range rows {
		c.Left = c.expires.Sub(now)
		claims = append(claims, c.Claim)
	}
	return claims, err
}
