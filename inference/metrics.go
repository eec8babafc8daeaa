package inference

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inference/batch"
)

// metrics holds the engine's Prometheus metrics. The number of series is bounded, because the series of a model or a
// recipe are deleted when it is unloaded.
type metrics struct {
	batches *batch.Metrics
	totals  usageTotals

	scores  *prometheus.HistogramVec
	steps   *prometheus.HistogramVec
	padded  prometheus.Counter
	skipped *prometheus.CounterVec

	secondLooks *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := promauto.With(reg)
	return &metrics{
		batches: batch.NewMetrics(reg),
		scores: f.NewHistogramVec(
			prometheus.HistogramOpts{
				Name:    "assay_frame_highest_score",
				Help:    "The highest defect score that a model gave in each production frame, or 0 if it found nothing.",
				Buckets: []float64{0, 0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45, 0.5, 0.6, 0.7, 0.8, 0.9, 1},
			},
			[]string{"recipe"},
		),
		steps: f.NewHistogramVec(
			prometheus.HistogramOpts{
				Name:    "assay_inference_step_seconds",
				Help:    "Time of each step of judging a frame.",
				Buckets: batch.SecondsBuckets(),
			},
			[]string{"step"},
		),
		padded: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_jpeg_padded_total",
			Help: "JPEGs with extra bytes before their markers, as many USB cameras write them; they were judged.",
		}),
		skipped: f.NewCounterVec(
			prometheus.CounterOpts{
				Name: "assay_pixels_skipped_total",
				Help: "Frames that were shrunk by more than 2 with interpolation: linear, which skips pixels.",
			},
			[]string{"model", "version"},
		),
		secondLooks: f.NewCounterVec(
			prometheus.CounterOpts{
				Name: "assay_second_looks_total",
				Help: "Close calls of a faster graph. The outcome is judged if the float graph has judged the frame " +
					"again, and fallback if that has failed, usually for lack of time.",
			},
			[]string{"recipe", "outcome"},
		),
	}
}

// deleteRecipeSeries deletes a recipe's series, unless a revision of the recipe is still loaded. e.mu must be held.
func (e *Engine) deleteRecipeSeries(name string) {
	for _, in := range e.instances {
		if in.recipe.Name == name {
			return
		}
	}
	e.metrics.scores.DeleteLabelValues(name)
	e.metrics.secondLooks.DeletePartialMatch(prometheus.Labels{"recipe": name})
}

func (m *metrics) step(name string, d time.Duration) {
	m.steps.WithLabelValues(name).Observe(d.Seconds())
}
