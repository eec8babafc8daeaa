package files

import (
	"strings"
	"testing"
)

func TestAFaultyFieldInARowCostsOnlyThatField(t *testing.T) {
	table := "file;Field.Cavity No;field.note\n" +
		"a.png;3;\"=1+1; <b>\"\n" +
		"b.png;4;" + strings.Repeat("x", 129) + "\n" +
		"c.png;5;caf\xe9\n" +
		"d.png;6;4,00638E+12\n" +
		"e.png;;\n"
	rows, _, err := ReadFramesCSV([]byte(table))
	if err != nil || len(rows) != 5 {
		t.Fatalf("got %d rows and %v", len(rows), err)
	}
	for i, want := range []string{"Cavity No=3, note==1+1; <b>", "Cavity No=4", "Cavity No=5", "Cavity No=6", ""} {
		row := rows[i]
		if row.Frame.Fields.String() != want || row.Err != nil || (row.FieldErr != nil) != (i >= 1 && i <= 3) {
			t.Errorf("%s: got %s, %v and %v, want %s", row.File, row.Frame.Fields, row.Err, row.FieldErr, want)
		}
	}
	if _, _, err := ReadFramesCSV([]byte("file,field.a,FIELD.a\n")); err == nil {
		t.Error("a header with one field twice was accepted")
	}
}
