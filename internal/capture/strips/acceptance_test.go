//go:build acceptance

package strips_test

import (
	"testing"

	"github.com/assay-vision/assay/internal/synthetic"
)

func TestAcceptanceLineScan(t *testing.T) {
	series, err := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetDemo))
	if err != nil {
		t.Fatal(err)
	}
	boards := make([][]byte, 100)
	for i := range boards {
		board, err := series.Board(i)
		if err != nil {
			t.Fatal(err)
		}
		boards[i] = board.Test.Pix
	}
	for seed, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			l := newLine(s, uint64(seed), boards, 640, 48)
			gaps := l.verify(t, l.overGigE(t))
			t.Logf("%d strips, %d lost, %d stops and reversals, %d encoder overflows: %d boards equal, %d gaps",
				len(l.strips), len(l.lost), l.turns, (origin+len(l.rows)*counts)>>16, len(boards)-gaps, gaps)
			if (gaps > 0) != (s.loss > 0) || (l.turns > 0) != s.reverse {
				t.Error("the scenario did not happen")
			}
		})
	}
}
