package teach

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// maxEmptyImages limits the images without objects, so that they do not displace the images with objects.
	maxEmptyImages = 30
	// unnamedDefect is the class that a detector gives to the defects of images that name no class.
	unnamedDefect = "defect"
)

// detector is the modelKind of a model that draws a box around each part, or around each known defect (ADR 0196).
type detector struct{ use inspection.DetectorUse }

// detectorUseOf returns what recipe r does with the named model's boxes, or "" if that model is no taught detector.
func detectorUseOf(r *inspection.Recipe, model string) inspection.DetectorUse {
	for _, name := range r.ModelTools() {
		if t := r.Tool(name); t.Model.Name == model && t.Detector != "" {
			return t.Detector
		}
	}
	return ""
}

func (k detector) check(s *Service, r *inspection.Recipe, req Request) error {
	switch {
	case req.Decisions:
		return refusal("%s is a detector, which learns an image only after an engineer has confirmed all its boxes: "+
			"confirm them on the product's page, and teach again without decisions", req.Name)
	case req.DryRun:
		return fmt.Errorf("%w: model %s is a detector, which has no dry run: leave out dry_run",
			inspection.ErrInvalid, req.Name)
	case req.Grade != "" && req.Grade != graph.Standard:
		return fmt.Errorf("%w: a detector always has the grade standard, because the others find no more objects: "+
			"leave out the grade", inspection.ErrInvalid)
	}
	return s.checkTeachable(r, req.Name, func(m *models.Model) bool {
		return m.Manifest.IsTaughtDetector() && m.Manifest.DetectsParts() == k.use.LearnsParts()
	})
}

// inherit keeps an input size that somebody has asked for. Otherwise the objects decide again.
func (detector) inherit(s *Service, _ *inspection.Recipe, req *Request) error {
	if base := s.inheritedFrom(*req); base != nil {
		req.Side = cmp.Or(req.Side, base.Manifest.Training.Side)
	}
	return nil
}

// boxesOf returns the objects that the detector must find in an image.
func (k detector) boxesOf(it inspection.TestItem) (boxes []inspection.PartBox) {
	if k.use.LearnsParts() {
		return cmp.Or(it.PartLabels, &inspection.PartLabels{}).Boxes
	}
	for _, b := range it.Boxes {
		boxes = append(boxes, inspection.PartBox{Box: b, Class: cmp.Or(originOf(it).Class, unnamedDefect)})
	}
	return boxes
}

// exclusion returns the reason why the detector must not learn an image, or "".
func (k detector) exclusion(c choice, it inspection.TestItem) string {
	switch {
	case it.Image.State != inspection.ImageKept || it.Image.Format == inspection.FormatReduced:
		return "the whole image is not kept"
	case k.use.LearnsParts() && it.PartLabels == nil:
		return "nobody has confirmed the boxes of the image's parts"
	case k.use.LearnsParts():
		return ""
	case inspection.IsCodeFault(it.Class):
		return "only the code is faulty"
	case it.Kind.Truth() == inspection.TruthDefective && len(it.Boxes) == 0:
		return "the image is bad, and its defects have no boxes"
	}
	return c.exclusion(it)
}

// chooseImages takes the images in which every object has a box, the newest first.
func (k detector) chooseImages(
	r *inspection.Recipe,
	req Request,
	candidates []inspection.TestItem,
) (chosen []inspection.TestItem, notes []string) {
	items := slices.Clone(candidates)
	slices.SortStableFunc(items, func(a, b inspection.TestItem) int {
		return cmp.Or(cmp.Compare(min(len(k.boxesOf(b)), 1), min(len(k.boxesOf(a)), 1)), b.At.Compare(a.At))
	})
	leftOut := omissions{}
	crops, empty := 0, 0
	for _, it := range items {
		regions := len(regionsOf(r, req.Name, it.Frame.View))
		isEmpty := len(k.boxesOf(it)) == 0
		// A good or bad image without boxes of parts is in the collection for another check, so it needs no note.
		isForOtherCheck := k.use.LearnsParts() && it.PartLabels == nil && it.Kind != inspection.TestUndecided
		switch why := k.exclusion(req.choice, it); {
		case regions == 0, isForOtherCheck:
		case why != "":
			leftOut.add(why, cmp.Or(it.File, it.Serial, it.ID))
		case crops+regions > train.MaxDetectorImages, isEmpty && empty == maxEmptyImages:
			leftOut.add(fmt.Sprintf("a detector takes at most %d images or regions, and %d images without objects",
				train.MaxDetectorImages, maxEmptyImages), cmp.Or(it.File, it.Serial, it.ID))
		default:
			chosen = append(chosen, it)
			if crops += regions; isEmpty {
				empty++
			}
		}
	}
	return chosen, leftOut.notes()
}

