package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/capture/genicam"
	"github.com/assay-vision/assay/internal/capture/rtsp"
	"github.com/assay-vision/assay/internal/capture/strips"
	"github.com/assay-vision/assay/internal/capture/trigger"
	"github.com/assay-vision/assay/internal/capture/video"
)

// Sources has one field for each kind of source; a camera sets exactly one. To add a kind, add a field whose type
// implements sourceConfig.
type Sources struct {
	// A GigE Vision or USB3 Vision camera.
	GenICam *GenICam `yaml:"genicam"`
	// An IP camera that sends MJPEG, H.264 or H.265.
	RTSP *RTSP `yaml:"rtsp"`
	// A USB Video Class (UVC) camera, such as a webcam or a microscope. Linux only.
	UVC *UVC `yaml:"uvc"`
	// A video file.
	Video *Video `yaml:"video"`
	// A folder into which another program writes images.
	Watch *Watch `yaml:"watch"`
}

// isPermanent reports whether opening a source will keep failing until a person intervenes.
func isPermanent(err error) bool {
	return errors.Is(err, inspection.ErrInvalid) || errors.Is(err, inspection.ErrImage) ||
		errors.Is(err, genicam.ErrNoAravis)
}

// Found is a connected camera that Discover has found.
type Found struct {
	Device
	Name string // Name is the name stored in the camera itself, and may be empty.
	Busy bool   // Busy is true if a program already controls the camera.
	// Entry contains the YAML lines for this camera in the agent's configuration. They go under the key for the
	// camera's type, such as "genicam:".
	Entry []string
	// Is reports whether a configured camera uses this device.
	Is func(Camera) bool
}

// Discover lists the connected cameras, using a broadcast on every network interface. If it returns an error, the list
// may be incomplete.
func Discover() ([]Found, error) {
	var found []Found
	devices, err := genicam.Devices()
	for _, d := range devices {
		found = append(found, Found{
			Device: genicamDevice(d),
			Name:   d.Name,
			Busy:   d.Busy,
			Is: func(c Camera) bool {
				return c.GenICam != nil && d.Matches(c.GenICam.Device)
			},
			Entry: []string{
				fmt.Sprintf("device: %q", d.Serial),
				"rate: 2 # frames/s while you set it up; in production replace it with trigger: Line1",
				"# features: {ExposureTime: 800} # see 'assay cameras show'",
			},
		})
	}
	for _, d := range video.UVCDevices() {
		found = append(found, Found{
			Device: Device{Kind: "uvc", Model: d.Name, Address: d.Path},
			Is: func(c Camera) bool {
				return c.UVC != nil && realPath(c.UVC.Device) == realPath(d.Path)
			},
			Entry: []string{
				fmt.Sprintf("device: %q", d.Path),
				"# trigger: software # one frame for each request; without it, each frame counts as a part",
			},
		})
	}
	return found, err
}

// GenICam is a GigE Vision or USB3 Vision camera.
type GenICam struct {
	genicam.Config `yaml:",inline"`
	// Joins the strips of a line-scan camera into one image for each part. Default: an area-scan camera.
	LineScan *strips.Config `yaml:"line_scan"`
}

func genicamDevice(d genicam.Device) Device {
	return Device{
		Kind:    "genicam",
		Model:   d.Vendor + " " + d.Model,
		Serial:  d.Serial,
		Address: d.Address,
	}
}

func (g *GenICam) prepare(cfg *Config) error {
	g.OriginalsDir = cfg.resolvePath(originalsDir)
	g.Strips = g.LineScan != nil
	switch {
	case g.LineScan == nil:
		return g.Validate()
	case g.Encoder == "":
		return errors.New("line_scan needs the position of each strip: set encoder, such as ChunkEncoderValue")
	}
	return errors.Join(g.Validate(), g.LineScan.Validate())
}

func (g *GenICam) traits() traits {
	return traits{
		address:  g.Device,
		claim:    claim{name: "device " + g.Device},
		live:     true,
		ownViews: g.LineScan != nil,
		// A line-scan camera finds its parts by the encoder.
		freeRunning: g.LineScan == nil && (g.trigger() == genicam.TriggerFree || g.Rate > 0),
	}
}

func (g *GenICam) open(c Camera, log *slog.Logger) (*input, error) {
	cfg := g.Config
	cfg.Recipe = c.wanted
	src, err := genicam.Open(cfg, log)
	if err != nil {
		return nil, err
	}
	in := &input{Source: src, stats: src.LiveStats, controls: src.Controls, settings: src.Settings, notes: src.Notes}
	in.device = func() Device { return genicamDevice(src.Device()) }
	if strings.EqualFold(g.Trigger, genicam.TriggerSoftware) && g.Rate == 0 {
		in.trigger = src.Trigger
	}
	if g.LineScan == nil {
		return in, nil
	}
	// Label the frames before strips.New joins them. It splits a long part into several images, and derives their names
	// from the View label.
	if err := in.label(c.labels()); err != nil {
		return nil, err
	}
	return in, in.replace(strips.New(in.Source, *g.LineScan, log))
}

