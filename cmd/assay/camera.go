package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/camera"
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// connectWait is how long a command waits for a node that takes its frames.
const connectWait = 10 * time.Second

// cameraFlags say who the command line is when it acts as a camera.
type cameraFlags struct {
	nodes                 []string
	line, station, camera string
	recipe                string
	budget                time.Duration
	verbose               bool
	patience              time.Duration // how long to wait for a node that takes frames; 0: connectWait
}

func (c *cameraFlags) register(f *pflag.FlagSet, station string) {
	f.StringSliceVar(&c.nodes, "node", nil, "addresses of nodes in the order to try, home first (default: --addr)")
	f.StringVar(&c.line, "line", "line-1", "line")
	f.StringVar(&c.station, "station", station, "station")
	f.StringVar(&c.camera, "camera", "cam-1", "camera")
	f.StringVarP(&c.recipe, "recipe", "r", "", "recipe of frames that name none (default: the one of the station's job order, see 'assay job')")
	f.DurationVar(&c.budget, "budget", 0, "time from sending to verdict (0: the recipe's)")
	f.BoolVarP(&c.verbose, "verbose", "v", false, "log connections and repeats to standard error")
}

// log writes to standard error from a level on, and with --verbose everything.
func (c *cameraFlags) log(level slog.Level) *slog.Logger {
	if c.verbose {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
}

// open connects a camera stream. A node that cannot be reached, or that does not know the recipe, is an error here and not
// a fallback of every frame.
func (a *app) open(ctx context.Context, flags cameraFlags, tune func(*camera.StreamConfig)) (*camera.Stream, error) {
	cfg := camera.DefaultStream()
	cfg.Addrs = flags.nodes
	if len(cfg.Addrs) == 0 {
		cfg.Addrs = a.all()
	}
	cfg.DialOptions = a.options
	cfg.Line, cfg.Station, cfg.Camera, cfg.Recipe, cfg.Client = flags.line, flags.station, flags.camera, flags.recipe, "assay/"+version
	if tune != nil {
		tune(&cfg)
	}
	s, err := camera.NewStream(cfg, flags.log(slog.LevelError)) //nolint:contextcheck // a stream lives until it is closed
	if err != nil {
		return nil, err
	}
	wait := cmp.Or(flags.patience, connectWait)
	first, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	waiting := time.AfterFunc(time.Second, func() {
		fmt.Fprintf(os.Stderr, "assay: waiting for a node that takes frames at %s, %v at most\n", strings.Join(cfg.Addrs, ", "), wait)
	})
	err = s.Connect(first)
	waiting.Stop()
	why := a.notReady(ctx, cfg.Addrs, cfg.Recipe)
	if there := s.Recipes(); err == nil && why == nil && cfg.Recipe != "" && !slices.Contains(there, cfg.Recipe) { // a camera's credential may not ask for recipes
		why = fmt.Errorf("%w: the node does not have %q; it has: %s", inspection.ErrUnknownRecipe, cfg.Recipe, dash(strings.Join(there, ", ")))
	}
	switch {
	case errors.Is(why, inspection.ErrUnknownRecipe), err != nil && why != nil:
		_ = closeStream(ctx, s, 0)
		return nil, why
	case err != nil:
		_ = closeStream(ctx, s, 0)
		var answer interface{ GRPCStatus() *status.Status }
		if errors.As(err, &answer) && slices.Contains([]codes.Code{codes.PermissionDenied, codes.Unauthenticated}, answer.GRPCStatus().Code()) {
			return nil, fmt.Errorf("stream: %s", answer.GRPCStatus().Message())
		}
		return nil, fmt.Errorf("no node takes frames at %s: start one with 'assayd', or name another with --addr (its gRPC port, not that of its page): %w", strings.Join(cfg.Addrs, ", "), err)
	}
	return s, nil
}

// notReady asks the nodes why none of them judges a recipe's frames. It returns nil where one does, or none answers.
func (a *app) notReady(ctx context.Context, addrs []string, recipe string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	var why error
	for _, addr := range addrs {
		conn, err := a.at(addr).dial()
		if err != nil {
			continue
		}
		resp, err := assayv1.NewRecipeServiceClient(conn).ListRecipes(ctx, &assayv1.ListRecipesRequest{})
		_ = conn.Close()
		if err != nil {
			continue
		}
		var names []string
		for _, r := range resp.GetRecipes() {
			names = append(names, r.GetRef().GetName())
			if r.GetRef().GetName() != recipe {
				continue
			}
			if r.GetReady() {
				return nil
			}
			if why == nil || errors.Is(why, inspection.ErrUnknownRecipe) {
				why = fmt.Errorf("the node at %s is up, but recipe %s cannot judge: %s: see 'assay --addr %s recipes'", addr, recipe, r.GetMessage(), addr)
			}
		}
		if why == nil && recipe != "" && !slices.Contains(names, recipe) {
			why = fmt.Errorf("%w: the node at %s is up and does not have %q; it has: %s: see 'assay --addr %s recipes'", inspection.ErrUnknownRecipe, addr, recipe, dash(strings.Join(names, ", ")), addr)
		}
	}
	return why
}

// needRecipe is the error of frames without a recipe: nobody could judge them, and each would be a gap in the record. It names
// the recipes that there are.
func (a *app) needRecipe(ctx context.Context, flags cameraFlags) error {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	addr := a.addr
	if len(flags.nodes) > 0 {
		addr = flags.nodes[0]
	}
	conn, err := a.at(addr).dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	resp, err := assayv1.NewRecipeServiceClient(conn).ListRecipes(ctx, &assayv1.ListRecipesRequest{})
	if err != nil {
		return fmt.Errorf("%w: name the recipe of the pictures with --recipe (no node at %s says which there are)", errUsage, addr)
	}
	var names []string
	for _, r := range resp.GetRecipes() {
		names = append(names, r.GetRef().GetName())
	}
	return fmt.Errorf("%w: name the recipe of the pictures with --recipe; the node at %s has: %s", errUsage, addr, dash(strings.Join(names, ", ")))
}

// ordered reports whether the job order of the camera's station names a recipe.
func (a *app) ordered(ctx context.Context, flags cameraFlags) bool {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := a.at(append(slices.Clone(flags.nodes), a.addr)[0]).dial()
	if err != nil {
		return false // needRecipe says more
	}
	defer conn.Close()
	resp, err := assayv1.NewJobServiceClient(conn).GetJob(ctx, &assayv1.GetJobRequest{Line: flags.line, Station: flags.station})
	return err == nil && resp.GetJob().GetRecipe() != ""
}

// closeStream ends a stream, waiting at most so long for what is not recorded yet.
func closeStream(ctx context.Context, s *camera.Stream, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait) // an interrupt ends the sending, not the recording
	defer cancel()
	return s.Close(ctx)
}

