package genicam

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// configurator writes a Config to a camera. After the first error its methods do nothing.
type configurator struct {
	nodes    nodeMap
	cfg      Config
	notes    []string
	controls Controls
	err      error

	settings  inspection.CameraSettings // the recipe's settings, which override cfg
	values    inspection.CameraValues   // the parsed form of settings
	originals originals
	// switched is true if a recipe's settings were applied or undone. Images still in the camera's memory may then have
	// been taken with the previous settings.
	switched bool
	// expected lists the values that the camera must still have when it streams.
	expected []Setting
	// asked maps a feature's name to the value that it had just after Config.Features or the recipe wrote to it.
	asked map[string]string
}

var (
	reductionNames = []string{"BinningHorizontal", "BinningVertical", "DecimationHorizontal", "DecimationVertical"}
	mirrorNames    = []string{"ReverseX", "ReverseY"}
	autoModeNames  = []string{"ExposureAuto", "GainAuto"}
)

func (s *configurator) userSet() string { return cmp.Or(s.values.UserSet, s.cfg.UserSet) }

// ask notes a written value in s.asked, and forgets the values that this write is meant to replace. For example, after a
// write to GainSelector, Gain stands for another channel, and after ExposureAuto=Once, the camera chooses ExposureTime.
func (s *configurator) ask(name, value string) {
	if s.asked == nil {
		return
	}
	selected, isSelector := strings.CutSuffix(name, "Selector")
	maps.DeleteFunc(s.asked, func(other, _ string) bool {
		return isSelector && strings.HasPrefix(other, selected) || autoModeOf(other) == name && value != "Off"
	})
	// The region is left out, because binning is meant to scale it.
	if isExposureOrGain(name) || slices.Contains(reductionNames, name) || slices.Contains(mirrorNames, name) {
		s.asked[name], _ = s.nodes.node(name).text()
	}
}

// expect notes for checkExpected the values that were asked of the features, or else their current values. It skips
// features that cannot be read, and an adjustment that runs once and then switches itself off.
func (s *configurator) expect(names ...string) {
	for _, name := range names {
		if s.err != nil {
			return
		}
		value, err := s.nodes.first(name).text()
		value = cmp.Or(s.asked[name], value)
		if isAway(err) {
			s.fail(err)
		} else if err == nil && value != "Once" {
			s.expected = append(s.expected, Setting{Name: name, Value: value})
		}
	}
}

// checkExpected reads the settings back once the acquisition has started. Reading each value right after writing it is
// not enough, because a later write can change it. For example, a high frame rate may shorten the exposure.
func (s *configurator) checkExpected() {
	for _, want := range s.expected {
		switch got := s.text(want.Name); {
		case got == "", got == want.Value: // Some cameras hide a feature while they stream.
		case s.nodes.node(want.Name).rounded(want.Value, got):
			s.note(fmt.Sprintf("the streaming camera rounded %s from %s to %s", want.Name, want.Value, got))
		default:
			s.fail(invalid("%s was set to %s, but the streaming camera has %s: check whether the frame rate or "+
				"another feature limits it", want.Name, want.Value, got))
		}
	}
	for _, name := range autoModeNames {
		if mode := s.text(name); mode != "" && mode != "Off" {
			s.controls.Automatic = true
		}
	}
}

func (s *configurator) fail(err error) {
	if s.err == nil {
		s.err = err
	}
}

func (s *configurator) note(text string) {
	if text != "" {
		s.notes = append(s.notes, text)
	}
}

// set writes a feature that the camera must have.
func (s *configurator) set(name string, value any) {
	if s.err == nil {
		var note string
		note, s.err = s.nodes.write(name, fmt.Sprint(value))
		s.note(note)
	}
	if s.err == nil {
		s.ask(name, fmt.Sprint(value))
	}
}

// setIfAvailable writes a feature, but does nothing if the feature is missing or read-only. It also does nothing if the
// feature is an enumeration that lacks the value.
func (s *configurator) setIfAvailable(name string, value any) {
	n := s.nodes.node(name)
	writable := s.err == nil && n.available() && n.access() != "RO"
	if writable && (n.kind != kindEnum || slices.Contains(s.entries(name), fmt.Sprint(value))) {
		s.set(name, value)
	}
}