func (k detector) checkEnough(req Request) error {
	if slices.ContainsFunc(req.items, func(it inspection.TestItem) bool { return len(k.boxesOf(it)) > 0 }) {
		return nil
	}
	return refusal("no image for teaching has a box: draw a box around every object in at least one image")
}

func (k detector) train(
	ctx context.Context,
	s *Service,
	r *inspection.Recipe,
	req Request,
) (out Taught, trained worker.Trained, err error) {
	req.Grade = graph.Standard
	task, err := s.toolTask(r, req)
	if err != nil {
		return out, trained, err
	}
	task.Detector = k.use
	task.Boxes = map[inspection.ResultID][]inspection.PartBox{}
	images := s.addExamples(&task, req)
	for i, e := range task.New {
		it := req.items[e.Image]
		task.Boxes[e.ID] = k.boxesOf(it)
		origin := models.TrainingImage{Result: e.Origin.Result, Region: e.Region, Part: e.Origin.Part}
		if k.use.LearnsParts() {
			origin.PartLabels = it.PartLabels.Digest()
		} else if len(it.Boxes) > 0 {
			origin.Class = task.Boxes[e.ID][0].Class
			origin.Independent = !e.Selected
		}
		task.New[i].Origin = origin
	}
	if trained, err = s.runTraining(ctx, task, images, nil); err != nil {
		return out, trained, err
	}
	d := trained.Detected
	leftOut := omissions{}
	for _, key := range slices.Sorted(maps.Keys(d.Skipped)) {
		leftOut.add("of this problem ("+d.Skipped[key]+")", key)
	}
	out.Detector = detectorReport(task, d, req.items)
	out.Detected = DetectorFacts{Use: k.use}
	for _, boxes := range d.Learned {
		for _, part := range boxes {
			out.Detected.BoxPx = max(out.Detected.BoxPx, part.Box.W(), part.Box.H())
		}
	}
	out.Notes = append(detectorWarnings(out.Detector, trained.Report.Choice, k.use), leftOut.notes()...)
	return out, trained, nil
}

// DetectorFacts contains what a recipe takes from the images of its taught detector.
type DetectorFacts struct {
	Use   inspection.DetectorUse
	BoxPx float64 // BoxPx is the longest side of any learned box, in px of the frame.
}

func detectorReport(t worker.TrainTask, d worker.Detected, items []inspection.TestItem) *assayv1.DetectorReport {
	report := &assayv1.DetectorReport{
		Classes:  map[string]int32{},
		Confused: proto.MapSlice(d.Confused, toClassPair),
		SameSize: d.SameSize,
		ObjectPx: math.Round(d.ObjectPx),
		TooSmall: d.TooSmall,
		TooSlow:  d.TooSlow,
	}
	for class, n := range d.Classes {
		report.Classes[class] = proto.FromInt(n)
	}
	learned := map[int]bool{}
	for _, e := range t.New {
		boxes, isLearned := d.Learned[e.Key()]
		if isLearned {
			learned[e.Image] = true
		}
		if h, isHeldOut := d.HeldOut[e.Key()]; isHeldOut {
			report.HeldOut = append(report.HeldOut, &assayv1.HeldOutImage{
				Item:       items[e.Image].ID,
				Objects:    proto.FromInt(len(boxes)),
				Missed:     proto.MapSlice(h.Missed, testset.FromPartBox),
				Extra:      proto.MapSlice(h.Extra, testset.FromPartBox),
				WrongClass: proto.MapSlice(h.WrongClass, testset.FromPartBox),
			})
		}
	}
	report.Images = proto.FromInt(len(learned))
	return report
}

// detectorWarnings puts the report's warnings into English.
func detectorWarnings(r *assayv1.DetectorReport, c train.Choice, use inspection.DetectorUse) (notes []string) {
	warn := func(format string, args ...any) { notes = append(notes, "Warning: "+fmt.Sprintf(format, args...)) }
	if len(r.GetHeldOut()) == 0 {
		warn("nothing is tested, because no image could be held out. Label at least two images that show each class")
	}
	if r.GetTooSmall() {
		warn("the objects are only %.0f px wide in the model's input, so many may be missed. "+
			"Move the camera closer, or give the detector a smaller region", r.GetObjectPx())
	}
	if r.GetTooSlow() {
		warn("the detector needs %d ms for a part on one core, which is more than half of the cycle time. "+
			"Give it a smaller region, or use a GPU", c.PartTime.Milliseconds())
	}
	for _, pair := range r.GetConfused() {
		warn("the classes %s and %s are often confused. A classifier on each object tells them apart better: "+
			"teach a new product from the same boxes with --detect --classes", pair.GetFirst(), pair.GetSecond())
	}
	if r.GetSameSize() && use.LearnsParts() {
		warn("all boxes have one size, so the size of the objects is not checked")
	}
	return notes
}
