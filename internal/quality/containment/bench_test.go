package containment

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// BenchmarkInterlock measures how much containments slow down an interlock query. It compares the median latency of two
// stores, one with ten containments and one with none. It queries them alternately, so that background load affects
// both equally.
func BenchmarkInterlock(b *testing.B) {
	b.Run("sqlite", func(b *testing.B) {
		compareInterlocks(b, storetest.Open(b, b.TempDir()), storetest.Open(b, b.TempDir()))
	})
	b.Run("postgres", func(b *testing.B) {
		open := func() *store.Store { return storetest.OpenShared(b, pgtest.Database(b), "a") }
		compareInterlocks(b, open(), open())
	})
}

func compareInterlocks(b *testing.B, none, ten *store.Store) {
	const (
		parts = 50
		calls = 1000
		bar   = 1.2
	)
	plants := [...]*plant{newPlant(b, none, none), newPlant(b, ten, ten)}
	for i, p := range plants {
		for k := range parts {
			p.measure(fmt.Sprint("clean", k), defects(), defects())
			p.measure(fmt.Sprint("unjudged", k), defects(), nil)
		}
		for range 10 * i {
			p.apply(p.dryRun().ID, false)
		}
		for k := range parts {
			p.measure(fmt.Sprint("later", k), defects(), nil)
		}
	}
	for _, kind := range []string{"later", "clean", "unjudged"} {
		var times [len(plants)][]time.Duration
		for k := range calls {
			serial := fmt.Sprint(kind, k%parts)
			for i, p := range plants {
				start := time.Now()
				_, err := interlocktest.DecidingRun(b.Context(), p.store, "L1", "S1", serial)
				times[i] = append(times[i], time.Since(start))
				p.must(err)
			}
		}
		slices.Sort(times[0])
		slices.Sort(times[1])
		without := times[0][calls/2]
		with := times[1][calls/2]
		ratio := float64(with) / float64(without)
		b.Logf("%s parts: %v with none, %v with ten: %.2f times", kind, without, with, ratio)
		if ratio > bar {
			b.Errorf("%s parts miss the bar of %.1f times", kind, bar)
		}
	}
}
