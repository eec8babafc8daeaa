package modelimport

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// Confidence says how certain a proposed value is.
type Confidence string

// The confidence levels.
const (
	Known Confidence = "known" // stated by the file or by the user
	// Assumed means that the value is usual for the model family. The user should check it.
	Assumed Confidence = "assumed"
	// Unknown means that the user must fill in the value. Until then, the manifest is invalid.
	Unknown Confidence = "UNKNOWN"
)

// Field is one proposed setting of the manifest, together with an explanation.
type Field struct {
	Path string `json:"field"` // the field's path in the manifest, such as inputs[0].width
	// Value is the setting as YAML text. If Confidence is Unknown, models.Placeholder stands for the missing part.
	Value      string     `json:"value"`
	Confidence Confidence `json:"confidence"`
	Why        string     `json:"why"` // the source of the value, or a hint if the value is unknown
}

type field = Field

func known(path, value, why string) field   { return field{path, value, Known, why} }
func assumed(path, value, why string) field { return field{path, value, Assumed, why} }
func unknown(path, why string) field {
	return field{path, models.Placeholder, Unknown, why}
}

// Proposal is a manifest inferred from a graph.
type Proposal struct {
	Family  string `json:"family"`  // the recognised model family, or "" if none
	Decoder string `json:"decoder"` // empty if the user must choose the decoder
	// Reasons explains why the model family was chosen. It has several entries if several families fit equally well.
	Reasons []string `json:"reasons"`
	// Fields lists the settings in the order in which they appear in the manifest.
	Fields []Field `json:"fields"`
	// Warnings describe image areas that the model will not inspect, and outputs that may be misinterpreted.
	Warnings []string `json:"warnings,omitempty"`
	// Advice suggests an optional change to the manifest that makes the model faster.
	Advice string `json:"advice,omitempty"`
}

// UnknownFields returns the fields that a person must fill in.
func (p *Proposal) UnknownFields() []Field { return p.FieldsWith(Unknown) }

// FieldsWith returns the fields with a given confidence.
func (p *Proposal) FieldsWith(s Confidence) []Field {
	return slices.DeleteFunc(slices.Clone(p.Fields), func(f Field) bool {
		return f.Confidence != s
	})
}

// Propose infers a manifest for a graph, which must have passed models.CheckGraph. An unrecognised graph is not an
// error, and gives a proposal with unknown values. Propose returns an error wrapping inspection.ErrInvalid if the graph
// contradicts the options or is known to be unsupported.
func Propose(m *onnx.Model, o Options) (*Proposal, error) {
	f, err := gatherFacts(m, o)
	if err != nil {
		return nil, err
	}
	p, err := f.propose()
	switch warning := f.reconstructionWarning(); {
	case warning == "":
	case err != nil:
		err = fmt.Errorf("%w; %s", err, warning)
	default:
		p.Warnings = slices.Insert(p.Warnings, 0, warning)
	}
	return p, err
}

// reconstructionWarning warns if an output has the shape of an input image, and otherwise returns "". The shape alone
// cannot tell an autoencoder from a segmentation model that has as many classes as the image has channels.
func (f *graphFacts) reconstructionWarning() string {
	for _, out := range f.outputs {
		fits := func(in imageInput) bool { return hasShape(out, in.Shape...) }
		// An output without any fixed axis, such as the map of anomalib 1, would fit every input.
		if slices.ContainsFunc(f.images, fits) && slices.Max(out.Shape[len(out.Shape)-3:]) > 0 {
			return "the output " + formatTensor(out) + " has the input's shape, so it may be an autoencoder's " +
				"reconstruction, which Assay cannot judge. If so, export the difference instead, for example " +
				"(x - model(x)).abs().mean(1, keepdim=True), and import it with --task anomaly"
		}
	}
	return ""
}

func (f *graphFacts) propose() (*Proposal, error) {
	if err := f.checkSupported(); err != nil {
		return nil, err
	}
	best, err := f.recognise()
	if err != nil {
		return nil, err
	}
	if len(best) == 0 {
		best = []hypothesis{f.unrecognised()}
	}
	p, err := f.proposal(best[0])
	if err != nil {
		return nil, err
	}
	for _, c := range best[1:] {
		other, err := f.proposal(c)
		if err != nil {
			return nil, err
		}
		p.merge(other)
	}
	p.chooseDecode(f.images, f.options)
	if f.model.HasInt8CeilPool() {
		p.Warnings = append(p.Warnings, "the graph has an 8-bit AveragePool with ceil_mode and count_include_pad. "+
			"ONNX Runtime can halve its last row and column, so a defect at the lower or right edge may pass: "+
			"use the float graph, or export with count_include_pad=False")
	}
	return p, nil
}

