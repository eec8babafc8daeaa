package images

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
)

// metrics contains the image store's Prometheus counters. The gauges are in imageCollector.
type metrics struct {
	kept        prometheus.Counter
	discarded   *prometheus.CounterVec
	lostAtCheck prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, im *Store) *metrics {
	f := promauto.With(reg)
	if reg != nil {
		reg.MustRegister(&imageCollector{
			im:     im,
			images: prometheus.NewDesc("assay_images", "Images by state.", []string{"state"}, nil),
			bytes: prometheus.NewDesc("assay_images_bytes", "Bytes of images by state; only kept ones are on disk.",
				[]string{"state"}, nil),
			queue: prometheus.NewDesc("assay_images_queue_bytes", "Bytes of images that wait to be written.", nil, nil),
			free:  prometheus.NewDesc("assay_disk_free_bytes", "Free bytes of the data disk.", nil, nil),
			left: prometheus.NewDesc("assay_disk_days_left",
				"Days until the image budget is used or the disk is down to its reserve; absent while unknown.",
				nil, nil),
		})
	}
	return &metrics{
		kept: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_images_kept_total",
			Help: "Images that were written, synced and marked kept.",
		}),
		discarded: f.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_images_given_up_total",
			Help: "Images that were not kept or kept no longer, by state and cause.",
		}, []string{"state", "cause"}),
		lostAtCheck: f.NewCounter(prometheus.CounterOpts{
			Name: "assay_images_found_lost_total",
			Help: "Images marked as kept that had no file when files were checked.",
		}),
	}
}

// imageCollector exports image counts and disk usage to Prometheus, reading them afresh at each scrape.
type imageCollector struct {
	im                               *Store
	images, bytes, queue, free, left *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (c *imageCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.images, c.bytes, c.queue, c.free, c.left} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *imageCollector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	st, err := c.im.Stats(ctx)
	if c.im.owner.Shared && (errors.Is(err, inspection.ErrNotReady) || ctx.Err() != nil) {
		return // do not fail the scrape during a database outage, which the store already logs
	}
	if err != nil {
		ch <- prometheus.NewInvalidMetric(c.images, err)
		return
	}
	states := []inspection.ImageState{
		inspection.ImagePending,
		inspection.ImageKept,
		inspection.ImageEvicted,
		inspection.ImageLost,
	}
	for _, s := range states {
		ch <- prometheus.MustNewConstMetric(c.images, prometheus.GaugeValue, float64(st.Images[s].Count), s.String())
		ch <- prometheus.MustNewConstMetric(c.bytes, prometheus.GaugeValue, float64(st.Images[s].Bytes), s.String())
	}
	ch <- prometheus.MustNewConstMetric(c.queue, prometheus.GaugeValue, float64(st.QueueBytes))
	ch <- prometheus.MustNewConstMetric(c.free, prometheus.GaugeValue, float64(st.FreeBytes))
	if st.DaysLeft != nil {
		ch <- prometheus.MustNewConstMetric(c.left, prometheus.GaugeValue, *st.DaysLeft)
	}
}
