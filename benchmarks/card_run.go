package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
)

// CardConfig configures the benchmark of a real GPU.
type CardConfig struct {
	// PeersConfig.Program must have been built with -tags assay_failpoint. Quick keeps two frames in flight, which even
	// a software adapter can judge in time. The fields for other builds, Rounds and Deadlines are ignored.
	PeersConfig
	// Provider is the node's provider, such as cuda. mosec uses the CPU unless it is cuda.
	Provider string
	// Contenders names what is measured on each workload. If it is empty, all of CardContenders are.
	Contenders []string
	// Settings are further key=value settings for all nodes.
	Settings []string
	// MosecSettings replaces the settings that mosec tries. Each lists variables of peers/mosec_card_server.py.
	MosecSettings []string
}

// These are the contenders. The network alone is not among them, because it comes from the profile of each node.
const (
	floatNode  = "node"
	floatMosec = "mosec"
	hostAlone  = "host"
)

// CardContenders returns the names that CardConfig.Contenders may list.
func CardContenders() []string {
	return []string{floatNode, floatMosec, hostAlone}
}

func (c CardConfig) measures(contender string) bool {
	return len(c.Contenders) == 0 || slices.Contains(c.Contenders, contender)
}

// selectedCases returns the workloads that c selects. The error wraps inspection.ErrInvalid.
func (c CardConfig) selectedCases() (cases []cardCase, _ error) {
	var names []string
	for _, of := range cardCases() {
		names = append(names, of.name)
		if len(c.Only) == 0 || slices.Contains(c.Only, of.name) {
			cases = append(cases, of)
		}
	}
	return cases, errors.Join(
		checkNames("workload", c.Only, names),
		checkNames("contender", c.Contenders, CardContenders()),
	)
}

func checkNames(kind string, given, known []string) error {
	for _, name := range given {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%w: no %s is called %q: choose from %s",
				inspection.ErrInvalid, kind, name, strings.Join(known, ", "))
		}
	}
	return nil
}

// cardRun is one run of the benchmark.
type cardRun struct {
	CardConfig
	results *CardResults
	began   time.Time
	// idleMemory is the card's memory that was in use before the first contender started, in MiB.
	idleMemory int
}

// RunCard measures a node on a GPU, beside mosec, the network alone and the host alone. The contenders run one after
// the other, because they would otherwise share the card's memory. If a contender fails, the failure is noted in the
// results and the others still run.
func RunCard(ctx context.Context, c CardConfig) (*CardResults, error) {
	cases, err := c.selectedCases()
	if err != nil {
		return nil, err
	}
	r := &cardRun{CardConfig: c, results: newCardResults(c), began: time.Now()}
	r.idleMemory = r.queryCard(ctx, "memory.used")
	if err := errors.Join(os.MkdirAll(c.Out, 0o750), os.WriteFile(r.logFile(), nil, 0o600)); err != nil {
		return nil, err
	}
	// All workloads are prepared at once, because preparing one keeps only a few cores busy.
	workloads := make([]*cardWorkload, len(cases))
	errs := make([]error, len(cases))
	var work sync.WaitGroup
	r.progress("preparing the workloads")
	for i, of := range cases {
		work.Go(func() { workloads[i], errs[i] = newCardWorkload(ctx, c, of) })
	}
	work.Wait()
	for i, of := range cases {
		row := CardRow{Name: of.name, Title: of.title}
		switch {
		case errors.As(errs[i], new(notMeasuredError)):
			row.Notes = []string{"not measured: " + errs[i].Error()}
		case errs[i] != nil:
			row.Columns = []CardColumn{{Name: "preparation", Problem: errs[i].Error()}}
		default:
			row.Notes = []string{workloads[i].describe()}
			row.Columns = r.measureContenders(ctx, workloads[i])
			row.addRatios()
		}
		r.results.Rows = append(r.results.Rows, row)
		r.results.Took = time.Since(r.began).Round(time.Second).String()
		if err := errors.Join(r.results.Write(c.Out), ctx.Err()); err != nil {
			return r.results, err
		}
	}
	return r.results, nil
}

func (r *cardRun) progress(format string, args ...any) {
	r.logf("%4.0f s  %s", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...))
}

func (r *cardRun) measureContenders(ctx context.Context, w *cardWorkload) (columns []CardColumn) {
	for _, name := range CardContenders() {
		isMosec := name == floatMosec
		if !r.measures(name) || isMosec && r.Python == "" || ctx.Err() != nil {
			continue
		}
		column := CardColumn{Name: name}
		var err error
		if isMosec {
			err = r.measureMosec(ctx, w, &column)
		} else {
			err = r.measureNode(ctx, w, &column)
		}
		if err != nil {
			column.Problem = err.Error()
		}
		r.progress("%s, %s: %.1f frames/s %s", w.name, name, column.Rate, column.Problem)
		columns = append(columns, column)
	}
	return columns
}

// saturate measures a server's highest rate, and what the server uses at that rate. It fails unless every answer is
// right, and comes from a device whose ID begins with the given text.
func (r *cardRun) saturate(ctx context.Context, s target, device string, length time.Duration, c *CardColumn) error {
	var outcomes []loadgen.Outcome
	l, err := observe(ctx, s, length, func() (_ []loadgen.Outcome, err error) {
		outcomes, err = s.runClosedLoop(ctx, length)
		return outcomes, err
	})
	c.Rate = l.rate
	if l.report.P50 > length/4 { // So few batches ended within the run that counting them would be too coarse.
		c.Rate = float64(l.report.Good) / l.report.Length.Seconds()
	}
	c.Cores = l.cpu.Seconds() * c.Rate
	c.ClientCores = l.clientCPU.Seconds() * c.Rate
	if faults := (runResult{report: l.report, fallbackReasons: reasons(outcomes)}).voidReason(); faults != "" {
		return errors.Join(err, errors.New(faults))
	}
	for _, o := range outcomes {
		if !strings.HasPrefix(o.Device, device) {
			return errors.Join(err, fmt.Errorf("a frame ran on %s, and not on %s", o.Device, device))
		}
	}
	return err
}

// loneLatency returns the median latency, in ms, of frames that find the server idle. The rate is the server's highest.
func (r *cardRun) loneLatency(ctx context.Context, s target, rate float64) (float64, error) {
	frames := 21
	if r.Quick {
		frames = 1
	}
	gap := max(40*time.Millisecond, time.Duration(4*float64(time.Second)/rate))
	var schedule loadgen.Schedule
	for i := range frames {
		schedule = append(schedule, loadgen.Arrival{At: time.Duration(i) * gap, Stream: -1, FrameIndex: i})
	}
	s.resume()
	outcomes, err := s.runOpenLoop(ctx, schedule, ampleBudget)
	report := loadgen.NewReport(outcomes)
	if faults := (runResult{report: report, fallbackReasons: reasons(outcomes)}).voidReason(); faults != "" {
		return 0, errors.Join(err, errors.New("lone frames: "+faults))
	}
	return ms(report.P50), err
}

func (r *cardRun) logFile() string { return filepath.Join(r.Out, "gpu.log") }

// keepLog appends a server's log to the file beside the results.
func (r *cardRun) keepLog(title, text string) error {
	file, err := os.OpenFile(r.logFile(), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "##### %s\n%s\n", title, text)
	return errors.Join(err, file.Close())
}
