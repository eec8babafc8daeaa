package benchmarks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/loadgen"
)

// These benchmarks measure the load that a cluster puts on its shared database. See ADR 0065.

const (
	idleNodes = 16
	// idleBar is the most SQL statements per second that the whole idle cluster may run. It is a fifth of the 1,293
	// that were once measured.
	idleBar = 258
	// readerCommits is the number of commits that are simulated while a read transaction stays open.
	readerCommits = 400_000
	farRoundTrip  = 100 * time.Millisecond
	// costPairs is the most pairs of measurements that a slow benchmark takes. Five is the minimum for a confidence
	// interval.
	costPairs = 5
)

// idleStatements measures how many SQL statements per second 16 nodes run while no camera is connected.
func idleStatements(ctx context.Context, s *suite) error {
	length := 15 * s.Unit // long enough to include tasks that run once a minute
	rate, cpu, err := s.countIdle(ctx, length)
	if err != nil {
		return err
	}
	row := newRow(idIdleStatements, "statements/s of 16 idle nodes", Bar{Guard: idleBar, AtMost: true}, "",
		summarize([]pair{{figure: rate, before: 1, after: 1}}, figureOnly))
	row.Raw = "-"
	row.counted = true
	row.note("over %v; PostgreSQL used %.1f %% of a core", length, 100*cpu)
	s.add(row)
	return nil
}

// countIdle starts an idle cluster and measures its load on PostgreSQL. It returns the SQL statements per second, and
// PostgreSQL's CPU use as a fraction of one core.
func (s *suite) countIdle(ctx context.Context, length time.Duration) (rate, cpu float64, err error) {
	p, err := s.startPlant(ctx, plantConfig{
		delays:   slices.Repeat([]time.Duration{sampleDelay}, idleNodes),
		postgres: []string{"shared_preload_libraries=pg_stat_statements", "max_connections=300"},
	})
	defer p.stop()
	if err != nil {
		return 0, 0, err
	}
	syncutil.Sleep(ctx, s.Unit)
	const reset = "CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()"
	if err := p.database.Exec(ctx, plantDatabase, reset); err != nil {
		return 0, 0, err
	}
	began := time.Now()
	before := treeCPU(p.database.PID())
	syncutil.Sleep(ctx, length)
	used := treeCPU(p.database.PID()) - before
	seconds := time.Since(began).Seconds()
	text, err := p.database.Value(ctx, plantDatabase, "SELECT sum(calls) FROM pg_stat_statements")
	if err != nil {
		return 0, 0, err
	}
	calls, err := strconv.ParseFloat(text, 64)
	return calls / seconds, used.Seconds() / seconds, err
}

// replayUpdates is SQL that updates a table's newest row many times. It stands in for as many real commits, which would
// take too long. For speed, it suspends the primary key's uniqueness check meanwhile.
const replayUpdates = `SET enable_seqscan = off;
UPDATE pg_index SET indisunique = false WHERE indexrelid = '%[1]s_pkey'::regclass;
DO $$ DECLARE at tid := (SELECT ctid FROM %[1]s ORDER BY xmin::text::bigint DESC LIMIT 1); BEGIN
	ASSERT at IS NOT NULL;
	FOR i IN 1..%[3]d LOOP
		UPDATE %[1]s SET %[2]s = %[2]s WHERE ctid = at RETURNING ctid INTO at;
	END LOOP;
END $$;
UPDATE pg_index SET indisunique = true WHERE indexrelid = '%[1]s_pkey'::regclass`

