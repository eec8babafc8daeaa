package ingest

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
)

// metrics count what cameras send. Queue and run times are measured in other packages.
type metrics struct {
	streams        prometheus.Gauge
	frames         prometheus.Counter
	bytes          prometheus.Counter
	sharedBytes    prometheus.Counter
	answers        *prometheus.CounterVec
	reports        *prometheus.CounterVec
	boxRequests    *prometheus.CounterVec
	protocolErrors *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	with := promauto.With(reg)
	return &metrics{
		streams: with.NewGauge(prometheus.GaugeOpts{
			Name: "assay_server_streams",
			Help: "Camera streams that are open.",
		}),
		frames: with.NewCounter(prometheus.CounterOpts{
			Name: "assay_server_frames_received_total",
			Help: "Frames received from cameras, repeats included.",
		}),
		bytes: with.NewCounter(prometheus.CounterOpts{
			Name: "assay_server_image_bytes_received_total",
			Help: "Bytes of images received from cameras.",
		}),
		sharedBytes: with.NewCounter(prometheus.CounterOpts{
			Name: "assay_server_image_bytes_shared_total",
			Help: "Bytes of received images that came through shared memory.",
		}),
		answers: with.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_server_answers_total",
			Help: "Answers to cameras by verdict, reason and whether the result is on disk.",
		}, []string{"verdict", "reason", "recorded"}),
		reports: with.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_server_notes_total",
			Help: "What cameras announced and dropped, by kind and whether it is on disk.",
		}, []string{"kind", "recorded"}),
		boxRequests: with.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_server_box_requests_total",
			Help: "Requests for the boxes of the parts on a belt, by whether the frame could be searched.",
		}, []string{"searched"}),
		protocolErrors: with.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_server_protocol_errors_total",
			Help: "Camera streams that were ended by a protocol error, by gRPC code.",
		}, []string{"code"}),
	}
}

func (m *metrics) countAnswer(a inspection.Answer) {
	m.answers.WithLabelValues(a.Verdict.String(), string(a.Judgement.Reason), strconv.FormatBool(a.Recorded)).Inc()
}

func (m *metrics) countReport(kind string, err error) {
	m.reports.WithLabelValues(kind, strconv.FormatBool(err == nil)).Inc()
}

func (m *metrics) countBoxRequest(err error) {
	m.boxRequests.WithLabelValues(strconv.FormatBool(err == nil)).Inc()
}
