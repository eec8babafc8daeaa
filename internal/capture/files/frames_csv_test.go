package files

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inspection"
)

func TestReadFramesCSVNamesEveryFault(t *testing.T) {
	for _, c := range []struct {
		name, csv string
		words     []string
	}{
		{"nothing", "", []string{"empty", "header", "file"}},
		{"only a byte-order mark", "\uFEFF", []string{"empty"}},
		{"unknown column", "file,seriel,view\n", []string{"line 1", "column 2", `"seriel"`, "captured_at", "work_order"}},
		{"UTF-16 without a byte-order mark", "f\x00i\x00l\x00e\x00", []string{"save it as UTF-8"}},
		{"a code page", "file,product\na.jpg,Geh\xe4use\n", []string{"line 2", "product", "save it as UTF-8"}},
		{"rounded serial", "file,serial\na.jpg,4.00638E+12\n", []string{"rounded the serial", "format the column as text"}},
		{"rounded lot with a comma", "file;lot\na.jpg;4,00638E+12\n", []string{"rounded the lot"}},
		{"too many cells", "file,lot\na.jpg,1,5\n", []string{"line 2", "number of columns"}},
		{"column twice", "file,view,view\n", []string{"column 3", "second time"}},
		{"no file column", "serial,view\n", []string{"column file is missing"}},
		{"no file", "file,view\n ,top\n", []string{"line 2", "file is empty"}},
		{"encoder", "file,encoder\na.jpg,1.5\n", []string{"line 2", "column 2", "encoder", "1.5"}},
		{"time without zone", "file,captured_at\na.jpg,2026-03-01 08:15\n", []string{"line 2", "captured_at", "RFC 3339"}},
		{"budget without unit", "file,budget\na.jpg,150\n", []string{"budget", "150ms"}},
		{"no budget left", "file,budget\na.jpg,0s\n", []string{"budget", "above 0"}},
		{"name too long", "file,lot\na.jpg," + strings.Repeat("x", inspection.MaxName+1) + "\n", []string{"line 2", "lot", "257"}},
		{"control character", "file,lot\na.jpg,\"x\u2028y\"\n", []string{"lot", "control"}},
		{"too few cells", "file,lot\na.jpg\n", []string{"line 2", "number of columns"}},
		{"open quote", "file\n\"a.jpg\n", []string{"line", "quotes"}},
		{"all at once", "file,budget,encoder\na.jpg,x,\nb.jpg\n,1s,1\nc.jpg,,y\n", []string{"line 2", "line 3", "line 4", "line 5", "budget", "encoder"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			rows, _, err := ReadFramesCSV([]byte(c.csv))
			for _, row := range rows {
				err = errors.Join(err, row.Err)
			}
			wantError(t, err, inspection.ErrInvalid, c.words...)
		})
	}
}

func TestFaultyRowKeepsItsSerial(t *testing.T) {
	for _, table := range []string{
		"file,serial\na.jpg,SN1,extra",
		"file,serial,lot\na.jpg,SN1",
		"file,serial,lot\na.jpg,SN1,1,5",
		"file,lot,serial\na.jpg,1,5,SN1,,",
		"serial,lot,file\nSN1,1,5,a.jpg",
		"lot,file,serial,view\n1,5,a.jpg,SN1,top",
		"file,lot,serial,view\na.jpg,3/4\" BSP,SN1,top",
	} {
		rows, _, err := ReadFramesCSV([]byte(table))
		if err != nil || len(rows) != 1 || rows[0].Err == nil || rows[0].File != "a.jpg" ||
			rows[0].Frame.Serial != "SN1" {
			t.Errorf("%q: got %+v, %v; want a faulty row for a.jpg and SN1", table, rows, err)
		}
	}
}

func TestReadFramesCSVCountsLinesAsAnEditorDoes(t *testing.T) {
	rows, columns, err := ReadFramesCSV([]byte("serial,file\n\n\"a\",1.jpg\n\nb , 2.jpg \n"))
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"serial", "file"}; !slices.Equal(columns, want) {
		t.Errorf("columns are %q, want %q", columns, want)
	}
	if len(rows) != 2 || rows[0].Line != 3 || rows[1].Line != 5 || rows[1].File != "2.jpg" ||
		rows[1].Frame.Serial != "b" {
		t.Errorf("rows are %+v, want 1.jpg of line 3 and 2.jpg, serial b, of line 5", rows)
	}
}

