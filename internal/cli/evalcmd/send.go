package evalcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
	"github.com/assay-vision/assay/internal/capture/formats"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/teach/eval"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// setSource is a camera source that yields the images of a data set in order, as simulated frames.
type setSource struct {
	set eval.Set
	// view is the name of the view, and reference names the template image to compare them with. Both are defaults, for
	// images that do not specify their own.
	view, reference string
	budget          time.Duration
	next            int
}

// NewSetSource returns a camera source that yields the images of a data set. The frames set no time limit of their own,
// so the recipe's limit applies.
func NewSetSource(set eval.Set) camera.Source { return &setSource{set: set} }

func (s *setSource) Len() int     { return len(s.set.Images) }
func (s *setSource) Close() error { return nil }

func (s *setSource) Next(ctx context.Context) (camera.Acquisition, error) {
	if s.next == len(s.set.Images) {
		return camera.Acquisition{}, io.EOF
	}
	im := s.set.Images[s.next]
	s.next++
	data, err := os.ReadFile(s.set.Path(im.File))
	if err != nil {
		return camera.Acquisition{}, fmt.Errorf("image of the set: %w", err)
	}
	image, err := formats.Read(data, formats.Options{MaxBytes: files.DefaultMaxBytes})
	if err != nil {
		return camera.Acquisition{}, fmt.Errorf("image of the set: %w (%s)", err, im.File)
	}
	switch {
	// The image is still encoded. Send the size that the data set declares, so that the node can verify it.
	case image.Format != inspection.FormatRaw:
		image.Width = im.Width
		image.Height = im.Height
	case im.Width != 0 && im.Width != image.Width || im.Height != 0 && im.Height != image.Height:
		return camera.Acquisition{}, fmt.Errorf("%w: the set says %d x %d px, the image has %d x %d (%s)",
			inspection.ErrImage, im.Width, im.Height, image.Width, image.Height, im.File)
	}
	frame := inspection.Frame{
		// Put the image's index in RunID, so that the answer can be matched to the image. The Serial field is not used,
		// because the node may read a different serial from the image.
		RunID:     fmt.Sprintf("eval-%d", s.next-1),
		View:      cmp.Or(im.View, s.view),
		Reference: cmp.Or(im.Reference, s.reference),
		Budget:    s.budget,
		Simulated: true,
		Image:     image,
	}
	return camera.Acquisition{Name: im.File, Frame: frame}, ctx.Err()
}

// sendSet sends every image of the data set to the node. The returned map gives the index in set.Images for each
// frame's sequence number.
func sendSet(
	ctx context.Context,
	s *camera.Stream,
	set eval.Set,
	o evalOptions,
) (map[uint64]int, *cli.Summary, error) {
	sent := map[uint64]int{}
	sum := cli.NewSummary()
	bar := cli.Progress(len(set.Images), "eval")
	err := s.Run(
		ctx,
		&setSource{
			set:       set,
			view:      o.view,
			reference: o.reference,
			budget:    o.timeout,
		},
		func(acquisition camera.Acquisition, o camera.Outcome) error {
			_ = bar.Add(1)
			sum.Add(o)
			var image int
			if _, err := fmt.Sscanf(o.Frame.RunID, "eval-%d", &image); err != nil {
				return fmt.Errorf("image %s came back with run id %q", acquisition.Name, o.Frame.RunID)
			}
			sent[o.Frame.Key.Seq] = image
			if o.Answer == nil || o.Answer.Judgement.Source != inspection.SourceModel {
				_ = bar.Clear()
				fmt.Fprintf(os.Stderr, "assay: %s was not judged: %s %s\n", cli.Sanitize(acquisition.Name),
					o.Verdict, cli.OutcomeSummary(o, nil))
			}
			return nil
		},
	)
	_ = bar.Finish()
	sum.Finish()
	return sent, sum, err
}

// recordedSet contains what is needed to read a data set's results back from the node.
type recordedSet struct {
	client  assayv1.ResultServiceClient
	session string
	sent    map[uint64]int // sent maps each frame's sequence number to the image's index in the data set.
}

// eachResult reads an evaluation's results from the node. It passes each result to the callback, together with the
// first judgement j that a model made, or nil if there is none.
//
// It also sets run.model and run.recipe, and fails if either changed during the evaluation.
func eachResult(
	ctx context.Context,
	a *cli.App,
	rec *recordedSet,
	run *evalRun,
	each func(image int, r *assayv1.Result, j *assayv1.Judgement) error,
) error {
	// Use small pages, because results may contain large masks.
	req := &assayv1.ListResultsRequest{
		PageSize:  200,
		Ascending: true,
		Filter:    &assayv1.ResultFilter{Session: rec.session, Simulated: assayv1.Simulated_SIMULATED_ONLY},
	}
	seen := 0
	first := true
	for {
		page, cancel := cli.CallContext(ctx)
		resp, err := rec.client.ListResults(page, req)
		cancel()
		if err != nil {
			return a.WrapError("read results", err)
		}
		for _, r := range resp.GetResults() {
			image, ok := rec.sent[r.GetKey().GetSeq()]
			if !ok {
				return fmt.Errorf("result %s has seq %d, which was not sent", r.GetId(), r.GetKey().GetSeq())
			}
			seen++
			j := cli.ModelJudgement(r)
			if j != nil && first {
				run.model = j.GetModel()
				run.recipe = j.GetRecipe()
				first = false
			}
			sameModel := j.GetModel().GetDigest() == run.model.GetDigest()
			sameRecipe := j.GetRecipe().GetDigest() == run.recipe.GetDigest()
			if j != nil && (!sameModel || !sameRecipe) {
				return fmt.Errorf(
					"the model or the recipe changed during the run, from %s@%s and revision %d to %s@%s and "+
						"revision %d: run eval again",
					run.model.GetName(),
					run.model.GetVersion(),
					run.recipe.GetRevision(),
					j.GetModel().GetName(),
					j.GetModel().GetVersion(),
					j.GetRecipe().GetRevision(),
				)
			}
			if err := each(image, r, j); err != nil {
				return err
			}
		}
		if req.PageToken = resp.GetNextPageToken(); req.PageToken == "" {
			break
		}
	}
	if seen != len(rec.sent) {
		return fmt.Errorf("%d frames were sent and %d results are recorded", len(rec.sent), seen)
	}
	return nil
}

// topCandidate returns the detected defect with the highest score, or nil if there is none. If scores are equal, the
// earlier defect wins.
func topCandidate(j *assayv1.Judgement) *assayv1.Defect {
	var best *assayv1.Defect
	for _, d := range j.GetDefects() {
		if best == nil || d.GetScore() > best.GetScore() {
			best = d
		}
	}
	return best
}
