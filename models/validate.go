package models

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// These limits only catch typing errors in a manifest. The inference engine does not need them.
const (
	maxInputSide = 8192
	maxBatch     = 64
	maxConstant  = 1024
)

// validate applies the defaults and records every error.
func (d *manifestParser) validate(m *Manifest) {
	d.validateTask(m)
	if len(m.Inputs) == 0 {
		d.errorf("inputs", "required: name at least one image input of the graph")
	}
	for i := range m.Inputs {
		field := fmt.Sprintf("inputs[%d]", i)
		d.validateInput(field, m.Task, &m.Inputs[i])
		sameName := func(in Input) bool { return in.Name == m.Inputs[i].Name }
		if slices.ContainsFunc(m.Inputs[:i], sameName) {
			d.errorf(field+".name", "%q is named twice: give each input of the graph one entry", m.Inputs[i].Name)
		}
		if in := m.Inputs[i]; in.Decode != m.Inputs[0].Decode {
			d.errorf(field+".decode", "%s beside %s: a frame is decoded once: write the same for all inputs",
				in.Decode, m.Inputs[0].Decode)
		}
	}
	for i := range m.Constants {
		d.validateConstant(i, m)
	}
	d.validateLabels(m.Labels)
	d.validateOutput(m)
	d.validateTraining(m.Training)
	d.validateCells(m.Cells, m.Inputs)
	if !(m.NMS.IoU >= 0 && m.NMS.IoU < 1) {
		d.errorf("nms.iou", "%v: want 0 (no suppression) or an overlap below 1, such as 0.45", m.NMS.IoU)
	}
	if m.NMS.ClassAgnostic && m.NMS.IoU == 0 {
		d.errorf("nms.class_agnostic", "has no effect without nms.iou: set it, or remove this")
	}
	d.validateMadeFor(m)
	d.validateLighting(m.Lighting)
	d.validateBatches(m)
	d.validateVariants(m)
	d.validateGolden("golden", m, &m.Golden)
}

func (d *manifestParser) validateMadeFor(m *Manifest) {
	f := &m.MadeFor
	if !slices.ContainsFunc(m.Inputs, Input.NeedsReference) {
		if d.isSet("made_for") {
			d.errorf(
				"made_for",
				"has no effect: no input of the model is filled from a reference: "+
					"remove it, and set limits in the recipe's image section",
			)
		}
		return
	}
	if !d.isSet("made_for.max_difference") {
		f.MaxDifference = 0.5
	}
	if !(f.MaxDifference > 0 && f.MaxDifference <= 1) {
		d.errorf("made_for.max_difference", "%v: want a share above 0, at most 1", f.MaxDifference)
	}
	if !d.isSet("made_for.min_similarity") && f.MaxDifference < 1 {
		f.MinSimilarity = 0.6
	}
	if !(f.MinSimilarity >= 0 && f.MinSimilarity <= 1) {
		d.errorf("made_for.min_similarity", "%v: want 0 to 1", f.MinSimilarity)
	}
	if !(f.MinContrast >= 0 && f.MinContrast <= 255) {
		d.errorf("made_for.min_contrast", "%v: want grey values from 0 to 255", f.MinContrast)
	}
}

func (d *manifestParser) validateInput(field string, task Task, in *Input) {
	if in.Name == "" {
		d.errorf(field+".name", "required: write the graph's input name")
	}
	oneOf(d, field+".layout", in.Layout, NCHW, NHWC)
	oneOfOrDefault(d, field+".type", &in.Type, Float32, Uint8)
	for _, side := range []struct {
		name string
		px   int
	}{{".width", in.Width}, {".height", in.Height}} {
		if side.px < 1 || side.px > maxInputSide {
			d.errorf(field+side.name, "%d: want 1..%d pixels", side.px, maxInputSide)
		}
	}
	oneOf(d, field+".color", in.Color, Gray, RGB, BGR)
	if !d.isSet(field + ".sources") {
		in.Sources = []Source{SourceFrame}
	}
	if len(in.Sources) == 0 {
		d.errorf(field+".sources", "empty: name what fills the channels, or leave it out for [frame]")
	}
	for i, s := range in.Sources {
		f := fmt.Sprintf("%s.sources[%d]", field, i)
		oneOf(d, f, s, SourceFrame, SourceReference, SourceDifference)
		if slices.Contains(in.Sources[:i], s) {
			d.errorf(f, "%q is listed twice: remove one", s)
		}
	}
	d.validateDecode(field, in)
	d.validateResize(field, task, in)
	d.validateValues(field, in)
}

