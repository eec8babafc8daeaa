package alarm

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// BenchmarkEvaluate reads results from SQLite and evaluates them under all rules. One in ten has a defect.
func BenchmarkEvaluate(b *testing.B) {
	st, err := store.Open(
		b.Context(),
		store.Config{Dir: b.TempDir()},
		slog.New(slog.DiscardHandler),
		prometheus.NewRegistry(),
	)
	must(b, err)
	defer st.Close()
	var entries []inspection.Entry
	for _, code := range strings.Repeat(".........s", 100) {
		entries = append(entries, frame(code))
	}
	must(b, st.Commit(b.Context(), entries))
	m := &Monitor{store: SQLStore{st}}
	e := &evaluator{tracker: tracker{wallClock: time.Now}}
	for _, kind := range inspection.AlarmKinds() {
		e.rules = append(e.rules, Rule{Kind: kind}.withDefaults())
	}
	for b.Loop() {
		e.state = newState()
		e.state.Started = true
		for done := false; !done; must(b, err) {
			done, err = m.readActivity(b.Context(), e)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*len(entries)), "µs/result")
}
