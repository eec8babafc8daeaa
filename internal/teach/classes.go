package teach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxClassExamples limits the crops of one class, because the time of teaching grows with their square.
const maxClassExamples = 100

// classesOf returns the classes into which recipe r sorts with the named model, or nil if that is no classifier. Tools
// that share the model may each list only some of its classes.
func classesOf(r *inspection.Recipe, model string) []inspection.SortClass {
	var all inspection.ClassifierRules
	for _, name := range r.ModelTools() {
		if t := r.Tool(name); t.Classifier != nil && t.Model.Name == model {
			for _, class := range t.Classifier.Classes {
				if _, known := all.ByNumber(class.Number); !known {
					all.Classes = append(all.Classes, class)
				}
			}
		}
	}
	return all.Classes
}

// omissions lists the names of the images that are not taught, by the reason.
type omissions map[string][]string

func (o omissions) add(why, name string) { o[why] = append(o[why], name) }

func (o omissions) notes() (notes []string) {
	for _, why := range slices.Sorted(maps.Keys(o)) {
		notes = append(notes, notTaught(why, o[why]))
	}
	return notes
}

// showsFailingClass reports whether a labelled class explains why an image is bad.
func showsFailingClass(it inspection.TestItem, r *inspection.Recipe) bool {
	classes := testset.ClassesOf(it, r)
	return testset.HasFailingClass(it) ||
		slices.ContainsFunc(testset.SortedRegions(r, it.Frame.View), func(g inspection.Region) bool {
			fails := func(l inspection.ClassLabel) bool { return !r.Tool(g.Tool).Classifier.MayPass(g, l.Name) }
			class, isLabelled := classes[g.Name]
			return isLabelled && fails(inspection.ClassLabel{Name: class.Name}) ||
				slices.ContainsFunc(testset.ObjectLabels(it, r, g.Name), fails)
		})
}

// classifier is the modelKind and the objectRules of a model that sorts regions or objects into classes.
type classifier struct{ classes []inspection.SortClass }

func (classifier) check(s *Service, r *inspection.Recipe, req Request) error {
	switch {
	case req.Decisions:
		return refusal("%s is a classifier, which learns the class that an operator has given only after an engineer "+
			"has confirmed it: confirm the classes in the collection, and teach again without decisions", req.Name)
	case req.DryRun:
		return fmt.Errorf("%w: model %s is a classifier, which has no dry run: leave out dry_run",
			inspection.ErrInvalid, req.Name)
	}
	return s.checkTeachable(r, req.Name, func(m *models.Model) bool { return m.Manifest.Sorts() })
}

// inherit keeps the grade, and a size that somebody has stated. Cross-validation chooses any other size each time.
func (classifier) inherit(s *Service, _ *inspection.Recipe, req *Request) error {
	base := s.inheritedFrom(*req)
	if base == nil {
		return nil
	}
	isSame, err := req.inheritGrade(base)
	if isSame {
		req.Side = cmp.Or(req.Side, base.Manifest.Training.Side)
	}
	req.backboneOf = nil // A classifier's graph has only the quantised backbone, from which nothing can be taught.
	return err
}

func (classifier) checkEnough(req Request) error {
	if len(req.items) == 0 {
		return errNoExamples
	}
	return nil
}

func (classifier) isBad(worker.Example) bool { return false }

func (classifier) isTypical(worker.Example) bool { return true }

// maxArea sets no limit, because the classes may have any sizes.
func (classifier) maxArea([]float64) float64 { return math.Inf(1) }

// wantedObjects takes the labelled objects.
func (classifier) wantedObjects(c *objectChoice, whole worker.Example, boxes []inspection.Box) func(int) bool {
	it := c.req.items[whole.Image]
	given := testset.ObjectLabels(it, c.task.For, whole.Region)
	if slices.ContainsFunc(given, func(l inspection.ClassLabel) bool { return testset.ObjectAt(boxes, l.Crop) < 0 }) {
		c.leftOut.add("the finder no longer sees a labelled object of these images", it.Name())
	}
	labels := testset.MatchLabels(given, boxes)
	return func(i int) bool { return labels[i].Number != 0 }
}

// chooseImages takes the images whose classes agree with their labels, the newest first.
func (classifier) chooseImages(
	r *inspection.Recipe,
	req Request,
	candidates []inspection.TestItem,
) (chosen []inspection.TestItem, notes []string) {
	items := slices.Clone(candidates)
	slices.SortStableFunc(items, func(a, b inspection.TestItem) int { return b.At.Compare(a.At) })
	leftOut := omissions{}
	for _, it := range items {
		name := cmp.Or(it.File, it.Serial, it.ID)
		switch {
		case len(testset.SortedRegions(r, it.Frame.View)) == 0:
		case len(testset.ClassesOf(it, r))+len(testset.AllObjectLabels(it, r)) == 0:
			leftOut.add("no region has one of the classes", name)
		case it.Image.State != inspection.ImageKept || it.Image.Format == inspection.FormatReduced:
			leftOut.add("the whole image is not kept", name)
		case (req.choice.judgedBad[it.ID] || it.Kind.Truth() == inspection.TruthDefective) && !showsFailingClass(it, r):
			leftOut.add("the part is bad, although its classes pass", name)
		default:
			chosen = append(chosen, it)
		}
	}
	return chosen, leftOut.notes()
}

