package train

import (
	"math"
	"slices"
	"testing"

	"github.com/assay-vision/assay/internal/teach/graph"
)

// trays returns fake anomaly distances for 20 good parts with 9 regions each. partOf[i] is the part to which good[i]
// belongs. The distances follow a normal distribution with mean 1 and standard deviation 0.1.
func trays() (good []float64, partOf []int) {
	for i := range 180 {
		good = append(good, 1+0.1*math.Sqrt2*math.Erfinv((float64(i)+0.5)/90-1))
		partOf = append(partOf, i%20)
	}
	return good, partOf
}

func TestRegionCap(t *testing.T) {
	for _, c := range []struct {
		name     string
		odd      []int // odd lists the indexes of the outliers, whose distance is set to 2.
		from, to float64
	}{
		{"a normal tail keeps its quantile", nil, 1.21, 1.23},
		{"three odd regions do not set it", []int{177, 178, 179}, 1.21, 1.23},
		{"nor does one odd part", []int{19, 39, 59, 79, 99, 119, 139, 159, 179}, 1.21, 1.3},
		{"a quarter of the parts is not called", []int{175, 176, 177, 178, 179}, 2, 2.01},
	} {
		t.Run(c.name, func(t *testing.T) {
			good, partOf := trays()
			for _, i := range c.odd {
				good[i] = 2
			}
			if got := RegionCap(good, partOf, DefaultReviewShare/9); got < c.from || got > c.to {
				t.Errorf("got %.3f, want %v to %v", got, c.from, c.to)
			}
		})
	}
}

func TestManyRegionsWarnWithoutBadParts(t *testing.T) {
	good, partOf := trays()
	e := evidence{nearest: slices.Collect(slices.Chunk(good, 1))}
	for _, c := range []struct {
		runs  int
		share float64
		warns bool
	}{{1, 0.1, false}, {1, 0.01, false}, {2, 0.1, false}, {9, 0.1, true}, {9, 0.45, false}} {
		tr := trainer{parts: partOf, runs: c.runs, share: c.share / float64(c.runs)}
		if got := tr.thresholdRise(e, graph.Indices(len(good))); (got.Regions > 0) != c.warns {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
