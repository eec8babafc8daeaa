package files

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// FrameRow is one row of a frames.csv.
type FrameRow struct {
	Line  int              // the line number in the file, from 1
	File  string           // the image's path from the image folder, with slashes
	Frame inspection.Frame // Frame contains the row's metadata, but no image.
	// Levels converts the image to 8 bits per sample if it has more.
	Levels formats.Levels
	// Err says why the row is faulty, and wraps inspection.ErrInvalid. The row's image must then not be judged. Frame has
	// the cells that are valid, or only the serial if it is unclear to which column each cell belongs.
	Err error
	// FieldErr says why one of the plant's fields was left out. The image is judged all the same.
	FieldErr error
}

// MaxTitleLines is how many lines may stand above the header of a frames.csv.
const MaxTitleLines = 50

// frameColumns lists the columns that a frames.csv may have, each with a function that parses a non-empty cell.
var frameColumns = []struct {
	name string
	set  func(row *FrameRow, cell string) error
}{
	{"file", func(r *FrameRow, s string) error {
		r.File = slashed(s)
		return nil
	}},
	{"serial", textColumn("serial", func(f *inspection.Frame) *string {
		return &f.Serial
	})},
	{"view", textColumn("view", func(f *inspection.Frame) *string { return &f.View })},
	{"reference", textColumn("reference", func(f *inspection.Frame) *string {
		return &f.Reference
	})},
	{"run_id", textColumn("run_id", func(f *inspection.Frame) *string {
		return &f.RunID
	})},
	{"lot", textColumn("lot", func(f *inspection.Frame) *string { return &f.Lot })},
	{"work_order", textColumn("work_order", func(f *inspection.Frame) *string {
		return &f.WorkOrder
	})},
	{"product", textColumn("product", func(f *inspection.Frame) *string {
		return &f.Product
	})},
	{"recipe", textColumn("recipe", func(f *inspection.Frame) *string {
		return &f.Recipe
	})},
	{"encoder", setEncoder},
	{"captured_at", setCapturedAt},
	{"budget", setBudget},
	{"levels", func(r *FrameRow, s string) (err error) {
		r.Levels, err = formats.ParseLevels(s)
		return err
	}},
}

func textColumn(name string, field func(*inspection.Frame) *string) func(*FrameRow, string) error {
	return func(r *FrameRow, cell string) error {
		if roundedNumber.MatchString(cell) {
			return fmt.Errorf("%w: a spreadsheet has rounded the %s to %s, so that different ones would be joined: "+
				"format the column as text, and enter the numbers again", inspection.ErrInvalid, name, cell)
		}
		cell = inspection.CleanName(cell)
		err := inspection.ValidName(name, cell)
		if err == nil {
			*field(&r.Frame) = cell
		}
		return err
	}
}

