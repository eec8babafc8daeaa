package video

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/trigger"
	"github.com/assay-vision/assay/internal/capture/video/child"
)

// UVCConfig describes a USB Video Class camera, such as a webcam, or another V4L2 capture device.
type UVCConfig struct {
	// Name identifies the camera in errors. It defaults to Device.
	Name string `yaml:"-"`
	// A path under `/dev/v4l/by-path` or `/dev/v4l/by-id`. `/dev/video0` also works, but the number may change whenever
	// a camera is plugged in. Required.
	Device string `yaml:"device"`
	// The capture format. `mjpeg` is sent undecoded, and `yuyv` is converted to RGB8. Values: `mjpeg`, `yuyv`. Default:
	// the first that the camera supports.
	Format string `yaml:"format,omitempty"`
	// The image width. If the camera does not support the size, the error suggests the nearest supported size. Values:
	// px. Default: the largest.
	Width int `yaml:"width,omitempty"`
	// The images' height. Values: px. Default: the largest.
	Height int `yaml:"height,omitempty"`
	// The frame rate. `v4l2-ctl --list-formats-ext` lists all modes. Values: frames/s. Default: the camera's.
	FPS float64 `yaml:"fps,omitempty"`
	// How long the camera may send no frame before it is reported as unreachable. Default: `5s`.
	Timeout time.Duration `yaml:"timeout,omitempty"`
	// With `software`, the camera keeps running, but only one frame is sent for each request. That is the second frame
	// after the request, because the first may have been exposed before it. With `free`, each frame counts as a part,
	// unless the product has a belt. Values: `free`, `software`. Default: `free`.
	Trigger trigger.Mode `yaml:"trigger,omitempty"`
	// The maximum image size. Values: bytes. Default: 64 MiB.
	MaxBytes int64 `yaml:"max_bytes,omitempty"`
	Colour   `yaml:",inline"`
}

// Validate checks the configuration without opening the device.
func (c UVCConfig) Validate() error {
	switch {
	case !strings.HasPrefix(c.Device, "/"):
		return fmt.Errorf("%w: device is not an absolute path: take one from `assay cameras`", inspection.ErrInvalid)
	case !slices.Contains([]string{"", "mjpeg", "yuyv"}, c.Format):
		return fmt.Errorf("%w: format is %q: use mjpeg or yuyv", inspection.ErrInvalid, c.Format)
	case min(c.Width, c.Height) < 0 || (c.Width == 0) != (c.Height == 0):
		return fmt.Errorf("%w: width is %d and height %d: set both, or neither",
			inspection.ErrInvalid, c.Width, c.Height)
	case !(c.FPS >= 0 && c.FPS <= 10000):
		return fmt.Errorf("%w: fps is %v: use 0 to 10000", inspection.ErrInvalid, c.FPS)
	case c.Timeout < 0 || c.MaxBytes < 0:
		return fmt.Errorf("%w: timeout or max_bytes is negative: leave it out for the default", inspection.ErrInvalid)
	}
	return cmp.Or(c.Trigger.Validate(), c.Colour.Validate())
}

// TriggerConfig says how a software trigger must treat the frames of this camera. The driver dates a frame by when its
// transfer began, which is after its exposure, so one more frame is skipped.
func (c UVCConfig) TriggerConfig() trigger.Config { return trigger.Config{Name: c.Name, Skip: 1} }

// UVC is the live source of a USB camera.
type UVC struct {
	*camera.Reconnecting
	config UVCConfig
	queue  *camera.Queue
	frames int
}

// OpenUVC starts capturing. It succeeds even if the camera is absent or unusable; the source then keeps retrying, and
// LiveStats reports the reason. log may be nil.
func OpenUVC(config UVCConfig, log *slog.Logger) (*UVC, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if runtime.GOOS != "linux" {
		return nil, fmt.Errorf("%w: USB cameras need Linux: let the camera's software write to a watched folder",
			inspection.ErrUnavailable)
	}
	config.Name = cmp.Or(config.Name, config.Device)
	config.Timeout = cmp.Or(config.Timeout, 5*time.Second)
	u := &UVC{config: config, queue: camera.NewQueue(config.Name, 16, log)}
	u.Reconnecting = camera.NewReconnecting(u.queue, u.session)
	return u, nil
}

