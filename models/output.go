package models

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Each decoder reads one layout of detector outputs. The comments give each tensor's role and shape, with these
// symbols:
//   - N is the batch size, and C is the number of labels.
//   - H and W are the size of the output grid.
//   - A is the number of anchors, and K is the number of detections.
//   - M is the number of mask prototypes.
//   - px means pixels of the model's first input.
const (
	// DecoderPeakGrid reads two grids. "scores" [N,C,H,W] is zero except at local peaks. "boxes" [N,4,H,W] has x1, y1,
	// x2 and y2 in pixels for each grid cell.
	DecoderPeakGrid = "peak-grid"
	// DecoderYOLOX reads "output" [N,A,5+C]. Each row has a box (cx, cy, w, h) relative to its grid cell, the
	// objectness, and C class scores.
	DecoderYOLOX = "yolox"
	// DecoderSSD reads "scores" [N,A,C] and "boxes" [N,A,4], with one row for each of A anchors. A background class
	// adds one score to each row.
	DecoderSSD = "ssd"
	// DecoderYOLOv5 reads "output" [N,A,5+C]. Each row has a box (cx, cy, w, h) in pixels, the objectness, and C class
	// scores. A segmentation model appends M mask coefficients.
	DecoderYOLOv5 = "yolov5"
	// DecoderYOLOv8 reads "output" [N,4+C,A]. Each of the A columns has a box (cx, cy, w, h) in pixels and C class
	// scores. A segmentation model appends M mask coefficients.
	DecoderYOLOv8 = "yolov8"
	// DecoderEnd2End decodes the tensor "output", of shape [N,K,6]: N images with K detections each. A detection
	// consists of a box (usually x1, y1, x2, y2 in pixels), a score and a class. Segmentation models append mask
	// coefficients to each detection.
	DecoderEnd2End = "yolo-end2end"
	// DecoderRTDETR reads "output" [N,K,4+C]. Each of the K detections has a box (cx, cy, w, h) normalised to 0..1, and
	// C class scores.
	DecoderRTDETR = "rtdetr"
	// DecoderRFDETR reads K detections from "boxes" [N,K,4] and "scores" [N,K,C]. A box is (cx, cy, w, h), normalised
	// to 0..1. A background class adds one score to each row. Output.Activation is applied to the scores.
	DecoderRFDETR = "rfdetr"
	// DecoderDetections reads K detections from "boxes" [N,K,4], "scores" [N,K] and "labels" [N,K]. The optional tensor
	// "count" [N] gives the number of valid rows. The batch axis N may be missing.
	DecoderDetections = "detections"
	// DecoderMMDeploy reads K detections from "dets" [N,K,5] and "labels" [N,K]. Each row of "dets" has a box (x1, y1,
	// x2, y2) in pixels and a score.
	DecoderMMDeploy = "mmdeploy"
	// DecoderPaddle reads K detections from "output" [K,6]. Each row has a class, a score and a box (x1, y1, x2, y2) in
	// pixels. The optional tensor "count" [N] gives the number of valid rows.
	DecoderPaddle = "paddle"
)

// A role says what a decoder uses an output tensor for. Output.Tensors maps each role to a tensor's name in the graph.
const (
	RoleScores = "scores"
	RoleBoxes  = "boxes"
	RoleOutput = "output"
	// RolePrototypes is the tensor [N,M,H,W] of M base masks that are combined into each detection's mask. Each base
	// mask covers the whole input image.
	RolePrototypes = "prototypes"
	RoleLabels     = "labels"
	RoleCount      = "count"
	RoleDets       = "dets"
)

// The box formats and units.
const (
	BoxXYXY       = "xyxy"
	BoxYXYX       = "yxyx"
	BoxCXCYWH     = "cxcywh"
	BoxNormalized = "normalized"
	BoxPixel      = "pixel"
)

// The activation functions, which convert a graph's raw outputs to scores.
const (
	ActivationNone    = "none"
	ActivationSoftmax = "softmax" // ActivationSoftmax makes the scores of all classes sum to 1.
	ActivationSigmoid = "sigmoid"
)

// decoderLayout lists the tensors and fields that a decoder needs in a manifest.
type decoderLayout struct {
	roles    []string
	optional []string // roles that may be left out
	strides  strideRule
	fields   []string // the decoder-specific fields of the output section
}

// strideRule says how many strides (grid cell sizes) a decoder expects in the manifest's output.strides.
type strideRule int

const (
	noStrides strideRule = iota
	oneStride
	strideForEachLevel
)

// The decoder-specific fields of a manifest's output section.
const (
	fieldBoxFormat   = "output.box_format"
	fieldBoxUnit     = "output.box_unit"
	fieldBackground  = "output.background"
	fieldActivation  = "output.activation"
	fieldLabelOffset = "output.label_offset"
	fieldRotated     = "output.rotated"
)

