package schedule

import (
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Source groups images that take about the same time per byte to decode and to write into the tensor.
type Source struct {
	Recipe, View string
	Format       inspection.ImageFormat
	Tile         bool // a part of an image that is decoded already
}

// fillRate predicts this time for one source.
type fillRate struct {
	perByte float64 // nanoseconds
	seen    int     // images that were measured
	trust
}

// fillRates are those of the sources that were seen.
type fillRates map[Source]*fillRate

// mostSources bounds fillRates: cameras name their views.
const mostSources = 4096

// of returns a source's rate. It starts at 100 MB a second for compressed images and 1 GB for raw pixels, what one
// core does. This guess counts as one measurement, because the first images of a process take many times as long as
// later ones.
func (f fillRates) of(s Source, now time.Duration) *fillRate {
	r := f[s]
	if r == nil {
		if len(f) >= mostSources {
			clear(f)
		}
		r = &fillRate{perByte: 10}
		if s.Format == inspection.FormatRaw {
			r.perByte = 1
		}
		r.believe(0, now)
		f[s] = r
	}
	return r
}

func (r *fillRate) predict(bytes int) time.Duration {
	return time.Duration(r.perByte * float64(bytes))
}

func (r *fillRate) observe(bytes int, took, now time.Duration) {
	r.seen++
	expected := r.predict(bytes)
	measured := float64(took) / float64(bytes)
	if r.refuted(took, expected) {
		r.perByte = measured
	}
	measured = min(measured, outlier*max(r.perByte, 0.1))
	r.perByte += max(gain, 1/float64(r.seen+1)) * (measured - r.perByte)
	r.believe(r.predict(bytes), now)
}
