package benchmarks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/models"
)

// PeersConfig configures the comparison with mosec, the fastest alternative inference server that we tried.
type PeersConfig struct {
	Program string // path of assayd
	CLI     string // CLI is the path of the assay command. An assayd binary must be in the same directory.
	// Unrecorded is the path of an assayd binary that can skip storing results (built with -tags assay_failpoint). It
	// is benchmarked only if Deadlines is set.
	Unrecorded string
	// Before is the path of an assayd built from an earlier commit, used to detect regressions. Its assay must be in
	// the same directory. It may be empty.
	Before string
	Source string // the repository's root
	Data   string // Data is the directory of external models, from $INSPECTION_DATA. It may be empty.
	// BackboneDir is the directory with the backbone of grade fine. Without that file, its workloads are skipped.
	BackboneDir string
	// Python is the path of an interpreter with mosec installed. If the path is empty, mosec is skipped.
	Python       string
	Mosec        string // mosec's version, for the report
	Dir          string // data directory, which should be on a local disk
	Out          string // Out is the directory for the result files, which are updated after each workload.
	Commit       string // the commit that Program was built from
	BeforeCommit string // the commit that Before was built from
	Profiles     string // Profiles is the directory for the node's CPU profiles. If it is empty, profiling is off.
	Rounds       int
	Unit         time.Duration // Unit is how long each server is measured in each round.
	Only         []string      // Only names the workloads to run. If it is empty, all workloads run.
	// Deadlines enables two extra measurements with small JPEG images: how many frames are answered on time, and how
	// fast a node is when it does not store results.
	Deadlines bool
	// Quick skips the search for mosec's fastest configuration, and only compares its two runtimes.
	Quick    bool
	Progress io.Writer // receives progress messages
}

// cases returns the workloads that c selects. The error wraps inspection.ErrInvalid.
func (c PeersConfig) cases() ([]peerCase, error) {
	if c.Rounds < 1 || c.Unit <= 0 {
		return nil, fmt.Errorf("%w: %d rounds of %v: give at least one, and a length above 0",
			inspection.ErrInvalid, c.Rounds, c.Unit)
	}
	var workloads []string
	for _, row := range peerCases() {
		workloads = append(workloads, row.name)
	}
	for _, name := range c.Only {
		if !slices.Contains(workloads, name) {
			return nil, fmt.Errorf("%w: no workload is called %q: choose from %s",
				inspection.ErrInvalid, name, strings.Join(workloads, ", "))
		}
	}
	return slices.DeleteFunc(peerCases(), func(row peerCase) bool {
		return len(c.Only) > 0 && !slices.Contains(c.Only, row.name)
	}), nil
}

func (c PeersConfig) logf(format string, args ...any) {
	if c.Progress != nil {
		fmt.Fprintf(c.Progress, format+"\n", args...)
	}
}

// RunPeers compares an Assay node with mosec on each workload. The servers take turns over several rounds. If a
// workload fails, the failure is noted in the results and the remaining workloads still run.
func RunPeers(ctx context.Context, c PeersConfig) (*PeerResults, error) {
	cases, err := c.cases()
	if err != nil {
		return nil, err
	}
	results := newPeerResults(c)
	for _, row := range cases {
		c.logf("%s: preparing", row.name)
		result := PeerRow{
			Name:        row.name,
			Title:       row.title,
			Goal:        row.goal,
			Guard:       row.guard,
			KeepingBar:  row.keepingBar,
			BeforeBar:   row.beforeBar,
			OverheadBar: row.overheadBar,
		}
		err := compare(ctx, c, row, &result)
		result.judge(err)
		results.add(result)
		c.logf("%s: %s %s", row.name, result.summary(), result.Problem)
		if _, err := results.Write(c.Out); err != nil || ctx.Err() != nil {
			return results, errors.Join(err, ctx.Err())
		}
	}
	return results, nil
}

const (
	// These two constants apply when frames are sent on a fixed schedule. peerBudget is each frame's deadline. peerLoad
	// is the frame rate, as a fraction of the node's measured throughput.
	peerBudget = 50 * time.Millisecond
	peerLoad   = 0.9
	// warmUp is how long a server runs before it is measured.
	warmUp = 2 * time.Second
)

// contender is one of the compared servers, together with its results.
type contender struct {
	PeerColumn
	target // nil if the server did not start
}

// comparison contains the servers that are being compared on one workload.
type comparison struct {
	PeersConfig
	work     *peerWorkload
	node     *nodeTarget
	all      []*contender // all lists every server, starting with the node under test.
	detailed bool         // detailed adds runs with deadlines, and an extra node that does not record its results.
}

