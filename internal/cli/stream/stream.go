package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/belt"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
)

// Command returns "assay stream".
func Command(a *cli.App) *cobra.Command {
	var src cli.SourceFlags
	var cam cli.CameraFlags
	var policy string
	var simulated, quiet bool
	limits := camera.DefaultStream()
	cmd := &cobra.Command{
		Use:   "stream [folder | image ...]",
		Short: "Send images to a node as a camera does, and show each verdict",
		Long:  streamHelp,
		Example: "  assay stream --recipe my-product my-images/\n" +
			"  assay stream --recipe my-product --watch /var/spool/camera --view top\n" +
			"  assay stream --recipe my-product --json my-images/ | jq -r .detail",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !src.Live() && src.Rate == 0 {
				src.Labels.Budget = inspection.UnlimitedBudget
			}
			source, err := src.Open(args, cam.Log(slog.LevelWarn))
			if err != nil {
				return err
			}
			defer func() { _ = source.Close() }() // The variable may get a wrapper below.
			drop, err := camera.ParsePolicy(policy)
			if err != nil {
				return fmt.Errorf("%w: --policy: %w", usage.Err, err)
			}
			if cam.Recipe == "" && src.NeedsRecipe() && !a.HasJobOrder(cmd.Context(), cam) {
				return a.MissingRecipeError(cmd.Context(), cam)
			}
			var isFreeRunning bool
			s, err := a.OpenStream(cmd.Context(), cam, func(c *camera.StreamConfig) {
				c.Policy = drop
				c.MaxFrames = limits.MaxFrames
				c.MaxBytes = limits.MaxBytes
				c.Simulated = simulated
				src.Declare(c)
				isFreeRunning = c.FreeRunning
			})
			if err != nil {
				return err
			}
			source = cli.OverrideSource{Source: source, Budget: cam.Budget, Simulated: simulated}
			periods := unobservedPeriods{}
			if isFreeRunning {
				notePeriod := func(p inspection.UnobservedPeriod) { periods.note(p, os.Stderr) }
				source = belt.NewSource(source, s, belt.Config{Live: src.Live(), OnPeriod: notePeriod})
			}
			err = runSource(cmd.Context(), a, s, source, periods, quiet)
			printCameraStats(src.Camera)
			if src.Folder != nil {
				cli.PrintSkipped(args[0], src.Folder.Skipped())
			}
			if errors.Is(err, cli.ErrNoFrame) && src.Live() {
				return nil // interrupting a live source before its first image is not an error
			}
			return err
		},
	}
	f := cmd.Flags()
	cam.Register(f, "station-1")
	f.Lookup("budget").Usage = "time allowed from sending to verdict (default: the recipe's budget for a " +
		"camera, --watch or --rate; otherwise as long as it takes)"
	cli.RegisterSourceFlags(cmd, &src)
	f.StringVar(&policy, "policy", "block", "what to do when the buffer is full: block, drop-oldest, drop-newest")
	f.IntVar(&limits.MaxFrames, "keep-frames", limits.MaxFrames, "maximum frames buffered until they are recorded")
	f.Int64Var(&limits.MaxBytes, "keep-bytes", limits.MaxBytes, "maximum image bytes buffered until they are recorded")
	f.BoolVar(&cam.NewProduct, "new-product", false,
		"send frames for a recipe that does not exist yet, so that you can teach it on the page")
	f.BoolVar(&simulated, "simulated", false, "mark the frames as simulated: recorded separately from production")
	f.BoolVarP(&quiet, "quiet", "q", false, "print only the summary")
	return cmd
}

