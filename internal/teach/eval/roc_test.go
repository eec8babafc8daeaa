package eval

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

func scoresOf(t *rapid.T, name string, least int) []float64 {
	return rapid.SliceOfN(rapid.Map(rapid.IntRange(0, 12), func(i int) float64 { return float64(i) / 12 }), least, 30).
		Draw(t, name)
}

func TestROCAreaEqualsMannWhitneyStatistic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		normal := scoresOf(t, "normal", 1)
		anomalous := scoresOf(t, "anomalous", 1)
		want := 0.0
		for _, a := range anomalous {
			for _, n := range normal {
				switch {
				case a > n:
					want++
				case a == n:
					want += 0.5
				}
			}
		}
		want /= float64(len(normal) * len(anomalous))
		r := NewROC(normal, anomalous)
		if math.Abs(r.AUC-want) > 1e-12 {
			t.Fatalf("area %v, want %v", r.AUC, want)
		}
		trapezoids := 0.0
		for i, p := range r.Points[1:] {
			before := r.Points[i]
			if p.FPR < before.FPR || p.TPR < before.TPR || p.Score >= before.Score {
				t.Fatalf("point %+v after %+v: rates must rise and scores fall", p, before)
			}
			trapezoids += (p.FPR - before.FPR) * (p.TPR + before.TPR) / 2
		}
		if last := r.Points[len(r.Points)-1]; last.FPR != 1 || last.TPR != 1 {
			t.Fatalf("the curve ends at %+v", last)
		}
		if math.Abs(trapezoids-want) > 1e-12 {
			t.Fatalf("area below the points %v, want %v", trapezoids, want)
		}
		// A Histogram must give the same area under the curve, to within its stated error, because each of the 13
		// possible scores has its own bin.
		h := NewHistogram(0, 1)
		mask := make([]bool, len(anomalous))
		for i := range mask {
			mask[i] = true
		}
		h.Add(normal, nil, 1)
		h.Add(anomalous, mask, 1)
		binned, within := h.ROC()
		if math.Abs(binned.AUC-want) > within+1e-12 {
			t.Fatalf("area by histogram %v within %v, want %v", binned.AUC, within, want)
		}
	})
}

func TestROCWithOneClassIsNaN(t *testing.T) {
	for _, r := range []ROC{NewROC(nil, []float64{1}), NewROC([]float64{1}, nil)} {
		if !math.IsNaN(r.AUC) {
			t.Errorf("area %v, want NaN", r.AUC)
		}
	}
	h := NewHistogram(0, 1)
	h.Add([]float64{0.5}, nil, 1)
	if r, _ := h.ROC(); !math.IsNaN(r.AUC) || !math.IsNaN(h.AUPRO()) {
		t.Errorf("without a defect: area %v, AUPRO %v, want NaN", r.AUC, h.AUPRO())
	}
}

func TestAUPROCountsSmallDefectsAsMuchAsLargeOnes(t *testing.T) {
	// The image has two defects. The 1-pixel defect scores higher than every normal pixel. The 3-pixel defect scores
	// lower than all of them, so it is missed at the false positive rates that AUPRO considers.
	h := NewHistogram(0, 1)
	h.Add([]float64{
		0.9, 0.2, 0.1, 0.1, 0.1,
		0.5, 0.5, 0.5, 0.5, 0.5,
	}, []bool{
		true, false, true, true, true,
		false, false, false, false, false,
	}, 5)
	if h.Defects() != 2 {
		t.Fatalf("%d defects, want 2", h.Defects())
	}
	if got := h.AUPRO(); math.Abs(got-0.5) > 1e-9 {
		t.Errorf("AUPRO %v, want 0.5: one of two defects whole, the other not at all", got)
	}
}

func TestAUPROInterpolatesAtItsLimit(t *testing.T) {
	// One of the two defect pixels scores above the normal pixels, and the other ties with them. The curve is therefore
	// y = 0.5 + x/2. AUPRO is its mean for x from 0 to 0.3, which is 0.575.
	h := NewHistogram(0, 1)
	h.Add([]float64{0.9, 0.5, 0.5, 0.5}, []bool{true, true, false, false}, 4)
	if got := h.AUPRO(); math.Abs(got-0.575) > 1e-9 {
		t.Errorf("AUPRO %v, want 0.575", got)
	}
}

func TestConfusionCountsEveryImageOnce(t *testing.T) {
	classes := []string{"a", "b", "c", "d"}
	rapid.Check(t, func(t *rapid.T) {
		truth := rapid.SliceOfN(rapid.SampledFrom(classes), 1, 40).Draw(t, "truth")
		guess := rapid.SliceOfN(rapid.SampledFrom(append(classes, "")), len(truth), len(truth)).Draw(t, "guess")
		c, err := NewConfusion(classes, truth, guess)
		if err != nil {
			t.Fatal(err)
		}
		right := 0
		all := 0
		for i := range truth {
			if truth[i] == guess[i] {
				right++
			}
		}
		found := 0
		for i := range c.Classes {
			of := c.ClassCounts(i)
			all += c.Support(i)
			found += of.TruePositives
			if of.TruePositives+of.FalseNegatives != c.Support(i) || of.FalsePositives < 0 {
				t.Fatalf("class %s: %+v of %d images", c.Classes[i], of, c.Support(i))
			}
		}
		if all != len(truth) || found != right {
			t.Fatalf("%d images and %d right, want %d and %d", all, found, len(truth), right)
		}
		if f := c.MacroF1(); f < 0 || f > 1 || (f == 1) != (right == len(truth)) {
			t.Fatalf("macro F1 %v with %d of %d right", f, right, len(truth))
		}
	})
}

func TestConfusionRefuses(t *testing.T) {
	for _, c := range []struct{ truths, guesses []string }{
		{[]string{"x"}, []string{"a"}},
		{[]string{"a"}, []string{"x"}},
		{[]string{""}, []string{"a"}},
		{[]string{"a"}, nil},
	} {
		if _, err := NewConfusion([]string{"a"}, c.truths, c.guesses); err == nil {
			t.Errorf("truths %q, predictions %q: no error", c.truths, c.guesses)
		}
	}
}
