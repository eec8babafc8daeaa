package inference

import (
	"maps"
	"math/bits"
	"regexp"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const (
	// lightingWindow is the number of recent frames whose lighting is tracked for each camera. A warning is raised only
	// if more than half of these frames have unusual lighting. A few dark frames are more likely to mean broken parts
	// or empty fixtures than a weak lamp.
	lightingWindow = 20
	// lightingExpiry is how long a lighting warning can last after the last unusually lit frame. Without this limit,
	// the warning would stay forever if the camera stopped sending.
	lightingExpiry = time.Hour
	// maxLightingSources limits how many cameras lightingMonitor tracks, to bound memory. Further cameras cause no
	// lighting warning, although each frame's result still notes unusual lighting.
	maxLightingSources = 256
)

// lightingMonitor detects cameras whose lighting persistently differs from the lighting in a model's training images.
type lightingMonitor struct {
	// comparesColour is true if the model compares colours, so that a light of another colour flags good parts.
	comparesColour bool

	mu sync.Mutex
	// sources has an entry only for cameras whose lighting was recently unusual.
	sources map[lightingSource]lightingHistory
}

type lightingSource struct {
	camera inspection.CameraName
	view   string // view is the frame's view. Each view may have its own lamp.
}

type lightingHistory struct {
	// deviated has one bit for each recent frame. A set bit means that the frame's lighting was unusual.
	deviated uint32
	latest   string // description of the most recent deviation
	at       time.Time
}

// showsLighting reports whether a frame's brightness can be compared with the training images. In an image of the wrong
// size, the model's region covers something else, such as a bright belt around a dark part.
func showsLighting(r *inspection.Ruling) bool { return r.Cause.Code != inspection.CauseImageSize }

// observe records a frame's lighting deviation, which is "" if the lighting is normal. Simulated frames are ignored,
// because they do not show the real lighting.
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

// lightingChange matches one change in the text of models.Lighting.Deviation, such as "27 % darker".
var lightingChange = regexp.MustCompile(`(\d+) % (darker|brighter|cooler|warmer)`)

// warnings returns a warning for each camera whose lighting has changed. Each direction of change is a parameter, whose
// value is a percentage.
func (m *lightingMonitor) warnings(now time.Time) (out []inspection.Problem) {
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
		warning := inspection.Problemf("LIGHT_CHANGED",
			"lighting differs at camera %s: its images are %s, which can cause false calls: "+
				"check lamp and exposure, or add good parts in this light and teach again", name, h.latest).
			AtCamera(s.camera).With("view", s.view)
		for _, change := range lightingChange.FindAllStringSubmatch(h.latest, -1) {
			warning = warning.With(change[2], change[1])
		}
		if m.comparesColour && warning.Params["cooler"]+warning.Params["warmer"] != "" {
			warning = warning.With("colour", "compared")
			warning.Text += `; if the light's colour cannot be kept steady, teach again with "Ignore colour"`
		}
		out = append(out, warning)
	}
	return inspection.SortProblems(out)
}
