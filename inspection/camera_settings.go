package inspection

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// CameraSettings lists the settings that a recipe requires of a camera, such as "user_set=UserSet1 exposure_us=800
// gain=3". The text is canonical, so settings can be compared as strings. An empty text leaves the camera with its own
// settings. The text is stored and sent to clients, so its format must not change. See ADR 0131.
type CameraSettings string

// These values stand in for a camera's real settings when those are not known. They cannot appear in a recipe.
const (
	// SettingsUnknown is used while a camera's settings are being changed. It is also used for an image that may have
	// been taken before the change.
	SettingsUnknown CameraSettings = "unknown"
	// SettingsOfFile marks an image that came from a file, so that its camera settings cannot be checked. It is used
	// only if the recipe requires particular settings.
	SettingsOfFile CameraSettings = "file"
)

// CameraValues is the parsed form of CameraSettings. A zero field leaves that setting to the camera.
type CameraValues struct {
	UserSet    string   // the GenICam user set, which is loaded before the other values are written
	ExposureUS float64  // the exposure time in microseconds
	Gain       *float64 // in the camera's own unit, which is usually dB
}

var userSetName = regexp.MustCompile(`^\w{1,64}$`)

// IsUserSetName reports whether name can be an entry of a GenICam camera's UserSetSelector.
func IsUserSetName(name string) bool { return userSetName.MatchString(name) }

// Settings returns the canonical text of the values. Numbers are rounded to six decimal places.
func (v CameraValues) Settings() CameraSettings {
	decimal := func(x float64) string { return strconv.FormatFloat(math.Round(x*1e6)/1e6, 'f', -1, 64) }
	var words []string
	if v.UserSet != "" {
		words = append(words, "user_set="+v.UserSet)
	}
	if v.ExposureUS != 0 {
		words = append(words, "exposure_us="+decimal(v.ExposureUS))
	}
	if v.Gain != nil {
		words = append(words, "gain="+decimal(*v.Gain))
	}
	return CameraSettings(strings.Join(words, " "))
}

// Values parses the settings. Any error wraps ErrInvalid. Unknown keys are not ignored, because the camera client would
// then claim to use a setting that it never applied.
func (s CameraSettings) Values() (v CameraValues, _ error) {
	for word := range strings.FieldsSeq(string(s)) {
		key, text, _ := strings.Cut(word, "=")
		number, err := strconv.ParseFloat(text, 64)
		isNumber := err == nil && math.Abs(number) <= 1e9
		switch {
		case key == "user_set" && IsUserSetName(text):
			v.UserSet = text
		case key == "exposure_us" && isNumber && number > 0:
			v.ExposureUS = number
		case key == "gain" && isNumber:
			v.Gain = &number
		default:
			return CameraValues{}, fmt.Errorf("%w: the camera setting %.80q cannot be read: "+
				"write user_set=NAME, exposure_us=NUMBER or gain=NUMBER", ErrInvalid, word)
		}
	}
	return v, nil
}

// Describe returns the settings as a phrase for a message.
func (s CameraSettings) Describe() string {
	switch s {
	case "":
		return "the camera's own settings"
	case SettingsUnknown, SettingsOfFile:
		return "unknown settings"
	}
	return string(s)
}

// SettingsFor returns the camera settings that the recipe specifies for a view. A line-scan camera splits a view such
// as "top" into "top-1", "top-2" and so on. These segments fall back to the settings for "top". The receiver may be
// nil.
func (r *Recipe) SettingsFor(view string) CameraSettings {
	if r == nil || len(r.CameraSettings) == 0 {
		return ""
	}
	if view == "" && len(r.Views) == 1 {
		view = r.Views[0]
	}
	if s, ok := r.CameraSettings[view]; ok {
		return s
	}
	whole, isSegment := strings.CutSuffix(strings.TrimRight(view, "0123456789"), "-")
	if s, ok := r.CameraSettings[whole]; ok && isSegment {
		return s
	}
	return r.CameraSettings["*"]
}
