package rtsp

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bluenviron/gortsplib/v5/pkg/base"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/trigger"
	"github.com/assay-vision/assay/internal/capture/video"
)

// Config describes an IP camera.
type Config struct {
	// Name identifies the camera in errors. It defaults to Address.
	Name string `yaml:"-"`
	// `rtsp://HOST[:PORT]/PATH`, or `rtsps://` for TLS. The URL may contain credentials, so logs show only the host and
	// port. Required.
	URL string `yaml:"url"`
	// The user to log in as. Default: the user in `url`.
	User string `yaml:"user,omitempty"`
	// A file with the password, read at each connection. Default: the password of `url`.
	PasswordFile string `yaml:"password_file,omitempty"`
	// A PEM file with the certificates to trust for `rtsps://`. Default: the system's certificates.
	CAFile string `yaml:"ca_file,omitempty"`
	// How video is carried. For `udp`, raise `net.core.rmem_max` to 4194304. Values: `tcp`, `udp`. Default: `tcp`.
	Transport string `yaml:"transport,omitempty"`
	// The width of MJPEG frames. Set it if frames are larger than 2040 pixels and the camera does not send the
	// `x-dimensions` attribute. Values: px. Default: from the stream.
	Width int `yaml:"width,omitempty"`
	// Height of MJPEG frames. Set it together with `width`. Values: px. Default: from the stream.
	Height int `yaml:"height,omitempty"`
	// The camera's frame rate, if the rate is constant. With this key, frames that the camera itself skips are also
	// reported as lost. Values: frames/s. Default: the rate may vary.
	FPS float64 `yaml:"fps,omitempty"`
	// How long the camera may send no video before it is reported as unreachable. Raise this for a camera that sends
	// less than 1 frame/s. Default: `3s`.
	Timeout time.Duration `yaml:"timeout,omitempty"`
	// Use each frame's arrival time instead of its timestamp. Set this only if the camera's timestamps are wrong,
	// because delayed frames then look fresh.
	IgnoreTimestamps bool `yaml:"ignore_timestamps,omitempty"`
	// With `software`, the camera keeps running, but only the first picture that is exposed after each request is sent.
	// That needs `delay`, and excludes `ignore_timestamps`. With `free`, each picture counts as a part, unless the
	// product has a belt. Values: `free`, `software`. Default: `free`.
	Trigger trigger.Mode `yaml:"trigger,omitempty"`
	// The time from a picture's exposure until the picture arrives, such as `400ms`. The stream does not reveal this time,
	// so measure it, and round it up. **If the value is too small, a request can get a picture of the part before.** The
	// delay counts in each frame's age, and so uses up a part of the recipe's budget. Values: up to `10s`. Default: none.
	Delay time.Duration `yaml:"delay,omitempty"`
	// The maximum size of a decoded frame, which is 3 x width x height. Values: bytes. Default: 64 MiB.
	MaxBytes     int64 `yaml:"max_bytes,omitempty"`
	video.Colour `yaml:",inline"`
}

// Validate checks the configuration without reading any file.
func (c Config) Validate() error {
	u, err := c.parse()
	switch {
	case err != nil:
		return err
	case c.PasswordFile != "" && c.User+u.User.Username() == "":
		return fmt.Errorf("%w: there is a password and no user: set user, or use rtsp://USER@HOST",
			inspection.ErrInvalid)
	case c.CAFile != "" && u.Scheme != "rtsps":
		return fmt.Errorf("%w: ca_file is set, but the URL is not encrypted: use rtsps://", inspection.ErrInvalid)
	case !slices.Contains([]string{"", "tcp", "udp"}, c.Transport):
		return fmt.Errorf("%w: transport is %q: use tcp or udp", inspection.ErrInvalid, c.Transport)
	case min(c.Width, c.Height) < 0 || max(c.Width, c.Height) > 65535 || (c.Width == 0) != (c.Height == 0):
		return fmt.Errorf("%w: width is %d and height %d: set both, to 65535 at most, or neither",
			inspection.ErrInvalid, c.Width, c.Height)
	case !(c.FPS >= 0 && c.FPS <= 10000):
		return fmt.Errorf("%w: fps is %v: use 0 to 10000", inspection.ErrInvalid, c.FPS)
	case c.Timeout < 0 || c.MaxBytes < 0:
		return fmt.Errorf("%w: timeout or max_bytes is negative: leave it out for the default", inspection.ErrInvalid)
	}
	return cmp.Or(c.validateTrigger(), c.Colour.Validate())
}

