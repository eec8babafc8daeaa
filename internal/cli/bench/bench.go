// Package bench implements "assay bench", which puts a node under load and reports throughput and latency.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
)

// benchFrames is how many different images a benchmark holds in memory and sends in a loop.
const benchFrames = 64

// Command returns "assay bench".
func Command(a *cli.App) *cobra.Command {
	var src cli.SourceFlags
	var cam cli.CameraFlags
	var streams int
	var seconds float64
	var sweep sweepFlags
	cmd := &cobra.Command{
		Use:   "bench [folder]",
		Short: "Measure a node's throughput and latency with simulated frames",
		Long:  benchHelp,
		Example: "  assay bench --recipe my-product --streams 4 --seconds 30 my-images/\n" +
			"  assay bench --recipe demo-board --boards 64 --sweep 0.1,0.5,0.8,0.9 --plot latency.html\n" +
			"  assay bench --recipe my-product --streams 12 --rate 120 --pattern together --budget 50ms my-images/",
		Args: cli.Args(0, 1, "at most one"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if streams < 1 || seconds <= 0 || src.Rate < 0 {
				return fmt.Errorf("%w: --streams must be at least 1, --seconds above 0, --rate not negative", usage.Err)
			}
			sweep.rate = src.Rate
			if err := sweep.validate(streams); err != nil {
				return err
			}
			rate := src.Rate
			src.Rate = 0
			src.Loop = 1
			// Do not use file names as serial numbers. A recipe may read the serial from the image, and the two would
			// conflict.
			src.NoSerial = true
			source, err := src.Open(args, cam.Log(slog.LevelWarn))
			if err != nil {
				return err
			}
			frames, err := loadFrames(cmd.Context(), source, benchFrames)
			if err := errors.Join(err, source.Close()); err != nil {
				return err
			}
			printLeftOut(args, src.Folder)
			if cam.Recipe == "" && src.NeedsRecipe() {
				return a.MissingRecipeError(cmd.Context(), cam)
			}
			duration := time.Duration(seconds * float64(time.Second))
			if len(sweep.loads) > 0 || sweep.pattern != "" {
				return runSweep(cmd.Context(), a, cam, frames, streams, duration, sweep)
			}
			return runBench(cmd.Context(), a, cam, frames, streams, rate, duration)
		},
	}
	f := cmd.Flags()
	cam.Register(f, "bench")
	f.IntVar(&src.Boards, "boards", 0, "number of rendered boards to send, instead of a folder")
	f.StringVar(&src.CSV, "csv", "", "CSV file of frame metadata (default: frames.csv in the folder, if present)")
	f.Float64Var(&src.Rate, "rate", 0, "total frames per second (0: as fast as the node answers)")
	f.IntVar(&streams, "streams", 2, "cameras")
	f.Float64Var(&seconds, "seconds", 10, "duration of the run, or of each step of a sweep")
	f.Float64SliceVar(&sweep.loads, "sweep", nil,
		"loads to test, as fractions of the maximum throughput, such as 0.1,0.5,0.8,0.9,1.0")
	f.StringVar(&sweep.pattern, "pattern", "",
		"arrival pattern, with --rate or --sweep: poisson, periodic, cameras, together or bursts "+
			"(default of --sweep: poisson)")
	f.StringVar(&sweep.plot, "plot", "", "with --sweep: write an HTML plot of p50 and p99 against load to this file")
	f.Uint64Var(&sweep.seed, "seed", 1, "random seed of the arrival schedule")
	return cmd
}

const benchHelp = "Send simulated frames from memory, and report throughput and latency. A table shows " +
	"which devices\n" +
	"judged the frames, and their inference times.\n\n" +
	"Without --rate, each stream sends as fast as the node accepts frames, which finds the maximum\n" +
	"throughput. The budget then defaults to one hour, so that no frame is refused as late. With\n" +
	"--rate, frames follow a fixed schedule, and latency counts from the scheduled time even if the\n" +
	"node falls behind.\n\n" +
	"--sweep first finds the maximum throughput, then offers fractions of it for --seconds each. --plot\n" +
	"writes the result as a self-contained HTML page.\n\n" +
	"--pattern sets the arrival pattern for --sweep and --rate:\n" +
	"  poisson    random arrivals (default of --sweep)\n" +
	"  periodic   one after the other with a little jitter, as on a conveyor\n" +
	"  cameras    periodic, each camera with its own phase\n" +
	"  together   periodic, all cameras triggered at once\n" +
	"  bursts     random bursts of --streams frames\n\n" +
	"Exit status: 0 every frame was judged and recorded, 1 an error, 2 wrong usage, 3 some\n" +
	"frames were not judged or recorded."

