package genicam

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// Values of Config.Trigger other than the name of an input line.
const (
	TriggerFree     = "free"
	TriggerSoftware = "software"
)

// Config selects a camera and states its settings. Only Device is required. A camera keeps the settings of its last
// user, so pixel format, region and trigger are written at each start, also when they are left empty here.
type Config struct {
	// Device is the camera's ID, user-defined name, serial number, MAC address or IPv4 address. With an IPv4 address
	// no discovery broadcast is sent.
	Device string `yaml:"device"`
	// Strips says that frames are line-scan strips, also if the camera does not say so in DeviceScanType.
	Strips bool `yaml:"-"`
	// UserSet is loaded before all other settings, such as Default or UserSet1. Empty: none.
	UserSet string `yaml:"user_set,omitempty"`
	// PixelFormat is the camera's name of the format. Empty: Mono8, or an 8-bit colour format if there is no Mono8.
	PixelFormat string `yaml:"pixel_format,omitempty"`
	// Region is WIDTHxHEIGHT or WIDTHxHEIGHT+X+Y in pixels. Empty: the whole sensor.
	Region string `yaml:"region,omitempty"`
	// Trigger is TriggerFree (also when empty), TriggerSoftware, or an input line such as Line1.
	Trigger string `yaml:"trigger,omitempty"`
	// Rate is in frames/s. Free-running, 0 leaves the camera's rate. With TriggerSoftware, 0 waits for Source.Trigger.
	Rate float64 `yaml:"rate,omitempty"`
	// Features are written after the settings above, in order, and read back.
	Features Settings `yaml:"features,omitempty"`

	// Levels is BLACK:WHITE for formats of more than 8 bits. Empty: the format's range; 16-bit formats need it.
	Levels string `yaml:"levels,omitempty"`
	// YUVRange is "full" (also when empty: nothing is clipped) or "limited" (luma 16 to 235).
	YUVRange string `yaml:"yuv_range,omitempty"`
	// Chunks turns on the chunks for timestamp, exposure time and input lines, as far as the camera has them.
	Chunks bool `yaml:"chunks,omitempty"`
	// Encoder is the chunk feature that becomes Frame.Encoder, such as ChunkEncoderValue. It implies Chunks.
	Encoder string `yaml:"encoder,omitempty"`
	// IgnoreTimestamps dates frames by their arrival, for a camera whose timestamps disagree with its own clock.
	IgnoreTimestamps bool `yaml:"ignore_timestamps,omitempty"`

	// Buffers is the number of receive buffers, and of images that may wait for Next. 0: 256 MiB worth, 8 to 128.
	Buffers int `yaml:"buffers,omitempty"`
	// Resend asks a GigE Vision camera for lost packets. Nil: on for area scan, off for line scan.
	Resend *bool `yaml:"resend,omitempty"`
	// FrameTimeout is how long a frame waits for its next packet. 0: 200 ms; for line scan without resend one hour,
	// because the belt may stop inside a strip.
	FrameTimeout time.Duration `yaml:"frame_timeout,omitempty"`
	// Socket is "udp" or "packet" (needs CAP_NET_RAW). Empty: UDP, unless its buffer is too small and the packet
	// socket is permitted.
	Socket string `yaml:"socket,omitempty"`
}

// Validate reports what is wrong without asking a camera. Errors wrap inspection.ErrInvalid.
func (c Config) Validate() error {
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, invalid(format, args...))
		}
	}
	require(c.Device != "", "device is empty: give the camera's name, serial number or address")
	require(c.Rate == 0 || c.Rate >= 0.001 && c.Rate <= 1e6, "rate %v: give 0.001 to 1000000 frames/s", c.Rate)
	require(c.Rate == 0 || c.freeRunning() || c.software(), "trigger %s sets the pace: remove the rate", c.Trigger)
	require(
		slices.Contains([]string{"", "full", "limited"}, c.YUVRange),
		"yuv_range %q: use full or limited",
		c.YUVRange,
	)
	require(slices.Contains([]string{"", socketUDP, socketPacket}, c.Socket), "socket %q: use udp or packet", c.Socket)
	require(c.Buffers == 0 || c.Buffers >= 2 && c.Buffers <= 4096, "buffers %d: use 2 to 4096", c.Buffers)
	require(c.FrameTimeout == 0 || c.FrameTimeout >= time.Millisecond && c.FrameTimeout <= time.Hour,
		"frame_timeout %v: use 1ms to 1h", c.FrameTimeout)
	_, regionErr := parseRegion(c.Region)
	_, levelsErr := c.levels()
	return errors.Join(append(errs, regionErr, levelsErr)...)
}

func (c Config) freeRunning() bool {
	return c.Trigger == "" || strings.EqualFold(c.Trigger, TriggerFree)
}
func (c Config) software() bool { return strings.EqualFold(c.Trigger, TriggerSoftware) }

func (c Config) levels() (formats.Levels, error) {
	if c.Levels == "" {
		return formats.Levels{}, nil
	}
	return formats.ParseLevels(c.Levels)
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %w", inspection.ErrInvalid, fmt.Errorf(format, args...))
}

// region is a rectangle of the sensor in pixels. The zero value stands for the whole sensor.
type region struct{ width, height, x, y int }

func (r region) String() string {
	return fmt.Sprintf("%dx%d+%d+%d", r.width, r.height, r.x, r.y)
}

func parseRegion(text string) (r region, err error) {
	if text == "" {
		return r, nil
	}
	full := text
	if !strings.Contains(full, "+") {
		full += "+0+0"
	}
	_, err = fmt.Sscanf(strings.ReplaceAll(full, "+", " "), "%dx%d %d %d", &r.width, &r.height, &r.x, &r.y)
	if err != nil || r.String() != full || min(r.width, r.height) < 1 || min(r.x, r.y) < 0 {
		return region{}, invalid("region %q: write WIDTHxHEIGHT or WIDTHxHEIGHT+X+Y, such as 1280x960+320+0", text)
	}
	return r, nil
}

// Setting is a value for a GenICam feature. A command feature is executed and takes the value "execute".
type Setting struct{ Name, Value string }

// Settings are written in order. In YAML they are a mapping, or a list of mappings if a name occurs twice, as
// selectors do.
type Settings []Setting

// UnmarshalYAML implements yaml.Unmarshaler and keeps the order.
func (s *Settings) UnmarshalYAML(node *yaml.Node) error {
	groups := []*yaml.Node{node}
	if node.Kind == yaml.SequenceNode {
		groups = node.Content
	}
	*s = nil
	for _, group := range groups {
		nested := slices.ContainsFunc(group.Content, func(n *yaml.Node) bool {
			return n.Kind != yaml.ScalarNode
		})
		if group.Kind != yaml.MappingNode || nested {
			return fmt.Errorf("line %d: write features as NAME: VALUE, such as {ExposureTime: 800}", group.Line)
		}
		for pair := range slices.Chunk(group.Content, 2) {
			*s = append(*s, Setting{pair[0].Value, pair[1].Value})
		}
	}
	return nil
}

// MarshalYAML implements yaml.Marshaler.
func (s Settings) MarshalYAML() (any, error) {
	list := make([]map[string]string, len(s))
	for i, setting := range s {
		list[i] = map[string]string{setting.Name: setting.Value}
	}
	return list, nil
}
