package delivery_test

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/report/partdetails"
	"github.com/assay-vision/assay/internal/sim/mosquitto"
	"github.com/assay-vision/assay/internal/store/pgtest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var site = partdetails.Site{PageURL: func() string { return "https://aoi.plant/" }}

func defect(class string, severity int, score float64) inspection.Defect {
	return inspection.Defect{Class: class, Code: "E-" + class, Severity: severity, Score: score, Region: "U1"}
}

// failEntry returns a FAIL frame that reports the given defects. Its lot is "LOT".
func failEntry(serial string, defects ...inspection.Defect) inspection.Entry {
	e := entry(inspection.Frame{Serial: serial, Lot: "LOT", View: "top"}, inspection.Fail)
	e.Image = inspection.ImageInfo{Size: 1, XXH128: fmt.Sprintf("%032x", e.Key.Seq)}
	e.Judgement.Reason = inspection.ReasonDefect
	for i, d := range defects {
		d.ID = i + 1
		d.Called = true
		d.Verdict = inspection.Fail
		d.Box = inspection.Box{X1: float64(10 * i), X2: float64(10*i + 5), Y2: 5}
		e.Judgement.Defects = append(e.Judgement.Defects, d)
	}
	return e
}

func detailsOf(t *testing.T, r partdetails.Reader, key inspection.FrameKey) *assayv1.PartDetails {
	t.Helper()
	run, err := r.Store.GetRun(t.Context(), key.ID())
	must(t, err)
	messages, err := r.Messages(t.Context(), run)
	must(t, err)
	return messages[0].GetDetails()
}

func expectDefects(t *testing.T, d *assayv1.PartDetails, want ...string) {
	t.Helper()
	var got []string
	for _, m := range d.GetDefects() {
		decision := strings.TrimPrefix(m.GetDecision().String(), "DISPOSITION_KIND_")
		got = append(got, fmt.Sprint(m.GetClass(), " ", m.GetRun(), " ", decision))
	}
	if !slices.Equal(got, want) || int(d.GetDefectCount()) != len(want) || d.GetTruncated() {
		t.Errorf("got %q in %v, want %q", got, d, want)
	}
}

func TestDetailsHideTheDefectsOfAForbiddenLine(t *testing.T) {
	s := open(t, t.TempDir())
	commit(t, s, failEntry("A", defect("short", 3, 0.8)))
	twin := failEntry("A", defect("dust", 1, 0.9))
	twin.Key.Line = "L2"
	twin.Frame.Key = twin.Key
	key := commit(t, s, twin)
	r := partdetails.Reader{Store: s}
	expectDefects(t, detailsOf(t, r, key), "short 1 UNSPECIFIED", "dust 1 UNSPECIFIED")
	r.MayRead = func(_ context.Context, line string) bool { return line == "L2" }
	if d := detailsOf(t, r, key); len(d.GetDefects()) != 1 || !d.GetTruncated() {
		t.Errorf("got %v, want only the defect on L2, and the list marked as incomplete", d)
	}
}

func TestDetailsExplainTheVerdict(t *testing.T) {
	testDetailsExplainTheVerdict(t, open(t, t.TempDir()))
}

func TestIntegrationDetailsExplainTheVerdict(t *testing.T) {
	testDetailsExplainTheVerdict(t, openShared(t, pgtest.Database(t), "a"))
}

func testDetailsExplainTheVerdict(t *testing.T, s delivery.SQLStore) {
	r := partdetails.Reader{Site: site, Store: s}
	decide := func(key inspection.FrameKey, d inspection.Disposition) {
		d.ID = string(d.Kind)
		d.Operator = "li"
		_, err := s.Dispose(t.Context(), key.ID(), d)
		must(t, err)
	}
	e := failEntry("A 1+", defect("dust", 1, 0.9), defect("short", 3, 0.8), defect("open", 3, 0.7))
	e.Frame.RunID = "first"
	first := commit(t, s, e)
	d := detailsOf(t, r, first)
	expectDefects(t, d, "short 1 UNSPECIFIED", "open 1 UNSPECIFIED", "dust 1 UNSPECIFIED")
	frames := []inspection.Result{{Judgements: []inspection.Judgement{*e.Judgement}}}
	plc := inspection.SummarizePart(frames, nil, func(inspection.RecipeRef) *inspection.Recipe { return nil })
	if plc.Code != d.GetDefects()[0].GetCode() {
		t.Errorf("the PLC's worst defect is %s, the message's %v", plc.Code, d.GetDefects()[0])
	}
	if want := "https://aoi.plant/#results?id=" + string(first.ID()) + "&serial=A%201%2B"; d.GetLink() != want {
		t.Errorf("got the link %s, want %s", d.GetLink(), want)
	}

	decide(first, inspection.Disposition{Kind: inspection.FalseCall, DefectID: 2})
	decide(first, inspection.Disposition{Kind: inspection.RealDefect, DefectID: 3})
	decide(first, inspection.Disposition{Kind: inspection.Escape, Class: "spur"})
	expectDefects(t, detailsOf(t, r, first), "spur 1 ESCAPE", "open 1 REAL", "dust 1 UNSPECIFIED", "short 1 FALSE_CALL")

	again := commit(t, s, entry(inspection.Frame{Serial: "A 1+", View: "top", RunID: "second"}, inspection.Pass))
	expectDefects(t, detailsOf(t, r, again), "spur 1 ESCAPE", "open 1 REAL", "dust 1 UNSPECIFIED")

	cleared := commit(t, s, failEntry("B", defect("dust", 1, 0.9)))
	decide(cleared, inspection.Disposition{Kind: inspection.JudgedGood})
	expectDefects(t, detailsOf(t, r, cleared), "dust 1 FALSE_CALL")

	rejected := commit(t, s, lotEntry("", "LOT"))
	decide(rejected, inspection.Disposition{Kind: inspection.JudgedBad})
	d = detailsOf(t, r, rejected)
	if len(d.GetCauses()) != 1 || d.GetCauses()[0].GetEffective().GetSource() != assayv1.Source_SOURCE_OPERATOR ||
		!strings.HasSuffix(d.GetLink(), "#results?id="+string(rejected.ID())) {
		t.Errorf("got %v, want the operator as the cause, and a link without a serial", d)
	}

	coded := lotEntry("C", "LOT")
	coded.Judgement.Codes = []inspection.CodeReading{{Tool: "code", Region: "label", Text: "C"}}
	if d = detailsOf(t, r, commit(t, s, coded)); len(d.GetCodes()) != 1 || d.GetCodes()[0].GetText() != "C" {
		t.Errorf("got %v, want the code of a part that passed", d)
	}
}

