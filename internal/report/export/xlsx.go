package export

import (
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zip"
	"github.com/xuri/excelize/v2"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/scratch"
)

const (
	// maxSheetRows is how many rows a sheet holds below its header.
	maxSheetRows = excelize.TotalRows - 1
	// maxFieldColumns limits the plant's own fields that get a column each. The column "fields" always has them all.
	maxFieldColumns = 64
	// cellBytes is about what a cell takes in the sheet's temporary file, apart from its text.
	cellBytes = 64

	sheetName = "Sheet1"
)

var errSheetFull = fmt.Errorf("%w: a sheet holds at most %d rows: export a shorter time, or use CSV or Parquet",
	inspection.ErrInvalid, maxSheetRows)

// xlsxEncoder writes a workbook whose cells have types, so that a spreadsheet takes no text for a number or a formula.
// The rows gather in a temporary file, and nothing is written to w before finish.
type xlsxEncoder struct {
	w      io.Writer
	book   *excelize.File
	sheet  *excelize.StreamWriter
	dir    *scratch.Dir
	loan   *scratch.Loan
	cells  []any
	styles []int // by column
	rows   int
	// fieldNames lists the plant's own fields whose columns follow the table's last one.
	fieldNames []string
	fieldsAt   int // fieldsAt is the index of the column "fields".
}

// newXLSX returns an encoder, which the caller must close.
func newXLSX(w io.Writer, columns []column, fieldNames []string) (*xlsxEncoder, error) {
	dir, err := scratch.NewDir(os.TempDir(), "assay-xlsx-", 0)
	if err != nil {
		return nil, err
	}
	for _, name := range fieldNames {
		columns = append(slices.Clip(columns), column{name: "field." + name, kind: reflect.TypeFor[string]()})
	}
	e := &xlsxEncoder{
		w:          w,
		book:       excelize.NewFile(excelize.Options{TmpDir: dir.Path}),
		dir:        dir,
		loan:       scratch.NewLoan(dir.Path),
		cells:      make([]any, len(columns)),
		fieldNames: fieldNames,
		fieldsAt:   slices.IndexFunc(columns, func(c column) bool { return c.name == "fields" }),
	}
	if err := e.writeHeader(columns); err != nil {
		e.close()
		return nil, fmt.Errorf("begin a workbook: %w", err)
	}
	return e, nil
}

func (e *xlsxEncoder) writeHeader(columns []column) (err error) {
	if e.sheet, err = e.book.NewStreamWriter(sheetName); err != nil {
		return err
	}
	const textFormat = 49 // With "@", a text also stays one when a person edits its cell.
	looks := map[reflect.Type]struct {
		style excelize.Style
		width int
	}{
		reflect.TypeFor[string](): {excelize.Style{NumFmt: textFormat}, 16},
		// A spreadsheet's times have no zone, so the format names it.
		reflect.TypeFor[time.Time](): {excelize.Style{CustomNumFmt: new(`yyyy-mm-dd hh:mm:ss.000 "UTC"`)}, 28},
	}
	bold, err := e.book.NewStyle(&excelize.Style{Font: &excelize.Font{Bold: true}})
	if err != nil {
		return err
	}
	for i, c := range columns {
		look := looks[c.kind]
		style, err := e.book.NewStyle(&look.style)
		if err != nil {
			return err
		}
		if err := e.sheet.SetColWidth(i+1, i+1, float64(max(look.width, len(c.name)+2))); err != nil {
			return err
		}
		e.styles = append(e.styles, style)
		e.cells[i] = excelize.Cell{StyleID: bold, Value: c.name}
	}
	header := &excelize.Panes{Freeze: true, YSplit: 1, TopLeftCell: "A2", ActivePane: "bottomLeft"}
	if err := e.sheet.SetPanes(header); err != nil {
		return err
	}
	return e.sheet.SetRow("A1", e.cells)
}

func (e *xlsxEncoder) write(cells []any) error {
	if e.rows++; e.rows > maxSheetRows {
		return errSheetFull
	}
	if len(e.fieldNames) > 0 {
		object, _ := cells[e.fieldsAt].(string)
		byName := inspection.Fields(object).Map()
		cells = slices.Clip(cells)
		for _, name := range e.fieldNames {
			cells = append(cells, byName[name])
		}
	}
	size := 0
	for i, cell := range cells {
		if e.cells[i] = nil; cell == nil || cell == "" {
			continue
		}
		if text, ok := cell.(string); ok {
			cell = strings.Map(showControl, text)
			size += len(text)
		}
		size += cellBytes
		e.cells[i] = excelize.Cell{StyleID: e.styles[i], Value: cell}
	}
	if err := e.loan.Grow(int64(size)); err != nil {
		return err
	}
	return e.sheet.SetRow("A"+strconv.Itoa(e.rows+1), e.cells)
}

// surveySheet reads a table once, which is much quicker than writing it. It returns the sorted names of the plant's own
// fields, or errSheetFull if the table has more rows than a sheet holds.
func surveySheet[Row tableRow](each func(write func(Row) error) error) (fieldNames []string, _ error) {
	rows := 0
	var previous inspection.Fields
	err := each(func(row Row) error {
		if rows++; rows > maxSheetRows {
			return errSheetFull
		}
		if row.fields() == previous {
			return nil
		}
		previous = row.fields()
		for name := range previous.All() {
			if len(fieldNames) < maxFieldColumns && !slices.Contains(fieldNames, name) {
				fieldNames = append(fieldNames, name)
			}
		}
		return nil
	})
	slices.Sort(fieldNames)
	return fieldNames, err
}

// showControl replaces a control character that XML cannot hold, such as the separator of a GS1 code, with its picture.
func showControl(r rune) rune {
	if r < ' ' && r != '\t' && r != '\n' && r != '\r' {
		return '\u2400' + r
	}
	return r
}

func (e *xlsxEncoder) finish() error {
	if err := e.sheet.Flush(); err != nil {
		return err
	}
	// excelize would gather the whole archive in memory, so let it write past its buffer.
	e.book.SetZipWriter(func(io.Writer) excelize.ZipWriter { return zip.NewWriter(e.w) })
	return e.book.Write(io.Discard)
}

func (e *xlsxEncoder) close() {
	_ = e.book.Close() // This only deletes temporary files, which go with their folder.
	e.loan.Close()
	e.dir.Close()
}