// These ranks grade the evidence that a graph belongs to a model family, from weakest to strongest. Only the
// best-ranked guesses are used.
const (
	// rankRequested means that the output shapes fit the model family, but are not typical of it. The family is then
	// chosen only if the user asks for its decoder.
	rankRequested = iota
	rankShape     // the output shapes are typical of the family
	rankName      // the tensor names are typical of the family
	rankMetadata  // the exporter's metadata identifies the family
)

// hypothesis is one guess at a graph's model family, together with the manifest settings that the family needs.
type hypothesis struct {
	rank    int
	family  string
	decoder string
	reason  string
	task    models.Task
	tensors []tensor
	// classes is the length of the class axis, or 0 if the outputs do not reveal it.
	classes        int64
	background     bool   // background is true if one of the classes may mean "no object".
	backgroundHint string // backgroundHint tells the user how to identify the background class.
	// guessed is true if the decoder is uncertain, even though the model family may be known from metadata. The
	// proposal then marks the decoder as "assumed", for the user to check.
	guessed       bool
	preprocessing preprocessing
	// output lists extra settings for the manifest's output section. Their paths lack the "output." prefix.
	output    []field
	constants []field
	// iou is the overlap threshold for non-maximum suppression. It is the zero value if the model needs no suppression.
	iou          field
	labels       field // default labels, used if neither the user nor the file gives any
	requested    bool  // requested is true if the user chose the decoder with --decoder.
	singleSample bool  // singleSample forces a batch size of 1, even if the graph's batch axis is dynamic.
	// losesAntialiasing is true if models of this family are trained on antialiased images, but resize their input
	// without antialiasing once exported.
	losesAntialiasing bool
	// stated contains the class names from the ONNX file's metadata, if any have been read.
	stated statedClasses
	// usedMetadata lists the metadata keys that the proposal used. The user is warned about relevant keys that were not
	// used.
	usedMetadata []string
	warnings     []string
	// numbering is a hint appended to messages about labels if the class IDs have gaps. It tells the user that unused
	// IDs need names too.
	numbering string
}

// tensor pairs an output of the graph with its role in the decoder, such as "boxes".
type tensor struct {
	role string
	onnx.Tensor
}

// rules lists the functions that recognise model families. Each returns the hypotheses that fit a graph.
var rules = []func(*graphFacts) []hypothesis{
	ultralyticsRule,
	rfdetrMetadataRule,
	lightlyDetectorRule,
	lightlyClassifierRule,
	lightlySegmenterRule,
	yoloxRule,
	yolov6Rule,
	gridRule,
	detectionsRule,
	superGradientsRule,
	paddleRule,
	listRule,
	mmdeployRule,
	twoOutputRule,
	anomalibRule,
	auxiliaryHeadRule,
	rowsRule,
	singleOutputRule,
}

// recognise returns the best-supported guesses at the graph's model family, at most one for each decoder.
func (f *graphFacts) recognise() ([]hypothesis, error) {
	var all []hypothesis
	for _, rule := range rules {
		all = append(all, rule(f)...)
	}
	o := f.options
	fit := slices.DeleteFunc(slices.Clone(all), func(c hypothesis) bool {
		return o.Decoder != "" && c.decoder != o.Decoder || o.Task != "" && c.task != o.Task ||
			o.Decoder == "" && c.rank == rankRequested
	})
	if len(fit) == 0 && (o.Decoder != "" || o.Task != "") {
		return nil, fmt.Errorf("%w: %s does not fit the graph's outputs %s: %s",
			inspection.ErrInvalid, describeOptions(o), formatTensors(f.outputs), suggestDecoders(all))
	}
	rank := 0
	for _, c := range fit {
		rank = max(rank, c.rank)
	}
	var best []hypothesis
	for _, c := range fit {
		c.requested = o.Decoder != ""
		sameDecoder := func(b hypothesis) bool { return b.decoder == c.decoder }
		if c.rank == rank && !slices.ContainsFunc(best, sameDecoder) {
			best = append(best, c)
		}
	}
	return best, nil
}

// describeOptions formats the user's --decoder and --task flags for an error message.
func describeOptions(o Options) string {
	var parts []string
	if o.Decoder != "" {
		parts = append(parts, fmt.Sprintf("--decoder %.40q", o.Decoder))
	}
	if o.Task != "" {
		parts = append(parts, fmt.Sprintf("--task %.40q", o.Task))
	}
	return strings.Join(parts, " with ")
}