func TestDetailsAreBoundedInBytes(t *testing.T) {
	s := open(t, t.TempDir())
	// Use the worst case for size: JSON escapes each "<" as six bytes.
	long := strings.Repeat("<", inspection.MaxName)
	var defects []inspection.Defect
	for i := range 300 {
		defects = append(defects, inspection.Defect{Class: long, Code: long, Region: long, Score: float64(i) / 300})
	}
	e := failEntry(long, defects...)
	e.Frame.View = long
	e.Judgement.Detail = long + long
	for i := range 20 {
		code := inspection.CodeReading{Tool: fmt.Sprint(i), Region: long, Text: strings.Repeat(long, 8)}
		e.Judgement.Codes = append(e.Judgement.Codes, code)
		values := []inspection.Value{{Name: long, Unit: long, Text: code.Text}}
		e.Judgement.Regions = append(e.Judgement.Regions, inspection.RegionResult{Name: long, Values: values})
	}
	folder := tempFolder(t)
	folder.Format = "ndjson"
	run(t, s, folder)
	commit(t, s, e)
	line := take(t, folder, "LOT.ndjson")
	var p assayv1.Part
	must(t, protojson.Unmarshal(line, &p))
	if _, details, _ := bytes.Cut(line, []byte(`"details":`)); len(details) > 48<<10 {
		t.Errorf("the details have %d bytes", len(details))
	}
	d := p.GetDetails()
	if !d.GetTruncated() || d.GetDefectCount() != 300 || d.GetCodeCount() != 20 || d.GetValueCount() != 20 ||
		len(d.GetDefects()) == 0 || len(d.GetCauses()) == 0 || len(d.GetCodes()) == 0 || len(d.GetValues()) == 0 {
		t.Fatalf("got %v, want a marked cut, the full counts, and an entry in each list", d)
	}
	if got := d.GetDefects()[0].GetScore(); got != defects[299].Score {
		t.Errorf("the first defect has the score %v, want the highest", got)
	}
}

func TestCSVListsValuesOutsideTheirLimitsFirst(t *testing.T) {
	s := open(t, t.TempDir())
	folder := tempFolder(t)
	run(t, s, folder)
	e := failEntry("A")
	e.Judgement.Regions = []inspection.RegionResult{
		{Name: "label", Values: []inspection.Value{{Name: "date", Text: "0612"}}},
		{Name: "bore", Values: []inspection.Value{{Name: "gap", Number: new(0.0), Unit: "mm", Min: new(0.5)}}},
	}
	e.Judgement.Defects = []inspection.Defect{{ID: 1, Class: inspection.ClassBelowLimit, Region: "bore", Called: true}}
	e.Judgement.Defects[0].Value = &e.Judgement.Regions[1].Values[0]
	commit(t, s, e)
	const want = ",2,top|top,bore|label,gap|date,0|,mm|,0.5|,|,|0612,gap,0,mm,0.5,,,true,VERDICT,PART_DEFECTIVE\r\n"
	if got := string(take(t, folder, "LOT.csv")); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}

