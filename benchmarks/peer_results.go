package benchmarks

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
)

// PeerColumn is what was measured of one server, a value for each round.
type PeerColumn struct {
	Name    string    `json:"name"`
	Setting string    `json:"setting,omitempty"` // the best of the sweep
	Missing string    `json:"missing,omitempty"` // why there are no figures
	Rates   []float64 `json:"frames_per_s"`      // right answers, with 16 images in flight
	Scaled  []float64 `json:"frames_per_s_scaled,omitempty"`
	CPU     []float64 `json:"cpu_ms_per_frame"`
	InTime  []float64 `json:"right_in_time"` // share of all images of a schedule
	Memory  int64     `json:"memory_bytes"`
	Wrong   int       `json:"wrong,omitempty"` // answered wrong or never, with 16 in flight
	Late    int       `json:"late,omitempty"`  // schedules that the generator itself was late with
}

// PeerResults is a node beside its peers.
type PeerResults struct {
	Date        string       `json:"date"`
	Commit      string       `json:"commit"`
	CPU         string       `json:"cpu"`
	Cores       int          `json:"cores"`
	Kernel      string       `json:"kernel"`
	Runtime     string       `json:"onnxruntime"`
	LoadAverage [2]string    `json:"loadavg"`
	Rounds      int          `json:"rounds"`
	Unit        string       `json:"unit"`
	Took        string       `json:"took"`
	ImageBytes  int          `json:"image_bytes"` // mean
	Columns     []PeerColumn `json:"columns"`
	began       time.Time
}

func newPeerResults(c PeersConfig, w *steelWorkload) *PeerResults {
	r := &PeerResults{
		began:   time.Now(),
		Date:    time.Now().UTC().Format(time.RFC3339),
		CPU:     hostCPU(),
		Cores:   cores(),
		Kernel:  firstLine("/proc/sys/kernel/osrelease"),
		Runtime: raw.Version(),
		Rounds:  c.Rounds,
		Unit:    c.Unit.String(),
	}
	r.LoadAverage[0] = firstLine("/proc/loadavg")
	for _, jpeg := range w.jpegs {
		r.ImageBytes += len(jpeg) / len(w.jpegs)
	}
	return r
}

func (r *PeerResults) finish() {
	r.LoadAverage[1], r.Took = firstLine("/proc/loadavg"), time.Since(r.began).Round(time.Second).String()
}

// ratios divides the node's values by a peer's, round by round.
func ratios(ours, it []float64) (out []float64) {
	for i := range min(len(ours), len(it)) {
		out = append(out, ours[i]/it[i])
	}
	return out
}

// Table writes the medians of all rounds as Markdown.
func (r *PeerResults) Table(w io.Writer) {
	ours := r.Columns[0]
	rows := []struct {
		name string
		cell func(PeerColumn) string
	}{
		{"", func(c PeerColumn) string { return c.Name }},
		{"---", func(PeerColumn) string { return "---" }},
		{fmt.Sprintf("frames/s, %d in flight", inFlight), func(c PeerColumn) string {
			return median("%.0f", c.Rates)
		}},
		{"ours / it, same round", func(c PeerColumn) string {
			return median("%.2f", ratios(ours.Rates, c.Rates))
		}},
		{"its 90 % confidence interval", func(c PeerColumn) string {
			low, high, ok := medianInterval(ratios(ours.Rates, c.Rates))
			if !ok || c.Name == ours.Name {
				return "-"
			}
			return fmt.Sprintf("%.2f to %.2f", low, high)
		}},
		{
			"ours / it, it with scaled decoding too",
			func(c PeerColumn) string {
				return median("%.2f", ratios(ours.Rates, c.Scaled))
			},
		},
		{"server CPU, ms a frame", func(c PeerColumn) string {
			return median("%.1f", c.CPU)
		}},
		{
			fmt.Sprintf("right within %v, Poisson at %v of ours", peerBudget, peerLoad),
			func(c PeerColumn) string { return median("%.2f", c.InTime) },
		},
		{"memory under load, MB (PSS)", func(c PeerColumn) string {
			if c.Memory == 0 {
				return "-"
			}
			return fmt.Sprintf("%.0f", float64(c.Memory)/1e6)
		}},
	}
	for _, row := range rows {
		fmt.Fprintf(w, "| %s |", row.name)
		for _, c := range r.Columns {
			fmt.Fprintf(w, " %s |", row.cell(c))
		}
		fmt.Fprintln(w)
	}
}

