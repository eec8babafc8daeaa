package agent

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/genicam"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// setupRate is the default frame rate, in frames/s. It is used when a console user sets a camera to run without a
// trigger.
const setupRate = 2

// controls returns the camera settings that the console may change.
func (r *runner) controls() (genicam.Controls, error) {
	in := r.input.Load()
	switch {
	case r.cam.GenICam == nil:
		return genicam.Controls{}, fmt.Errorf("camera %s does not use GenICam: set it in the agent's file", r.cam.Name)
	case in == nil:
		return genicam.Controls{}, fmt.Errorf("camera %s has not answered yet: try again when it streams", r.cam.Name)
	}
	c := in.controls()
	// For a line-scan camera, offer only exposure and gain. The other settings must stay consistent with the line_scan
	// section.
	if r.cam.GenICam.LineScan != nil {
		c = genicam.Controls{Exposure: c.Exposure, Gain: c.Gain, UserSets: c.UserSets}
	}
	return c, nil
}

func (r *runner) settings() (*assayv1.CameraSettings, error) {
	c, err := r.controls()
	if err != nil {
		return nil, err
	}
	s := &assayv1.CameraSettings{
		Exposure: fromNumber(c.Exposure),
		Gain:     fromNumber(c.Gain),
		Rate:     fromNumber(c.Rate),
		Trigger:  r.cam.GenICam.trigger(),
		Triggers: c.Triggers,
		X:        fromNumber(c.X),
		Y:        fromNumber(c.Y),
		Width:    fromNumber(c.Width),
		Height:   fromNumber(c.Height),

		UserSets:       proto.MapSlice(c.UserSets, validText),
		RecipeSettings: string(r.appliedSettings()),
	}
	for _, note := range r.input.Load().notes() {
		s.Notes = append(s.Notes, validText(note))
	}
	return s, nil
}

func fromNumber(n genicam.Number) *assayv1.CameraNumber {
	if n.Name == "" {
		return nil
	}
	return &assayv1.CameraNumber{
		Value:     n.Value,
		Min:       n.Min,
		Max:       n.Max,
		Step:      n.Step,
		Unit:      n.Unit,
		Automatic: n.Auto != "",
	}
}

// trigger returns the configured trigger, spelt as in genicam.Controls.Triggers.
func (g *GenICam) trigger() string {
	if strings.HasPrefix(g.Trigger, "Line") {
		return g.Trigger
	}
	return strings.ToLower(cmp.Or(g.Trigger, genicam.TriggerFree))
}

// changeCamera writes new settings to the configuration file. It validates them first, so that a mistake does not
// restart the camera.
func (a *Agent) changeCamera(r *runner, change *assayv1.CameraChange, reply *assayv1.AgentReply) error {
	if change.NoSerial != nil {
		if r.cam.Watch == nil {
			return fmt.Errorf("%w: the camera is not a watched folder: leave no_serial out", inspection.ErrInvalid)
		}
		return a.edit(r.cam.Name, reply, withNoSerial(r.cam, change.GetNoSerial()))
	}
	if r.cam.RTSP != nil || r.cam.UVC != nil {
		return a.edit(r.cam.Name, reply, withTrigger(r.cam, change))
	}
	c, err := r.controls()
	if err != nil {
		return err
	}
	return a.edit(r.cam.Name, reply, withSettings(r.cam, c, change))
}

// withNoSerial returns a function that sets the key no_serial in a watched folder's YAML entry.
func withNoSerial(cam Camera, noSerial bool) func(cameras *yaml.Node) error {
	return func(cameras *yaml.Node) error {
		source := valueOf(valueOf(cameras, cam.Name), "watch")
		if source == nil || isShared(source) {
			return errShared
		}
		set(source, "no_serial", plain(strconv.FormatBool(noSerial)))
		return nil
	}
}

// withTrigger returns a function that writes a new trigger and delay into the YAML entry of a USB or IP camera.
func withTrigger(cam Camera, change *assayv1.CameraChange) func(cameras *yaml.Node) error {
	return func(cameras *yaml.Node) error {
		kind, _ := cam.kind()
		source := valueOf(valueOf(cameras, cam.Name), kind)
		switch {
		case change.Exposure != nil || change.Gain != nil || change.Rate != nil || change.Region != nil:
			return fmt.Errorf("camera %s does not use GenICam: set it in the agent's file", cam.Name)
		case source == nil || isShared(source):
			return errShared
		}
		setTriggerAndDelay(source, change.GetTrigger(), proto.ToDuration(change.GetDelay()))
		return nil
	}
}

// setTriggerAndDelay writes those of the two values that are set. They are validated when the edited file is parsed.
func setTriggerAndDelay(source *yaml.Node, mode string, delay time.Duration) {
	if mode != "" {
		set(source, "trigger", text(mode))
	}
	if delay != 0 {
		set(source, "delay", text(delay.String()))
	}
}

