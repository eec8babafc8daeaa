package ingest

import "testing"

func TestCreditsFor(t *testing.T) {
	for name, c := range map[string]struct {
		concurrency float64
		bytes, want int
	}{
		"a recipe that is not loaded": {0, 0, 8},
		"a small PC":                  {4, 1e5, 8},
		"32 workers":                  {32, 1e5, 40},
		"a large cluster":             {1e30, 1e5, 64},
		"raw frames of 5 MP":          {32, 5e6, 26},
		"the largest frames":          {32, 64 << 20, 8},
	} {
		if got := CreditsFor(c.concurrency, c.bytes, 256<<20); got != c.want {
			t.Errorf("%s: got %d credits, want %d", name, got, c.want)
		}
	}
}