// compare runs one workload on all servers and stores the measurements in result. It deletes the workload's files
// afterwards.
func compare(ctx context.Context, c PeersConfig, row peerCase, result *PeerRow) error {
	defer os.RemoveAll(filepath.Join(c.Dir, row.name))
	// Set a timeout, so that a hung server does not block the other workloads.
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute+30*time.Duration(c.Rounds)*c.Unit)
	defer cancel()
	work, err := newPeerWorkload(ctx, c, row)
	if err != nil {
		return err
	}
	result.Notes = append(result.Notes, work.describe())
	r := &comparison{
		PeersConfig: c,
		work:        work,
		detailed:    row.small && c.Deadlines,
	}
	defer func() {
		for _, s := range r.all {
			result.Columns = append(result.Columns, s.PeerColumn)
			if s.target != nil {
				s.stop()
			}
		}
	}()
	if err := r.startNodes(ctx); err != nil {
		return err
	}
	if err := r.startPeers(ctx); err != nil {
		return err
	}
	c.logf("%s: %d rounds", row.name, c.Rounds)
	for round := range c.Rounds {
		if err := r.round(ctx, round); err != nil {
			return err
		}
	}
	for _, s := range r.all {
		if node, isNode := s.target.(*nodeTarget); isNode && (s.Name == ourColumn || s.Name == bfloat16Column) {
			result.Notes = append(result.Notes, node.describe(ctx, s.Name, work))
		}
	}
	if row.sharedMemory {
		return r.node.checkSharedMemory(ctx)
	}
	return nil
}

// startNodes starts the node under test and the nodes that it is compared with.
func (r *comparison) startNodes(ctx context.Context) (err error) {
	if r.node, err = r.startNode(ctx, ourColumn, nodeConfig{program: r.Program, profiles: r.Profiles}); err != nil {
		return err
	}
	if r.detailed && r.Unrecorded != "" {
		config := nodeConfig{program: r.Unrecorded, env: []string{"ASSAY_FAILPOINT=no-record"}}
		if _, err := r.startNode(ctx, "ours, not recording", config); err != nil {
			return err
		}
	}
	startKeeping := func(name, program, pass string) error {
		recipes, err := r.work.recipesKeeping(pass)
		if err == nil {
			_, err = r.startNode(ctx, name, nodeConfig{program: program, recipes: recipes})
		}
		return err
	}
	if r.work.keepingBar > 0 && r.Python != "" {
		err = startKeeping(keepsNoneColumn, r.Program, "none")
	}
	if r.work.floatModels != "" && err == nil {
		_, err = r.startNode(ctx, floatColumn, nodeConfig{program: r.Program, models: r.work.floatModels})
	}
	if r.work.bfloat16Models != "" && err == nil {
		_, err = r.startNode(ctx, bfloat16Column, nodeConfig{program: r.Program, models: r.work.bfloat16Models})
	}
	if r.Before == "" || err != nil {
		return err
	}
	config := nodeConfig{
		program: r.Before,
		models:  cmp.Or(r.work.beforeModels, r.work.floatModels),
		recipes: r.work.beforeRecipes,
	}
	_, err = r.startNode(ctx, beforeColumn, config)
	return err
}

// startNode starts a node, adds it to the comparison under the given name, and warms it up.
func (r *comparison) startNode(ctx context.Context, name string, config nodeConfig) (*nodeTarget, error) {
	work := r.work
	config.benchmarkID = func() string { return work.name }
	if work.overheadBar > 0 {
		config.overrides = append(config.overrides, "listen.pprof=true")
	}
	node, err := work.startNode(ctx, config)
	if err != nil {
		return nil, err
	}
	s := &contender{PeerColumn: PeerColumn{Name: name}, target: node}
	r.all = append(r.all, s)
	_, err = closedLoop(ctx, node, min(warmUp, r.Unit))
	// Measure memory for the first node only. Linux divides the memory of shared libraries among the processes that use
	// them, so later nodes would look too small.
	if len(r.all) == 1 {
		s.Memory = memoryOf(node.pids())
	}
	return node, err
}

// startPeers starts the rival server, mosec, with its fastest configuration. Some workloads get up to two more
// instances of mosec: one runs Assay's quantised model, and one uses a cheaper resize filter.
func (r *comparison) startPeers(ctx context.Context) error {
	if r.Python == "" || r.work.locates {
		return nil
	}
	s := &contender{PeerColumn: PeerColumn{Name: mosecColumn, Version: r.Mosec}}
	r.all = append(r.all, s)
	if err := r.tunePeer(ctx, s); err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	s.Memory = memoryOf(s.pids())
	if r.work.hasOptimisedGraph() {
		setting := strings.ReplaceAll(s.Setting, openVINOSetting, "") // An int8 graph is made for one runtime.
		if v, _ := r.work.manifest.Variant(optimisedVariant); v.Runtime == models.OpenVINO {
			setting += openVINOSetting
		}
		r.startAgain(ctx, ourGraphColumn, optimisedVariant, setting)
	}
	if r.work.hasCostlyFilter() {
		r.startAgain(ctx, shortcutColumn, r.work.peerGraph, s.Setting+" SHORTCUT=1")
	}
	return nil
}