// outlastCommits simulates the table bloat caused by a long read transaction. It creates as many dead row versions as
// readerCommits commits would leave behind.
func (p *plant) outlastCommits(ctx context.Context) error {
	p.nodes[0].Stop()
	for _, hot := range [...]struct{ table, column string }{
		{"revision_counter", "revision"},
		{"journals", "position"},
		{"result_counts", "results"},
		{"stats_parts", "pass"},
	} {
		replay := fmt.Sprintf(replayUpdates, hot.table, hot.column, readerCommits)
		if err := p.database.Exec(ctx, plantDatabase, replay); err != nil {
			return fmt.Errorf("update %s: %w", hot.table, err)
		}
	}
	// Vacuum and checkpoint now, so that PostgreSQL does not do so during the measurement.
	for _, statement := range [...]string{"VACUUM ANALYZE", "CHECKPOINT"} {
		if err := p.database.Exec(ctx, plantDatabase, statement); err != nil {
			return err
		}
	}
	n, err := startNodeProcess(ctx, p.nodes[0].config)
	if err == nil {
		p.nodes[0] = n
	}
	return err
}

// cpuOfAPart returns PostgreSQL's CPU time per part, in ms. It sends one part at a time, so each has its own commit.
func (p *plant) cpuOfAPart(ctx context.Context, length time.Duration) (float64, error) {
	c, err := p.nodes[0].dialTCP(ctx, clusterModel, 1)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	o := clusterOptions()
	o.Window = 1
	// Warm up, so that the node connects to the database and prepares its SQL statements.
	if _, err := c.RunClosedLoop(ctx, length/8, o); err != nil {
		return 0, err
	}
	before := treeCPU(p.database.PID())
	out, err := c.RunClosedLoop(ctx, length, o)
	used := treeCPU(p.database.PID()) - before
	unrecorded := func(o loadgen.Outcome) bool { return !o.Recorded }
	if err == nil && slices.ContainsFunc(out, unrecorded) {
		err = fmt.Errorf("a part was not recorded: %s", reasons(out))
	}
	return ms(used) / float64(len(out)), err
}

// openReader measures by what factor a long-running read transaction increases PostgreSQL's CPU time per part. A
// database with the reader and one without it take turns, so each pair has a baseline from the same few seconds. With
// one baseline for all pairs, a change in the host's speed would shift them all, and look like a regression.
func openReader(ctx context.Context, s *suite) error {
	config := plantConfig{delays: []time.Duration{time.Microsecond}}
	plain, err := s.startPlant(ctx, config)
	defer plain.stop()
	if err != nil {
		return err
	}
	withReader, err := s.startPlant(ctx, config)
	defer withReader.stop()
	if err != nil {
		return err
	}
	// The tables must have rows before the reader opens, because outlastCommits updates the newest ones.
	for _, p := range [...]*plant{plain, withReader} {
		if _, err := p.cpuOfAPart(ctx, 2*s.Unit); err != nil {
			return err
		}
	}
	end, err := withReader.database.OpenReader(ctx, plantDatabase)
	if err != nil {
		return err
	}
	defer end()
	if err := withReader.outlastCommits(ctx); err != nil {
		return err
	}
	var pairs []pair
	for range min(s.Pairs, costPairs) {
		without, err := plain.cpuOfAPart(ctx, s.Unit/2)
		if err != nil {
			return err
		}
		with, err := withReader.cpuOfAPart(ctx, s.Unit/2)
		if err != nil {
			return err
		}
		pairs = append(pairs, pair{figure: with, before: without, after: without})
	}
	summary := summarize(pairs, ratio)
	row := newRow(idOpenReader, "PostgreSQL's CPU for a part, a reader open for 400,000 commits / no reader",
		Bar{Guard: 2, AtMost: true}, "", summary)
	row.Raw = fmt.Sprintf("%.2f ms", summary.raw.Median)
	s.add(row)
	return nil
}

// twoLines is the result of running two production lines at once, each on its own node.
type twoLines struct {
	p90, p99 float64 // percentiles of the first line's latency, in ms
	otherP50 float64
	fault    string
}

