package models

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// The decoders of models that give no boxes. H and W are open: a map is spread evenly over the whole input, or
// over Output.MapArea. With Output.Layout NHWC, the class axis of a map is its last.
const (
	DecoderClassifier = "classifier" // scores [N,C], see Activation
	// scores [N,C,H,W] (C+1 with a background class), see Activation; or labels [N,H,W] or [N,1,H,W]
	DecoderSegmentation = "segmentation"
	// map and mask [N,1,H,W] or [N,H,W]; score and label [N] or [N,1]: as anomalib names them
	DecoderAnomaly = "anomaly"
)

// The roles of their tensors beyond those that box decoders have.
const (
	RoleMap   = "map"
	RoleScore = "score"
	RoleLabel = "label" // 0 or 1
	RoleMask  = "mask"  // 0 or 1
)

// The fields of output that they alone have.
const (
	fieldRegionAt      = "output.region_at"
	fieldMinRegion     = "output.min_region"
	fieldNormalization = "output.normalization"
	fieldLayout        = "output.layout"
	fieldMapArea       = "output.map_area"
	fieldBinary        = "output.binary"
)

// Normalization is what anomalib 1 writes into metadata.json beside a graph whose scores are raw. A raw score s becomes
// (s - threshold) / (max - min) + 0.5, cut to 0..1: the threshold of the image's score is image_threshold, that of
// the map pixel_threshold. All are finite, and each max above its min.
type Normalization struct {
	ImageThreshold float64 `yaml:"image_threshold"` // required
	PredScoresMin  float64 `yaml:"pred_scores.min"` // required
	PredScoresMax  float64 `yaml:"pred_scores.max"` // required

	// these three: required with the role map, and not to be given without it
	PixelThreshold float64 `yaml:"pixel_threshold"`
	MapsMin        float64 `yaml:"anomaly_maps.min"` //
	MapsMax        float64 `yaml:"anomaly_maps.max"` //
}

// evidenceAxes is OutputAxes for the decoders here, with the roles that the manifest leaves out. It is nil for others.
func (m Manifest) evidenceAxes(batch, classes Axis) map[string][]Axis {
	open := func(role string) Axis {
		return Axis{Size: -1, Field: "output.tensors." + role}
	}
	one := func(role string) Axis {
		return Axis{Size: 1, Field: "output.tensors." + role, Optional: true}
	}
	planes := func(role string, channels Axis) []Axis {
		if m.Output.Layout == NHWC {
			return []Axis{batch, open(role), open(role), channels}
		}
		return []Axis{batch, channels, open(role), open(role)}
	}
	picture := func(role string) []Axis { return planes(role, one(role)) }
	number := func(role string) []Axis { return []Axis{batch, one(role)} }
	switch m.Output.Decoder {
	case DecoderClassifier:
		if m.Output.Binary {
			classes = Axis{Size: 1, Field: fieldBinary, Optional: true}
		}
		return map[string][]Axis{RoleScores: {batch, classes}}
	case DecoderSegmentation:
		return map[string][]Axis{RoleScores: planes(RoleScores, classes), RoleLabels: picture(RoleLabels)}
	case DecoderAnomaly:
		return map[string][]Axis{
			RoleMap:   picture(RoleMap),
			RoleMask:  picture(RoleMask),
			RoleScore: number(RoleScore),
			RoleLabel: number(RoleLabel),
		}
	}
	return nil
}

// evidenceLayout is layoutOf for the decoders here. What has no effect beside the roles that are named is left out of
// it.
func evidenceLayout(out Output) layout {
	named := func(role string) bool { return out.Tensors[role] != "" }
	switch out.Decoder {
	case DecoderClassifier:
		return layout{roles: []string{RoleScores}, fields: []string{fieldActivation, fieldBinary}}
	case DecoderSegmentation:
		l := layout{
			optional: []string{RoleScores, RoleLabels},
			fields:   []string{fieldBackground, fieldMinRegion, fieldLayout, fieldMapArea},
		}
		if named(RoleScores) {
			l.fields = append(l.fields, fieldActivation, fieldRegionAt)
		}
		return l
	case DecoderAnomaly:
		l := layout{optional: []string{RoleMap, RoleScore, RoleLabel, RoleMask}, fields: []string{fieldNormalization}}
		if named(RoleMap) || named(RoleMask) {
			l.fields = append(l.fields, fieldMinRegion, fieldLayout, fieldMapArea)
		}
		if named(RoleMap) && !named(RoleMask) {
			l.fields = append(l.fields, fieldRegionAt)
		}
		return l
	}
	return layout{}
}