// decoders returns the names of all decoders.
func decoders() []string {
	return []string{
		DecoderPeakGrid,
		DecoderYOLOX,
		DecoderSSD,
		DecoderYOLOv5,
		DecoderYOLOv8,
		DecoderEnd2End,
		DecoderRTDETR,
		DecoderRFDETR,
		DecoderDetections,
		DecoderMMDeploy,
		DecoderPaddle,
		DecoderClassifier,
		DecoderSegmentation,
		DecoderAnomaly,
	}
}

// layoutOf returns the tensors and fields that a decoder accepts, or the zero value for an unknown decoder.
func layoutOf(out Output) decoderLayout {
	switch out.Decoder {
	case DecoderPeakGrid:
		return decoderLayout{roles: []string{RoleScores, RoleBoxes}, strides: oneStride}
	case DecoderYOLOX:
		return decoderLayout{roles: []string{RoleOutput}, strides: strideForEachLevel}
	case DecoderSSD:
		return decoderLayout{
			roles:  []string{RoleScores, RoleBoxes},
			fields: []string{fieldBoxFormat, fieldBoxUnit, fieldBackground},
		}
	case DecoderPaddle:
		return decoderLayout{roles: []string{RoleOutput}, optional: []string{RoleCount}}
	case DecoderYOLOv8:
		return decoderLayout{
			roles:    []string{RoleOutput},
			optional: []string{RolePrototypes},
			fields:   []string{fieldRotated},
		}
	case DecoderYOLOv5:
		return decoderLayout{roles: []string{RoleOutput}, optional: []string{RolePrototypes}}
	case DecoderEnd2End:
		return decoderLayout{
			roles:    []string{RoleOutput},
			optional: []string{RolePrototypes},
			fields:   []string{fieldBoxFormat, fieldBoxUnit, fieldRotated},
		}
	case DecoderRTDETR:
		return decoderLayout{roles: []string{RoleOutput}}
	case DecoderRFDETR:
		return decoderLayout{roles: []string{RoleScores, RoleBoxes}, fields: []string{fieldActivation, fieldBackground}}
	case DecoderDetections:
		return decoderLayout{
			roles:    []string{RoleScores, RoleBoxes, RoleLabels},
			optional: []string{RoleCount},
			fields:   []string{fieldBoxFormat, fieldBoxUnit, fieldLabelOffset},
		}
	case DecoderMMDeploy:
		return decoderLayout{roles: []string{RoleDets, RoleLabels}}
	}
	return denseLayout(out)
}

// Axis is the expected length of one output axis (-1 if dynamic), and the manifest field that determines it.
type Axis struct {
	Size       int64
	Field      string
	MayBeEmpty bool // MayBeEmpty is true if the axis may have length 0, which means no detections.
	// Optional is true if the tensor may lack this axis. A tensor has either all of its optional axes or none.
	Optional bool
}

// AxesOfRank returns the axes to expect in an output with the given number of dimensions. If rank differs from
// len(axes), the optional axes are dropped. The boolean is false if the number of axes still differs from rank.
func AxesOfRank(axes []Axis, rank int) ([]Axis, bool) {
	if rank != len(axes) {
		axes = slices.DeleteFunc(slices.Clone(axes), func(a Axis) bool {
			return a.Optional
		})
	}
	return axes, rank == len(axes)
}

// Batched reports whether an output of the given rank has a batch axis. If not, the output belongs to a single sample.
func Batched(axes []Axis, rank int) bool {
	return len(axes) > 0 && (rank == len(axes) || !axes[0].Optional)
}

// OutputAxes returns the expected shape of each output tensor that the decoder reads. The keys are tensor roles, such
// as "boxes", and axis 0 is the dynamic batch axis. The result is nil for an unknown decoder. The strides must divide
// the input size, which ParseManifest ensures.
func (m Manifest) OutputAxes() map[string][]Axis {
	axes := m.allAxes()
	maps.DeleteFunc(axes, func(role string, _ []Axis) bool {
		return m.Output.Tensors[role] == ""
	})
	return axes
}

