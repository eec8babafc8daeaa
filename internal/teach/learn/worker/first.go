package worker

import (
	"image"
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
	BadParts, Found       int
	Selected              int // of BadParts, see Example
	GoodParts, FalseCalls int
	Boxes                 int
	Classifier            bool // only a classifier uses the boxes
	Choice                teach.Choice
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
	out.Limits = m.Limits()
	out.Hidden = m.Hidden
	if t.For == nil && !t.ScreenOnly {
		out.Alignment, err = out.Alignment.WithReference(cfg, m, req.Good)
	}
	return err
}

// report describes each new image of a first version, in the order of t.New, and counts the parts.
func (t *TrainTask) report(m *teach.Model, set trainingSet) (images []ScreenedImage, r Report) {
	byName := screen(m, set)
	for _, d := range m.Defects {
		byName[d.Name] = ScreenedImage{Name: d.Name, Learned: true, Guess: t.placements[d.Name].toFrame(d.Guess)}
	}
	for _, heldOut := range m.Validation.Scores {
		im := byName[heldOut.Name]
		im.Score = heldOut.Score
		byName[heldOut.Name] = im
	}
	for _, e := range t.New {
		im := byName[e.Key()]
		im.Image = e.Image
		im.Defective = e.Origin.Defective()
		images = append(images, im)
	}
	r = t.countParts(images)
	r.Boxes = m.Boxes()
	r.Classifier = m.Validation.Classifier
	r.Choice = m.Choice
	return images, r
}

// countParts counts the parts of the learned images, which are in the order of t.New. It sets their Misjudged.
func (t *TrainTask) countParts(images []ScreenedImage) Report {
	bad := map[string]bool{}
	found := map[string]bool{}
	selected := map[string]bool{}
	good := map[string]bool{}
	falseCalls := map[string]bool{}
	for i, im := range images {
		add := func(parts map[string]bool, applies bool) {
			if applies && im.Learned {
				parts[t.Parts[im.Name]] = true
			}
		}
		called := im.Score >= teach.ProposedScore
		add(bad, im.Defective)
		add(found, im.Defective && called)
		add(selected, t.New[i].Selected)
		add(good, !im.Defective)
		add(falseCalls, !im.Defective && called)
	}
	for i, im := range images {
		wrong := im.Score >= teach.ProposedScore
		if im.Defective {
			wrong = !found[t.Parts[im.Name]]
		}
		images[i].Misjudged = im.Learned && wrong && !t.ScreenOnly // screening uses another model
	}
	return Report{
		BadParts:   len(bad),
		Found:      len(found),
		Selected:   len(selected),
		GoodParts:  len(good),
		FalseCalls: len(falseCalls),
	}
}
