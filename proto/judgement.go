package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromJudgement returns the message for a judgement.
func FromJudgement(j inspection.Judgement) *assayv1.Judgement {
	return &assayv1.Judgement{
		Role:       FromJudgementKind(j.Kind),
		Verdict:    FromVerdict(j.Verdict),
		Source:     FromSource(j.Source),
		Reason:     string(j.Reason),
		Detail:     j.Detail,
		Cause:      FromProblem(j.Cause),
		Defects:    MapSlice(j.Defects, FromDefect),
		ImageStats: FromImageStats(j.Facts),
		Model:      FromModelRef(j.Model),
		Recipe:     FromRecipeRef(j.Recipe),
		Node:       j.Node,
		Device:     j.Device,
		Variant:    new(j.Variant),
		SpotCheck:  j.SpotCheck,
		EjectOnly:  j.EjectOnly,
		Timings:    FromTimings(j.Timings),
		At:         FromTime(j.At),
		Heatmap:    FromHeatmap(j.Heatmap),
		Regions:    MapSlice(j.Regions, fromRegionResult),
		Codes:      MapSlice(j.Codes, fromCodeReading),

		SpotCheckChance: j.SpotCheckChance,
		LightingNote:    textOrAbsent(j.LightingNote),
	}
}

// ToJudgement converts a protobuf message to a Judgement. A nil message gives the verdict UNDETERMINED.
func ToJudgement(j *assayv1.Judgement) inspection.Judgement {
	return inspection.Judgement{
		Kind:      ToJudgementKind(j.GetRole()),
		Verdict:   ToVerdict(j.GetVerdict()),
		Source:    ToSource(j.GetSource()),
		Reason:    inspection.Reason(j.GetReason()),
		Detail:    j.GetDetail(),
		Cause:     ToProblem(j.GetCause()),
		Defects:   MapSlice(j.GetDefects(), ToDefect),
		Facts:     ToImageStats(j.GetImageStats()),
		Model:     ToModelRef(j.GetModel()),
		Recipe:    ToRecipeRef(j.GetRecipe()),
		Node:      j.GetNode(),
		Device:    j.GetDevice(),
		Variant:   j.GetVariant(),
		SpotCheck: j.GetSpotCheck(),
		EjectOnly: j.GetEjectOnly(),
		Timings:   ToTimings(j.GetTimings()),
		At:        ToTime(j.GetAt()),
		Heatmap:   ToHeatmap(j.GetHeatmap()),
		Regions:   MapSlice(j.GetRegions(), toRegionResult),
		Codes:     MapSlice(j.GetCodes(), toCodeReading),

		SpotCheckChance: j.GetSpotCheckChance(),
		LightingNote:    j.GetLightingNote(),
	}
}

// MapSlice applies convert to each element. It returns nil for an empty slice.
func MapSlice[A, B any](in []A, convert func(A) B) []B {
	if len(in) == 0 {
		return nil
	}
	out := make([]B, len(in))
	for i, v := range in {
		out[i] = convert(v)
	}
	return out
}

// textOrAbsent returns the value of an optional field that is absent if its text is empty.
func textOrAbsent(text string) *string {
	if text == "" {
		return nil
	}
	return new(text)
}

// FromDefect returns the message for a defect.
func FromDefect(d inspection.Defect) *assayv1.Defect {
	return &assayv1.Defect{
		Id:          FromInt(d.ID),
		Class:       d.Class,
		Code:        d.Code,
		Severity:    FromInt(d.Severity),
		Score:       d.Score,
		Box:         FromBox(d.Box),
		Region:      d.Region,
		Cell:        cellOf(d.Region),
		Object:      FromInt(d.Object),
		Unit:        d.Unit,
		Called:      d.Called,
		Verdict:     FromVerdict(d.Verdict),
		Mask:        FromMask(d.Mask),
		BoxMm:       fromOptional(d.BoxMM, FromBox),
		Tool:        d.Tool,
		TemplateBox: fromOptional(d.TemplateBox, FromBox),
		Count:       fromOptional(d.Count, fromWrongCount),
		Value:       fromOptional(d.Value, FromValue),
		Polygon:     MapSlice(d.Polygon, FromPoint),
		Fill:        textOrAbsent(string(d.Fill)),
	}
}