// allAxes is like OutputAxes, but covers every tensor that the decoder supports, even optional ones that the manifest
// omits.
func (m Manifest) allAxes() map[string][]Axis {
	const tensors = "output.tensors."
	batch := Axis{Size: -1, Field: "batch_sizes"}
	single := Axis{Size: -1, Field: batch.Field, Optional: true}
	count := []Axis{batch, {Size: 1, Field: tensors + RoleCount, Optional: true}}
	classes := Axis{Size: int64(len(m.Labels)), Field: "labels"}
	if m.Output.Background != nil {
		classes.Size++
	}
	fixed := func(n int64, role string) Axis {
		return Axis{Size: n, Field: tensors + role}
	}
	anchors := func(role string) Axis { return Axis{Size: -1, Field: tensors + role} }
	found := func(role string) Axis {
		return Axis{Size: -1, Field: tensors + role, MayBeEmpty: true}
	}
	switch m.Output.Decoder {
	case DecoderPeakGrid:
		h, w := m.cells(m.Output.Strides[0])
		grid := func(axis1 Axis) []Axis {
			return []Axis{batch, axis1, {Size: h, Field: "output.strides"}, {Size: w, Field: "output.strides"}}
		}
		return map[string][]Axis{RoleScores: grid(classes), RoleBoxes: grid(fixed(4, RoleBoxes))}
	case DecoderYOLOX:
		return map[string][]Axis{RoleOutput: {batch, {Size: m.anchors(), Field: "output.strides"}, classes.plus(5)}}
	case DecoderSSD:
		open := anchors(RoleScores)
		return map[string][]Axis{RoleScores: {batch, open, classes}, RoleBoxes: {batch, open, fixed(4, RoleBoxes)}}
	case DecoderYOLOv5:
		return map[string][]Axis{
			RoleOutput:     {batch, anchors(RoleOutput), m.withExtras(classes.plus(5))},
			RolePrototypes: prototypes(batch),
		}
	case DecoderYOLOv8:
		return map[string][]Axis{
			RoleOutput:     {batch, m.withExtras(classes.plus(4)), anchors(RoleOutput)},
			RolePrototypes: prototypes(batch),
		}
	case DecoderEnd2End:
		return map[string][]Axis{
			RoleOutput:     {batch, found(RoleOutput), m.withExtras(fixed(6, RoleOutput))},
			RolePrototypes: prototypes(batch),
		}
	case DecoderRTDETR:
		return map[string][]Axis{RoleOutput: {batch, found(RoleOutput), classes.plus(4)}}
	case DecoderRFDETR:
		return map[string][]Axis{
			RoleScores: {batch, found(RoleScores), classes},
			RoleBoxes:  {batch, found(RoleBoxes), fixed(4, RoleBoxes)},
		}
	case DecoderDetections:
		return map[string][]Axis{
			RoleBoxes:  {single, found(RoleBoxes), fixed(4, RoleBoxes)},
			RoleScores: {single, found(RoleScores)},
			RoleLabels: {single, found(RoleLabels)},
			RoleCount:  count,
		}
	case DecoderPaddle:
		return map[string][]Axis{RoleOutput: {single, found(RoleOutput), fixed(6, RoleOutput)}, RoleCount: count}
	case DecoderMMDeploy:
		return map[string][]Axis{
			RoleDets:   {batch, found(RoleDets), fixed(5, RoleDets)},
			RoleLabels: {batch, found(RoleLabels)},
		}
	}
	return m.denseAxes(batch, classes)
}

// plus returns the axis lengthened by n.
func (a Axis) plus(n int64) Axis {
	a.Size += n
	return a
}

// withExtras adjusts the expected length of a detection row. A rotated box adds one value, its angle. With masks the
// length becomes dynamic, because the manifest does not give the number of mask coefficients.
func (m Manifest) withExtras(row Axis) Axis {
	if m.Output.Rotated {
		row.Size++
	}
	if m.Output.Tensors[RolePrototypes] != "" {
		row.Size = -1
	}
	return row
}

func prototypes(batch Axis) []Axis {
	open := Axis{Size: -1, Field: "output.tensors." + RolePrototypes}
	return []Axis{batch, open, open, open}
}

// RowSize returns the number of values in a detection row, excluding mask coefficients. The result is valid only for
// the YOLO decoders that support masks.
func (m Manifest) RowSize() int {
	switch m.Output.Decoder {
	case DecoderYOLOv5:
		return 5 + len(m.Labels)
	case DecoderYOLOv8:
		return 4 + len(m.Labels)
	default:
		return 6
	}
}

// anchors returns the total number of grid cells over all strides.
func (m Manifest) anchors() (n int64) {
	for _, s := range m.Output.Strides {
		h, w := m.cells(s)
		n += h * w
	}
	return n
}

// cells returns the number of rows and columns in a grid that covers the model's first input. Each cell is stride
// pixels wide and high.
func (m Manifest) cells(stride int) (h, w int64) {
	return int64(m.Inputs[0].Height / stride), int64(m.Inputs[0].Width / stride)
}

