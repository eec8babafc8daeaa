package inference

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// lightingWindow is how many of a camera's last frames count. Most of them must deviate for a warning: a few dark
	// frames are more likely broken parts or empty fixtures than a weak lamp.
	lightingWindow = 20
	// lightingExpiry ends the warning about a camera that sends the model no frames any more.
	lightingExpiry = time.Hour
	// maxLightingSources bounds memory. Frames of further cameras still carry their note.
	maxLightingSources = 256
)

// lightingMonitor tracks which cameras keep deviating from the lighting of a model's training images.
type lightingMonitor struct {
	mu      sync.Mutex
	sources map[lightingSource]lightingHistory // only those with a recent deviation
}

type lightingSource struct {
	camera inspection.CameraName
	view   string // each may have its own lamp
}

type lightingHistory struct {
	deviated uint32 // a bit for each of the last frames
	latest   string // deviation
	at       time.Time
}

// observe notes a frame's deviation, which is empty if it has none. Simulated frames say nothing about a line's lamps.
func (m *lightingMonitor) observe(f *inspection.Frame, deviation string, now time.Time) {
	if f.Simulated {
		return
	}
	source := lightingSource{f.Key.CameraName(), f.View}
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.sources[source]
	delete(m.sources, source)
	h.deviated = h.deviated << 1 & (1<<lightingWindow - 1)
	if deviation != "" {
		h = lightingHistory{h.deviated | 1, deviation, now}
	}
	if h.deviated == 0 || len(m.sources) >= maxLightingSources {
		return
	}
	if m.sources == nil {
		m.sources = map[lightingSource]lightingHistory{}
	}
	m.sources[source] = h
}

func (m *lightingMonitor) warnings(now time.Time) (out []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.sources, func(_ lightingSource, h lightingHistory) bool {
		return now.Sub(h.at) > lightingExpiry
	})
	for s, h := range m.sources {
		if bits.OnesCount32(h.deviated) <= lightingWindow/2 {
			continue
		}
		name := s.camera.String()
		if s.view != "" {
			name += ", view " + s.view
		}
		out = append(out, fmt.Sprintf("lighting differs at camera %s: its images are %s, so good parts may be called: "+
			"check lamp and exposure, or add good parts in this light with assayd learn", name, h.latest))
	}
	slices.Sort(out)
	return out
}