// runTwoLines simulates two production lines at once. It sends 50 frames/s to node 0, and 20 frames/s to the node with
// index `other`. Neither node forwards frames.
func (p *plant) runTwoLines(ctx context.Context, other int, length time.Duration) (r twoLines, _ error) {
	var outcomes [2][]loadgen.Outcome
	var errs [2]error
	var work sync.WaitGroup
	for i, line := range [...]struct {
		node int
		rate float64
	}{{0, 50}, {other, 20}} {
		work.Go(func() {
			outcomes[i], errs[i] = p.runLine(ctx, line.node, line.rate, length)
		})
	}
	work.Wait()
	if err := cmp.Or(errs[:]...); err != nil {
		return r, err
	}
	var times []time.Duration
	for _, o := range outcomes[0] {
		times = append(times, o.Latency())
	}
	slices.Sort(times)
	own := loadgen.NewReport(outcomes[0])
	return twoLines{
		p90:      ms(stats.Quantile(times, 0.9)),
		p99:      ms(own.P99),
		otherP50: ms(loadgen.NewReport(outcomes[1]).P50),
		fault:    lagFault(own),
	}, nil
}

func (p *plant) runLine(ctx context.Context, node int, rate float64, length time.Duration) ([]loadgen.Outcome, error) {
	table, err := loadgen.Poisson(rate, length, uint64(rate))
	if err != nil {
		return nil, err
	}
	if p.lines[node] == nil {
		camera := cameraConfig(p.nodes[node].GRPC, clusterModel, 4)
		camera.Line = fmt.Sprint("line-", node)
		if p.lines[node], err = loadgen.Dial(ctx, camera); err != nil {
			return nil, err
		}
	}
	out, err := p.lines[node].RunOpenLoop(ctx, table, stayingOptions())
	unfinished := func(o loadgen.Outcome) bool { return !o.Judged || !o.Recorded }
	if err == nil && slices.ContainsFunc(out, unfinished) {
		err = fmt.Errorf("a frame at node %d was not judged and recorded: %s", node+1, reasons(out))
	}
	return out, err
}

// farNode measures how much a "far" node, which has a slow link to the database, increases the p90 latency of another
// node.
func farNode(ctx context.Context, s *suite) error {
	const near, far = 1, 2
	delays := slices.Repeat([]time.Duration{sampleDelay / 4}, 3)
	p, err := s.startPlant(ctx, plantConfig{delays: delays, lastIsFar: true})
	defer p.stop()
	if err != nil {
		return err
	}
	// Warm up, so that connections are open and SQL statements are prepared before the measurement.
	if _, err := p.runTwoLines(ctx, far, s.Unit/2); err != nil {
		return err
	}
	var runs []twoLines // The runs alternate between the near node and the far node.
	for turn := range 2*min(s.Pairs, costPairs) + 1 {
		r, err := p.runTwoLines(ctx, [...]int{near, far}[turn%2], s.Unit)
		if err != nil {
			return err
		}
		runs = append(runs, r)
	}
	row := farNodeRow(runs)
	node := p.nodes[far]
	if direct, err := node.metric(ctx, "assay_store_far_writes_total"); err == nil {
		row.note("the far node wrote %.0f times by itself", direct)
		if direct > 0 {
			s.logf("the end of the far node's log:\n%s", node.logTail())
		}
	}
	s.add(row)
	return nil
}

func farNodeRow(runs []twoLines) Row {
	var pairs []pair
	var nearP99, farP99, farP50 []float64
	for k := 1; k < len(runs); k += 2 {
		before := runs[k-1]
		with := runs[k]
		after := runs[k+1]
		pairs = append(pairs, pair{with.p90, before.p90, after.p90, cmp.Or(before.fault, with.fault, after.fault)})
		nearP99 = append(nearP99, after.p99)
		farP99 = append(farP99, with.p99)
		farP50 = append(farP50, with.otherP50)
	}
	j := summarize(pairs, ratio)
	row := newRow(idFarNode, "a line's p90 answer time, another line's node 100 ms from the database / near it",
		Bar{Guard: 1.2, AtMost: true}, "", j)
	row.Raw = fmt.Sprintf("%.1f ms", j.raw.Median)
	row.note("p99 %.1f ms instead of %.1f; p50 of the far line %.0f ms",
		spreadOf(farP99).Median, spreadOf(nearP99).Median, spreadOf(farP50).Median)
	return row
}
