package benchmarks

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
)

// These names identify the compared servers. Each server has a column in the results table.
const (
	ourColumn       = "ours"
	keepsNoneColumn = "ours, keeping no passed frame"
	floatColumn     = "ours with the float graph"
	bfloat16Column  = "ours with bfloat16 alone"
	beforeColumn    = "before"
	mosecColumn     = "mosec"
	ourGraphColumn  = "mosec with our graph"
	shortcutColumn  = "mosec with a cheaper filter"
)

const (
	// minPeerRounds is the number of rounds needed to decide whether a performance goal is met. Five rounds would be
	// too few to show a 10% difference.
	minPeerRounds = 16
	// maxWrongShare is the largest fraction of frames that may go without a correct answer. If a server exceeds it, the
	// workload is reported as failed.
	maxWrongShare = 0.01
)

// PeerColumn contains the measurements of one server on one workload, with one value for each round.
type PeerColumn struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"`
	Setting string `json:"setting,omitempty"` // the fastest of the settings tried
	// Tried lists each setting that was tried, with the frames per second that it reached.
	Tried   []string `json:"tried,omitempty"`
	Missing string   `json:"missing,omitempty"` // Missing explains why the server could not be measured.
	// Rates is the number of correct answers per second, with 16 requests in flight.
	Rates     []float64 `json:"frames_per_s"`
	CPU       []float64 `json:"cpu_ms_per_frame"`
	ClientCPU []float64 `json:"client_cpu_ms_per_frame"`
	// Overhead is the part of CPU that is spent outside the network.
	Overhead []float64 `json:"cpu_ms_outside_network,omitempty"`
	// InTime is the fraction of frames that were answered correctly by their deadline.
	InTime []float64 `json:"right_in_time,omitempty"`
	Memory int64     `json:"memory_bytes,omitempty"`
	// Frames is the total number of frames sent in the throughput runs.
	Frames  int `json:"frames"`
	Wrong   int `json:"wrong,omitempty"`   // frames that were judged incorrectly
	Refused int `json:"refused,omitempty"` // frames that were refused or lost
	// Late counts the runs in which the load generator fell behind its schedule.
	Late int `json:"late,omitempty"`
}

// record adds the result of one throughput run to the column.
func (c *PeerColumn) record(l observation) {
	c.Rates = append(c.Rates, l.rate)
	c.CPU = append(c.CPU, ms(l.cpu))
	c.ClientCPU = append(c.ClientCPU, ms(l.clientCPU))
	c.Frames += l.report.Frames
	c.Wrong += l.report.Wrong
	c.Refused += l.report.Frames - l.report.Judged
}

// PeerState is the outcome of a workload.
type PeerState string

// The possible outcomes of a workload.
const (
	PeerMet         PeerState = "met"
	PeerMissed      PeerState = GoalMissed
	PeerWorse       PeerState = Worse
	PeerFailed      PeerState = "FAILED"
	PeerNotJudged   PeerState = "too few rounds"
	PeerNotMeasured PeerState = "NOT MEASURED"
)

// PeerRow compares a node with the other servers on one workload.
type PeerRow struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	// Goal is the target for Assay's throughput divided by mosec's.
	Goal float64 `json:"goal,omitempty"`
	// KeepingBar is the minimum ratio of a node's throughput when it saves the images of passed frames to its
	// throughput when it does not.
	KeepingBar float64 `json:"keeping_bar,omitempty"`
	// OverheadBar is the highest acceptable ratio of a node's CPU time outside the network to that of the earlier commit.
	OverheadBar float64 `json:"overhead_bar,omitempty"`
	// BeforeBar is the lowest acceptable value of Assay's throughput divided by that of the earlier commit, where that
	// must be more than just no slower.
	BeforeBar float64 `json:"before_bar,omitempty"`
	// Guard is the lowest acceptable value of Assay's throughput divided by mosec's.
	Guard   float64      `json:"guard,omitempty"`
	State   PeerState    `json:"state"`
	Problem string       `json:"problem,omitempty"` // Problem explains why the workload failed or was skipped.
	Notes   []string     `json:"notes,omitempty"`
	Columns []PeerColumn `json:"columns"`
}

// column returns the column of that name, or an empty one.
func (r *PeerRow) column(name string) PeerColumn {
	hasName := func(c PeerColumn) bool { return c.Name == name }
	if i := slices.IndexFunc(r.Columns, hasName); i >= 0 {
		return r.Columns[i]
	}
	return PeerColumn{}
}

// ratios returns Assay's throughput divided by the named server's throughput, for each round.
func (r *PeerRow) ratios(name string) (out []float64) {
	ours := r.column(ourColumn).Rates
	other := r.column(name).Rates
	for i := range min(len(ours), len(other)) {
		out = append(out, ours[i]/other[i])
	}
	return out
}

