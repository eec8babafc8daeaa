package store

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
)

// runRow is a stored run. Its table is named parts.
type runRow struct {
	n int64 // n is the row number, or 0 if the row has not been inserted yet.
	// earliest is the earliest time at which any of the frames was received. It can be before Run.First, because frames
	// are not always recorded in order of receipt.
	earliest time.Time
	deadline inspection.Instant // deadline is when to stop waiting for the part's remaining images.
	// supersededBy is the row number of a later run of the same part. It is 0 if no run is known for certain to be
	// later.
	supersededBy int64
	// overruled is the net number of frames that dispositions have turned into PASS. Only flushStats writes it.
	overruled int64
	// freed is the stats.FreedFrames of the run. Only flushStats writes it.
	freed int64
	// frameLoss is the stats.FirstLoss of the run's frames. It is kept in the row, so that a commit reads no other frame.
	// An operator's name may follow the reason, here and in loss: see unpackLoss.
	frameLoss stats.Loss
	// loss is the reason under which the statistics count the run, or "". Only trackRun sets it.
	loss stats.Loss
	// stored is what this row contributed to the statistics at the time it was read.
	stored partCount
	// hadLeftQueue is true if the part's frames were already out of the review queue when this row was read. See
	// leftQueue.
	hadLeftQueue bool
	// storedHistory is the JSON of Run.FindingHistory, as stored in the column rework.
	storedHistory string
	trace.Run
}

// storedRun is the scan target for a row of the parts table.
type storedRun struct {
	runRow
	views   []viewCounts
	history sql.NullString
}

// runIDColumn selects a run's ID, which is that of its first frame.
const runIDColumn = "(SELECT id FROM results WHERE n = p.n) AS id"

// columns pairs each column of the parts table with the field that receives its value. The query must give the table
// the alias p.
func (p *storedRun) columns() []Column {
	return []Column{
		{"p.n", &p.n},
		{runIDColumn, &p.ID},
		{"p.line", &p.Line},
		{"p.station", &p.Station},
		{"p.serial", &p.Serial},
		{"p.run_id", &p.RunID},
		{"p.run", &p.Ordinal},
		{"p.lot", &p.Lot},
		{"p.work_order", &p.WorkOrder},
		{"p.product", &p.Product},
		{"p.fields", (*string)(&p.Fields)},
		{"p.recipe", &p.Recipe},
		{"p.recipe_revision", &p.RecipeRevision},
		{"p.other_recipe", &p.OtherRecipe},
		{"p.verdict", TextColumn{&p.Verdict}},
		{"p.complete", &p.Complete},
		{"p.closed", &p.Closed},
		{"p.replaced", &p.Replaced},
		{"p.expected_views", JSONColumn{&p.RequiredViews}},
		{"p.views", JSONColumn{&p.views}},
		{"p.began", TimeColumn{&p.First}},
		{"p.first", TimeColumn{&p.earliest}},
		{"p.last", TimeColumn{&p.Last}},
		{"p.until", TimeColumn{&p.Until}},
		{"p.revision", &p.Revision},
		{"p.event", &p.Event},
		{"p.run_order", JSONColumn{&p.Order}},
		{"p.deadline", &p.deadline},
		{"p.superseded_by", &p.supersededBy},
		{"p.serial_in_doubt", &p.SerialInDoubt},
		{"p.overruled", &p.overruled},
		{"p.freed", &p.freed},
		{"p.frame_loss", &p.frameLoss},
		{"p.loss", &p.loss},
		{"p.carrier", &p.Carrier},
		{"p.master", &p.IsChallengePart},
		{"p.rework", &p.history},
	}
}

// runColumns is the select list for scanRun.
var runColumns = selectList(new(storedRun).columns())

func scanRun(rows *sql.Rows) (*runRow, error) { return scanRunWith(rows) }

// scanRunWith is like scanRun, for a row that has further columns after runColumns.
func scanRunWith(rows *sql.Rows, further ...any) (*runRow, error) {
	var stored storedRun
	if err := rows.Scan(append(columnValues(stored.columns()), further...)...); err != nil {
		return nil, fmt.Errorf("read a part: %w", err)
	}
	run := &stored.runRow
	if stored.history.Valid {
		if err := json.Unmarshal([]byte(stored.history.String), &run.FindingHistory); err != nil {
			return nil, fmt.Errorf("read a part's findings: %w", err)
		}
	}
	run.storedHistory = stored.history.String
	stored.unpackViews()
	run.stored = run.count()
	run.hadLeftQueue = run.leftQueue()
	return run, nil
}

// unpackViews fills in the fields of the Run that are stored in another form.
func (p *storedRun) unpackViews() {
	p.Number = p.n
	for _, v := range p.views {
		p.Views = append(p.Views, trace.ViewTally{View: v.View, Frames: v.Frames})
	}
}

// viewCounts is the JSON form of the frame counts for one view of a part.
type viewCounts struct {
	View   string `json:"v,omitempty"`
	Frames [4]int `json:"n"` // Frames counts the view's frames, indexed by inspection.Verdict.
}

