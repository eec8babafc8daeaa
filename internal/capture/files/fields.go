package files

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// fieldPrefix begins the name of a column with one of the plant's fields, such as field.cavity.
const fieldPrefix = "field."

// fieldOfColumn returns the name of the field in a column. Only the prefix may be in any letter case.
func fieldOfColumn(column string) (name string, ok bool) {
	if len(column) < len(fieldPrefix) || !strings.EqualFold(column[:len(fieldPrefix)], fieldPrefix) {
		return "", false
	}
	return strings.TrimSpace(column[len(fieldPrefix):]), true
}

// readFields returns the plant's fields in a row. The error says why a field was left out.
func (h header) readFields(cells []string) (inspection.Fields, error) {
	var rounded error
	given := map[string]string{}
	for i, column := range h.columns {
		name, ok := fieldOfColumn(column)
		switch {
		case !ok:
		case roundedNumber.MatchString(cells[i]):
			rounded = fmt.Errorf("%w: a spreadsheet has rounded field %q to %s: format the column as text, and enter "+
				"the numbers again", inspection.ErrInvalid, name, cells[i])
		default:
			given[name] = cells[i]
		}
	}
	fields, err := inspection.NewFields(given)
	return fields, cmp.Or(err, rounded)
}

// warnOfDroppedField says why one of the row's fields was left out, if any was. The function warn may be nil.
func (r FrameRow) warnOfDroppedField(warn func(message string)) {
	if r.FieldErr != nil && warn != nil {
		warn(fmt.Sprintf("line %d of the table has a field that is not recorded: %v", r.Line, r.FieldErr))
	}
}
