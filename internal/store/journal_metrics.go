package store

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

func (j *Journal) registerMetrics(reg prometheus.Registerer) {
	gauge := func(name, help string, value func() float64) {
		opts := prometheus.GaugeOpts{Name: "assay_store_" + name, Help: help}
		promauto.With(reg).NewGaugeFunc(opts, func() float64 {
			j.mu.Lock()
			defer j.mu.Unlock()
			return value()
		})
	}
	gauge("journal_backlog", "Records of the journal that the shared database does not have yet.",
		func() float64 { return float64(j.last - j.shipped) })
	gauge("journal_backlog_seconds", "Age of the journal's backlog; 0 without one.", func() float64 {
		if j.shipped == j.last || j.caughtUp.IsZero() {
			return 0
		}
		return time.Since(j.caughtUp).Seconds()
	})
	gauge("stations_in_doubt", "Stations of the plant at which no part passes, because a node is away.",
		func() float64 { return float64(j.inDoubt) })
	promauto.With(reg).NewCounterFunc(prometheus.CounterOpts{
		Name: "assay_store_offline_answers_total",
		Help: "Times that the node acknowledged a frame, or skipped its part's findings, without the shared database.",
	}, func() float64 {
		j.mu.Lock()
		defer j.mu.Unlock()
		return float64(j.offlineAnswers)
	})
}

// countStationsInDoubt updates the metric j.inDoubt. A station is in doubt if its parts are being refused because a
// node is unreachable. If the database cannot be read, the metric is left unchanged.
func (j *Journal) countStationsInDoubt(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	s := j.store
	var p clusterState
	read := func(q Querier) error { return p.reads(s.w.monotonic, "").run(ctx, q) }
	if s.nodePool.Snapshot(ctx, read) != nil {
		return
	}
	count := p.stationsInDoubt()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.inDoubt = count
}

// stationsInDoubt counts the stations that are blocked because some node's results may not have reached the database.
func (p *clusterState) stationsInDoubt() (count int) {
	stations := map[string][]registration{}
	for _, j := range p.journals {
		own, _ := j.ownStations()
		for _, name := range own {
			stations[name] = nil
		}
	}
	for _, r := range p.registrations {
		name := stationName(r.conn.Key.Line, r.conn.Key.Station)
		stations[name] = append(stations[name], r)
	}
	for name, registrations := range stations {
		one := *p
		one.registrations = registrations
		if len(one.listDoubts(p.now, name)) > 0 {
			count++
		}
	}
	return count
}
