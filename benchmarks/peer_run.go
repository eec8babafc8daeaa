package benchmarks

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
)

// PeersConfig says what is compared with the servers that a user could pick instead.
type PeersConfig struct {
	Program    string // assayd
	Unrecorded string // assayd built with -tags assay_failpoint, which can leave out the record
	Before     string // another assayd, to say how much faster this one is; empty: none
	Servers    string // folder of the peers' programs, benchmarks/peers
	Installed  string // folder with an environment for each peer, as scripts/bench-peers.sh makes it
	Dir        string // for data; a local disk like that of a node
	Rounds     int
	Unit       time.Duration // length of one run
	Only       []string      // names of peers; empty: all
	Quick      bool          // no sweep: each peer's first setting
	Progress   io.Writer     // what is being done, line by line
}

// models is a folder without models: what ships is known.
func (c PeersConfig) models() string { return filepath.Join(c.Dir, "models") }

// graph is where the classifier is for the peers.
func (c PeersConfig) graph() string { return filepath.Join(c.Dir, steelModel+".onnx") }

const (
	// peerBudget is the deadline of the images that come by a schedule, and peerLoad their rate as a share of what
	// ours can do.
	peerBudget = 50 * time.Millisecond
	peerLoad   = 0.9
	// warmUp is how long a server runs before it is measured. BentoML needs two seconds to reach its speed.
	warmUp = 2 * time.Second
)

// contender is one column of the table.
type contender struct {
	PeerColumn
	target
	scaled target // the same with scaled decoding; nil: it has no other
}

// comparison is a run of `make bench-peers`.
type comparison struct {
	PeersConfig
	work *steelWorkload
	all  []*contender // ours first
}

// RunPeers compares a node with other servers, in rounds in which each has its turn. A peer that is not installed, or
// does not start, is named in the results.
func RunPeers(ctx context.Context, c PeersConfig) (*PeerResults, error) {
	if c.Rounds < 1 || c.Unit <= 0 {
		return nil, fmt.Errorf(
			"%w: %d rounds of %v: give at least one, and a length above 0",
			inspection.ErrInvalid,
			c.Rounds,
			c.Unit,
		)
	}
	if err := os.MkdirAll(c.models(), 0o750); err != nil {
		return nil, err
	}
	work, err := newSteelWorkload(ctx, c.models())
	if err != nil {
		return nil, err
	}
	if err := work.write(c.graph(), filepath.Join(c.Dir, "recipes")); err != nil {
		return nil, err
	}
	r := &comparison{PeersConfig: c, work: work}
	defer func() {
		for _, s := range r.all {
			s.stopAll()
		}
	}()
	results := newPeerResults(c, work)
	if err := r.startAll(ctx); err != nil {
		return nil, err
	}
	for round := range c.Rounds {
		r.logf("round %d of %d", round+1, c.Rounds)
		if err := r.round(ctx, round); err != nil {
			return nil, err
		}
	}
	for _, s := range r.all {
		results.Columns = append(results.Columns, s.PeerColumn)
	}
	results.finish()
	return results, nil
}

func (r *comparison) logf(format string, args ...any) {
	if r.Progress != nil {
		fmt.Fprintf(r.Progress, format+"\n", args...)
	}
}

func (s *contender) stopAll() {
	for _, one := range []target{s.target, s.scaled} {
		if one != nil {
			one.stop()
		}
	}
}

// nodes are the columns that are nodes.
func (r *comparison) nodes() (out []nodeVariant) {
	for _, n := range []nodeVariant{
		{name: "ours", program: r.Program, dir: "ours"},
		{
			name:    "ours, not recording",
			program: r.Unrecorded,
			dir:     "unrecorded",
			env:     []string{"ASSAY_FAILPOINT=no-record"},
		},
		{name: "ours before", program: r.Before, dir: "before"},
	} {
		if n.program != "" {
			out = append(out, n)
		}
	}
	return out
}

// nodeVariant is a program that is measured as a node.
type nodeVariant struct {
	name, program string
	dir           string // within that of the run, for its data
	env           []string
}

