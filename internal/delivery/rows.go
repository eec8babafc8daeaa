package delivery

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
)

const (
	formatCSV    = "csv"
	formatNDJSON = "ndjson"
)

// cell is a CSV value under its column's name. Importers rely on the order of columns: only append.
type cell struct {
	column string
	value  any
}

func writePart(w io.Writer, format string, p inspection.Part, header bool) error {
	if format == formatNDJSON {
		return writeJSONLine(w, proto.PartJSON, p)
	}
	return writeCSV(w, header, []cell{
		{"id", p.ID},
		{"revision", p.Revision},
		{"line", p.Line},
		{"station", p.Station},
		{"serial", p.Serial},
		{"verdict", p.Verdict},
		{"run", p.Run},
		{"replaced", p.Replaced},
		{"serial_in_doubt", p.SerialInDoubt},
		{"complete", p.Complete},
		{"missing", strings.Join(p.Missing(), "|")},
		{"frames", p.Frames()},
		{"lot", p.Lot},
		{"work_order", p.WorkOrder},
		{"product", p.Product},
		{"recipe", p.Recipe},
		{"recipe_revision", p.RecipeRevision},
		{"run_id", p.RunID},
		{"first", timeCell(p.First)},
		{"last", timeCell(p.Last)},
		{"repaired_at", repairsCell(p, func(r inspection.Repair) string {
			return timeCell(r.At)
		})},
		{"repaired_by", repairsCell(p, func(r inspection.Repair) string {
			return r.By
		})},
		{"repair_code", repairsCell(p, func(r inspection.Repair) string {
			return r.Code
		})},
		{"repair_note", repairsCell(p, func(r inspection.Repair) string {
			return r.Note
		})},
		{"master", p.Master},
	})
}

// repairsCell joins one field of each of a part's repairs.
func repairsCell(p inspection.Part, field func(inspection.Repair) string) string {
	values := make([]string, len(p.Repairs))
	for i, r := range p.Repairs {
		values[i] = strings.ReplaceAll(field(r), "|", "/")
	}
	return strings.Join(values, "|")
}

func writeAlarm(w io.Writer, format string, a inspection.Alarm) error {
	if format == formatNDJSON {
		return writeJSONLine(w, proto.AlarmJSON, a)
	}
	return writeCSV(w, true, []cell{
		{"id", a.ID},
		{"event", a.Event},
		{"kind", a.Kind},
		{"state", a.State()},
		{"at", timeCell(a.At())},
		{"line", a.Line},
		{"station", a.Station},
		{"node", a.Node},
		{"subject", a.Subject},
		{"message", a.Message},
	})
}

func timeCell(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

func writeJSONLine[T any](w io.Writer, marshal func(T) ([]byte, error), v T) error {
	text, err := marshal(v)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(json.RawMessage(text)) // compacts it: protojson's spaces differ between builds
}

func writeCSV(w io.Writer, header bool, cells []cell) error {
	rows := make([][]string, 2)
	for _, c := range cells {
		rows[0] = append(rows[0], c.column)
		rows[1] = append(rows[1], escapeFormula(fmt.Sprint(c.value)))
	}
	if !header {
		rows = rows[1:]
	}
	var text bytes.Buffer // csv would flush a buffered w after each row
	out := csv.NewWriter(&text)
	out.UseCRLF = true
	if err := out.WriteAll(rows); err != nil {
		return err
	}
	_, err := text.WriteTo(w)
	return err
}

// escapeFormula prevents CSV injection through a barcode. It puts an apostrophe before text that a spreadsheet would
// run as a formula. Text that begins with an apostrophe gets one too, so that an importer can always remove the first.
func escapeFormula(text string) string {
	if strings.IndexAny(strings.TrimSpace(text), "=+-@'＝＋－＠") == 0 {
		return "'" + text
	}
	return text
}
