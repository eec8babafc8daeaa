package store

import (
	"database/sql"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// stateNone is the image state that is stored for a frame without image data. The API reports this state as
// inspection.ImageEvicted (discarded).
const stateNone = "none"

// imageState returns the stored form of an image's state.
func imageState(im inspection.ImageInfo) string {
	if im.Size == 0 {
		return stateNone
	}
	return im.State.String()
}

// judgementBits defines the layout of a judgement's key: resultNumber<<judgementBits | judgementIndex.
const judgementBits = 20

// FirstJudgement returns SQL that computes the key of a result's first judgement. The argument is SQL for the result's
// row number, such as "r.n".
func FirstJudgement(result string) string { return fmt.Sprintf("(%s << %d)", result, judgementBits) }

// JudgementsOf returns an SQL BETWEEN clause that matches the row numbers of all judgements of one result. The argument
// is an SQL expression for the result's row number, such as "r.n".
func JudgementsOf(result string) string {
	first := FirstJudgement(result)
	return fmt.Sprintf("BETWEEN %[1]s AND %[1]s + %d", first, 1<<judgementBits-1)
}

// resultRow is a row of the results table, together with related records such as judgements and dispositions.
type resultRow struct {
	n          int64
	stub       bool
	imageState string
	// run is the row number of the part that the frame belongs to, or 0 if there is none.
	run int64
	// duplicate is true if the same image was recorded before. Such a frame does not affect its part's verdict.
	duplicate bool
	// counted is what this frame contributes to its part's totals. It is set by loadEvidence.
	counted inspection.FrameState
	inspection.Result
}

// columns maps the columns of the results table, with the alias r, to the fields of r.
func (r *resultRow) columns() []Column {
	f := &r.Frame
	im := &r.Image
	return []Column{
		{"r.n", &r.n},
		{"r.id", &r.ID},
		{"r.line", &f.Key.Line},
		{"r.station", &f.Key.Station},
		{"r.camera", &f.Key.Camera},
		{"r.session", &f.Key.Session},
		{"r.seq", unsignedColumn{&f.Key.Seq}},
		{"r.stub", &r.stub},
		{"r.attempt", &f.Attempt},
		{"r.view", &f.View},
		{"r.reference", &f.Reference},
		{"r.serial", &f.Serial},
		{"r.run_id", &f.RunID},
		{"r.lot", &f.Lot},
		{"r.work_order", &f.WorkOrder},
		{"r.product", &f.Product},
		{"r.recipe", &f.Recipe},
		{"r.captured_at", TimeColumn{&f.CapturedAt}},
		{"r.encoder", &f.Encoder},
		{"r.sensor", &f.Sensor},
		{"r.camera_serial", &f.CameraSerial},
		{"r.camera_settings", (*string)(&f.CameraSettings)},
		{"r.calibration", &f.Calibration},
		{"r.local_time", TimeColumn{&f.LocalTime}},
		{"r.expiry", &f.Expiry},
		{"r.fields", (*string)(&f.Fields)},
		{"r.belt_window", JSONColumn{&f.Window}},
		{"r.budget_ns", &f.Budget},
		{"r.simulated", &f.Simulated},
		{"r.image_format", TextColumn{&im.Format}},
		{"r.pixel_format", &im.PixelFormat},
		{"r.width", &im.Width},
		{"r.height", &im.Height},
		{"r.stride", &im.Stride},
		{"r.image_size", &im.Size},
		{"r.image_saved", &im.Saved},
		{"r.image_xxh128", &im.XXH128},
		{"r.image_sha256", &im.SHA256},
		{"r.image_ref", &im.Ref},
		{"r.image_node", &im.Node},
		{"r.image_state", &r.imageState},
		{"r.effective_verdict", TextColumn{&r.Effective.Verdict}},
		{"r.effective_source", TextColumn{&r.Effective.Source}},
		{"r.effective_reason", &r.Effective.Reason},
		{"r.received", TimeColumn{&r.Received}},
		{"r.recorded", TimeColumn{&r.Recorded}},
		{"r.revision", &r.Revision},
		{"r.part", &r.run},
		{"r.duplicate", &r.duplicate},
		{"r.superseded", &r.Superseded},
		{"r.master", &r.IsChallengePart},
	}
}

// resultColumns is the select list for scanResult.
var resultColumns = selectList(new(resultRow).columns())

func scanResult(rows *sql.Rows) (*resultRow, error) {
	var r resultRow
	if err := ScanColumns(rows, r.columns()); err != nil {
		return nil, fmt.Errorf("read a result: %w", err)
	}

	r.Number = r.n
	im := &r.Image
	if r.imageState == stateNone {
		im.State = inspection.ImageEvicted
	} else if err := im.State.UnmarshalText([]byte(r.imageState)); err != nil {
		return nil, fmt.Errorf("read result %s: %w", r.ID, err)
	}
	if im.State == inspection.ImagePending {
		im.Ref = "" // the file does not exist yet
	}
	r.Frame.Image = inspection.Image{
		Format:      im.Format,
		PixelFormat: im.PixelFormat,
		Width:       im.Width,
		Height:      im.Height,
		Stride:      im.Stride,
	}
	return &r, nil
}

// selectResults returns a query for rows of the results table. It does not load related records such as judgements. The
// argument `from` is the SQL after FROM.
func selectResults(from string, args ...any) Query[*resultRow] {
	return NewQuery(scanResult, "SELECT "+resultColumns+" FROM "+from, args...)
}

func resultByID(id inspection.ResultID) Query[*resultRow] {
	return selectResults("results r WHERE r.id = $1", id)
}

func resultsOf(rows []*resultRow) (results []inspection.Result) {
	for _, r := range rows {
		results = append(results, r.Result)
	}
	return results
}