// classifyExamples gives each example of t its class, and drops the examples that have none. The argument `items` has
// the labels, by worker.Example.Image.
func classifyExamples(t *worker.TrainTask, items []inspection.TestItem) {
	labels := make([]map[string]inspection.SortClass, len(items))
	for i, it := range items {
		labels[i] = testset.ClassesOf(it, t.For)
	}
	regions := map[string]inspection.Region{}
	for _, g := range t.For.Regions {
		regions[g.Name] = g
	}
	all := inspection.ClassifierRules{Classes: t.Classes}
	var kept []worker.Example
	for _, e := range t.New {
		label := labels[e.Image][cmp.Or(e.Region, inspection.WholeImage)]
		if e.Object > 0 {
			label = objectClass(t, e, items[e.Image])
		}
		if class, isLabelled := all.ByNumber(label.Number); isLabelled {
			g := regions[e.Region]
			e.Origin = models.TrainingImage{
				Result: e.Origin.Result,
				Region: e.Region,
				Object: e.Origin.Object,
				Part:   e.Origin.Part,
				Class:  class.Name,
				Bad:    !t.For.Tool(g.Tool).Classifier.MayPass(g, label.Name),
			}
			kept = append(kept, e)
		}
	}
	t.New = kept
}

// limitExamples keeps at most `limit` examples of each class.
func limitExamples(all []worker.Example, limit int, leftOut omissions) []worker.Example {
	return takeInTurns(all, limit, func(e worker.Example) string { return e.Origin.Class }, func(e worker.Example) {
		leftOut.add(fmt.Sprintf("a class takes at most %d examples", limit), e.Key())
	})
}

// takeInTurns keeps at most `limit` examples of each group, and passes the others to `drop`. It takes one crop from
// each image before it takes a second, because crops of different images teach more than the cells of one tray.
func takeInTurns(
	all []worker.Example,
	limit int,
	groupOf func(worker.Example) string,
	drop func(worker.Example),
) (kept []worker.Example) {
	turns := make([]int, len(all))
	order := make([]int, len(all))
	seen := map[[2]string]int{}
	for i, e := range all {
		key := [2]string{string(e.ID), groupOf(e)}
		seen[key]++
		turns[i] = seen[key]
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return turns[a] - turns[b] })
	taken := map[string]int{}
	fits := make([]bool, len(all))
	for _, i := range order {
		taken[groupOf(all[i])]++
		fits[i] = taken[groupOf(all[i])] <= limit
	}
	for i, e := range all {
		if fits[i] {
			kept = append(kept, e)
		} else {
			drop(e)
		}
	}
	return kept
}

func (k classifier) train(
	ctx context.Context,
	s *Service,
	r *inspection.Recipe,
	req Request,
) (out Taught, trained worker.Trained, _ error) {
	task, err := s.toolTask(r, req)
	if err != nil {
		return out, trained, err
	}
	task.Classes = k.classes
	images := s.addExamples(&task, req)
	objects, err := s.splitIntoObjects(ctx, k, &task, req, images)
	if err != nil {
		return out, trained, err
	}
	classifyExamples(&task, req.items)
	leftOut := objects.leftOut
	task.New = limitExamples(task.New, min(maxClassExamples, models.MaxTrainingImages/len(task.Classes)), leftOut)
	crop := fitCrops(k, &task, req)
	out.Objects = measureObjects(task, crop, func(int) bool { return true })
	trained, err = s.runTraining(ctx, task, images, nil)
	if errors.Is(err, inspection.ErrInvalid) {
		err = withOmissions(err, leftOut.notes())
	}
	if err != nil {
		return out, trained, err
	}
	for _, key := range slices.Sorted(maps.Keys(trained.Sorted.Skipped)) {
		leftOut.add("of this problem ("+trained.Sorted.Skipped[key]+")", key)
	}
	out.Classes = classReport(task, trained.Sorted, req.items)
	out.Notes = append(classWarnings(out.Classes), leftOut.notes()...)
	return out, trained, nil
}

func toClassPair(pair [2]string) *assayv1.ClassPair {
	return &assayv1.ClassPair{First: pair[0], Second: pair[1]}
}

func classReport(t worker.TrainTask, sorted worker.Sorted, items []inspection.TestItem) *assayv1.ClassReport {
	report := &assayv1.ClassReport{}
	for _, class := range t.Classes {
		report.Classes = append(report.Classes, class.Name)
	}
	report.Confused = proto.MapSlice(sorted.Confused, toClassPair)
	report.BackgroundDiffers = proto.MapSlice(sorted.BackgroundDiffers, toClassPair)
	report.Parts = proto.MapSlice(sorted.Parts, func(n int) int32 { return int32(n) })
	report.Unseen = unseenClasses(t, sorted)
	for _, e := range t.New {
		answer, isTaught := sorted.Answers[e.Key()]
		if !isTaught {
			continue
		}
		if answer == inspection.ClassUnsure {
			answer = ""
		}
		example := &assayv1.ClassExample{
			Item:   items[e.Image].ID,
			Region: cmp.Or(e.Region, inspection.WholeImage),
			Label:  e.Origin.Class,
			Answer: answer,
		}
		if e.Object > 0 {
			example.Object = proto.FromBox(e.Origin.ObjectBox())
		}
		report.Examples = append(report.Examples, example)
	}
	return report
}

// errNoExamples is returned if a classifier is to be taught from a collection in which no image has a class.
var errNoExamples = refusal("no image for teaching has a class: open the check's examples, and give each class at "+
	"least %d images, and %d if you can", train.MinExamples, train.AdvisedExamples)
