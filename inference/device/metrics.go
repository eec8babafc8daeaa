package device

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
)

type metrics struct {
	drift   *prometheus.GaugeVec
	samples *prometheus.CounterVec
	faults  *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) metrics {
	f := promauto.With(reg)
	return metrics{
		drift: f.NewGaugeVec(
			prometheus.GaugeOpts{
				Name: "assay_plan_drift_ratio",
				Help: "Actual over profiled run time of a model; 1 while they match, or the load is low.",
			},
			[]string{"model", "version", "device"},
		),
		samples: f.NewCounterVec(
			prometheus.CounterOpts{
				Name: "assay_device_samples_total",
				Help: "Frames and tiles that a device has run, without those that the CPU repeats to check a GPU.",
			},
			[]string{"device"},
		),
		faults: f.NewCounterVec(
			prometheus.CounterOpts{Name: "assay_device_faults_total", Help: "Times that a device was lost or hung."},
			[]string{"device", "kind"},
		),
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
	deviceMemoryDesc = prometheus.NewDesc(
		"assay_device_memory_bytes",
		"Memory of an accelerator that the node's models use. It is an estimate, except on CUDA.",
		[]string{"device"},
		nil,
	)
	deviceFallbackDesc = prometheus.NewDesc("assay_model_device_fallback",
		"1 for each device that a loaded model should use and cannot.", []string{"model", "version", "device"}, nil)
)

// collector reads the state of devices and models at each scrape, so that unloaded models leave no stale series.
type collector struct{ pool *Pool }

// Describe implements prometheus.Collector.
func (collector) Describe(out chan<- *prometheus.Desc) {
	out <- deviceUpDesc
	out <- deviceBusyDesc
	out <- lineBusyDesc
	out <- deviceMemoryDesc
	out <- deviceFallbackDesc
}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, d := range c.pool.Statuses() {
		up := 0.0
		if d.State == inspection.DeviceReady {
			up = 1
		}
		out <- prometheus.MustNewConstMetric(deviceUpDesc, prometheus.GaugeValue, up, d.ID, strings.ToValidUTF8(d.Name, "?"))
	}
	for id, b := range c.pool.Batchers() {
		out <- prometheus.MustNewConstMetric(deviceBusyDesc, prometheus.CounterValue, b.Busy().Seconds(), id)
		for _, use := range b.Uses() {
			out <- prometheus.MustNewConstMetric(lineBusyDesc, prometheus.CounterValue, use.Total.Seconds(), id, use.Line)
		}
	}
	for _, d := range c.pool.usable() {
		out <- prometheus.MustNewConstMetric(deviceMemoryDesc, prometheus.GaugeValue, float64(d.memory.Load()), d.ID)
	}
	// Deduplicate the series, because a model can be open twice: once for recipes, and once for clients that send raw
	// tensors.
	series := map[[3]string]bool{}
	c.pool.mu.Lock()
	for m := range c.pool.placed {
		for _, missing := range m.fallbacks() {
			series[[3]string{m.Source.Ref.Name, m.Source.Ref.Version, missing.device.ID}] = true
		}
	}
	c.pool.mu.Unlock()
	for labels := range series {
		out <- prometheus.MustNewConstMetric(deviceFallbackDesc, prometheus.GaugeValue, 1, labels[:]...)
	}
}
