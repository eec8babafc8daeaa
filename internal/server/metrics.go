package server

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/assay-vision/assay/inspection"
)

// metrics count requests. Queue and run times are measured in other packages.
type metrics struct {
	streams   prometheus.Gauge
	frames    prometheus.Counter
	bytes     prometheus.Counter
	answers   *prometheus.CounterVec
	notes     *prometheus.CounterVec
	protocols *prometheus.CounterVec
	peers     *prometheus.CounterVec
	refused   prometheus.Counter
	panics    prometheus.Counter
	evicted   prometheus.Counter
	overQuota prometheus.Counter

	sharedBytes prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, inFlight func() float64) *metrics {
	with := promauto.With(reg)
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "assay_server_image_bytes_in_flight",
		Help: "Bytes of images that were received whole and are not released yet.",
	}, inFlight)
	return &metrics{
		streams: with.NewGauge(prometheus.GaugeOpts{
			Name: "assay_server_streams",
			Help: "Camera streams that said Hello and are open.",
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
		notes: with.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_server_notes_total",
			Help: "What cameras announced and dropped, by kind and whether it is on disk.",
		}, []string{"kind", "recorded"}),
		protocols: with.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_server_protocol_errors_total",
			Help: "Camera streams that were ended by a protocol error, by gRPC code.",
		}, []string{"code"}),
		peers: with.NewCounterVec(prometheus.CounterOpts{
			Name: "assay_server_peer_frames_total",
			Help: "Frames that other nodes sent, by whether they were judged or refused here.",
		}, []string{"outcome"}),
		panics: with.NewCounter(prometheus.CounterOpts{
			Name: "assay_server_panics_total",
			Help: "Calls that ended in a panic. The log has the stack.",
		}),
		evicted: with.NewCounter(prometheus.CounterOpts{
			Name: "assay_server_anonymous_evictions_total",
			Help: "Connections without a credential that were closed for exceeding the budget.",
		}),
		overQuota: with.NewCounter(prometheus.CounterOpts{
			Name: "assay_server_over_budget_calls_total",
			Help: "Calls refused because their credential had too many calls or bytes open.",
		}),
		refused: with.NewCounter(prometheus.CounterOpts{
			Name: "assay_server_refused_calls_total",
			Help: "Calls refused for a missing or insufficient credential.",
		}),
	}
}

func (m *metrics) forPeer(err error) {
	outcome := "judged"
	if err != nil {
		outcome = "refused"
	}
	m.peers.WithLabelValues(outcome).Inc()
}

func (m *metrics) answered(a inspection.Answer) {
	m.answers.WithLabelValues(a.Verdict.String(), string(a.Judgement.Reason), strconv.FormatBool(a.Recorded)).Inc()
}

func (m *metrics) noted(kind string, err error) {
	m.notes.WithLabelValues(kind, strconv.FormatBool(err == nil)).Inc()
}
