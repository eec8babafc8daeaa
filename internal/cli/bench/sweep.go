package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/loadgen"
)

// sweepFlags configure a benchmark that sends frames on a fixed schedule, without waiting for answers. The load is
// either one frame rate, or several fractions of the node's maximum throughput.
type sweepFlags struct {
	loads []float64
	// rate is the total frame rate of all cameras, in frames/s. It is used only if `loads` is empty.
	rate    float64
	pattern string
	plot    string
	seed    uint64
}

func (f sweepFlags) validate(streams int) error {
	_, known := patterns()[f.pattern]
	switch {
	case f.pattern == "":
	case !known:
		return fmt.Errorf("%w: --pattern %q: write %s",
			usage.Err, f.pattern, strings.Join(slices.Sorted(maps.Keys(patterns())), ", "))
	case len(f.loads) == 0 && f.rate == 0:
		return fmt.Errorf("%w: --pattern needs a rate: add --rate or --sweep", usage.Err)
	case streams == 1 && (f.pattern == "together" || f.pattern == "bursts"):
		return fmt.Errorf("%w: --pattern %s needs several cameras: give 2 or more --streams", usage.Err, f.pattern)
	}
	if len(f.loads) > 0 && f.rate > 0 {
		return fmt.Errorf("%w: --sweep finds its rates by itself: leave --rate out", usage.Err)
	}
	if len(f.loads) == 0 && f.plot != "" {
		return fmt.Errorf("%w: --plot shows latency against load: name the loads, as in --sweep 0.1,0.5,0.8,0.9,1.0",
			usage.Err)
	}
	for _, l := range f.loads {
		if !(l > 0 && l <= 10) {
			return fmt.Errorf("%w: --sweep %v: give fractions of the capacity above 0, at most 10", usage.Err, l)
		}
	}
	return nil
}

// pattern determines how the benchmark's frames are spaced in time, for example evenly or in bursts.
type pattern struct {
	description string
	schedule    func(rate float64, cameras int, duration time.Duration, seed uint64) (loadgen.Schedule, error)
}

// patterns returns the arrival patterns that --pattern accepts, by name.
func patterns() map[string]pattern {
	each := func(together bool) func(float64, int, time.Duration, uint64) (loadgen.Schedule, error) {
		return func(rate float64, cameras int, duration time.Duration, seed uint64) (loadgen.Schedule, error) {
			return loadgen.Cameras(cameras, rate/float64(cameras), together, duration, seed)
		}
	}
	return map[string]pattern{
		"poisson": {
			"each at random (Poisson)",
			func(rate float64, _ int, duration time.Duration, seed uint64) (loadgen.Schedule, error) {
				return loadgen.Poisson(rate, duration, seed)
			},
		},
		"periodic": {
			"one after the other with a little jitter, as on a conveyor",
			func(rate float64, _ int, duration time.Duration, seed uint64) (loadgen.Schedule, error) {
				return loadgen.Periodic(rate, duration, seed)
			},
		},
		"cameras":  {"each camera with a period and a phase of its own", each(false)},
		"together": {"all cameras triggered at once, with one period", each(true)},
		"bursts": {
			"as many at once as there are cameras, at random (Poisson)",
			func(rate float64, cameras int, duration time.Duration, seed uint64) (loadgen.Schedule, error) {
				return loadgen.Bursts(rate, cameras, duration, seed)
			},
		},
	}
}

// Point contains the benchmark results at one load level.
type Point struct {
	// Load is the frame rate as a fraction of the node's maximum throughput. It is 0 if --rate was used.
	Load     float64 `json:"load,omitempty"`
	Offered  float64 `json:"offered_per_second"`
	Answered float64 `json:"judged_per_second"`
	Frames   int     `json:"frames"`
	// Goodput is the fraction of frames that the model judged within their time limit.
	Goodput float64 `json:"goodput"`
	P50     float64 `json:"p50_ms"`
	P99     float64 `json:"p99_ms"`
	P999    float64 `json:"p999_ms"`
	Max     float64 `json:"max_ms"`
	LagP99  float64 `json:"generator_lag_p99_ms"`
	// Invalid says why these measurements cannot be trusted, or is empty.
	Invalid string `json:"invalid,omitempty"`

	Devices []DeviceUse `json:"devices"`
}

// Report contains the benchmark results for all load levels.
type Report struct {
	Recipe  string `json:"recipe"`
	Streams int    `json:"streams"`
	Pattern string `json:"pattern"`
	// Capacity is the node's measured maximum throughput, in frames/s. It is 0 if --rate was used.
	Capacity float64 `json:"capacity_per_second,omitempty"`
	// Warning is set if Capacity is an underestimate, and says why.
	Warning string  `json:"capacity_warning,omitempty"`
	Bytes   int64   `json:"image_bytes"`
	Budget  float64 `json:"budget_ms,omitempty"`
	Points  []Point `json:"points"`
}

