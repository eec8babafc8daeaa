package genicam

import (
	"math"
	"slices"
	"strings"
)

// Number is a numeric camera setting, with its allowed range.
type Number struct {
	Name     string // this camera's name for the feature, or empty if unsupported
	Value    float64
	Min, Max float64 // both are 0 if the camera reports no range
	Step     float64 // Step is the increment between allowed values, or 0 if there is no fixed increment.
	Unit     string
	// Auto names the feature that is adjusting this value automatically, such as ExposureAuto. It is empty in manual
	// mode.
	Auto string
}

// Controls are the camera settings that a user can adjust. Exposure and Gain contain the camera's own values, even
// while a recipe overrides them.
type Controls struct {
	Exposure, Gain, Rate Number
	// X, Y, Width and Height are the part of the sensor that is read. Width.Max and Height.Max give the sensor's full
	// size.
	X, Y, Width, Height Number
	Triggers            []string // the values that Config.Trigger may have
	UserSets            []string // UserSets names the presets that are stored in the camera, such as UserSet1.
	// Automatic is true if the streaming camera adjusts its exposure or gain by itself, in spite of any recipe.
	Automatic bool
}

// Controls returns the settings that were read when the camera last connected. It does not query the camera, which may
// be streaming.
func (s *Source) Controls() Controls { return s.latest.Load().controls }

// number reads the first available feature among names. It returns the zero Number if the feature is missing or cannot
// be read.
func (m nodeMap) number(auto string, names ...string) Number {
	n := m.first(names...)
	value, err := n.float()
	if err != nil {
		return Number{}
	}
	out := Number{Name: n.name, Value: value, Unit: printable(n.unit())}
	if low, high, step := n.bounds(); !math.IsInf(low, 0) && !math.IsInf(high, 0) {
		out.Min = low
		out.Max = high
		// Ignore a tiny step. If the camera states no step, Aravis reports the smallest positive float.
		if step > 1e-9 {
			out.Step = step
		}
	}
	if auto != "" {
		if mode, err := m.first(auto).text(); err == nil && mode != "Off" {
			out.Auto = auto
		}
	}
	return out
}

// readSensor reads the sensor's size. It must run while the offsets are 0, because offsets reduce the maximum width and
// height.
func (s *configurator) readSensor() {
	if s.err == nil {
		s.controls.Width = s.nodes.number("", "Width")
		s.controls.Height = s.nodes.number("", "Height")
	}
}

// readControls reads the camera's current values and ranges into s.controls. Call it after all settings have been
// written.
func (s *configurator) readControls(r region) {
	c := &s.controls
	c.UserSets, _ = s.nodes.first("UserSetSelector").entries()
	c.Rate = s.nodes.number("", "AcquisitionFrameRate", "AcquisitionFrameRateAbs")
	c.Width.Value = float64(r.width)
	c.Height.Value = float64(r.height)
	c.X = s.nodes.number("", "OffsetX")
	c.X.Max = c.Width.Max - c.Width.Min
	c.Y = s.nodes.number("", "OffsetY")
	c.Y.Max = c.Height.Max - c.Height.Min

	c.Triggers = []string{TriggerFree}
	sources, _ := s.nodes.first("TriggerSource").entries()
	if slices.Contains(sources, "Software") {
		c.Triggers = append(c.Triggers, TriggerSoftware)
	}
	for _, source := range sources {
		if strings.HasPrefix(source, "Line") {
			c.Triggers = append(c.Triggers, printable(source))
		}
	}
}
