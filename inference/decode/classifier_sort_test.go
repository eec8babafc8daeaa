package decode

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestSortAnswerRanksTheClassesAndSaysWhyItIsUnsure(t *testing.T) {
	d := &classifier{numbers: []int{4, 5, 6}}
	type answer = inspection.SortAnswer
	for _, c := range []struct {
		scores []float64
		want   answer
	}{
		{[]float64{0, 0.9, 0.1, 0.2, 0.2, 0, 0, 0, 0}, answer{Number: 5, Clear: true, RunnersUp: [2]int{6}}},
		{[]float64{0, 0.9, 0, 0.7, 0.2, 0.7, 0.6, 0, 0}, answer{Number: 5, Reason: "missing"}},
		{[]float64{0.1, 0.4, 0.5, 0.7, 0.7, 0, 0, 0, 0}, answer{Number: 6, Reason: "close", RunnersUp: [2]int{5, 4}}},
	} {
		if got := d.sortAnswer(c.scores); got != c.want {
			t.Errorf("%v: got %+v, want %+v", c.scores, got, c.want)
		}
	}
}