// withSettings returns a function that writes the changed settings into a GenICam camera's YAML entry.
func withSettings(cam Camera, c genicam.Controls, change *assayv1.CameraChange) func(cameras *yaml.Node) error {
	return func(cameras *yaml.Node) error {
		source := valueOf(valueOf(cameras, cam.Name), "genicam")
		features := valueOf(source, "features")
		if source == nil || isShared(source) || features != nil && isShared(features) {
			return errShared
		}
		return errors.Join(
			setFeature(source, "exposure", c.Exposure, change.Exposure),
			setFeature(source, "gain", c.Gain, change.Gain),
			setTrigger(source, c, cam.GenICam.trigger(), change),
			setRegion(source, c, change.GetRegion()),
		)
	}
}

func checkRange(what string, n genicam.Number, value float64) error {
	switch {
	case n.Name == "":
		return fmt.Errorf("%w: the camera's %s cannot be set here", inspection.ErrInvalid, what)
	case n.Max > n.Min && !(value >= n.Min && value <= n.Max):
		return fmt.Errorf("%w: %s %s is out of range: use %s to %s", inspection.ErrInvalid,
			what, decimal(value), decimal(n.Min), strings.TrimSpace(decimal(n.Max)+" "+n.Unit))
	}
	return nil
}

func decimal(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }

// setFeature sets a GenICam feature in the YAML and turns off its automatic mode, such as ExposureAuto. If the feature
// is listed more than once, it changes the last entry, which takes precedence.
func setFeature(source *yaml.Node, what string, n genicam.Number, value *float64) error {
	if value == nil {
		return nil
	}
	if err := checkRange(what, n, *value); err != nil {
		return err
	}
	features := valueOf(source, "features")
	if features == nil {
		features = mapping()
		set(source, "features", features)
	}
	groups := []*yaml.Node{features}
	if features.Kind == yaml.SequenceNode {
		groups = features.Content
	}
	lastWith := func(name string) *yaml.Node {
		for _, group := range slices.Backward(groups) {
			if valueOf(group, name) != nil {
				return group
			}
		}
		return nil
	}
	group := lastWith(n.Name)
	if group == nil && features.Kind == yaml.SequenceNode {
		group = mapping()
		features.Content = append(features.Content, group)
	}
	group = cmp.Or(group, features)
	set(group, n.Name, plain(decimal(*value)))
	if n.Auto == "" {
		return nil
	}
	if auto := lastWith(n.Auto); auto != nil {
		set(auto, n.Auto, plain("Off"))
	} else {
		group.Content = slices.Insert(group.Content, indexOf(group, n.Name), plain(n.Auto), plain("Off"))
	}
	return nil
}

func setTrigger(source *yaml.Node, c genicam.Controls, current string, change *assayv1.CameraChange) error {
	trigger := cmp.Or(change.GetTrigger(), current)
	if trigger != current {
		if !slices.Contains(c.Triggers, trigger) {
			return fmt.Errorf("%w: the camera has no trigger %q: use one of %v",
				inspection.ErrInvalid, trigger, c.Triggers)
		}
		set(source, "trigger", text(trigger))
		unset(source, "rate")
		// Triggered mode turns off the camera's frame rate limit, so set a rate explicitly when switching to
		// free-running.
		if trigger == genicam.TriggerFree {
			set(source, "rate", plain(decimal(setupRate)))
		}
	}
	switch {
	case change.Rate == nil:
		return nil
	case trigger != genicam.TriggerFree:
		return fmt.Errorf("%w: trigger %s sets the pace: leave the rate out", inspection.ErrInvalid, trigger)
	}
	set(source, "rate", plain(decimal(change.GetRate())))
	return checkRange("rate", c.Rate, change.GetRate())
}

func setRegion(source *yaml.Node, c genicam.Controls, r *assayv1.PixelRect) error {
	if r == nil {
		return nil
	}
	x := float64(r.GetX())
	y := float64(r.GetY())
	width := float64(r.GetWidth())
	height := float64(r.GetHeight())
	if err := errors.Join(checkRange("width", c.Width, width), checkRange("height", c.Height, height)); err != nil {
		return err
	}
	switch {
	case min(x, y) < 0 || x+width > c.Width.Max || y+height > c.Height.Max:
		return fmt.Errorf("%w: the region leaves the sensor of %.0f x %.0f px: make it smaller, or move it",
			inspection.ErrInvalid, c.Width.Max, c.Height.Max)
	case width == c.Width.Max && height == c.Height.Max:
		unset(source, "region")
	default:
		set(source, "region", text(fmt.Sprintf("%.0fx%.0f+%.0f+%.0f", width, height, x, y)))
	}
	return nil
}