// median is the median of what rounds gave, or a dash.
func median(format string, values []float64) string {
	if len(values) == 0 {
		return "-"
	}
	return fmt.Sprintf(format, spreadOf(values).Median)
}

// Notes says what is fair and what is not, and what went wrong.
func (r *PeerResults) Notes() (notes []string) {
	for _, c := range r.Columns {
		if c.Missing != "" {
			notes = append(notes, fmt.Sprintf("%s has no figures: %s", c.Name, c.Missing))
		}
		if c.Setting != "" {
			notes = append(notes, fmt.Sprintf("%s ran with %s, the best of those that were tried", c.Name, c.Setting))
		}
		if c.Wrong > 0 {
			notes = append(
				notes,
				fmt.Sprintf("%s: %d images were answered wrong or never; they do not count", c.Name, c.Wrong),
			)
		}
		if c.Late > 0 {
			notes = append(
				notes,
				fmt.Sprintf(
					"%s: in %d of %d schedules the generator itself was late (p99 above 1 ms)",
					c.Name,
					c.Late,
					r.Rounds,
				),
			)
		}
	}
	return append(
		notes,
		fmt.Sprintf(
			"the same for all: the graph, which is the faster one of the model's two, "+
				"ONNX Runtime %s on one thread a run, grey JPEGs of 640x640 px and %d kB, loopback TCP, "+
				"the client on the same %d cores",
			r.Runtime,
			r.ImageBytes/1000,
			r.Cores,
		),
		"against ours: it writes each verdict to disk before it answers, and the peers write nothing (ours, "+
			"not recording, shows what that costs)",
		"for ours: it speaks gRPC to a client of this project, the peers HTTP to Go's; "+
			"each peer's CPU includes its HTTP server, and so does ours",
		"for ours: it decodes at a quarter of the size; the line with scaled decoding lets the peers do the same "+
			"(cv2.IMREAD_REDUCED_GRAYSCALE_4)",
		"for the peers: an image whose deadline is over before one of 16 connections is free is not sent, "+
			"so no queue grows without end in them",
	)
}

// Text writes what is kept in the repository: the machine, the table, the notes, and each round's values for benchstat.
func (r *PeerResults) Text(w io.Writer) {
	fmt.Fprintf(w, "pkg: github.com/assay-vision/assay/benchmarks\ncpu: %s\n", r.CPU)
	fmt.Fprintf(
		w,
		"# %s, commit %s, ONNX Runtime %s, %d cores, kernel %s\n",
		r.Date,
		r.Commit,
		r.Runtime,
		r.Cores,
		r.Kernel,
	)
	fmt.Fprintf(
		w,
		"# load average of the machine before %s, after %s\n# medians of %d rounds, each run %s; took %s\n",
		r.LoadAverage[0],
		r.LoadAverage[1],
		r.Rounds,
		r.Unit,
		r.Took,
	)
	var table bytes.Buffer
	r.Table(&table)
	for line := range strings.Lines(table.String()) {
		fmt.Fprint(w, "# ", line)
	}
	for _, note := range r.Notes() {
		fmt.Fprintln(w, "# -", strings.ReplaceAll(note, "\n", "\n#   "))
	}
	for _, c := range r.Columns {
		name := strings.ReplaceAll(strings.ReplaceAll(c.Name, ",", ""), " ", "_")
		for _, series := range []struct {
			unit   string
			values []float64
		}{{"frames/s", c.Rates}, {"frames/s-scaled", c.Scaled}, {"cpu-ms/frame", c.CPU}, {"right-in-time", c.InTime}} {
			for _, v := range series.values {
				fmt.Fprintf(w, "BenchmarkPeers/%s 1 %.6g %s\n", name, v, series.unit)
			}
		}
	}
}

// Write writes the text and the JSON into dir and returns the text's path.
func (r *PeerResults) Write(dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	path := filepath.Join(dir, r.Date[:len("2006-01-02")]+"-"+fileName(r.CPU)+"-peers")
	var text bytes.Buffer
	r.Text(&text)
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
