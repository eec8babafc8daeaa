package demo

import (
	"testing"

	"github.com/assay-vision/assay/internal/synthetic"
)

func TestDemoSourceHasMostlyGoodBoards(t *testing.T) {
	series, err := synthetic.NewSeries(demoSource(Options{Boards: 60}).Series)
	if err != nil {
		t.Fatal(err)
	}
	count := map[synthetic.Flaws]int{}
	for i := range 60 {
		b, err := series.Board(i)
		if err != nil {
			t.Fatal(err)
		}
		count[synthetic.Flaws{Defects: len(b.Defects), Marks: len(b.Marks)}]++
	}
	for flaws, want := range map[synthetic.Flaws]int{{}: 51, {Defects: 1}: 3, {Defects: 2}: 3, {Marks: 1}: 3} {
		if count[flaws] != want {
			t.Errorf("%d boards have %+v, want %d", count[flaws], flaws, want)
		}
	}
}