// startAll starts all. Each node first runs alone, for its memory: what nodes share, such as libraries, is counted in
// parts.
func (r *comparison) startAll(ctx context.Context) error {
	memory := map[string]int64{}
	for _, n := range r.nodes() {
		o, alone, err := r.startNode(ctx, n)
		if err != nil {
			return err
		}
		o.stop()
		memory[n.name] = alone.memory
		r.logf("%s: %.0f frames/s", n.name, alone.rate)
	}
	for _, n := range r.nodes() {
		o, _, err := r.startNode(ctx, n)
		if err != nil {
			return err
		}
		r.all = append(r.all, &contender{PeerColumn: PeerColumn{Name: n.name, Memory: memory[n.name]}, target: o})
	}
	for _, p := range peers() {
		if len(r.Only) > 0 &&
			!slices.ContainsFunc(r.Only, func(name string) bool {
				return strings.EqualFold(name, p.name)
			}) {
			continue
		}
		s := &contender{PeerColumn: PeerColumn{Name: p.name + " " + p.version, Missing: p.missing(r.Installed)}}
		r.all = append(r.all, s)
		if s.Missing == "" {
			if err := r.tunePeer(ctx, p, s); err != nil {
				s.Missing = err.Error()
			}
		}
		if s.Missing != "" {
			r.logf("%s is left out: %s", s.Name, s.Missing)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

// startNode starts a node, warms it up, and measures it once.
func (r *comparison) startNode(ctx context.Context, n nodeVariant) (*nodeTarget, observation, error) {
	child, err := startNodeProcess(ctx, nodeConfig{
		program: n.program,
		dir:     filepath.Join(r.Dir, n.dir),
		recipes: filepath.Join(r.Dir, "recipes"),
		models:  r.models(),
		env:     n.env,
	})
	if err != nil {
		return nil, observation{}, err
	}
	o, err := newNodeTarget(ctx, child, r.work)
	if err != nil {
		child.stop()
		return nil, observation{}, err
	}
	if _, err = o.runClosedLoop(ctx, warmUp); err == nil {
		var l observation
		if l, err = observe(o, r.Unit, func() ([]loadgen.Outcome, error) {
			return o.runClosedLoop(ctx, r.Unit)
		}); err == nil {
			return o, l, nil
		}
	}
	o.stop()
	return nil, observation{}, err
}

// tunePeer finds a peer's best setting, and starts it once more with that and scaled decoding.
func (r *comparison) tunePeer(ctx context.Context, p peer, s *contender) (err error) {
	settings := p.settings
	if r.Quick {
		settings = settings[:1]
	}
	tried := make([]target, len(settings))
	best := 0
	defer func() {
		for i, one := range tried {
			if one != nil && (err != nil || i != best) {
				one.stop()
			}
		}
	}()
	for i, setting := range settings {
		if tried[i], err = r.start(ctx, p, setting, false); err != nil {
			return err
		}
	}
	if best, err = r.sweep(ctx, s.Name, settings, tried); err != nil {
		return err
	}
	for i, one := range tried { // what shares memory with the best must be gone before that is looked at
		if i != best {
			one.stop()
			tried[i] = nil
		}
	}
	l, err := r.observeAwake(tried[best], func() ([]loadgen.Outcome, error) {
		return tried[best].runClosedLoop(ctx, r.Unit)
	})
	if err != nil {
		return err
	}
	scaled, err := r.start(ctx, p, settings[best], true)
	if err != nil {
		return err
	}
	s.Setting = settings[best]
	s.Memory = l.memory
	s.target = tried[best]
	s.scaled = scaled
	return nil
}

const (
	sweepRounds = 3
	// sweepTolerance is the share of the best rate from which on an earlier setting is taken: it is the simpler one.
	sweepTolerance = 0.97
)

// sweep gives each setting its turn in some rounds and returns the best by its median rate.
func (r *comparison) sweep(ctx context.Context, name string, settings []string, tried []target) (best int, err error) {
	if len(tried) == 1 {
		return 0, nil
	}
	rates := make([][]float64, len(tried))
	for range sweepRounds {
		for i, one := range tried {
			l, err := r.observeAwake(one, func() ([]loadgen.Outcome, error) {
				return one.runClosedLoop(ctx, r.Unit)
			})
			if err != nil {
				return 0, fmt.Errorf("%s: %w", settings[i], err)
			}
			rates[i] = append(rates[i], l.rate)
		}
	}
	most := 0.0
	for i, setting := range settings {
		r.logf("%s with %s: %.0f frames/s", name, setting, spreadOf(rates[i]).Median)
		most = max(most, spreadOf(rates[i]).Median)
	}
	return slices.IndexFunc(rates, func(of []float64) bool {
		return spreadOf(of).Median >= sweepTolerance*most
	}), nil
}

// start starts a peer, warms it up, and suspends it.
func (r *comparison) start(ctx context.Context, p peer, setting string, scaled bool) (target, error) {
	one, err := r.serve(ctx, p, setting, scaled)
	if err != nil {
		return nil, err
	}
	if _, err := one.runClosedLoop(ctx, warmUp); err != nil {
		one.stop()
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	one.suspend()
	return one, nil
}

func (r *comparison) serve(ctx context.Context, p peer, setting string, scaled bool) (target, error) {
	s, err := p.serve(ctx, r.PeersConfig, setting, scaled, r.work.jpegs[0])
	if err != nil {
		return nil, err
	}
	return &peerTarget{s, s.newLoadClient(r.work.jpegs, r.work.right, inFlight)}, nil
}

// round measures every target in a closed loop, then in an open loop on one schedule. Every other round
// reverses the order.
func (r *comparison) round(ctx context.Context, number int) error {
	order := slices.Clone(r.all)
	if number%2 == 1 {
		slices.Reverse(order)
	}
	for _, s := range order {
		if s.Missing != "" {
			continue
		}
		l, err := r.observeAwake(s.target, func() ([]loadgen.Outcome, error) {
			return s.runClosedLoop(ctx, r.Unit)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		s.Rates = append(s.Rates, l.rate)
		s.CPU = append(s.CPU, ms(l.cpu))
		s.Wrong = s.Wrong + l.report.Wrong + l.report.Missing
		if s.scaled == nil {
			continue
		}
		l, err = r.observeAwake(s.scaled, func() ([]loadgen.Outcome, error) {
			return s.scaled.runClosedLoop(ctx, r.Unit)
		})
		if err != nil {
			return fmt.Errorf("%s, scaled: %w", s.Name, err)
		}
		s.Scaled = append(s.Scaled, l.rate)
	}
	own := r.all[0].Rates
	table, err := loadgen.Poisson(peerLoad*own[len(own)-1], r.Unit, uint64(number)+1) //nolint:gosec // a small number
	if err != nil {
		return err
	}
	for _, s := range order {
		if s.Missing != "" {
			continue
		}
		l, err := r.observeAwake(s.target, func() ([]loadgen.Outcome, error) {
			return s.runOpenLoop(ctx, table, peerBudget)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		s.InTime = append(s.InTime, l.report.Goodput())
		if why := l.report.InvalidReason(); why != "" {
			s.Late++
		}
	}
	return nil
}

func (r *comparison) observeAwake(s target, f func() ([]loadgen.Outcome, error)) (observation, error) {
	s.resume()
	defer s.suspend()
	return observe(s, r.Unit, f)
}