// overhead compares the CPU time outside the network with that of the earlier commit.
func (r *PeerRow) overhead() Row {
	bar := Bar{Guard: r.OverheadBar, Goal: r.OverheadBar, AtMost: true}
	return ratioRow(r.Name, "", bar, r.column(ourColumn).Overhead, r.column(beforeColumn).Overhead, shareFloor)
}

// bfloat16 compares a node that has only the variant in bfloat16 with mosec.
func (r *PeerRow) bfloat16() Row {
	ours := r.column(bfloat16Column).Rates
	return ratioRow(r.Name, "", Bar{Guard: bfloat16Bar}, ours, r.column(mosecColumn).Rates, shareFloor)
}

// judge sets r.State by comparing the results with their limits. The argument err is the error from running the
// workload, if any.
func (r *PeerRow) judge(err error) {
	for _, name := range []string{ourColumn, mosecColumn} {
		if c := r.column(name); err == nil && float64(c.Wrong+c.Refused) > maxWrongShare*float64(c.Frames) {
			err = fmt.Errorf("of %d frames, %s judged %d wrong and refused or lost %d",
				c.Frames, name, c.Wrong, c.Refused)
		}
	}
	ratios := r.ratios(mosecColumn)
	guard := func(column string, limit float64) string {
		ours := r.column(ourColumn).Rates
		return ratioRow(r.Name, column, Bar{Guard: limit}, ours, r.column(column).Rates, shareFloor).State
	}
	before := guard(beforeColumn, max(r.BeforeBar, 1-tolerance))
	switch {
	case errors.As(err, &notMeasuredError{}):
		r.State = PeerNotMeasured
	case err != nil:
		r.State = PeerFailed
	case before == Worse, guard(mosecColumn, r.Guard) == Worse, guard(keepsNoneColumn, r.KeepingBar) == Worse,
		r.overhead().State == Worse, r.bfloat16().State == Worse:
		r.State = PeerWorse
	case r.overhead().State == GoalMissed:
		r.State = PeerMissed
	// If there are no mosec results to compare with, it is enough that Assay is no slower than its earlier build.
	case len(ratios) == 0 && before == Pass:
		r.State = PeerMet
	case len(ratios) < minPeerRounds:
		r.State = PeerNotJudged
	case spreadOf(ratios).Median >= r.Goal:
		r.State = PeerMet
	default:
		r.State = PeerMissed
	}
	if err != nil {
		r.Problem = err.Error()
	}
}

// ratioCell formats the median ratio of Assay's throughput to the named server's. It adds a confidence interval if
// there were enough rounds.
func (r *PeerRow) ratioCell(name string) string {
	ratios := r.ratios(name)
	cell := median("%.2f", ratios)
	if low, high, ok := medianInterval(ratios); ok {
		cell += fmt.Sprintf(" (%.2f to %.2f)", low, high)
	}
	return cell
}

// summary is the row's line of the summary table.
func (r *PeerRow) summary() string {
	cells := []string{
		r.Title,
		median("%.0f", r.column(ourColumn).Rates),
		median("%.0f", r.column(mosecColumn).Rates),
		r.ratioCell(mosecColumn),
		r.ratioCell(ourGraphColumn),
		Bar{}.format(r.Guard),
		Bar{}.format(r.Goal),
		r.ratioCell(beforeColumn),
		string(r.State),
	}
	return "| " + strings.Join(cells, " | ") + " |"
}

// median formats the median of values, or returns a dash if there are none.
func median(format string, values []float64) string {
	if len(values) == 0 {
		return "-"
	}
	return fmt.Sprintf(format, spreadOf(values).Median)
}

