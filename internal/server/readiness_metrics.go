package server

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	readyDesc       = prometheus.NewDesc("assay_ready", "1 while /readyz is 200.", nil, nil)
	recipeReadyDesc = prometheus.NewDesc(
		"assay_recipe_ready",
		"1 while the recipe's model is warm.",
		[]string{"recipe"},
		nil,
	)
	budgetDesc = prometheus.NewDesc("assay_recipe_budget_seconds", "The recipe's budget.", []string{"recipe"}, nil)
)

// readinessMetrics shows what the probes say, so that alerts need no second exporter.
type readinessMetrics struct{ srv *Server }

// gatherer is what /metrics shows. Readiness has its own registry, because computing it reads the node's.
func (s *Server) gatherer() prometheus.Gatherer {
	own := prometheus.NewRegistry()
	own.MustRegister(readinessMetrics{s})
	return prometheus.Gatherers{s.deps.Gatherer, own}
}

func (readinessMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- readyDesc
	to <- recipeReadyDesc
	to <- budgetDesc
}

func (m readinessMetrics) Collect(to chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	number := map[bool]float64{true: 1}
	to <- prometheus.MustNewConstMetric(readyDesc, prometheus.GaugeValue, number[m.srv.ready(ctx)])
	for _, r := range m.srv.deps.Catalog.Recipes() {
		to <- prometheus.MustNewConstMetric(recipeReadyDesc, prometheus.GaugeValue, number[r.Ready], r.Recipe.Name)
		to <- prometheus.MustNewConstMetric(budgetDesc, prometheus.GaugeValue, r.Recipe.Budget.Seconds(), r.Recipe.Name)
	}
}
