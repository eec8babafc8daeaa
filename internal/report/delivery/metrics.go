package delivery

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	sentDesc = prometheus.NewDesc("assay_delivery_parts_total", "Part or alarm events that a consumer accepted.",
		[]string{"consumer"}, nil)
	failingDesc = prometheus.NewDesc("assay_delivery_failing_seconds",
		"How long a consumer has been failing; 0 if it is healthy.", []string{"consumer"}, nil)
)

// collector exports the delivery progress of each consumer.
type collector struct{ o *Outbox }

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	ch <- sentDesc
	ch <- failingDesc
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	for _, w := range c.o.consumers() {
		state, failing := w.state(), 0.0
		if !state.FailingSince.IsZero() {
			failing = time.Since(state.FailingSince).Seconds()
		}
		w.mu.Lock()
		sent := w.sent
		w.mu.Unlock()
		ch <- prometheus.MustNewConstMetric(sentDesc, prometheus.CounterValue, float64(sent), w.Name)
		ch <- prometheus.MustNewConstMetric(failingDesc, prometheus.GaugeValue, failing, w.Name)
	}
}
