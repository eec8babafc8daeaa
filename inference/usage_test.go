//go:build gocv_specific_modules

package inference

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inspection"
)

func TestBusyTimeIncludesRunningBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(BatcherConfig{Workers: 4, Queue: 1})
		mustSucceed(t, err)
		defer b.Close()
		for allThreads, want := range map[bool]time.Duration{false: 2 * time.Second, true: 8 * time.Second} {
			before := b.busy.elapsed()
			var during time.Duration
			mustSucceed(t, b.RunBackground(t.Context(), allThreads, func() error {
				<-time.After(8 * time.Second)
				during = b.busy.elapsed() - before
				return nil
			}))
			<-time.After(time.Minute)
			if after := b.busy.elapsed() - before; during != want || after != want {
				t.Errorf("on all threads %v: got %v, and %v after a pause; want %v", allThreads, during, after, want)
			}
		}
	})
}

// histogramSums returns the sum of each series of a histogram, in the form "[cpu dots 0.03]".
func histogramSums(t *testing.T, vec *prometheus.HistogramVec) (text string) {
	t.Helper()
	reg := prometheus.NewRegistry()
	reg.MustRegister(vec)
	families, err := reg.Gather()
	mustSucceed(t, err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			var words []string
			for _, label := range m.GetLabel() {
				words = append(words, label.GetValue())
			}
			text += fmt.Sprintf("[%s %.2f]", strings.Join(words, " "), m.GetHistogram().GetSampleSum())
		}
	}
	return text
}

func TestEachModelHasItsSeriesWhileItIsLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := toolsEngine(t, &spotRuntime{}, &spotRuntime{takes: 30 * ms})
		job, err := prepareTools(t, e, fourRegions)
		mustSucceed(t, err)
		before := e.Usage()
		for _, job.Priority = range []inspection.Priority{inspection.PriorityLine, inspection.PriorityBulk} {
			job.Frame.Image = fourRegionsWith(new(int), 0, spot)
			_, err = e.Inspect(t.Context(), job)
			mustSucceed(t, err)
		}
		u := e.Usage()
		if u.Frames != 2 || u.ProductionFrames != 1 || u.Samples != 8 || u.Busy[backend.CPU]-before.Busy[backend.CPU] != 60*ms {
			t.Errorf("got %+v, want 2 frames, 1 of them in production, 8 samples and 60 ms", u)
		}
		want := map[*prometheus.HistogramVec]string{
			e.metrics.runTime:   "[cpu dots 0.06][cpu spots 0.00]",
			e.metrics.batchSize: "[cpu dots 2.00][cpu spots 6.00]",
			e.metrics.scores:    "[r 0.90]", // only the production frame
		}
		for vec, sums := range want {
			if got := histogramSums(t, vec); got != sums {
				t.Errorf("got %s, want %s", got, sums)
			}
		}
		e.Release(job.Recipe, job.Model)
		for vec := range want {
			if got := histogramSums(t, vec); got != "" {
				t.Errorf("%s is left after unloading", got)
			}
		}
		if got := e.Usage(); !reflect.DeepEqual(got, u) {
			t.Errorf("got %+v after unloading, want %+v", got, u)
		}
	})
}

func TestHighestScoreLeavesOutGoodClasses(t *testing.T) {
	tool := inspection.Tool{
		Model:   inspection.ModelSelector{Name: "m"},
		Classes: map[string]inspection.ClassRule{"good": {Ignore: true}},
	}
	candidates := []inspection.Candidate{{Class: "good", Score: 0.8}, {Class: "dent", Score: 0.2}}
	if got, _ := highestScore(tool, candidates); got != 0.2 {
		t.Errorf("got %v, want the dent's 0.2", got)
	}
}
