package store

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/images"
)

// countKey is the key of a row of result_counts.
type countKey struct {
	countScope
	verdict, state string
}

// origin separates production results from simulated ones.
type origin int64

// The origins, as stored in result_counts.simulated.
const (
	originLine origin = iota
	originSimulated
)

func originOf(simulated bool) origin {
	if simulated {
		return originSimulated
	}
	return originLine
}

// countScope says which totals a result is counted in. Totals are kept per node, and separately for real and simulated
// results.
type countScope struct {
	holder string // the node that stores the result's image
	origin origin
}

func (r *resultRow) countScope() countScope {
	return countScope{r.Image.Node, originOf(r.Frame.Simulated)}
}

type countDelta struct{ results, bytes int64 }

// addToCounts adjusts the result and byte counts in memory. The changes reach the database when flushCounters is
// called.
func (t *Tx) addToCounts(of countScope, v inspection.Verdict, state string, results, bytes int64) {
	k := countKey{countScope: of, verdict: v.String(), state: state}
	d := t.resultCounts[k]
	t.resultCounts[k] = countDelta{d.results + results, d.bytes + bytes}
}

// countRows returns a table expression for all rows of result_counts.
func countRows(d Dialect) string {
	return d.LiveRows("result_counts", "image_node", "simulated", "verdict", "image_state")
}

func (s imageIndex) Totals(ctx context.Context) (images.Totals, error) {
	type counted struct {
		countDelta
		origin        origin
		verdict       inspection.Verdict
		holder, state string
	}
	rows, err := ReadAll(ctx, s.nodePool, SelectRows(func(c *counted) []Column {
		return []Column{
			{"image_node", &c.holder},
			{"simulated", &c.origin},
			{"verdict", TextColumn{&c.verdict}},
			{"image_state", &c.state},
			{"results", &c.results},
			{"bytes", &c.bytes},
		}
	}, countRows(s.dialect())))
	if err != nil {
		return images.Totals{}, fmt.Errorf("store: read the result counts: %w", err)
	}

	totals := images.Totals{Results: map[inspection.Verdict]int64{}, Images: map[inspection.ImageState]images.Amount{}}
	for _, c := range rows {
		switch c.origin {
		case originLine:
			totals.Results[c.verdict] += c.results
		case originSimulated:
			totals.Simulated += c.results
		}

		if c.state == stateNone || c.holder != s.cfg.imageNode() {
			continue
		}
		state, err := inspection.ParseImageState(c.state)
		if err != nil {
			return images.Totals{}, fmt.Errorf("store: read the result counts: %w", err)
		}
		if c.origin == originSimulated && state == inspection.ImageEvicted {
			continue // simulated images are discarded on purpose, so do not report them as lost
		}
		sum := totals.Images[state]
		totals.Images[state] = images.Amount{Count: sum.Count + c.results, Bytes: sum.Bytes + c.bytes}
	}
	return totals, nil
}
