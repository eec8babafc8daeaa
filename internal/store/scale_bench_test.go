package store_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

const (
	// dayResults is the number of frames per simulated day. They come from four production lines, with two frames per
	// part.
	dayResults   = 10_000
	lotResults   = 500
	scaleDays    = 200
	scaleSamples = 1000
	scaleBar     = 1.5
)

func scaleDay(day int) time.Time { return time.Date(2025, 1, 1+day, 0, 0, 0, 0, time.UTC) }

// scaleLine returns the production line for a generated part. L0 appears only on day 0, so that a query for L0 is very
// slow if it uses the wrong index.
func scaleLine(day, part int) string {
	if part%4 == 0 && day > 0 {
		return "L4"
	}
	return fmt.Sprint("L", part%4)
}

// scaleEntry is the i-th frame of a day. One part in 25 fails.
func scaleEntry(day, i int, received time.Time) inspection.Entry {
	e := storetest.Entry(uint64(i+1), inspection.Pass)
	if i%50 == 0 {
		e = storetest.Entry(uint64(i+1), inspection.Fail)
	}
	e.Key.Line = scaleLine(day, i/2)
	e.Key.Session = fmt.Sprintf("%03d", day)
	e.Received = received
	e.Part.Views = []string{"top", "bottom"}
	e.Image.State = inspection.ImageEvicted
	e.Image.XXH128 = fmt.Sprintf("%032d", i)
	f := e.Frame
	f.Key = e.Key
	f.View = e.Part.Views[i%2]
	f.RunID = ""
	f.WorkOrder = ""
	f.Serial = fmt.Sprintf("%03d-%04d", day, i/2)
	f.Lot = fmt.Sprintf("%03d-%02d", day, i/lotResults)
	return e
}

// scaleStore is a store with some days of production.
type scaleStore struct {
	*store.Store
	days int
}