func (u *UVC) session(ctx context.Context) error {
	c := u.config
	if _, err := os.Stat(c.Device); errors.Is(err, fs.ErrNotExist) { // avoid starting a process in vain
		return fmt.Errorf("%s is not connected: plug it in; `assay cameras` lists the devices", c.Device)
	}
	capture, err := child.Start(ctx, child.Request{
		Task:     child.Capture,
		Path:     []byte(c.Device),
		MaxBytes: cmp.Or(c.MaxBytes, files.DefaultMaxBytes),
		Matrix:   c.Matrix,
		Range:    c.Range,
		Format:   c.Format,
		Width:    c.Width,
		Height:   c.Height,
		FPS:      c.FPS,
	})
	if err != nil {
		return camera.RetryLater{Err: err, After: 3 * time.Second}
	}
	defer capture.Close()
	for {
		waiting, cancel := context.WithTimeout(ctx, c.Timeout)
		m, err := capture.Receive(waiting)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("no frame for %v: plug the camera in again, or raise timeout if it is triggered",
				c.Timeout)
		} else if err != nil {
			return err
		}
		if m.Kind == child.Image && m.Captured.IsZero() && c.Trigger.IsSoftware() {
			return camera.RetryLater{Err: errUndated, After: 3 * time.Second}
		}
		u.put(m)
	}
}

var errUndated = errors.New("the driver does not say when a frame was taken, so an old frame could answer a request: " +
	"load uvcvideo with clock=CLOCK_MONOTONIC, use another camera, or remove the trigger")

func (u *UVC) put(m child.Message) {
	u.queue.Up()
	u.frames++
	acq := camera.Acquisition{Name: fmt.Sprintf("frame %d", u.frames)}
	if now := time.Now(); !m.Captured.IsZero() {
		// Convert the capture time to this process's monotonic clock, and do not let it lie in the future.
		acq.Due = now.Add(min(0, m.Captured.Sub(now)))
	}
	switch {
	case m.Kind == child.Image:
		acq.Frame.Image = m.Image()
		u.queue.Put(acq)
	case m.Missing:
		u.queue.PutMissing(acq, 1, m.Err())
	default:
		u.queue.PutIncomplete(acq, m.Err())
	}
}

// UVCDevice is a connected video device.
type UVCDevice struct {
	Path string // Path is the value to use in UVCConfig.Device.
	Name string // Name is the camera's model name.
}

// UVCDevices lists the connected video devices without opening them. Where possible, it identifies a device by its USB
// port, because cheap cameras often share a serial number.
func UVCDevices() []UVCDevice { return devicesUnder("/") }

func devicesUnder(root string) []UVCDevice {
	read := func(dir, name string) string {
		// The read fails if the camera was just unplugged, and the text is then empty.
		text, _ := os.ReadFile(filepath.Join(dir, name))
		return strings.TrimSpace(string(text))
	}
	ports := map[string]string{}
	links, _ := filepath.Glob(filepath.Join(root, "dev/v4l/by-path/*"))
	for _, link := range slices.Backward(links) {
		if target, err := os.Readlink(link); err == nil {
			ports[filepath.Base(target)] = link
		}
	}
	var devices []UVCDevice
	dirs, _ := filepath.Glob(filepath.Join(root, "sys/class/video4linux/video*"))
	for _, dir := range dirs {
		// Use only each camera's first device file. The second carries metadata, not video.
		if node := filepath.Base(dir); read(dir, "index") == "0" {
			devices = append(devices,
				UVCDevice{cmp.Or(ports[node], filepath.Join(root, "dev", node)), read(dir, "name")})
		}
	}
	return devices
}