// decodersOf returns the decoders that suit a task.
func decodersOf(t Task) []string {
	switch t {
	case TaskClassify:
		return []string{DecoderClassifier}
	case TaskAnomaly:
		return []string{DecoderAnomaly}
	case TaskSegment:
		return []string{DecoderSegmentation, DecoderYOLOv5, DecoderYOLOv8, DecoderEnd2End}
	default:
		return slices.DeleteFunc(decoders(), evidenceDecoder)
	}
}

// evidenceDecoder reports whether a decoder is one of those here.
func evidenceDecoder(decoder string) bool {
	return slices.Contains([]string{DecoderClassifier, DecoderSegmentation, DecoderAnomaly}, decoder)
}

// validateTask checks that the decoder suits the task.
func (d *document) validateTask(m *Manifest) {
	if !oneOf(d, "task", m.Task, TaskDetect, TaskClassify, TaskAnomaly, TaskSegment) ||
		!slices.Contains(decoders(), m.Output.Decoder) {
		return
	}
	suit := decodersOf(m.Task)
	switch {
	case !slices.Contains(suit, m.Output.Decoder):
		d.errorf(
			"output.decoder",
			"%s does not suit task: %s: use %s, or correct the task",
			m.Output.Decoder,
			m.Task,
			list(suit),
		)
	case m.Task == TaskSegment && m.Output.Decoder != DecoderSegmentation && m.Output.Tensors[RolePrototypes] == "":
		d.errorf(
			"output.tensors."+RolePrototypes,
			"required by task: segment: without it %s gives boxes alone, which is task: detect",
			m.Output.Decoder,
		)
	}
}

// validateEvidence checks what only the decoders here ask for, and fills in what is left out. fields are those of
// output that have an effect.
func (d *document) validateEvidence(m *Manifest, fields []string) {
	out := &m.Output
	own := []string{fieldRegionAt, fieldMinRegion, fieldNormalization, fieldLayout, fieldMapArea, fieldBinary}
	for _, f := range own {
		if !slices.Contains(fields, f) && d.given(f) {
			d.errorf(f, "has no effect with %s and these tensors: remove it", out.Decoder)
		}
	}
	if !evidenceDecoder(out.Decoder) {
		return
	}
	if d.given("nms") {
		d.errorf("nms", "has no effect with %s: remove it", out.Decoder)
	}
	d.validateRoles(m)
	channels := d.channels(m)
	if out.Activation == ActivationSoftmax && channels == 1 {
		d.errorf(fieldActivation, "softmax over one class is always 1: use sigmoid or none, or state the background")
	}
	if slices.Contains(fields, fieldRegionAt) {
		d.validateRegionAt(out, channels)
	}
	if slices.Contains(fields, fieldMinRegion) {
		d.validateMaps(m)
	}
	if n := out.Normalization; n != nil && slices.Contains(fields, fieldNormalization) {
		d.validateNormalization(*n, out.Tensors[RoleMap] != "")
	}
}

// channels returns the length of the graph's class axis.
func (d *document) channels(m *Manifest) int {
	switch {
	case m.Output.Binary:
		if len(m.Labels) != 2 {
			d.errorf("labels", "%d labels: output.binary needs two: what a score of 0 means, then what 1 means",
				len(m.Labels))
		}
		return 1
	case m.Output.Background != nil:
		return len(m.Labels) + 1
	}
	return len(m.Labels)
}