func (d *manifestParser) validateDecode(field string, in *Input) {
	oneOfOrDefault(d, field+".decode", &in.Decode, DecodeFull, DecodeScaled, DecodeBinned)
	switch {
	case in.Decode != DecodeScaled && in.Decode != DecodeBinned:
	case in.Resize == ResizeNone:
		d.errorf(field+".decode", "has no effect with resize: none: remove it")
	case in.NeedsReference():
		d.errorf(
			field+".decode",
			"%s: a frame is laid over its template, which is decoded in full, "+
				"and the two would differ everywhere: remove it, or remove reference and difference from sources",
			in.Decode,
		)
	}
}

func (d *manifestParser) validateResize(field string, task Task, in *Input) {
	oneOf(d, field+".resize", in.Resize, Letterbox, Stretch, Crop, ResizeNone)
	if in.Resize == Crop && task != TaskClassify {
		d.errorf(
			field+".resize",
			"crop is for task: classify: other tasks would miss defects outside the centre: use letterbox or stretch",
		)
	}
	switch {
	case !d.isSet(field + ".crop_share"):
	case in.Resize != Crop:
		d.errorf(field+".crop_share", "has no effect without resize: crop: remove it")
	case !(in.CropShare >= 0.5 && in.CropShare <= 1):
		d.errorf(field+".crop_share", "%v is not from 0.5 to 1: divide the size of the crop by the size of the "+
			"resize, as in 224 / 256 = 0.875", in.CropShare)
	}
	oneOfOrDefault(d, field+".interpolation", &in.Interpolation, Antialias, Area, Linear, Nearest)
	oneOfOrDefault(d, field+".anchor", &in.Anchor, Center, TopLeft)
	if in.Resize == ResizeNone && d.isSet(field+".interpolation") {
		d.errorf(field+".interpolation", "has no effect with resize: none: remove it")
	}
	for _, f := range []string{".anchor", ".pad", ".pad_with_mean"} {
		if in.Resize != Letterbox && d.isSet(field+f) {
			d.errorf(field+f, "has no effect without resize: letterbox: remove it")
		}
	}
	if in.PadWithMean && d.isSet(field+".pad") {
		d.errorf(field+".pad", "has no effect with pad_with_mean: remove one of them")
	}
	if !(in.Pad >= 0 && in.Pad <= 255) {
		d.errorf(field+".pad", "%v: want a pixel value, 0..255", in.Pad)
	}
}

// validateValues checks scale, mean and std, and expands mean and std to one value per colour channel.
func (d *manifestParser) validateValues(field string, in *Input) {
	if !d.isSet(field + ".scale") {
		in.Scale = 1
	}
	if in.Scale == 0 || !finite(in.Scale) {
		d.errorf(field+".scale", "%v: want a number that is not 0, such as 1 or 0.00392156862745098 (1/255)", in.Scale)
	}
	in.Mean = d.perComponent(field+".mean", in.Mean, 0, in.Color.Components())
	in.Std = d.perComponent(field+".std", in.Std, 1, in.Color.Components())
	for i, s := range in.Std {
		if s <= 0 {
			d.errorf(fmt.Sprintf("%s.std[%d]", field, i), "%v: pixels are divided by it: want a number above 0", s)
		}
	}
	if in.Type != Uint8 {
		return
	}
	for _, f := range []string{".scale", ".mean", ".std"} {
		if d.isSet(field + f) {
			d.errorf(field+f, "type: uint8 takes pixels as they are: remove it, or use type: float32")
		}
	}
	if slices.Contains(in.Sources, SourceDifference) {
		d.errorf(field+".sources", "type: uint8 cannot hold a difference, which may be negative: use type: float32")
	}
}

func (d *manifestParser) validateConstant(i int, m *Manifest) {
	field := fmt.Sprintf("constants[%d]", i)
	c := m.Constants[i]
	namesInput := func(in Input) bool { return in.Name == c.Name }
	namesConstant := func(o Constant) bool { return o.Name == c.Name }
	switch {
	case c.Name == "":
		d.errorf(field+".name", "required: write the graph's input name")
	case slices.ContainsFunc(m.Inputs, namesInput) || slices.ContainsFunc(m.Constants[:i], namesConstant):
		d.errorf(field+".name", "%q is named twice: give each input of the graph one entry", c.Name)
	}
	if !oneOf(d, field+".type", c.Type, Float32, Float64, Int64, Int32, Uint8, Bool) {
		return
	}
	if len(c.Values) == 0 || len(c.Values) > maxConstant {
		d.errorf(field+".values", "%d values: want 1..%d", len(c.Values), maxConstant)
	}
	low, high := c.Type.bounds()
	for k, v := range c.Values {
		whole := c.Type == Float32 || c.Type == Float64 || v == math.Trunc(v)
		if !(v >= low && v <= high) || !whole {
			d.errorf(fmt.Sprintf("%s.values[%d]", field, k), "%v: want a number that %s can hold", v, c.Type)
		}
	}
}

