package inference

import (
	"errors"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
)

// metrics holds the engine's Prometheus metrics. The number of series is bounded, because the series of a model or a
// recipe are deleted when it is unloaded.
type metrics struct {
	batchMetrics
	totals usageTotals

	scores  *prometheus.HistogramVec
	depth   prometheus.Gauge
	steps   *prometheus.HistogramVec
	expired prometheus.Counter
	dropped *prometheus.CounterVec
	refused prometheus.Counter
	retried prometheus.Counter
	panics  prometheus.Counter
	drift   *prometheus.GaugeVec
	padded  prometheus.Counter
	skipped *prometheus.CounterVec

	deviceSamples *prometheus.CounterVec
	deviceFaults  *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := promauto.With(reg)
	seconds := prometheus.ExponentialBuckets(0.0001, 2, 16) // 0.1 ms to 3.3 s
	m := &metrics{
		batchMetrics: newBatchMetrics(f, seconds),
		scores: f.NewHistogramVec(
			prometheus.HistogramOpts{
				Name:    "assay_frame_highest_score",
				Help:    "The highest defect score that a model gave in each production frame, or 0 if it found nothing.",
				Buckets: []float64{0, 0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45, 0.5, 0.6, 0.7, 0.8, 0.9, 1},
			},
			[]string{"recipe"},
		),
		depth: f.NewGauge(prometheus.GaugeOpts{Name: "assay_queue_depth", Help: "Samples that wait for a worker now."}),
		steps: f.NewHistogramVec(
			prometheus.HistogramOpts{
				Name:    "assay_inference_step_seconds",
				Help:    "Time of each step of judging a frame.",
				Buckets: seconds,
			},
			[]string{"step"},
		),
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
		drift: f.NewGaugeVec(
			prometheus.GaugeOpts{
				Name: "assay_plan_drift_ratio",
				Help: "Actual over profiled run time of a model; 1 while they match, or the load is low.",
			},
			[]string{"model", "version", "device"},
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
		panics: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_inference_panics_total",
			Help: "Panics contained while judging; each is a bug.",
		}),
	}
	m.deviceSamples, m.deviceFaults = newDeviceCounters(f)
	return m
}

// batchMetrics are labelled with the model and the device. All versions of a model share their series, so that teaching
// a model again adds none.
type batchMetrics struct {
	queueWait, batchSize, runTime *prometheus.HistogramVec
}

func newBatchMetrics(f promauto.Factory, seconds []float64) batchMetrics {
	return batchMetrics{
		queueWait: f.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "assay_queue_wait_seconds",
			Help:    "Time that samples waited for a worker. The model is empty for steps such as locating or gauging.",
			Buckets: seconds,
		}, []string{"model", "device"}),
		batchSize: f.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "assay_batch_size",
			Help:    "Samples in a tensor batch, padding not counted.",
			Buckets: []float64{1, 2, 4, 8, 16, 32, 64},
		}, []string{"model", "device"}),
		runTime: f.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "assay_model_run_seconds",
			Help:    "Time that a model took to run one tensor batch.",
			Buckets: seconds,
		}, []string{"model", "device"}),
	}
}

// countWait records how long a request has waited for a worker.
func (m *metrics) countWait(req *request, now time.Time) {
	m.queueWait.WithLabelValues(req.opts.model, req.session.Device()).Observe(now.Sub(req.enqueued).Seconds())
}

// countBatch records one run of a model on the samples of the given requests.
func (m *metrics) countBatch(requests []*request, took time.Duration) {
	labels := []string{requests[0].opts.model, requests[0].session.Device()}
	m.batchSize.WithLabelValues(labels...).Observe(float64(len(requests)))
	m.runTime.WithLabelValues(labels...).Observe(took.Seconds())
	m.totals.batches.Add(1)
	m.totals.samples.Add(uint64(len(requests)))
}

// deleteModelSeries deletes a model's histograms, unless a version of the model is still loaded. e.mu must be held.
func (e *Engine) deleteModelSeries(name string) {
	for l := range e.resident {
		if l.ref.Name == name {
			return
		}
	}
	for _, vec := range []*prometheus.HistogramVec{e.metrics.queueWait, e.metrics.batchSize, e.metrics.runTime} {
		vec.DeletePartialMatch(prometheus.Labels{"model": name})
	}
}