// details writes a Markdown table of each server's median results, followed by the notes. Table rows with no values are
// omitted.
func (r *PeerRow) details(w io.Writer) {
	fmt.Fprintf(w, "%s: %s\n\n", r.Name, r.Title)
	for _, line := range []struct {
		name string
		cell func(PeerColumn) string
	}{
		{"", func(c PeerColumn) string {
			return strings.TrimSpace(c.Name + " " + c.Version)
		}},
		{"---", func(PeerColumn) string { return "---" }},
		{fmt.Sprintf("frames/s, %d in flight", inFlight), func(c PeerColumn) string {
			return median("%.1f", c.Rates)
		}},
		{"ours / it, same round (90 % interval)", func(c PeerColumn) string {
			if c.Name == ourColumn {
				return "-"
			}
			return r.ratioCell(c.Name)
		}},
		{"server CPU, ms a frame", func(c PeerColumn) string {
			return median("%.2f", c.CPU)
		}},
		{"of that, outside the network", func(c PeerColumn) string {
			return median("%.2f", c.Overhead)
		}},
		{"client CPU, ms a frame", func(c PeerColumn) string {
			return median("%.2f", c.ClientCPU)
		}},
		{"frames: sent, wrong, refused or lost", func(c PeerColumn) string {
			return fmt.Sprintf("%d, %d, %d", c.Frames, c.Wrong, c.Refused)
		}},
		{
			fmt.Sprintf("right within %v, Poisson at %v of ours", peerBudget, peerLoad),
			func(c PeerColumn) string { return median("%.2f", c.InTime) },
		},
		{"memory after load, MB (PSS)", func(c PeerColumn) string {
			if c.Memory == 0 {
				return "-"
			}
			return fmt.Sprintf("%.0f", float64(c.Memory)/1e6)
		}},
	} {
		var cells []string
		for _, c := range r.Columns {
			cells = append(cells, line.cell(c))
		}
		if slices.ContainsFunc(cells, func(cell string) bool { return cell != "-" }) {
			fmt.Fprintf(w, "| %s | %s |\n", line.name, strings.Join(cells, " | "))
		}
	}
	fmt.Fprintln(w)
	for _, note := range r.allNotes() {
		fmt.Fprintln(w, "-", note)
	}
	fmt.Fprintln(w)
}

func (r *PeerRow) allNotes() []string {
	notes := slices.Clone(r.Notes)
	for _, c := range r.Columns {
		if c.Missing != "" {
			notes = append(notes, fmt.Sprintf("%s has no figures: %s", c.Name, c.Missing))
		}
		if c.Setting != "" {
			notes = append(notes, fmt.Sprintf("%s ran with %s", c.Name, c.Setting))
		}
		if len(c.Tried) > 0 {
			notes = append(notes, "its trial, in frames/s: "+strings.Join(c.Tried, "; "))
		}
		if c.Late > 0 {
			notes = append(notes,
				fmt.Sprintf("%s: in %d schedules the generator was late (p99 above 1 ms)", c.Name, c.Late))
		}
	}
	return notes
}

// PeerResults contains the results of comparing Assay with other inference servers (`make bench BENCH=peers`).
type PeerResults struct {
	Date        string    `json:"date"`
	Commit      string    `json:"commit"`
	Before      string    `json:"before,omitempty"`
	CPU         string    `json:"cpu"`
	Cores       int       `json:"cores"`
	Kernel      string    `json:"kernel"`
	Runtime     string    `json:"onnxruntime"`
	LoadAverage [2]string `json:"loadavg"`
	Rounds      int       `json:"rounds"`
	Unit        string    `json:"unit"`
	Took        string    `json:"took"`
	Rows        []PeerRow `json:"workloads"`

	began time.Time
	// only lists the workloads to run, if not all. Their names become part of the results file's name, so that a
	// partial run does not overwrite the results of a full one.
	only []string
}

func newPeerResults(c PeersConfig) *PeerResults {
	return &PeerResults{
		began:       time.Now(),
		only:        c.Only,
		Date:        time.Now().UTC().Format(time.RFC3339),
		Commit:      c.Commit,
		Before:      c.BeforeCommit,
		CPU:         hostCPU(),
		Cores:       cores(),
		Kernel:      firstLine("/proc/sys/kernel/osrelease"),
		LoadAverage: [2]string{firstLine("/proc/loadavg")},
		Rounds:      c.Rounds,
		Unit:        c.Unit.String(),
	}
}

func (r *PeerResults) add(row PeerRow) {
	// ONNX Runtime's version is known only once the library is loaded. It has been loaded if this row has any
	// measurements.
	if len(row.Columns) > 0 {
		r.Runtime = raw.Version()
	}
	r.Rows = append(r.Rows, row)
	r.LoadAverage[1] = firstLine("/proc/loadavg")
	r.Took = time.Since(r.began).Round(time.Second).String()
}

// Err returns an error that lists the workloads that regressed or failed, or nil if none did.
func (r *PeerResults) Err() error {
	var bad []string
	for _, row := range r.Rows {
		if row.State == PeerWorse || row.State == PeerFailed {
			bad = append(bad, fmt.Sprintf("%s %s", row.Name, row.State))
		}
	}
	if bad != nil {
		return errors.New(strings.Join(bad, ", "))
	}
	return nil
}