// sample takes a test image. It falls back to a software trigger if no hardware trigger arrives, as happens while the
// production line is stopped.
func (g *GenICam) sample(ctx context.Context, c *checker) (camera.Acquisition, error) {
	acq, err := c.captureFirst(ctx, g)
	if !errors.Is(err, errNoImage) || g.LineScan != nil || !strings.HasPrefix(g.Trigger, "Line") {
		return acq, err
	}
	c.add(Warning, "no trigger came on %s within %v, so its wiring is untested: using a software trigger",
		g.Trigger, c.Wait)
	software := *g
	software.Trigger = genicam.TriggerSoftware
	return c.captureFirst(ctx, &software)
}

// RTSP is an IP camera.
type RTSP struct {
	rtsp.Config `yaml:",inline"`
}

func (r *RTSP) prepare(cfg *Config) error {
	r.PasswordFile = cfg.resolvePath(r.PasswordFile)
	r.CAFile = cfg.resolvePath(r.CAFile)
	return r.Validate()
}

func (r *RTSP) traits() traits {
	return traits{address: r.Address(), live: true, freeRunning: !r.Trigger.IsSoftware()}
}

func (r *RTSP) open(c Camera, log *slog.Logger) (*input, error) {
	cfg := r.Config
	cfg.Name = c.Name
	src, err := rtsp.Open(cfg, log)
	if err != nil {
		return nil, err
	}
	return c.liveInput(src, cfg.Trigger, cfg.TriggerConfig()), nil
}

// UVC configures a USB Video Class camera, such as a webcam.
type UVC struct {
	video.UVCConfig `yaml:",inline"`
}

func (u *UVC) prepare(*Config) error { return u.Validate() }

func (u *UVC) traits() traits {
	return traits{
		address: u.Device,
		claim:   claim{name: u.Device},
		live:    true,

		freeRunning: !u.Trigger.IsSoftware(),
	}
}

func (u *UVC) open(c Camera, log *slog.Logger) (*input, error) {
	cfg := u.UVCConfig
	cfg.Name = c.Name
	src, err := video.OpenUVC(cfg, log)
	if err != nil {
		return nil, err
	}
	return c.liveInput(src, cfg.Trigger, cfg.TriggerConfig()), nil
}

// liveInput returns the input for a camera that can only run freely, with a software trigger if mode asks for one.
func (c Camera) liveInput(src camera.Live, mode trigger.Mode, cfg trigger.Config) *input {
	if !mode.IsSoftware() {
		return &input{Source: src, stats: src.LiveStats}
	}
	cfg.Preview = c.preview
	triggered := trigger.New(src, cfg)
	return &input{Source: triggered, stats: triggered.LiveStats, trigger: triggered.Trigger}
}

// Video configures a video file as a source. The file is sent from the beginning each time the source starts.
type Video struct {
	video.Config `yaml:",inline"`
	// How fast frames are sent. Values: frames/s. Default: as fast as the node answers.
	Rate float64 `yaml:"rate"`
	// Start again at the end of the file.
	Loop bool `yaml:"loop"`
}

func (v *Video) prepare(cfg *Config) error {
	if v.Path = cfg.resolvePath(v.Path); v.Rate != 0 || v.Loop {
		if !(v.Rate >= 0.001 && v.Rate <= 1e6) {
			return fmt.Errorf("rate %v: give 0.001 to 1000000 frames/s; a loop needs one", v.Rate)
		}
	}
	return v.Validate()
}

func (v *Video) traits() traits { return traits{address: v.Path, replay: true, freeRunning: true} }

func (v *Video) open(c Camera, _ *slog.Logger) (*input, error) {
	rounds := 1
	if v.Loop {
		rounds = 0
	}
	src, err := camera.NewLoop(rounds, func() (camera.Source, error) {
		return video.Open(v.Config)
	})
	if err != nil {
		return nil, err
	}
	in := &input{Source: src}
	switch {
	case v.Rate > 0:
		err = in.replace(camera.NewPaced(src, v.Rate))
	case c.Budget == 0:
		err = in.label(camera.Labels{Budget: inspection.UnlimitedBudget})
	}
	return in, err
}