// deleteRecipeSeries deletes a recipe's histogram, unless a revision of the recipe is still loaded. e.mu must be held.
func (e *Engine) deleteRecipeSeries(name string) {
	for _, in := range e.instances {
		if in.recipe.Name == name {
			return
		}
	}
	e.metrics.scores.DeleteLabelValues(name)
}

func newDeviceCounters(f promauto.Factory) (samples, faults *prometheus.CounterVec) {
	samples = f.NewCounterVec(
		prometheus.CounterOpts{Name: "assay_device_samples_total", Help: "Frames and tiles that a device has run."},
		[]string{"device"},
	)
	faults = f.NewCounterVec(
		prometheus.CounterOpts{Name: "assay_device_faults_total", Help: "Times that a device was lost or hung."},
		[]string{"device", "kind"},
	)
	return samples, faults
}

// countRejection counts a frame that a prioritySemaphore rejected.
func (m *metrics) countRejection(priority inspection.Priority, err error) {
	switch {
	case errors.Is(err, inspection.ErrOverloaded):
		m.refused.Inc()
	case errors.Is(err, inspection.ErrDeadline):
		m.dropped.WithLabelValues(priority.String()).Inc()
	}
}

var (
	deviceUpDesc = prometheus.NewDesc("assay_device_up",
		"1 while a device can run models; 0 while it is unusable, lost or hung.", []string{"device", "name"}, nil)
	deviceBusyDesc = prometheus.NewDesc(
		"assay_device_busy_seconds_total",
		"Time that a device has worked. For the CPU it is the mean over the inference threads, so a rate of 1 is full load.",
		[]string{"device"},
		nil,
	)
	lineBusyDesc = prometheus.NewDesc(
		"assay_device_line_seconds_total",
		"Time that a device has worked for a production line. Its rate is the line's part of the device's time.",
		[]string{"device", "line"},
		nil,
	)
	deviceFallbackDesc = prometheus.NewDesc("assay_model_device_fallback",
		"1 for each device that a loaded model should use and cannot.", []string{"model", "version", "device"}, nil)
)

// deviceCollector reads the state of devices and models at each scrape, so that unloaded models leave no stale series.
type deviceCollector struct{ engine *Engine }

// Describe implements prometheus.Collector.
func (deviceCollector) Describe(out chan<- *prometheus.Desc) {
	out <- deviceUpDesc
	out <- deviceBusyDesc
	out <- lineBusyDesc
	out <- deviceFallbackDesc
}

// Collect implements prometheus.Collector.
func (c deviceCollector) Collect(out chan<- prometheus.Metric) {
	for _, d := range c.engine.Devices() {
		up := 0.0
		if d.State == inspection.DeviceReady {
			up = 1
		}
		out <- prometheus.MustNewConstMetric(deviceUpDesc, prometheus.GaugeValue, up, d.ID, strings.ToValidUTF8(d.Name, "?"))
	}
	usage := c.engine.Usage()
	for id, busy := range usage.Busy {
		out <- prometheus.MustNewConstMetric(deviceBusyDesc, prometheus.CounterValue, busy.Seconds(), id)
		for line, busy := range usage.BusyFor[id] {
			out <- prometheus.MustNewConstMetric(lineBusyDesc, prometheus.CounterValue, busy.Seconds(), id, line)
		}
	}
	// Deduplicate the series, because a model can be open twice: once for recipes, and once for clients that send raw
	// tensors.
	series := map[[3]string]bool{}
	c.engine.mu.Lock()
	for l := range c.engine.resident {
		for _, m := range l.fallbacks() {
			series[[3]string{l.ref.Name, l.ref.Version, m.device.ID}] = true
		}
	}
	c.engine.mu.Unlock()
	for labels := range series {
		out <- prometheus.MustNewConstMetric(deviceFallbackDesc, prometheus.GaugeValue, 1, labels[:]...)
	}
}

func (m *metrics) step(name string, d time.Duration) {
	m.steps.WithLabelValues(name).Observe(d.Seconds())
}