// validateMaps checks the fields of outputs that have a value for each pixel.
func (d *document) validateMaps(m *Manifest) {
	out := &m.Output
	if !d.given(fieldMinRegion) {
		out.MinRegion = 1
	}
	if out.MinRegion < 1 {
		d.errorf(fieldMinRegion, "%d: want 1 px of the map or more", out.MinRegion)
	}
	if d.given(fieldLayout) {
		oneOf(d, fieldLayout, out.Layout, NCHW, NHWC)
	}
	if !d.given(fieldMapArea) || len(m.Inputs) == 0 {
		return
	}
	a, in := out.MapArea, m.Inputs[0]
	within := func(from, to float64, px int) bool {
		return from >= 0 && from < to && to <= float64(px)
	}
	if len(a) != 4 || !within(a[0], a[2], in.Width) || !within(a[1], a[3], in.Height) {
		d.errorf(fieldMapArea, "%v: want x1, y1, x2, y2 within the input's %dx%d px", a, in.Width, in.Height)
	}
}

// MapArea returns what the maps of a parsed manifest show, in px of the first input.
func (m Manifest) MapArea() inspection.Box {
	if a := m.Output.MapArea; len(a) == 4 {
		return inspection.Box{X1: a[0], Y1: a[1], X2: a[2], Y2: a[3]}
	}
	return inspection.Box{X2: float64(m.Inputs[0].Width), Y2: float64(m.Inputs[0].Height)}
}

// validateRoles checks that the roles that may be left out are not left out all, and the labels that an anomaly model
// may have.
func (d *document) validateRoles(m *Manifest) {
	named := func(role string) bool { return m.Output.Tensors[role] != "" }
	switch m.Output.Decoder {
	case DecoderSegmentation:
		if named(RoleScores) == named(RoleLabels) {
			d.errorf("output.tensors", "segmentation reads either scores or labels: name one of them")
		}
	case DecoderAnomaly:
		if !named(RoleMap) && !named(RoleScore) {
			d.errorf("output.tensors", "anomaly needs a map, a score or both: name the graph's outputs")
		}
		if len(m.Labels) > 1 {
			d.errorf(
				"labels",
				"%d labels: an anomaly model has no defect classes: give one, such as [anomaly]",
				len(m.Labels),
			)
		}
	}
}

// validateRegionAt checks the score from which a pixel belongs to a region. It is 0.5 where nothing else says so: where
// the strongest class may be as weak as it likes and be the strongest all the same. Of scores that the graph made ready
// nobody but the manifest knows which.
func (d *document) validateRegionAt(out *Output, channels int) {
	half := out.Decoder == DecoderAnomaly || out.Activation == ActivationSigmoid || channels == 1
	if !half && out.Activation == ActivationNone && out.Background == nil && !d.given(fieldRegionAt) {
		d.errorf(
			fieldRegionAt,
			"required by activation: none without a background: 0.5 where the graph decides each class alone (sigmoid), "+
				"0 where the classes share one total (softmax), so that every pixel is of its strongest",
		)
	}
	if !d.given(fieldRegionAt) && half {
		out.RegionAt = 0.5
	}
	if !(out.RegionAt >= 0 && out.RegionAt <= 1) || half && out.RegionAt == 0 {
		d.errorf(fieldRegionAt, "%v: want a score above 0 and up to 1", out.RegionAt)
	}
}

func (d *document) validateNormalization(n Normalization, hasMap bool) {
	type number struct {
		name  string
		value float64
	}
	check := func(threshold, low, high number) {
		for _, v := range []number{threshold, low, high} {
			field := join(fieldNormalization, v.name)
			switch {
			case !d.given(field):
				d.errorf(field, "required: copy it from metadata.json")
			case !finite(v.value):
				d.errorf(field, "%v: want a finite number: export the model again after a validation run", v.value)
			}
		}
		if high.value <= low.value {
			d.errorf(
				join(fieldNormalization, high.name),
				"%v is not above %s %v: copy both from metadata.json",
				high.value,
				low.name,
				low.value,
			)
		}
	}
	check(
		number{"image_threshold", n.ImageThreshold},
		number{"pred_scores.min", n.PredScoresMin},
		number{"pred_scores.max", n.PredScoresMax},
	)
	if hasMap {
		check(
			number{"pixel_threshold", n.PixelThreshold},
			number{"anomaly_maps.min", n.MapsMin},
			number{"anomaly_maps.max", n.MapsMax},
		)
		return
	}
	for _, name := range []string{"pixel_threshold", "anomaly_maps.min", "anomaly_maps.max"} {
		if field := join(fieldNormalization, name); d.given(field) {
			d.errorf(field, "has no effect without the role map: remove it")
		}
	}
}
