package cli

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/capture/video"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/synthetic"
)

// SourceFlags say where the images come from.
type SourceFlags struct {
	Watch, video string
	Boards       int
	Rate         float64
	Loop         int
	CSV          string
	rowTimeout   time.Duration
	rowOrder     string
	recursive    bool
	NoSerial     bool
	levels       string
	genicam      genicamFlags
	videoCamera  videoCameraFlags
	Labels       camera.Labels

	Camera camera.Live   // the most recently opened camera; nil for other sources
	Folder *files.Folder // the most recently opened folder; nil for other sources

	watch atomic.Pointer[files.Watch] // the most recently opened watched folder
}

// RegisterSourceFlags adds all source flags to cmd.
func RegisterSourceFlags(cmd *cobra.Command, src *SourceFlags) {
	f := cmd.Flags()
	f.StringVar(&src.Watch, "watch", "", "watch this folder for new images until interrupted")
	f.StringVar(&src.video, "video", "", "video file whose frames are sent")
	src.genicam.register(f)
	src.videoCamera.register(f)
	f.IntVar(&src.Boards, "boards", 0, "number of rendered boards to send")
	f.Float64Var(&src.Rate, "rate", 0, "frames per second (0: as fast as the node answers)")
	f.IntVar(&src.Loop, "loop", 1, "times to send the images (0: for ever)")
	f.StringVar(&src.CSV, "csv", "",
		"CSV file of frame metadata (default: frames.csv in the folder, if there is one; none with --watch)")
	f.DurationVar(&src.rowTimeout, "row-timeout", files.DefaultRowTimeout,
		"with --watch and --csv: how long a row waits for its image")
	f.StringVar(&src.rowOrder, "row-order", "",
		"with --watch and --csv: a row is written 'before' or 'after' its image (default: the order seen "+
			"for the first image of that name)")
	f.StringVar(&src.levels, "levels", "",
		"black and white levels for images of more than 8 bits, such as 0:4095 for a 12-bit camera")
	f.BoolVar(&src.recursive, "recursive", false, "include subfolders")
	f.BoolVar(&src.NoSerial, "no-serial", false, "do not use the file name as the part's serial")
	for _, l := range []struct {
		field      *string
		name, help string
	}{
		{&src.Labels.View, "view", "view"},
		{&src.Labels.Reference, "reference", "reference key"},
		{&src.Labels.RunID, "run", "run id"},
		{&src.Labels.Lot, "lot", "lot"},
		{&src.Labels.WorkOrder, "work-order", "work order"},
		{&src.Labels.Product, "product", "product"},
	} {
		f.StringVar(l.field, l.name, "", l.help+" of frames that state none")
	}
	RegisterFields(f, &src.Labels.Fields, "a field of the plant for frames that do not state it")
}

// Open opens the source that the flags and arguments specify. They must specify exactly one.
func (f *SourceFlags) Open(args []string, log *slog.Logger) (camera.Source, error) {
	named := 0
	for _, given := range []bool{
		len(args) > 0, f.Watch != "", f.video != "", f.Boards > 0, f.genicam.Device != "",
		f.videoCamera.rtsp.URL != "", f.videoCamera.uvc.Device != "",
	} {
		if given {
			named++
		}
	}
	if named != 1 {
		return nil, fmt.Errorf(
			"%w: name one source: a folder of images, image files, --genicam CAMERA, --rtsp URL, --uvc DEVICE, "+
				"--watch DIR, --video FILE or --boards N",
			usage.Err,
		)
	}
	if f.genicam.used() {
		return f.openGenICam(log)
	}
	if f.videoCamera.used() {
		return f.openVideoCamera(log)
	}
	return f.openStored(args, log)
}