// historyJSON returns the part's defects and repairs as JSON. It returns "" if there are none, as for most parts.
func (run *runRow) historyJSON() string {
	if run.FindingHistory.IsZero() {
		return ""
	}
	// Marshalling could fail only for an out-of-range time, and these times come from the node's own clock.
	text, _ := json.Marshal(&run.FindingHistory)
	return string(text)
}

// fixedColumns returns the columns that are written when the row is inserted, but not by ordinary updates.
func (run *runRow) fixedColumns() []Column {
	return []Column{
		{"n", run.n},
		{"line", run.Line},
		{"station", run.Station},
		{"serial", run.Serial},
		{"run_id", run.RunID},
		{"began", run.First.UnixMicro()},
		{"deadline", int64(run.deadline)},
		{"carrier", run.Carrier},
		{"master", run.IsChallengePart},
	}
}

// changingColumns returns the columns that are written every time the row is saved. The caller must update
// run.storedHistory first.
func (run *runRow) changingColumns() ([]Column, error) {
	counts := make([]viewCounts, len(run.Views))
	for i, v := range run.Views {
		counts[i] = viewCounts{View: v.View, Frames: v.Frames}
	}
	views, err := json.Marshal(counts)
	if err != nil {
		return nil, fmt.Errorf("write a part's views: %w", err)
	}
	order, err := json.Marshal(&run.Order)
	if err != nil {
		return nil, fmt.Errorf("write a part's order: %w", err)
	}

	var expectedViews, history any // Leave these values nil if they are empty, so that they are stored as NULL.
	if len(run.RequiredViews) > 0 {
		expectedViews = JSONList(run.RequiredViews)
	}
	if run.storedHistory != "" {
		history = run.storedHistory
	}

	return []Column{
		{"run", run.Ordinal},
		{"lot", run.Lot},
		{"work_order", run.WorkOrder},
		{"product", run.Product},
		{"fields", string(run.Fields)},
		{"recipe", run.Recipe},
		{"recipe_revision", run.RecipeRevision},
		{"other_recipe", run.OtherRecipe},
		{"verdict", run.Verdict.String()},
		{"complete", run.Complete},
		{"closed", run.Closed},
		{"replaced", run.Replaced},
		{"expected_views", expectedViews},
		{"views", string(views)},
		{"first", run.earliest.UnixMicro()},
		{"last", run.Last.UnixMicro()},
		{"until", run.Until.UnixMicro()},
		{"revision", int64(run.Revision)},
		{"event", int64(run.Event)},
		{"run_order", string(order)},
		{"superseded_by", run.supersededBy},
		{"serial_in_doubt", run.SerialInDoubt},
		{"frame_loss", string(run.frameLoss)},
		{"loss", string(run.loss)},
		{"rework", history},
		{"standing", run.HasUnresolvedFindings()},
	}, nil
}

// selectRuns returns a query for rows of the parts table. The argument `from` is the SQL that follows FROM.
func selectRuns(from string, args ...any) Query[*runRow] {
	return NewQuery(scanRun, "SELECT "+runColumns+" FROM "+from, args...)
}

func runByNumber(n int64) Query[*runRow] {
	return selectRuns("parts p WHERE p.n = $1 LIMIT 1", n)
}

// runOfResult selects the run that a frame belongs to.
func runOfResult(id inspection.ResultID) Query[*runRow] {
	return selectRuns("parts p WHERE p.n = (SELECT part FROM results WHERE id = $1) LIMIT 1", id)
}

// stationSerial identifies a part at a station. Lookups by this key use an index, so they stay fast even if the part
// has been inspected many times.
type stationSerial struct{ line, station, serial string }

func stationSerialOf(run *trace.Run) stationSerial {
	return stationSerial{run.Line, run.Station, run.Serial}
}

const hasStationSerial = " WHERE p.serial = $1 AND p.line = $2 AND p.station = $3 AND p.serial <> ''"

// latestRunQuery returns a query for a part's current run at a station, that is, the run that no other has superseded
// or replaced.
func latestRunQuery(d Dialect, of stationSerial) Query[*runRow] {
	from := d.Indexed("parts p", "parts_current") + hasStationSerial + " AND p.superseded_by = 0 AND p.replaced = 0"
	return selectRuns(from+" LIMIT 1", of.serial, of.line, of.station)
}

// supersededRunsQuery returns a query for the runs that were superseded by the run in row `by`, newest first.
func supersededRunsQuery(d Dialect, of stationSerial, by int64) Query[*runRow] {
	from := d.Indexed("parts p", "parts_current") + hasStationSerial + " AND p.superseded_by = $4 ORDER BY p.n DESC"
	return selectRuns(from, of.serial, of.line, of.station, by)
}

// namedRunQuery returns a query for the latest run with the given run ID, station and serial number. The serial number
// may be empty.
func namedRunQuery(d Dialect, of stationSerial, runID string) Query[*runRow] {
	from := d.Indexed("parts p", "parts_run") +
		" WHERE p.run_id = $1 AND p.serial = $2 AND p.line = $3 AND p.station = $4 AND p.run_id <> ''"
	return selectRuns(from+" ORDER BY p.n DESC LIMIT 1", runID, of.serial, of.line, of.station)
}
