package batch

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
)

// Metrics holds the Prometheus metrics that all batchers of a node share.
type Metrics struct {
	// These histograms are labelled with the model and the device. All versions of a model share their series, so that
	// teaching a model again adds none.
	queueWait, batchSize, runTime *prometheus.HistogramVec

	depth   prometheus.Gauge
	expired prometheus.Counter
	dropped *prometheus.CounterVec
	refused prometheus.Counter
	retried prometheus.Counter
	panics  prometheus.Counter

	batches, samples atomic.Uint64
}

// SecondsBuckets returns the buckets for the steps of inference, from 0.1 ms to 3.3 s.
func SecondsBuckets() []float64 { return prometheus.ExponentialBuckets(0.0001, 2, 16) }

// NewMetrics registers the metrics with reg, which may be nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	f := promauto.With(reg)
	return &Metrics{
		queueWait: f.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "assay_queue_wait_seconds",
			Help:    "Time that samples waited for a worker. The model is empty for steps such as locating or gauging.",
			Buckets: SecondsBuckets(),
		}, []string{"model", "device"}),
		batchSize: f.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "assay_batch_size",
			Help:    "Samples in a tensor batch, padding not counted.",
			Buckets: []float64{1, 2, 4, 8, 16, 32, 64},
		}, []string{"model", "device"}),
		runTime: f.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "assay_model_run_seconds",
			Help:    "Time that a model took to run one tensor batch.",
			Buckets: SecondsBuckets(),
		}, []string{"model", "device"}),
		depth: f.NewGauge(prometheus.GaugeOpts{Name: "assay_queue_depth", Help: "Samples that wait for a worker now."}),
		expired: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_expired_before_run_total",
			Help: "Samples whose deadline passed before a worker began with them.",
		}),
		dropped: f.NewCounterVec(
			prometheus.CounterOpts{
				Name: "assay_early_dropped_total",
				Help: "Samples answered before their deadline because they could no longer be judged by then.",
			},
			[]string{"class"},
		),
		refused: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_queue_refused_total",
			Help: "Samples refused because the queue was full (inference.queue).",
		}),
		retried: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_batch_retried_total",
			Help: "Batches that failed as a whole and were run again sample by sample.",
		}),
		panics: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_inference_panics_total",
			Help: "Panics contained while judging; each is a bug.",
		}),
	}
}

// countWait records how long a request has waited for a worker.
func (m *Metrics) countWait(req *request, now time.Time) {
	m.queueWait.WithLabelValues(req.opts.ModelName, req.model.Device()).Observe(now.Sub(req.enqueued).Seconds())
}

// countBatch records one run of a model on the samples of the given requests.
func (m *Metrics) countBatch(requests []*request, took time.Duration) {
	labels := []string{requests[0].opts.ModelName, requests[0].model.Device()}
	m.batchSize.WithLabelValues(labels...).Observe(float64(len(requests)))
	m.runTime.WithLabelValues(labels...).Observe(took.Seconds())
	m.batches.Add(1)
	m.samples.Add(uint64(len(requests)))
}

// CountRejection counts a frame that a Semaphore rejected.
func (m *Metrics) CountRejection(priority inspection.Priority, err error) {
	switch {
	case errors.Is(err, inspection.ErrOverloaded):
		m.refused.Inc()
	case errors.Is(err, inspection.ErrDeadline):
		m.dropped.WithLabelValues(priority.String()).Inc()
	}
}

// Totals returns how many batches have run, and how many samples they held. Unlike the series of a model, these counts
// outlive the model.
func (m *Metrics) Totals() (batches, samples uint64) { return m.batches.Load(), m.samples.Load() }

// DeleteModel deletes the series of all versions of a model.
func (m *Metrics) DeleteModel(name string) {
	for _, vec := range []*prometheus.HistogramVec{m.queueWait, m.batchSize, m.runTime} {
		vec.DeletePartialMatch(prometheus.Labels{"model": name})
	}
}
