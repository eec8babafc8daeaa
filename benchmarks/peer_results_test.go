package benchmarks

import (
	"errors"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/loadgen"
)

func TestParseCandidatesReadsWhatMosecAnswers(t *testing.T) {
	labels := []string{"a", "b"}
	want := []inspection.Candidate{{Class: "b", Score: 0.5, Box: inspection.Box{X1: 1, Y1: 2, X2: 3, Y2: 4}}}
	got, err := parseCandidates([]byte("[1.0, 0.5, 1, 2, 3, 4]"), labels)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for _, answer := range []string{"", `{"error":"no"}`, "[1,0.5]", "[2,0.5,1,2,3,4]"} {
		if got, err := parseCandidates([]byte(answer), labels); err == nil {
			t.Errorf("%s was read as %v", answer, got)
		}
	}
}

func TestReferenceAcceptsOnlyWhatAGraphFinds(t *testing.T) {
	type list = []inspection.Candidate
	at := func(class string, score, x float64) inspection.Candidate {
		return inspection.Candidate{Class: class, Score: score, Box: inspection.Box{X1: x, X2: x + 100, Y2: 100}}
	}
	cup := at("cup", 0.8, 0)
	spoon := at("spoon", 0.4, 200)
	found := [][]list{{{cup, spoon, at("fork", 0.12, 0)}}, {{at("cup", 0.6, 0)}}}
	for name, c := range map[string]struct {
		answer list
		// boxes is true if the answer should be accepted when all boxes are compared. bestOnly is true if it should be
		// accepted when only the best class is compared.
		boxes, bestOnly bool
	}{
		"near, without the faint one": {list{spoon, at("cup", 0.78, 5)}, true, true},
		"the other graph's":           {list{at("cup", 0.6, 0)}, true, true},
		"one is missing":              {list{cup}, false, true},
		"not suppressed":              {list{cup, cup, spoon}, false, true},
		"elsewhere":                   {list{at("cup", 0.8, 30), spoon}, false, true},
		"another score":               {list{at("cup", 0.9, 0), spoon}, false, false},
		"another class":               {list{at("bowl", 0.8, 0), spoon}, false, false},
		"nothing":                     {nil, false, false},
	} {
		boxes := reference{found: found, reportAt: 0.1, detects: true}.accepts(0, c.answer)
		bestOnly := reference{found: found, reportAt: 0.1}.accepts(0, c.answer)
		if boxes != c.boxes || bestOnly != c.bestOnly {
			t.Errorf("%s: got %v and %v, want %v and %v", name, boxes, bestOnly, c.boxes, c.bestOnly)
		}
	}
}

// measuredRow returns a benchmark result in which Assay reaches 150 frames/s and the competing server, mosec, reaches
// 100. The argument `refused` is how many of its 100 frames mosec refuses in each round.
func measuredRow(bar float64, rounds, refused int) PeerRow {
	ours := PeerColumn{Name: ourColumn}
	mosec := PeerColumn{Name: mosecColumn}
	for range rounds {
		ours.record(observation{rate: 150, report: loadgen.Report{Frames: 150, Judged: 150}})
		mosec.record(observation{rate: 100, report: loadgen.Report{Frames: 100, Answered: 100, Judged: 100 - refused}})
	}
	return PeerRow{Name: "w", Title: "work", Goal: bar, Columns: []PeerColumn{ours, mosec}}
}

func TestPeerRowsAreJudgedByTheirBar(t *testing.T) {
	beside := func(before float64) PeerRow {
		row := measuredRow(1, 16, 0)
		row.Columns = append(row.Columns, PeerColumn{Name: beforeColumn, Rates: slices.Repeat([]float64{before}, 16)})
		return row
	}
	outside := func(ms float64) PeerRow {
		row := beside(150)
		row.OverheadBar = 0.7
		row.Columns[0].Overhead = slices.Repeat([]float64{ms}, 16)
		row.Columns[2].Overhead = slices.Repeat([]float64{100}, 16)
		return row
	}
	guarded := measuredRow(1, 16, 0)
	guarded.Guard = 1.51
	for name, c := range map[string]struct {
		row   PeerRow
		err   error
		want  PeerState
		fails bool
	}{
		"at the bar":      {measuredRow(1.5, 16, 0), nil, PeerMet, false},
		"below":           {measuredRow(1.51, 16, 0), nil, PeerMissed, false},
		"near before":     {beside(157), nil, PeerMet, false},
		"behind before":   {beside(159), nil, PeerWorse, true},
		"below its guard": {guarded, nil, PeerWorse, true},
		"little overhead": {outside(69), nil, PeerMet, false},
		"much overhead":   {outside(71), nil, PeerWorse, true},
		"few rounds":      {measuredRow(1.51, 15, 0), nil, PeerNotJudged, false},
		"frames refused":  {measuredRow(1, 16, 2), nil, PeerFailed, true},
		"an error":        {measuredRow(1, 16, 0), errors.New("it ended"), PeerFailed, true},
		"no graph":        {PeerRow{}, notMeasuredError{"no graph"}, PeerNotMeasured, false},
	} {
		c.row.judge(c.err)
		results := PeerResults{Rows: []PeerRow{c.row}}
		if c.row.State != c.want || (results.Err() != nil) != c.fails {
			t.Errorf("%s: got %q and %v, want %q", name, c.row.State, results.Err(), c.want)
		}
	}
}

func TestPeerResultsHaveSummaryAndMissingPeers(t *testing.T) {
	row := measuredRow(1.2, 16, 0)
	row.Columns = append(row.Columns, PeerColumn{Name: ourGraphColumn, Rates: []float64{120}},
		PeerColumn{Name: "gone", Missing: "no such package"})
	row.judge(nil)
	results := PeerResults{Date: "2026-01-02T00:00:00Z", CPU: "Some CPU", Rows: []PeerRow{row}}
	path, err := results.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	for _, want := range []string{
		"| work | 150 | 100 | 1.50 (1.50 to 1.50) | 1.25 | - | >= 1.2 | - | met |",
		"gone has no figures: no such package",
		"BenchmarkPeers/w/mosec 1 100 frames/s",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q: %v\n%s", path, want, err, text)
		}
	}
}

func TestRunPeersSaysWhatItDoesNotMeasure(t *testing.T) {
	c := PeersConfig{
		Rounds: 1,
		Unit:   time.Second,
		Dir:    t.TempDir(),
		Out:    t.TempDir(),
		Only:   []string{"yolox"},
	}
	if _, err := RunPeers(t.Context(), c); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("an unknown workload gave %v", err)
	}
	c.Only = []string{"yolox-jpeg"}
	results, err := RunPeers(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	var report strings.Builder
	results.Report(&report)
	if want := "NOT MEASURED: the graph is not in $INSPECTION_DATA"; !strings.Contains(report.String(), want) {
		t.Errorf("the report lacks %q:\n%s", want, &report)
	}
}