func (s *configurator) entries(name string) (entries []string) {
	if s.err == nil {
		entries, s.err = s.nodes.first(name).entries()
	}
	return entries
}

// text returns a feature's value as a string, or "" if the camera lacks the feature.
func (s *configurator) text(name string) (value string) {
	if n := s.nodes.node(name); s.err == nil && n.available() {
		value, s.err = n.text()
	}
	return value
}

// int returns an integer feature's value, or 0 if the camera lacks the feature.
func (s *configurator) int(name string) int {
	var value int64
	if n := s.nodes.node(name); s.err == nil && n.available() {
		value, s.err = n.int()
	}
	return int(value)
}

// configure writes all settings and returns the layout of the frames that the camera will send.
func (s *configurator) configure() (layout, error) {
	// Stop any acquisition that another program left running, because it locks the settings. An idle camera may refuse
	// the command, so only a connection failure is an error.
	if err := s.nodes.node("AcquisitionStop").execute(); isAway(err) {
		return layout{}, err
	}
	s.setIfAvailable("TLParamsLocked", 0)
	s.prepareRecipe()
	if userSet := s.userSet(); userSet != "" {
		s.set("UserSetSelector", userSet)
		s.set("UserSetLoad", "execute")
	}
	s.reset()
	format := s.configurePixelFormat()
	s.readSensor()
	wanted := s.configureRegion()
	s.configureTrigger()
	s.configureChunks()
	s.asked = map[string]string{} // The writes above are only defaults, which a feature may change indirectly.
	for _, f := range s.cfg.Features {
		if f.Name == "UserSetLoad" {
			s.fail(invalid("UserSetLoad among the features would undo region, format and trigger: use user_set"))
		}
		overridden := s.values.UserSet != "" && isExposureOrGain(f.Name)
		if f.Name != "PixelFormat" && !overridden {
			s.set(f.Name, f.Value)
		}
	}
	s.applyRecipe()
	s.expectExposureAndGain()
	s.expect(
		slices.Concat([]string{"PixelFormat", "Width", "Height", "OffsetX", "OffsetY"}, reductionNames, mirrorNames)...)
	// Set the frame rate last, because its allowed range depends on the region and the exposure time.
	s.configureRate()
	got := region{s.int("Width"), s.int("Height"), s.int("OffsetX"), s.int("OffsetY")}
	if wanted != (region{}) && got != wanted {
		s.fail(
			invalid("the features changed the region from %v to %v: state it as features too, after them", wanted, got),
		)
	}
	code := uint32(s.int("PixelFormat"))
	name := s.text("PixelFormat")
	if s.err != nil {
		return layout{}, s.err
	}
	s.readControls(got)
	// An odd region offset shifts the Bayer pattern. Some cameras then report a different pixel format, such as
	// BayerGR8 for BayerRG8. If this camera has not, newLayout must apply the shift.
	l, err := newLayout(code, got, name == format, s.cfg)
	if errors.Is(err, errFormat) {
		err = invalid("%w: replace %s by a Mono, Bayer, RGB8 or YUV422 format", err, name)
	}
	return l, err
}

// describeReadout describes the sensor region r and any binning, decimation or mirroring. Do not change the format,
// because stored calibrations depend on this text.
func (s *configurator) describeReadout(r region) string {
	words := []string{r.String()}
	for _, name := range reductionNames {
		if factor := s.text(name); factor != "" && factor != "1" {
			words = append(words, name+"="+factor)
		}
	}
	for _, name := range mirrorNames {
		if on := s.text(name); on == "true" || on == "1" {
			words = append(words, name)
		}
	}
	return strings.Join(words, " ")
}