// bounds returns the range of values that a constant of type t may have. For int64 the range is ±2^53, because a
// manifest's numbers are parsed as float64.
func (t TensorType) bounds() (low, high float64) {
	switch t {
	case Float32:
		return -math.MaxFloat32, math.MaxFloat32
	case Int64:
		return -1 << 53, 1 << 53
	case Int32:
		return math.MinInt32, math.MaxInt32
	case Uint8:
		return 0, math.MaxUint8
	case Bool:
		return 0, 1
	default:
		return -math.MaxFloat64, math.MaxFloat64
	}
}

func (d *manifestParser) perComponent(field string, vs []float64, fallback float64, n int) []float64 {
	if !d.isSet(field) {
		vs = []float64{fallback}
	}
	for i, v := range vs {
		if !finite(v) {
			d.errorf(fmt.Sprintf("%s[%d]", field, i), "%v: want a finite number", v)
		}
	}
	if len(vs) == 1 {
		return slices.Repeat(vs, n)
	}
	if len(vs) != n {
		d.errorf(field, "%d values for %d color components: give one for all, or one for each", len(vs), n)
	}
	return vs
}

// CheckLabels validates class names in the same way as ParseManifest. The file name is used only in error messages. The
// error wraps inspection.ErrInvalid.
func CheckLabels(file string, labels []string) error {
	d := manifestParser{file: file}
	d.validateLabels(labels)
	if len(d.errs) > 0 {
		return fmt.Errorf("%w: %w", inspection.ErrInvalid, errors.Join(d.errs...))
	}
	return nil
}

func (d *manifestParser) validateLabels(labels []string) {
	if len(labels) == 0 {
		d.errorf("labels", "required: name the classes in the order of the graph's class axis")
	}
	seen := map[string]bool{}
	for i, l := range labels {
		field := fmt.Sprintf("labels[%d]", i)
		switch {
		case l == "" || l != strings.TrimSpace(l) || inspection.ValidName(field, l) != nil:
			d.errorf(field, "%.40q: want a name of at most %d printable bytes, without blanks around it",
				l, inspection.MaxName)
		case l == "*":
			d.errorf(field, "\"*\" stands for every other class in recipes: choose another name")
		case seen[l]:
			d.errorf(field, "%q is listed twice: class names must differ", l)
		}
		seen[l] = true
	}
}

func (d *manifestParser) validateBatches(m *Manifest) {
	if !d.isSet("batch_sizes") {
		m.BatchSizes = []int{1}
	}
	if len(m.BatchSizes) == 0 {
		d.errorf("batch_sizes", "empty: list at least one, or leave it out for [1]")
	}
	before := 0
	for i, n := range m.BatchSizes {
		if n <= before || n > maxBatch {
			d.errorf(fmt.Sprintf("batch_sizes[%d]", i), "%d: want ascending sizes of 1..%d, such as [1, 2, 4, 8]",
				n, maxBatch)
		}
		before = n
	}
}

// oneOf reports whether got is one of the known values, and records an error if it is not.
func oneOf[T ~string](d *manifestParser, field string, got T, known ...T) bool {
	switch {
	case slices.Contains(known, got):
		return true
	case got == "":
		d.errorf(field, "required: want one of %s", joinNames(known))
	default:
		d.errorf(field, "%.40q: want one of %s", got, joinNames(known))
	}
	return false
}

// oneOfOrDefault is like oneOf, but for an optional field that defaults to known[0].
func oneOfOrDefault[T ~string](d *manifestParser, field string, v *T, known ...T) {
	if !d.isSet(field) {
		*v = known[0]
	}
	oneOf(d, field, *v, known...)
}

func joinNames[T ~string](vs []T) string {
	names := make([]string, len(vs))
	for i, v := range vs {
		names[i] = string(v)
	}
	return strings.Join(names, ", ")
}

func finite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }
