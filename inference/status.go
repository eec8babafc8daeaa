package inference

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// State is a model's loading state.
type State string

// The states.
const (
	StateLoading State = "loading" // Message names the step; empty while the graph is opened
	StateReady   State = "ready"   // loaded, and warm for every batch size
	StateFailed  State = "failed"  // Message says why, also while the next Prepare tries again
)

// Status describes one model of the engine.
type Status struct {
	Model  inspection.ModelRef
	State  State
	Device string // what runs it now: cpu, cuda:0, webgpu:0, openvino:GPU
	// Devices lists Device, and then the devices that share its frames.
	Devices []string
	// Fallbacks lists the devices and batch sizes that it should use and cannot, with reasons.
	Fallbacks []string
	// RejectedVariants lists the graphs whose answers are wrong here, with reason and remedy.
	RejectedVariants []string
	Message          string
	// prepared; [1] where the graph takes no batches, whatever its manifest asks for
	BatchSizes []int
	Recipes    []inspection.RecipeRef // prepared with it
	// Drift warns if run times differ from the plan; otherwise it is empty.
	Drift string
	// Aliasing warns if resizing has skipped pixels; otherwise it is empty.
	Aliasing string
	Lighting []string // cameras whose lighting is not that of its training images
}

// Models returns the status of every model that was asked for, by name and version.
func (e *Engine) Models() []Status {
	e.mu.Lock()
	defer e.mu.Unlock()
	out := make([]Status, 0, len(e.states))
	recipes := map[*loadedModel][]inspection.RecipeRef{}
	for _, in := range e.instances {
		for i, l := range in.models {
			if in.pins > 0 && slices.Index(in.models, l) == i {
				recipes[l] = append(recipes[l], in.recipe.Ref())
			}
		}
	}
	for digest, s := range e.states {
		c := *s
		if l := e.loaded[digest]; l != nil {
			l.describe(&c)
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

// describe fills in where and how a loaded model runs now.
func (l *loadedModel) describe(s *Status) {
	active := l.activeReplicas()
	running := active[0]
	s.Device = running.device.ID
	for _, r := range active {
		s.Devices = append(s.Devices, r.device.ID)
	}
	for _, m := range l.fallbacks() {
		s.Fallbacks = append(s.Fallbacks, m.device.ID+": "+m.reason)
	}
	s.Fallbacks = append(s.Fallbacks, running.session.Fallbacks()...)
	s.BatchSizes = running.session.BatchSizes()
	for _, r := range running.rejected {
		s.RejectedVariants = append(s.RejectedVariants, fmt.Sprintf(
			"graph %s is not used, because %s; %s runs instead: correct %[1]s, or take it out of the manifest",
			r.Variant, r.Reason, running.graph,
		))
	}
	s.Aliasing = l.aliasing.warning()
	s.Lighting = l.lightingMonitor.warnings(time.Now())
	if m := running.monitored(); m != nil {
		s.Drift = m.monitor.Report().Warning()
	}
}
