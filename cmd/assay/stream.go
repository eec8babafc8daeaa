package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/assay-vision/assay/camera"
	"github.com/assay-vision/assay/camera/formats"
	"github.com/assay-vision/assay/camera/synthetic"
	"github.com/assay-vision/assay/camera/video"
	"github.com/assay-vision/assay/inspection"
)

// sourceFlags say where the pictures come from.
type sourceFlags struct {
	watch, film string
	boards      int
	rate        float64
	loop        int
	csv         string
	recursive   bool
	noSerial    bool
	levels      string
	labels      camera.Labels

	folder *camera.Folder // that was opened last; nil where the pictures come from elsewhere
}

// open returns the source that the flags and arguments name; exactly one.
func (f *sourceFlags) open(args []string, log *slog.Logger) (camera.Source, error) {
	named := 0
	for _, is := range []bool{len(args) > 0, f.watch != "", f.film != "", f.boards > 0} {
		if is {
			named++
		}
	}
	if named != 1 {
		return nil, fmt.Errorf("%w: name one source: a folder of pictures, picture files, --watch DIR, --video FILE or --boards N", errUsage)
	}
	var levels formats.Levels
	if f.levels != "" {
		var err error
		if levels, err = formats.ParseLevels(f.levels); err != nil {
			return nil, fmt.Errorf("%w: --levels: %w", errUsage, err)
		}
	}
	once := func() (camera.Source, error) {
		switch {
		case f.watch != "":
			return camera.NewWatch(camera.WatchConfig{Dir: f.watch, CSV: f.csv, Recursive: f.recursive, NoSerial: f.noSerial, Levels: levels}, log)
		case f.film != "":
			return video.Open(video.Config{Path: f.film, NoSerial: f.noSerial})
		case f.boards > 0:
			return synthetic.NewSource(synthetic.DefaultSource(synthetic.SetDemo, f.boards))
		}
		cfg := camera.FolderConfig{CSV: f.csv, Recursive: f.recursive, NoSerial: f.noSerial, Levels: levels}
		if info, err := os.Stat(args[0]); len(args) == 1 && (err != nil || info.IsDir()) {
			cfg.Dir = args[0]
		} else {
			cfg.Files = args
		}
		var err error
		f.folder, err = camera.NewFolder(cfg)
		return f.folder, err
	}
	src, err := once()
	if f.loop != 1 {
		if err == nil {
			err = src.Close() // opened to see its faults; each round opens it anew
		}
		if err == nil {
			src, err = camera.NewLoop(f.loop, once)
		}
	}
	if err != nil {
		return nil, err
	}
	if f.rate != 0 {
		if src, err = camera.NewPaced(src, f.rate); err != nil {
			return nil, fmt.Errorf("%w: --rate: %w", errUsage, err)
		}
	}
	return camera.NewLabelled(src, f.labels)
}

// unnamed says whether a picture may come without a recipe of its own.
func (f *sourceFlags) unnamed() bool { return f.folder == nil || f.folder.Unnamed() }

func (a *app) streamCommand() *cobra.Command {
	var src sourceFlags
	var cam cameraFlags
	var policy string
	var simulated, quiet bool
	limits := camera.DefaultStream()
	cmd := &cobra.Command{
		Use:     "stream [folder | picture ...]",
		Short:   "Send pictures to a node as a camera does, and show each verdict",
		Long:    streamHelp,
		Example: "  assay stream --recipe my-product my-pictures/\n  assay stream --recipe my-product --watch /var/spool/camera --view top\n  assay stream --recipe my-product --json my-pictures/ | jq -r .detail",
		RunE: func(cmd *cobra.Command, args []string) error {
			if src.watch == "" && src.rate == 0 {
				src.labels.Budget = noHurry
			}
			source, err := src.open(args, cam.log(slog.LevelWarn))
			if err != nil {
				return err
			}
			defer source.Close()
			drop, err := camera.ParsePolicy(policy)
			if err != nil {
				return fmt.Errorf("%w: --policy: %w", errUsage, err)
			}
			if cam.recipe == "" && src.unnamed() && !a.ordered(cmd.Context(), cam) {
				return a.needRecipe(cmd.Context(), cam)
			}
			s, err := a.open(cmd.Context(), cam, func(c *camera.StreamConfig) {
				c.Policy, c.MaxFrames, c.MaxBytes = drop, limits.MaxFrames, limits.MaxBytes
			})
			if err != nil {
				return err
			}
			err = a.stream(cmd.Context(), s, stamped{source, cam.budget, simulated}, quiet)
			if src.folder != nil {
				a.printLeftOut(src.folder.LeftOut())
			}
			if errors.Is(err, errNoFrame) && src.watch != "" {
				return nil // a watch ends when it is interrupted, and there need not have been a picture by then
			}
			return err
		},
	}
	f := cmd.Flags()
	cam.register(f, "station-1")
	f.Lookup("budget").Usage = "time from sending to verdict (0: with --watch and --rate the recipe's, else as long as it takes)"
	sourceFlagsOfStream(cmd, &src)
	f.StringVar(&policy, "policy", "block", "when too many frames are kept: block, drop-oldest, drop-newest")
	f.IntVar(&limits.MaxFrames, "keep-frames", limits.MaxFrames, "frames kept until they are recorded, at most")
	f.Int64Var(&limits.MaxBytes, "keep-bytes", limits.MaxBytes, "bytes of their images, at most")
	f.BoolVar(&simulated, "simulated", false, "mark the frames as simulated: recorded apart from the line's")
	f.BoolVarP(&quiet, "quiet", "q", false, "only the sum at the end")
	return cmd
}

