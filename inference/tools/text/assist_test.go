package text

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestProposedLineHasNoFixedDateOrSerial(t *testing.T) {
	printed := time.Date(2026, time.March, 10, 14, 0, 0, 0, time.UTC)
	for line, want := range map[string]template{
		"MADE IN CANADA":           {line: "MADE IN CANADA"},
		"EXP 20.03.2026":           {line: "EXP {date}", dateFormat: "DD.MM.YYYY", offsetDays: 10},
		"SELL BY 04/03/26 LOT 651": {line: "SELL BY {date} LOT {lot}", dateFormat: "DD/MM/YY", offsetDays: -6},
		"BEST BY MAR 10 2027":      {line: "BEST BY {date}", dateFormat: "MMM DD YYYY", offsetMonths: 12},
		"P112104 09/27":            {line: "{lot} {date}", dateFormat: "MM/YY", offsetMonths: 18},
		"EXP20260311":              {line: "EXP{date}", dateFormat: "YYYYMMDD", offsetDays: 1},
		"012 19:12":                {line: "{digits:3} {time}"},
		"S/N: ABCD":                {line: "S/N: {serial}"},
		"LOT4711 A7":               {line: "LOT{lot} {serial}"},
	} {
		t.Run(line, func(t *testing.T) {
			got := generalise(line, printed)
			if got != want || !got.allows(inspection.Marking{Time: printed}, line) {
				t.Errorf("got %+v, want %+v, which allows the line", got, want)
			}
		})
	}
}