// startAgain adds another mosec server to the comparison, with a different model variant or configuration.
func (r *comparison) startAgain(ctx context.Context, name, variant, setting string) {
	s := &contender{PeerColumn: PeerColumn{Name: name}}
	r.all = append(r.all, s)
	var err error
	if s.target, err = startMosec(ctx, r.work, variant, setting, inFlight); err != nil {
		s.Missing = err.Error()
	}
}

// trial is a mosec server running one candidate configuration, with the throughputs measured so far.
type trial struct {
	target
	setting string
	rates   []float64
}

func (t *trial) rate() float64 { return spreadOf(t.rates).Median }

const (
	trialRounds = 3
	// trialCutoff shortens the search for mosec's fastest configuration. A configuration is not measured again if it
	// reaches less than this fraction of the best throughput.
	trialCutoff = 0.8
)

// tunePeer tries each configuration of mosec, a model server that Assay is compared with. It leaves the fastest one
// running in s, and stops the rest.
func (r *comparison) tunePeer(ctx context.Context, s *contender) error {
	settings := mosecSettings(r.work, r.Quick)
	var trials []*trial
	var failures error
	defer func() {
		for _, t := range trials {
			if t.target != s.target {
				t.stop()
			}
		}
	}()
	for _, setting := range settings {
		one, err := startMosec(ctx, r.work, r.work.peerGraph, setting, inFlight)
		if err != nil {
			failures = errors.Join(failures, err)
			s.Tried = append(s.Tried, fmt.Sprintf("%s: %v", setting, err))
			continue
		}
		trials = append(trials, &trial{target: one, setting: setting})
	}
	if len(trials) == 0 {
		return failures
	}
	best := trials[0]
	for round := 0; round < trialRounds && len(trials) > 1; round++ {
		for _, t := range trials {
			if round > 0 && t.rate() < trialCutoff*best.rate() {
				continue
			}
			l, _ := closedLoop(ctx, t.target, r.Unit/2) // on an error, the rate is 0
			// Average over the whole run, because in a shorter period one large batch would skew the rate.
			t.rates = append(t.rates, float64(l.report.Good)/max(l.report.Length, r.Unit/2).Seconds())
		}
		best = slices.MaxFunc(trials, func(a, b *trial) int {
			return cmp.Compare(a.rate(), b.rate())
		})
	}
	for _, t := range trials {
		if len(t.rates) > 0 {
			s.Tried = append(s.Tried, fmt.Sprintf("%s: %.0f", t.setting, t.rate()))
		}
	}
	s.Setting = best.setting
	s.target = best.target
	_, err := closedLoop(ctx, s.target, warmUp/2) // startMosec ran the first half of the warm-up
	return err
}

// takeTurn measures one server's throughput once, and records the result.
func (r *comparison) takeTurn(ctx context.Context, s *contender) error {
	if node, isNode := s.target.(*nodeTarget); isNode && r.work.overheadBar > 0 {
		l, outside, err := node.profiledTurn(ctx, r.Unit)
		if err == nil {
			s.record(l)
			s.Overhead = append(s.Overhead, outside)
		}
		return err
	}
	profiled := func() error { return nil }
	if s.target == target(r.node) {
		profiled = r.node.startProfile(ctx, r.Unit)
	}
	l, err := closedLoop(ctx, s.target, r.Unit)
	if err = errors.Join(err, profiled()); err == nil {
		s.record(l)
	}
	return err
}

// round measures each server's throughput once. If r.detailed is set, it also measures how many frames each server
// answers by their deadline. Odd rounds take the servers in reverse order.
func (r *comparison) round(ctx context.Context, number int) error {
	order := slices.DeleteFunc(slices.Clone(r.all), func(s *contender) bool {
		return s.target == nil
	})
	if number%2 == 1 {
		slices.Reverse(order)
	}
	for _, s := range order {
		if err := errors.Join(r.takeTurn(ctx, s), ctx.Err()); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	if !r.detailed {
		return nil
	}
	table, err := loadgen.Poisson(peerLoad*r.all[0].Rates[number], r.Unit, uint64(number)+1)
	if err != nil {
		return err
	}
	for _, s := range order {
		l, err := observe(ctx, s.target, r.Unit, func() ([]loadgen.Outcome, error) {
			return s.runOpenLoop(ctx, table, peerBudget)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		s.InTime = append(s.InTime, l.report.Goodput())
		if l.report.InvalidReason() != "" {
			s.Late++
		}
	}
	return nil
}
