package cli_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli/bench"
	"github.com/assay-vision/assay/internal/cli/childnode"
)

// sweepIsShown runs a sweep against a node. Points may be void, and a load may not be borne: the machine is not the
// test's alone.
func sweepIsShown(t *testing.T, n *childnode.Node) {
	t.Helper()
	plot := filepath.Join(t.TempDir(), "plot.html")
	sweep := func(seconds float64) (out, errs string, status int) {
		return assay(
			t,
			nil,
			"--addr",
			n.GRPC,
			"--json",
			"bench",
			"--boards",
			"4",
			"--seconds",
			fmt.Sprint(seconds),
			"-r",
			"demo-board",
			"--sweep",
			"0.2,0.5",
			"--plot",
			plot,
		)
	}
	seconds := 0.5
	out, errs, status := sweep(seconds)
	// a busy machine judges no frame in that time
	for status == 1 && strings.Contains(errs, "give more --seconds") && seconds < 60 {
		seconds *= 4
		out, errs, status = sweep(seconds)
	}
	if status != 0 && status != 3 {
		t.Fatalf("sweep: exit status %d\n%s%s", status, out, errs)
	}
	var r bench.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if r.Capacity <= 0 || len(r.Points) != 2 || r.Points[1].Offered != 0.5*r.Capacity {
		t.Errorf("got %+v, want a capacity and a point at 0.2 and 0.5 of it", r)
	}
	if r.Pattern != "poisson" {
		t.Errorf("pattern %q, want poisson where none is named", r.Pattern)
	}
	page, err := os.ReadFile(plot)
	if err != nil || !strings.Contains(string(page), "demo-board") {
		t.Errorf("the plot: %v\n%s", err, page)
	}
}

// patternIsSent runs one rate by a pattern against a node.
func patternIsSent(t *testing.T, n *childnode.Node) {
	t.Helper()
	args := []string{
		"--addr",
		n.GRPC,
		"bench",
		"--boards",
		"4",
		"--seconds",
		"1",
		"-r",
		"demo-board",
		"--streams",
		"3",
		"--rate",
		"12",
		"--pattern",
		"together",
	}
	out, errs, status := assay(t, nil, append([]string{"--json"}, args...)...)
	if status != 0 && status != 3 {
		t.Fatalf("pattern: exit status %d\n%s%s", status, out, errs)
	}
	var r bench.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if r.Pattern != "together" || r.Capacity != 0 || len(r.Points) != 1 || r.Points[0].Frames != 12 ||
		r.Points[0].Offered != 12 {
		t.Errorf("got %+v, want one point of 12 frames: 4 of each of 3 cameras", r)
	}
	out, errs, status = assay(t, nil, args...)
	if status != 0 && status != 3 {
		t.Fatalf("pattern: exit status %d\n%s%s", status, out, errs)
	}
	contains(t, out, "3 cameras, recipe demo-board", "all cameras triggered at once")
}
