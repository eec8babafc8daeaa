package eval

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// Heatmap is a decoded map of anomaly scores that covers an area of a frame.
type Heatmap struct {
	grey      *vision.Raster
	area      inspection.Box
	low, high float64
}

// DecodeHeatmap decodes the PNG heatmap of an inspection result.
func DecodeHeatmap(h inspection.Heatmap) (*Heatmap, error) {
	img, err := png.Decode(bytes.NewReader(h.PNG))
	if err != nil {
		return nil, fmt.Errorf("heatmap: %w", err)
	}
	grey, ok := img.(*image.Gray)
	if !ok {
		return nil, fmt.Errorf("heatmap: its PNG is %T, want 8-bit grey", img)
	}
	if !(h.Area.W() > 0) || !(h.Area.H() > 0) || !(h.High >= h.Low) || math.IsInf(h.High-h.Low, 0) {
		return nil, fmt.Errorf("heatmap: area %v, low %v, high %v: want an area and a finite range",
			h.Area, h.Low, h.High)
	}
	return &Heatmap{grey: vision.FromGray(grey), area: h.Area, low: h.Low, high: h.High}, nil
}

// Size returns the heatmap's native resolution in pixels.
func (m *Heatmap) Size() (width, height int) { return m.grey.W, m.grey.H }

// Scores resamples the map bilinearly to a frame of width x height px, row by row. Edges are clamped, and pixels
// outside the map's area get its lowest score.
func (m *Heatmap) Scores(width, height int) []float64 {
	scores := make([]float64, width*height)
	unit := (m.high - m.low) / 255
	for y := range height {
		v := (float64(y) + 0.5 - m.area.Y1) / m.area.H()
		for x := range width {
			scores[y*width+x] = m.low
			if u := (float64(x) + 0.5 - m.area.X1) / m.area.W(); u >= 0 && u <= 1 && v >= 0 && v <= 1 {
				scores[y*width+x] += unit * m.grey.At(u*float64(m.grey.W), v*float64(m.grey.H))
			}
		}
	}
	return scores
}