// minDelay and maxDelay limit Config.Delay. The lower limit catches a wrong unit.
const minDelay, maxDelay = time.Millisecond, 10 * time.Second

func (c Config) validateTrigger() error {
	switch isTriggered := c.Trigger.IsSoftware(); {
	case c.Delay != 0 && (c.Delay < minDelay || c.Delay > maxDelay):
		return fmt.Errorf(
			"%w: delay is %v: give %v to %v, such as 400ms",
			inspection.ErrInvalid,
			c.Delay,
			minDelay,
			maxDelay,
		)
	case isTriggered && c.Delay == 0:
		return fmt.Errorf("%w: an IP camera's pictures arrive late, so without a stated delay a request would get a "+
			"picture of the part before: measure the delay as docs/how-to/cameras.md shows, and set delay",
			inspection.ErrInvalid)
	case isTriggered && c.IgnoreTimestamps:
		return fmt.Errorf("%w: with ignore_timestamps, an old picture would look fresh after a stall, and answer a "+
			"request: remove ignore_timestamps, or the trigger", inspection.ErrInvalid)
	}
	return c.Trigger.Validate()
}

// TriggerConfig says how a software trigger must treat the frames of this camera's Source.
func (c Config) TriggerConfig() trigger.Config {
	return trigger.Config{Name: c.Name, Delay: c.Delay, Margin: onTimeTolerance}
}

// parse parses the URL. Its error never quotes the URL, which may contain a password.
func (c Config) parse() (*base.URL, error) {
	u, err := base.ParseURL(c.URL)
	// An @ in the path or query suggests a password with an unescaped / or ?. Refuse the URL, because the start of the
	// password would be parsed as the host.
	if err != nil || u.Hostname() == "" || strings.Contains(u.Path+u.RawQuery, "@") && !c.passwordInPath() {
		return nil, fmt.Errorf("%w: url is not of the form rtsp://HOST[:PORT]/PATH: correct it, and put a password "+
			"into password_file", inspection.ErrInvalid)
	}
	return u, nil
}

var passwordParameter = regexp.MustCompile(`(?i)(pass|pwd|token|secret|auth)\w*=`)

func (c Config) passwordInPath() bool { return passwordParameter.MatchString(c.URL) }

// HasPassword reports whether the URL appears to contain a secret. Such a URL must not be passed on a command line.
func (c Config) HasPassword() bool {
	u, err := c.parse()
	if err != nil {
		return false
	}
	_, set := u.User.Password()
	return set || c.passwordInPath()
}

// Address returns the URL's scheme, host and port. It omits the path as well as the credentials, because some cameras
// expect the password in the path.
func (c Config) Address() string {
	u, err := c.parse()
	if err != nil {
		return "(invalid URL)"
	}
	return u.Scheme + "://" + u.Host
}

// String returns Address, so that a printed Config shows no credentials.
func (c Config) String() string { return c.Address() }

// responseTimeout returns how long to wait for the camera to answer a request or to send a key frame.
func (c Config) responseTimeout() time.Duration { return 4 * c.Timeout }

// target returns the URL with its credentials, and the TLS configuration.
func (c Config) target() (*base.URL, *tls.Config, error) {
	u, err := c.parse()
	if err != nil {
		return nil, nil, err
	}
	password, _ := u.User.Password()
	if c.PasswordFile != "" {
		text, err := os.ReadFile(c.PasswordFile)
		// Leave the path out of the error, in case the user set password_file to the password itself.
		if err != nil {
			return nil, nil, fmt.Errorf("%w: password_file: %w: name a readable file that contains the password",
				inspection.ErrInvalid, errors.Unwrap(err))
		}
		password = strings.TrimRight(string(inspection.PlainText(text)), "\r\n")
	}
	if user := cmp.Or(c.User, u.User.Username()); user != "" {
		u.User = url.UserPassword(user, password)
	}
	if c.CAFile == "" {
		return u, nil, nil
	}
	text, err := os.ReadFile(c.CAFile)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: ca_file: %w", inspection.ErrInvalid, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(inspection.PlainText(text)) {
		return nil, nil, fmt.Errorf("%w: ca_file %s contains no certificate: export it as PEM",
			inspection.ErrInvalid, c.CAFile)
	}
	return u, &tls.Config{RootCAs: roots}, nil
}

var quotedURL = regexp.MustCompile(`(?s)\S*(://|[/?]\S*=).*`)

// redact truncates an error message at the first URL, because cameras echo the request URL, which may contain a
// password.
func redact(err error) string { return quotedURL.ReplaceAllString(err.Error(), "URL") }
