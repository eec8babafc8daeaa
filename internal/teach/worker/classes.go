package worker

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// Sorted contains the cross-validation of a classifier. Its maps are keyed by Frame.Key.
type Sorted struct {
	Answers  map[string]string // the held-out class of each example, or inspection.ClassUnsure
	Skipped  map[string]string // why each of the other examples was left out
	Confused [][2]string       // the pairs of classes that cannot be told apart
	// BackgroundDiffers and Parts are as in train.SortModel.
	BackgroundDiffers [][2]string
	Parts             []int
}

// trainClassifier teaches a classifier for t.Classes from t.New.
func (t *TrainTask) trainClassifier(ctx context.Context, cfg train.Config, images Source) (out Trained, _ error) {
	req := train.SortRequest{
		Classes:     t.Classes,
		Options:     t.Options,
		Backbone:    t.Backbone,
		RunsPerPart: train.RunsPerPart(t.For) + t.ExtraRuns,
		Progress:    func(done, total int) { t.OnProgress(Progress{Done: done, Total: total}) },
	}
	origins := map[string]models.TrainingImage{}
	for _, e := range t.New {
		origins[e.Key()] = e.Origin
		req.Examples = append(req.Examples, train.Example{
			Name:  e.Key(),
			Class: e.Origin.Class,
			Part:  t.Parts[e.Key()],
			Load: func() (inspection.Image, error) {
				crop, _, err := t.cut(ctx, e, ofExpectedSize(images, t.For, e.View))
				return crop, err
			},
		})
	}
	m, err := train.TrainClassifier(ctx, cfg, req)
	if err != nil {
		return out, err
	}
	out.Sorted = Sorted{
		Answers:           map[string]string{},
		Skipped:           map[string]string{},
		Confused:          m.Confused,
		BackgroundDiffers: m.BackgroundDiffers,
		Parts:             m.Parts,
	}
	for _, e := range m.Examples {
		out.Sorted.Answers[e.Name] = e.Answer
	}
	for _, skipped := range m.Skipped {
		out.Sorted.Skipped[skipped.Name] = skipped.Err.Error()
	}
	out.Report.Choice = train.Choice{Grade: m.Grade, Size: m.Size, PartTime: m.PartTime, Budget: m.Budget}
	if m.LessAccurate() && t.Grade == "" {
		out.Report.Choice.Fallback = train.NoBackbone
	}
	out.Files, out.Training, err = m.Version(ctx, cfg, models.Training{Side: t.Side}, origins)
	return out, err
}

// ofExpectedSize returns a Source that refuses an image of another size than r expects, because r's regions would cut
// the wrong pixels out of such an image.
func ofExpectedSize(images Source, r *inspection.Recipe, view string) Source {
	return func(ctx context.Context, key string) (inspection.Image, error) {
		im, err := images(ctx, key)
		want, isFixed := r.SizeOf(view)
		if err != nil || !isFixed || want == (inspection.Size{}) { // The zero size stands for any size.
			return im, err
		}
		h, err := imaging.ReadHeader(im, imaging.Limits{})
		if err == nil && (h.Width != want.Width || h.Height != want.Height) {
			err = fmt.Errorf("%w: the image does not have the %d x %d px that the product expects",
				inspection.ErrImage, want.Width, want.Height)
		}
		return im, err
	}
}
