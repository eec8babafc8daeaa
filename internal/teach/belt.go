package teach

import (
	"context"
	"fmt"
	"math"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// beltClipFile is the name of models.Training.BeltClip within a version.
const beltClipFile = "belt-clip.zip"

// BeltModel returns the name of the detector that is taught for a product's belt.
func BeltModel(product string) string { return product + "-belt" }

// MarkedImage is a small frame of a belt in which every part has a box.
type MarkedImage struct {
	Name  string
	Image inspection.Image
	Parts inspection.PartLabels
}

// beltDetectorSide returns the input size of a belt's detector, or 0 for the usual one. Such a detector runs several
// times for each part, so a large input is shrunk until a part is three patches wide instead of four.
func beltDetectorSide(marked []MarkedImage) int {
	const cheapSide, shrinking = 384, 0.75
	var shares []float64
	for _, m := range marked {
		for _, part := range m.Parts.Boxes {
			shares = append(shares, part.Box.W()*part.Box.H()/float64(m.Image.Width*m.Image.Height))
		}
	}
	if len(shares) == 0 {
		return 0
	}
	share := vision.Median(shares)
	usual := graph.DetectorSize(1, share).Width
	// The usual size has an upper limit, at which the parts are already narrower than four patches.
	if side := max(int(math.Round(shrinking*4*graph.Stride/math.Sqrt(share))), cheapSide); side < usual {
		return side
	}
	return 0
}

// TeachBeltDetector teaches the detector of a product's belt, and stores it as a new version. The images do not join the
// product's collection, because the product's checks see only windows. The errors are those of Teach.
func (s *Service) TeachBeltDetector(
	ctx context.Context,
	product, by string,
	marked []MarkedImage,
) (ref inspection.ModelRef, err error) {
	if err := validate(Request{Name: product}); err != nil {
		return ref, err
	}
	req := Request{Name: BeltModel(product), By: by}
	req.Grade = graph.Standard
	req.Side = beltDetectorSide(marked)
	r := &inspection.Recipe{Name: product, Model: inspection.ModelSelector{Name: req.Name}}
	if err := s.checkTeachable(
		r,
		req.Name,
		func(m *models.Model) bool { return m.Manifest.DetectsParts() },
	); err != nil {
		return ref, err
	}
	task, err := s.toolTask(r, req)
	if err != nil {
		return ref, err
	}
	task.Detector = inspection.DetectorFinder
	task.SkipsFrames = true
	task.Boxes = map[inspection.ResultID][]inspection.PartBox{}
	task.Parts = map[string]string{}
	images := map[string]inspection.Image{}
	for i, m := range marked {
		e := worker.Example{Image: i, Origin: models.TrainingImage{PartLabels: m.Parts.Digest()}}
		e.Frame = worker.Frame{ID: inspection.ResultID(m.Name), Recipe: product}
		task.New = append(task.New, e)
		task.Boxes[e.ID] = m.Parts.Boxes
		// As one part, no frame is held out. That halves the training, and the video is a far better test.
		task.Parts[e.Key()] = product
		images[m.Name] = m.Image
	}
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return ref, err
	}
	defer done()
	source := func(_ context.Context, name string) (inspection.Image, error) { return images[name], nil }
	trained, err := s.runTraining(ctx, task, source, nil)
	if err != nil {
		return ref, err
	}
	reason := fmt.Sprintf("taught for the belt of %s from %d frames", product, len(marked))
	return s.install(ctx, s.nextActivation(req.Name, by, reason), trained)
}

// AddBeltClip stores a belt's detector again as the next version, together with a clip. The clip cannot be a part of the
// first version, because it is chosen with the help of that detector.
func (s *Service) AddBeltClip(
	ctx context.Context,
	detector inspection.ModelRef,
	by string,
	clip []byte,
) (ref inspection.ModelRef, _ error) {
	m, err := s.deps.Models.Get(detector.Name, detector.Version)
	if err != nil {
		return ref, err
	}
	trained := worker.Trained{Training: m.Manifest.Training}
	if trained.Files, err = m.Contents(); err != nil {
		return ref, err
	}
	trained.Training.BeltClip = beltClipFile
	trained.Files[beltClipFile] = clip
	return s.install(ctx, s.nextActivation(detector.Name, by, "the belt's detector with its clip"), trained)
}

func (s *Service) nextActivation(model, by, reason string) inspection.Activation {
	return inspection.Activation{Model: model, To: s.deps.Versions.NextVersion(model), By: by, Reason: reason}
}
