package inference

import (
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inference/tiling"
	"github.com/assay-vision/assay/inspection"
)

// Forecast says when a frame would be judged if it came now, all its tiles included. A job without an image stands for
// one sample that needs no decoding. It is the zero value where the recipe is not prepared with the job's model, where
// no run was measured yet, and for an image that cannot be judged. It is cheap: an image's header is read only where
// the recipe cuts images into tiles.
func (e *Engine) Forecast(job inspection.Job) inspection.Forecast {
	if job.Recipe == nil {
		return inspection.Forecast{}
	}
	e.mu.Lock()
	in := e.instances[pair{job.Recipe.Digest, job.Model.Digest}]
	e.mu.Unlock()
	if in == nil {
		return inspection.Forecast{}
	}
	var grid tiling.Grid
	if job.Frame.Image.Data.Len() > 0 {
		var err error
		if grid, err = e.cut(in, job.Frame.Image); err != nil {
			return inspection.Forecast{}
		}
	}
	order := orderOf(&job)
	rest := schedule.Pledge[Session]{}
	if n := len(grid.Tiles); n > 1 {
		rest = *pledgeOf(order, in, grid, n-1)
	}
	return e.batcher.Forecast(in.model.session, order, rest)
}