func TestCSVHasTheDetails(t *testing.T) {
	s := open(t, t.TempDir())
	folder := tempFolder(t)
	run(t, s, folder)
	key := commit(t, s, failEntry("A", defect("dust", 1, 0.9), defect("a|b", 3, 0.75)))
	rows, err := csv.NewReader(bytes.NewReader(take(t, folder, "LOT.csv"))).ReadAll()
	must(t, err)
	for column, want := range map[string]string{
		"defect_count":    "2",
		"defect_class":    "a/b|dust",
		"defect_code":     "E-a/b|E-dust",
		"defect_score":    "0.75|0.9",
		"defect_region":   "U1|U1",
		"defect_view":     "top|top",
		"defect_decision": "|",
		"cause_source":    "model",
		"truncated":       "false",
		"link":            "https://aoi.plant/#results?id=" + string(key.ID()) + "&serial=A",
	} {
		if got := rows[1][slices.Index(rows[0], column)]; got != want {
			t.Errorf("%s is %q, want %q", column, got, want)
		}
	}
}

// faultyStore injects errors into GetAll. The first call fails, and frames with the serial "GONE" are never found.
type faultyStore struct {
	delivery.SQLStore
	hasFailed atomic.Bool
}

func (s *faultyStore) GetAll(
	ctx context.Context,
	ids []inspection.ResultID,
) (map[inspection.ResultID]*inspection.Result, error) {
	if !s.hasFailed.Swap(true) {
		return nil, errors.New("the database is away")
	}
	found, err := s.Store.GetAll(ctx, ids)
	maps.DeleteFunc(found, func(_ inspection.ResultID, r *inspection.Result) bool { return r.Frame.Serial == "GONE" })
	return found, err
}

// testMessagesHaveDetails checks the message bodies that a destination receives. The errors injected by faultyStore
// must not block delivery.
func testMessagesHaveDetails(t *testing.T, d destination.Destination, bodies <-chan []byte) {
	s := &faultyStore{SQLStore: open(t, t.TempDir())}
	run(t, s, d)
	receive := func(serial string) *assayv1.PartDetails {
		commit(t, s.SQLStore, failEntry(serial, defect("dust", 1, 0.9)))
		var p assayv1.Part
		for p.GetSerial() != serial { // Skip messages about earlier parts, which may be delivered twice.
			must(t, protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(next(t, bodies), &p))
		}
		return p.GetDetails()
	}
	got := receive("A")
	expectDefects(t, got, "dust 1 UNSPECIFIED")
	if len(got.GetCauses()) != 1 || !strings.HasPrefix(got.GetLink(), "https://aoi.plant/#results?") {
		t.Errorf("got %v, want the cause and the link", got)
	}
	if got = receive("GONE"); !got.GetTruncated() {
		t.Errorf("got %v for a deleted frame, want a marked cut", got)
	}
}

func TestWebhookHasTheDetails(t *testing.T) {
	bodies := make(chan []byte, 100)
	srv := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			bodies <- body
		}
	}))
	t.Cleanup(srv.Close)
	testMessagesHaveDetails(
		t,
		destination.Webhook{Subscription: subscription(), URL: srv.URL, Secrets: secrets},
		bodies,
	)
}

func TestIntegrationMQTTHasTheDetails(t *testing.T) {
	b, d := startMosquitto(t)
	bodies := make(chan []byte, 100)
	stop, err := mosquitto.Subscribe(t.Context(), b.URL(), "assay/+/+/part", func(_ string, payload []byte) {
		bodies <- bytes.Clone(payload)
	})
	must(t, err)
	t.Cleanup(stop)
	testMessagesHaveDetails(t, d, bodies)
}

// countingStore counts the frames that are loaded with GetAll (read), and the frames that are checked with
// WithToolsOrDispositions (asked).
type countingStore struct {
	delivery.SQLStore
	read, asked int
}

func (s *countingStore) GetAll(
	ctx context.Context,
	ids []inspection.ResultID,
) (map[inspection.ResultID]*inspection.Result, error) {
	s.read += len(ids)
	return s.Store.GetAll(ctx, ids)
}

func (s *countingStore) WithToolsOrDispositions(
	ctx context.Context,
	ids []inspection.ResultID,
) (map[inspection.ResultID]bool, error) {
	s.asked += len(ids)
	return s.Store.WithToolsOrDispositions(ctx, ids)
}

func TestDetailsOfAPassReadNoFrame(t *testing.T) {
	s := &countingStore{SQLStore: open(t, t.TempDir())}
	r := partdetails.Reader{Store: s}
	r.Recipe = func(string) *inspection.Recipe { return &inspection.Recipe{Revision: 7} }
	pass := func(serial, view string) inspection.Entry {
		e := entry(inspection.Frame{Serial: serial, View: view, RunID: serial}, inspection.Pass)
		e.Judgement.Recipe = inspection.RecipeRef{Name: "pcb", Revision: 7}
		return e
	}
	detailsOf(t, r, commit(t, s.SQLStore, pass("A", "top")))
	if s.read+s.asked > 0 {
		t.Errorf("one frame: %d were read and %d asked about, want none", s.read, s.asked)
	}
	detailsOf(t, r, commit(t, s.SQLStore, pass("B", "top"), pass("B", "bottom")))
	if s.read > 0 || s.asked != 2 {
		t.Errorf("two frames: %d were read and %d asked about, want 0 and 2", s.read, s.asked)
	}
}
