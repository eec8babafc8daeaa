package export

import (
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// Each row type in this file defines an exported table. An empty string, a zero time and a nil pointer are exported as
// null. Other programs depend on the column order, so add new columns at the end. Document them in
// docs/how-to/export.md.

// origin holds the columns that all tables share.
type origin struct {
	Received  time.Time `column:"received"`
	Line      string    `column:"line"`
	Station   string    `column:"station"`
	Serial    string    `column:"serial"`
	RunID     string    `column:"run_id"`
	Lot       string    `column:"lot"`
	WorkOrder string    `column:"work_order"`
	Product   string    `column:"product"`
	Recipe    string    `column:"recipe"`
	Revision  *int      `column:"recipe_revision"`
}

// ownFields holds the plant's own fields as one JSON object, so that the columns do not depend on the data.
type ownFields struct {
	Fields string `column:"fields"`
}

func (f ownFields) fields() inspection.Fields { return inspection.Fields(f.Fields) }

// stop holds the columns that say whether the interlock refuses the row's part.
type stop struct {
	Stopped bool   `column:"stopped"`
	Refusal string `column:"refusal"`
	Problem string `column:"problem"`
}

func stopOf(r *inspection.Refusal) stop {
	if r == nil {
		return stop{}
	}
	return stop{Stopped: true, Refusal: r.Code, Problem: string(r.Problem.Code)}
}

type partRow struct {
	ID string `column:"part_id"`
	origin
	Run             int       `column:"run"`
	Verdict         string    `column:"verdict"`
	Automatic       string    `column:"automatic_verdict"`
	Decision        string    `column:"decision"`
	Score           *float64  `column:"score"`
	Frames          int       `column:"frames"`
	Complete        bool      `column:"complete"`
	Replaced        bool      `column:"replaced"`
	IsChallengePart bool      `column:"master"`
	DecidedAt       time.Time `column:"decided_at"`
	ownFields
	stop
	// OwnVerdict leaves out the findings of the part's other runs. The statistics count the run under it.
	OwnVerdict string `column:"own_verdict"`
}

func newPartRow(run trace.Run, frames []inspection.Result) partRow {
	row := partRow{
		ID:              string(run.ID),
		Run:             run.Ordinal,
		Verdict:         run.Verdict.String(),
		Decision:        string(truth.OfPart(run, frames)),
		Frames:          run.Frames(),
		Complete:        run.Complete,
		Replaced:        run.Replaced,
		IsChallengePart: run.IsChallengePart,
		ownFields:       ownFields{string(run.Fields)},
		stop:            stopOf(run.Refusal),
		OwnVerdict:      run.OwnVerdict().String(),
		origin: origin{
			run.First,
			run.Line,
			run.Station,
			run.Serial,
			run.RunID,
			run.Lot,
			run.WorkOrder,
			run.Product,
			run.Recipe,
			nonZero(run.RecipeRevision),
		},
	}
	var verdicts []inspection.Verdict
	if !run.Complete {
		verdicts = append(verdicts, inspection.Undetermined)
	}
	for _, r := range frames {
		verdicts = append(verdicts, automaticVerdict(r))
		row.Score = highestScore(row.Score, judgementOf(r))
		if at := lastDisposition(r).At; at.After(row.DecidedAt) {
			row.DecidedAt = at
		}
	}
	if len(frames) >= run.Frames() {
		row.Automatic = inspection.Strictest(verdicts...).String()
	}
	return row
}

// frameOrigin holds the columns that the results and defects tables share.
type frameOrigin struct {
	ID string `column:"result_id"`
	origin
	Camera          string `column:"camera"`
	View            string `column:"view"`
	Model           string `column:"model"`
	Version         string `column:"model_version"`
	Simulated       bool   `column:"simulated"`
	IsChallengePart bool   `column:"master"`
}

func originOf(r inspection.Result, j inspection.Judgement) frameOrigin {
	f := r.Frame
	return frameOrigin{
		ID:              string(r.ID),
		Camera:          f.Key.Camera,
		View:            f.View,
		Model:           j.Model.Name,
		Version:         j.Model.Version,
		Simulated:       f.Simulated,
		IsChallengePart: r.IsChallengePart,
		origin: origin{
			r.Received,
			f.Key.Line,
			f.Key.Station,
			f.Serial,
			f.RunID,
			f.Lot,
			f.WorkOrder,
			f.Product,
			f.Recipe,
			nonZero(j.Recipe.Revision),
		},
	}
}

type resultRow struct {
	frameOrigin
	Captured  time.Time `column:"captured"`
	Verdict   string    `column:"verdict"`
	Reason    string    `column:"reason"`
	Automatic string    `column:"automatic_verdict"`
	Decision  string    `column:"decision"`
	Score     *float64  `column:"score"`
	Called    *int      `column:"called_defects"`
	Image     string    `column:"image"`
	Bulk      string    `column:"bulk_decision"`
	author
	Node   string `column:"node"`
	Device string `column:"device"`

	PoseX     *float64 `column:"pose_x"`
	PoseY     *float64 `column:"pose_y"`
	PoseAngle *float64 `column:"pose_angle"`
	Codes     string   `column:"codes_read"`
	Expiry    string   `column:"expiry"`
	ownFields
	stop
}

type author struct {
	Operator  string    `column:"operator"`
	DecidedAt time.Time `column:"decided_at"`
	Comment   string    `column:"comment"`
}

func newResultRow(r inspection.Result) resultRow {
	j := judgementOf(r)
	last := lastDisposition(r)
	row := resultRow{
		frameOrigin: originOf(r, j),
		Captured:    r.Frame.CapturedAt,
		Verdict:     r.Effective.Verdict.String(),
		Reason:      string(r.Effective.Reason),
		Automatic:   automaticVerdict(r).String(),
		Decision:    string(truth.Of(r).Truth),
		Score:       highestScore(nil, j),
		Bulk:        last.Bulk,
		author:      author{last.Operator, last.At, last.Comment},
		Node:        j.Node,
		Device:      j.Device,
		Expiry:      r.Frame.Expiry,
		ownFields:   ownFields{string(r.Frame.Fields)},
		stop:        stopOf(r.Refusal),
	}
	if j.Source == inspection.SourceModel || len(j.Called()) > 0 {
		row.Called = new(len(j.Called()))
	}
	if r.Image.Size > 0 {
		row.Image = r.Image.State.String()
	}
	if r.Image.State == inspection.ImageKept && r.Image.Format == inspection.FormatReduced {
		row.Image = r.Image.Format.String()
	}
	if p := poseOf(j); p != nil {
		row.PoseX = &p.X
		row.PoseY = &p.Y
		row.PoseAngle = &p.Angle
	}
	var codes []string
	for _, c := range j.Codes {
		if c.Text != "" {
			codes = append(codes, c.Text)
		}
	}
	row.Codes = strings.Join(codes, "\n")
	return row
}

type valueRow struct {
	frameOrigin
	Region string   `column:"region"`
	Tool   string   `column:"tool"`
	Name   string   `column:"name"`
	Number *float64 `column:"number"`
	Unit   string   `column:"unit_of_measure"`
	Min    *float64 `column:"min"`
	Max    *float64 `column:"max"`
	Text   string   `column:"text"`
	Fault  string   `column:"fault"`

	Calibration *int `column:"calibration"`
	Refused     bool `column:"refused"`
	cell
	ownFields
	stop
}

// cell is a region's position in a grid of repeated regions. Both fields are nil if the region is not in a grid.
type cell struct {
	Row    *int `column:"region_row"`
	Column *int `column:"region_column"`
}

func cellOf(region string) cell {
	c := inspection.CellOf(region)
	return cell{nonZero(c.Row), nonZero(c.Column)}
}

// eachValue writes one row for each value that was measured or read in a frame.
func eachValue(r inspection.Result, write func(valueRow) error) error {
	j, _ := r.AcceptedJudgement()
	for _, g := range r.MeasuredRegions() {
		accepted := slices.ContainsFunc(j.Regions, func(o inspection.RegionResult) bool { return o.Name == g.Name })
		for _, v := range g.Values {
			row := valueRow{
				frameOrigin: originOf(r, judgementOf(r)),
				Region:      g.Name,
				Tool:        g.Tool,
				Name:        v.Name,
				Number:      v.Number,
				Unit:        v.Unit,
				Min:         v.Min,
				Max:         v.Max,
				Text:        v.Text,
				Fault:       v.Fault(),
				Calibration: nonZero(r.Frame.Calibration),
				Refused:     !accepted,
				cell:        cellOf(g.Name),
				ownFields:   ownFields{string(r.Frame.Fields)},
				stop:        stopOf(r.Refusal),
			}
			row.Model = g.Model.Name
			row.Version = g.Model.Version
			if err := write(row); err != nil {
				return err
			}
		}
	}
	return nil
}

type defectRow struct {
	frameOrigin
	Judgement    *int     `column:"judgement"`
	DefectID     *int     `column:"defect_id"`
	Class        string   `column:"class"`
	Code         string   `column:"code"`
	Severity     *int     `column:"severity"`
	Score        *float64 `column:"score"`
	Called       bool     `column:"called"`
	X1           *float64 `column:"x1"`
	Y1           *float64 `column:"y1"`
	X2           *float64 `column:"x2"`
	Y2           *float64 `column:"y2"`
	Region       string   `column:"region"`
	Unit         string   `column:"unit"`
	Decision     string   `column:"decision"`
	DecidedClass string   `column:"operator_class"`
	DecidedCode  string   `column:"operator_code"`
	author
	Tool    string `column:"tool"`
	Counted string `column:"counted_class"`
	Found   *int   `column:"counted"`

	ValueName   string   `column:"value_name"`
	ValueNumber *float64 `column:"value_number"`
	ValueUnit   string   `column:"value_unit"`
	ValueMin    *float64 `column:"value_min"`
	ValueMax    *float64 `column:"value_max"`
	cell
	Object *int `column:"object"`
	ownFields
	stop
}

// eachDefect writes a result's defects that match the selection and have the given class. An empty class means all.
func eachDefect(r inspection.Result, class string, selected selection, write func(defectRow) error) error {
	for _, d := range truth.Of(r).Defects {
		if named, _ := d.Named(); class != "" && d.Class != class && named != class {
			continue
		}
		if !selected.hasDefect(d, r.Image) {
			continue
		}
		row := defectRow{
			frameOrigin:  originOf(r, judgementOf(r)),
			Class:        d.Class,
			Code:         d.Code,
			Severity:     nonZero(d.Severity),
			Called:       d.Called,
			Region:       d.Region,
			Unit:         d.Unit,
			Object:       nonZero(d.Object),
			Decision:     string(d.Decision),
			DecidedClass: d.By.Class,
			DecidedCode:  d.By.Code,
			author:       author{d.By.Operator, d.By.At, d.By.Comment},
			ownFields:    ownFields{string(r.Frame.Fields)},
			stop:         stopOf(r.Refusal),
		}
		if d.Decision == "" {
			row.Decision = string(inspection.TruthUndecided)
		}
		if d.Decision != inspection.Escape {
			row.frameOrigin = originOf(r, r.Judgements[d.Judgement])
			row.Judgement = &d.Judgement
			row.DefectID = &d.ID
			row.Score = &d.Score
		}
		if g := regionOf(r, d); g.Tool != "" {
			row.Region = g.Name
			row.Tool = g.Tool
			row.Model = g.Model.Name
			row.Version = g.Model.Version
		}
		row.cell = cellOf(row.Region)
		if v := d.Value; v != nil {
			row.ValueName = v.Name
			row.ValueNumber = v.Number
			row.ValueUnit = v.Unit
			row.ValueMin = v.Min
			row.ValueMax = v.Max
		}
		if d.Count != nil {
			row.Counted = d.Count.Class
			row.Found = &d.Count.Found
		}
		if b := d.Box; b != (inspection.Box{}) {
			row.X1 = &b.X1
			row.Y1 = &b.Y1
			row.X2 = &b.X2
			row.Y2 = &b.Y2
		}
		if err := write(row); err != nil {
			return err
		}
	}
	return nil
}

// regionOf returns the inspected image region to which a defect belongs, or the zero value if there is none. If the
// inspection missed the defect, the region is looked up by the defect's position.
func regionOf(r inspection.Result, d truth.Defect) inspection.RegionResult {
	if d.Decision == inspection.Escape {
		return truth.RegionAt(judgementOf(r), d.Box)
	}
	for _, g := range r.Judgements[d.Judgement].Regions {
		if g.Name == d.Region {
			return g
		}
	}
	return inspection.RegionResult{}
}

func poseOf(j inspection.Judgement) *inspection.Pose {
	if j.Facts == nil {
		return nil
	}
	return j.Facts.Pose
}

// judgementOf chooses which of a result's judgements to export. It prefers the model's judgement, even if the model
// answered late and the frame had already received a fallback verdict.
func judgementOf(r inspection.Result) inspection.Judgement {
	if i := truth.ScoredJudgementIndex(r); i >= 0 {
		return r.Judgements[i]
	}
	return r.Primary()
}

func automaticVerdict(r inspection.Result) inspection.Verdict {
	return inspection.Effective(r.Judgements, r.Announced, nil).Verdict
}

func highestScore(score *float64, j inspection.Judgement) *float64 {
	for _, d := range j.Defects {
		if score == nil || d.Score > *score {
			score = new(d.Score)
		}
	}
	return score
}

func lastDisposition(r inspection.Result) inspection.Disposition {
	if active := inspection.ActiveDispositions(r.Dispositions); len(active) > 0 {
		return active[len(active)-1]
	}
	return inspection.Disposition{}
}

func nonZero(n int) *int {
	if n == 0 {
		return nil
	}
	return &n
}
