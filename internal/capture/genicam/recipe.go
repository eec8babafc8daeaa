package genicam

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// recipePoll is how often Config.Recipe is called.
	recipePoll = 50 * time.Millisecond
	// changeoverQuiet is how long to wait for a stopped camera's last frames before changing its settings. The exposure
	// time is added to this wait.
	changeoverQuiet = 100 * time.Millisecond
)

// errChangeover means that streaming is interrupted because the recipe now asks for different camera settings.
var errChangeover = errors.New("the camera is changing to another recipe's settings: wait until the station is ready")

// Cameras use different names for exposure time and gain. Each list has the standard name first, and then the names
// that older cameras use.
var (
	exposureNames = []string{"ExposureTime", "ExposureTimeAbs"}
	gainNames     = []string{"Gain", "GainAbs", "GainRaw"}
	// mainGains lists the entries of GainSelector that amplify all colours alike, in order of preference.
	mainGains = []string{"All", "AnalogAll", "DigitalAll"}
)

// autoModeOf returns the name of a feature's automatic mode, such as GainAuto for Gain. It returns "" if there is none.
func autoModeOf(name string) string {
	switch {
	case slices.Contains(exposureNames, name) || name == "ExposureTimeRaw":
		return "ExposureAuto"
	case slices.Contains(gainNames, name):
		return "GainAuto"
	}
	return ""
}

func isExposureOrGain(name string) bool {
	return autoModeOf(name) != "" || name == "ExposureAuto" || name == "GainAuto"
}

func (c Config) wanted() inspection.CameraSettings {
	if c.Recipe == nil {
		return ""
	}
	return c.Recipe()
}

// Settings returns the recipe settings that the camera is currently using. While the settings are being changed, it
// returns inspection.SettingsUnknown.
func (s *Source) Settings() inspection.CameraSettings {
	if s.changing.Load() {
		return inspection.SettingsUnknown
	}
	return s.latest.Load().settings
}

// followRecipe returns errChangeover when the recipe asks for different camera settings. That error restarts the
// session with fresh buffers, so that a frame taken with the old settings is never labelled with the new ones.
func (r *receiver) followRecipe(ctx context.Context) error {
	for r.cfg.Recipe != nil && syncutil.Sleep(ctx, recipePoll) {
		if r.cfg.wanted() != r.settings {
			r.triggering.Lock()
			r.source.changing.Store(true)
			r.triggering.Unlock()
			return errChangeover
		}
	}
	return nil
}

// changeOver restarts streaming with the recipe's new camera settings. It returns the new session, or nil on failure.
// The connection to the camera is reused, which avoids finding the camera and downloading its feature list again.
func (s *Source) changeOver(r *receiver) *session {
	if r.execute("AcquisitionStop") == nil {
		r.drain(r.exposure + changeoverQuiet)
	}
	r.closeStream()
	next := newSession(s.cfg, s.cfg.wanted(), r.device, r.handle)
	if err := next.start(); err != nil {
		next.close(!isAway(err))
		s.queue.Down(err)
		return nil
	}
	s.publishConnection(next)
	return next
}

// settingsOf returns the camera settings with which a buffer's image was taken. It returns SettingsUnknown if the
// image predates the last change of settings, or has another exposure time than the recipe states. A wrong exposure
// time is also reported as a fault of the camera, until a frame has the right time or the settings change.
func (r *receiver) settingsOf(buffer object, exposure time.Duration) inspection.CameraSettings {
	if !r.switched {
		return r.settings
	}
	exposureStart := r.clock.exposureEnd(arv.CameraTime(buffer), 0, time.Now())
	if exposureStart.Before(r.configured) {
		return inspection.SettingsUnknown
	}
	if r.values.ExposureUS != 0 && (exposure-r.exposure).Abs() >= time.Microsecond {
		text := fmt.Sprintf("the camera exposes for %d us instead of the recipe's %s us",
			exposure.Microseconds(), decimal(r.values.ExposureUS))
		if math.Abs(float64(exposure-r.exposure)) > maxRounding*float64(r.exposure) {
			r.source.exposureFault.Store(new(text + ": state the camera's value in the recipe"))
			return inspection.SettingsUnknown
		}
		r.roundingLogged.Do(func() { r.source.addNote(text) })
	}
	r.source.exposureFault.Store(nil)
	return r.settings
}

// prepareRecipe undoes the settings of the previous recipe, and saves the values that the next recipe will overwrite.
func (s *configurator) prepareRecipe() {
	if s.err == nil {
		s.values, s.err = s.settings.Values()
	}
	if s.err == nil {
		s.err = s.originals.load()
	}
	s.switched = s.settings != "" || len(s.originals.values) > 0
	if s.err == nil {
		s.err = s.originals.restore(s.nodes)
	}
	switch {
	case s.err != nil:
	case s.settings == "":
		s.err = s.originals.forget()
	default:
		// A camera preset (user set) can change any feature, so back up all features if the recipe loads one. Skip the
		// full backup if s.cfg also names a preset, because reloading that preset restores them.
		s.err = s.originals.save(s.nodes, s.values.UserSet != "" && s.cfg.UserSet == "")
	}
}

