package worker

import (
	"bytes"
	"image"
	"image/png"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// Progress says how far the training of a first version is.
type Progress struct {
	Candidates  []teach.Candidate // those that are finished
	Done, Total int               // steps of the present one
}

// Report says how a first version judges parts that it has not seen. A part is called if any of its images is.
type Report struct {
	models.HeldOut
	Selected   int // of BadParts, see Example
	Boxes      int
	Classifier bool // only a classifier uses the boxes
	Choice     teach.Choice
	Rise       teach.ThresholdRise

	PixelSize        float64 // see teach.Model
	PixelSizeMM      float64 // 0: the scale is unknown
	InputImage       []byte  // a PNG of teach.Model.InputImage
	BackgroundVaries bool
	Outline          inspection.Polygon // see teach.Background; only for a new product that can use it
}

// placement says where a crop lies in its frame.
type placement struct {
	pose inspection.Pose
	area image.Rectangle // px of the template
}

// toFrame maps a box of the crop. The zero placement leaves it alone.
func (p placement) toFrame(b inspection.Box) inspection.Box {
	x := float64(p.area.Min.X)
	y := float64(p.area.Min.Y)
	return p.pose.BoxToFrame(inspection.Box{X1: b.X1 + x, Y1: b.Y1 + y, X2: b.X2 + x, Y2: b.Y2 + y})
}

// marks returns the boxes of the frame whose centre is in the crop, in px of the crop. A generous box also touches the
// neighbouring regions, which may be good.
func (p placement) marks(boxes []inspection.Box) []inspection.Box {
	boxes = slices.DeleteFunc(slices.Clone(boxes), func(b inspection.Box) bool {
		centre := p.pose.ToTemplate(inspection.Point{X: (b.X1 + b.X2) / 2, Y: (b.Y1 + b.Y2) / 2})
		return !image.Pt(int(centre.X), int(centre.Y)).In(p.area)
	})
	return boxesInCrop(boxes, p.pose, p.area)
}

// firstRequest completes the request for a first version, which has its images.
func (t *TrainTask) firstRequest(req teach.Request, set trainingSet) teach.Request {
	req.CycleTime = t.CycleTime
	req.ReviewShare = t.ReviewShare
	if t.For != nil {
		req = req.ForRecipe(t.For, t.Model)
	}
	req.Defects = t.markedDefects(req.Defects, set)
	req.SelectedDefects = slices.ContainsFunc(t.New, func(e Example) bool { return e.Selected })
	if t.ScreenOnly { // no search, and no classifier: one bad part is too few for it
		req.Grade = taught.Standard
		for i := range req.Defects {
			req.Defects[i].Part = "bad"
		}
	}
	var progress Progress
	req.Progress = func(done, total int) {
		progress.Done = done
		progress.Total = total
		t.OnProgress(progress)
	}
	req.OnCandidate = func(c teach.Candidate) {
		progress = Progress{Candidates: append(progress.Candidates, c)}
		t.OnProgress(progress)
	}
	return req
}

// markedDefects keeps the crops of bad parts that are known to show the defect. The others are not learned at all:
// nobody has said that they are good. Screening keeps those of a part without boxes, to guess among them.
func (t *TrainTask) markedDefects(all []teach.DefectImage, set trainingSet) (marked []teach.DefectImage) {
	crops := map[inspection.ResultID]int{}
	examples := map[string]Example{}
	for _, e := range t.New {
		crops[e.ID]++
		examples[e.Key()] = e
	}
	for _, d := range all {
		e := examples[d.Name]
		boxes := models.Boxes(e.Origin.Defects)
		if p, isCrop := t.placements[d.Name]; isCrop {
			d.Boxes = p.marks(boxes)
		}
		switch {
		case len(boxes) > 0 && len(d.Boxes) == 0:
			set.skipped[d.Name] = "no box has its centre in the inspected region: draw one there if it is bad"
		case len(boxes) == 0 && crops[e.ID] > 1 && !t.ScreenOnly:
			set.skipped[d.Name] = "the tool has several regions: draw a box in each one that is bad"
		default:
			marked = append(marked, d)
		}
	}
	return marked
}

// describeFirst adds what a person must see of a first version, and what its recipe needs.
func (t *TrainTask) describeFirst(
	cfg teach.Config, m *teach.Model, req teach.Request, set trainingSet, out *Trained,
) (err error) {
	out.Screened, out.Report = t.report(m, set)
	if err := t.describeInput(m, out); err != nil {
		return err
	}
	out.Limits = m.Limits()
	out.Hidden = m.Hidden
	if t.For == nil && !t.ScreenOnly {
		out.Alignment, err = out.Alignment.WithReference(cfg, m, req.Good)
	}
	return err
}

// describeInput adds what the model sees of the images: their resolution, and their background.
func (t *TrainTask) describeInput(m *teach.Model, out *Trained) error {
	r := &out.Report
	background := m.Background()
	for i, im := range out.Screened {
		out.Screened[i].GuessOnBackground = slices.Contains(background.Guesses, im.Name)
	}
	r.BackgroundVaries = background.Outline != nil && !out.Alignment.Rigid()
	if r.BackgroundVaries && t.For == nil && len(m.Frames) == 1 {
		r.Outline = background.Outline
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

// report describes each new image of a first version, in the order of t.New, and counts the parts.
func (t *TrainTask) report(m *teach.Model, set trainingSet) (images []ScreenedImage, r Report) {
	byName := screen(m, set)
	for _, d := range m.Defects {
		byName[d.Name] = ScreenedImage{
			Name:        d.Name,
			Learned:     true,
			Guess:       t.placements[d.Name].toFrame(d.Guess),
			SmallDefect: d.TooSmall() && !t.ScreenOnly,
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
		im.Defective = e.Origin.Defective()
		images = append(images, im)
	}
	r.HeldOut = m.Validation.Parts()
	r.Selected = t.markMisjudged(images)
	r.Boxes = m.Boxes()
	r.Classifier = m.Validation.Classifier
	r.Choice = m.Choice
	r.Rise = m.Rise
	return images, r
}

// markMisjudged sets Misjudged of the images, which are in the order of t.New. It returns Report.Selected.
func (t *TrainTask) markMisjudged(images []ScreenedImage) int {
	found := map[string]bool{}
	selected := map[string]bool{}
	for i, im := range images {
		if im.Learned && im.Defective && im.Score >= teach.ProposedScore {
			found[t.Parts[im.Name]] = true
		}
		if im.Learned && t.New[i].Selected {
			selected[t.Parts[im.Name]] = true
		}
	}
	for i, im := range images {
		wrong := im.Score >= teach.ProposedScore
		if im.Defective {
			wrong = !found[t.Parts[im.Name]]
		}
		images[i].Misjudged = im.Learned && wrong && !t.ScreenOnly // screening uses another model
	}
	return len(selected)
}