const peerMethod = `- the same for all: the frames, ONNX Runtime's version, scaled decoding, and the client on the same cores
- mosec tries ONNX Runtime and OpenVINO, each in its default precision, and runs the faster one
- each answer is checked against ONNX Runtime alone, and only right ones count
- against ours: it writes each verdict to disk before it answers, checksums each image, and keeps some; the peers write nothing
- for ours: it speaks gRPC to a client of this project, the peers HTTP to Go's; a peer cannot take frames in shared memory
`

// Report writes the details of each workload, and then the summary, as Markdown.
func (r *PeerResults) Report(w io.Writer) {
	for _, row := range r.Rows {
		if len(row.Columns) > 0 {
			row.details(w)
		}
	}
	fmt.Fprintf(w, "All workloads: medians of %d rounds, each turn %s; took %s\n\n%s\n",
		r.Rounds, r.Unit, r.Took, peerMethod)
	fmt.Fprintln(w, "| workload | Assay, frames/s | mosec, frames/s | ratio (90 % interval) "+
		"| if mosec gets our graph | guard | goal | over before | state |")
	fmt.Fprintln(w, "|---|---|---|---|---|---|---|---|---|")
	for _, row := range r.Rows {
		fmt.Fprintln(w, row.summary())
	}
	for _, row := range r.Rows {
		if len(row.ratios(shortcutColumn)) > 0 {
			fmt.Fprintf(w,
				"\n%s: the ratio is %s if mosec only approximates the model's resize filter, which moves its scores.\n",
				row.Name, row.ratioCell(shortcutColumn))
		}
		if len(row.ratios(keepsNoneColumn)) > 0 {
			fmt.Fprintf(w, "\n%s: %s of the frames/s of a node that keeps no passed frame; the guard is %.2f.\n",
				row.Name, row.ratioCell(keepsNoneColumn), row.KeepingBar)
		}
		if o := row.overhead(); o.N > 0 {
			fmt.Fprintf(
				w,
				"\n%s: the CPU time outside the network is %.2f of before, interval %.2f; the guard is %s.\n",
				row.Name,
				o.Figure,
				o.Interval,
				o.Guard,
			)
		}
		if b := row.bfloat16(); b.N > 0 {
			fmt.Fprintf(w, "\n%s: with bfloat16 alone, the ratio is %.2f; the guard is %s.\n",
				row.Name, b.Figure, b.Guard)
		}
		if row.BeforeBar > 0 {
			fmt.Fprintf(w, "\n%s: with VNNI, the guard over before is %.1f.\n", row.Name, row.BeforeBar)
		}
		if row.Problem != "" {
			fmt.Fprintf(w, "\n%s, %s: %s\n", row.Name, row.State, row.Problem)
		}
	}
}

// text writes the results in the text format that is committed to the repository. The output has a description of the
// machine, the report, and each round's values for benchstat.
func (r *PeerResults) text(w io.Writer) {
	fmt.Fprintf(w, "pkg: github.com/assay-vision/assay/benchmarks\ncpu: %s\n", r.CPU)
	fmt.Fprintf(w, "# %s, commit %s, ONNX Runtime %s, %d cores, kernel %s\n",
		r.Date, r.Commit, r.Runtime, r.Cores, r.Kernel)
	if r.Before != "" {
		fmt.Fprintf(w, "# before is %s\n", r.Before)
	}
	fmt.Fprintf(w, "# load average of the machine before %s, after %s\n#\n", r.LoadAverage[0], r.LoadAverage[1])
	var report bytes.Buffer
	r.Report(&report)
	for line := range strings.Lines(report.String()) {
		fmt.Fprintln(w, strings.TrimSpace("# "+line))
	}
	for _, row := range r.Rows {
		for _, c := range row.Columns {
			name := strings.NewReplacer(",", "", " ", "_").Replace(c.Name)
			for _, series := range []struct {
				unit   string
				values []float64
			}{{"frames/s", c.Rates}, {"cpu-ms/frame", c.CPU}, {"right-in-time", c.InTime}} {
				for _, v := range series.values {
					fmt.Fprintf(w, "BenchmarkPeers/%s/%s 1 %.6g %s\n", row.Name, name, v, series.unit)
				}
			}
		}
	}
}

// Write saves the results in dir as a text file and a JSON file. It returns the path of the text file.
func (r *PeerResults) Write(dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	name := append([]string{r.Date[:len(time.DateOnly)], fileName(r.CPU), "peers"}, r.only...)
	path := filepath.Join(dir, strings.Join(name, "-"))
	var text bytes.Buffer
	r.text(&text)
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return "", err
	}
	for ending, b := range map[string][]byte{".txt": text.Bytes(), ".json": append(data, '\n')} {
		if err := os.WriteFile(path+ending, b, 0o644); err != nil { //nolint:gosec // results are for everyone to read
			return "", err
		}
	}
	return path + ".txt", nil
}