// Watch configures a source that reads the images which another program writes into a folder. See files.WatchConfig.
type Watch struct {
	// The folder to watch. The agent needs write access, because it moves finished files to `processed/` and `failed/`.
	// Required.
	Dir string `yaml:"dir"`
	// Also watch sub-folders.
	Recursive bool `yaml:"recursive"`
	// A CSV file with one row for each image, and columns such as `file`, `serial`, `view` and `lot`.
	CSV string `yaml:"csv"`
	// How long a CSV row waits for its image. Default: `30s`.
	RowTimeout time.Duration `yaml:"row_timeout"`
	// Whether a CSV row is written before or after its image. Set it if file names are reused. Values: `before`,
	// `after`. Default: the order observed for the first image with each name.
	RowOrder files.RowOrder `yaml:"row_order"`
	// Do not use the file name as the part's serial.
	NoSerial bool `yaml:"no_serial"`
	// How images with more than 8 bits are converted. Give the pixel values for black and white, such as `"0:4095"`. A
	// height map takes two more options, as in `"-2.5:8:missing=-9999:max_missing=20%"`. `missing` is the value that
	// marks a missing height. `max_missing` is the largest accepted share of such pixels (50 % if omitted). Default:
	// images with more than 8 bits are refused.
	Levels string `yaml:"levels"`
	// The time between two polls of the folder. Default: `200ms`.
	Poll time.Duration `yaml:"poll"`
	// How long a file may stay incomplete, or wait for its CSV row. Default: `30s`.
	GiveUp time.Duration `yaml:"give_up"`
	// The maximum file size. Values: bytes. Default: 64 MiB.
	MaxBytes int64 `yaml:"max_bytes"`
	// Send each file only after the previous file has its verdict, so that no frame is late. Use this for a folder of
	// sample images. The samples are recorded as parts, and the station is not ready while files are waiting.
	// A sample is judged in the station's present mode and job, however old its file is.
	Paced bool `yaml:"paced"`

	levels formats.Levels
	claim  claim
}

func (w *Watch) prepare(cfg *Config) (err error) {
	w.Dir = cfg.resolvePath(w.Dir)
	w.CSV = cfg.resolvePath(w.CSV)
	w.claim = claim{realPath(w.Dir), w.Recursive}
	switch {
	case w.Dir == "":
		return errors.New("watch has no dir: name the folder into which the camera writes")
	case w.Poll < 0 || w.GiveUp < 0 || w.RowTimeout < 0 || w.MaxBytes < 0:
		return errors.New("poll, give_up, row_timeout and max_bytes may not be negative")
	case w.RowOrder.Validate() != nil:
		return w.RowOrder.Validate()
	case w.Levels != "":
		w.levels, err = formats.ParseLevels(w.Levels)
	}
	return err
}

func (w *Watch) traits() traits {
	return traits{address: w.Dir, claim: w.claim, ownViews: w.CSV != ""}
}

func (w *Watch) open(c Camera, log *slog.Logger) (*input, error) {
	src, err := files.NewWatch(files.WatchConfig{
		Dir:        w.Dir,
		Recursive:  w.Recursive,
		CSV:        w.CSV,
		NoSerial:   w.NoSerial,
		Levels:     w.levels,
		Poll:       w.Poll,
		GiveUp:     w.GiveUp,
		MaxBytes:   w.MaxBytes,
		RowTimeout: w.RowTimeout,
		RowOrder:   w.RowOrder,
		Paced:      w.Paced,
	}, log)
	if err != nil {
		return nil, err
	}
	in := &input{Source: src, stats: src.LiveStats}
	if w.Paced && c.Budget == 0 {
		err = in.label(camera.Labels{Budget: inspection.UnlimitedBudget})
	}
	return in, err
}

// sample reads a test image from the folder. It leaves the file in place, because the image may show a real part that
// has yet to be inspected.
func (w *Watch) sample(_ context.Context, c *checker) (camera.Acquisition, error) {
	unlabelled := *w
	unlabelled.Paced = false
	in, err := unlabelled.open(c.cam, c.log)
	if err != nil {
		return camera.Acquisition{}, err
	}
	defer in.Close()
	acq, err := in.Source.(*files.Watch).Peek()
	if errors.Is(err, inspection.ErrNotFound) {
		c.add(Warning, "%s contains no image to try: let the camera write one", w.Dir)
		return acq, nil
	}
	return acq, err
}

// realPath returns the canonical form of a path, with symbolic links resolved. The last elements of the path need not
// exist.
func realPath(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	} else if parent := filepath.Dir(path); parent != path {
		path = filepath.Join(realPath(parent), filepath.Base(path))
	}
	if runtime.GOOS == "windows" {
		return strings.ToLower(path)
	}
	return path
}