// applyRecipe writes the recipe's exposure time and gain over the configured values.
func (s *configurator) applyRecipe() {
	if s.err != nil {
		return
	}
	s.controls.Exposure = s.nodes.number("ExposureAuto", exposureNames...)
	previous := s.text("GainSelector")
	hasMainGain := s.selectMainGain()
	if hasMainGain {
		s.controls.Gain = s.nodes.number("GainAuto", gainNames...)
	}
	if s.values.ExposureUS != 0 {
		if mode := s.text("ExposureMode"); mode != "" && mode != "Timed" {
			s.fail(invalid("the camera ignores exposure_us, because its ExposureMode is %s: set it to Timed", mode))
		}
		s.setWithinStep(exposureNames, s.values.ExposureUS)
	}
	switch {
	case s.values.Gain != nil && !hasMainGain:
		s.fail(
			invalid("the camera has no gain for all colours, only %s: remove gain from the recipe, and use a user set",
				strings.Join(s.entries("GainSelector"), ", ")),
		)
	case s.values.Gain != nil:
		s.setWithinStep(gainNames, *s.values.Gain)
	case s.values.ExposureUS != 0 && s.controls.Gain.Auto != "":
		// Automatic gain would undo the recipe's exposure, and make a dark part look like a bright one.
		gain, isConfigured := s.configuredValue(gainNames)
		if !isConfigured {
			gain = s.controls.Gain.Min
		}
		s.setWithinStep(gainNames, gain)
	default:
		s.setIfAvailable("GainSelector", previous)
	}
	if s.values.Gain != nil && s.values.ExposureUS == 0 && s.controls.Exposure.Auto != "" {
		if exposure, isConfigured := s.configuredValue(exposureNames); isConfigured {
			s.setWithinStep(exposureNames, exposure)
		} else {
			s.note("the recipe states a gain, but the exposure stays automatic: give the recipe an exposure time too")
		}
	}
}

// selectMainGain selects the gain that applies to all colours. It returns false if GainSelector has no such entry.
func (s *configurator) selectMainGain() bool {
	entries := s.entries("GainSelector")
	for _, entry := range mainGains {
		if slices.Contains(entries, entry) {
			s.setIfAvailable("GainSelector", entry)
			return true
		}
	}
	return len(entries) == 0
}

// configuredValue returns the exposure time or the main gain that Config.Features states under one of the names.
func (s *configurator) configuredValue(names []string) (value float64, found bool) {
	ofOneColour := false
	for _, f := range s.cfg.Features {
		if f.Name == "GainSelector" && slices.Equal(names, gainNames) {
			ofOneColour = !slices.Contains(mainGains, f.Value)
		}
		if v, err := strconv.ParseFloat(f.Value, 64); err == nil && slices.Contains(names, f.Name) && !ofOneColour {
			value, found = v, true
		}
	}
	return value, found
}

// expectExposureAndGain notes both automatic modes for checkExpected, and each manual value that somebody has asked for.
func (s *configurator) expectExposureAndGain() {
	s.expect(autoModeNames...)
	expectIfAsked := func(names []string, byRecipe bool) {
		_, isConfigured := s.configuredValue(names)
		if s.err == nil && (byRecipe || isConfigured || s.userSet() != "") {
			if n := s.nodes.number(autoModeOf(names[0]), names...); n.Name != "" && n.Auto == "" {
				s.expect(n.Name)
			}
		}
	}
	expectIfAsked(exposureNames, s.values.ExposureUS != 0)
	expectIfAsked(gainNames, s.values.Gain != nil || s.values.ExposureUS != 0) // an exposure also fixes the gain
}

// setWithinStep sets a numeric camera feature, after turning off its automatic mode. Cameras name features differently,
// so `names` lists the alternatives.
//
// The camera's resulting value may be off by up to one step (the feature's increment), because Aravis or the camera may
// round down. For example, with a step of 20, 59 becomes 40. A larger difference is an error. If the camera reports no
// step, the limit is maxRounding.
func (s *configurator) setWithinStep(names []string, value float64) {
	const singlePrecision = 1e-6
	s.setIfAvailable(autoModeOf(names[0]), "Off")
	n := s.nodes.first(names...)
	limits := s.nodes.number("", names...)
	if n.kind == kindInteger {
		step := max(limits.Step, 1)
		s.set(n.name, int64(limits.Min+step*math.Floor((value-limits.Min)/step)))
		return
	}
	s.set(n.name, decimal(value))
	got, err := n.float()
	s.fail(err)
	if limits.Step > 0 && math.Abs(got-value) > limits.Step+singlePrecision*math.Abs(value) {
		s.fail(invalid("%s %s was not taken, the camera has %s: state that value in the recipe",
			n.name, decimal(value), decimal(got)))
	}
}
