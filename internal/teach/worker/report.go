package worker

import (
	"bytes"
	"cmp"
	"image"
	"image/png"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// Progress reports the progress of training.
type Progress struct {
	Done, Total int // Done and Total count the training steps.
}

// Report summarises the cross-validation of a new model. It counts parts, not images: a part counts as flagged if any
// of its images is flagged.
type Report struct {
	models.HeldOut
	// OfObjects is true if the model checks objects. HeldOut then counts bad objects, and good images.
	OfObjects bool
	// Selected is the number of bad parts that an earlier model had flagged. They are a biased sample, so they may
	// overstate the new model's accuracy.
	Selected int
	Boxes    int
	// DefectHead is true if the model has a defect head, which alone makes use of the boxes around defects.
	DefectHead bool
	Choice     train.Choice
	Rise       train.ThresholdRise

	// PixelSize is the factor by which images are shrunk for the model. For example, 4 means that one input pixel
	// covers 4 x 4 pixels of the original.
	PixelSize        float64
	PixelSizeMM      float64 // PixelSize in mm, or 0 if the scale is unknown
	InputImage       []byte  // InputImage is a PNG that shows one training image as the model sees it.
	BackgroundVaries bool
	// Outline is a polygon around the product, which the user can adopt to ignore a varying background. It is set only
	// for a new product, and only if all images have the same size.
	Outline inspection.Polygon

	Align inspection.Align // Align says how a new product's parts are located.
	// Inspected outlines what the model sees of the request's image number InspectedImage, in pixels of that image. It
	// is nil unless a new product's frames are cropped.
	Inspected      inspection.Polygon
	InspectedImage int

	Painted     bool    // Painted is true if the model sees a painted background.
	MaxAngleDeg float64 // MaxAngleDeg is a new product's train.Alignment.AngleLimit.
}

// placement says where a crop lies in its frame.
type placement struct {
	pose inspection.Pose
	area image.Rectangle // area is the cropped rectangle, in pixels of the template image.
}

// toFrame maps a box from crop to frame coordinates. The zero placement is the identity.
func (p placement) toFrame(b inspection.Box) inspection.Box {
	x := float64(p.area.Min.X)
	y := float64(p.area.Min.Y)
	return p.pose.BoxToFrame(inspection.Box{X1: b.X1 + x, Y1: b.Y1 + y, X2: b.X2 + x, Y2: b.Y2 + y})
}

// marks returns the defect boxes that belong to this crop, in crop coordinates. A box belongs if its centre is inside.
// Testing for overlap instead would let a loosely drawn box mark a good neighbouring region as defective.
func (p placement) marks(boxes []inspection.Box) []inspection.Box {
	boxes = slices.DeleteFunc(slices.Clone(boxes), func(b inspection.Box) bool {
		centre := p.pose.ToTemplate(inspection.Point{X: (b.X1 + b.X2) / 2, Y: (b.Y1 + b.Y2) / 2})
		return !image.Pt(int(centre.X), int(centre.Y)).In(p.area)
	})
	return boxesInCrop(boxes, p.pose, p.area)
}

// completeRequest adds the recipe's settings and the marked defects to req, which already contains the images.
func (t *TrainTask) completeRequest(req train.Request, set trainingSet) train.Request {
	if t.For != nil {
		req = req.ForRecipe(t.For, t.Model)
		req.RunsPerPart += t.ExtraRuns
	}
	req.Defects = t.markedDefects(req.Defects, set)
	// A dry run only looks for problems in the images, so skip the slow steps. The grade standard is the faster
	// one. Assigning all bad images to one part leaves too few bad parts to train a defect head.
	if t.DryRun {
		req.Grade = graph.Standard
		for i := range req.Defects {
			req.Defects[i].Part = "bad"
		}
	}
	req.Progress = func(done, total int) { t.OnProgress(Progress{Done: done, Total: total}) }
	return req
}

// markedDefects filters the crops of bad parts, keeping those that are known to show a defect. The other crops could be
// good or bad, so they are not used for training. If t.DryRun is set and nobody has marked a part's defect, all its
// crops are kept, so that the model can suggest where the defect is.
func (t *TrainTask) markedDefects(all []train.DefectImage, set trainingSet) (marked []train.DefectImage) {
	crops := map[inspection.ResultID]int{}
	examples := map[string]Example{}
	for _, e := range t.New {
		crops[e.ID]++
		examples[e.Key()] = e
	}
	for _, d := range all {
		e := examples[d.Name]
		if e.Object > 0 { // The caller has given only the marked objects, each with its own boxes.
			marked = append(marked, d)
			continue
		}
		boxes := models.Boxes(e.Origin.Defects)
		if p, isCrop := t.placements[d.Name]; isCrop {
			d.Boxes = p.marks(boxes)
		}
		switch {
		case len(boxes) > 0 && len(d.Boxes) == 0:
			set.skipped[d.Name] = "no box has its centre in the inspected region: draw one there if it is bad"
		case len(boxes) == 0 && crops[e.ID] > 1 && !t.DryRun:
			set.skipped[d.Name] = "the tool has several regions: draw a box in each one that is bad"
		default:
			marked = append(marked, d)
		}
	}
	return marked
}

// describe adds to `out` the report for the user, and the image limits and the template that a new product's recipe
// needs.
func (t *TrainTask) describe(
	cfg train.Config, m *train.Model, req train.Request, set trainingSet, out *Trained,
) (err error) {
	out.Screened, out.Report = t.report(m, set)
	if err := t.describeInput(m, out); err != nil {
		return err
	}
	for _, p := range m.Images {
		if p.KeptOutlier {
			out.Outliers = append(out.Outliers, p.Name)
		}
	}
	if t.For == nil {
		out.Frames = m.Facts()
		out.Sizes = m.Frames
	}
	out.Hidden = m.Hidden
	if t.For == nil && !t.DryRun {
		out.Alignment, err = out.Alignment.WithReference(cfg, m, req.Good)
	}
	return err
}

// describeInput fills in two items of the training report: the model's input resolution, and an analysis of the images'
// background.
func (t *TrainTask) describeInput(m *train.Model, out *Trained) error {
	r := &out.Report
	r.MaxAngleDeg = out.Alignment.AngleLimit()
	r.Painted = out.Alignment.Reference.PaintBackground ||
		t.For != nil && t.For.PaintsFor(t.regionOf(t.New[0].Frame).Tool)
	seesBackground := !out.Alignment.Crops() && !r.Painted && len(t.Objects) == 0
	var background train.Background
	if seesBackground || len(m.Defects) > 0 { // The analysis reads every image, so it runs only if its result is used.
		background = m.Background()
	}
	for i, im := range out.Screened {
		out.Screened[i].GuessOnBackground = slices.Contains(background.Guesses, im.Name)
	}
	r.BackgroundVaries = background.Outline != nil && seesBackground
	if r.BackgroundVaries && t.For == nil && len(m.Frames) == 1 {
		r.Outline = background.Outline
	}
	if out.Alignment.Crops() {
		ordinary := slices.MinFunc(m.Images, func(a, b train.ScoredImage) int { return cmp.Compare(a.Score, b.Score) })
		r.Align = out.Alignment.Reference.Align
		r.Inspected = out.Alignment.Inspected(ordinary)
		r.InspectedImage = t.New[slices.IndexFunc(t.New, func(e Example) bool { return e.Key() == ordinary.Name })].Image
	}
	r.PixelSize = m.PixelSize
	if t.For != nil && t.For.Scale(t.New[0].View) > 0 {
		r.PixelSizeMM = m.PixelSize / t.For.Scale(t.New[0].View)
	}
	var file bytes.Buffer
	err := png.Encode(&file, m.InputImage())
	r.InputImage = file.Bytes()
	return err
}

// report returns a new model's result for each training image, in the order of t.New, and a summary of the
// cross-validation.
func (t *TrainTask) report(m *train.Model, set trainingSet) (images []ScreenedImage, r Report) {
	byName := screen(m, set)
	for _, d := range m.Defects {
		byName[d.Name] = ScreenedImage{
			Name:        d.Name,
			Learned:     true,
			Guess:       t.placements[d.Name].toFrame(d.Guess),
			SmallDefect: d.TooSmall() && !t.DryRun,
		}
	}
	for _, heldOut := range m.Validation.Scores {
		im := byName[heldOut.Name]
		im.Score = heldOut.Score
		im.Doubtful = slices.Contains(m.Validation.Contradicted, heldOut)
		byName[heldOut.Name] = im
	}
	for _, e := range t.New {
		im := byName[e.Key()]
		im.Image = e.Image
		im.Object = e.Origin.ObjectBox()
		im.Defective = e.Origin.Defective()
		images = append(images, im)
	}
	r.HeldOut = m.Validation.Parts()
	r.OfObjects = len(t.Objects) > 0
	r.Selected = t.markMisjudged(images, m.Validation)
	r.Boxes = m.Boxes()
	r.DefectHead = m.Validation.DefectHead
	r.Choice = m.Choice
	r.Rise = m.Rise
	return images, r
}

// markMisjudged sets Misjudged on each image that the model gets wrong. images[i] must correspond to t.New[i]. It also
// counts and returns the bad parts that are Selected, which means that an earlier model found them.
func (t *TrainTask) markMisjudged(images []ScreenedImage, v train.Validation) int {
	partOf := map[string]string{}
	found := map[string]bool{}
	selected := map[string]bool{}
	for _, s := range v.Scores {
		if !s.Defective {
			continue
		}
		part := s.CountedPart()
		partOf[s.Name] = part
		found[part] = found[part] || s.IsCalled()
		if s.Selected {
			selected[part] = true
		}
	}
	for i, im := range images {
		wrong := im.Score >= train.ProposedScore
		if im.Defective {
			wrong = !found[partOf[im.Name]]
		}
		// In a dry run, the scores do not come from the final model, so no image is marked as misjudged.
		images[i].Misjudged = im.Learned && wrong && !t.DryRun
	}
	return len(selected)
}
