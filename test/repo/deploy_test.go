package repo_test

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// This test quickly catches a renamed metric in the dashboard or the alerts. The full check, `make test
// SUITE=dashboard`, takes twelve minutes.
func TestDashboardAndAlertsNameRealMetrics(t *testing.T) {
	metrics := rows(t, "docs/reference/metrics.md")
	for _, file := range []string{"grafana/assay.json", "prometheus/alerts.yaml"} {
		text, err := os.ReadFile(root + "/deploy/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`(assay_\w+?)(_bucket|_sum|_count)?\b`).FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(metrics, name[1]) {
				t.Errorf("%s names %s, which no node has", file, name[1])
			}
		}
	}
}