// loadFrames reads at most n frames into memory.
func loadFrames(ctx context.Context, src camera.Source, n int) ([]camera.Acquisition, error) {
	var frames []camera.Acquisition
	for len(frames) < n {
		acquisition, err := src.Next(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("read images: %w", err)
		}
		frames = append(frames, acquisition)
	}
	if len(frames) == 0 {
		return nil, errors.New("there is no image to send")
	}
	return frames, nil
}

// memorySource yields frames in a loop for a fixed duration, measured from the first call to Next.
type memorySource struct {
	frames   []camera.Acquisition
	next     int
	duration time.Duration
	until    time.Time
}

func (m *memorySource) Close() error { return nil }

func (m *memorySource) Next(ctx context.Context) (camera.Acquisition, error) {
	if m.until.IsZero() {
		m.until = time.Now().Add(m.duration)
	} else if time.Now().After(m.until) {
		return camera.Acquisition{}, io.EOF
	}
	acquisition := m.frames[m.next%len(m.frames)]
	m.next++
	acquisition.Frame.Simulated = true
	acquisition.Frame.Image.Data.Ref()
	return acquisition, ctx.Err()
}

func runBench(
	ctx context.Context,
	a *cli.App,
	cam cli.CameraFlags,
	frames []camera.Acquisition,
	streams int,
	rate float64,
	duration time.Duration,
) error {
	if rate == 0 && cam.Budget == 0 {
		cam.Budget = inspection.UnlimitedBudget
	}
	sum := cli.NewSummary()
	var devices deviceTally
	var mu sync.Mutex
	bar := cli.Progress(-1, "bench")
	group, ctx := errgroup.WithContext(ctx)
	for i := range streams {
		each := cam
		each.Camera = fmt.Sprintf("%s-%d", cam.Camera, i+1)
		group.Go(func() error {
			s, err := a.OpenStream(ctx, each, func(c *camera.StreamConfig) {
				c.Simulated = true
			})
			if err != nil {
				return err
			}
			// Start each stream at a different image, so that the streams do not send identical images at the same
			// time.
			var src camera.Source = &memorySource{
				frames:   frames,
				next:     i * len(frames) / streams,
				duration: duration,
			}
			if rate > 0 {
				if src, err = camera.NewPaced(src, rate/float64(streams)); err != nil {
					return err
				}
			}
			err = s.Run(
				ctx,
				cli.OverrideSource{
					Source:    src,
					Budget:    cam.Budget,
					Simulated: true,
				},
				func(_ camera.Acquisition, o camera.Outcome) error {
					mu.Lock()
					defer mu.Unlock()
					_ = bar.Add(1)
					sum.Add(o)
					if cli.JudgedByModel(o) {
						j := &o.Answer.Judgement
						devices.add(j.Node, j.Device, j.Timings.ComputeInfer)
					}
					return nil
				},
			)
			return errors.Join(err, cli.CloseStream(ctx, s, 10*time.Second))
		})
	}
	err := group.Wait()
	_ = bar.Finish()
	if err != nil {
		return err
	}
	sum.Finish()
	return errors.Join(printBench(a, sum, devices.list(), frames, streams, rate), sum.Check())
}

func printBench(
	a *cli.App,
	sum *cli.Summary,
	devices []DeviceUse,
	frames []camera.Acquisition,
	streams int,
	rate float64,
) error {
	size := int64(0)
	for _, s := range frames {
		size += int64(s.Frame.Image.Data.Len())
	}
	meanBytes := size / int64(len(frames))
	throughput := float64(sum.Frames) / sum.Seconds

	if a.JSON {
		return a.PrintJSON(map[string]any{
			"streams":           streams,
			"rate":              rate,
			"frames_per_second": throughput,
			"image_bytes":       meanBytes,
			"summary":           sum,
			"devices":           devices,
		})
	}
	_, err := fmt.Fprintf(a.Out, "%d streams, %d different images of %d bytes on average: %.1f frames/s\n%s\n",
		streams, len(frames), meanBytes, throughput, sum)
	return errors.Join(err, printDevices(a, devices))
}

// printLeftOut reports the files of a folder that the benchmark does not send. folder is nil for other sources.
func printLeftOut(args []string, folder *files.Folder) {
	if folder == nil {
		return
	}
	cli.PrintSkipped(args[0], folder.Skipped())
	if n := folder.Len() - benchFrames; n > 0 {
		fmt.Fprintf(
			os.Stderr,
			"assay: %d images are left out, because a benchmark repeats the first %d\n",
			n,
			benchFrames,
		)
	}
}
