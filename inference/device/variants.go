package device

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// openVINOCPU is the ID under which the settings ask for OpenVINO on the processor. The engine counts it as the CPU.
const openVINOCPU = "openvino:CPU"

// inOpenVINO is the suffix of a variant's name if OpenVINO runs it only because the settings list openVINOCPU.
const inOpenVINO = "@openvino"

// variantOf returns the manifest's entry for a graph, whose name may end in inOpenVINO.
func variantOf(m *models.Model, graph string) models.Variant {
	name, forced := strings.CutSuffix(graph, inOpenVINO)
	v, _ := m.Manifest.Variant(name)
	if forced {
		v.Runtime = models.OpenVINO
	}
	return v
}

// usesOpenVINO reports whether OpenVINO runs the graph on the CPU.
func (m *Model) usesOpenVINO(graph string) bool {
	return variantOf(m.Source, graph).Runtime == models.OpenVINO
}

// runnableOn leaves out the variants whose runtime or precision the device lacks.
func (m *Model) runnableOn(d inspection.Device, variants []string) []string {
	return slices.DeleteFunc(slices.Clone(variants), func(name string) bool {
		return variantOf(m.Source, name).RunsOn(d) != nil
	})
}

// forcedIntoOpenVINO returns the names under which OpenVINO runs the variants that do not ask for it. It returns none
// unless the settings list openVINOCPU, and none for a taught model, which is faster in ONNX Runtime.
func (m *Model) forcedIntoOpenVINO() (names []string) {
	if !m.pool.cpu.prefersOpenVINO || m.forTensors || m.isTaught() {
		return nil
	}
	for _, name := range m.variants {
		if !m.usesOpenVINO(name) {
			names = append(names, name+inOpenVINO)
		}
	}
	return names
}

// variantsOnCPU returns the variants that the CPU can run.
func (m *Model) variantsOnCPU() []string {
	return append(m.forcedIntoOpenVINO(), m.runnableOn(m.pool.cpu.Device, m.variants)...)
}

// variantsOn returns the variants that are worth trying on an accelerator. On WebGPU and CUDA, int8 variants are left
// out unless there is no other choice. These providers run quantisation operators on the CPU or in floating point, so
// int8 would be both slower and less accurate.
//
// A variant with a second look runs only on the CPU, because even a few percent of an accelerator's frames would be
// more than the CPU's float graph could judge.
func (m *Model) variantsOn(d *accelerator) []string {
	variants := slices.DeleteFunc(m.runnableOn(d.Device, m.variants), func(variant string) bool {
		return !variantOf(m.Source, variant).SecondLook.IsZero()
	})
	if d.Provider != "webgpu" && d.Provider != "cuda" {
		return variants
	}
	float := slices.DeleteFunc(slices.Clone(variants), func(variant string) bool {
		return m.traitsOf(variant).isQuantized
	})
	if len(float) == 0 {
		return variants
	}
	return float
}

// preferredVariant returns the variant for the CPU if the timings do not decide, or "" for the first variant. On a CPU,
// an int8 graph is nearly always the faster one. A variant for OpenVINO must show that it is.
func (m *Model) preferredVariant() string {
	for _, variant := range m.variants {
		if variant != models.DefaultVariant && !m.usesOpenVINO(variant) && m.traitsOf(variant).isQuantized {
			return variant
		}
	}
	return ""
}

// settledVariant returns the variant that a model runs without a comparison of its graphs, or "". That is the int8
// graph of a taught model on the CPU, for whose speed teaching has chosen the grade and the budget. Loading and timing
// the float graph as well would take most of the time of the load.
func (m *Model) settledVariant() string {
	if !m.isTaught() || slices.ContainsFunc(m.variantsOnCPU(), m.usesOpenVINO) {
		return ""
	}
	return m.preferredVariant()
}

func (m *Model) isTaught() bool { return len(m.Source.Manifest.Training.Images) > 0 }

// likelyFastest returns the variant to run if the node is too busy to measure any. A variant for OpenVINO exists
// because it was faster on some node, and a busy node needs it most.
func (m *Model) likelyFastest() string {
	variants := m.variantsOnCPU()
	if i := slices.IndexFunc(variants, m.usesOpenVINO); i >= 0 {
		return variants[i]
	}
	return m.preferredVariant()
}

