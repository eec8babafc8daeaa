package inference

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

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
func (l *loadedModel) usesOpenVINO(graph string) bool {
	return variantOf(l.source, graph).Runtime == models.OpenVINO
}

// runnableOn leaves out the variants whose runtime or precision the device lacks.
func (l *loadedModel) runnableOn(d *device, variants []string) []string {
	return slices.DeleteFunc(slices.Clone(variants), func(name string) bool {
		return variantOf(l.source, name).RunsOn(d.Device) != nil
	})
}

// forcedIntoOpenVINO returns the names under which OpenVINO runs the variants that do not ask for it. It returns none
// unless the settings list openVINOCPU, and none for a taught model, which is faster in ONNX Runtime.
func (l *loadedModel) forcedIntoOpenVINO(d *device) (names []string) {
	if !d.prefersOpenVINO || l.forTensors || l.isTaught() {
		return nil
	}
	for _, name := range l.variants {
		if !l.usesOpenVINO(name) {
			names = append(names, name+inOpenVINO)
		}
	}
	return names
}

// openVINOError reports that OpenVINO cannot run a graph on the CPU. The model then runs another graph.
type openVINOError struct{ error }

func (e openVINOError) Unwrap() error { return e.error }

// reason returns the cause without the model's name, which the status already shows.
func (e openVINOError) reason() string {
	text := firstLine(e.error)
	_, cause, found := strings.Cut(text, inspection.ErrUnavailable.Error()+": ")
	if found {
		return cause
	}
	return "OpenVINO fails on it: " + text
}

// blameOpenVINO marks the error of a graph that OpenVINO runs, unless the work was merely interrupted.
func (l *loadedModel) blameOpenVINO(ctx context.Context, graph string, err error) error {
	if !l.usesOpenVINO(graph) || ctx.Err() != nil || errors.Is(err, inspection.ErrClosed) {
		return err
	}
	return openVINOError{err}
}

// addStandby opens the graph with which ONNX Runtime takes over if OpenVINO fails. That is the graph that the node would
// run without OpenVINO. It stays loaded, so that the frame that meets the failure is still judged.
func (e *Engine) addStandby(ctx context.Context, l *loadedModel, r *replica) (err error) {
	variants := slices.DeleteFunc(l.variantsOn(r.device), l.usesOpenVINO)
	preferred := l.preferredVariant(r.device)
	measured := r.monitored()
	if measured != nil {
		space := plan.SearchSpace{
			Variants:  variants,
			Preferred: preferred,
			Cores:     e.threads,
			Batches:   r.session.BatchSizes(),
		}
		if choice, ok := plan.Choose(measured.plan.Surface, space); ok {
			preferred = choice.Throughput.Variant
		}
	}
	if r.standby, err = e.openFirstOf(ctx, l, r.device, variants, preferred); err != nil {
		return err
	}
	if measured != nil {
		// An error is harmless, because the scheduler then learns the run time from the first frame.
		_ = e.batcher.SetCurve(r.standby.session, toCurve(measured.plan.CurveOf(r.standby.graph)))
	}
	return nil
}

// dependable returns the replica's standby, or the replica itself if it has none.
func (r *replica) dependable() *replica { return cmp.Or(r.standby, r) }

// onCPU returns the replica that gets the CPU's frames now.
func (l *loadedModel) onCPU() *replica {
	if l.cpu.live.Err() != nil {
		return l.cpu.dependable()
	}
	return l.cpu
}

// takeOver runs a sample on the standby, after the run in OpenVINO has failed with `cause`. The sample is already in
// `slots`. If the standby fails too, the image is at fault, and the failure does not count against OpenVINO.
func (w *worker) takeOver(req *request, slots [][]byte, cause error) error {
	t := req.opts.rescuer
	r := t.replica
	req.session = r.standby.session
	if err := w.runSingle(req, slots); err != nil {
		return err
	}
	t.failedOver.Store(true)
	log := r.device.log.With("model", t.model.ref.Name, "version", t.model.ref.Version, "graph", r.graph)
	switch r.failures.add(cause) {
	case 1:
		log.Warn("an image failed in OpenVINO and was judged by ONNX Runtime", "error", cause)
	case maxFailedRuns:
		r.cancel(cause)
		log.Warn("OpenVINO keeps failing; ONNX Runtime runs the model until it is loaded again", "error", cause)
	}
	return nil
}

// takeOverWarning describes the failures of a replica that has a standby, or returns "".
func (r *replica) takeOverWarning() string {
	if r.standby == nil {
		return ""
	}
	if cause := context.Cause(r.live); cause != nil {
		return fmt.Sprintf("graph %s keeps failing in OpenVINO, so ONNX Runtime runs %s instead: %s: "+
			"restart the node to try again", r.graph, r.standby.graph, firstLine(cause))
	}
	if count, last := r.failures.recent(); count > 0 {
		return fmt.Sprintf("graph %s has failed in OpenVINO on %d images, which ONNX Runtime judged with %s: %s",
			r.graph, count, r.standby.graph, firstLine(last))
	}
	return ""
}
