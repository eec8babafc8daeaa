package inference

import (
	"time"

	"github.com/assay-vision/assay/inference/tiling"
	"github.com/assay-vision/assay/inspection"
)

// Forecast estimates how long a frame would take to judge if it arrived now, including all its tiles or regions, and
// its share of the second looks. Only the image's header is read. A job without an image counts as one sample that
// needs no decoding.
//
// The result is zero if no estimate is possible: the recipe is not prepared, its model has not been timed yet, or the
// image is invalid.
func (e *Engine) Forecast(job inspection.Job) inspection.Forecast {
	f := e.forecast(&job)
	if f.LimitsGuests {
		f.GuestRoom = max(f.GuestRoom-e.guests.count(), 0)
	}
	return f
}

// forecast is like Forecast, but its GuestRoom includes the guests that are in flight.
func (e *Engine) forecast(job *inspection.Job) inspection.Forecast {
	if job.Recipe == nil {
		return inspection.Forecast{}
	}
	e.mu.Lock()
	in := e.instances[instanceKey{job.Recipe.Digest, job.Model.Digest}]
	e.mu.Unlock()
	if in == nil {
		return inspection.Forecast{}
	}
	f := e.forecastLook(job, in)
	if share := in.secondLookShare(); share > 0 && f.Known() {
		second := e.forecastLook(job, in.secondLook)
		f.Takes += time.Duration(share * float64(second.Takes))
		f.Each += time.Duration(share * float64(second.Each))
	}
	return f
}

// forecastLook is like forecast for a single inspection of the frame with the given instance.
func (e *Engine) forecastLook(job *inspection.Job, in *instance) inspection.Forecast {
	opts := taskOptionsOf(job)
	if in.model == nil {
		return e.forecastTools(in, opts)
	}
	var grid tiling.Grid
	if ref := in.referenceFor(&job.Frame); ref != nil && job.Frame.Image.Data.Len() > 0 {
		var err error
		if grid, err = e.tileGrid(in, ref, job.Frame.Image); err != nil {
			return inspection.Forecast{}
		}
	}
	return in.forecast(in.model, opts, followingTiles(opts, in, grid))
}

// Concurrency returns how many frames like the one in job must be in flight to keep this node's devices busy. For
// example, 32 CPU workers need 32 whole frames, or 8 frames of four tiles each. Only the image's header is read. The
// result is 0 if the recipe is not prepared. The job must have a recipe.
func (e *Engine) Concurrency(job inspection.Job) int {
	e.mu.Lock()
	in := e.instances[instanceKey{job.Recipe.Digest, job.Model.Digest}]
	e.mu.Unlock()
	if in == nil {
		return 0
	}
	samples := e.threads
	for _, l := range in.models {
		samples = max(samples, l.Concurrency())
	}
	tiles := 1
	if ref := in.referenceFor(&job.Frame); in.model != nil && ref != nil && job.Frame.Image.Data.Len() > 0 {
		grid, _ := e.tileGrid(in, ref, job.Frame.Image) // An invalid image has no tiles.
		tiles = max(1, len(grid.Tiles))
	}
	return (samples + tiles - 1) / tiles
}