const streamHelp = "Send images to a node as a camera does. The source is a folder (with an optional frames.csv for\n" +
	"serial, view, lot, ...), single files, a watched folder (--watch), a video (--video) or rendered\n" +
	"boards (--boards). Each frame is buffered and retried on any node until it is recorded.\n\n" +
	"--genicam acquires from a GigE Vision or USB3 Vision camera, under the recipe's budget. A lost or\n" +
	"incomplete frame is recorded as a gap. See docs/how-to/cameras.md.\n\n" +
	"If the product has a belt, a video or a camera without a trigger sends one window for each part.\n\n" +
	"JPEG, PNG, BMP, TIFF, PGM and PPM are detected by content. Images of more than 8 bits need --levels.\n" +
	"A warning says if an image turns white or black, or uses less than an eighth of the levels.\n\n" +
	"A height map is a signed or float TIFF, or an image of more than 8 bits with a value for missing\n" +
	"heights: --levels=-2.5:8:missing=-9999:max_missing=20%. NaN and that value (default: the tag\n" +
	"GDAL_NODATA) become 0, and real heights 1 to 255. Above max_missing (default: 50%) the frame is\n" +
	"not judged.\n\n" +
	"Stored images wait for their verdict as long as it takes. With --watch and --rate the recipe's\n" +
	"budget applies, as on a line. --budget overrides both.\n\n" +
	"Lot, work order, product and recipe default to the station's current job order ('assay job').\n\n" +
	"Exit status: 0 every frame was judged and recorded, 1 an error, 2 wrong usage, 3 some\n" +
	"frames were not judged or recorded, or a belt was unobserved."

// runSource sends every image from src to the node, and prints each verdict followed by a summary.
func runSource(
	ctx context.Context,
	a *cli.App,
	s *camera.Stream,
	src camera.Source,
	periods unobservedPeriods,
	quiet bool,
) error {
	bar := cli.Progress(cli.OverrideSource{Source: src}.Len(), "stream")
	if !quiet && term.IsTerminal(int(os.Stdout.Fd())) {
		bar = cli.NoProgress() // Hide the progress bar, because a row is printed for each frame anyway.
	}
	sum := cli.NewSummary()
	stopNotices := startStallNotices(s)
	defer stopNotices()
	rows := newOutcomeGrid(a)
	if !quiet && !a.JSON {
		if err := rows.PrintHeader(); err != nil {
			return err
		}
	}
	nameMismatch := false
	err := s.Run(ctx, src, func(acquisition camera.Acquisition, o camera.Outcome) error {
		_ = bar.Add(1)
		sum.Add(o)
		if !nameMismatch && nameContradictsCode(acquisition, o) {
			nameMismatch = true
			_ = bar.Clear()
			fmt.Fprintln(os.Stderr, "assay: the file's name was sent as the serial, and the code in the image has "+
				"another: add --no-serial to take the serial from the code, or give serials in frames.csv")
		}
		if quiet {
			return nil
		}
		return printOutcome(a, rows, acquisition, o)
	})
	_ = bar.Finish()
	interrupted := errors.Is(err, context.Canceled)
	err = errors.Join(err, cli.CloseStream(ctx, s, 10*time.Second))
	if s.Stats().DiscardedReports == 0 {
		sum.MarkGapsRecorded()
	}
	sum.Finish()
	if a.JSON {
		last := map[string]any{"summary": sum}
		if len(periods) > 0 {
			last["unobserved"] = periods.forJSON()
		}
		if jsonErr := a.PrintJSON(last); jsonErr != nil {
			return jsonErr
		}
	} else {
		fmt.Fprintln(a.Out, sum)
		a.PrintUnjudged(sum)
	}
	if err != nil && !interrupted {
		return err
	}
	return cmp.Or(periods.check(), sum.Check())
}

// nameContradictsCode reports whether the serial taken from an image's file name differs from the serial that the node
// read in the image, for example from a barcode.
func nameContradictsCode(acquisition camera.Acquisition, o camera.Outcome) bool {
	serial := o.Frame.Serial
	if o.Answer == nil || serial == "" || serial != acquisition.Name && serial != files.FileStem(acquisition.Name) {
		return false
	}
	read := o.Answer.Judgement.ReadIdentity().Serial
	return read != "" && read != serial
}

