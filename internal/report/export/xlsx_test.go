package export

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"github.com/assay-vision/assay/inspection"
)

func TestTableBeyondASheetIsRefusedBeforeItsFirstByte(t *testing.T) {
	var out bytes.Buffer
	_, err := writeTable(&out, "xlsx", func(write func(ownFields) error) error {
		for range maxSheetRows + 1 {
			if err := write(ownFields{}); err != nil {
				return err
			}
		}
		return nil
	})
	if !errors.Is(err, inspection.ErrInvalid) || out.Len() > 0 {
		t.Errorf("got %v after %d bytes", err, out.Len())
	}
}

func TestOwnFieldsStayTextInEveryTable(t *testing.T) {
	const fields = `{"cavity":"=1+1","note":"<b>\n007"}`
	r := inspection.Result{
		Frame:   inspection.Frame{Fields: fields, Serial: "A\x1dB"},
		Refusal: &inspection.Refusal{Code: "SUSPECT", Problem: inspection.Problem{Code: "PART_SUSPECT"}},
		Judgements: []inspection.Judgement{{
			Defects: []inspection.Defect{{Called: true}},
			Regions: []inspection.RegionResult{{Values: []inspection.Value{{Name: "width"}}}},
		}},
	}
	for _, table := range []string{"results", "defects", "values"} {
		export := func(format string) *bytes.Buffer {
			var out bytes.Buffer
			must(New(onePage(r), nil).Export(t.Context(), inspection.ExportRequest{Table: table, Format: format}, &out))
			return &out
		}
		rows := must(must(excelize.OpenReader(export("xlsx"))).GetRows(sheetName))
		got := slices.Concat(rows[0][len(rows[0])-6:], rows[1][len(rows[1])-6:])
		want := []string{
			"fields", "stopped", "refusal", "problem", "field.cavity", "field.note",
			fields, "TRUE", "SUSPECT", "PART_SUSPECT", "=1+1", "<b>\n007",
		}
		if !slices.Equal(got, want) || !slices.Contains(rows[1], "A␝B") {
			t.Errorf("%s: got %q", table, rows)
		}
		row := must(csv.NewReader(export("csv")).ReadAll())[1]
		if !slices.Equal(row[len(row)-4:], []string{fields, "true", "SUSPECT", "PART_SUSPECT"}) {
			t.Errorf("%s: the CSV has %q", table, row)
		}
	}
}

// heapWatcher notes the largest heap at the time of any write.
type heapWatcher struct{ most uint64 }

func (h *heapWatcher) look() {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	h.most = max(h.most, stats.HeapAlloc)
}

func (h *heapWatcher) Write(p []byte) (int, error) {
	h.look()
	return io.Discard.Write(p)
}

func BenchmarkWorkbookOf200000Parts(b *testing.B) {
	var before, during heapWatcher
	runtime.GC()
	before.look()
	rows, err := writeTable(&during, "xlsx", func(write func(partRow) error) error {
		for i := range uint64(200_000) {
			id := string(inspection.FrameKey{Seq: i}.ID())
			row := partRow{ID: id, Verdict: "PASS", Automatic: "PASS", Decision: "undecided"}
			row.origin = origin{Received: time.Now(), Line: "line-1", Station: "station-1", Serial: id, Recipe: "r"}
			if err := write(row); err != nil {
				return err
			}
			if i%1000 == 0 {
				during.look()
			}
		}
		return nil
	})
	if err != nil {
		b.Fatal(rows, err)
	}
	b.ReportMetric(float64(during.most-before.most)/1e6, "MB-of-heap")
}
