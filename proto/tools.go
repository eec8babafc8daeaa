package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fromOptional converts a value that may be absent.
func fromOptional[A, M any](v *A, convert func(A) *M) *M {
	if v == nil {
		return nil
	}
	return convert(*v)
}

// toOptional converts a message that may be absent.
func toOptional[M, A any](m *M, convert func(*M) A) *A {
	if m == nil {
		return nil
	}
	return new(convert(m))
}

// FromCount converts a minimum and maximum count to a protobuf message.
func FromCount(c inspection.Count) *assayv1.CountRange {
	return &assayv1.CountRange{Min: FromInt(c.Min), Max: FromInt(c.Max)}
}

func fromWrongCount(c inspection.WrongCount) *assayv1.WrongCount {
	return &assayv1.WrongCount{
		Class:    c.Class,
		Found:    FromInt(c.Found),
		Expected: FromCount(c.Expected),
	}
}

func toWrongCount(m *assayv1.WrongCount) inspection.WrongCount {
	return inspection.WrongCount{
		Class:    m.GetClass(),
		Found:    int(m.GetFound()),
		Expected: inspection.Count{Min: int(m.GetExpected().GetMin()), Max: int(m.GetExpected().GetMax())},
	}
}

func fromRegionResult(g inspection.RegionResult) *assayv1.RegionResult {
	return &assayv1.RegionResult{
		Name:    g.Name,
		Tool:    g.Tool,
		Model:   FromModelRef(g.Model),
		Box:     FromBox(g.Box),
		Crop:    FromBox(g.Crop),
		Verdict: FromVerdict(g.Verdict),
		Score:   g.Score,
		Values:  MapSlice(g.Values, FromValue),
		Edges:   MapSlice(g.Edges, FromEdge),
		Warning: g.Warning,
		Cause:   FromProblem(g.Cause),
		Cell:    cellOf(g.Name),
		Objects: MapSlice(g.Objects, fromObjectResult),

		ClassEvidence: fromClassEvidence(g.ClassEvidence),
	}
}

func fromObjectResult(o inspection.ObjectResult) *assayv1.ObjectResult {
	return &assayv1.ObjectResult{
		Number:        FromInt(o.Number),
		Box:           FromBox(o.Box),
		Class:         o.Class,
		Score:         o.Score,
		Verdict:       FromVerdict(o.Verdict),
		Values:        MapSlice(o.Values, FromValue),
		FinderClass:   o.FinderClass,
		FinderScore:   o.FinderScore,
		ClassEvidence: fromClassEvidence(o.ClassEvidence),
	}
}

func toObjectResult(m *assayv1.ObjectResult) inspection.ObjectResult {
	return inspection.ObjectResult{
		Number:        int(m.GetNumber()),
		Box:           ToBox(m.GetBox()),
		Class:         m.GetClass(),
		Score:         m.GetScore(),
		Verdict:       ToVerdict(m.GetVerdict()),
		Values:        MapSlice(m.GetValues(), ToValue),
		FinderClass:   m.GetFinderClass(),
		FinderScore:   m.GetFinderScore(),
		ClassEvidence: toClassEvidence(m.GetClassEvidence()),
	}
}

// cellOf returns the grid row and column encoded in a region's name, or nil if there are none.
func cellOf(region string) *assayv1.Cell {
	c := inspection.CellOf(region)
	if c == (inspection.Cell{}) {
		return nil
	}
	return &assayv1.Cell{Row: FromInt(c.Row), Column: FromInt(c.Column)}
}

func toRegionResult(m *assayv1.RegionResult) inspection.RegionResult {
	return inspection.RegionResult{
		Name:    m.GetName(),
		Tool:    m.GetTool(),
		Model:   ToModelRef(m.GetModel()),
		Box:     ToBox(m.GetBox()),
		Crop:    ToBox(m.GetCrop()),
		Verdict: ToVerdict(m.GetVerdict()),
		Score:   m.GetScore(),
		Values:  MapSlice(m.GetValues(), ToValue),
		Edges:   MapSlice(m.GetEdges(), toEdge),
		Warning: m.GetWarning(),
		Cause:   ToProblem(m.GetCause()),
		Objects: MapSlice(m.GetObjects(), toObjectResult),

		ClassEvidence: toClassEvidence(m.GetClassEvidence()),
	}
}

func fromClassEvidence(e *inspection.ClassEvidence) *assayv1.ClassEvidence {
	if e == nil {
		return nil
	}
	return &assayv1.ClassEvidence{Likeliest: MapSlice(e.Likeliest, FromInt), Unsure: string(e.Unsure)}
}

func toClassEvidence(m *assayv1.ClassEvidence) *inspection.ClassEvidence {
	if m == nil {
		return nil
	}
	return &inspection.ClassEvidence{
		Likeliest: MapSlice(m.GetLikeliest(), func(number int32) int { return int(number) }),
		Unsure:    inspection.UnsureReason(m.GetUnsure()),
	}
}

// FromValue converts a value measured by an inspection tool to a protobuf message. The message shares its pointer
// fields with v.
func FromValue(v inspection.Value) *assayv1.ToolValue {
	return &assayv1.ToolValue{
		Name:    v.Name,
		Number:  v.Number,
		Unit:    v.Unit,
		Min:     v.Min,
		Max:     v.Max,
		Text:    v.Text,
		Nominal: v.Nominal,
	}
}

// ToValue converts a protobuf message to a measured value. A nil message gives the zero Value.
func ToValue(m *assayv1.ToolValue) inspection.Value {
	if m == nil {
		return inspection.Value{}
	}
	return inspection.Value{
		Name:    m.Name,
		Number:  m.Number,
		Unit:    m.Unit,
		Min:     m.Min,
		Max:     m.Max,
		Text:    m.Text,
		Nominal: m.Nominal,
	}
}

func fromCodeReading(r inspection.CodeReading) *assayv1.CodeReading {
	return &assayv1.CodeReading{
		Tool:    r.Tool,
		Region:  r.Region,
		Text:    r.Text,
		Serial:  r.Serial,
		Lot:     r.Lot,
		Fault:   r.Fault,
		Detail:  r.Detail,
		Product: r.Product,
		Serials: r.Serials,
	}
}

func toCodeReading(m *assayv1.CodeReading) inspection.CodeReading {
	return inspection.CodeReading{
		Tool:    m.GetTool(),
		Region:  m.GetRegion(),
		Text:    m.GetText(),
		Serial:  m.GetSerial(),
		Lot:     m.GetLot(),
		Fault:   m.GetFault(),
		Detail:  m.GetDetail(),
		Product: m.GetProduct(),
		Serials: m.GetSerials(),
	}
}

// FromPose converts a part's position and angle in a frame to a protobuf message.
func FromPose(p inspection.Pose) *assayv1.Pose {
	return &assayv1.Pose{X: p.X, Y: p.Y, Angle: p.Angle, Score: p.Score}
}

func toPose(m *assayv1.Pose) inspection.Pose {
	return inspection.Pose{
		X:     m.GetX(),
		Y:     m.GetY(),
		Angle: m.GetAngle(),
		Score: m.GetScore(),
	}
}