// savedAs returns a table in one of the forms that spreadsheets write.
func savedAs(t *rapid.T, records [][]string) []byte {
	var out bytes.Buffer
	w := csv.NewWriter(&out)
	w.Comma = rapid.SampledFrom([]rune(separators)).Draw(t, "separator")
	before := make([]string, rapid.IntRange(0, 2).Draw(t, "empty columns before"))
	after := make([]string, rapid.IntRange(0, 2).Draw(t, "empty columns after"))
	_ = w.Write([]string{rapid.SampledFrom([]string{"", "Line 4, night shift", "File", "sep=;"}).Draw(t, "title")})
	for i, record := range records {
		record = slices.Concat(before, record, after)
		for k := range record {
			if i == 0 && rapid.Bool().Draw(t, "capitals") {
				record[k] = strings.ToUpper(strings.ReplaceAll(record[k], "_", " "))
			}
		}
		_ = w.Write(record)
		if rapid.Bool().Draw(t, "empty row") {
			_ = w.Write(make([]string, len(record)))
		}
	}
	w.Flush()
	text := strings.NewReplacer(
		"\n", rapid.SampledFrom([]string{"\n", "\r\n", "\r"}).Draw(t, "line break"),
		"/", rapid.SampledFrom([]string{"/", `\`}).Draw(t, "slash"),
	).Replace(out.String())
	saved, _ := rapid.SampledFrom([]encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	}).Draw(t, "encoding").NewEncoder().Bytes([]byte(text))
	return saved
}

func TestEveryFormOfATableGivesTheSameRows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[A-Z0-9ä划][A-Z0-9 ,;"]{0,6}[a-z]`)
		records := [][]string{{"serial", "file", "work_order"}}
		for i := range rapid.IntRange(1, 5).Draw(t, "rows") {
			file := fmt.Sprintf("top/%d.png", i)
			records = append(records, []string{text.Draw(t, "serial"), file, text.Draw(t, "order")})
		}
		rows, columns, err := ReadFramesCSV(savedAs(t, records))
		got := [][]string{columns}
		for _, row := range rows {
			err = errors.Join(err, row.Err)
			got = append(got, []string{row.Frame.Serial, row.File, row.Frame.WorkOrder})
		}
		if err != nil || !slices.EqualFunc(got, records, slices.Equal) {
			t.Fatalf("got %q, %v; want %q", got, err, records)
		}
	})
}

func FuzzFramesCSV(f *testing.F) {
	f.Add([]byte("file,serial,view\na.jpg,1,top\n"))
	f.Add([]byte("\uFEFFfile,encoder,captured_at,budget\r\na.jpg,-1,2026-03-01T08:15:00Z,150ms\r\n"))
	f.Add([]byte("file\n\"a\"\"b.jpg\"\n"))
	f.Add([]byte("file,lot\n\"a\nb\",x\n,\n"))
	f.Add([]byte("file;lot"))
	f.Fuzz(func(t *testing.T, data []byte) {
		rows, columns, err := ReadFramesCSV(data)
		if err != nil {
			if rows != nil || columns != nil {
				t.Fatalf("%d rows came with error %v", len(rows), err)
			}
			return
		}
		rows = slices.DeleteFunc(rows, func(row FrameRow) bool { return row.Err != nil })
		line := 1
		for _, row := range rows {
			if row.File == "" || row.Line <= line {
				t.Fatalf("row %+v after line %d: want a file, and a later line", row, line)
			}
			line = row.Line
			f := row.Frame
			for _, s := range []string{f.Serial, f.View, f.Reference, f.RunID, f.Lot, f.WorkOrder, f.Product, f.Recipe} {
				if err := inspection.ValidName("cell", s); err != nil {
					t.Fatalf("row of line %d holds %q, which no frame may: %v", row.Line, s, err)
				}
			}
			if row.Frame.Budget < 0 || row.Frame.Image.Data != nil {
				t.Fatalf("row of line %d has budget %v and an image of %d bytes",
					row.Line, row.Frame.Budget, row.Frame.Image.Data.Len())
			}
		}
		wantSameAgain(t, rows, columns)
	})
}

// wantSameAgain checks that the rows' file names and serials survive a round trip through a plain CSV file.
func wantSameAgain(t *testing.T, rows []FrameRow, columns []string) {
	t.Helper()
	if !slices.Contains(columns, "file") {
		t.Fatalf("columns are %q, want file among them", columns)
	}
	var out bytes.Buffer
	w := csv.NewWriter(&out)
	records := [][]string{{"file", "serial"}}
	for _, r := range rows {
		if !utf8.ValidString(r.File) || strings.ContainsAny(r.File, "\r\n") {
			return // Skip the check, because such a file name would not survive being written as CSV.
		}
		records = append(records, []string{r.File, r.Frame.Serial})
	}
	if err := w.WriteAll(records); err != nil {
		t.Fatal(err)
	}
	again, _, err := ReadFramesCSV(out.Bytes())
	if err != nil || len(again) != len(rows) {
		t.Fatalf("written again, %d rows became %d, error %v", len(rows), len(again), err)
	}
	for i := range rows {
		if again[i].File != rows[i].File || again[i].Frame.Serial != rows[i].Frame.Serial {
			t.Fatalf("row %d became %+v, want %+v", i, again[i], rows[i])
		}
	}
}