// suggestDecoders lists the decoders that can read the graph's outputs, for use in an error message.
func suggestDecoders(all []hypothesis) string {
	var ds []string
	for _, c := range all {
		if d := c.decoder + " (" + string(c.task) + ")"; !slices.Contains(ds, d) {
			ds = append(ds, d)
		}
	}
	if len(ds) == 0 {
		return "no decoder is known to read such outputs: export the model in another way, " +
			"or write its manifest by hand if a decoder of docs/how-to/models.md fits"
	}
	return "these decoders can read them: " + strings.Join(ds, ", ")
}

// unrecognised returns the fallback hypothesis for a graph whose outputs match no known family.
func (f *graphFacts) unrecognised() hypothesis {
	return hypothesis{
		reason:        "no decoder is known to read the outputs " + formatTensors(f.outputs),
		preprocessing: unknownPreprocessing(),
	}
}

// proposal builds a complete manifest proposal from one guess at the model family.
func (f *graphFacts) proposal(c hypothesis) (*Proposal, error) {
	c.assumeProducersFilter(f.model.Producer)
	f.info.apply(&c)
	p := &Proposal{
		Family:  c.family,
		Decoder: c.decoder,
		Reasons: []string{c.reason},
	}
	c.stated = f.statedClasses(c)
	labels, n, err := f.labels(&c)
	if err != nil {
		return nil, err
	}
	if err := c.checkScoreStep(f.model); err != nil {
		return nil, err
	}
	c.resolveBackground(n)
	p.Warnings = c.resolveBinary(n)
	p.Warnings = slices.Concat(p.Warnings, c.warnings, f.unreadWarning(c), f.unusedMetadataWarnings(c))
	p.Fields = append(p.Fields, f.headerFields(c)...)
	for i, in := range f.images {
		in, pixels := in.resizedByNode(c)
		p.Warnings = append(p.Warnings, in.coverageWarnings(c)...)
		if i == 0 {
			c.output = slices.Concat(c.output, in.mapFields(c))
		}
		for _, fd := range in.fields(pixels) {
			fd.Path = fmt.Sprintf("inputs[%d].%s", i, fd.Path)
			p.Fields = append(p.Fields, fd)
		}
	}
	p.Fields = append(p.Fields, f.constants(c)...)
	p.Fields = append(p.Fields, c.outputFields()...)
	p.Fields = append(p.Fields, labels)
	if c.iou.Path != "" {
		p.Fields = append(p.Fields, c.iou)
	}
	p.Fields = append(p.Fields, f.batches(c))
	return p, nil
}

// unreadWarning returns a warning that lists the outputs that the decoder ignores.
func (f *graphFacts) unreadWarning(c hypothesis) []string {
	unread := slices.DeleteFunc(slices.Clone(f.model.Outputs), func(o onnx.Tensor) bool {
		return slices.ContainsFunc(c.tensors, func(t tensor) bool { return t.Name == o.Name })
	})
	if c.decoder == "" || len(unread) == 0 {
		return nil
	}
	return []string{"these outputs are not read, and change no verdict: " + formatTensors(unread)}
}

func (f *graphFacts) headerFields(c hypothesis) []field {
	var fs []field
	switch {
	case f.options.Task != "":
		fs = append(fs, known("task", string(c.task), "from --task"))
	case f.ultra.found && f.ultra.task != "" && c.rank == rankMetadata:
		fs = append(fs, known("task", string(c.task), fmt.Sprintf("from metadata task %.20q", f.ultra.task)))
	case c.task != "":
		fs = append(fs, known("task", string(c.task), "follows from the decoder"))
	default:
		fs = append(fs, unknown("task", "detect, classify, anomaly or segment"))
	}
	for _, key := range []string{"description", "license"} {
		if v := strings.TrimSpace(f.model.Metadata[key]); v != "" && len(v) <= 200 {
			fs = append(fs, known(key, scalar(v), "from metadata "+key))
		}
	}
	return fs
}

// outputFields returns the fields of the manifest's output section.
func (c hypothesis) outputFields() []field {
	if c.decoder == "" {
		return []field{
			unknown("output.decoder", c.reason),
			unknown("output.tensors", "the graph's output for each role of the decoder"),
		}
	}
	var roles []string
	for _, t := range c.tensors {
		roles = append(roles, t.role+": "+flowScalar(t.Name))
	}
	fs := []field{
		known("output.decoder", c.decoder, c.reason),
		known("output.tensors", "{"+strings.Join(roles, ", ")+"}", "from the graph's outputs "+c.formatTensors()),
	}
	switch {
	case c.requested:
		fs[0].Why = "from --decoder"
	case c.rank < rankMetadata || c.guessed:
		fs[0] = assumed(fs[0].Path, fs[0].Value, fs[0].Why+", check")
	}
	for _, fd := range c.output {
		fd.Path = "output." + fd.Path
		fs = append(fs, fd)
	}
	return fs
}

