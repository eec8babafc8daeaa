package files

import (
	"encoding/csv"
	"errors"
	"regexp"
	"strings"
)

// separators are what spreadsheets put between cells: Excel writes semicolons where a comma marks decimals, and tabs
// for "Unicode Text".
const separators = ",;\t"

// lineBreaks also knows the lone CR of Excel's "CSV (Macintosh)".
var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// roundedNumber matches a long number as a spreadsheet shows and saves it, such as 4.00638E+12.
var roundedNumber = regexp.MustCompile(`^\d([.,]\d+)?[eE]\+\d{2,}$`)

var errStrayQuote = errors.New("a quote is out of place: put a cell with a quote or a separator in double quotes, " +
	"double the quotes inside, and keep each row on one line")

// splitCells returns the trimmed cells of one line. A row never continues on the next line, so that a stray quote cannot
// swallow the later rows. With errStrayQuote, the cells are split at every separator, and have lost their outer quotes.
func splitCells(line string, separator rune) (cells []string, err error) {
	if strings.Contains(line, `"`) {
		table := csv.NewReader(strings.NewReader(line))
		table.Comma = separator
		if cells, err = table.Read(); err != nil {
			err = errStrayQuote
			line = strings.ReplaceAll(line, `"`, "")
			cells = nil
		}
	}
	if cells == nil {
		cells = strings.Split(line, string(separator))
	}
	for i := range cells {
		cells[i] = strings.TrimSpace(cells[i])
	}
	return cells, err
}

// columnName returns the column that a header's cell means, for example work_order for "Work Order".
func columnName(cell string) string {
	return strings.ToLower(strings.Join(strings.Fields(strings.ReplaceAll(cell, "-", " ")), "_"))
}