// slashed returns a table's path in the form of a Listing. Windows programs write backslashes.
func slashed(file string) string { return path.Clean(strings.ReplaceAll(file, `\`, "/")) }

func setEncoder(r *FrameRow, cell string) error {
	n, err := strconv.ParseInt(cell, 10, 64)
	if err != nil {
		return fmt.Errorf("%w: encoder %q: write a whole number of 64 bits, such as 120345",
			inspection.ErrInvalid, cell)
	}
	r.Frame.Encoder = &n
	return nil
}

func setCapturedAt(r *FrameRow, cell string) error {
	t, err := time.Parse(time.RFC3339, cell)
	if err != nil {
		return fmt.Errorf("%w: captured_at %q: write RFC 3339, such as 2026-03-01T08:15:00.250+01:00",
			inspection.ErrInvalid, cell)
	}
	r.Frame.CapturedAt = t
	return nil
}

func setBudget(r *FrameRow, cell string) error {
	d, err := time.ParseDuration(cell)
	if err != nil || d <= 0 {
		return fmt.Errorf(
			"%w: budget %q: write a time above 0 with its unit, such as 150ms, or leave it empty for the recipe's",
			inspection.ErrInvalid, cell,
		)
	}
	r.Frame.Budget = d
	return nil
}

// FrameColumns lists the columns that a frames.csv may have.
func FrameColumns() []string {
	names := make([]string, len(frameColumns))
	for i, c := range frameColumns {
		names[i] = c.name
	}
	return names
}

// ReadFramesCSV parses a frames.csv file, and returns its rows and column names. The file has a header followed by one
// row per frame. The header uses names from FrameColumns in any order and any letter case, and only "file" is required.
// A column such as field.cavity contains one of the plant's fields.
// The header also decides whether commas, semicolons or tabs separate the cells. A title above the header, empty rows,
// empty columns and empty cells are ignored.
//
// Only a faulty header is an error, which wraps inspection.ErrInvalid. A faulty row has FrameRow.Err instead.
func ReadFramesCSV(file []byte) (rows []FrameRow, columns []string, err error) {
	lines := strings.Split(lineBreaks.Replace(string(inspection.PlainText(file))), "\n")
	h, err := findHeader(lines)
	if err != nil {
		return nil, nil, err
	}
	for i, line := range lines[h.line:] {
		cells, err := splitCells(line, h.separator)
		if strings.Join(cells, "") == "" {
			continue
		}
		row := h.readRow(cells, err)
		row.Line = h.line + i + 1
		if row.Err != nil {
			row.Err = fmt.Errorf("line %d: %w", row.Line, row.Err)
		}
		rows = append(rows, row)
	}
	return rows, slices.DeleteFunc(h.columns, func(name string) bool { return name == "" }), nil
}

// header is the row of a frames.csv that names the columns.
type header struct {
	line      int // from 1
	separator rune
	columns   []string // A column without a name is "".
	known     int      // known counts the columns that FrameColumns lists.
}

// findHeader returns the line and the separator that give the most known columns.
func findHeader(lines []string) (best header, _ error) {
	allowed := FrameColumns()
	for i, line := range lines[:min(len(lines), MaxTitleLines+1)] {
		for _, separator := range separators {
			h := header{line: i + 1, separator: separator}
			h.columns, _ = splitCells(strings.TrimRight(line, string(separator)), separator)
			for k, cell := range h.columns {
				if name := columnName(cell); slices.Contains(allowed, name) {
					h.columns[k] = name
					h.known++
				} else if name, ok := fieldOfColumn(cell); ok {
					h.columns[k] = fieldPrefix + name
				}
			}
			if h.known > best.known {
				best = h
			}
		}
	}
	if best.known == 0 {
		if _, err := inspection.DecodeText([]byte(lines[0])); err != nil {
			return best, fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
		}
		return best, fmt.Errorf("%w: the file is empty or has no header: write a header row with columns out of %s",
			inspection.ErrInvalid, strings.Join(allowed, ", "))
	}
	return best, best.validate()
}

func (h header) validate() error {
	allowed := strings.Join(FrameColumns(), ", ") + ", and " + fieldPrefix + "NAME for a field of your own"
	for i, name := range h.columns {
		switch {
		case name == "":
		case !slices.Contains(FrameColumns(), name) && !strings.HasPrefix(name, fieldPrefix):
			return fmt.Errorf("%w: line %d: column %d is %.80q: the columns are %s",
				inspection.ErrInvalid, h.line, i+1, name, allowed)
		case slices.Contains(h.columns[:i], name):
			return fmt.Errorf("%w: line %d: column %d is %q for the second time: leave one of them out",
				inspection.ErrInvalid, h.line, i+1, name)
		}
	}
	if !slices.Contains(h.columns, "file") {
		return fmt.Errorf("%w: line %d: the column file is missing: add it, with each image's path from the folder; "+
			"the columns are %s", inspection.ErrInvalid, h.line, allowed)
	}
	return nil
}

// readRow converts the cells of one row. splitErr is the error of splitCells.
func (h header) readRow(cells []string, splitErr error) (row FrameRow) {
	if err := cmp.Or(splitErr, h.checkShape(cells)); err != nil {
		row = h.salvage(cells)
		row.Err = fmt.Errorf("%w: %w", inspection.ErrInvalid, err)
		return row
	}
	row.Frame.Fields, row.FieldErr = h.readFields(cells)
	for i, name := range h.columns {
		if cells[i] == "" || strings.HasPrefix(name, fieldPrefix) {
			continue
		}
		err := setCell(&row, name, cells[i])
		if !utf8.ValidString(cells[i]) {
			err = fmt.Errorf(
				"%w: the %s is in another encoding than UTF-8: save it as UTF-8",
				inspection.ErrInvalid,
				name,
			)
		}
		if err != nil && row.Err == nil {
			row.Err = fmt.Errorf("column %d: %w", i+1, err)
		}
	}
	if row.File == "" {
		row.Err = fmt.Errorf("%w: file is empty: name the image, or delete the row", inspection.ErrInvalid)
	}
	return row
}

func setCell(row *FrameRow, column, cell string) error {
	for _, c := range frameColumns {
		if c.name == column {
			return c.set(row, cell)
		}
	}
	return nil
}

// checkShape returns an error unless a row has a cell for each column, and text only in the columns that have a name.
func (h header) checkShape(cells []string) error {
	fits := len(cells) >= len(h.columns)
	for i, cell := range cells {
		fits = fits && (cell == "" || i < len(h.columns) && h.columns[i] != "")
	}
	if !fits {
		return fmt.Errorf("the number of columns differs from the header: write a cell for each column, "+
			"and put cells with %q in double quotes", h.separator)
	}
	return nil
}

// salvage returns the image and the serial of a row whose cells may have slipped into other columns. Without the
// serial, an earlier PASS of the part would stand, although its new image is not judged.
//
// The serial's cell is counted from the nearest place that is certain: the file's cell, the row's start, or the end of a
// row with too many cells. A slip is least likely on the shortest way.
func (h header) salvage(cells []string) (row FrameRow) {
	for len(cells) > len(h.columns) && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	excess := len(cells) - len(h.columns)
	cells = slices.Concat(cells, make([]string, len(h.columns)))
	fileColumn := slices.Index(h.columns, "file")
	fileAt := fileColumn
	if at := slices.IndexFunc(cells, formats.HasImageExtension); at >= 0 && !formats.HasImageExtension(cells[fileAt]) {
		fileAt = at
	}
	if cells[fileAt] != "" {
		row.File = slashed(cells[fileAt])
	}

	column := slices.Index(h.columns, "serial")
	at := column + fileAt - fileColumn
	distance := max(column-fileColumn, fileColumn-column)
	if column+1 < distance {
		at = column
		distance = column + 1
	}
	if excess > 0 && len(h.columns)-column < distance {
		at = column + excess
	}
	if column >= 0 && at >= 0 && utf8.ValidString(cells[at]) {
		_ = setCell(&row, "serial", cells[at]) // An invalid serial stays empty, and the row is faulty anyway.
	}
	return row
}

// maxListedErrors is the maximum number of errors in an errorList. Further errors are usually repeats of the same
// mistake.
const maxListedErrors = 20

// errorList collects a file's errors, so that the user can fix them all at once.
type errorList struct {
	errs    []error
	omitted int
}

func (f *errorList) add(err error) {
	if len(f.errs) == maxListedErrors {
		f.omitted++
		return
	}
	f.errs = append(f.errs, err)
}

func (f *errorList) err() error {
	if f.omitted > 0 {
		return fmt.Errorf("%w\nand %d more", errors.Join(f.errs...), f.omitted)
	}
	return errors.Join(f.errs...)
}
