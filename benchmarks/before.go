package benchmarks

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// tolerance is the share by which throughput, the GPU's rows and the cluster's may fall behind an earlier commit.
const tolerance = 0.05

// repeatBefore runs a benchmark again with the earlier commit, and guards each of our rows by its ratio to that run.
// The two runs need not alternate, because each figure is already relative to a baseline of its own run.
func (s *suite) repeatBefore(ctx context.Context, b benchmark, ours []Row) error {
	earlier := &suite{Config: s.Config, series: s.series, loads: s.loads, id: s.id}
	earlier.Program = s.Before
	earlier.FailpointProgram = s.BeforeFailpoints
	earlier.Profiles = ""
	earlier.Progress = nil
	earlier.Dir = filepath.Join(s.Dir, "before")
	defer os.RemoveAll(earlier.Dir)
	defer earlier.close()
	if err := writeRecipes(filepath.Join(earlier.Dir, "recipes"), s.series); err != nil {
		return err
	}
	if err := b.run(ctx, earlier); err != nil {
		return fmt.Errorf("the earlier commit: %w", err)
	}
	for _, row := range ours {
		same := func(r Row) bool { return r.ID == row.ID && r.Case == row.Case }
		if i := slices.IndexFunc(earlier.rows, same); i >= 0 {
			s.add(overBefore(row, earlier.rows[i]))
		}
	}
	return nil
}

// overBefore guards a row by the same row of an earlier commit.
func overBefore(ours, before Row) Row {
	bar := Bar{Guard: 1 - tolerance}
	if ours.bar.AtMost {
		bar = Bar{Guard: 1 + tolerance, AtMost: true}
	}
	// The figure of slow-node is often 0. A single frame more must not make it infinitely worse.
	floor := max(ours.bar.Guard/5, shareFloor)
	row := ratioRow(ours.ID, ours.Case+", over before", bar, ours.all, before.all, floor)
	if ours.counted && row.State == NotJudged {
		row.State = bar.judge(row.Figure, row.Figure, row.Figure)
	}
	return row
}
