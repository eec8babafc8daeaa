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
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// cell is a CSV value with its column name. Add new columns only at the end, because importers rely on the order.
type cell struct {
	column string
	value  any
}

func writePart(w io.Writer, format string, run trace.Run, m *assayv1.Part, header bool) error {
	if format == destination.FormatNDJSON {
		return writeJSONLine(w, proto.PartJSON, m)
	}
	cells := append([]cell{
		{"id", run.ID},
		{"revision", run.Revision},
		{"line", run.Line},
		{"station", run.Station},
		{"serial", run.Serial},
		{"verdict", run.Verdict},
		{"run", run.Ordinal},
		{"replaced", run.Replaced},
		{"serial_in_doubt", run.SerialInDoubt},
		{"complete", run.Complete},
		{"missing", strings.Join(run.Missing(), "|")},
		{"frames", run.Frames()},
		{"lot", run.Lot},
		{"work_order", run.WorkOrder},
		{"product", run.Product},
		{"recipe", run.Recipe},
		{"recipe_revision", run.RecipeRevision},
		{"run_id", run.RunID},
		{"first", timeCell(run.First)},
		{"last", timeCell(run.Last)},
		{"repaired_at", listCell(run.Repairs, func(r trace.Repair) string {
			return timeCell(r.At)
		})},
		{"repaired_by", listCell(run.Repairs, func(r trace.Repair) string {
			return r.By
		})},
		{"repair_code", listCell(run.Repairs, func(r trace.Repair) string {
			return r.Code
		})},
		{"repair_note", listCell(run.Repairs, func(r trace.Repair) string {
			return r.Note
		})},
		{"master", run.IsChallengePart},
	}, detailCells(m.GetDetails())...)
	// One column contains all fields as a JSON object, because the header is written before their names are known.
	cells = append(cells, cell{"fields", string(run.Fields)})
	return writeCSV(w, header, append(cells,
		cell{"stopped", m.GetStopped()},
		cell{"refusal", m.GetRefusal().GetCode()},
		cell{"problem", m.GetRefusal().GetProblem().GetCode()},
	))
}

func detailCells(d *assayv1.PartDetails) []cell {
	defects := d.GetDefects()
	causes := d.GetCauses()
	codes := d.GetCodes()
	values := make([]inspection.Value, len(d.GetValues()))
	for i, m := range d.GetValues() {
		values[i] = proto.ToValue(m.GetValue())
	}
	failed := proto.MapSlice(defects, func(m *assayv1.PartDefect) inspection.Value {
		return proto.ToValue(m.GetValue())
	})
	return []cell{
		{"defect_count", d.GetDefectCount()},
		{"defect_class", listCell(defects, (*assayv1.PartDefect).GetClass)},
		{"defect_code", listCell(defects, (*assayv1.PartDefect).GetCode)},
		{"defect_score", listCell(defects, (*assayv1.PartDefect).GetScore)},
		{"defect_region", listCell(defects, (*assayv1.PartDefect).GetRegion)},
		{"defect_view", listCell(defects, (*assayv1.PartDefect).GetView)},
		{"defect_run", listCell(defects, (*assayv1.PartDefect).GetRun)},
		{"defect_decision", listCell(defects, func(m *assayv1.PartDefect) inspection.DispositionKind {
			return proto.ToDispositionKind(m.GetDecision())
		})},
		{"cause_count", d.GetCauseCount()},
		{"cause_view", listCell(causes, (*assayv1.PartCause).GetView)},
		{"cause_run", listCell(causes, (*assayv1.PartCause).GetRun)},
		{"cause_source", listCell(causes, func(m *assayv1.PartCause) inspection.Source {
			return proto.ToSource(m.GetEffective().GetSource())
		})},
		{"cause_reason", listCell(causes, func(m *assayv1.PartCause) string {
			return m.GetEffective().GetReason()
		})},
		{"code_count", d.GetCodeCount()},
		{"code_text", listCell(codes, (*assayv1.PartCode).GetText)},
		{"code_region", listCell(codes, (*assayv1.PartCode).GetRegion)},
		{"code_view", listCell(codes, (*assayv1.PartCode).GetView)},
		{"code_fault", listCell(codes, (*assayv1.PartCode).GetFault)},
		{"truncated", d.GetTruncated()},
		{"link", d.GetLink()},
		{"value_count", d.GetValueCount()},
		{"value_view", listCell(d.GetValues(), (*assayv1.PartValue).GetView)},
		{"value_region", listCell(d.GetValues(), (*assayv1.PartValue).GetRegion)},
		{"value_name", listCell(values, func(v inspection.Value) string { return v.Name })},
		{"value_number", listCell(values, func(v inspection.Value) string { return numberCell(v.Number) })},
		{"value_unit", listCell(values, func(v inspection.Value) string { return v.Unit })},
		{"value_min", listCell(values, func(v inspection.Value) string { return numberCell(v.Min) })},
		{"value_max", listCell(values, func(v inspection.Value) string { return numberCell(v.Max) })},
		{"value_text", listCell(values, func(v inspection.Value) string { return v.Text })},
		{"defect_value_name", listCell(failed, func(v inspection.Value) string { return v.Name })},
		{"defect_value_number", listCell(failed, func(v inspection.Value) string { return numberCell(v.Number) })},
		{"defect_value_unit", listCell(failed, func(v inspection.Value) string { return v.Unit })},
		{"defect_value_min", listCell(failed, func(v inspection.Value) string { return numberCell(v.Min) })},
		{"defect_value_max", listCell(failed, func(v inspection.Value) string { return numberCell(v.Max) })},
	}
}

func numberCell(x *float64) string {
	if x == nil {
		return ""
	}
	return fmt.Sprint(*x)
}

// listCell turns a list into one CSV cell. It calls field on each entry and joins the results with "|".
func listCell[E, F any](list []E, field func(E) F) string {
	values := make([]string, len(list))
	for i, e := range list {
		values[i] = strings.ReplaceAll(fmt.Sprint(field(e)), "|", "/")
	}
	return strings.Join(values, "|")
}

func writeAlarm(w io.Writer, format string, a alarm.Alarm) error {
	if format == destination.FormatNDJSON {
		return writeJSONLine(w, monitor.JSON, a)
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
	// Encode the JSON again to remove its spaces, because protojson's spacing varies between builds.
	return json.NewEncoder(w).Encode(json.RawMessage(text))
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
	// Collect the rows in a separate buffer. If w is a bufio.Writer, the csv package would otherwise flush w on every
	// call.
	var text bytes.Buffer
	out := csv.NewWriter(&text)
	out.UseCRLF = true
	if err := out.WriteAll(rows); err != nil {
		return err
	}
	_, err := text.WriteTo(w)
	return err
}

// escapeFormula prevents CSV injection, for example through a barcode. If a spreadsheet would run the text as a
// formula, escapeFormula prepends an apostrophe. It does the same if the text already begins with an apostrophe, so
// that an importer can always strip one leading apostrophe.
func escapeFormula(text string) string {
	if strings.IndexAny(strings.TrimSpace(text), "=+-@'＝＋－＠") == 0 {
		return "'" + text
	}
	return text
}
