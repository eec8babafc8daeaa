//go:build gocv_specific_modules

package inference

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inspection"
)

// histogramSums returns the sum of each series of a histogram, in the form "[cpu dots 0.03]".
func histogramSums(t *testing.T, reg *prometheus.Registry, name string) (text string) {
	t.Helper()
	families, err := reg.Gather()
	mustSucceed(t, err)
	for _, family := range families {
		if family.GetName() != name {
			continue
		}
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
		reg := prometheus.NewRegistry()
		e := toolsEngineWith(t, &spotRuntime{}, &spotRuntime{takes: 30 * ms}, reg)
		job, err := prepareTools(t, e, fourRegions)
		mustSucceed(t, err)
		before := e.Usage()
		for _, job.Priority = range []inspection.Priority{inspection.PriorityLine, inspection.PriorityBulk} {
			job.Frame.Image = fourRegionsWith(new(int), 0, spot)
			_, err = e.Inspect(t.Context(), job)
			mustSucceed(t, err)
		}
		u := e.Usage()
		if u.Frames != 2 || u.ProductionFrames != 1 || u.Samples != 8 ||
			u.Busy[backend.CPU]-before.Busy[backend.CPU] != 60*ms {
			t.Errorf("got %+v, want 2 frames, 1 of them in production, 8 samples and 60 ms", u)
		}
		want := map[string]string{
			"assay_model_run_seconds":   "[cpu dots 0.06][cpu spots 0.00]",
			"assay_batch_size":          "[cpu dots 2.00][cpu spots 6.00]",
			"assay_frame_highest_score": "[r 0.90]", // only the production frame
		}
		for name, sums := range want {
			if got := histogramSums(t, reg, name); got != sums {
				t.Errorf("got %s, want %s", got, sums)
			}
		}
		e.Release(job.Recipe, job.Model)
		for name := range want {
			if got := histogramSums(t, reg, name); got != "" {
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