// startStallNotices starts a goroutine that warns the user every 15 seconds while the node is not answering any frames.
// Call stop to end the goroutine.
func startStallNotices(s *camera.Stream) (stop func()) {
	tick := time.NewTicker(15 * time.Second)
	done := make(chan struct{})
	go func() {
		before := s.Stats()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
			}
			now := s.Stats()
			if now.Buffered > 0 && now.Answers == before.Answers {
				fmt.Fprintf(os.Stderr, "assay: waiting for the answers to %d frames; --verbose says more\n",
					now.Buffered)
			}
			before = now
		}
	}()
	return func() {
		tick.Stop()
		close(done)
	}
}

// newOutcomeGrid returns the output table, which gets one row for each frame's verdict.
func newOutcomeGrid(a *cli.App) *cli.Grid {
	serial := 24
	if a.Width > 0 && a.Width < 100 {
		serial = 16
	}
	return a.NewGrid(
		cli.Column{Name: "SERIAL", Width: serial},
		cli.Column{Name: "VERDICT", Width: 12},
		cli.Column{Name: "MS", Width: 8},
		cli.Column{Name: cli.ReasonColumn, Width: cli.LastColumnWidth},
	)
}

func printOutcome(a *cli.App, rows *cli.Grid, acquisition camera.Acquisition, o camera.Outcome) error {
	if o.Frame.Serial == "" && o.Answer != nil {
		o.Frame.Serial = o.Answer.Judgement.ReadIdentity().Serial
	}
	if a.JSON {
		return printOutcomeJSON(a, acquisition, o)
	}
	var called []string
	if o.Answer != nil {
		called = cli.Classes(o.Answer.Judgement.Called())
	}
	serial := o.Frame.Serial
	if serial == "" && o.Err != nil {
		serial = acquisition.Name
	}
	summary := cli.OutcomeSummary(o, called)
	if classes := sortedClasses(o); len(classes) > 0 && o.Verdict == inspection.Pass {
		summary = cli.Sanitize(cli.CountNames(slices.Sorted(maps.Values(classes))))
	}
	if o.Answer != nil && o.Answer.Duplicate {
		summary = "(duplicate) " + summary
	}
	return rows.PrintRow(
		cli.OrDash(serial),
		o.Verdict.String(),
		cli.FormatMillis(o.Latency),
		summary,
	)
}

// sortedClasses returns the answers of taught classifiers, by region.
func sortedClasses(o camera.Outcome) map[string]string {
	if o.Answer == nil {
		return nil
	}
	classes := map[string]string{}
	for _, g := range o.Answer.Judgement.Regions {
		if class, _ := g.Class(); class != "" {
			classes[g.Name] = class
		}
	}
	return classes
}

func printOutcomeJSON(a *cli.App, acquisition camera.Acquisition, o camera.Outcome) error {
	line := map[string]any{
		"name":       acquisition.Name,
		"seq":        o.Frame.Key.Seq,
		"serial":     o.Frame.Serial,
		"verdict":    o.Verdict,
		"source":     o.Source,
		"reason":     o.Reason,
		"detail":     cli.OutcomeDetail(o),
		"latency_ms": float64(o.Latency) / 1e6,
		"recorded":   o.Recorded,
		"fell_back":  o.FellBack,
		"dropped":    o.Dropped,
		"sends":      o.Sends,
	}
	if o.Answer != nil {
		line["result_id"] = o.Answer.ID
		line["duplicate"] = o.Answer.Duplicate
		line["defects"] = o.Answer.Judgement.Called()
		if classes := sortedClasses(o); len(classes) > 0 {
			line["classes"] = classes
		}
		line["effective"] = o.Answer.Effective.Verdict
	}
	if o.Err != nil {
		line["error"] = o.Err.Error()
	}
	return a.PrintJSON(line)
}

// printCameraStats prints a live camera's frame and packet counters. It does nothing if `live` is nil.
func printCameraStats(live camera.Live) {
	if live != nil {
		s := live.LiveStats()
		fmt.Fprintf(os.Stderr,
			"assay: camera: %d frames whole, %d incomplete, %d missing; %d packets resent; %d reconnects\n",
			s.Whole, s.Incomplete, s.Missing, s.Resent, s.Reconnects)
	}
}
