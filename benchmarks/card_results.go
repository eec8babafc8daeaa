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
	"text/tabwriter"
	"time"

	"github.com/assay-vision/assay/benchmarks/raw"
)

// CardResults contains the results of RunCard, and describes the machine.
type CardResults struct {
	Date      string    `json:"date"`
	Commit    string    `json:"commit"`
	Card      string    `json:"card"`
	Driver    string    `json:"driver"`
	Libraries string    `json:"nvidia_libraries"`
	CPU       string    `json:"cpu"`
	Cores     int       `json:"cores"`
	Runtime   string    `json:"onnxruntime"`
	Mosec     string    `json:"mosec"`
	Settings  []string  `json:"node_settings"`
	Unit      string    `json:"unit"`
	Took      string    `json:"took"`
	Quick     bool      `json:"quick"`
	Rows      []CardRow `json:"workloads"`
}

// CardRow contains the results of one workload.
type CardRow struct {
	Name    string       `json:"name"`
	Title   string       `json:"title"`
	Columns []CardColumn `json:"contenders"`
	Ratios  []Row        `json:"ratios"`
	Notes   []string     `json:"notes"`
}

// CardColumn contains the results of one contender on one workload. A figure that was not measured is 0 or nil.
type CardColumn struct {
	Name    string  `json:"name"`
	Setting string  `json:"setting,omitempty"`
	Rate    float64 `json:"frames_per_second"`
	Lone    float64 `json:"lone_frame_ms"`
	// Cores and ClientCores are the cores that the server and the load generator use at the highest rate.
	Cores       float64 `json:"cores"`
	ClientCores float64 `json:"client_cores"`
	CardMemory  int     `json:"card_memory_mib"`
	// NetworkRate is the frames per second of a node's network alone, according to the node's profile.
	NetworkRate float64  `json:"network_frames_per_second,omitempty"`
	Notes       []string `json:"notes,omitempty"`
	// Problem says why the contender failed. Its figures then enter no ratio.
	Problem string `json:"problem,omitempty"`
}

func (c *CardColumn) note(format string, args ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf(format, args...))
}

func newCardResults(c CardConfig) *CardResults {
	return &CardResults{
		Date:     time.Now().UTC().Format(time.RFC3339),
		Commit:   c.Commit,
		CPU:      hostCPU(),
		Cores:    cores(),
		Mosec:    c.Mosec,
		Settings: c.cardNodeSettings(),
		Unit:     c.Unit.String(),
		Quick:    c.Quick,
	}
}

// column returns a contender's results, which are all 0 if it failed or did not run.
func (r *CardRow) column(name string) CardColumn {
	if i := slices.IndexFunc(r.Columns, func(c CardColumn) bool { return c.Name == name && c.Problem == "" }); i >= 0 {
		return r.Columns[i]
	}
	return CardColumn{}
}

// addRatios compares the contenders that have results.
func (r *CardRow) addRatios() {
	ratio := func(what string, ours, theirs float64) {
		if ours > 0 && theirs > 0 {
			r.Ratios = append(r.Ratios, rowOf(r.Name, what, Bar{}, "", ours/theirs))
		}
	}
	node, mosec := r.column(floatNode), r.column(floatMosec)
	ratio("frames/s over mosec", node.Rate, mosec.Rate)
	ceiling := min(node.NetworkRate, r.column(hostAlone).Rate)
	ratio("frames/s over the slower of network and host alone", node.Rate, ceiling)
	ratio("lone latency over mosec's best", node.Lone, mosec.Lone)
}

// Err returns an error that lists every contender that failed.
func (r *CardResults) Err() error {
	var errs []error
	for _, row := range r.Rows {
		for _, c := range row.Columns {
			if c.Problem != "" {
				errs = append(errs, fmt.Errorf("%s, %s: %s", row.Name, c.Name, c.Problem))
			}
		}
	}
	return errors.Join(errs...)
}

// Tables writes the figures, the ratios and the machine as text.
func (r *CardResults) Tables(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "WORKLOAD\tCONTENDER\tFRAMES/S\tLONE MS\tCORES\tCLIENT\tCARD MIB\tSETTING")
	for _, row := range r.Rows {
		for _, c := range row.Columns {
			if c.Problem != "" {
				c.Setting = Failed
			}
			fmt.Fprintf(t, "%s\t%s\t%.1f\t%.1f\t%.1f\t%.1f\t%d\t%s\n",
				row.Name, c.Name, c.Rate, c.Lone, c.Cores, c.ClientCores, c.CardMemory, c.Setting)
			if c.NetworkRate > 0 {
				fmt.Fprintf(t, "%s\t%s, network alone\t%.1f\t\t\t\t\t\n", row.Name, c.Name, c.NetworkRate)
			}
		}
	}
	fmt.Fprintln(t, "\nWORKLOAD\tRATIO\tFIGURE")
	for _, row := range r.Rows {
		for _, ratio := range row.Ratios {
			fmt.Fprintf(t, "%s\t%s\t%.3f\n", row.Name, ratio.Case, ratio.Figure)
		}
	}
	fmt.Fprintf(t, "\n%s, driver %s; NVIDIA's libraries: %s\n", r.Card, r.Driver, r.Libraries)
	fmt.Fprintf(t, "%s, %d cores; ONNX Runtime %s; mosec %s\n", r.CPU, r.Cores, r.Runtime, r.Mosec)
	fmt.Fprintf(t, "commit %s, %s; each figure is one run of %s; took %s\n", r.Commit, r.Date, r.Unit, r.Took)
	fmt.Fprintf(t, "the nodes have the settings %q\n", r.Settings)
	if r.Quick {
		fmt.Fprintln(t, "This was a quick run. It shows that the benchmark works, and says nothing about speed.")
	}
	return t.Flush()
}

// Write saves the results in dir, as gpu.txt and gpu.json. The text has the notes below the tables.
func (r *CardResults) Write(dir string) error {
	r.Runtime = raw.Version()
	var text bytes.Buffer
	errText := r.Tables(&text)
	for _, row := range r.Rows {
		fmt.Fprintf(&text, "\n%s: %s\n", row.Name, row.Title)
		for _, note := range row.Notes {
			fmt.Fprintf(&text, "  %s\n", note)
		}
		for _, c := range row.Columns {
			if c.Problem != "" {
				fmt.Fprintf(&text, "  %s %s: %s\n", c.Name, Failed, c.Problem)
			}
			for _, note := range c.Notes {
				fmt.Fprintf(&text, "  %s: %s\n", c.Name, note)
			}
		}
	}
	data, errJSON := json.MarshalIndent(r, "", "  ")
	return errors.Join(errText, errJSON,
		os.WriteFile(filepath.Join(dir, "gpu.txt"), text.Bytes(), 0o600),
		os.WriteFile(filepath.Join(dir, "gpu.json"), data, 0o600),
	)
}