// graphReason says why a replica runs its graph, and when the float graph decides instead.
func (m *Model) graphReason(running *replicaState) string {
	variants := m.Source.Manifest.Variants
	if len(variants) == 0 {
		return ""
	}
	reasons := []string{"it is the first graph that works on " + running.device.ID}
	if running.profile != nil {
		reasons[0] = "it is the fastest graph that works on " + running.device.ID
	}
	if band := m.SecondLooks[running.graph].Band; band > 0 {
		reasons = append(reasons, fmt.Sprintf("graph %s decides if a score is within %g of a threshold",
			models.DefaultVariant, band))
	}
	for _, v := range variants {
		if err := v.RunsOn(running.device.Device); err != nil && running.device == &m.pool.cpu.device {
			reasons = append(reasons, strings.TrimPrefix(err.Error(), inspection.ErrUnavailable.Error()+": "))
		}
	}
	return strings.Join(reasons, "; ")
}

// graphTraits says what a graph's operators mean for the choice of its device and batch sizes.
type graphTraits struct {
	isQuantized bool // isQuantized is true if the graph uses 8-bit arithmetic.
	suppresses  bool // suppresses is true if the graph has non-maximum suppression inside.
	selects     bool // selects is true if the graph picks or sorts rows by their values, as suppression does too.
}

// traitsOf reads a variant's graph once. An unreadable graph has no traits, because that error is reported when the
// graph is opened.
func (m *Model) traitsOf(variant string) (t graphTraits) {
	if known, ok := m.traits[variant]; ok {
		return known
	}
	defer func() { m.traits[variant] = t }()
	graph, err := m.Source.VariantGraph(variant)
	if err != nil {
		return t
	}
	file, err := models.ReadSelfContained(graph)
	if err != nil {
		return t
	}
	t.isQuantized = slices.ContainsFunc([]string{"QuantizeLinear", "QLinearConv", "QLinearMatMul"}, file.Uses) ||
		models.UsesDynamicQuantization(file)
	t.suppresses = file.Uses("NonMaxSuppression")
	t.selects = t.suppresses || slices.ContainsFunc([]string{"TopK", "NonZero", "Compress"}, file.Uses)
	return t
}

// variantRejections collects the model variants that must not be used. A variant is rejected if its test outputs are
// wrong, its scores are quantised too coarsely, or OpenVINO cannot run it.
type variantRejections struct {
	list []plan.RejectedVariant
	err  error // the joined errors of all rejected variants
}

// rejectUnproven returns the rejections that are known before any variant has run.
func (m *Model) rejectUnproven(d inspection.Device) (r variantRejections) {
	for _, variant := range m.runnableOn(d, m.unproven) {
		r.list = append(r.list, plan.RejectedVariant{Variant: variant, Reason: plan.Unproven})
	}
	return r
}

// add records a model variant as unusable, if err shows that the variant's outputs are wrong or too imprecise, or
// that OpenVINO cannot run it. For any other err, add does nothing and returns false.
func (r *variantRejections) add(variant string, err error) bool {
	var wrong *golden.MismatchError
	var coarse *models.ScoreStepError
	var failed openVINOError
	switch {
	case errors.As(err, &wrong):
		reason := "its outputs do not match " + wrong.Expected + ": " + wrong.Summary()
		r.list = append(r.list, plan.RejectedVariant{Variant: variant, Reason: reason})
	case errors.As(err, &coarse):
		r.list = append(r.list, plan.RejectedVariant{Variant: variant, Reason: coarse.Error()})
	case errors.As(err, &failed):
		r.list = append(r.list, plan.RejectedVariant{Variant: variant, Reason: failed.reason()})
	default:
		return false
	}
	r.err = errors.Join(r.err, err)
	return true
}

// startingAt rotates a list of variants so that it starts with `first`, if it contains that variant.
func startingAt(variants []string, first string) []string {
	i := max(slices.Index(variants, first), 0)
	return slices.Concat(variants[i:], variants[:i])
}
