package inference

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// State is a model's loading state.
type State string

// The loading states of a model.
const (
	// StateLoading means that the model is being loaded. Status.Message names the current step, but is empty at first.
	StateLoading State = "loading"
	// StateReady means that the model is loaded and has been warmed up at every batch size.
	StateReady State = "ready"
	// StateFailed means that loading failed, for the reason in Status.Message. The state does not change during a
	// retry.
	StateFailed State = "failed"
)

// Status describes one model of the engine.
type Status struct {
	Model  inspection.ModelRef
	State  State
	Device string // the current device, such as cpu, cuda:0, webgpu:0 or openvino:GPU
	// Devices lists all devices that share the model's load, starting with Device.
	Devices []string
	// Graph names the variant that Device runs, and GraphReason says why. Both are empty for a version without variants.
	Graph, GraphReason string
	// Fallbacks lists the configured devices and batch sizes that the model cannot use, with reasons.
	Fallbacks []string
	// CPUOperators lists the types of the operators that the provider of Device leaves to the CPU.
	CPUOperators []string
	// RejectedVariants has a message for each model variant that is unproven or wrong on this device, and for each
	// recipe that cannot use Graph. The message includes the reason and a remedy.
	RejectedVariants []string
	Message          string
	// BatchSizes lists the batch sizes in use. It is [1] if the graph does not support batching, whatever the manifest
	// says.
	BatchSizes []int
	Recipes    []inspection.RecipeRef // the prepared recipes that use the model
	// Drift contains a warning if the model's run times differ from those measured during profiling. Otherwise it is
	// empty.
	Drift string
	// Aliasing contains a warning if images were shrunk so much that the resize filter skipped pixels. Otherwise it is
	// empty.
	Aliasing string
	Lighting []inspection.Problem // warnings about cameras whose lighting differs from the training images
}

// Models returns the status of every loading, loaded or failed model, sorted by name and version.
func (e *Engine) Models() []Status {
	e.mu.Lock()
	defer e.mu.Unlock()
	out := make([]Status, 0, len(e.states))
	recipes := map[*loadedModel][]inspection.RecipeRef{}
	uncovered := map[*loadedModel][]string{}
	for _, in := range e.instances {
		for i, l := range in.models {
			if in.pins == 0 || slices.Index(in.models, l) != i {
				continue
			}
			recipes[l] = append(recipes[l], in.recipe.Ref())
			if graph := l.Graph(); in.uncovered[graphKey{l, graph}] != "" {
				uncovered[l] = append(uncovered[l], fmt.Sprintf(
					"graph %s is not used for recipe %s, because %s; %s runs instead: run assay models optimize again",
					graph, in.recipe.Name, in.uncovered[graphKey{l, graph}], models.DefaultVariant,
				))
			}
		}
	}
	for digest, s := range e.states {
		c := *s
		if l := e.loaded[digest]; l != nil {
			l.describe(&c)
			slices.Sort(uncovered[l])
			c.RejectedVariants = append(c.RejectedVariants, slices.Compact(uncovered[l])...)
		}
		c.Recipes = recipes[e.loaded[digest]]
		slices.SortFunc(c.Recipes, func(a, b inspection.RecipeRef) int {
			return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Revision, b.Revision))
		})
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b Status) int {
		return cmp.Or(cmp.Compare(a.Model.Name, b.Model.Name), cmp.Compare(a.Model.Version, b.Model.Version))
	})
	return out
}

// describe fills s with the model's current devices, batch sizes and warnings.
func (l *loadedModel) describe(s *Status) {
	d := l.Describe()
	s.Device = d.Devices[0]
	s.Devices = d.Devices
	if d.GraphReason != "" {
		s.Graph = d.Graph
		s.GraphReason = d.GraphReason
	}
	s.Fallbacks = d.Fallbacks
	s.BatchSizes = d.BatchSizes
	s.CPUOperators = d.CPUOperators
	s.Drift = d.Drift
	for _, r := range d.Rejected {
		s.RejectedVariants = append(s.RejectedVariants, fmt.Sprintf(
			"graph %s is not used, because %s; %s runs instead: %s",
			r.Variant, r.Reason, d.Graph, r.Remedy(),
		))
	}
	s.Aliasing = l.aliasing.warning()
	s.Lighting = l.lightingMonitor.warnings(time.Now())
}