func sourceFlagsOfStream(cmd *cobra.Command, src *sourceFlags) {
	f := cmd.Flags()
	f.StringVar(&src.watch, "watch", "", "folder that another program writes pictures into; runs until interrupted")
	f.StringVar(&src.film, "video", "", "film whose frames are sent")
	f.IntVar(&src.boards, "boards", 0, "number of rendered boards to send")
	f.Float64Var(&src.rate, "rate", 0, "frames a second (0: as fast as the node answers)")
	f.IntVar(&src.loop, "loop", 1, "times to send the pictures (0: for ever)")
	f.StringVar(&src.csv, "csv", "", "table of the frames (default: frames.csv in the folder, if there is one; none with --watch)")
	f.StringVar(&src.levels, "levels", "", "sample values of black and white for pictures of more than 8 bits, such as 0:4095 for a camera of 12 bits")
	f.BoolVar(&src.recursive, "recursive", false, "take pictures of sub-folders too")
	f.BoolVar(&src.noSerial, "no-serial", false, "do not take a file's name for the part's serial")
	for _, l := range []struct {
		field      *string
		name, help string
	}{
		{&src.labels.View, "view", "view"}, {&src.labels.Reference, "reference", "reference key"}, {&src.labels.RunID, "run", "run id"}, {&src.labels.Lot, "lot", "lot"},
		{&src.labels.WorkOrder, "work-order", "work order"}, {&src.labels.Product, "product", "product"},
	} {
		f.StringVar(l.field, l.name, "", l.help+" of frames that state none")
	}
}

const streamHelp = "Send pictures to a node as a camera does: a folder (with frames.csv for serial, view, lot, ... if there is one), single\n" +
	"files, a folder that another program writes into (--watch), a film (--video) or rendered boards (--boards). Each frame is\n" +
	"kept and sent again, to any of the nodes, until one has it on disk.\n\n" +
	"JPEG, PNG, BMP, TIFF, PGM and PPM are read, whatever a file is called. Pictures of more than 8 bits need --levels.\n\n" +
	"What has been recorded before has time: it waits for its verdict as long as that takes. With --watch and --rate, as at a\n" +
	"line, the recipe's budget holds, and --budget for both.\n\n" +
	"Lot, work order, product and recipe that neither flags nor frames.csv state are those of the station's job order ('assay job'), also\n" +
	"when that changes while pictures are sent.\n\n" +
	"Exit status: 0 every frame was judged by the model and recorded, 3 not so, 1 an error, 2 wrong usage."

// stamped marks the shots of a source before they are sent.
type stamped struct {
	camera.Source
	budget    time.Duration // 0: as the source says
	simulated bool
}

func (s stamped) Next(ctx context.Context) (camera.Shot, error) {
	shot, err := s.Source.Next(ctx)
	if s.budget > 0 {
		shot.Frame.Budget = s.budget
	}
	shot.Frame.Simulated = s.simulated
	return shot, err
}

func (s stamped) Settle(shot camera.Shot, recorded bool) error {
	if settler, ok := s.Source.(camera.Settler); ok {
		return settler.Settle(shot, recorded)
	}
	return nil
}

func (s stamped) Len() int {
	if sized, ok := s.Source.(camera.Sized); ok {
		return sized.Len()
	}
	return -1
}

// stream runs a source to its end and shows what became of each shot.
func (a *app) stream(ctx context.Context, s *camera.Stream, src stamped, quiet bool) error {
	bar := progress(src.Len(), "stream")
	if !quiet && term.IsTerminal(int(os.Stdout.Fd())) {
		bar = silent() // the rows tell how far it is
	}
	sum := newTally()
	stopNotices := stillWaiting(s)
	defer stopNotices()
	rows := a.outcomeGrid()
	if !quiet && !a.json {
		if err := rows.header(); err != nil {
			return err
		}
	}
	err := s.Run(ctx, src, func(shot camera.Shot, o camera.Outcome) error {
		_ = bar.Add(1)
		sum.add(o)
		if quiet {
			return nil
		}
		return a.printOutcome(rows, shot, o)
	})
	_ = bar.Finish()
	interrupted := errors.Is(err, context.Canceled)
	err = errors.Join(err, closeStream(ctx, s, 10*time.Second))
	if s.Stats().Forgotten == 0 {
		sum.gapsRecorded()
	}
	sum.finish()
	if a.json {
		if jsonErr := a.printJSON(map[string]any{"summary": sum}); jsonErr != nil {
			return jsonErr
		}
	} else {
		fmt.Fprintln(a.out, sum)
		a.printUnjudged(sum)
	}
	if err != nil && !interrupted {
		return err
	}
	return sum.verdict()
}