// ToDefect returns the defect in a message.
func ToDefect(m *assayv1.Defect) inspection.Defect {
	return inspection.Defect{
		ID:          int(m.GetId()),
		Class:       m.GetClass(),
		Code:        m.GetCode(),
		Severity:    int(m.GetSeverity()),
		Score:       m.GetScore(),
		Box:         ToBox(m.GetBox()),
		Region:      m.GetRegion(),
		Object:      int(m.GetObject()),
		Unit:        m.GetUnit(),
		Called:      m.GetCalled(),
		Verdict:     ToVerdict(m.GetVerdict()),
		Mask:        ToMask(m.GetMask()),
		BoxMM:       toOptional(m.GetBoxMm(), ToBox),
		Tool:        m.GetTool(),
		TemplateBox: toOptional(m.GetTemplateBox(), ToBox),
		Count:       toOptional(m.GetCount(), toWrongCount),
		Value:       toOptional(m.GetValue(), ToValue),
		Polygon:     MapSlice(m.GetPolygon(), ToPoint),
		Fill:        inspection.Fault(m.GetFill()),
	}
}

// FromMask converts a mask to a protobuf message. It returns nil if m is nil.
func FromMask(m *inspection.Mask) *assayv1.Mask {
	if m == nil {
		return nil
	}
	return &assayv1.Mask{
		Width:  FromInt(m.Width),
		Height: FromInt(m.Height),
		Counts: m.Counts,
	}
}

// ToMask converts a protobuf message to a mask. It returns nil if m is nil.
func ToMask(m *assayv1.Mask) *inspection.Mask {
	if m == nil {
		return nil
	}
	return &inspection.Mask{
		Width:  int(m.GetWidth()),
		Height: int(m.GetHeight()),
		Counts: m.GetCounts(),
	}
}

// FromHeatmap converts a heatmap to a protobuf message. It returns nil if h is nil.
func FromHeatmap(h *inspection.Heatmap) *assayv1.Heatmap {
	if h == nil {
		return nil
	}
	return &assayv1.Heatmap{
		Png:  h.PNG,
		Area: FromBox(h.Area),
		Low:  h.Low,
		High: h.High,
	}
}

// ToHeatmap converts a protobuf message to a heatmap. It returns nil if m is nil.
func ToHeatmap(m *assayv1.Heatmap) *inspection.Heatmap {
	if m == nil {
		return nil
	}
	return &inspection.Heatmap{
		PNG:  m.GetPng(),
		Area: ToBox(m.GetArea()),
		Low:  m.GetLow(),
		High: m.GetHigh(),
	}
}

// FromBox returns the message for a box.
func FromBox(b inspection.Box) *assayv1.Box {
	return &assayv1.Box{X1: b.X1, Y1: b.Y1, X2: b.X2, Y2: b.Y2}
}

// ToBox returns the box in a message.
func ToBox(b *assayv1.Box) inspection.Box {
	return inspection.Box{
		X1: b.GetX1(),
		Y1: b.GetY1(),
		X2: b.GetX2(),
		Y2: b.GetY2(),
	}
}

// FromImageStats converts image statistics to a protobuf message. It returns nil if f is nil, which means that nothing
// was measured.
func FromImageStats(f *inspection.ImageFacts) *assayv1.ImageStats {
	if f == nil {
		return nil
	}
	return &assayv1.ImageStats{
		Width:     FromInt(f.Width),
		Height:    FromInt(f.Height),
		Mean:      f.Mean,
		Contrast:  f.Contrast,
		Sharpness: f.Sharpness,
		Aligned:   f.Aligned,
		ShiftX:    f.ShiftX,
		ShiftY:    f.ShiftY,
		Repeated:  f.Repeated,
		Misshapen: f.Misshapen,
		PartIsCut: trueOrAbsent(f.PartIsCut),
		IsWindow:  trueOrAbsent(f.IsWindow),
		Pose:      fromOptional(f.Pose, FromPose),

		SharpnessScale: FromInt(f.SharpnessScale),
	}
}