func (c hypothesis) formatTensors() string {
	var all []onnx.Tensor
	for _, t := range c.tensors {
		all = append(all, t.Tensor)
	}
	return formatTensors(all)
}

// constants returns the manifest fields that give fixed values to the graph's non-image inputs. The values come from
// c.constants. The user must fill in any that are missing.
func (f *graphFacts) constants(c hypothesis) []field {
	var fs []field
	for _, t := range f.extras {
		i := slices.IndexFunc(c.constants, func(fd field) bool {
			return fd.Path == t.Name
		})
		fd := field{
			Value: fmt.Sprintf("{name: %s, type: %s, values: %s}",
				flowScalar(t.Name), flowScalar(t.Type), models.Placeholder),
			Confidence: Unknown,
			Why:        fmt.Sprintf("what each sample gets at the graph's input %s", formatTensor(t)),
		}
		if i >= 0 {
			fd = c.constants[i]
		}
		fd.Path = fmt.Sprintf("constants[%d]", len(fs))
		fs = append(fs, fd)
	}
	return fs
}

// batches proposes the manifest's batch_sizes field.
func (f *graphFacts) batches(c hypothesis) field {
	const path = "batch_sizes"
	for _, p := range f.images {
		if p.batch > 0 {
			return known(path, fmt.Sprintf("[%d]", p.batch),
				fmt.Sprintf("the batch of the graph's input %s is fixed", formatTensor(p.Tensor)))
		}
	}
	if c.singleSample {
		return known(path, "[1]", "the number of rows differs from image to image")
	}
	if n := models.LargestBatch(f.model.Metadata); n > 0 {
		sizes := slices.DeleteFunc([]int{1, 2, 4, 8}, func(size int) bool {
			return size > n
		})
		return known(
			path,
			strings.ReplaceAll(fmt.Sprint(sizes), " ", ", "),
			fmt.Sprintf(
				"metadata batch is %d: with nms=True nothing is found in an image beyond, "+
					"though the batch of the graph's input is open",
				n,
			),
		)
	}
	return known(path, "[1, 2, 4, 8]",
		"the batch of the graph's input is open; whether outputs follow is tried when the model is loaded")
}

// merge combines two equally likely proposals. Fields in which they differ become unknown.
func (p *Proposal) merge(other *Proposal) {
	const either = ": state which with --decoder, or here"
	a, b := p.label(), other.label()
	p.Reasons = append(p.Reasons, other.Reasons...)
	for i := range p.Fields {
		fd := &p.Fields[i]
		j := slices.IndexFunc(other.Fields, func(o Field) bool {
			return o.Path == fd.Path
		})
		switch {
		case j < 0:
			*fd = unknown(fd.Path, fmt.Sprintf("%s for %s; remove it for %s", fd.choice(), a, b))
		case fd.Path == "output.decoder":
			*fd = unknown(fd.Path, strings.Join(p.Reasons, "; or ")+either)
		case other.Fields[j].Value != fd.Value:
			*fd = unknown(fd.Path, fmt.Sprintf("%s for %s, %s for %s", fd.choice(), a, other.Fields[j].choice(), b))
		case other.Fields[j].Confidence == Assumed:
			fd.Confidence = Assumed
		}
	}
	for j, fd := range other.Fields {
		samePath := func(f Field) bool { return f.Path == fd.Path }
		if slices.ContainsFunc(p.Fields, samePath) {
			continue
		}
		fd = unknown(fd.Path, fmt.Sprintf("%s for %s; remove it for %s", fd.choice(), b, a))
		at := 1 + slices.IndexFunc(p.Fields, func(f Field) bool {
			return f.Path == other.Fields[j-1].Path
		})
		p.Fields = slices.Insert(p.Fields, at, fd)
	}
	p.Family = a + " or " + b
	p.Decoder = ""
}

// label returns a short name that distinguishes the proposal from competing proposals.
func (p *Proposal) label() string {
	if p.Decoder == "" {
		return p.Family
	}
	return p.Decoder
}

// choice returns the field's value for display, or its hint if the value is unknown.
func (f Field) choice() string {
	if f.Confidence == Unknown {
		return f.Why
	}
	return f.Value
}