func (d *manifestParser) validateOutput(m *Manifest) {
	out := &m.Output
	if !d.isSet("output.score_floor") {
		out.ScoreFloor = 0.01
	}
	if !(out.ScoreFloor > 0 && out.ScoreFloor < 1) {
		d.errorf("output.score_floor", "%v: want a score above 0 (which would keep every cell) and below 1",
			out.ScoreFloor)
	}
	if !oneOf(d, "output.decoder", out.Decoder, decoders()...) {
		return
	}
	l := layoutOf(*out)
	d.validateTensors(out, l)
	d.validateStrides(m, l.strides)
	d.validateLayoutFields(m, l.fields)
	d.validateDenseOutput(m, l.fields)
	d.validateClassNumbers(m)
}

func (d *manifestParser) validateTensors(out *Output, l decoderLayout) {
	for _, r := range l.roles {
		if out.Tensors[r] == "" {
			d.errorf("output.tensors."+r, "required by %s: write the graph's output name", out.Decoder)
		}
	}
	known := slices.Concat(l.roles, l.optional)
	roles := map[string]string{}
	for _, r := range slices.Sorted(maps.Keys(out.Tensors)) {
		name := out.Tensors[r]
		switch {
		case !slices.Contains(known, r):
			d.errorf("output.tensors."+r, "%s has no such role: use %s", out.Decoder, strings.Join(known, ", "))
		case name == "" && slices.Contains(l.optional, r):
			d.errorf("output.tensors."+r, "empty: write the graph's output name, or leave the role out")
		case name != "" && roles[name] != "":
			d.errorf("output.tensors", "%q cannot be %s and %s at once: name two outputs", name, roles[name], r)
		}
		roles[name] = r
	}
}

func (d *manifestParser) validateStrides(m *Manifest, rule strideRule) {
	const field = "output.strides"
	strides := m.Output.Strides
	switch rule {
	case noStrides:
		if d.isSet(field) {
			d.errorf(field, "has no effect with %s: remove it", m.Output.Decoder)
		}
		return
	case oneStride:
		if len(strides) != 1 {
			d.errorf(field, "%d strides: %s has one level: give its pixels per cell, as in [4]",
				len(strides), m.Output.Decoder)
		}
	case strideForEachLevel:
		if len(strides) == 0 {
			d.errorf(field, "required by %s: give the pixels per cell of each level, as in [8, 16, 32]",
				m.Output.Decoder)
		}
	}
	for i, s := range strides {
		f := fmt.Sprintf("%s[%d]", field, i)
		switch {
		case s < 1:
			d.errorf(f, "%d: want 1 px or more", s)
		case len(m.Inputs) > 0 && (m.Inputs[0].Width%s != 0 || m.Inputs[0].Height%s != 0):
			d.errorf(f, "%d does not divide the input's %dx%d: correct the stride or the size",
				s, m.Inputs[0].Width, m.Inputs[0].Height)
		case slices.Contains(strides[:i], s):
			d.errorf(f, "%d is listed twice: remove one", s)
		}
	}
}

// validateLayoutFields checks the fields that not every decoder has.
func (d *manifestParser) validateLayoutFields(m *Manifest, fields []string) {
	out := &m.Output
	for _, f := range []struct {
		name  string
		check func(name string)
	}{
		{fieldBoxFormat, func(f string) {
			oneOfOrDefault(d, f, &out.BoxFormat, BoxXYXY, BoxYXYX, BoxCXCYWH)
		}},
		{fieldBoxUnit, func(f string) {
			if out.Decoder == DecoderEnd2End {
				oneOfOrDefault(d, f, &out.BoxUnit, BoxPixel, BoxNormalized)
				return
			}
			oneOfOrDefault(d, f, &out.BoxUnit, BoxNormalized, BoxPixel)
		}},
		{fieldBackground, func(f string) {
			if b := out.Background; b != nil && (*b < 0 || *b > len(m.Labels)) {
				d.errorf(f, "%d: want an index of the graph's class axis, 0..%d (the labels and the background)", *b, len(m.Labels))
			}
		}},
		{fieldActivation, func(f string) {
			oneOf(d, f, out.Activation, ActivationNone, ActivationSoftmax, ActivationSigmoid)
		}},
		{fieldRotated, func(f string) {
			if out.Rotated && out.Tensors[RolePrototypes] != "" {
				d.errorf(f, "a rotated box has no mask: remove this or the prototypes")
			}
		}},
		{fieldLabelOffset, func(f string) {
			if out.LabelOffset < 0 || out.LabelOffset > 1 {
				d.errorf(f, "%d: want 0, or 1 where the graph's labels begin at 1", out.LabelOffset)
			}
		}},
	} {
		switch {
		case slices.Contains(fields, f.name):
			f.check(f.name)
		case d.isSet(f.name):
			d.errorf(f.name, "has no effect with %s: remove it", out.Decoder)
		}
	}
}
