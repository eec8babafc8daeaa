package main

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/assay-vision/assay/benchmarks"
)

func TestExitStatusIsOneAfterABrokenGuardOrAFailure(t *testing.T) {
	for state, want := range map[string]int{
		benchmarks.Pass:       0,
		benchmarks.Info:       0,
		benchmarks.Void:       0,
		benchmarks.GoalMissed: 0,
		benchmarks.NotJudged:  0,
		benchmarks.Worse:      1,
		benchmarks.Failed:     1,
	} {
		run := func(context.Context, benchmarks.Config) (*benchmarks.Results, error) {
			rows := []benchmarks.Row{{ID: "cluster-scaling", State: state}, {ID: "slow-node", State: benchmarks.Pass}}
			return &benchmarks.Results{Date: "2026-01-02T00:00:00Z", Rows: rows}, nil
		}
		out := t.TempDir()
		var stderr strings.Builder

		got := execute(t.Context(), parseFlags([]string{"-out", out}), run, io.Discard, &stderr)

		if got != want {
			t.Errorf("%s: exit status %d, want %d", state, got, want)
		}
		if named := strings.Contains(stderr.String(), "cluster-scaling"); named != (want == 1) {
			t.Errorf("%s: stderr is %q, want the benchmark named only with status 1", state, stderr.String())
		}
		if files, err := os.ReadDir(out); err != nil || len(files) != 2 {
			t.Errorf("%s: results are %v, %v; want text and JSON", state, files, err)
		}
	}
}
