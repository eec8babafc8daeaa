package cli

import (
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/internal/capture/genicam"
	"github.com/assay-vision/assay/internal/cli/usage"
)

// genicamFlags select and configure a GigE Vision or USB3 Vision camera.
type genicamFlags struct {
	genicam.Config
	features []string
}

func (g *genicamFlags) register(f *pflag.FlagSet) {
	f.StringVar(&g.Device, "genicam", "",
		"GigE Vision or USB3 Vision camera by name, serial or address; runs until interrupted")
	f.StringVar(&g.PixelFormat, "pixel-format", "", "with --genicam: pixel format (default Mono8)")
	f.StringVar(&g.Region, "region", "", "with --genicam: WIDTHxHEIGHT[+X+Y] (default: the whole sensor)")
	f.StringVar(&g.Trigger, "trigger", "",
		"with --genicam: free, software (at --rate) or an input such as Line1 (default free)")
	f.StringVar(&g.Encoder, "encoder", "", "with --genicam: chunk feature of the encoder, such as ChunkEncoderValue")
	f.StringVar(&g.YUVRange, "yuv-range", "", "with --genicam: full or limited (default full)")
	f.StringArrayVar(&g.features, "feature", nil, "with --genicam: NAME=VALUE; repeatable, written in order")
}

// used reports whether any of the flags is set.
func (g *genicamFlags) used() bool {
	return g.Device+g.PixelFormat+g.Region+g.Trigger+g.Encoder+g.YUVRange != "" || len(g.features) > 0
}

func (f *SourceFlags) openGenICam(log *slog.Logger) (camera.Source, error) {
	cfg := f.genicam.Config
	cfg.Levels = f.levels
	cfg.Rate = f.Rate
	for _, feature := range f.genicam.features {
		name, value, ok := strings.Cut(feature, "=")
		if !ok {
			return nil, fmt.Errorf("%w: --feature %s: write NAME=VALUE, such as ExposureTime=800", usage.Err, feature)
		}
		cfg.Features = append(cfg.Features, genicam.Setting{Name: name, Value: value})
	}
	switch err := cfg.Validate(); {
	case cfg.Device == "":
		return nil, fmt.Errorf("%w: camera settings such as --region and --feature need --genicam", usage.Err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", usage.Err, err)
	case f.Loop != 1 || f.CSV != "":
		return nil, fmt.Errorf("%w: --loop and --csv are for files: remove them", usage.Err)
	case strings.EqualFold(cfg.Trigger, genicam.TriggerSoftware) && cfg.Rate == 0:
		return nil, fmt.Errorf("%w: nothing would trigger the camera: add --rate", usage.Err)
	}
	if err := f.Labels.Validate(); err != nil {
		return nil, err
	}
	source, err := genicam.Open(cfg, log)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(os.Stderr, "assay: camera %v\n", source)
	f.Camera = source
	return camera.NewLabelled(source, f.Labels)
}
