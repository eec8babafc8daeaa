package agent

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/genicam"
)

// sourceConfig is the configuration of one kind of source.
type sourceConfig interface {
	// prepare resolves relative paths and validates the settings. It does not access the device.
	prepare(cfg *Config) error
	traits() traits
	open(c Camera, log *slog.Logger) (*input, error)
}

// sampler is an optional interface for sources. Check needs one test image from each source, and calls sample to get it
// if the source has that method.
type sampler interface {
	sample(ctx context.Context, c *checker) (camera.Acquisition, error)
}

// traits are the properties of a source that are known before it is opened.
type traits struct {
	address string // address is shown to users, so it contains no passwords.
	claim   claim
	live    bool // live is true if frames cannot be read a second time, as with a real camera.
	replay  bool // replay is true if the frames come from a recording rather than from current production.
	// freeRunning is true if the source sends frames at its own pace, whether or not a part is there.
	freeRunning bool
	// ownViews is true if the source may set each frame's view itself, overriding the configured view.
	ownViews bool
}

// input is an image source that has been opened. All fields except Source are optional.
type input struct {
	camera.Source
	stats    func() camera.LiveStats
	trigger  func(context.Context) error
	device   func() Device
	controls func() genicam.Controls
	settings func() inspection.CameraSettings
	notes    func() []string
}

// kind returns the YAML key and the settings of the first configured source. It returns "" and nil if no source is
// configured.
func (s Sources) kind() (string, sourceConfig) {
	if keys, kinds := s.configured(); len(kinds) > 0 {
		return keys[0], kinds[0]
	}
	return "", nil
}

func (s Sources) configured() (keys []string, kinds []sourceConfig) {
	for field, value := range reflect.ValueOf(s).Fields() {
		if !value.IsNil() {
			keys = append(keys, field.Tag.Get("yaml"))
			kinds = append(kinds, value.Interface().(sourceConfig))
		}
	}
	return keys, kinds
}

func (s Sources) prepare(cfg *Config) error {
	_, kinds := s.configured()
	if len(kinds) != 1 {
		return fmt.Errorf("the camera has %d sources: give exactly one of %s", len(kinds), listKeys(reflect.TypeOf(s)))
	}
	return kinds[0].prepare(cfg)
}

// openLabelled opens the source k. It wraps the source so that each frame gets the camera's configured metadata, such
// as the recipe name.
func (c Camera) openLabelled(k sourceConfig, log *slog.Logger) (*input, error) {
	in, err := k.open(c, log)
	if err != nil {
		return nil, err
	}
	return in, in.label(c.labels())
}

// label wraps the source so that its frames get the given metadata, such as view and recipe. On failure it closes the
// source.
func (in *input) label(labels camera.Labels) error {
	return in.replace(camera.NewLabelled(in.Source, labels))
}

// replace sets in.Source to a wrapper around the current source. Pass the constructor's results directly, as in
// in.replace(camera.NewPaced(...)). If err is not nil, replace closes the current source and returns err.
func (in *input) replace(wrapper camera.Source, err error) error {
	if err != nil {
		_ = in.Close() // Ignore any error from Close, so that the original error is returned.
		return err
	}
	in.Source = wrapper
	return nil
}