// runSweep measures the node's maximum throughput, and then measures latency at each requested fraction of that
// throughput. With --rate, it measures only that one rate.
func runSweep(
	ctx context.Context,
	a *cli.App,
	cam cli.CameraFlags,
	frames []camera.Acquisition,
	streams int,
	duration time.Duration,
	f sweepFlags,
) error {
	addr := a.Addr
	if len(cam.Nodes) > 0 {
		addr = cam.Nodes[0]
	}
	c, err := loadgen.Dial(ctx, loadgen.Config{
		Addr:          addr,
		Recipe:        cam.Recipe,
		Line:          cam.Line,
		Station:       cam.Station,
		Camera:        cam.Camera,
		Streams:       streams,
		SeparateConns: true,
		DialOptions:   a.Options,
	})
	if err != nil {
		return fmt.Errorf(
			"no node takes frames at %s: start one with 'assayd', or name another with --addr (its gRPC "+
				"port, not its HTTP port): %w",
			addr,
			err,
		)
	}
	defer c.Close()
	report := Report{
		Recipe:  cam.Recipe,
		Streams: streams,
		Pattern: cmp.Or(f.pattern, "poisson"),
		Budget:  loadgen.Milliseconds(cam.Budget),
	}
	options := loadgen.Options{Simulated: true, Budget: cam.Budget}
	for _, s := range frames {
		options.Frames = append(options.Frames, s.Frame)
		report.Bytes += int64(s.Frame.Image.Data.Len()) / int64(len(frames))
	}
	bar := cli.Progress(1+len(f.loads), "bench")
	// shares lists the loads to test, as fractions of the maximum throughput. Without --sweep, the only entry is 0,
	// which means "use --rate".
	shares := []float64{0}
	if len(f.loads) > 0 {
		shares = f.loads
		if report.Capacity, report.Warning, err = measureCapacity(ctx, c, duration, options); err != nil {
			return err
		}
		_ = bar.Add(1)
	}
	for i, share := range shares {
		rate := f.rate
		if share > 0 {
			rate = share * report.Capacity
		}
		schedule, err := patterns()[report.Pattern].schedule(rate, streams, duration, f.seed+uint64(i))
		if err != nil {
			return err
		}
		out, err := c.RunOpenLoop(ctx, schedule, options)
		if err != nil {
			return err
		}
		report.Points = append(report.Points, newPoint(share, rate, out))
		_ = bar.Add(1)
	}
	_ = bar.Finish()
	if f.plot != "" {
		if err := writePlot(f.plot, report); err != nil {
			return err
		}
	}
	if err := printSweep(a, report, f.plot); err != nil {
		return err
	}
	return report.check()
}

// measureCapacity warns if more than maxUnjudgedShare of the frames get no verdict from a model.
const maxUnjudgedShare = 0.02

// measureCapacity sends frames as fast as the node accepts them, and returns how many the model judged per second. If
// many frames were not judged, the rate is an underestimate, and a warning is returned too.
func measureCapacity(
	ctx context.Context,
	c *loadgen.Client,
	duration time.Duration,
	o loadgen.Options,
) (rate float64, warning string, err error) {
	// Frames queue up at full load, so give them the longest possible time limit.
	o.Budget = inspection.UnlimitedBudget
	// Let the node finish all queued frames before the next measurement starts.
	o.DrainTimeout = 2 * time.Minute
	if _, err := c.RunClosedLoop(ctx, duration/4, o); err != nil { // warm-up
		return 0, "", err
	}
	out, err := c.RunClosedLoop(ctx, duration, o)
	if err != nil {
		return 0, "", err
	}
	r := loadgen.NewReport(out)
	if refused := r.Frames - r.Judged; float64(refused) > maxUnjudgedShare*float64(r.Frames) {
		warning = fmt.Sprintf("%d of %d frames were not judged (%s)",
			refused, r.Frames, cli.CountNames(unjudgedReasons(out)))
	}
	if rate = loadgen.Throughput(out, duration/10, duration); rate == 0 {
		return 0, "", fmt.Errorf(
			"%w: the capacity cannot be measured: %s: give more --seconds, or see 'assay recipes' and 'assay status'",
			inspection.ErrNotReady, cmp.Or(warning, "no frame was judged in time"),
		)
	}
	return rate, warning, nil
}

