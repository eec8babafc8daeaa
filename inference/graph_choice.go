package inference

import (
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// graphKey identifies one graph of a loaded model.
type graphKey struct {
	model *loadedModel
	graph string
}

// planSecondLooks sets the fields secondLook, uncovered and widestBand from the instance's recipe and models. It must
// run when all other fields are final, because the view copies them.
func (in *instance) planSecondLooks() {
	in.secondLook = nil
	in.uncovered = nil
	in.widestBand = 0
	view := *in
	view.viewOf = in
	view.isSecondLook = true
	for _, tool := range in.recipe.ModelTools() {
		l := in.modelOf(tool)
		if l.cpuOnly { // The caller of PrepareVariant compares graphs, so it must see the scores within any band.
			in.widestBand = models.MaxBand
		}
		for graph, look := range l.SecondLooks {
			in.secondLook = &view
			in.widestBand = max(in.widestBand, look.Band)
			if reason := l.Source.Manifest.Uncovered(look, in.recipe, tool); reason != "" {
				if in.uncovered == nil {
					in.uncovered = map[graphKey]string{}
				}
				in.uncovered[graphKey{l, graph}] = reason
			}
		}
	}
}

// runsFloat reports whether the instance's frames need the float graph in place of the model's fastest graph.
func (in *instance) runsFloat(l *loadedModel) bool {
	if in.isSecondLook {
		return len(l.SecondLooks) > 0
	}
	return in.uncovered != nil && in.uncovered[graphKey{l, l.Graph()}] != ""
}

// dispatch chooses the graph and the device that will run one of the instance's models for a frame.
func (in *instance) dispatch(l *loadedModel, opts batch.Options, following batch.Reservation) *device.Dispatcher {
	switch {
	case l.audit != nil:
		return l.audit.Dispatch()
	case in.runsFloat(l):
		return l.DispatchFloat(opts, following)
	}
	return l.Dispatch(opts, following)
}

// forecast estimates when the device that dispatch would choose would finish.
func (in *instance) forecast(l *loadedModel, opts batch.Options, following batch.Reservation) inspection.Forecast {
	if in.runsFloat(l) {
		return l.ForecastFloat(opts, following)
	}
	return l.Forecast(opts, following)
}