// openScale opens a store and fills it with the given number of days of production. To save time, it commits only the
// first day normally, and copies those rows for the other days. It reuses any data left by an earlier run.
func openScale(b *testing.B, cfg store.Config, days int) scaleStore {
	s, err := store.Open(b.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	check(b, err)
	b.Cleanup(func() { _ = s.Close() })
	have, err := s.NumberForTest(b.Context(), "SELECT revision FROM revision_counter")
	check(b, err)
	reasons, err := s.NumberForTest(b.Context(), "SELECT count(*) FROM stats_losses")
	if check(b, err); have > 0 && reasons == 0 {
		b.Fatalf("the kept store is from a version that counted no reasons: delete %s", cfg.Dir)
	}
	for i := int(have); i < dayResults; {
		var group []inspection.Entry
		for ; len(group) < 250; i++ {
			group = append(group, scaleEntry(0, i, scaleDay(0).Add(time.Duration(i)*24*time.Hour/dayResults)))
		}
		check(b, s.Commit(b.Context(), group))
	}
	for day := max(1, int(have/dayResults)); day < days; day++ {
		copyFirstDay(b, s, day)
	}
	return scaleStore{s, days}
}

// copyFirstDay creates the data for a later day by copying the first day's rows. If `only` names any tables, only those
// are copied.
func copyFirstDay(b *testing.B, s *store.Store, day int, only ...string) {
	n := day * dayResults
	later := scaleDay(day).Sub(scaleDay(0))
	changed := map[string]string{"line": "replace(line, 'L0', 'L4')", "judgements.n": fmt.Sprint("n + ", n<<20)}
	for columns, expression := range map[string]string{
		"n result part revision event":    fmt.Sprint("# + ", n),
		"received began first last until": fmt.Sprint("# + ", later.Microseconds()),
		"step":                            fmt.Sprint("# + ", int(later.Seconds())),
		"id":                              fmt.Sprintf("substr(#, 1, 16) || '%03d' || substr(#, 20)", day),
		"session serial lot":              fmt.Sprintf("'%03d' || substr(#, 4)", day),
	} {
		for c := range strings.FieldsSeq(columns) {
			changed[c] = strings.ReplaceAll(expression, "#", c)
		}
	}
	statements := []string{fmt.Sprintf("UPDATE revision_counter SET revision = %d", n+dayResults)}
	rows := fmt.Sprint("n <= ", dayResults)
	steps := fmt.Sprint("step < ", scaleDay(1).Unix())
	for _, t := range [][2]string{
		{"results", rows},
		{"parts", rows},
		{"judgements", fmt.Sprint("n <= ", dayResults<<20)},
		{"called_defects", fmt.Sprint("result <= ", dayResults)},
		{"stats_parts", steps},
		{"stats_defects", steps},
		{"stats_locations", steps},
		{"stats_losses", steps},
	} {
		if len(only) > 0 && !slices.Contains(only, t[0]) {
			continue
		}
		columns, err := s.ColumnsForTest(b.Context(), t[0])
		check(b, err)
		var values []string
		for _, c := range columns {
			values = append(values, cmp.Or(changed[t[0]+"."+c], changed[c], c))
		}
		statements = append(statements, fmt.Sprintf("INSERT INTO %s (%s) SELECT %s FROM %[1]s WHERE %[4]s",
			t[0], strings.Join(columns, ", "), strings.Join(values, ", "), t[1]))
	}
	check(b, s.ExecForTest(b.Context(), statements...))
}

// scaleQueries are the queries to benchmark. Each takes a day and a part number as input, and reports whether the
// store's answer was correct.
var scaleQueries = []struct {
	name string
	ask  func(ctx context.Context, s scaleStore, day, part int) (bool, error)
}{
	{"MayPass", func(ctx context.Context, s scaleStore, day, part int) (bool, error) {
		got, err := interlocktest.Ask(ctx, s, scaleLine(day, part), "S1", fmt.Sprintf("%03d-%04d", day, part))
		return got.Allowed() == (part%25 != 0), err
	}},
	{"ListParts by lot", func(ctx context.Context, s scaleStore, day, part int) (bool, error) {
		page, err := s.ListRuns(ctx, trace.RunQuery{Lot: fmt.Sprintf("%03d-%02d", day, 2*part/lotResults)})
		return len(page.Runs) == inspection.DefaultLimit && len(page.Runs[0].Views[1].Results) == 1, err
	}},
	{"ListResults by line", func(ctx context.Context, s scaleStore, day, part int) (bool, error) {
		q := inspection.Query{Line: scaleLine(0, part)}
		if part%8 < 4 { // Let half of the queries ask for older results instead of the newest.
			q.To = scaleDay(day + 1)
		}
		page, err := s.List(ctx, q)
		return len(page.Results) == inspection.DefaultLimit && len(page.Results[0].Judgements) == 1, err
	}},
	{"parts with stopped", func(ctx context.Context, s scaleStore, day, part int) (bool, error) {
		q := trace.RunQuery{Lot: fmt.Sprintf("%03d-%02d", day, 2*part/lotResults)}
		page, err := s.WithRefusals().ListRuns(ctx, q)
		return slices.ContainsFunc(page.Runs, func(run trace.Run) bool { return run.Refusal != nil }), err
	}},
	{"results with stopped", func(ctx context.Context, s scaleStore, day, part int) (bool, error) {
		q := inspection.Query{Line: scaleLine(0, part)}
		if part%8 < 4 {
			q.To = scaleDay(day + 1)
		}
		page, err := s.WithRefusals().List(ctx, q)
		return len(page.Results) == inspection.DefaultLimit, err
	}},
	{"feed", func(ctx context.Context, s scaleStore, day, part int) (bool, error) {
		return s.readFeed(ctx, s.RunsAfter, day, part)
	}},
	{"feed with stopped", func(ctx context.Context, s scaleStore, day, part int) (bool, error) {
		return s.readFeed(ctx, s.WithRefusals().RunsAfter, day, part)
	}},
	{"stopped of a day", func(ctx context.Context, s scaleStore, day, _ int) (bool, error) {
		sums, err := s.WithRefusals().ReadStatistics(ctx, stats.Query{From: scaleDay(day), To: scaleDay(day + 1)})
		return sums.Stopped != nil && sums.Stopped.Total() == dayResults/50, err
	}},
	{"stats for a day", func(ctx context.Context, s scaleStore, day, _ int) (bool, error) {
		q := stats.Query{By: stats.ByHour, From: scaleDay(day), To: scaleDay(day + 1)}
		sums, err := s.ReadStatistics(ctx, q)
		r := stats.Calendar{}.Report(q, sums, time.Now())
		return len(r.Groups) == 24 && r.Total.Parts.Total() == dayResults/2, err
	}},
	{"reasons for a day", func(ctx context.Context, s scaleStore, day, _ int) (bool, error) {
		q := stats.Query{By: stats.ByReason, From: scaleDay(day), To: scaleDay(day + 1)}
		sums, err := s.ReadStatistics(ctx, q)
		groups := stats.Calendar{}.Report(q, sums, time.Now()).Groups
		return len(groups) == 1 && groups[0].Reason == "defect:short" && groups[0].Lost == dayResults/50, err
	}},
}

// readFeed reads a page of changed parts from the first half of a day, and reports whether the page is full.
func (s scaleStore) readFeed(
	ctx context.Context,
	runsAfter func(context.Context, trace.RunChanges, trace.RunQuery) (trace.RunPage, error),
	day, part int,
) (bool, error) {
	cursor, err := s.ChangeCursor(ctx, uint64(day*dayResults+part))
	if err != nil {
		return false, err
	}
	page, err := runsAfter(ctx, trace.RunChanges{After: cursor}, trace.RunQuery{})
	return len(page.Runs) == inspection.DefaultLimit, err
}

// recordLive commits 100 frames/s until ctx ends, and prints the rate that it reached.
func (s scaleStore) recordLive(ctx context.Context, b *testing.B, before int64) {
	began, sent := time.Now(), 0
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		var group []inspection.Entry
		for ; sent < int(100*time.Since(began).Seconds()); sent++ {
			group = append(group, scaleEntry(int(began.Unix()), sent, time.Now()))
		}
		if err := s.Commit(context.WithoutCancel(ctx), group); err != nil {
			b.Error(err)
			return
		}
	}
	fmt.Printf("the store with %d results recorded %d more, at %.1f frames/s\n",
		before, sent, float64(sent)/time.Since(began).Seconds())
}