// tally sums up the outcomes of a run.
type tally struct {
	Frames     int            `json:"frames"`
	ByVerdict  map[string]int `json:"verdicts"`
	Judged     int            `json:"judged_by_model"`
	FellBack   int            `json:"fell_back"`
	Unrecorded int            `json:"not_recorded"`
	Dropped    int            `json:"dropped"`
	Gaps       int            `json:"dropped_and_recorded"`
	Repeated   int            `json:"answered_from_record"`
	OtherLight int            `json:"lighting_differs"`
	Seconds    float64        `json:"seconds"`
	P50        float64        `json:"p50_ms"`
	P99        float64        `json:"p99_ms"`
	Max        float64        `json:"max_ms"`

	start     time.Time
	latencies sample
	unjudged  map[string]int      // frames that no model judged, by why; at most maxReasons
	files     map[string][]string // the first of their files, where the fault is the file's
}

// maxReasons bounds the reasons that a tally tells apart: texts that name a measured value differ from frame to frame.
const maxReasons = 256

func newTally() *tally {
	return &tally{ByVerdict: map[string]int{}, unjudged: map[string]int{}, files: map[string][]string{}, start: time.Now()}
}

func (t *tally) add(o camera.Outcome) {
	t.Frames++
	t.ByVerdict[o.Verdict.String()]++
	if byModel(o) {
		t.Judged++
		if inspection.LightingNote(o.Answer.Judgement.Detail) != "" {
			t.OtherLight++
		}
	} else {
		why := told(false, nil, string(o.Reason), outcomeWhy(o))
		t.because(why)
		if bad := (*camera.BadShot)(nil); errors.As(o.Err, &bad) && len(t.files[why]) < maxNamed {
			t.files[why] = append(t.files[why], filepath.Base(bad.Place))
		}
	}
	for _, c := range []struct {
		is bool
		n  *int
	}{{o.FellBack, &t.FellBack}, {!o.Recorded, &t.Unrecorded}, {o.Dropped, &t.Dropped}, {o.Answer != nil && o.Answer.Repeated, &t.Repeated}} {
		if c.is {
			*c.n++
		}
	}
	if !o.Dropped {
		t.latencies.add(o.Latency)
	}
}

