package benchmarks

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/storetest"
	"github.com/assay-vision/assay/internal/synthetic"
)

var recordProgram = flag.String("assayd", "../bin/assayd", "the node that the benchmarks measure")

const (
	recordRounds  = 5
	recordWriters = 4
	recordGroup   = 32
	// recordGroups is the number of batches per writer and round. The total is 5 × 4 × 47 × 32 = 30,080 results.
	recordGroups = 47
)

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// BenchmarkRecord compares the performance of PostgreSQL and SQLite as Assay's database. PostgreSQL runs on this
// machine with its default settings, so both databases wait for the disk on commit. Run it with `make bench
// BENCH=record`.
func BenchmarkRecord(b *testing.B) {
	server, err := pgserver.Start(b.Context())
	must(b, err)
	defer func() { must(b, server.Close()) }()
	database := func(name string) postgres.Config {
		must(b, server.Exec(b.Context(), "postgres", "CREATE DATABASE "+name))
		return postgres.Config{URL: server.URL(name), PasswordFile: server.PasswordFile()}
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "median\tSQLite\tshared\tguard\tgoal\t")
	row := func(b *testing.B, name string, alone, shared float64, bar Bar) {
		r := rowOf("record", name, bar, "", shared)
		if r.State == Worse {
			b.Errorf("%s: %.2f breaks the guard %s", name, shared, r.Guard)
		}
		fmt.Fprintf(table, "%s\t%.2f\t%.2f\t%s\t%s\t%s\n", name, alone, shared, r.Guard, r.Goal, r.State)
	}
	b.Run("answers", func(b *testing.B) {
		alone, shared := answerTimes(b, database("answers"))
		row(b, "answer at 200 frames/s, ms", alone, shared, Bar{Guard: alone + 3, AtMost: true})
	})
	b.Run("store", func(b *testing.B) {
		alone := measureStores(b, postgres.Config{})
		shared := measureStores(b, slices.Repeat([]postgres.Config{database("store")}, recordWriters)...)
		unlocked := writeRate(b, openStores(b, database("a"), database("b"), database("c"), database("d")))
		row(b, "four writers, groups of 32, results/s", alone.rate, shared.rate, Bar{Goal: 5000})
		fmt.Fprintf(table, "the same with a database each, so no shared lock\t\t%.2f\t\t\t\n", unlocked)
		row(b, "interlock at 30,000 results, ms", alone.interlock, shared.interlock, Bar{Guard: 2, AtMost: true})
		row(b, "page of 100 parts, ms", alone.page, shared.page, Bar{Guard: 10, AtMost: true})
		row(b, "page of 100 parts of a line, ms", alone.linePage, shared.linePage, Bar{Guard: 10, AtMost: true})
	})
	must(b, table.Flush())
}

// answerTimes returns the median time in milliseconds to answer a frame, first for a node with SQLite and then for a
// node with PostgreSQL. The two nodes take turns to receive the same load.
func answerTimes(b *testing.B, db postgres.Config) (alone, shared float64) {
	ctx := b.Context()
	recipes := b.TempDir()
	series, err := synthetic.NewSeries(synthetic.DefaultSeries(synthetic.SetTest))
	must(b, err)
	must(b, writeRecipes(recipes, series))
	// Give the nodes only the recipe "tiny", because a node loads the model of every recipe in its directory.
	only := b.TempDir()
	must(b, os.Rename(filepath.Join(recipes, "tiny.yaml"), filepath.Join(only, "tiny.yaml")))
	var cameras [2]*loadgen.Client
	for i, settings := range [...][]string{nil, {"record.url=" + db.URL, "record.password_file=" + db.PasswordFile}} {
		n, err := startNodeProcess(ctx, nodeConfig{
			program:   *recordProgram,
			dir:       b.TempDir(),
			recipes:   only,
			models:    "models",
			overrides: settings,
		})
		must(b, err)
		b.Cleanup(n.Stop)
		cameras[i], err = n.dialTCP(ctx, "tiny", defaultStreams)
		must(b, err)
		b.Cleanup(func() { _ = cameras[i].Close() })
	}
	var times [2][]float64
	for round := range recordRounds + 1 { // The extra first round is a warm-up.
		table, err := loadgen.Poisson(200, 3*time.Second, uint64(round))
		must(b, err)
		for i, c := range cameras {
			outcomes, err := c.RunOpenLoop(ctx, table, loadgen.Options{Frames: paintedFrames(64, 1)})
			must(b, err)
			for _, o := range outcomes {
				if !o.Judged || !o.Recorded {
					b.Fatalf("a frame was not judged and recorded: %+v", o)
				}
				if round > 0 {
					times[i] = append(times[i], o.Latency().Seconds()*1000)
				}
			}
		}
	}
	return spreadOf(times[0]).Median, spreadOf(times[1]).Median
}

