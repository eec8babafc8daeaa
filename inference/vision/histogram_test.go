package vision

import "testing"

func TestEachRankKeepsItsRule(t *testing.T) {
	values := []float64{40, 0, 80, 16}
	for rank, want := range map[Rank][5]float64{
		Nearest: {0, 16, 40, 40, 80},
		Lower:   {0, 0, 16, 40, 80},
		Linear:  {0, 12, 28, 50, 80},
		Binned:  {0, 16, 40, 80, 80},
	} {
		var got [5]float64
		for i := range got {
			got[i] = rank.Quantile(values, float64(i)/4)
		}
		if got != want || values[0] != 40 {
			t.Errorf("rule %d: got %v from %v, want %v and unsorted values", rank, got, values, want)
		}
	}
}