// unjudgedReasons returns the reason for each frame that no model judged.
func unjudgedReasons(out []loadgen.Outcome) (all []string) {
	for _, o := range out {
		switch {
		case !o.Answered:
			all = append(all, "without an answer")
		case !o.Judged:
			all = append(all, o.Reason)
		}
	}
	return all
}

// name labels the point by its load, or by its frame rate if --rate was used.
func (p Point) name() string {
	if p.Load == 0 {
		return fmt.Sprintf("%.1f frames/s", p.Offered)
	}
	return fmt.Sprintf("load %.2f", p.Load)
}

func newPoint(share, rate float64, out []loadgen.Outcome) Point {
	r := loadgen.NewReport(out)
	p := Point{
		Load:    share,
		Offered: rate,
		Frames:  r.Frames,
		Goodput: r.Goodput(),
		Invalid: r.InvalidReason(),
		P50:     loadgen.Milliseconds(r.P50),
		P99:     loadgen.Milliseconds(r.P99),
		P999:    loadgen.Milliseconds(r.P999),
		Max:     loadgen.Milliseconds(r.Max),
		LagP99:  loadgen.Milliseconds(r.LagP99),
	}
	if r.Length > 0 {
		p.Answered = float64(r.Judged) / r.Length.Seconds()
	}
	var devices deviceTally
	for _, o := range out {
		if o.Judged {
			devices.add(o.Node, o.Device, o.Inference)
		}
	}
	p.Devices = devices.list()
	return p
}

func printSweep(a *cli.App, r Report, plot string) error {
	if a.JSON {
		return a.PrintJSON(r)
	}
	if r.Capacity > 0 {
		fmt.Fprintf(a.Out, "Capacity %.1f frames/s, each sent as soon as there was a credit. ", r.Capacity)
	}
	fmt.Fprintf(a.Out, "%d cameras, recipe %s, images of %d bytes on average.\n\n",
		r.Streams, cli.OrDash(r.Recipe), r.Bytes)
	if r.Warning != "" {
		fmt.Fprintf(a.Out, "The capacity is too low, and so is every load: %s.\n\n", r.Warning)
	}
	err := a.PrintTable(
		"LOAD\tFRAMES/S\tFRAMES\tJUDGED IN TIME\tP50 MS\tP99 MS\tP99.9 MS\tMAX MS\tLAG P99 MS\t",
		func(w io.Writer) {
			for _, p := range r.Points {
				share := "-"
				note := ""
				if p.Load > 0 {
					share = fmt.Sprintf("%.2f", p.Load)
				}
				if p.Invalid != "" {
					note = "INVALID"
				}
				fmt.Fprintf(w, "%s\t%.1f\t%d\t%.4f\t%.1f\t%.1f\t%.1f\t%.1f\t%.2f\t%s\n", share, p.Offered, p.Frames,
					p.Goodput, p.P50, p.P99, p.P999, p.Max, p.LagP99, note)
			}
		},
	)
	fmt.Fprintf(a.Out, "\nTimes count from when a frame was due: %s. Fallback answers are among them.\n",
		patterns()[r.Pattern].description)
	for _, p := range r.Points {
		if p.Invalid != "" {
			fmt.Fprintf(a.Out, "%s is invalid: %s\n", p.name(), p.Invalid)
		}
	}
	err = errors.Join(err, printSweepDevices(a, r.Points))
	if plot != "" {
		fmt.Fprintf(a.Out, "\nThe plot is in %s\n", plot)
	}
	return err
}

// check returns a *cli.CheckError if any of these is true:
//   - The maximum throughput was underestimated.
//   - The measurements at some load level are invalid.
//   - More than 1 % of frames were late at half load or less.
//   - Any frame was late at a fixed --rate.
func (r Report) check() error {
	var bad []string
	if r.Warning != "" {
		bad = append(bad, "the capacity is too low: "+r.Warning)
	}
	for _, p := range r.Points {
		switch {
		case p.Invalid != "":
			bad = append(bad, p.name()+" is invalid")
		case p.Load == 0 && p.Goodput < 1, p.Load <= 0.5 && p.Goodput < 0.99:
			bad = append(bad, fmt.Sprintf("at %s only %.4f of the frames were judged in time", p.name(), p.Goodput))
		}
	}
	if len(bad) > 0 {
		return &cli.CheckError{Reason: strings.Join(bad, "; ")}
	}
	return nil
}

// writePlot saves the report's latency plot as an HTML file.
func writePlot(path string, r Report) error {
	f, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("write --plot: %w", err)
	}
	return errors.Join(plotPage(f, r), f.Close())
}
