package worker

import (
	"context"
	"image"
	"math"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// Detected contains the report on a detector. Its maps are keyed by Frame.Key, and its boxes are in px of the frame.
type Detected struct {
	Learned map[string][]inspection.PartBox // Learned has the boxes within each example that was learned.
	HeldOut map[string]train.HeldOutBoxes
	Skipped map[string]string // Skipped says why each of the other examples was left out.
	// The other fields are as in train.DetectorModel.
	Classes                     map[string]int
	Confused                    [][2]string
	ObjectPx                    float64
	SameSize, TooSmall, TooSlow bool
}

// trainDetector teaches a detector from t.New and t.Boxes.
func (t *TrainTask) trainDetector(ctx context.Context, cfg train.Config, images Source) (out Trained, _ error) {
	req := train.DetectorRequest{
		Options:     t.Options,
		Use:         t.Detector,
		RunsPerPart: t.detectorRuns(),
		Progress:    func(done, total int) { t.OnProgress(Progress{Done: done, Total: total}) },
	}
	origins := map[string]models.TrainingImage{}
	for _, e := range t.New {
		origins[e.Key()] = e.Origin
		req.Examples = append(req.Examples, train.DetectorExample{
			Name: e.Key(),
			Part: t.Parts[e.Key()],
			Load: func() (inspection.Image, []inspection.PartBox, error) {
				return t.cutWithBoxes(ctx, e, ofExpectedSize(images, t.For, e.View))
			},
		})
	}
	m, err := train.TrainDetector(ctx, cfg, req)
	if err != nil {
		return out, err
	}
	out.Detected = t.describeDetector(m)
	out.Report.Choice = m.Choice
	training := models.Training{Background: models.BackgroundIn(t.For, t.Model), Side: t.Side}
	if t.Detector == inspection.DetectorDefects {
		training.HeldOut = recordHeldOutDefects(m, origins)
		training.FoundHeldOut = training.HeldOut.Found
	}
	out.Files, out.Training, err = m.Version(ctx, cfg, training, origins)
	return out, err
}

// detectorRuns returns how often the detector runs for one part.
func (t *TrainTask) detectorRuns() int {
	regions := map[[2]string]bool{}
	for _, e := range t.New {
		regions[[2]string{e.View, e.Region}] = true
	}
	return len(regions)
}

// cutWithBoxes is like cut for a detector. It returns the boxes whose centres lie in the crop, clipped to that crop.
func (t *TrainTask) cutWithBoxes(
	ctx context.Context, e Example, images Source,
) (crop inspection.Image, boxes []inspection.PartBox, _ error) {
	crop, _, err := t.cut(ctx, e, images)
	if err != nil {
		return crop, nil, err
	}
	size, err := imaging.ReadHeader(crop, imaging.Limits{})
	t.cuts.mu.Lock()
	p, isCut := t.placements[e.Key()]
	t.cuts.mu.Unlock()
	if !isCut {
		p.area = image.Rect(0, 0, size.Width, size.Height)
	}
	for _, part := range t.Boxes[e.ID] {
		for _, inside := range p.marks([]inspection.Box{part.Box}) {
			boxes = append(boxes, inspection.PartBox{Box: inside, Class: part.Class})
		}
	}
	return crop, boxes, err
}

func (t *TrainTask) describeDetector(m *train.DetectorModel) Detected {
	d := Detected{
		Learned:  map[string][]inspection.PartBox{},
		HeldOut:  map[string]train.HeldOutBoxes{},
		Skipped:  map[string]string{},
		Classes:  m.Classes,
		Confused: m.Confused(),
		ObjectPx: m.ObjectPx,
		SameSize: m.SameSize,
		TooSmall: m.TooSmall(),
		TooSlow:  m.TooSlow,
	}
	for _, x := range m.Images {
		inFrame := func(boxes []inspection.PartBox) (out []inspection.PartBox) {
			for _, part := range boxes {
				out = append(out, inspection.PartBox{Box: t.placements[x.Name].toFrame(part.Box), Class: part.Class})
			}
			return out
		}
		d.Learned[x.Name] = inFrame(x.Boxes)
		if h := x.HeldOut; h != nil {
			d.HeldOut[x.Name] = train.HeldOutBoxes{
				Missed:     inFrame(h.Missed),
				Extra:      inFrame(h.Extra),
				WrongClass: inFrame(h.WrongClass),
			}
		}
	}
	for _, skipped := range m.Skipped {
		d.Skipped[skipped.Name] = skipped.Err.Error()
	}
	return d
}

// recordHeldOutDefects gives the held-out images of a detector of defects their scores, as a surface model's images have
// them, and counts the outcomes. A bad image from production is not counted, because a model has selected it.
func recordHeldOutDefects(m *train.DetectorModel, origins map[string]models.TrainingImage) models.HeldOut {
	var counts tally.Counts
	for _, x := range m.Images {
		origin := origins[x.Name]
		origin.Bad = len(x.Boxes) > 0
		if x.HeldOut != nil {
			origin.HeldOutScore = max(math.Floor(x.HeldOut.Score*1e4), 1) / 1e4 // The value 0 would mean "unknown".
			if !origin.Bad || origin.Independent {
				counts.Add(tally.OfCall(origin.Bad, x.HeldOut.Score >= inspection.DoubtfulScore))
			}
		}
		origins[x.Name] = origin
	}
	return train.HeldOutOf(counts)
}