// because counts a frame that no model judged. Where there are too many reasons the rarest are forgotten.
func (t *tally) because(why string) {
	if _, known := t.unjudged[why]; !known && len(t.unjudged) == maxReasons {
		rarest := slices.Min(slices.Collect(maps.Values(t.unjudged)))
		maps.DeleteFunc(t.unjudged, func(_ string, n int) bool { return n == rarest })
		maps.DeleteFunc(t.files, func(why string, _ []string) bool { return t.unjudged[why] == 0 })
	}
	t.unjudged[why]++
}

// byModel reports whether a model judged the frame, in time or not.
func byModel(o camera.Outcome) bool {
	return o.Answer != nil && o.Answer.Judgement.Source == inspection.SourceModel
}

// gapsRecorded notes that a node has a row for each dropped frame.
func (t *tally) gapsRecorded() {
	t.Gaps = t.Dropped
	t.Unrecorded -= t.Dropped
}

// finish computes the figures that need all outcomes.
func (t *tally) finish() {
	t.Seconds = time.Since(t.start).Seconds()
	t.P50, t.P99, t.Max = t.latencies.quantile(0.5), t.latencies.quantile(0.99), float64(t.latencies.max)/float64(time.Millisecond)
}

func (t *tally) String() string {
	var verdicts []string
	for _, v := range []inspection.Verdict{inspection.Pass, inspection.Review, inspection.Fail, inspection.Undetermined} {
		if n := t.ByVerdict[v.String()]; n > 0 {
			verdicts = append(verdicts, fmt.Sprintf("%d %s", n, v))
		}
	}
	light := ""
	if t.OtherLight > 0 {
		light = fmt.Sprintf(", %d in other light than it was taught", t.OtherLight)
	}
	s := fmt.Sprintf("%d frames in %.1f s: %s; %d judged by the model%s; verdict after p50 %.1f, p99 %.1f, max %.1f ms",
		t.Frames, t.Seconds, strings.Join(verdicts, ", "), t.Judged, light, t.P50, t.P99, t.Max)
	for _, c := range []struct {
		n    int
		what string
	}{{t.FellBack, "decided by the camera's own fallback"}, {t.Repeated, "answered from the record"}, {t.Dropped - t.Gaps, "dropped"}, {t.Gaps, "dropped, recorded as gaps"}, {t.Unrecorded, "NOT RECORDED"}} {
		if c.n > 0 {
			s += fmt.Sprintf("; %d %s", c.n, c.what)
		}
	}
	return s
}

var errNoFrame = errors.New("there was no frame")

// verdict says whether the run as a whole went well.
func (t *tally) verdict() error {
	if t.Frames == 0 {
		return errNoFrame
	}
	if t.Unrecorded > 0 || t.Judged < t.Frames {
		return &notWell{fmt.Sprintf("%d of %d frames were judged by the model, %d are not recorded", t.Judged, t.Frames, t.Unrecorded)}
	}
	return nil
}

func classes(defects []inspection.Defect) []string {
	names := make([]string, len(defects))
	for i, d := range defects {
		names[i] = d.Class
	}
	return names
}