// openStored opens any source other than a camera: image files, a watched folder, a video or generated images.
func (f *SourceFlags) openStored(args []string, log *slog.Logger) (camera.Source, error) {
	var levels formats.Levels
	if f.levels != "" {
		var err error
		if levels, err = formats.ParseLevels(f.levels); err != nil {
			return nil, fmt.Errorf("%w: --levels: %w", usage.Err, err)
		}
	}
	warn := formats.WarnOnce(log.Warn)
	openOnce := func() (camera.Source, error) {
		switch {
		case f.Watch != "":
			watch, err := files.NewWatch(files.WatchConfig{
				Dir:        f.Watch,
				CSV:        f.CSV,
				Recursive:  f.recursive,
				NoSerial:   f.NoSerial,
				Levels:     levels,
				RowTimeout: f.rowTimeout,
				RowOrder:   files.RowOrder(f.rowOrder),
			}, log)
			if err == nil {
				f.watch.Store(watch)
			}
			return watch, err
		case f.video != "":
			return video.Open(video.Config{Path: f.video, NoSerial: f.NoSerial})
		case f.Boards > 0:
			return synthetic.NewSource(synthetic.DefaultSource(synthetic.SetDemo, f.Boards))
		}
		cfg := files.FolderConfig{
			CSV:       f.CSV,
			Recursive: f.recursive,
			NoSerial:  f.NoSerial,
			Levels:    levels,
			Warn:      warn,
		}
		if info, err := os.Stat(args[0]); len(args) == 1 && (err != nil || info.IsDir()) {
			cfg.Dir = args[0]
		} else {
			cfg.Files = args
		}
		var err error
		f.Folder, err = files.NewFolder(cfg)
		return f.Folder, err
	}
	src, err := openOnce()
	if f.Loop != 1 {
		if err == nil {
			// This first source was opened only to detect errors early. The loop opens a new source for each round.
			err = src.Close()
		}
		if err == nil {
			src, err = camera.NewLoop(f.Loop, openOnce)
		}
	}
	if err != nil {
		return nil, err
	}
	if f.Rate != 0 {
		if src, err = camera.NewPaced(src, f.Rate); err != nil {
			return nil, fmt.Errorf("%w: --rate: %w", usage.Err, err)
		}
	}
	return camera.NewLabelled(src, f.Labels)
}

// Declare fills in the stream settings that describe the source to the node. They say whether the images come from
// files, which view they show, and whether the source is working. Call Declare after Open.
func (f *SourceFlags) Declare(c *camera.StreamConfig) {
	c.Files = f.Watch != "" || !f.Live()
	c.FreeRunning = f.video != "" || f.videoCamera.used() ||
		f.genicam.Device != "" && !strings.HasPrefix(f.genicam.Trigger, "Line")
	switch {
	case f.Camera != nil:
		c.Fault = func() string { return f.Camera.LiveStats().Fault() }
	case f.Watch != "":
		c.Fault = func() string { return f.watch.Load().LiveStats().Fault() }
	}
	if f.Live() && f.CSV == "" {
		c.View = f.Labels.View
	}
}

// Live reports whether the source is a camera or a watched folder. Such a source never ends, and its frames must be
// judged within the recipe's time limit.
func (f *SourceFlags) Live() bool {
	return f.Watch != "" || f.genicam.Device != "" || f.videoCamera.used()
}

// NeedsRecipe reports whether a default recipe is needed, because some images may not specify one.
func (f *SourceFlags) NeedsRecipe() bool {
	return f.Folder == nil || f.Folder.NeedsRecipe()
}

// OverrideSource wraps a source, and sets each frame's Budget (the time limit for a verdict) and Simulated fields.
type OverrideSource struct {
	camera.Source
	Budget    time.Duration // 0 keeps the source's budget
	Simulated bool
}

// Next implements camera.Source.
func (s OverrideSource) Next(ctx context.Context) (camera.Acquisition, error) {
	acquisition, err := s.Source.Next(ctx)
	if s.Budget > 0 {
		acquisition.Frame.Budget = s.Budget
	}
	acquisition.Frame.Simulated = s.Simulated
	return acquisition, err
}

// Settle tells the wrapped source whether a node recorded the frame, if that source implements camera.Settler.
func (s OverrideSource) Settle(acquisition camera.Acquisition, recorded bool) error {
	if settler, ok := s.Source.(camera.Settler); ok {
		return settler.Settle(acquisition, recorded)
	}
	return nil
}

// Len returns the number of frames in the wrapped source, or -1 if the number is unknown.
func (s OverrideSource) Len() int {
	if sized, ok := s.Source.(camera.Sized); ok {
		return sized.Len()
	}
	return -1
}