type storeFigures struct{ rate, interlock, page, linePage float64 }

// recordEntries returns one batch of inspection results for a writer to store. Each result is for a different part, and
// one in twenty is a FAIL.
func recordEntries(writer int, last *atomic.Uint64) []inspection.Entry {
	entries := make([]inspection.Entry, recordGroup)
	for i := range entries {
		seq := last.Add(1)
		verdict := inspection.Pass
		if seq%20 == 0 {
			verdict = inspection.Fail
		}
		e := storetest.Entry(seq, verdict)
		e.Key.Camera = fmt.Sprint("camera-", writer)
		e.Received = time.Now()
		e.Frame.Key = e.Key
		e.Frame.RunID = ""
		e.Image.State = inspection.ImageEvicted
		entries[i] = e
	}
	return entries
}

func openStores(b *testing.B, dbs ...postgres.Config) (stores []*store.Store) {
	for _, db := range dbs {
		s, err := store.Open(
			b.Context(),
			store.Config{Dir: b.TempDir(), Node: fmt.Sprint("n", len(stores)), Shared: db},
			slog.New(slog.DiscardHandler),
			prometheus.NewRegistry(),
		)
		must(b, err)
		b.Cleanup(func() { must(b, s.Close()) })
		stores = append(stores, s)
	}
	return stores
}

// writeRate returns how many results per second four concurrent writers can store in total. With SQLite, the writers
// share one Store.
func writeRate(b *testing.B, stores []*store.Store) float64 {
	var last atomic.Uint64
	return 1000 * recordWriters * recordGroups * recordGroup / medianTime(b, recordRounds, func(int) error {
		var g errgroup.Group
		for w := range recordWriters {
			g.Go(func() (err error) {
				for i := 0; i < recordGroups && err == nil; i++ {
					err = stores[w%len(stores)].Commit(b.Context(), recordEntries(w, &last))
				}
				return err
			})
		}
		return g.Wait()
	})
}

// measureStores measures how fast a database can be filled, and then how long typical queries take.
func measureStores(b *testing.B, dbs ...postgres.Config) (f storeFigures) {
	ctx := b.Context()
	stores := openStores(b, dbs...)
	f.rate = writeRate(b, stores)
	f.interlock = medianTime(b, 300, func(i int) error {
		got, err := interlocktest.Ask(ctx, stores[0], "L1", "S1", fmt.Sprintf("SN%04d", 100*i+1))
		if err == nil && !got.Allowed() {
			return fmt.Errorf("a good part was refused: %s", got.Why())
		}
		return err
	})
	pages := func(q trace.RunQuery) float64 {
		return medianTime(b, 100, func(int) error {
			page, err := stores[0].ListRuns(ctx, q)
			if q.Cursor = page.Next; err == nil && len(page.Runs) != q.Limit {
				return fmt.Errorf("a page has %d parts", len(page.Runs))
			}
			return err
		})
	}
	f.page = pages(trace.RunQuery{Limit: 100})
	f.linePage = pages(trace.RunQuery{Limit: 100, Line: "L1"})
	return f
}

// medianTime calls fn n times, and returns the median of its times in ms.
func medianTime(b *testing.B, n int, fn func(i int) error) float64 {
	times := make([]float64, n)
	for i := range times {
		began := time.Now()
		must(b, fn(i))
		times[i] = time.Since(began).Seconds() * 1000
	}
	return spreadOf(times).Median
}
