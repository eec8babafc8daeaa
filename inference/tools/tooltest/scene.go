package tooltest

import (
	"math"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// Scene is a harmless imperfection of a station, such as uneven light. It returns the grey level that a point of a
// frame of w x h px has at that station. A check that tells objects from their background repeats its sweeps in each
// of Scenes.
type Scene func(grey, x, y, w, h float64) float64

// Scenes returns the scenes by name. The specks and the rail have the grey level `shade`. The rail is 8 px wide, and
// descends at 4 degrees from the top left corner, so keep the parts below it.
func Scenes(shade float64) map[string]Scene {
	vignetting := func(share float64) Scene {
		return func(grey, x, y, w, h float64) float64 {
			return grey * (1 - share*((2*x-w)*(2*x-w)+(2*y-h)*(2*y-h))/(w*w+h*h))
		}
	}
	return map[string]Scene{
		"vignetting of 20 percent": vignetting(0.2),
		"vignetting of 40 percent": vignetting(0.4),
		"a slope of 30 percent":    func(grey, x, _, w, _ float64) float64 { return grey * (1 - 0.3*x/w) },
		"specks": func(grey, x, y, w, h float64) float64 {
			for _, at := range [...][2]float64{{0.05, 0.1}, {0.3, 0.06}, {0.62, 0.09}, {0.93, 0.12}, {0.04, 0.92}} {
				if math.Hypot(x-at[0]*w, y-at[1]*h) < 2.5 {
					return shade
				}
			}
			return grey
		},
		"a slanted rail": func(grey, x, y, _, _ float64) float64 {
			const tan4 = 0.07
			return grey + (shade-grey)*min(max(4.5-math.Abs(y-6-tan4*x), 0), 1)
		},
	}
}

// Apply returns a copy of a frame as it looks in the scene.
func (s Scene) Apply(p inspection.Pixels) inspection.Pixels {
	p.Bytes = slices.Clone(p.Bytes)
	for i, v := range p.Bytes {
		x := float64(i/p.Channels%p.Width) + 0.5
		y := float64(i/p.Channels/p.Width) + 0.5
		p.Bytes[i] = uint8(s(float64(v), x, y, float64(p.Width), float64(p.Height)) + 0.5)
	}
	return p
}

// In returns a subject that sees each frame in the scene.
func (s Subject) In(scene Scene) Subject {
	judge := s.Judge
	s.Judge = func(t testing.TB, p inspection.Pixels) Ruling { return judge(t, scene.Apply(p)) }
	return s
}
