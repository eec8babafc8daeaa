package inference

import (
	"context"

	"github.com/assay-vision/assay/inference/device"
)

// Profile returns a model's plan: the fastest settings for the device on which the model runs. For a model that is not
// loaded, the preferred device is used. An empty version selects the active version.
//
// If no plan is cached or remeasure is true, the model is profiled now. Profiling runs at background priority, one
// model at a time. Errors wrap inspection.ErrUnknownModel, ErrInvalid, ErrUnavailable, ErrOverloaded or ErrClosed.
func (e *Engine) Profile(ctx context.Context, name, version string, remeasure bool) (none device.Profile, _ error) {
	m, err := e.models.Get(name, version)
	if err != nil {
		return none, err
	}
	e.loadMu.Lock()
	defer e.loadMu.Unlock()
	l, err := e.retainIfLoaded(m)
	if err != nil {
		return none, err
	}
	if l != nil {
		defer e.releaseModel(l)
		out, err := l.Profile(ctx, remeasure)
		out.Model = m.Ref // The loaded model may be another version with identical content.
		return out, err
	}
	unopened, err := e.devices.NewModel(m, nil)
	if err != nil {
		return none, err
	}
	return unopened.Profile(ctx, remeasure)
}
