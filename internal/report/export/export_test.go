package export

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// pages adapts a function to a fake store. The function returns the results for a page number, and an empty page ends
// the list.
type pages func(page int) ([]inspection.Result, error)

func (f pages) List(_ context.Context, q inspection.Query) (page inspection.Page, err error) {
	n, _ := strconv.Atoi(q.Cursor)
	if page.Results, err = f(n); len(page.Results) > 0 {
		page.Next = strconv.Itoa(n + 1)
	}
	return page, err
}

func (pages) EachRunVerdict(context.Context, trace.RunQuery, func(trace.Run, []inspection.Result) bool) error {
	return nil
}

func (pages) FirstMeasurements(_ context.Context, page []inspection.Result) ([]inspection.Result, error) {
	return page, nil
}

func onePage(results ...inspection.Result) pages {
	return func(n int) ([]inspection.Result, error) { return results[n*len(results):], nil }
}

func fullPage(n int) []inspection.Result {
	results := make([]inspection.Result, pageSize)
	for i := range results {
		results[i].ID = inspection.FrameKey{Seq: uint64(n*pageSize + i)}.ID()
	}
	return results
}

func TestCSVHasNoFormulas(t *testing.T) {
	for serial, want := range map[string]string{
		"=1+1":     "'=1+1",
		"+49":      "'+49",
		"-5":       "'-5",
		"@A1":      "'@A1",
		" =1":      "' =1",
		"\t=1":     "\t'=1",
		"a;=1":     "a;'=1",
		`SN-1,"板"`: `SN-1,"板"`,
	} {
		var out bytes.Buffer
		r := inspection.Result{
			Frame: inspection.Frame{Serial: serial},
			Judgements: []inspection.Judgement{{
				Defects: []inspection.Defect{{Called: true, Box: inspection.Box{X1: -2}}},
			}},
		}
		must(New(onePage(r), nil).Export(t.Context(), inspection.ExportRequest{Table: "defects", Format: "csv"}, &out))
		rows := must(csv.NewReader(&out).ReadAll())
		if got, x := rows[1][slices.Index(rows[0], "serial")], rows[1][slices.Index(rows[0], "x1")]; got != want ||
			x != "-2" {
			t.Errorf("got %q and the number %s, want %q and -2", got, x, want)
		}
	}
}

// exportUntilFailure exports a Parquet file from a store that fails after the given number of row groups. It calls
// atGroup before reading each row group. It returns the file's content and the export's error.
func exportUntilFailure(tb testing.TB, groups int, atGroup func(group int, file *os.File)) ([]byte, error) {
	tb.Helper()
	const pagesPerGroup = rowGroupRows / pageSize
	file := must(os.Create(tb.TempDir() + "/out"))
	defer file.Close()

	records := pages(func(n int) ([]inspection.Result, error) {
		if n%pagesPerGroup == 0 {
			atGroup(n/pagesPerGroup, file)
		}
		if n == groups*pagesPerGroup {
			return nil, inspection.ErrNotReady
		}
		return fullPage(n), nil
	})
	request := inspection.ExportRequest{Table: "results", Format: "parquet"}
	_, err := New(records, nil).Export(tb.Context(), request, file)
	return must(os.ReadFile(file.Name())), err
}

func TestParquetIsStreamedAndAFailureLeavesNoFooter(t *testing.T) {
	if testing.Short() {
		t.Skip("writes 160,000 rows")
	}
	written := map[int]int64{}
	data, err := exportUntilFailure(t, 8, func(group int, file *os.File) {
		written[group] = must(file.Stat()).Size()
	})
	if written[8] <= written[2] {
		t.Errorf("bytes written by row group: %v, want them to grow during the export", written)
	}
	if !errors.Is(err, inspection.ErrNotReady) || len(data) == 0 || bytes.HasSuffix(data, []byte("PAR1")) {
		t.Errorf("got %v and %d bytes, want the error and no footer", err, len(data))
	}
}

func TestExportValidatesBeforeWriting(t *testing.T) {
	e := New(onePage(), nil)
	for _, req := range []inspection.ExportRequest{
		{Table: "lots", Format: "csv"},
		{Table: "parts", Format: "coco"},
		{Table: "labels", Format: "csv"},
		{Table: "parts", Format: "csv", Selection: inspection.ExportSelection{Decision: "good"}},
		{Table: "parts", Format: "csv", Selection: inspection.ExportSelection{Area: "0,0,1"}},
		{Table: "parts", Format: "csv", Selection: inspection.ExportSelection{Area: "0,0,1,1,1"}},
		{Table: "parts", Format: "csv", Selection: inspection.ExportSelection{Area: "0,NaN,1,1"}},
		{
			Table:     "parts",
			Format:    "csv",
			Query:     inspection.Query{Camera: "c"},
			Selection: inspection.ExportSelection{Reason: "late"},
		},
	} {
		var out bytes.Buffer
		if _, err := e.Export(t.Context(), req, &out); !errors.Is(err, inspection.ErrInvalid) || out.Len() > 0 {
			t.Errorf("%+v: got %v after %d bytes", req, err, out.Len())
		}
	}
	if q := must(partQuery(inspection.Query{Lines: []string{"L1"}})); len(q.Lines) != 1 {
		t.Error("parts are not limited to the caller's lines")
	}
	for range maxRunning {
		e.running <- struct{}{}
	}
	_, err := e.Export(t.Context(), inspection.ExportRequest{}, io.Discard)
	if !errors.Is(err, inspection.ErrOverloaded) {
		t.Errorf("a third export: got %v", err)
	}
}

func TestEveryColumnIsDescribed(t *testing.T) {
	guide := string(must(os.ReadFile("../../../docs/how-to/export.md")))
	for _, c := range slices.Concat(columnsOf[partRow](), columnsOf[resultRow](), columnsOf[defectRow]()) {
		if !strings.Contains(guide, fmt.Sprintf("`%s`", c.name)) {
			t.Errorf("docs/how-to/export.md lacks %s", c.name)
		}
	}
}

// byCalledClass is a fake store that filters results by Query.DefectClass. Like the real store, it matches only defects
// that have Called set.
type byCalledClass struct{ pages }

func (b byCalledClass) List(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	page, err := b.pages.List(ctx, q)
	page.Results = slices.DeleteFunc(slices.Clone(page.Results), func(r inspection.Result) bool {
		return q.DefectClass != "" &&
			!slices.ContainsFunc(r.Primary().Called(),
				func(d inspection.Defect) bool { return d.Class == q.DefectClass })
	})
	return page, err
}

func TestDefectsOfAClassIncludeItsEscapes(t *testing.T) {
	r := decided("r", dispositionJSON{ID: "a", Kind: inspection.Escape, Class: "spur"},
		dispositionJSON{ID: "b", Kind: inspection.Escape, Class: "short"})
	r.Judgements = r.Judgements[:1]
	for class, want := range map[string]int{"spur": 1, "short": 2, "open": 1, "other": 0} {
		req := inspection.ExportRequest{Table: "defects", Format: "csv", Query: inspection.Query{DefectClass: class}}
		sum := must(New(byCalledClass{onePage(r)}, nil).Export(t.Context(), req, io.Discard))
		if int(sum.Rows) != want {
			t.Errorf("%s: got %d rows, want %d", class, sum.Rows, want)
		}
	}
}
