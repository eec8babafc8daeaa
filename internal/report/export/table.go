package export

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
)

// timeLayout formats exported times with a fixed width, because pandas infers a column's time format from the first
// cell.
const timeLayout = "2006-01-02T15:04:05.000000Z07:00"

// encoder writes rows. A cell is nil, string, int, float64, bool, or time.Time in UTC.
type encoder interface {
	write(cells []any) error
	// finish is called only if all rows were written.
	finish() error
}

// tableRow is one of the row types in rows.go.
type tableRow interface{ fields() inspection.Fields }

type column struct {
	name  string
	kind  reflect.Type // the type of the column's non-null cells
	field []int
}

func columnsOf[Row any]() (columns []column) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Row]()) {
		if f.Type.Kind() == reflect.Pointer {
			f.Type = f.Type.Elem()
		}
		if !f.Anonymous {
			columns = append(columns, column{f.Tag.Get("column"), f.Type, f.Index})
		}
	}
	return columns
}

func (c column) cell(row reflect.Value) any {
	v := reflect.Indirect(row.FieldByIndex(c.field))
	if !v.IsValid() {
		return nil
	}
	if v.Kind() == reflect.String {
		if v.Len() == 0 {
			return nil
		}
		return strings.ToValidUTF8(v.String(), "\ufffd") // DuckDB refuses a whole file for one bad byte
	}
	switch cell := v.Interface().(type) {
	case time.Time:
		if !cell.IsZero() {
			return cell.UTC()
		}
	default:
		return cell
	}
	return nil
}

// writeTable writes a table in the given format and returns the number of rows. The function `each` supplies the rows,
// by calling write once per row.
func writeTable[Row tableRow](
	w io.Writer,
	format string,
	each func(write func(Row) error) error,
) (rows int64, err error) {
	columns := columnsOf[Row]()
	var enc encoder
	switch format {
	case "csv":
		enc, err = newCSV(w, columns)
	case "ndjson":
		enc = &ndjsonEncoder{w: w, columns: columns}
	case "parquet":
		enc = newParquet(w, columns)
	case "xlsx":
		fieldNames, err := surveySheet(each)
		if err != nil {
			return 0, err
		}
		book, err := newXLSX(w, columns, fieldNames)
		if err != nil {
			return 0, err
		}
		defer book.close()
		enc = book
	default:
		err = fmt.Errorf("%w: format %.40q: use xlsx, csv, ndjson or parquet, or dfq for values",
			inspection.ErrInvalid, format)
	}
	if err != nil {
		return 0, err
	}
	cells := make([]any, len(columns))
	writeRow := func(row Row) error {
		v := reflect.ValueOf(row)
		for i, c := range columns {
			cells[i] = c.cell(v)
		}
		rows++
		return enc.write(cells)
	}
	if err := each(writeRow); err != nil {
		return rows, err
	}
	return rows, enc.finish()
}

type csvEncoder struct {
	w      *csv.Writer
	record []string
}

func newCSV(w io.Writer, columns []column) (*csvEncoder, error) {
	if _, err := io.WriteString(w, "\ufeff"); err != nil { // Excel needs the BOM to detect UTF-8
		return nil, err
	}
	e := &csvEncoder{w: csv.NewWriter(w)}
	for _, c := range columns {
		e.record = append(e.record, c.name)
	}
	return e, e.w.Write(e.record)
}

func (e *csvEncoder) write(cells []any) error {
	for i, cell := range cells {
		switch cell := cell.(type) {
		case nil:
			e.record[i] = ""
		case string:
			if e.record[i] = cell; mayHoldFormula(cell) {
				e.record[i] = formulaStart.ReplaceAllString(cell, "$1'$2")
			}
		case time.Time:
			e.record[i] = cell.Format(timeLayout)
		case float64:
			e.record[i] = strconv.FormatFloat(cell, 'f', -1, 64)
		case int:
			e.record[i] = strconv.Itoa(cell)
		case bool:
			e.record[i] = strconv.FormatBool(cell)
		}
	}
	return e.w.Write(e.record)
}

// formulaStart matches text that a spreadsheet could take for the start of a formula. It also matches after a
// semicolon, because spreadsheets in some locales split cells at semicolons.
var formulaStart = regexp.MustCompile(`(^|[;\t\r\n])([ "]*[=+@＝＋－＠-])`)

// mayHoldFormula is a quick test that spares most cells the slow formulaStart. It is false for a text that begins with
// an ASCII letter or digit, and has no character after which a spreadsheet may begin a new cell.
func mayHoldFormula(text string) bool {
	first := rune(text[0])
	beginsPlainly := first < utf8.RuneSelf && (unicode.IsLetter(first) || unicode.IsDigit(first))
	return !beginsPlainly || strings.ContainsAny(text, ";\t\r\n")
}

func (e *csvEncoder) finish() error {
	e.w.Flush()
	return e.w.Error()
}

type ndjsonEncoder struct {
	w       io.Writer
	columns []column
	line    []byte
}

func (e *ndjsonEncoder) write(cells []any) error {
	e.line = append(e.line[:0], '{')
	for i, cell := range cells {
		if t, ok := cell.(time.Time); ok {
			cell = t.Format(timeLayout)
		}
		value, err := json.Marshal(cell)
		if err != nil {
			return err
		}
		e.line = fmt.Appendf(e.line, `"%s":%s,`, e.columns[i].name, value)
	}
	_, err := e.w.Write(append(e.line[:len(e.line)-1], '}', '\n'))
	return err
}

func (*ndjsonEncoder) finish() error { return nil }