// stillWaiting says what for while nothing comes: a picture that has time waits long for a node that is away or slow. What it
// returns ends it.
func stillWaiting(s *camera.Stream) (stop func()) {
	tick, done := time.NewTicker(15*time.Second), make(chan struct{})
	go func() {
		before := s.Stats()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
			}
			now := s.Stats()
			if now.Kept > 0 && now.Answers == before.Answers {
				fmt.Fprintf(os.Stderr, "assay: waiting for the answers to %d frames; --verbose says more\n", now.Kept)
			}
			before = now
		}
	}()
	return func() { tick.Stop(); close(done) }
}

// outcomeGrid is the table of frames as they are judged.
func (a *app) outcomeGrid() *grid {
	serial := 24
	if a.width > 0 && a.width < 100 {
		serial = 16
	}
	return a.newGrid(column{name: "SERIAL", width: serial}, column{name: "VERDICT", width: 12}, column{name: "MS", width: 8}, column{name: whyColumn, width: lastColumn})
}

func (a *app) printOutcome(rows *grid, shot camera.Shot, o camera.Outcome) error {
	if a.json {
		return a.printOutcomeJSON(shot, o)
	}
	var called []string
	if o.Answer != nil {
		called = classes(o.Answer.Judgement.Called())
	}
	serial := o.Frame.Serial
	if serial == "" && o.Err != nil {
		serial = shot.Name
	}
	return rows.row(dash(serial), o.Verdict.String(), milliseconds(o.Latency), told(byModel(o), called, string(o.Reason), outcomeWhy(o)))
}

func (a *app) printOutcomeJSON(shot camera.Shot, o camera.Outcome) error {
	line := map[string]any{
		"name": shot.Name, "seq": o.Frame.Key.Seq, "serial": o.Frame.Serial, "verdict": o.Verdict, "source": o.Source, "reason": o.Reason, "detail": outcomeWhy(o),
		"latency_ms": float64(o.Latency) / 1e6, "recorded": o.Recorded, "fell_back": o.FellBack, "dropped": o.Dropped, "sends": o.Sends,
	}
	if o.Answer != nil {
		line["result_id"], line["defects"], line["effective"] = o.Answer.ID, o.Answer.Judgement.Called(), o.Answer.Effect.Verdict
	}
	if o.Err != nil {
		line["error"] = o.Err.Error()
	}
	return a.printJSON(line)
}

// outcomeWhy is the sentence that says why a frame has its verdict; it may span lines, and is empty where a model decided
// and there is no more to say.
func outcomeWhy(o camera.Outcome) string {
	var bad *camera.BadShot
	switch {
	case errors.As(o.Err, &bad):
		return bad.Err.Error() // the picture is named beside it
	case o.Err != nil:
		return o.Err.Error()
	case o.FellBack && (o.Answer == nil || o.Answer.Judgement.Source == inspection.SourceModel):
		return "no recorded answer by the deadline: the camera's own fallback"
	case o.Answer != nil:
		return o.Answer.Judgement.Detail
	}
	return ""
}

// printUnjudged says in full why frames were not judged by the model.
func (a *app) printUnjudged(sum *tally) {
	const most = 5
	rest := sum.Frames - sum.Judged
	for _, c := range commonest(sum.unjudged, most) {
		files := ""
		if names := sum.files[c.text]; len(names) > 0 {
			files = " (" + few(names, c.n) + ")"
		}
		fmt.Fprintf(a.out, "Not judged by the model, %d: %s%s\n", c.n, c.text, files)
		rest -= c.n
	}
	if rest > 0 {
		fmt.Fprintf(a.out, "... and %d for other reasons: 'assay results --verdict UNDETERMINED,REVIEW' lists them.\n", rest)
	}
}

// maxNamed is how many names stand for a group.
const maxNamed = 5

// few names the first of so many things.
func few(names []string, of int) string {
	names = names[:min(len(names), maxNamed)]
	text := plain(strings.Join(names, ", "))
	if more := of - len(names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// printLeftOut names what lies in a folder and was not sent.
func (a *app) printLeftOut(left []camera.LeftOut) {
	names := map[string][]string{}
	for _, l := range left {
		names[l.Why] = append(names[l.Why], l.Name)
	}
	for _, why := range slices.Sorted(maps.Keys(names)) {
		fmt.Fprintf(os.Stderr, "assay: not sent (%s): %s\n", why, few(names[why], len(names[why])))
	}
}
