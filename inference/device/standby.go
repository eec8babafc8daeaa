package device

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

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
func (m *Model) blameOpenVINO(ctx context.Context, graph string, err error) error {
	if !m.usesOpenVINO(graph) || ctx.Err() != nil || errors.Is(err, inspection.ErrClosed) {
		return err
	}
	return openVINOError{err}
}

// addStandby opens the graph with which ONNX Runtime takes over if OpenVINO fails. That is the graph that the node
// would run without OpenVINO. It stays loaded, so that the frame that meets the failure is still judged.
func (p *Pool) addStandby(ctx context.Context, m *Model, r *cpuReplica) (err error) {
	variants := slices.DeleteFunc(m.variantsOnCPU(), m.usesOpenVINO)
	preferred := m.preferredVariant()
	measured := r.profile
	if measured != nil {
		space := plan.SearchSpace{
			Variants:  variants,
			Preferred: preferred,
			Cores:     p.config.Threads,
			Batches:   r.session.BatchSizes(),
		}
		if choice, ok := plan.Choose(measured.plan.Surface, space); ok {
			preferred = choice.Throughput.Variant
		}
	}
	if r.standby, err = p.openFirstOf(ctx, m, variants, preferred); err != nil {
		return err
	}
	if measured != nil {
		// An error is harmless, because the scheduler then learns the run time from the first frame.
		_ = p.cpu.batcher.SetCurve(r.standby.session, toCurve(measured.plan.CurveOf(r.standby.graph)))
	}
	return nil
}

// dependable returns the replica's standby, or the replica itself if it has none.
func (r *cpuReplica) dependable() *cpuReplica { return cmp.Or(r.standby, r) }

// onCPU returns the replica that gets the CPU's frames now.
func (m *Model) onCPU() *cpuReplica {
	if m.cpu.live.Err() != nil {
		return m.cpu.dependable()
	}
	return m.cpu
}

// noteTakeOver counts a sample that the standby has judged, because the run in OpenVINO has failed with `cause`.
func (r *cpuReplica) noteTakeOver(m *Model, cause error) {
	log := m.logOn(r.device).With("graph", r.graph)
	switch r.failures.add(cause) {
	case 1:
		log.Warn("an image failed in OpenVINO and was judged by ONNX Runtime", "error", cause)
	case maxFailedRuns:
		r.cancel(cause)
		log.Warn("OpenVINO keeps failing; ONNX Runtime runs the model until it is loaded again", "error", cause)
	}
}

// takeOverWarning describes the failures of a replica that has a standby, or returns "".
func (r *cpuReplica) takeOverWarning() string {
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