// BenchmarkScale compares query times on a small and a large store. Run it with `make bench BENCH=scale`. Set SCALE_DIR
// to a directory to keep the large SQLite store between runs.
func BenchmarkScale(b *testing.B) {
	b.Run("sqlite", func(b *testing.B) {
		compareScale(b, store.Config{Dir: b.TempDir()}, store.Config{Dir: cmp.Or(os.Getenv("SCALE_DIR"), b.TempDir())})
	})
	b.Run("postgres", func(b *testing.B) {
		shared := func() store.Config { return store.Config{Dir: b.TempDir(), Node: "a", Shared: pgtest.Database(b)} }
		compareScale(b, shared(), shared())
	})
}

func compareScale(b *testing.B, small, large store.Config) {
	stores := []scaleStore{openScale(b, small, 1), openScale(b, large, scaleDays)}
	ctx, stop := context.WithCancel(b.Context())
	var live sync.WaitGroup
	defer live.Wait()
	defer stop()
	for _, s := range slices.Backward(stores) {
		results, err := s.NumberForTest(ctx, "SELECT count(*) FROM results")
		check(b, err)
		live.Go(func() { s.recordLive(ctx, b, results) })
	}
	compareQueries(b, stores, "ms, the last day", 1, scaleSamples, scaleBar)
	// Queries for old days have no slowdown limit, because the large store may read from disk while the small store is
	// fully cached.
	compareQueries(b, stores, "ms, any day", scaleDays, scaleSamples/3, math.Inf(1))
}

// compareQueries times each query on a small and a large store, using random parts from the most recent `days` days.
// The ratio of the p99 times must not exceed bar. The stores take turns, so that other load affects both equally.
func compareQueries(b *testing.B, stores []scaleStore, title string, days, samples int, bar float64) {
	fmt.Printf("\n%-20s %10s %10s %10s %10s %10s\n",
		title, "p50 small", "p50 large", "p99 small", "p99 large", "p99 ratio")
	for _, q := range scaleQueries {
		var ms [2][]float64
		for start := time.Now(); len(ms[0]) < samples || time.Since(start) < 3*time.Second; {
			part := rand.IntN(dayResults / 2)
			for _, i := range rand.Perm(2) {
				day := stores[i].days - 1 - rand.IntN(min(days, stores[i].days))
				began := time.Now()
				if right, err := q.ask(b.Context(), stores[i], day, part); err != nil || !right {
					b.Fatalf("%s, part %d of day %d: wrong answer, error %v", q.name, part, day, err)
				}
				ms[i] = append(ms[i], time.Since(began).Seconds()*1000)
			}
		}
		at := func(i, percent int) float64 {
			slices.Sort(ms[i])
			return ms[i][len(ms[i])*percent/100]
		}
		ratio := at(1, 99) / at(0, 99)
		fmt.Printf("%-20s %10.2f %10.2f %10.2f %10.2f %10.2f\n",
			q.name, at(0, 50), at(1, 50), at(0, 99), at(1, 99), ratio)
		if ratio > bar {
			b.Errorf("%s: p99 is %.2f times as long in the large store, want at most %v", q.name, ratio, bar)
		}
	}
}