// ToImageStats converts a protobuf message to image statistics. It returns nil if f is nil, which means that nothing
// was measured.
func ToImageStats(f *assayv1.ImageStats) *inspection.ImageFacts {
	if f == nil {
		return nil
	}
	return &inspection.ImageFacts{
		Width:     int(f.Width),
		Height:    int(f.Height),
		Mean:      f.Mean,
		Contrast:  f.Contrast,
		Sharpness: f.Sharpness,
		Aligned:   f.Aligned,
		ShiftX:    f.ShiftX,
		ShiftY:    f.ShiftY,
		Repeated:  f.Repeated,
		Misshapen: f.Misshapen,
		PartIsCut: f.GetPartIsCut(),
		IsWindow:  f.GetIsWindow(),
		Pose:      toOptional(f.Pose, toPose),

		SharpnessScale: int(f.SharpnessScale),
	}
}

// FromModelRef returns the message for a model reference.
func FromModelRef(m inspection.ModelRef) *assayv1.ModelRef {
	return &assayv1.ModelRef{
		Name:    m.Name,
		Version: m.Version,
		Digest:  m.Digest,
	}
}

// ToModelRef returns the model reference in a message.
func ToModelRef(m *assayv1.ModelRef) inspection.ModelRef {
	return inspection.ModelRef{
		Name:    m.GetName(),
		Version: m.GetVersion(),
		Digest:  m.GetDigest(),
	}
}

// FromRecipeRef returns the message for a recipe reference.
func FromRecipeRef(r inspection.RecipeRef) *assayv1.RecipeRef {
	return &assayv1.RecipeRef{
		Name:     r.Name,
		Revision: FromInt(r.Revision),
		Digest:   r.Digest,
	}
}

// ToRecipeRef returns the recipe reference in a message.
func ToRecipeRef(r *assayv1.RecipeRef) inspection.RecipeRef {
	return inspection.RecipeRef{
		Name:     r.GetName(),
		Revision: int(r.GetRevision()),
		Digest:   r.GetDigest(),
	}
}

// FromTimings converts the durations of a frame's processing steps to a protobuf message. Steps that did not run are
// left unset.
func FromTimings(t inspection.Timings) *assayv1.Timings {
	return &assayv1.Timings{
		Receive:       FromDuration(t.Receive),
		Queue:         FromDuration(t.Queue),
		Decode:        FromDuration(t.Decode),
		ComputeInput:  FromDuration(t.ComputeInput),
		ComputeInfer:  FromDuration(t.ComputeInfer),
		ComputeOutput: FromDuration(t.ComputeOutput),
		Forward:       FromDuration(t.Forward),
		Commit:        FromDuration(t.Commit),
	}
}

// ToTimings returns the timings in a message.
func ToTimings(t *assayv1.Timings) inspection.Timings {
	return inspection.Timings{
		Receive:       ToDuration(t.GetReceive()),
		Queue:         ToDuration(t.GetQueue()),
		Decode:        ToDuration(t.GetDecode()),
		ComputeInput:  ToDuration(t.GetComputeInput()),
		ComputeInfer:  ToDuration(t.GetComputeInfer()),
		ComputeOutput: ToDuration(t.GetComputeOutput()),
		Forward:       ToDuration(t.GetForward()),
		Commit:        ToDuration(t.GetCommit()),
	}
}

// FromEffectiveVerdict converts the verdict that currently applies to a frame, with its source and reason, to a
// protobuf message.
func FromEffectiveVerdict(e inspection.EffectiveVerdict) *assayv1.EffectiveVerdict {
	return &assayv1.EffectiveVerdict{
		Verdict: FromVerdict(e.Verdict),
		Source:  FromSource(e.Source),
		Reason:  string(e.Reason),
	}
}

// ToEffectiveVerdict converts a protobuf message to an EffectiveVerdict.
func ToEffectiveVerdict(e *assayv1.EffectiveVerdict) inspection.EffectiveVerdict {
	return inspection.EffectiveVerdict{
		Verdict: ToVerdict(e.GetVerdict()),
		Source:  ToSource(e.GetSource()),
		Reason:  inspection.Reason(e.GetReason()),
	}
}