// reset restores settings that another program, such as the vendor's viewer, may have changed.
func (s *configurator) reset() {
	s.setIfAvailable("AcquisitionMode", "Continuous")
	s.setIfAvailable("TestPattern", "Off")
	s.setIfAvailable("TestImageSelector", "Off")
	s.setIfAvailable("OffsetX", 0)
	s.setIfAvailable("OffsetY", 0)
	if s.userSet() != "" {
		return
	}
	for _, name := range reductionNames {
		s.setIfAvailable(name, 1)
	}
	s.setIfAvailable("ReverseX", 0)
	s.setIfAvailable("ReverseY", 0)
}

// configurePixelFormat sets the pixel format and returns its name. Call it while OffsetX and OffsetY are 0, because an
// offset can shift the Bayer pattern and so change the format's name.
func (s *configurator) configurePixelFormat() string {
	format := s.cfg.PixelFormat
	for _, f := range s.cfg.Features {
		if f.Name == "PixelFormat" {
			format = f.Value
		}
	}
	offered := s.entries("PixelFormat")
	known := inspection.PixelFormatsByName()
	if format == "" {
		format = "Mono8"
		colour := slices.IndexFunc(offered, func(name string) bool {
			return known[name] != 0 && known[name] != inspection.Mono8
		})
		if colour >= 0 && slices.Contains(offered, format) {
			s.note("this colour camera sends Mono8: to inspect colour, set a pixel format such as " + offered[colour])
		} else if colour >= 0 {
			format = offered[colour]
		}
	}
	for _, name := range offered { // the camera may have another name for the format, such as RGB8Packed for RGB8
		if known[name] != 0 && known[name] == known[format] && !slices.Contains(offered, format) {
			format = name
		}
	}
	s.set("PixelFormat", format)
	return format
}

func (s *configurator) configureRegion() region {
	r, _ := parseRegion(s.cfg.Region) // Config.Validate has already checked the region.
	if r == (region{}) {
		for _, name := range []string{"Width", "Height"} {
			if low, high, step := s.nodes.node(name).bounds(); !math.IsInf(high, 0) {
				s.setIfAvailable(name, int(high-math.Mod(high-max(low, 0), max(step, 1))))
			}
		}
		return r
	}
	s.configureAxis("Width", r.width, "OffsetX", r.x)
	s.configureAxis("Height", r.height, "OffsetY", r.y)
	return r
}

func (s *configurator) configureAxis(sizeName string, size int, offsetName string, offset int) {
	_, sensor, _ := s.nodes.node(sizeName).bounds()
	s.set(sizeName, size)
	if float64(size+offset) > sensor {
		s.fail(invalid("%s %d puts the region off the sensor: use 0 to %d", offsetName, offset, int(sensor)-size))
	}
	if offset != 0 {
		s.set(offsetName, offset)
	}
}

// configureTrigger turns all triggers off and then enables the configured trigger. A leftover trigger would silently
// stop the camera from sending frames.
func (s *configurator) configureTrigger() {
	selectors := s.entries("TriggerSelector")
	for _, selector := range selectors {
		if selector != "LineStart" || s.userSet() == "" {
			s.set("TriggerSelector", selector)
			s.setIfAvailable("TriggerMode", "Off")
		}
	}
	for _, selector := range []string{"FrameStart", "FrameBurstStart", "ExposureStart", "AcquisitionStart"} {
		if slices.Contains(selectors, selector) {
			s.set("TriggerSelector", selector)
			break
		}
	}
	if s.cfg.freeRunning() {
		s.setIfAvailable("TriggerMode", "Off")
		return
	}
	s.setIfAvailable("AcquisitionFrameRateEnable", false) // a rate limit makes the camera ignore triggers
	s.set("TriggerMode", "On")
	if s.cfg.software() {
		s.set("TriggerSource", "Software")
		return
	}
	s.set("TriggerSource", s.cfg.Trigger)
	if s.userSet() == "" {
		s.setIfAvailable("TriggerActivation", "RisingEdge")
	}
}

func (s *configurator) configureRate() {
	if s.cfg.freeRunning() && s.cfg.Rate > 0 {
		s.setIfAvailable("AcquisitionFrameRateEnable", true)
		s.set(s.nodes.first("AcquisitionFrameRate", "AcquisitionFrameRateAbs").name, s.cfg.Rate)
	}
}
